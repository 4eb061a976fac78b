// The door for system calls that may be slow: the memory barrier of all cores, and address space.
//
// They are made where they are asked for, on the loop thread. Nothing relies on that: EpochDomain
// asks for a barrier and polls for its confirmation, so a helper thread could make them as well.
//
// Thread-safe.
#pragma once

#include <cstddef>

namespace ram::store::upkeep {

// Whether barrier() is to be had: not on old kernels, under some seccomp filters, or with
// ThreadSanitizer, which would not understand it. Asks the kernel once.
bool has_barrier();

// Returns once every thread of this process has passed a full memory barrier. Requires:
// has_barrier().
void barrier();

// Address space that reads as zero; pages come with their first touch. Ends the process if there is
// none.
void* map(size_t bytes);
// The same at a multiple of `bytes`, which is a power of two.
void* map_aligned(size_t bytes);
// Requires: `at` is on a page boundary, and the range ends on one or where its mapping ends. Pages
// have 4, 16 or 64 KiB.
void unmap(void* at, size_t bytes);
// Gives back the pages that lie wholly within the range, and keeps their addresses. What they hold
// afterwards is not said.
void discard(void* at, size_t bytes);

}  // namespace ram::store::upkeep
