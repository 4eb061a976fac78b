#include "cli/serve/allocator.h"

#include <malloc.h>

#include <cstddef>
#include <string_view>

// Of jemalloc's interface: null where the process has none.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old_value, size_t* old_bytes,
                                             void* new_value, size_t new_bytes);

// jemalloc returns a free range of this size to the system at once, and smaller ones within ten
// seconds. With the default of 8 MiB, a few adjacent long values make such a range, and the next
// ones then fault in every page again.
extern "C" {
[[gnu::visibility("default")]] const char* malloc_conf = "oversize_threshold:67108864";
}

namespace ram::cli {

std::string settle_allocator() {
  if (mallctl != nullptr) {
    // Pages that were freed go back to the system from a thread of jemalloc's own, and go back also
    // when nobody calls it any more. Should that fail, they go back from ours.
    bool on = true;
    (void)mallctl("background_thread", nullptr, nullptr, &on, sizeof on);
    const char* version = "";
    size_t bytes = sizeof(void*);
    (void)mallctl("version", &version, &bytes, nullptr, 0);
    // "5.3.0-0-g54eaed1d8b56b1aa528be3bdd1877e59c56fa90c"
    const std::string_view whole(version);
    return "jemalloc-" + std::string(whole.substr(0, whole.find('-')));
  }
#ifdef __GLIBC__
  // glibc puts small freed blocks aside and merges all of them once a large one is freed or wanted:
  // a fifth of a second after a table of two million entries was cleared.
  (void)mallopt(M_MXFAST, 0);
#endif
  return "libc";
}

}  // namespace ram::cli
