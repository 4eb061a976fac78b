// For tests: ram::Node without a cluster, a thread or time. Linked instead of the api layer. What
// is written goes through the machine of a real node, into its store (fake_cluster.h).
//
// What is asked for waits until the test lets it happen, so every order of answers can be had. Or a
// thread answers as it comes (serve()), for tests with sockets and for measuring the front alone.
//
// Node::start makes one; fake_node() is the one made last.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "owners/owners.h"
#include "ram/node.h"

namespace ram {

class FakeCluster;

class FakeNode {
 public:
  // Of the cluster's leader, which also has the time.
  static constexpr WallMs kWallAtStart{1'700'000'000'123};

  FakeNode();
  ~FakeNode();
  // Ends its thread, and answers all calls that wait.
  void shut_down();

  // Answers what waits: at most so many, in order; returns how many.
  size_t run_writes(size_t max = SIZE_MAX) { return run(writes_, max); }
  size_t run_fences(size_t max = SIZE_MAX) { return run(fences_, max); }
  size_t run_calls(size_t max = SIZE_MAX) { return run(calls_, max); }
  size_t run_all() { return run_writes() + run_fences() + run_calls(); }

  // From now on a thread answers everything.
  void serve();

  // Time passes for the cluster, by both of its clocks. Keys that are due stay until they are
  // removed, which a leader does soon after; returns how many were. Not after serve().
  void pass(std::chrono::milliseconds time);
  size_t remove_due();

  // As when a node takes over a whole state.
  void miss_messages();
  void miss_changes();

  // Failures: each write (fence, look at the node) that is answered asks.
  std::function<Status()> write_status;
  std::function<Status()> fence_status;
  std::function<Status()> look_status;
  // Answers each request for a reservation, at once. Without it they are kUnavailable.
  std::function<Status()> reservation_status;
  std::atomic<bool> is_reserved = false;  // from the grant until its commit has been applied
  NodeStatus status;
  std::string client = "127.0.0.1:6379";   // address of the leader's front
  std::atomic<bool> lease = false;         // reads may be answered at once,
  std::atomic<bool> key_lease = false;     // or those that name their keys
  std::atomic<bool> hears_leader = false;  // so a login without a lease waits for a fence
  std::atomic<size_t> write_room = SIZE_MAX;
  std::optional<std::string> pending_key;  // a read of only this key waits in spite of the lease
  // The keys of table 0 that the records which are not applied yet change, one for each record.
  std::deque<std::string> unapplied_keys;
  uint64_t applied_records = 0;  // that were in `unapplied_keys` before
  size_t copies = 2;
  const std::shared_ptr<owners::Owners> owners =
      std::make_shared<owners::Owners>([] { return Instant(); }, [] {});
  static inline std::atomic<uint64_t> use_marks = 0;  // calls of mark_in_use(), for any node

  // What was asked for so far; several threads may ask.
  std::mutex asked;
  size_t commits = 0;  // calls of commit()
  size_t fences = 0;
  Reads fenced_as = Reads::kLocal;  // the last of them
  // Of the last commit() and the last fence().
  std::optional<std::chrono::nanoseconds> commit_timeout;
  std::optional<std::chrono::nanoseconds> fence_timeout;

  // ---- for ram::Node ----

  using Task = std::function<void()>;
  void add_write(Task task) { add(writes_, std::move(task)); }
  void add_fence(Task task) { add(fences_, std::move(task)); }
  void add_call(Task task) { add(calls_, std::move(task)); }
  FakeCluster& cluster() { return *cluster_; }

 private:
  void add(std::deque<Task>& to, Task task);
  size_t run(std::deque<Task>& from, size_t max);
  void serve_until_stopped();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Task> writes_;
  std::deque<Task> fences_;
  std::deque<Task> calls_;
  const std::unique_ptr<FakeCluster> cluster_;
  bool serving_ = false;
  bool stopping_ = false;
  std::thread thread_;
};

FakeNode& fake_node();

}  // namespace ram
