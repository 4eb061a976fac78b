#include "resp/registry/allocations.h"

#include <dlfcn.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

namespace ram::resp {
namespace {
namespace allocations {

// Returns false without jemalloc.
bool mallctl(const char* name, void* value, size_t bytes) {
  using Control = int (*)(const char*, void*, size_t*, void*, size_t);
  static const auto control = reinterpret_cast<Control>(dlsym(RTLD_DEFAULT, "mallctl"));
  return control != nullptr && control(name, value, bytes > 0 ? &bytes : nullptr, nullptr, 0) == 0;
}

const uint64_t* thread_counter(const char* name) {
  static constexpr uint64_t kNone = 0;
  const uint64_t* counter = &kNone;
  mallctl(name, static_cast<void*>(&counter), sizeof counter);
  return counter;
}

}  // namespace allocations
}  // namespace

int64_t thread_allocated_bytes() {
  thread_local const std::pair counters(allocations::thread_counter("thread.allocatedp"),
                                        allocations::thread_counter("thread.deallocatedp"));
  return static_cast<int64_t>(*counters.first - *counters.second);
}

bool are_allocations_counted() {
  const int64_t before = thread_allocated_bytes();
  void* volatile const block = ::operator new(4'096);  // volatile, or the compiler would omit it
  const bool has_moved = thread_allocated_bytes() != before;
  ::operator delete(block);
  return has_moved;
}

void purge_free_pages() {
  if (allocations::mallctl("arena.4096.purge", nullptr, 0)) return;  // 4096 is MALLCTL_ARENAS_ALL
#ifdef __GLIBC__
  (void)malloc_trim(0);
#endif
}

}  // namespace ram::resp
