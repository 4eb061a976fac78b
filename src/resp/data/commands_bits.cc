// SETBIT GETBIT BITCOUNT BITPOS BITOP.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/ascii.h"
#include "base/limits.h"
#include "resp/data/bits.h"
#include "resp/data/edits.h"
#include "resp/data/ranges.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"
#include "value/answer.h"
#include "value/collections/views.h"
#include "value/strings/bit_operations.h"

namespace ram::resp {
namespace {
namespace bits_family {

// ---- one bit ----

void getbit(ReadCall& call, Reply& reply) {
  const std::optional<uint64_t> at = parse_bit_offset(call.words[2]);
  if (!at) return reply.error(kBadBitOffset);
  const View found = call.view(call.words[1], Kind::kString);
  reply.integer(value::bits_at(found.piece(*at / 8), *at % 8, 1));
}

// On failure, writes the error and returns nullopt.
std::optional<value::BitField> parse_setbit(Words words, Reply& error) {
  constexpr std::string_view kNotABit = "ERR bit is not an integer or out of range";
  Args args(words, error, 2);
  const std::optional<uint64_t> at = parse_bit_offset(args.next());
  args.require(at.has_value(), kBadBitOffset);
  const int64_t bit = args.integer(kNotABit);
  args.require(bit == 0 || bit == 1, kNotABit);
  if (!args.finish()) return std::nullopt;
  const value::BitField field{
      .action = value::BitField::Action::kSet, .at = at.value_or(0), .operand = bit};
  if (!fields_fit({&field, 1}, error)) return std::nullopt;
  return field;
}

void answer_old_bit(const BatchResult& result, Reply& reply) {
  value::Answer old;
  value::AnswerReader::of_list(result.answers[0]).next(old);
  reply.integer(old.number);
}

void setbit(WriteCall& call, Reply& error) {
  const std::optional<value::BitField> field = parse_setbit(call.words, error);
  if (!field) return;
  add_fields(call, {&*field, 1});
  call.answer = answer_old_bit;
}

// ---- ranges of bits ----

enum class Unit : uint8_t { kByte, kBit };

// BYTE if no argument is left.
Unit take_unit(Args& args) {
  if (!args.more()) return Unit::kByte;
  return args.choice<Unit>({{"BYTE", Unit::kByte}, {"BIT", Unit::kBit}});
}

int64_t size_in(Unit unit, const View& string) {
  return static_cast<int64_t>(unit == Unit::kBit ? 8 * string.bytes() : string.bytes());
}

// Converts a range to bit offsets. Requires: the range is not empty.
Range in_bits(Range range, Unit unit) {
  if (unit == Unit::kBit) return range;
  return {.first = 8 * range.first, .last = 8 * range.last + 7};
}

void bitcount(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  // Redis 8 and Valkey disagree on a start without an end. For an absent key, ram replies like
  // Redis 7.0.
  if (args.left() == 1 && parse_i64(call.words[2]) &&
      !call.view(call.words[1], Kind::kString).exists()) {
    return reply.integer(uint64_t{0});
  }
  args.require(args.left() != 1 && args.left() <= 3);
  Range range;
  if (args.more()) range = {.first = args.integer(), .last = args.integer()};
  const Unit unit = take_unit(args);
  if (!args.finish()) return;
  const View found = call.view(call.words[1], Kind::kString);
  if (!found.exists()) return reply.integer(uint64_t{0});
  range = range.in_order_within(size_in(unit, found));
  if (range.is_empty()) return reply.integer(uint64_t{0});
  const Range bits = in_bits(range, unit);
  reply.integer(
      count_ones(found, static_cast<uint64_t>(bits.first), static_cast<uint64_t>(bits.last)));
}

void bitpos(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const bool wanted = args.integer_in(0, 1, "ERR The bit argument must be 1 or 0.") == 1;
  args.require(args.left() <= 3);
  Range range;
  if (args.more()) range.first = args.integer();
  const bool has_end = args.more();
  const std::string_view end = has_end ? args.next() : "-1";
  const Unit unit = take_unit(args);
  range.last = args.to_integer(end);
  if (!args.finish()) return;
  const View found = call.view(call.words[1], Kind::kString);
  if (!found.exists()) return reply.integer(int64_t{wanted ? -1 : 0});
  range = range.within(size_in(unit, found));
  if (range.is_empty()) return reply.integer(int64_t{-1});
  const Range bits = in_bits(range, unit);
  const std::optional<uint64_t> at =
      find_bit(found, wanted, static_cast<uint64_t>(bits.first), static_cast<uint64_t>(bits.last));
  if (at) return reply.integer(*at);
  // Without an explicit end, the value counts as padded with zeros.
  reply.integer(wanted || has_end ? int64_t{-1} : bits.last + 1);
}

// ---- BITOP ----

enum class Operator : uint8_t { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

using value::BitJoin;

struct Source {
  BitJoin join;
  std::string_view key;
  View string;
};

// Combining these sources in order with an empty string gives the result, except for kOne.
std::vector<Source> sources_of(const UpdateCall& call, Operator how, Words keys) {
  BitJoin join = BitJoin::kOr;
  if (how == Operator::kAnd) join = BitJoin::kAnd;
  if (how == Operator::kXor) join = BitJoin::kXor;
  if (how == Operator::kDiff) join = BitJoin::kAndNot;
  std::vector<Source> sources;
  sources.reserve(keys.size());
  for (const std::string_view key : keys)
    sources.push_back({join, key, call.view(key, Kind::kString)});
  sources.front().join = how == Operator::kNot ? BitJoin::kNot : BitJoin::kOr;
  if (how == Operator::kDiff1 || how == Operator::kAndOr) {
    std::swap(sources.front(), sources.back());
    sources.back().join = how == Operator::kAndOr ? BitJoin::kAnd : BitJoin::kAndNot;
  }
  return sources;
}

std::string set_exactly_once(const std::vector<Source>& sources) {
  std::string once;
  std::string ever;
  for (const Source& source : sources) {
    std::string fresh;
    source.string.append_to(fresh);
    value::join_string(BitJoin::kAndNot, fresh, value::Views::of(Kind::kString, ever));
    value::join_string(BitJoin::kAndNot, once, source.string);
    value::join_string(BitJoin::kOr, once, value::Views::of(Kind::kString, fresh));
    value::join_string(BitJoin::kOr, ever, source.string);
  }
  return once;
}

std::string combine(Operator how, const std::vector<Source>& sources) {
  if (how == Operator::kOne) return set_exactly_once(sources);
  std::string bits;
  for (const Source& source : sources) value::join_string(source.join, bits, source.string);
  return bits;
}

// Whether each node should compute the result of `size` bytes itself. That uses up the
// transaction's work limit, which the other commands of a MULTI or script may need. Requests that
// only share a commit can run again alone.
bool is_cheaper_to_repeat(const UpdateCall& call, uint64_t size, size_t sources) {
  constexpr size_t kSourcesMax = 8;
  const uint64_t work = size + sources * value::work_of_combining(size);
  return size >= kLargeValueBytes && sources <= kSourcesMax && !call.is_nested &&
         !call.is_in_multi && work_of_edits(call.attempt) + work <= kTransactionBytesMax / 4;
}

Batch combine_in_log(const UpdateCall& call, const std::vector<Source>& sources, uint64_t size) {
  Batch batch;
  for (const Source& source : sources) {
    Detail::add(batch, {.kind = value::kCombineBits,
                        .table = call.table,
                        .key = source.key,
                        .delta = static_cast<int64_t>(source.join)});
  }
  Detail::add(batch, {.kind = value::kStoreBits,
                      .table = call.table,
                      .key = call.words[2],
                      .delta = static_cast<int64_t>(size)});
  return batch;
}

void bitop(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply);
  const auto how = args.choice<Operator>({{"AND", Operator::kAnd},
                                          {"OR", Operator::kOr},
                                          {"XOR", Operator::kXor},
                                          {"NOT", Operator::kNot},
                                          {"DIFF", Operator::kDiff},
                                          {"DIFF1", Operator::kDiff1},
                                          {"ANDOR", Operator::kAndOr},
                                          {"ONE", Operator::kOne}});
  if (!args.ok()) return;
  const Words keys = call.words.subspan(3);
  if (how == Operator::kNot && keys.size() > 1) {
    return reply.error("ERR BITOP NOT must be called with a single source key.");
  }
  const bool needs_others =
      how == Operator::kDiff || how == Operator::kDiff1 || how == Operator::kAndOr;
  if (needs_others && keys.size() < 2) {
    return reply.error("ERR BITOP " + to_upper(call.words[1]) +
                       " must be called with at least two source keys.");
  }
  const std::vector<Source> sources = sources_of(call, how, keys);
  uint64_t size = 0;
  for (const Source& source : sources) size = std::max(size, source.string.bytes());
  if (size == 0) {
    call.attempt.erase(call.table, call.words[2]);
  } else if (how == Operator::kOne || !is_cheaper_to_repeat(call, size, sources.size())) {
    call.attempt.put(call.table, call.words[2], combine(how, sources));
  } else if (!apply_within_limits(call, combine_in_log(call, sources, size), reply)) {
    return;
  }
  reply.integer(size);
}

constexpr uint32_t kGrows = kWrite | kDenyOom;

const Command kRows[] = {
    row("bitcount", "key [start end [BYTE|BIT]]", -2, kReadonly, one_key(use::kRead),
        "O(n), n: bytes in the range",
        "Counts the bits that are 1 in a value, or in a range of it.", "integer", bitcount, "0.2.0")
        .capturing(Capture::kSmallValue),
    row("bitop", "AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE destkey key [key ...]", -4, kGrows,
        {key_at(2, use::kOverwrite), key_range(3, -1, use::kRead)}, "O(n), n: bytes of all values",
        "Combines values bit by bit and stores the result in `destkey`. Shorter values are padded "
        "with zeros. DIFF keeps the bits that only the first value has, DIFF1 those that only the "
        "others have, ANDOR those that the first shares with any other, and ONE those that exactly "
        "one value has.",
        "integer: the length of the result", bitop, "0.2.0"),
    row("bitpos", "key bit [start [end [BYTE|BIT]]]", -3, kReadonly, one_key(use::kRead),
        "O(n), n: bytes in the range",
        "Finds the first bit that is 0, or 1. Without `end`, the value counts as padded with "
        "zeros.",
        "integer: the offset in the whole value; -1 if there is no such bit", bitpos, "0.2.0")
        .capturing(Capture::kSmallValue),
    row("getbit", "key offset", 3, kReadonly | kFast, one_key(use::kRead), "O(1)",
        "One bit of a value. Bit 0 is the highest bit of the first byte.", "integer: 0 or 1",
        getbit, "0.2.0")
        .capturing(Capture::kSmallValue),
    row("setbit", "key offset value", 4, kGrows, one_key(use::kModify),
        "O(1), plus the bytes that the value grows by",
        "Sets one bit of a value, which grows if needed. A value has at most 16 MiB, so the "
        "highest offset is 134,217,727.",
        "integer: the old bit", setbit, "0.2.0"),
};

}  // namespace bits_family
}  // namespace

std::span<const Command> bit_commands() {
  return bits_family::kRows;
}

}  // namespace ram::resp
