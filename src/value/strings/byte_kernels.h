// The inner loops of bit operations and HyperLogLogs, for each instruction set. All sets give the
// same results, so nodes with different processors agree.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace ram::value {

// The bitwise operation that combines a bit `a` with a bit `b`. The numbers are stored in the log.
enum class BitJoin : uint8_t {
  kOr = 0,
  kAnd = 1,
  kXor = 2,
  kAndNot = 3,  // a & ~b
  kNot = 4,     // ~b
};

struct ByteKernels {
  std::string_view name;
  uint64_t (*count_ones)(std::string_view bytes);
  // How many bytes at the start equal `byte`.
  size_t (*count_leading)(std::string_view bytes, char byte);
  // Raises each of `numbers` to its counterpart in `packed`, which has 6 bits for each, lowest bits
  // first. Requires: 3 * numbers.size() == 4 * packed.size().
  void (*raise_to_packed)(std::span<uint8_t> numbers, std::string_view packed);
  // Joins `other` to as many bytes at `into`.
  void (*join)(BitJoin how, char* into, std::string_view other);
  // Writes the form that raise_to_packed() reads. Requires: a multiple of 8 numbers, all below 64.
  void (*pack)(std::span<const uint8_t> numbers, char* packed);
};

// The sets that this processor can run: the portable one first, the fastest last.
std::vector<ByteKernels> supported_byte_kernels();
// The fastest.
const ByteKernels& byte_kernels();

}  // namespace ram::value
