// The time and memory limits of one run of a script. Reaching a limit ends the run, even if the
// script catches the error.
//
// Single-threaded, except for the stop flag.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "base/clock.h"
#include "script/block_arena.h"

namespace ram::script {

// The work of reading or writing one value of a table, as Budget::spend() counts.
inline constexpr size_t kValueWork = 64;

class Budget {
 public:
  enum class End : uint8_t { kNone, kTime, kMemory, kStopped };

  // A shorter block of memory makes no instruction slow.
  static constexpr size_t kLongBytes = size_t{32} << 10;

  // What a run may add to the heap before it has to ask.
  static constexpr size_t kUnaskedBytes = size_t{256} << 10;

  // Asked whether the heap may be this much larger than at the start of the run.
  using MayGrow = std::function<bool(size_t bytes)>;

  Budget(const Clock& clock, size_t bytes_max)
      : clock_(clock), bytes_max_(bytes_max), allowed_(bytes_max) {}

  // The run also ends when `*stop` becomes true; `stop` may be null. The rest is as in Run.
  void begin(Instant deadline, const std::atomic<bool>* stop,
             const std::function<Instant()>* extend = nullptr, const MayGrow* may_grow = nullptr) {
    may_grow_ = may_grow;
    used_at_begin_ = used_;
    allowed_ = may_grow == nullptr ? bytes_max_ : std::min(bytes_max_, used_ + kUnaskedBytes);
    deadline_ = deadline;
    stop_ = stop;
    extend_ = extend;
    end_ = End::kNone;
    left_ = 0;
    last_look_.reset();
    note_collection();
  }
  // Skips the first deadline check. Call it after begin() if the deadline has not passed.
  void note_in_time() { left_ = kWorkBetweenChecks; }
  End end() const { return end_; }
  Instant now() const { return clock_.now(); }
  Instant deadline() const { return deadline_; }
  void set_deadline(Instant deadline) { deadline_ = deadline; }

  // Charges for work outside Lua's instruction count, which processed about `work` bytes. Returns
  // false if the run must end.
  bool spend(size_t work) {
    if (work >= left_) return look();
    left_ -= work;
    return true;
  }
  // Checks the clock. Returns false if the run must end.
  bool look();
  // The time of the last clock check since begin().
  std::optional<Instant> last_look() const { return last_look_; }
  // The number of instructions until the next clock check. One instruction may compare or parse a
  // whole string, or search a whole table, so larger strings and tables lower this number.
  int instructions_between_checks() const;

  // Charges for memory, which also counts as the work of filling it. Returns false, and ends the
  // run, if the limit is exceeded.
  bool take(size_t bytes);
  void give_back(size_t bytes) { used_ -= bytes; }
  size_t used() const { return used_; }
  bool has_grown_much() const { return used_ > used_at_begin_ + kUnaskedBytes; }
  // Ends the run as out of memory.
  void end_for_memory() {
    if (end_ == End::kNone) end_ = End::kMemory;
    left_ = 0;
  }

  // Lua counts garbage as used, and does not collect it when an allocation fails. So a collection
  // is due when half of what was free after the last one has been taken.
  bool is_collection_due() const { return used_ > collect_above_; }
  void note_collection() { collect_above_ = used_ + (bytes_max_ - used_) / 2; }

  // Lua's allocator: resizes a block from `size` to `wanted`, either of which may be 0. Returns
  // null if take() fails.
  void* allocate(void* block, size_t size, size_t wanted);

 private:
  // About ten microseconds of work.
  static constexpr size_t kWorkBetweenChecks = 65'536;

  bool is_late(Instant now);
  bool allow(size_t bytes);

  const Clock& clock_;
  const size_t bytes_max_;
  size_t allowed_;  // up to here, the heap grows without asking
  const MayGrow* may_grow_ = nullptr;
  size_t used_at_begin_ = 0;
  Instant deadline_ = kNever;
  const std::atomic<bool>* stop_ = nullptr;
  const std::function<Instant()>* extend_ = nullptr;
  End end_ = End::kNone;
  std::optional<Instant> last_look_;
  size_t left_ = 0;  // work until the next clock check
  size_t used_ = 0;
  size_t collect_above_ = 0;
  // The long blocks that may be strings, by size: a list grows, a string never does.
  std::set<std::pair<size_t, const void*>> long_blocks_;
  BlockArena blocks_;
};

}  // namespace ram::script
