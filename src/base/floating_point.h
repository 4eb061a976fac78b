// All nodes must compute the same results from the log, so ram needs IEEE 754 arithmetic, however
// the program around it was built.
//
// Thread-safe.
#pragma once

#include <bit>
#include <cfenv>
#include <cfloat>
#include <cstdint>

#if __FINITE_MATH_ONLY__ || defined(__FAST_MATH__) || FLT_EVAL_METHOD != 0 || \
    (defined(__GCC_IEC_559) && __GCC_IEC_559 == 0)
#error "Compile ram without -ffast-math and similar options: its node would diverge from others."
#endif

namespace ram {

// A thread inherits its creator's rounding mode, traps and flush-to-zero mode. Linking with
// -ffast-math sets the last one for a whole program.
inline void use_default_floating_point_mode() {
  (void)std::fesetenv(FE_DFL_ENV);
}

// Turns -0 into 0. Comparing with 0 would also match a subnormal number in flush-to-zero mode.
constexpr double without_negative_zero(double number) {
  return std::bit_cast<uint64_t>(number) == uint64_t{1} << 63 ? 0.0 : number;
}

}  // namespace ram
