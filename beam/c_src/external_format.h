// Tags of Erlang's external term format, and readers that stop at the end of their input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ram::beam {

enum ExternalTag : uint8_t {
  kNewFloatExt = 70,
  kBitBinaryExt = 77,
  kCompressedExt = 80,
  kNewPidExt = 88,
  kNewPortExt = 89,
  kNewerReferenceExt = 90,
  kSmallIntegerExt = 97,
  kIntegerExt = 98,
  kAtomExt = 100,
  kSmallTupleExt = 104,
  kLargeTupleExt = 105,
  kNilExt = 106,
  kStringExt = 107,
  kListExt = 108,
  kBinaryExt = 109,
  kSmallBigExt = 110,
  kLargeBigExt = 111,
  kExportExt = 113,
  kSmallAtomExt = 115,
  kMapExt = 116,
  kAtomUtf8Ext = 118,
  kSmallAtomUtf8Ext = 119,
  kV4PortExt = 120,
};

inline std::string_view take_bytes(std::string_view& in, size_t count) {
  const std::string_view taken = in.substr(0, count);
  in.remove_prefix(taken.size());
  return taken;
}

// Big-endian.
inline uint64_t take_word(std::string_view& in, size_t bytes) {
  uint64_t word = 0;
  for (const char byte : take_bytes(in, bytes)) word = word << 8 | static_cast<uint8_t>(byte);
  return word;
}

}  // namespace ram::beam
