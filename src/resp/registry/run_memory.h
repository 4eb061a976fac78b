// The memory that one run of a transaction or script takes, and the grant that pays for it.
//
// A run that is refused applies nothing. Its connection waits for the memory, and runs it again
// (session/client_memory.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "resp/registry/allocations.h"

namespace ram::resp {

// Requests and replies up to this size need no grant, so they never wait.
inline constexpr size_t kSmallItemBytes = size_t{32} << 10U;
// Of a write, one copy each is in the client's input, in the queue and in a record.
inline constexpr size_t kCopiesOfRequest = 3;

inline constexpr std::string_view kNoClientMemory =
    "TRYAGAIN other clients hold the memory that this command needs; nothing was applied. Retry "
    "after a pause, or give the node more memory";
inline constexpr std::string_view kRequestDiscarded =
    "TRYAGAIN the request was discarded because memory was short before all of it had been read; "
    "nothing was applied. Send it again, or give the node more memory";

// Work that has reached the ceiling wants one of these amounts, which are refused without a wait.
inline constexpr size_t kWantsOthersMemory = SIZE_MAX - 1;  // they hold more than it does
inline constexpr size_t kWantsMoreThanRoom = SIZE_MAX;

// The error for work that was refused the bytes that it `wanted`.
inline std::string_view no_memory_error(size_t wanted) {
  if (wanted != kWantsMoreThanRoom) return kNoClientMemory;
  return "OOM this command needs more memory than the node has free; nothing was applied. Do less "
         "at once, or give the node more memory";
}

// A grant pays for a reply's size, but a string that has grown may take twice as much.
inline void trim_reply(std::string& reply) {
  if (reply.capacity() - reply.size() > kSmallItemBytes + reply.size() / 8) reply.shrink_to_fit();
}

// The answer to a request for memory. It is refused if the line has stood still for too long.
enum class Verdict : uint8_t { kGranted, kWaits, kRefused };

// Thread-safe.
class MemoryGrant {
 public:
  // Raises the grant to `bytes` in total, if that is possible without waiting. With `may_overdraw`,
  // it may exceed the budget, as one connection at a time can.
  virtual bool cover(size_t bytes, bool may_overdraw) = 0;
  // For unfinished work that holds `bytes`, of which `coming` are not allocated yet. Returns 0 if
  // it may go on, or else one of the two amounts above: it exceeds the budget, and the process
  // reaches its ceiling.
  virtual size_t check_ceiling(size_t bytes, size_t coming) = 0;
  // What long work must ask for if the allocator cannot measure it, and otherwise 0. It exceeds the
  // pool, so such work runs one at a time, and check_ceiling() watches it.
  virtual size_t unmeasured_bytes() = 0;

 protected:
  ~MemoryGrant() = default;
};

// A run is charged what its thread has allocated. Without jemalloc that is unknown, so it is
// charged at least its replies and what its caller reports, and a long run the whole budget.
//
// Use it only on the thread of the run.
class RunMemory {
 public:
  RunMemory() = default;  // refuses nothing
  // `held` is what the connection holds beside this run. `earlier` is the size of the replies to
  // pipelined commands that are held until this one ends.
  RunMemory(MemoryGrant* grant, size_t held, size_t earlier)
      : grant_(grant), held_(held), earlier_(earlier), may_overdraw_(earlier == 0) {
    meter_.begin_slice();
  }

  // Long work calls this as it grows, with an estimate of its working memory if it has one. After
  // a call has returned false, all do.
  bool hold(size_t working = 0) { return check(working, kWorkingBytes); }
  // For `bytes` that the run will allocate later, when it can no longer be refused.
  bool expect(size_t bytes) { return check(0, kWorkingBytes, bytes); }
  bool hold_replies(size_t bytes) {
    replies_ = bytes;
    return hold();
  }
  // Between these, the thread serves other clients. Many runs can pause, so all their memory
  // counts.
  bool pause() {
    note_long_work();
    return check(0, 0);
  }
  void resume() { meter_.begin_slice(); }
  // It has used up a slice, or has handled thousands of elements.
  void note_long_work() { unmeasured_ = grant_ != nullptr ? grant_->unmeasured_bytes() : 0; }
  size_t allocated_bytes() const { return meter_.bytes(); }

  // Later commands were merely pipelined behind the first, so they can wait for their own turn.
  void forbid_overdraft() { may_overdraw_ = false; }

  bool is_refused() const { return wanted_ > 0; }
  // What the next run should be granted. It at least doubles, so the repeats cost little.
  size_t wanted() const { return wanted_; }

 private:
  // Few threads run transactions, so each may use this much without a grant.
  static constexpr size_t kWorkingBytes = size_t{512} << 10U;

  bool check(size_t working, size_t free, size_t coming = 0) {
    meter_.count();
    const size_t all = std::max({replies_ + working, meter_.bytes() + coming, replies_ + free});
    const size_t measured = earlier_ + all - free;
    const size_t bytes = std::max(measured, unmeasured_);
    if (bytes <= kSmallItemBytes || grant_ == nullptr || is_refused()) return !is_refused();
    if (bytes > covered_ && !grant_->cover(held_ + bytes, may_overdraw_)) {
      wanted_ = std::max(2 * measured, unmeasured_);
    } else {
      covered_ = std::max(covered_, bytes);
      wanted_ = grant_->check_ceiling(bytes, coming);
    }
    return !is_refused();
  }

  MemoryGrant* grant_ = nullptr;
  size_t held_ = 0;
  size_t earlier_ = 0;
  bool may_overdraw_ = true;
  AllocationMeter meter_;
  size_t replies_ = 0;
  size_t unmeasured_ = 0;
  size_t covered_ = 0;
  size_t wanted_ = 0;
};

// A handler that cannot pause calls may_go_on() after this many elements. If that returns false,
// the run is void, so it does not matter which error the handler writes.
inline constexpr size_t kElementsPerCheck = 4'096;
inline bool may_go_on(RunMemory* memory) {
  if (memory == nullptr) return true;
  memory->note_long_work();
  return memory->hold();
}

}  // namespace ram::resp
