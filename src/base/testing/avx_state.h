// Checks that code clears the upper halves of the AVX registers. While they are in use, SSE code
// runs slowly on that thread.
#pragma once

#include <cstdint>

#if defined(__x86_64__)
#include <cpuid.h>
#endif

namespace ram {

// Whether `call` returns with the upper halves in use. It runs `call` many times. The result is
// false if the processor cannot report that state.
template <class Call>
bool leaves_avx_in_use([[maybe_unused]] const Call& call) {
#if defined(__x86_64__)
  constexpr unsigned kHasXgetbv1 = 1U << 2U;  // in EAX of CPUID leaf 13, subleaf 1
  unsigned eax = 0;
  unsigned unused = 0;
  if (!__builtin_cpu_supports("avx2")) return false;
  if (__get_cpuid_count(13, 1, &eax, &unused, &unused, &unused) == 0) return false;
  if ((eax & kHasXgetbv1) == 0) return false;

  const auto is_in_use = [] {
    constexpr uint32_t kUpperHalves = 1U << 2U;
    uint32_t components = 0;
    asm volatile("xgetbv" : "=a"(components) : "c"(1) : "edx", "memory");
    return (components & kUpperHalves) != 0;
  };
  // The processor may report "in use" spuriously, for example after an interrupt. So a try counts
  // only if a plain vzeroupper reads as clear, and one clear result acquits `call`.
  int failures = 0;
  for (int tries = 0; tries < 200; ++tries) {
    asm volatile("vzeroupper" ::: "memory");
    if (is_in_use()) continue;
    call();
    if (!is_in_use()) return false;
    ++failures;
  }
  return failures >= 100;
#else
  return false;
#endif
}

}  // namespace ram
