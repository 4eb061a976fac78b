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

namespace ram::resp {

// Requests and replies up to this size need no grant, so they never wait.
inline constexpr size_t kSmallItemBytes = size_t{32} << 10U;
// Of a write, one copy each is in the client's input, in the queue and in a record.
inline constexpr size_t kCopiesOfRequest = 3;

inline constexpr std::string_view kNoClientMemory =
    "TRYAGAIN other clients hold the memory that this command needs; nothing was applied";
inline constexpr std::string_view kRequestDiscarded =
    "TRYAGAIN the request was discarded because it stayed unfinished while memory was short; "
    "nothing was applied";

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

 protected:
  ~MemoryGrant() = default;
};

// Use it only on the thread of the run.
class RunMemory {
 public:
  RunMemory() = default;  // refuses nothing
  // `held` is what the connection holds beside this run. `earlier` is the size of the replies to
  // pipelined commands that are held until this one ends.
  RunMemory(MemoryGrant* grant, size_t held, size_t earlier)
      : grant_(grant), held_(held), earlier_(earlier), may_overdraw_(earlier == 0) {}

  // Each sets the size of one part. After one has returned false, all do.
  bool hold_replies(size_t bytes) {
    replies_ = bytes;
    // A script's heap is garbage once it has replied.
    heap_ = 0;
    return check();
  }
  bool hold_heap(size_t bytes) { return hold_working(heap_, bytes + bytes / 2); }
  bool hold_edits(size_t bytes) { return hold_working(edits_, kCopiesOfRequest * bytes); }
  // The reply to a command of a script, which is copied once more.
  bool hold_inner_reply(size_t bytes) { return hold_working(inner_reply_, 2 * bytes); }

  // Later commands were merely pipelined behind the first, so they can wait for their own turn.
  void forbid_overdraft() { may_overdraw_ = false; }

  bool is_refused() const { return wanted_ > 0; }
  // What the next run should be granted. It at least doubles, so the repeats cost little.
  size_t wanted() const { return wanted_; }

 private:
  // There are few threads that run scripts, so each may use this much without a grant.
  static constexpr size_t kWorkingBytes = size_t{512} << 10U;

  bool hold_working(size_t& part, size_t bytes) {
    part = bytes;
    return check();
  }
  bool check() {
    const size_t working = std::max(heap_ + edits_ + inner_reply_, kWorkingBytes) - kWorkingBytes;
    const size_t bytes = earlier_ + replies_ + working;
    if (bytes <= covered_ || grant_ == nullptr) return !is_refused();
    if (is_refused()) return false;
    if (grant_->cover(held_ + bytes, may_overdraw_)) {
      covered_ = bytes;
    } else {
      wanted_ = 2 * bytes;
    }
    return !is_refused();
  }

  MemoryGrant* grant_ = nullptr;
  size_t held_ = 0;
  size_t earlier_ = 0;
  bool may_overdraw_ = true;
  size_t replies_ = 0;
  size_t heap_ = 0;
  size_t edits_ = 0;
  size_t inner_reply_ = 0;
  size_t covered_ = kSmallItemBytes;
  size_t wanted_ = 0;
};

}  // namespace ram::resp
