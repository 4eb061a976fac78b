// What the runs of `ram-sim --copies` have done and found.
//
// Plain numbers, as all of RunCounters.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ram::sim::copies {

// A batch must have seen each of these.
enum class Event : uint8_t {
  kClone,
  kCloneThatResolvesToItself,
  kMovedCopy,
  kCopyWithOwnList,
  kRollback,
  kCopyExposed,
  kCopyBarred,
  kOutageBesideCopy,
  kHistoriesMet,
  kMembershipChange,
  // Honest restarts that got in.
  kRestartInPlace,
  kPowerCut,
  kMove,
  kMoveOfAll,
  kMoveUnderStaleDns,
  kRestartWithoutDns,
  kRestartBehindNat,
  kRepairedDisk,
  kAdviceFollowed,
  kCount
};

// The worst first.
enum class Fault : uint8_t {
  kLostWrite,
  kWriteOfCopy,
  kMixedHistories,
  kUnreportedHistories,
  kCopyGotIn,
  kUnreportedCopy,
  kLeaderNamed,
  kHonestNodeOut,
  kCount
};

struct Counters {
  uint64_t& operator[](Event event) { return events[static_cast<size_t>(event)]; }

  uint64_t runs = 0;
  uint64_t undetectable = 0;    // runs with a start that no cluster can detect
  uint64_t excused_losses = 0;  // those of them that lost a write afterwards
  uint64_t events[static_cast<size_t>(Event::kCount)] = {};
  uint64_t faults[static_cast<size_t>(Fault::kCount)] = {};  // runs that had each
};

}  // namespace ram::sim::copies
