// SETBIT GETBIT BITCOUNT BITPOS BITOP.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "base/limits.h"
#include "resp/data/bits.h"
#include "resp/data/edits.h"
#include "resp/data/ranges.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace bits_family {

// ---- one bit ----

bool getbit(ReadCall& call, Reply& reply) {
  const std::optional<uint64_t> at = parse_bit_offset(call.words[2], kReadableBytes);
  if (!at) {
    reply.error(kBadBitOffset);
    return true;
  }
  const std::optional<Found> found = call.get(call.words[1]);
  reply.integer(found ? bits_at(found->value, *at, 1) : uint64_t{0});
  return true;
}

void setbit(AttemptCall& call, Reply& reply) {
  const std::optional<uint64_t> at = parse_bit_offset(call.words[2], kValueBytesMax);
  if (!at) return reply.error(kBadBitOffset);
  const std::optional<int64_t> bit = parse_i64(call.words[3]);
  if (!bit || *bit < 0 || *bit > 1) {
    return reply.error("ERR bit is not an integer or out of range");
  }
  const std::string_view before = value_of(call, call.words[1]);
  const uint64_t old = bits_at(before, *at, 1);
  const uint64_t size = std::max<uint64_t>(before.size(), bytes_with(*at));
  reply.integer(old);
  // Who sets a bit that is set changes nothing, as WATCH would see.
  if (size == before.size() && old == static_cast<uint64_t>(*bit)) return;
  std::string value(before);
  value.resize(size);
  set_bits(value, *at, 1, static_cast<uint64_t>(*bit));
  set_value(call, call.words[1], value, "$ setbit");
}

// ---- many ----

enum class Unit : uint8_t { kByte, kBit };

std::optional<Unit> parse_unit(std::string_view word) {
  if (is_word(word, "BYTE")) return Unit::kByte;
  if (is_word(word, "BIT")) return Unit::kBit;
  return std::nullopt;
}

int64_t size_in(Unit unit, std::string_view value) {
  return static_cast<int64_t>(unit == Unit::kBit ? 8 * value.size() : value.size());
}

// The bits of what is not empty.
Range in_bits(Range range, Unit unit) {
  if (unit == Unit::kBit) return range;
  return {.first = 8 * range.first, .last = 8 * range.last + 7};
}

// As Redis does, asks about its words only where there is something to be counted.
bool bitcount(ReadCall& call, Reply& reply) {
  const std::optional<Found> found = call.get(call.words[1]);
  const Words words = call.words.subspan(2);
  if (!found) {
    reply.integer(uint64_t{0});
    return true;
  }
  Range range;
  Unit unit = Unit::kByte;
  if (words.empty()) {
    range = range.within(size_in(unit, found->value));
  } else {
    const std::optional<int64_t> first = parse_i64(words[0]);
    const std::optional<int64_t> last = words.size() > 1 ? parse_i64(words[1]) : 0;
    const std::optional<Unit> named = words.size() > 2 ? parse_unit(words[2]) : Unit::kByte;
    const bool is_count = words.size() == 2 || words.size() == 3;
    if (!is_count || (first && last && !named)) {
      reply.error(kSyntaxError);
      return true;
    }
    if (!first || !last) {
      reply.error(kNotAnInteger);
      return true;
    }
    unit = *named;
    range = Range{.first = *first, .last = *last}.in_order_within(size_in(unit, found->value));
  }
  if (range.is_empty()) {
    reply.integer(uint64_t{0});
    return true;
  }
  const Range bits = in_bits(range, unit);
  reply.integer(count_ones(found->value, static_cast<uint64_t>(bits.first),
                           static_cast<uint64_t>(bits.last)));
  return true;
}

// Where `wanted` is in `value`, of which `words` may name a part; nothing: the error is written.
std::optional<int64_t> bitpos_in(std::string_view value, bool wanted, Words words, Reply& error) {
  Range range;
  Unit unit = Unit::kByte;
  const bool has_end = words.size() > 1;
  if (words.size() > 3) {
    error.error(kSyntaxError);
    return std::nullopt;
  }
  if (!words.empty()) {
    const std::optional<int64_t> first = parse_i64(words[0]);
    const std::optional<Unit> named = words.size() > 2 ? parse_unit(words[2]) : Unit::kByte;
    const std::optional<int64_t> last = has_end ? parse_i64(words[1]) : -1;
    if (!first || !named || !last) {
      error.error(first && !named ? kSyntaxError : kNotAnInteger);
      return std::nullopt;
    }
    unit = *named;
    range = {.first = *first, .last = *last};
  }
  range = range.within(size_in(unit, value));
  if (range.is_empty()) return -1;
  const Range bits = in_bits(range, unit);
  const std::optional<uint64_t> found =
      find_bit(value, wanted, static_cast<uint64_t>(bits.first), static_cast<uint64_t>(bits.last));
  if (found) return static_cast<int64_t>(*found);
  // Behind a value there are zeros, unless one asks up to where.
  return wanted || has_end ? -1 : bits.last + 1;
}

