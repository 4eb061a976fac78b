// Tags of Erlang's external term format, and readers that stop at the end of their input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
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
  kNewFunExt = 112,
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

// Big-endian. Returns 0, and takes all of `in`, if that is too short.
[[gnu::always_inline]] inline uint64_t take_word(std::string_view& in, size_t bytes) {
  if (in.size() < bytes) [[unlikely]] {
    in.remove_prefix(in.size());
    return 0;
  }
  uint64_t word = 0;
#pragma GCC unroll 8
  for (size_t i = 0; i < bytes; ++i) word = word << 8 | static_cast<uint8_t>(in[i]);
  in.remove_prefix(bytes);
  return word;
}

// Takes what follows the tag kSmallBigExt. Returns nullopt unless the number has at most 63 bits,
// and the form that the VM writes.
inline std::optional<int64_t> take_small_big(std::string_view& in) {
  const size_t size = take_word(in, 1);
  if (size == 0 || size > 8 || in.size() <= size || in[size] == 0) return std::nullopt;
  const uint64_t sign = take_word(in, 1);
  uint64_t magnitude = 0;
  for (size_t i = 0; i < size; ++i) magnitude |= take_word(in, 1) << (8 * i);
  if (sign > 1 || magnitude >> 63 != 0) return std::nullopt;
  return sign == 0 ? static_cast<int64_t>(magnitude) : -static_cast<int64_t>(magnitude);
}

// A term without its elements.
struct TermHead {
  uint64_t tag = 0;
  size_t bytes = 0;     // after the tag and the length
  size_t elements = 0;  // the terms that follow: also a list's tail, and a map's keys and values
};

// Returns nullopt at an obsolete or unknown type, and at the end of `in`.
[[gnu::always_inline]] inline std::optional<TermHead> take_head(std::string_view& in) {
  const auto skip_node = [&in] {
    const uint64_t tag = take_word(in, 1);
    take_bytes(in, take_word(in, tag == kAtomExt || tag == kAtomUtf8Ext ? 2 : 1));
    return tag == kAtomExt || tag == kAtomUtf8Ext || tag == kSmallAtomUtf8Ext;
  };
  TermHead head{.tag = take_word(in, 1)};
  switch (head.tag) {
    case kNilExt:
      break;
    case kSmallIntegerExt:
      head.bytes = 1;
      break;
    case kIntegerExt:
      head.bytes = 4;
      break;
    case kNewFloatExt:
      head.bytes = 8;
      break;
    case kSmallBigExt:
      head.bytes = 1 + take_word(in, 1);
      break;
    case kLargeBigExt:
    case kBitBinaryExt:
      head.bytes = 1 + take_word(in, 4);
      break;
    case kSmallAtomExt:
    case kSmallAtomUtf8Ext:
      head.bytes = take_word(in, 1);
      break;
    case kAtomExt:
    case kAtomUtf8Ext:
    case kStringExt:
      head.bytes = take_word(in, 2);
      break;
    case kBinaryExt:
      head.bytes = take_word(in, 4);
      break;
    case kNewPidExt:
    case kNewPortExt:
    case kV4PortExt:
      head.bytes = head.tag == kNewPortExt ? 8 : 12;
      if (!skip_node()) return std::nullopt;
      break;
    case kNewerReferenceExt:
      head.bytes = 4 + 4 * take_word(in, 2);
      if (!skip_node()) return std::nullopt;
      break;
    case kExportExt:  // module, function, arity
      head.elements = 3;
      break;
    case kNewFunExt:  // size, arity, checksum and index; then four terms, and the captured ones
      take_bytes(in, 25);
      head.elements = 4 + take_word(in, 4);
      break;
    case kSmallTupleExt:
      head.elements = take_word(in, 1);
      break;
    case kLargeTupleExt:
      head.elements = take_word(in, 4);
      break;
    case kListExt:
      head.elements = take_word(in, 4) + 1;
      break;
    case kMapExt:
      head.elements = 2 * take_word(in, 4);
      break;
    default:
      return std::nullopt;
  }
  if (head.bytes > in.size()) return std::nullopt;
  in.remove_prefix(head.bytes);
  return head;
}

}  // namespace ram::beam
