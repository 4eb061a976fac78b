// Why a request to a server has failed, and whether to repeat it.
//
// Other versions of ram, and Redis, give their reasons only as text. This is the one place that
// reads that text; all other code decides by a Reason.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/reason.h"
#include "ram/status.h"

namespace ram::cli {

// Completes a sentence about a server that does not know one of ram's own commands.
inline constexpr std::string_view kIsNoNode =
    " is not a ram node; write a node's client address (--listen)";

// `error` is an error reply, without its leading '-'. The result is never kNone.
Reason classify_reply(std::string_view error);
// Whether the reply says, in the words of Redis or of any proxy, that the command does not exist.
bool says_unsupported(std::string_view reply);

// The server accepted the connection, and answered the command with an error.
inline bool is_refusal(Reason reason) {
  return reason >= Reason::kFirstRefusal;
}
// The error is an ERR: the command itself is wrong or unknown, rather than denied or ill-timed.
inline bool is_plain_error(Reason reason) {
  return reason >= Reason::kFirstPlainError;
}
// The user or the password is missing or wrong, or the user lacks a permission.
bool is_access_error(Reason reason);

enum class Task : uint8_t {
  kWaitForHealth,  // the node may be restarted with other options meanwhile
  kAskShard,
  kLoad,          // only for error replies; a load reconnects after any other failure
  kFollowSource,  // only for error replies of the source Redis
};
// Whether `task` should send a request again that has failed for `reason`.
bool is_worth_retry(Reason reason, Task task);

// A message has the form "WHAT HAPPENED; WHAT TO DO". Returns the first part, for a caller that
// has better advice.
std::string without_advice(std::string_view message);

}  // namespace ram::cli
