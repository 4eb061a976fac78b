// The commands of hashes.
#include <cmath>
#include <optional>
#include <string>

#include "api/detail.h"
#include "ram/attempt.h"
#include "resp/data/collections.h"
#include "resp/data/common_replies.h"
#include "resp/data/edits.h"
#include "resp/data/element_replies.h"
#include "resp/data/floats.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/field_ttl.h"
#include "value/collections/hash.h"

namespace ram::resp {
namespace {
namespace hashes_family {

// ---- reads ----

View hash_of(ReadCall& call) {
  return call.view(call.words[1], Kind::kHash);
}

void write_value(Reply& out, const Element& field) {
  out.bulk(field.value);
}

void write_found(const std::optional<Element>& field, Reply& out) {
  field ? out.bulk(field->value) : out.null();
}

void hget(ReadCall& call, Reply& reply) {
  write_found(hash_of(call).find(call.words[2]), reply);
}

void hmget(ReadCall& call, Reply& reply) {
  const auto element = [hash = hash_of(call)](Reply& out, std::string_view field) {
    write_found(hash.find(field), out);
    return true;
  };
  stream(call, reply, each_of(call.words.subspan(2)), element, array_of_count,
         "ask for fewer fields at once");
}

void hexists(ReadCall& call, Reply& reply) {
  reply.integer(int64_t{hash_of(call).find(call.words[2]).has_value()});
}

void hstrlen(ReadCall& call, Reply& reply) {
  reply.integer(uint64_t{hash_of(call).find(call.words[2]).value_or(Element()).value.size()});
}

void hlen(ReadCall& call, Reply& reply) {
  reply.integer(hash_of(call).size());
}

template <ElementParts kParts>
void all_fields(ReadCall& call, Reply& reply) {
  const View hash = hash_of(call);
  reply_with_elements(call, reply, hash, {.count = hash.size()}, kParts,
                      kParts == ElementParts::kKeyAndValue ? map_of_count : array_of_count,
                      "use HSCAN");
}

void hscan(ReadCall& call, Reply& reply) {
  reply_to_scan(call, reply, Kind::kHash, write_value);
}

void hrandfield(ReadCall& call, Reply& reply) {
  if (call.words.size() == 2) return reply_random_element(hash_of(call), reply);
  Args args(call.words, reply, 2);
  const int64_t count = args.integer_in(-INT64_MAX, INT64_MAX, kRandomCountOutOfRange);
  const bool with_values = args.flag("WITHVALUES");
  args.require(!args.more());
  args.require(!with_values || std::abs(count) <= INT64_MAX / 2, "ERR value is out of range");
  if (!args.ok()) return;
  reply_random_elements(call, reply, hash_of(call), count, with_values ? write_value : nullptr);
}

// ---- writes ----

// Adds `operation` for the call's key.
void edit(WriteCall& call, value::Operation operation, Words arguments, AnswerWriter answer) {
  operation.table = call.table;
  operation.key = call.words[1];
  Detail::add(call.batch, value::ArgumentWriter(arguments).in(operation));
  call.answer = answer;
}

template <AnswerWriter answer>
void hset(WriteCall& call, Reply& error) {
  if (call.words.size() % 2 != 0) return error.error(wrong_arity(*find_command(call.words)));
  edit(call, {.kind = value::kHashSet}, call.words.subspan(2), answer);
}

void hsetnx(WriteCall& call, Reply&) {
  edit(call, {.kind = value::kHashSet, .flags = value::kHashSetIfAbsent}, call.words.subspan(2),
       answer_count);
}

void hdel(WriteCall& call, Reply&) {
  edit(call, {.kind = value::kHashErase}, call.words.subspan(2), answer_count);
}

void answer_values(const BatchResult& result, Reply& reply) {
  value::AnswerReader values = value::AnswerReader::of_list(result.answers[0]);
  reply.array(values.left());
  for (value::Answer one; values.next(one);) one.value ? reply.bulk(*one.value) : reply.null();
}

void hgetdel(WriteCall& call, Reply& error) {
  constexpr std::string_view kNoCount = "ERR Number of fields must be a positive integer";
  Args args(call.words, error, 2);
  args.require(args.flag("FIELDS"),
               "ERR Mandatory argument FIELDS is missing or not at the right position");
  const int64_t count = args.integer(kNoCount);
  args.require(count > 0, kNoCount);
  args.require(static_cast<uint64_t>(count) == args.left(),
               "ERR The `numfields` parameter must match the number of arguments");
  if (args.ok()) edit(call, {.kind = value::kHashTake}, args.rest(), answer_values);
}

void answer_sum(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kApplied) return reply.integer(result.answers[0].number);
  reply.error(result.outcome == Outcome::kOverflow ? "ERR increment or decrement would overflow"
                                                   : "ERR hash value is not an integer");
}

void hincrby(WriteCall& call, Reply& error) {
  Args args(call.words, error, 3);
  const int64_t delta = args.integer();
  if (!args.finish()) return;
  edit(call, {.kind = value::kHashAdd, .delta = delta}, call.words.subspan(2, 1), answer_sum);
}

// An Update, because long double differs between processors.
void hincrbyfloat(UpdateCall& call, Reply& reply) {
  const std::string_view key = call.words[1];
  const std::string_view field = call.words[2];
  const std::optional<long double> increment = parse_float(call.words[3]);
  if (!increment) return reply.error(kNotAFloat);
  if (std::isinf(*increment)) return reply.error("ERR value is NaN or Infinity");
  const std::optional<value::HashField> before =
      value::find_field(call.view(key, Kind::kHash), field);
  const std::optional<long double> number = before ? parse_float(before->value) : 0.0L;
  if (!number) return reply.error("ERR hash value is not a float");
  if (!std::isfinite(*number + *increment)) return reply.error(kSumIsNotFinite);
  const std::string sum = float_text(*number + *increment);
  call_it(call, "h hincrbyfloat");
  Batch& batch = Detail::begin_step(call.attempt);
  value::Operation set{.kind = value::kHashSet, .table = call.table, .key = key};
  if (before && before->end) {
    set.kind = value::kHashSetUntil;
    set.flags = value::kKeepsFieldTtls;
  }
  Detail::add(batch, value::ArgumentWriter().add(field).add(sum).in(set));
  if (apply_step_within_limits(call, reply)) reply.bulk(sum);
}

constexpr uint32_t kGrows = kWrite | kDenyOom | kFast;
constexpr uint32_t kLookup = kReadonly | kFast;
constexpr std::string_view kOneField = "O(log n), n: fields of the hash";
constexpr std::string_view kEachField = "O(log n) for each field, n: fields of the hash";
constexpr std::string_view kAllFields = "O(n), n: fields of the hash";

const Command kRows[] = {
    row("hdel", "key field [field ...]", -3, kWrite | kFast, one_key(use::kRW | use::kDelete),
        kEachField, "Deletes fields. The key is deleted with its last field.",
        "integer: how many fields existed", hdel, "0.3.0"),
    row("hexists", "key field", 3, kLookup, one_key(use::kMetadata), kOneField,
        "Whether a hash has a field.", "integer: 1 or 0", hexists, "0.3.0")
        .reading_fields(2),
    row("hget", "key field", 3, kLookup, one_key(use::kRead), kOneField, "The value of a field.",
        "bulk; null if the field is absent", hget, "0.3.0")
        .reading_fields(2),
    row("hgetall", "key", 2, kReadonly, one_key(use::kRead), kAllFields,
        "All fields and their values, from one snapshot and in no particular order. Use HSCAN for "
        "a large hash.",
        "map", all_fields<ElementParts::kKeyAndValue>, "0.3.0"),
    row("hgetdel", "key FIELDS numfields field [field ...]", -5, kWrite | kFast,
        one_key(use::kTake), kEachField, "Deletes fields and returns their values.",
        "array of bulks and nulls", hgetdel, "0.3.0"),
    row("hincrby", "key field increment", 4, kGrows, one_key(use::kModify), kOneField,
        "Adds a number to a field's 64-bit integer. An absent field counts as 0.",
        "integer: the new value", hincrby, "0.3.0"),
    row("hincrbyfloat", "key field increment", 4, kGrows, one_key(use::kModify), kOneField,
        "Adds to a field's floating-point number. An absent field counts as 0. It runs as an "
        "optimistic transaction, so it can conflict with other writes to the hash.",
        "bulk: the new value", hincrbyfloat, "0.3.0"),
    row("hkeys", "key", 2, kReadonly, one_key(use::kRead), kAllFields,
        "All fields, in the order of HGETALL.", "array of bulks", all_fields<ElementParts::kKey>,
        "0.3.0"),
    row("hlen", "key", 2, kLookup, one_key(use::kMetadata), "O(1)", "The number of fields.",
        "integer", hlen, "0.3.0"),
    row("hmget", "key field [field ...]", -3, kLookup, one_key(use::kRead), kEachField,
        "The values of several fields, from one snapshot.", "array of bulks and nulls", hmget,
        "0.3.0")
        .reading_fields(2),
    row("hmset", "key field value [field value ...]", -4, kGrows, one_key(use::kChange), kEachField,
        "The same as HSET, except for its reply.", "OK", hset<answer_ok>, "0.3.0"),
    row("hrandfield", "key [count [WITHVALUES]]", -2, kReadonly, one_key(use::kRead), kEachField,
        "A random field, or up to `count` different ones. With a negative `count`, it returns "
        "exactly that many, and they may repeat.",
        "bulk, or null if the key is absent; with `count`, an array", hrandfield, "0.3.0"),
    row("hscan", "key cursor [MATCH pattern] [COUNT count] [NOVALUES]", -3, kReadonly,
        one_key(use::kRead), "O(count)",
        "Returns some fields with their values, and the next cursor, like SCAN. A cursor is valid "
        "on every node. A hash of up to 1 KiB is returned whole.",
        "array: the cursor as a bulk, an array of bulks", hscan, "0.3.0")
        .reading_fields(Command::kNoFields),
    row("hset", "key field value [field value ...]", -4, kGrows, one_key(use::kChange), kEachField,
        "Sets fields atomically, and removes their TTLs. Creates the key if it is absent, and "
        "keeps its TTL otherwise.",
        "integer: how many fields are new", hset<answer_count>, "0.3.0"),
    row("hsetnx", "key field value", 4, kGrows, one_key(use::kExtend), kOneField,
        "Sets a field if it is absent.", "integer: 1 if the field was set, otherwise 0", hsetnx,
        "0.3.0"),
    row("hstrlen", "key field", 3, kLookup, one_key(use::kMetadata), kOneField,
        "The length of a field's value in bytes.", "integer; 0 if the field is absent", hstrlen,
        "0.3.0")
        .reading_fields(2),
    row("hvals", "key", 2, kReadonly, one_key(use::kRead), kAllFields,
        "All values, in the order of HGETALL.", "array of bulks", all_fields<ElementParts::kValue>,
        "0.3.0"),
};

}  // namespace hashes_family
}  // namespace

std::span<const Command> hash_commands() {
  return hashes_family::kRows;
}

}  // namespace ram::resp
