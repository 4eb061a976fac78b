// What a run of a script may take: time, and memory. When it has taken that, it is over: whatever
// the script catches, it gets no further.
//
// One thread, but for the flag that stops it.
#pragma once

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

  Budget(const Clock& clock, size_t bytes_max) : clock_(clock), bytes_max_(bytes_max) {}

  // `stop` ends it as well, once it is true; null: nobody does. `extend` is as in Run.
  void begin(Instant deadline, const std::atomic<bool>* stop,
             const std::function<Instant()>* extend = nullptr) {
    deadline_ = deadline;
    stop_ = stop;
    extend_ = extend;
    end_ = End::kNone;
    left_ = 0;
    last_look_.reset();
    note_collection();
  }
  // Skips the first deadline check. Call it after begin() if the deadline has not passed.
  void note_in_time() { left_ = kWorkBetweenLooks; }
  End end() const { return end_; }
  Instant now() const { return clock_.now(); }
  Instant deadline() const { return deadline_; }
  void set_deadline(Instant deadline) { deadline_ = deadline; }

  // For what takes time in which no instruction of the script is counted: about `work` bytes were
  // looked at. False: it is over.
  bool spend(size_t work) {
    if (work >= left_) return look();
    left_ -= work;
    return true;
  }
  // Looks at the clock. False: it is over.
  bool look();
  // The time of the last look since begin().
  std::optional<Instant> last_look() const { return last_look_; }
  // How many instructions may pass until the next look. One of them may compare a whole string or
  // read it as a number, or search a whole table: the longer those may be, the fewer.
  int instructions_between_looks() const;

  // Memory, which is work to fill. False: there is not so much, and it is over.
  bool take(size_t bytes);
  void give_back(size_t bytes) { used_ -= bytes; }
  size_t used() const { return used_; }
  // Ends the run as out of memory.
  void end_for_memory() {
    if (end_ == End::kNone) end_ = End::kMemory;
    left_ = 0;
  }

  // Lua counts garbage as used, and does not collect it when an allocation fails. So a collection
  // is due when half of what was free after the last one has been taken.
  bool is_collection_due() const { return used_ > collect_above_; }
  void note_collection() { collect_above_ = used_ + (bytes_max_ - used_) / 2; }

  // As Lua wants its allocator: from `size` to `wanted`, either of which may be 0. Null: as take().
  void* allocate(void* block, size_t size, size_t wanted);

 private:
  // Some ten microseconds.
  static constexpr size_t kWorkBetweenLooks = 65'536;

  bool is_late(Instant now);

  const Clock& clock_;
  const size_t bytes_max_;
  Instant deadline_ = kNever;
  const std::atomic<bool>* stop_ = nullptr;
  const std::function<Instant()>* extend_ = nullptr;
  End end_ = End::kNone;
  std::optional<Instant> last_look_;
  size_t left_ = 0;  // work until the next look
  size_t used_ = 0;
  size_t collect_above_ = 0;
  // The long blocks that may be strings, by size: a list grows, a string never does.
  std::set<std::pair<size_t, const void*>> long_blocks_;
  BlockArena blocks_;
};

}  // namespace ram::script
