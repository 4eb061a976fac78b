// BITFIELD BITFIELD_RO: numbers of any width in a value.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "resp/data/bits.h"
#include "resp/data/edits.h"
#include "resp/protocol/numbers.h"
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

Step take_step(Args& args, Overflow overflow) {
  Step step{.overflow = overflow};
  if (args.option("SET", 3)) {
    step.kind = Step::Kind::kSet;
  } else if (args.option("INCRBY", 3)) {
    step.kind = Step::Kind::kAdd;
  } else {
    args.require(args.option("GET", 2));
  }
  const bool writes = step.kind != Step::Kind::kGet;
  const std::optional<Type> type = parse_type(args.next());
  args.require(type.has_value(),
               "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not "
               "supported but i64 is.");
  step.type = type.value_or(Type());
  const std::optional<uint64_t> at =
      parse_bit_offset(args.next(), writes ? kValueBytesMax : kReadableBytes, step.type.width);
  args.require(at.has_value(), kBadBitOffset);
  step.at = at.value_or(0);
  if (writes) step.operand = args.integer();
  return step;
}

std::vector<Step> take_steps(Args& args) {
  std::vector<Step> steps;
  Overflow overflow = Overflow::kWrap;
  while (args.more()) {
    if (args.option("OVERFLOW")) {
      overflow = args.choice<Overflow>(
          {{"WRAP", Overflow::kWrap}, {"SAT", Overflow::kSaturate}, {"FAIL", Overflow::kFail}},
          "ERR Invalid OVERFLOW type specified");
    } else {
      steps.push_back(take_step(args, overflow));
    }
  }
  return steps;
}

AccessNeeds needs_of_bitfield(Words words) {
  const bool writes = has_word(words.subspan(2), "SET") || has_word(words.subspan(2), "INCRBY");
  return {.key_use = writes ? use::kModify : use::kRead};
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

void bitfield_ro(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const std::vector<Step> steps = take_steps(args);
  if (!args.finish()) return;
  if (size_for(steps) > 0) return reply.error("ERR BITFIELD_RO only supports the GET subcommand");
  const std::optional<Found> found = call.get(call.words[1]);
  reply.array(steps.size());
  for (const Step& step : steps) get(step, found ? found->value : std::string_view(), reply);
}

void bitfield(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const std::vector<Step> steps = take_steps(args);
  if (!args.finish()) return;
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
    row("bitfield", "key [operation [operation ...]]", -2, kWrite | kDenyOom,
        one_key(use::kModify | use::kVariable), "O(n), n: the length of the value",
        "Reads and writes integers of any width inside a value. The operations run in order: `GET "
        "type offset`, `SET type offset value` and `INCRBY type offset increment`. A type is `i` "
        "(signed) or `u` (unsigned) and a width in bits, such as `u8`. An offset counts bits, or "
        "fields of that type if it starts with `#`. `OVERFLOW WRAP|SAT|FAIL` sets the overflow "
        "behaviour of the operations that follow.",
        "array: the integer for GET, the old one for SET, the sum for INCRBY; null for an overflow "
        "with FAIL",
        bitfield, "0.2.0")
        .inspected_by(needs_of_bitfield),
    row("bitfield_ro", "key [operation [operation ...]]", -2, kReadonly | kFast,
        one_key(use::kRead), "O(n), n: operations",
        "Like BITFIELD, but allows only `GET type offset`.", "array of integers", bitfield_ro,
        "0.2.0")
        .capturing(Capture::kSmallValue),
};

}  // namespace bitfield_family
}  // namespace

std::span<const Command> bitfield_commands() {
  return bitfield_family::kRows;
}

}  // namespace ram::resp
