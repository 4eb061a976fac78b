// Keeps the shared object that contains ram in memory after dlclose(). Call this first if ram's
// code can run after the last node is destroyed.
//
// Thread-safe.
#pragma once

#include <dlfcn.h>

#include <atomic>

// Before glibc 2.34 these are in libdl. A process that lacks it cannot unload anything.
#ifdef __GLIBC__
#pragma weak dladdr
#pragma weak dlopen
#endif

namespace ram {

inline void pin_library() {
  static std::atomic<bool> is_pinned{false};
#ifdef __GLIBC__
  if (dladdr == nullptr || dlopen == nullptr) return;
#endif
  Dl_info library{};
  if (is_pinned.exchange(true) || dladdr(&is_pinned, &library) == 0) return;
  (void)dlopen(library.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

}  // namespace ram
