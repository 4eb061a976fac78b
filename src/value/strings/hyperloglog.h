// HyperLogLog values in Redis' format, so that they can be exchanged with Redis as strings.
//
// A value has a header of 16 bytes: "HYLL", the encoding, three unused bytes, and a cached count
// whose highest bit marks it as stale. 16,384 registers follow. The dense encoding packs each into
// 6 bits. The sparse encoding has runs:
//
//   00xxxxxx            x + 1 zeros
//   01xxxxxx xxxxxxxx   x + 1 zeros
//   1vvvvvxx            x + 1 times the value v + 1
//
// Sources: Flajolet et al., "HyperLogLog" (2007). For the count, Ertl, "New cardinality estimation
// algorithms for HyperLogLog sketches" (2017).
//
// Pure functions. What they write is replicated state, so it must never change.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "value/operation.h"

namespace ram::value {

// PFADD. Its one argument is a sequence of hll::append_update(). It fails with kNotANumber for
// Damage::kHeader, and with kOutOfRange for Damage::kRuns.
inline constexpr OperationKind kRaiseRegisters{188};

namespace hll {

inline constexpr size_t kRegisters = 16'384;
using Registers = std::array<uint8_t, kRegisters>;

// The register that an element belongs to, and the value that it raises the register to.
struct Update {
  uint16_t index;
  uint8_t value;
};
Update update_for(std::string_view element);
void append_update(Update update, std::string& updates);

// Each of up to this many updates reads the runs of a sparse value. More decode all registers.
inline constexpr size_t kUpdatesOfRunsMax = 8;

enum class Damage : uint8_t {
  kNone,
  kHeader,  // it is no HyperLogLog at all
  kRuns,    // the runs do not add up to kRegisters
};

// Raises `registers` to those of `value`. After damage, some may have been raised.
Damage merge_into(Registers& registers, std::string_view value);

// Both accept any bytes.
bool is_dense(std::string_view value);
std::optional<uint64_t> cached_count(std::string_view value);

// The estimated number of distinct elements.
uint64_t count(const Registers& registers);

// Sparse, unless `dense` is set or Redis would not keep it sparse either.
std::string encode(const Registers& registers, bool dense);

}  // namespace hll
}  // namespace ram::value
