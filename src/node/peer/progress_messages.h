// The messages by which a leader finds and reports half-alive members (progress/availability.h).
//
// Values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/limits.h"

namespace ram::node {

// The leader asks what a member has received. It is no heartbeat, so it delays no election and
// extends no lease.
struct ProgressQuery {
  static constexpr uint8_t kKind = 44;
  Term term;
  Instant sent{};
};

// The answer to a ProgressQuery.
struct ProgressAnswer {
  static constexpr uint8_t kKind = 45;
  enum class Counts : uint8_t {
    kNothing,   // the member cannot see the bytes arrive, as behind a relay
    kLog,       // on the current log connection from the leader
    kSnapshot,  // on all bulk connections
    kPadding,   // answers kWritesWait; `bytes` of padding follow, and only `term` is checked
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
    kWritesWait,    // its own writes wait; it tells the leader, whose report then asks for padding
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
struct ImpairmentReport {
  static constexpr uint8_t kKind = 46;
  static constexpr size_t kItemsMax = 4 * kMembersMax;
  Term term;
  std::vector<Impairment> impairments;
  std::vector<LeaseBackoff> backoffs;
};

// A relay's connection to `destination` is new, so what it carried there may be lost.
struct RelayLoss {
  static constexpr uint8_t kKind = 47;
  NodeId destination;
};

}  // namespace ram::node
