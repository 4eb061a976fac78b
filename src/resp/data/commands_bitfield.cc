// BITFIELD BITFIELD_RO: integers of any bit width within a string.
#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "resp/data/bits.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/command_table.h"
#include "value/answer.h"

namespace ram::resp {
namespace {
namespace bitfield_family {

using value::BitField;

// ---- words ----

// Sets the sign and the width of `field`. Returns whether `word` is a type.
bool parse_type(std::string_view word, BitField& field) {
  field.is_signed = word.starts_with('i');
  if (!field.is_signed && !word.starts_with('u')) return false;
  const std::optional<int64_t> width = parse_i64(word.substr(1));
  // RESP has no unsigned numbers of 64 bits.
  if (!width || *width < 1 || *width > (field.is_signed ? 64 : 63)) return false;
  field.width = static_cast<unsigned>(*width);
  return true;
}

BitField take_field(Args& args, BitField::Overflow overflow) {
  BitField field{.overflow = overflow};
  if (args.option("SET", 3)) {
    field.action = BitField::Action::kSet;
  } else if (args.option("INCRBY", 3)) {
    field.action = BitField::Action::kAdd;
  } else {
    args.require(args.option("GET", 2));
  }
  args.require(parse_type(args.next(), field),
               "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not "
               "supported but i64 is.");
  const std::optional<uint64_t> at = parse_bit_offset(args.next(), field.width);
  args.require(at.has_value(), kBadBitOffset);
  field.at = at.value_or(0);
  if (field.writes()) field.operand = args.integer();
  return field;
}

// On failure, writes the error and returns nullopt.
std::optional<std::vector<BitField>> parse_fields(Words words, Reply& error) {
  using Overflow = BitField::Overflow;
  Args args(words, error, 2);
  std::vector<BitField> fields;
  Overflow overflow = Overflow::kWrap;
  while (args.more()) {
    if (args.option("OVERFLOW")) {
      overflow = args.choice<Overflow>(
          {{"WRAP", Overflow::kWrap}, {"SAT", Overflow::kSaturate}, {"FAIL", Overflow::kFail}},
          "ERR Invalid OVERFLOW type specified");
    } else {
      fields.push_back(take_field(args, overflow));
    }
  }
  if (!args.finish()) return std::nullopt;
  return fields;
}

AccessNeeds needs_of_bitfield(Words words) {
  const bool writes = has_word(words.subspan(2), "SET") || has_word(words.subspan(2), "INCRBY");
  return {.key_use = writes ? use::kModify : use::kRead};
}

// ---- handlers ----

void bitfield_ro(ReadCall& call, Reply& reply) {
  const auto fields = parse_fields(call.words, reply);
  if (!fields) return;
  if (size_for(*fields) > 0) return reply.error("ERR BITFIELD_RO only supports the GET subcommand");
  const View found = call.view(call.words[1], Kind::kString);
  reply.array(fields->size());
  for (const BitField& field : *fields) {
    std::string bytes = field.bytes_in(found);
    reply.integer(field.apply(bytes).value_or(0));
  }
}

void answer_results(const BatchResult& result, Reply& reply) {
  const Answer& list = result.answers[0];
  reply.array(static_cast<size_t>(list.number));
  value::AnswerReader results = value::AnswerReader::of_list(list);
  for (value::Answer one; results.next(one);) {
    one.value ? reply.null() : reply.integer(one.number);
  }
}

void bitfield(WriteCall& call, Reply& error) {
  const auto fields = parse_fields(call.words, error);
  if (!fields || !fields_fit(*fields, error)) return;
  add_fields(call, *fields);
  call.answer = answer_results;
}

const Command kRows[] = {
    row("bitfield", "key [operation [operation ...]]", -2, kWrite | kDenyOom,
        one_key(use::kModify | use::kVariable),
        "O(n), n: operations; plus the bytes that the value grows by",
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
