// The reason of a failed Status: a finer cause than the public code, for ram's own code to branch
// on.
//
// A message is for people, and may be reworded at any time. A reason stays inside its process.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "ram/status.h"

namespace ram {

enum class detail::Reason : uint8_t {
  kNone = 0,  // the code says all that a caller needs

  kAwaitsRaise,    // kJoining: the read barrier has passed, but the data is below kLevelServedMin
  kDataDirectory,  // the data directory cannot be used: kInvalid at a start, kJoining at a clone
  kDisksFull,      // kUnavailable: too many members cannot write their log
  kImportMode,     // kInvalid: the table refuses writes during a migration
  kLeaving,        // kUnavailable: this node will not serve the blocking call again
  kNotJoined,      // kJoining: the node has no cluster, and nothing more to load from its disk
  kSlotNotServed,  // kUnavailable: a key is outside the slots of this shard
  kTruncated,      // kInvalid: an input to load ends early

  // What stops a repair or a restore of shards.
  kNoShardHasData,   // no shard that answers has data, or knows this one
  kNotAllLost,       // a shard has data, in spite of --all-lost
  kShardSilent,      // kUnavailable: a shard has not answered, so --without may help
  kShardSuperseded,  // an earlier repair has taken the slots of this shard back

  // A connection cannot be made or used.
  kNobodyListens,         // it was refused, or reset at once
  kNoShardLeader,         // nodes of the shard answer, but none of them leads
  kShardEmpty,            // all nodes of the shard answer that they have no cluster and no data
  kTlsFile,               // a local certificate, key or CA file is unusable
  kTlsNotSpoken,          // the other side does not speak TLS
  kTlsHandshake,          // the handshake failed for none of the other reasons here
  kCertificateRefused,    // the other side wants a certificate, or another one than ours
  kCertificateCaUnknown,  // the other side does not trust the CA of our certificate
  kCertificateName,       // the other side's certificate lacks the name that was dialled
  kTlsRequired,
  kClientLimit,
  kPasswordRequired,

  // A server has answered a command with an error (cli/client/failure.cc has the texts). The order
  // matters: is_refusal() is true of all reasons from here on, so add only such reasons below.
  kOtherRefusal,
  kFirstRefusal = kOtherRefusal,
  kBusy,
  kClusterDown,
  kCrossSlot,
  kExecAborted,
  kLoading,
  kMemoryFull,
  kNoPermission,
  kProtectedMode,
  kTryAgain,
  kWatchDenied,
  kWrongPassword,
  kWrongType,

  // The error begins with ERR. Likewise, is_plain_error() is true of all reasons from here on.
  kOtherPlainError,
  kFirstPlainError = kOtherPlainError,
  kNeedsUpgrade,
  kNoPasswordSet,
  kNoSuchLibrary,
  kOnlyOneShard,
  kUnknownCommand,
};
using detail::Reason;

struct detail::ReasonAccess {
  static constexpr Reason Status::*kReason = &Status::reason_;
};

inline Reason reason_of(const Status& status) {
  return status.*detail::ReasonAccess::kReason;
}

inline Status with_reason(Reason reason, Status status) {
  status.*detail::ReasonAccess::kReason = reason;
  return status;
}

// `status` with another message, and the same code and reason.
inline Status reworded(const Status& status, std::string message) {
  return with_reason(reason_of(status), {status.code(), std::move(message)});
}

// ---- failures that more than one layer reports ----

// Redis' own words, which cluster clients know.
inline constexpr const char* kNotServedMessage = "Hash slot not served";
inline Status not_served() {
  return with_reason(Reason::kSlotNotServed, Status::unavailable(kNotServedMessage));
}

inline Status wait_ended_by_leaving() {
  return with_reason(
      Reason::kLeaving,
      Status::unavailable("this node is leaving the cluster or has stopped; nothing was taken"));
}

}  // namespace ram
