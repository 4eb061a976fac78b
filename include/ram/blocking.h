// Blocking calls, which wait until a key has elements. Most programs only need List::wait_pop
// (ram/list.h). That call and Redis' blocking commands are built on this header.
//
// Calls wait on the node where they were made, and are served there in order of arrival. There is
// no order between nodes. They keep waiting through a failover. An element goes to at most one
// call, and a call that times out has taken nothing.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/batch.h"
#include "ram/export.h"
#include "ram/moment.h"
#include "ram/status.h"
#include "ram/table.h"

namespace ram {

// What a waiting call looks for, and how it takes it. All functions run on the node's thread, and
// must not block.
class RAM_EXPORT Consumer {
 public:
  virtual ~Consumer() = default;

  // Called at most once, with a Moment that has every write acknowledged before the call. Returns
  // true to have take() run at once and out of turn, for example because it will fail.
  virtual bool start(const Moment& /*moment*/) { return false; }
  // How many elements `key` has for this call.
  virtual uint64_t available(const Moment& moment, std::string_view key) const = 0;
  // Returns the batch that takes elements from `keys`, which are some of the call's keys, in their
  // order. The keys may be empty. A call that only reads copies its data from `moment`, and returns
  // an empty batch: it is then served.
  virtual Batch take(const Moment& moment, std::span<const std::string_view> keys) = 0;
  // Receives the result of the last take(). Returns false if it took nothing and the call keeps
  // waiting.
  virtual bool accept(BatchResult result) = 0;
  // Returns the batch that puts back what was accepted, because the caller will not use it.
  virtual Batch give_back() { return {}; }
  // Called when the call cannot be served at once and starts to wait. May be called more than once.
  virtual void on_blocked() {}
};

// A batch for Consumer::give_back(), in which add(batch) returns elements of `bytes` to `key`. If
// the key is gone by then, it also gets back its TTL, unless the elements exceed 8 MiB. `end_time`
// is the answer of Batch::end_time() before they were taken.
template <class Add>
Batch give_back_to(std::string_view table, std::string_view key, int64_t end_time, size_t bytes,
                   Add add) {
  constexpr size_t kFitsTwice = size_t{8} << 20;
  Batch batch;
  if (end_time < 0 || bytes > kFitsTwice) {
    add(batch);
    return batch;
  }
  add(batch.step().if_present(table, key));
  add(batch.step().if_absent(table, key));
  using std::chrono::milliseconds;
  batch.expire(table, key, std::chrono::sys_time<milliseconds>(milliseconds(end_time)));
  return batch;
}

struct KeyWait {
  std::vector<std::string> keys;
  // The maximum number of elements that the call takes. With 0 it only reads, and does not compete
  // with other calls.
  uint64_t count = 1;
  // Calls of one group compete for the same elements of a key, and share a queue.
  std::string group = {};
  // The timeout; nullopt means no limit. A call that has sent a batch waits beyond it, until the
  // batch's result is known.
  std::optional<std::chrono::nanoseconds> timeout = std::nullopt;
  // With kQuorum, a majority confirms what the call finds in its keys at the start.
  Reads reads = Reads::kLocal;
};

// A handle to a waiting call. Destroying it has no effect on the call. Thread-safe; does not block.
class RAM_EXPORT Waiting {
 public:
  class Inside;
  explicit Waiting(std::shared_ptr<Inside> inside) : inside_(std::move(inside)) {}

  // Ends the call like a timeout. It is still served if a batch that it has sent takes something.
  void stop() const;
  // The caller will not use the result, even if the callback has already run. The call ends at
  // once, and whatever it has taken or will take is given back.
  void cancel() const;

 private:
  std::shared_ptr<Inside> inside_;
};

// Waits until `consumer` is served from one of the keys in `table`. `callback` is called once, on
// the node's thread or at once in this one: with true if the call was served, with false after the
// timeout, stop() or cancel(). A call times out only while its keys have nothing for it.
//
// Does not block. Batches are not refused when memory is full, so they must not grow the data.
// Not applied: kUnavailable or kJoining, the node has no quorum or is leaving; kInvalid;
// kOverloaded, too many calls wait.
// Perhaps applied: kUnknownOutcome, the node lost its quorum after a batch was sent. If the node
// learns later that the batch took something, it gives that back.
RAM_EXPORT Waiting wait_for_keys(const Table& table, std::shared_ptr<Consumer> consumer,
                                 KeyWait options, Callback<Result<bool>> callback);

}  // namespace ram
