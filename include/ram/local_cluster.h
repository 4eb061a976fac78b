// LocalCluster: real nodes in this process, on free loopback ports, for your tests.
//
//   ram::LocalCluster cluster = *ram::LocalCluster::start(3);
//   const size_t old = *cluster.leader();
//   cluster.kill(old);
//   ram::Status back = cluster.restart(old);
//
// Not thread-safe, but its nodes are.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ram/node.h"

namespace ram {

class LocalCluster {
 public:
  // Starts the nodes n0, n1 and so on, and returns when all serve. `configure` may change each
  // node's options, such as data_dir, but not join, wait_for_join or leave_timeout.
  static Result<LocalCluster> start(
      size_t count, const std::function<void(size_t, NodeOptions&)>& configure = {}) {
    LocalCluster cluster;
    std::vector<std::string> voters;
    for (size_t i = 0; i < count; ++i) {
      Slot& slot = cluster.slots_.emplace_back();
      NodeOptions& options = slot.options;
      options.name = 'n' + std::to_string(i);
      options.cluster_listen = "127.0.0.1:0";
      options.wait_for_join = true;
      options.leave_timeout = {};
      options.log_from = Severity::kError;
      options.revisions_from_clock = false;  // each run of a test gets the same revisions
      if (configure) configure(i, options);
      if (!options.join.empty() || !options.wait_for_join || options.leave_timeout.count() != 0) {
        return Status::invalid(
            "a LocalCluster sets join, wait_for_join and leave_timeout itself; leave them alone");
      }
      if (Status started = cluster.restart(i); !started.ok()) return started;
      options.cluster_listen = slot.node->address();
      if (!options.non_voting) voters.push_back(slot.node->address());
    }
    if (voters.empty()) return Status::invalid("a cluster needs at least one node that may vote");
    for (Slot& slot : cluster.slots_) {
      slot.options.join = voters;
      if (Status told = slot.node->set_join(voters); !told.ok()) return told;
    }
    if (Status ready = cluster.wait_until_ok(); !ready.ok()) return ready;
    return cluster;
  }

  size_t size() const { return slots_.size(); }
  // Valid until restart(i). The calls of a killed node fail with kUnavailable.
  Node& operator[](size_t i) const { return *slots_.at(i).node; }

  // Stops the node without leaving, so that the others see a crash. Its files lose nothing.
  void kill(size_t i) {
    if (std::exchange(slots_.at(i).is_running, false)) (void)slots_[i].node->stop();
  }
  // Kills the node if it runs, and starts it with the same options. Take new handles afterwards.
  // It does not wait, because a quorum may need further restarts.
  Status restart(size_t i) {
    kill(i);
    auto started = Node::start(slots_[i].options);
    if (!started.ok()) return started.status();
    slots_[i].node = *std::move(started);
    slots_[i].is_running = true;
    return {};
  }

  // Waits until a running node leads, and returns its index.
  Result<size_t> leader(std::chrono::milliseconds timeout = kTimeout) const {
    size_t found = 0;
    const Status status = poll(timeout, [&](std::chrono::milliseconds) {
      for (found = 0; found < size(); ++found) {
        const Result<NodeStatus> node = slots_[found].node->status();
        if (node.ok() && node->role == NodeRole::kLeader) return Status();
      }
      return Status::unavailable("no node leads");
    });
    return status.ok() ? Result<size_t>(found) : status;
  }
  // Waits until every running node serves, reaches a quorum, and has its vote if it is to get one.
  // Without the votes, the next kill could cost the quorum.
  Status wait_until_ok(std::chrono::milliseconds timeout = kTimeout) const {
    return poll(timeout, [this](std::chrono::milliseconds left) {
      if (Status votes = check_votes(); !votes.ok()) return votes;
      for (const Slot& slot : slots_) {
        if (!slot.is_running) continue;
        if (Status ready = slot.node->fence({Reads::kQuorum, left}); !ready.ok()) return ready;
      }
      return Status();
    });
  }

 private:
  static constexpr std::chrono::seconds kTimeout{60};
  static constexpr std::chrono::milliseconds kPause{10};
  struct Slot {
    NodeOptions options;
    std::unique_ptr<Node> node;
    bool is_running = false;
  };

  LocalCluster() = default;

  // Calls check(time left) until it returns OK or the time is over.
  static Status poll(std::chrono::milliseconds timeout,
                     const std::function<Status(std::chrono::milliseconds)>& check) {
    using Clock = std::chrono::steady_clock;  // tidy: clock: header-only, and for tests
    const auto began = Clock::now();
    const auto left = [&] {
      return timeout - std::chrono::floor<std::chrono::milliseconds>(Clock::now() - began);
    };
    for (;;) {
      Status status = check(std::clamp<std::chrono::milliseconds>(left(), kPause, kTimeout));
      if (status.ok() || left().count() <= 0) return status;
      std::this_thread::sleep_for(kPause);  // tidy: sleep: between two looks at the condition
    }
  }

  Status check_votes() const {
    const bool is_durable = std::any_of(slots_.begin(), slots_.end(), [](const Slot& slot) {
      return !slot.options.data_dir.empty();
    });
    size_t voters = 0;
    Status waiting;
    for (const Slot& slot : slots_) {
      if (!slot.is_running) continue;
      const Result<NodeStatus> node = slot.node->status();
      if (!node.ok()) return node.status();
      if (node->state != NodeState::kOk) {
        return Status::unavailable(node->name + " does not serve: " + node->waiting_for);
      }
      if (node->role != NodeRole::kStandby) {
        ++voters;
      } else if (!slot.options.non_voting && (!is_durable || !slot.options.data_dir.empty())) {
        waiting = Status::unavailable(node->name + " has no vote yet");
      }
    }
    return voters >= slots_.front().options.voters_max ? Status() : waiting;
  }

  std::vector<Slot> slots_;
};

}  // namespace ram