bool bitpos(ReadCall& call, Reply& reply) {
  const std::optional<int64_t> bit = parse_i64(call.words[2]);
  if (!bit || *bit < 0 || *bit > 1) {
    reply.error(bit ? "ERR The bit argument must be 1 or 0." : kNotAnInteger);
    return true;
  }
  const bool wanted = *bit == 1;
  const std::optional<Found> found = call.get(call.words[1]);
  if (!found) {
    reply.integer(int64_t{wanted ? -1 : 0});
    return true;
  }
  const std::optional<int64_t> at = bitpos_in(found->value, wanted, call.words.subspan(3), reply);
  if (at) reply.integer(*at);
  return true;
}

// ---- BITOP ----

using Join = uint8_t (*)(uint8_t, uint8_t);

template <class Function>
uint8_t bitwise(uint8_t a, uint8_t b) {
  return static_cast<uint8_t>(Function()(a, b));
}

Join join_of(std::string_view word) {
  if (is_word(word, "AND")) return bitwise<std::bit_and<>>;
  if (is_word(word, "OR")) return bitwise<std::bit_or<>>;
  if (is_word(word, "XOR")) return bitwise<std::bit_xor<>>;
  return nullptr;
}

void join_into(std::string& value, std::string_view other, Join join) {
  value.resize(std::max(value.size(), other.size()));
  for (size_t i = 0; i < value.size(); ++i) {
    const auto byte = i < other.size() ? static_cast<uint8_t>(other[i]) : uint8_t{0};
    value[i] = static_cast<char>(join(static_cast<uint8_t>(value[i]), byte));
  }
}

void bitop(AttemptCall& call, Reply& reply) {
  const bool inverts = is_word(call.words[1], "NOT");
  const Join join = join_of(call.words[1]);
  if (!inverts && join == nullptr) return reply.error(kSyntaxError);
  const Words sources = call.words.subspan(3);
  if (inverts && sources.size() > 1) {
    return reply.error("ERR BITOP NOT must be called with a single source key.");
  }
  std::string value(value_of(call, sources[0]));
  if (inverts) {
    for (char& byte : value) byte = static_cast<char>(~static_cast<uint8_t>(byte));
  }
  for (const std::string_view source : sources.subspan(1)) {
    join_into(value, value_of(call, source), join);
  }
  const std::string_view target = call.words[2];
  if (value.empty()) {
    call.attempt.erase(call.table, target);
  } else {
    call.attempt.put(call.table, target, value);
  }
  reply.integer(uint64_t{value.size()});
}

constexpr uint32_t kGrows = kWrite | kDenyOom;

const Command kRows[] = {
    row("bitcount", "key [start end [BYTE|BIT]]", -2, kReadonly, kOneKey,
        "O(n), n: bytes that are looked at", "How many bits of a value, or of a part of it, are 1.",
        "integer", bitcount, "0.2.0"),
    row("bitop", "AND|OR|XOR|NOT destkey key [key ...]", -4, kGrows, {2, -1, 1},
        "O(n), n: bytes of all values",
        "Joins values bit by bit, and sets a key to the result. Shorter ones have zeros behind "
        "them.",
        "integer: the length of the result", bitop, "0.2.0"),
    row("bitpos", "key bit [start [end [BYTE|BIT]]]", -3, kReadonly, kOneKey,
        "O(n), n: bytes that are looked at",
        "Where the first bit is that is 0, or 1. Behind a value there are zeros, unless `end` is "
        "said.",
        "integer: its place in the whole value; -1 if there is none", bitpos, "0.2.0"),
    row("getbit", "key offset", 3, kReadonly | kFast, kOneKey, "O(1)",
        "A bit of a value; bit 0 is the highest of the first byte.", "integer: 0 or 1", getbit,
        "0.2.0"),
    row("setbit", "key offset value", 4, kGrows, kOneKey, "O(n), n: the length of the value",
        "Sets a bit of a value, which grows if it has to. The whole value is written again.",
        "integer: the bit before", setbit, "0.2.0"),
};

}  // namespace bits_family
}  // namespace

std::span<const Command> bit_commands() {
  return bits_family::kRows;
}

}  // namespace ram::resp
