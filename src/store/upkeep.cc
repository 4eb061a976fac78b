#include "store/upkeep.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>

#include "base/check.h"
#include "base/platform.h"
#include "store/epoch.h"

namespace ram::store::upkeep {

bool has_barrier() {
  if (kThreadSanitizer) return false;
  static const bool registered = platform::enable_barrier();
  return registered;
}

void barrier() {
  platform::barrier_all_threads();
}

void* map(size_t bytes) {
  void* at = mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  RAM_CHECK(at != MAP_FAILED);
  return at;
}

void* map_aligned(size_t bytes) {
  // The highest that fits: next to the one before, as a rule, and one mapping with it.
  char* const wide = static_cast<char*>(map(2 * bytes));
  const size_t above = reinterpret_cast<uintptr_t>(wide) % bytes;
  unmap(wide, bytes - above);
  if (above > 0) unmap(wide + 2 * bytes - above, above);
  return wide + bytes - above;
}

void unmap(void* at, size_t bytes) {
  RAM_CHECK(munmap(at, bytes) == 0);
}

void discard(void* at, size_t bytes) {
  // The kernel refuses a start inside a page, and would round an end inside a page up.
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  const size_t skipped = (page - reinterpret_cast<uintptr_t>(at) % page) % page;
  if (bytes < skipped + page) return;
  platform::discard_pages(static_cast<char*>(at) + skipped, (bytes - skipped) / page * page);
}

}  // namespace ram::store::upkeep
