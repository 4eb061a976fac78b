// BITFIELD BITFIELD_RO: numbers of any width in a value.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/limits.h"
#include "resp/data/bits.h"
#include "resp/data/edits.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace bitfield_family {

// Holds every sum of two numbers that a field may have.
using Wide = __int128;

enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

struct Type {
  bool is_signed = false;
  unsigned width = 0;  // in bits

  Wide most() const { return (Wide{1} << (is_signed ? width - 1 : width)) - 1; }
  Wide least() const { return is_signed ? -most() - 1 : 0; }

  // What the bits of a field stand for.
  int64_t number_of(uint64_t bits) const {
    const unsigned unused = 64 - width;
    if (!is_signed) return static_cast<int64_t>(bits);
    return static_cast<int64_t>(bits << unused) >> unused;
  }
  // Nothing: it is too large or too small, and that is to fail.
  std::optional<uint64_t> bits_of(Wide number, Overflow overflow) const {
    if (number < least() || number > most()) {
      if (overflow == Overflow::kFail) return std::nullopt;
      if (overflow == Overflow::kSaturate) number = number < least() ? least() : most();
    }
    return static_cast<uint64_t>(number) & (~uint64_t{0} >> (64 - width));
  }
};

struct Step {
  enum class Kind : uint8_t { kGet, kSet, kAdd };
  Kind kind = Kind::kGet;
  Type type;
  uint64_t at = 0;
  Overflow overflow = Overflow::kWrap;
  int64_t operand = 0;
};

// ---- words ----

std::optional<Type> parse_type(std::string_view word) {
  const bool is_signed = word.starts_with('i');
  if (!is_signed && !word.starts_with('u')) return std::nullopt;
  const std::optional<int64_t> width = parse_i64(word.substr(1));
  // RESP has no unsigned numbers of 64 bits.
  if (!width || *width < 1 || *width > (is_signed ? 64 : 63)) return std::nullopt;
  return Type{.is_signed = is_signed, .width = static_cast<unsigned>(*width)};
}

std::optional<Overflow> parse_overflow(std::string_view word) {
  if (is_word(word, "WRAP")) return Overflow::kWrap;
  if (is_word(word, "SAT")) return Overflow::kSaturate;
  if (is_word(word, "FAIL")) return Overflow::kFail;
  return std::nullopt;
}

// Appends what `words` ask for; returns the error, empty if there is none.
std::string_view parse_steps(Words words, std::vector<Step>& steps) {
  Overflow overflow = Overflow::kWrap;
  for (size_t i = 0; i < words.size();) {
    const size_t left = words.size() - i - 1;
    if (is_word(words[i], "OVERFLOW") && left >= 1) {
      const std::optional<Overflow> named = parse_overflow(words[i + 1]);
      if (!named) return "ERR Invalid OVERFLOW type specified";
      overflow = *named;
      i += 2;
      continue;
    }
    Step step{.overflow = overflow};
    if (is_word(words[i], "SET")) {
      step.kind = Step::Kind::kSet;
    } else if (is_word(words[i], "INCRBY")) {
      step.kind = Step::Kind::kAdd;
    } else if (!is_word(words[i], "GET")) {
      return kSyntaxError;
    }
    const bool writes = step.kind != Step::Kind::kGet;
    if (left < (writes ? 3U : 2U)) return kSyntaxError;
    const std::optional<Type> type = parse_type(words[i + 1]);
    if (!type) {
      return "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported "
             "but i64 is.";
    }
    step.type = *type;
    const std::optional<uint64_t> at =
        parse_bit_offset(words[i + 2], writes ? kValueBytesMax : kReadableBytes, type->width);
    if (!at) return kBadBitOffset;
    step.at = *at;
    if (writes) {
      const std::optional<int64_t> operand = parse_i64(words[i + 3]);
      if (!operand) return kNotAnInteger;
      step.operand = *operand;
    }
    steps.push_back(step);
    i += writes ? 4 : 3;
  }
  return {};
}

// ---- steps ----

void get(const Step& step, std::string_view value, Reply& reply) {
  reply.integer(step.type.number_of(bits_at(value, step.at, step.type.width)));
}

// Requires: `value` has the field.
void change(const Step& step, std::string& value, Reply& reply) {
  const Type& type = step.type;
  const int64_t before = type.number_of(bits_at(value, step.at, type.width));
  const bool adds = step.kind == Step::Kind::kAdd;
  // What is set in an unsigned field is itself taken for unsigned.
  const Wide wanted = adds             ? Wide{before} + step.operand
                      : type.is_signed ? Wide{step.operand}
                                       : Wide{static_cast<uint64_t>(step.operand)};
  const std::optional<uint64_t> bits = type.bits_of(wanted, step.overflow);
  if (!bits) return reply.null();
  set_bits(value, step.at, type.width, *bits);
  reply.integer(adds ? type.number_of(*bits) : before);
}

uint64_t size_for(const std::vector<Step>& steps) {
  uint64_t size = 0;
  for (const Step& step : steps) {
    if (step.kind == Step::Kind::kGet) continue;
    size = std::max(size, bytes_with(step.at + step.type.width - 1));
  }
  return size;
}

bool bitfield_ro(ReadCall& call, Reply& reply) {
  std::vector<Step> steps;
  const std::string_view wrong = parse_steps(call.words.subspan(2), steps);
  if (!wrong.empty() || size_for(steps) > 0) {
    reply.error(wrong.empty() ? "ERR BITFIELD_RO only supports the GET subcommand" : wrong);
    return true;
  }
  const std::optional<Found> found = call.get(call.words[1]);
  reply.array(steps.size());
  for (const Step& step : steps) get(step, found ? found->value : std::string_view(), reply);
  return true;
}

void bitfield(AttemptCall& call, Reply& reply) {
  std::vector<Step> steps;
  const std::string_view wrong = parse_steps(call.words.subspan(2), steps);
  if (!wrong.empty()) return reply.error(wrong);
  const uint64_t size = size_for(steps);
  if (!fits(size, reply)) return;
  const std::string_view before = value_of(call, call.words[1]);
  std::string value(before);
  value.resize(std::max<size_t>(value.size(), size));
  reply.array(steps.size());
  for (const Step& step : steps) {
    step.kind == Step::Kind::kGet ? get(step, value, reply) : change(step, value, reply);
  }
  if (value != before) set_value(call, call.words[1], value, "$ setbit");
}

const Command kRows[] = {
    row("bitfield", "key [operation [operation ...]]", -2, kWrite | kDenyOom, kOneKey,
        "O(n), n: the length of the value",
        "Reads and writes numbers of any width within a value, one after the other: `GET type "
        "offset`, `SET type offset value`, `INCRBY type offset increment`. A type is `i` or `u`, "
        "signed or not, and how many bits: `u8`; an offset counts bits, with `#` before it fields "
        "of that type. `OVERFLOW WRAP|SAT|FAIL` says what becomes of numbers that do not fit, from "
        "there on.",
        "array: for GET the number, for SET the one before, for INCRBY the sum; null if FAIL "
        "forbade it",
        bitfield, "0.2.0"),
    row("bitfield_ro", "key [operation [operation ...]]", -2, kReadonly | kFast, kOneKey,
        "O(n), n: operations", "As BITFIELD, with `GET type offset` alone.", "array of integers",
        bitfield_ro, "0.2.0"),
};

}  // namespace bitfield_family
}  // namespace

std::span<const Command> bitfield_commands() {
  return bitfield_family::kRows;
}

}  // namespace ram::resp
