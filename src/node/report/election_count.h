// Counts unplanned elections, which excludes leadership transfers.
//
// The target of a transfer gets TimeoutNow, and the other voters get its request for a vote, with
// `disrupt_leader` set. A standby gets neither, so it counts nothing.
//
// One thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <variant>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/message.h"

namespace ram::node {

class ElectionCount {
 public:
  // As in the alert RamManyElections.
  static constexpr size_t kUsualMax = 3;
  static constexpr Duration kWindow = std::chrono::minutes(15);

  void on_message(const consensus::Message& message) {
    if (const auto* const vote = std::get_if<consensus::RequestVote>(&message)) {
      if (vote->disrupt_leader && !vote->pre_vote) transferred_in_ = vote->term;
    } else if (const auto* const order = std::get_if<consensus::TimeoutNow>(&message)) {
      transferred_in_ = Term(order->term.value + 1);
    }
  }

  struct Sight {
    Term term;
    NodeId leader;  // none: there is none yet
    bool is_voter = false;
    // Whether last_leader() has crashed. The election after a crash notice uses the same messages
    // as a transfer.
    bool has_crashed = false;
  };
  void look(Instant now, const Sight& sight) {
    if (!sight.leader || std::exchange(term_, sight.term) == sight.term) return;
    const NodeId former = std::exchange(leader_, sight.leader);
    const bool was_asked_for = sight.term == transferred_in_ && !sight.has_crashed;
    if (!former || !sight.is_voter || was_asked_for) return;
    ++total_;
    latest_.push_back(now);
    if (latest_.size() > kUsualMax + 1) latest_.pop_front();
  }

  NodeId last_leader() const { return leader_; }
  uint64_t total() const { return total_; }
  bool are_many(Instant now) const {
    return latest_.size() > kUsualMax && now - latest_.front() < kWindow;
  }

 private:
  Term term_;
  NodeId leader_;
  Term transferred_in_;
  uint64_t total_ = 0;
  std::deque<Instant> latest_;
};

}  // namespace ram::node
