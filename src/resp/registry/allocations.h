// Asks jemalloc what a thread has allocated. With any other allocator, all counts are 0.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace ram::resp {

// Allocates a block, to see whether the counts move.
bool are_allocations_counted();
// What the calling thread has allocated so far, minus what it has freed.
int64_t thread_allocated_bytes();
// Returns the allocator's free pages to the system. Thread-safe.
void purge_free_pages();

// What one piece of work has allocated and not freed. Its thread may do other work between slices.
class AllocationMeter {
 public:
  void begin_slice() { seen_ = thread_allocated_bytes(); }
  // Adds what the slice has allocated since the last call. Call it on the thread of the slice.
  void count() {
    const int64_t now = thread_allocated_bytes();
    bytes_ += now - std::exchange(seen_, now);
  }
  size_t bytes() const { return static_cast<size_t>(std::max<int64_t>(bytes_, 0)); }

 private:
  int64_t seen_ = 0;
  int64_t bytes_ = 0;
};

}  // namespace ram::resp
