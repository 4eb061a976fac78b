// The messages by which a leader finds and reports half-alive members (progress/availability.h),
// and their bytes. All are sent from level 3 on.
//
// Values; pure functions. Readers are total: bytes that make no sense fail the Reader.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/codec.h"
#include "base/ids.h"
#include "base/limits.h"

namespace ram::node {

// The leader asks what a member has received. It is no heartbeat, so it delays no election and
// extends no lease. body := term sent:i64
struct ProgressQuery {
  Term term;
  Instant sent{};
};

// body := term echo:i64 counts:u8 bytes unfit_to_lead:u8 padding
struct ProgressAnswer {
  enum class Counts : uint8_t {
    kNothing,   // the member cannot see the bytes arrive, as behind a relay
    kLog,       // on the current log connection from the leader
    kSnapshot,  // on all bulk connections
    kPadding,   // that follows; it answers kWritesWait, and the other fields mean nothing
  };
  Term term;
  Instant echo{};
  Counts counts = Counts::kNothing;
  uint64_t bytes = 0;
  bool is_unfit_to_lead = false;  // it is short of CPU time, or loses large packets
};

struct Impairment {
  enum class Kind : uint8_t {
    kStalled,       // it answers, but receives no entries
    kSlow,          // it has lost its lease because writes waited for it
    kNoLease,       // a voter that has long been without one
    kStarved,       // the leader waits for a CPU
    kBackpressure,  // writes are slowed while it catches up
    kOutpaced,      // they are no longer slowed for it
    kWritesWait,    // its own; it tells the leader so, whose report then asks for padding
  };
  Kind kind = Kind::kStalled;
  NodeId node;
  std::string name;
  bool operator==(const Impairment&) const = default;
};

// The member of this name gets no lease until it has kept up for `remaining`.
struct LeaseBackoff {
  std::string name;
  Duration length{};
  Duration remaining{};
};

// The leader's findings, for `health`, and the back-offs, for the next leader.
// body := term count (kind:u8 node:u64 name:text)* count (name:text length remaining)*
struct ImpairmentReport {
  static constexpr size_t kItemsMax = 4 * kMembersMax;
  Term term;
  std::vector<Impairment> impairments;
  std::vector<LeaseBackoff> backoffs;
};

// A relay's connection to `destination` is new, so what it carried there may be lost.
// body := destination:u64
struct RelayLoss {
  NodeId destination;
};

namespace wire {

void write(Writer& out, const ProgressQuery& query);
void write(Writer& out, const ProgressAnswer& answer);
void write(Writer& out, const ImpairmentReport& report);
void write(Writer& out, const RelayLoss& loss);
ProgressAnswer read_progress_answer(Reader& in);
ImpairmentReport read_impairment_report(Reader& in);

}  // namespace wire
}  // namespace ram::node
