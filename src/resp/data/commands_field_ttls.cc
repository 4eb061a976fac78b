// The commands on the TTLs of hash fields. They accept what either Redis or Valkey does. Where the
// replies of those two differ, they are Valkey's.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "api/detail.h"
#include "ram/attempt.h"
#include "resp/data/expiry_args.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/field_ttl.h"

namespace ram::resp {
namespace {
namespace field_ttls_family {

constexpr std::string_view kWrongCount =
    "ERR numfields should be greater than 0 and match the provided number of fields";

// Takes all arguments: one list "FIELDS n ..." with `width` words for each field, and the options
// on either side of it, each with take_option().
template <class TakeOption>
Words take_fields(Args& args, Words words, size_t width, TakeOption take_option) {
  Words fields;
  while (args.more()) {
    if (!fields.empty() || !args.option("FIELDS")) {
      take_option();
      continue;
    }
    const auto count = static_cast<size_t>(args.integer_in(1, INT64_MAX, kWrongCount));
    args.require(count <= args.left() / width, kWrongCount);
    if (!args.ok()) break;
    fields = words.last(args.left()).first(count * width);
    for (size_t i = 0; i < fields.size(); ++i) args.next();
  }
  args.require(!fields.empty(), kWrongCount);
  return fields;
}

Words take_only_fields(Args& args) {
  args.require(args.flag("FIELDS"),
               "ERR Mandatory argument FIELDS is missing or not at the right position");
  const auto count = static_cast<uint64_t>(args.integer());
  args.require(count == args.left(), kWrongCount);
  return args.rest();
}

// ---- reads ----

template <bool kIsWall, bool kInSeconds>
void field_times(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const Words fields = take_only_fields(args);
  if (!args.ok()) return;
  const View hash = call.view(call.words[1], Kind::kHash);
  const int64_t now = call.moment != nullptr ? Detail::cluster_time_ms(*call.moment)
                                             : Detail::cluster_time_ms(call.context.node->moment());
  const auto time_of = [&](std::string_view name) {
    const std::optional<value::HashField> field = value::find_field(hash, name);
    if (!field) return value::kFieldIsAbsent;
    if (!field->end) return value::kFieldHasNoTtl;
    // The attempt must know, because it may compute another TTL from this one.
    if (call.attempt != nullptr) call.attempt->field_ending(call.table, call.words[1], name);
    if (kIsWall) return static_cast<int64_t>(field->end->wall);
    return std::max<int64_t>(static_cast<int64_t>(field->end->at) - now, 1);
  };
  const auto element = [&](Reply& out, std::string_view name) {
    out.integer(kInSeconds ? to_seconds(time_of(name)) : time_of(name));
    return true;
  };
  stream(call, reply, each_of(fields), element, array_of_count, "ask for fewer fields at once");
}

// ---- writes ----

// Does nothing without an expiry. Returns false after an error. Unlike SET, these commands take 0.
bool set_until(const WriteCall& call, const ExpiryArgs& expiry, value::Operation& operation,
               Reply& error) {
  if (!expiry.unit) return true;
  const std::optional<int64_t> time = parse_i64(expiry.time);
  const std::optional<Until> end =
      time && *time >= 0 ? until(*time, *expiry.unit, call.context.clock->wall()) : std::nullopt;
  if (!end) {
    refuse_end(time ? EndFault::kOutOfRange : EndFault::kMalformed, call.words, error);
    return false;
  }
  operation.until = {.ms = end->time().count(), .is_wall = end->is_wall()};
  return true;
}

void edit(WriteCall& call, value::Operation operation, Words fields, AnswerWriter answer) {
  operation.table = call.table;
  operation.key = call.words[1];
  Detail::add(call.batch, value::ArgumentWriter(fields).in(operation));
  call.answer = answer;
}

template <bool kHasValues>
void answer_list(const BatchResult& result, Reply& reply) {
  if (is_beyond(result, reply)) return;
  value::AnswerReader list = value::AnswerReader::of_list(result.answers[0]);
  reply.array(list.left());
  for (value::Answer one; list.next(one);) {
    if (kHasValues) {
      one.value ? reply.bulk(*one.value) : reply.null();
    } else {
      reply.integer(one.number);
    }
  }
}

template <bool kIsWall, bool kInSeconds>
void hexpire(WriteCall& call, Reply& error) {
  static_assert(static_cast<int>(EndRule::kIfSomeEarlier) ==
                static_cast<int>(value::EndRule::kIfSomeEarlier));
  Args args(call.words, error, 3);
  ExpiryRules rules;
  const Words fields = take_fields(args, call.words, 1, [&] { rules.take(args); });
  value::Operation operation{.kind = value::kSetFieldTtls,
                             .second = static_cast<int64_t>(rules.finish(args))};
  const ExpiryArgs expiry{TimeUnit{.in_seconds = kInSeconds, .is_wall = kIsWall}, call.words[2]};
  if (!args.ok() || !set_until(call, expiry, operation, error)) return;
  edit(call, operation, fields, answer_list<false>);
}

void hpersist(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  const Words fields = take_only_fields(args);
  if (!args.ok()) return;
  edit(call, {.kind = value::kSetFieldTtls, .flags = value::kRemovesFieldTtls}, fields,
       answer_list<false>);
}

void hgetex(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  ExpiryArgs expiry;
  bool persists = false;
  const Words fields = take_fields(args, call.words, 1, [&] {
    if (!args.flag("PERSIST")) return expiry.take(args);
    persists = true;
  });
  args.require(!persists || !expiry.unit);
  value::Operation operation{.kind = value::kSetFieldTtls, .flags = value::kAnswersFieldValues};
  if (!args.ok() || !set_until(call, expiry, operation, error)) return;
  if (!expiry.unit) operation.flags |= persists ? value::kRemovesFieldTtls : value::kKeepsFieldTtls;
  edit(call, operation, fields, answer_list<true>);
}

void answer_is_set(const BatchResult& result, Reply& reply) {
  if (is_beyond(result, reply)) return;
  reply.integer(int64_t{result.answers[0].number >= 0});
}

void hsetex(WriteCall& call, Reply& error) {
  static constexpr std::pair<std::string_view, uint32_t> kFlags[] = {
      {"NX", value::kIfHashIsAbsent},
      {"XX", value::kIfHashExists},
      {"FNX", value::kIfNoFieldExists},
      {"FXX", value::kIfAllFieldsExist},
      {"KEEPTTL", value::kKeepsFieldTtls}};
  Args args(call.words, error, 2);
  ExpiryArgs expiry;
  value::Operation operation{.kind = value::kHashSetUntil};
  const Words fields = take_fields(args, call.words, 2, [&] {
    for (const auto& [name, flag] : kFlags) {
      if (!args.flag(name)) continue;
      operation.flags |= flag;
      return;
    }
    expiry.take(args);
  });
  const auto has_all = [&](uint32_t flags) { return (operation.flags & flags) == flags; };
  args.require(!has_all(value::kIfHashIsAbsent | value::kIfHashExists));
  args.require(!has_all(value::kIfNoFieldExists | value::kIfAllFieldsExist));
  args.require(!has_all(value::kKeepsFieldTtls) || !expiry.unit);
  if (!args.ok() || !set_until(call, expiry, operation, error)) return;
  if (!expiry.unit && !has_all(value::kKeepsFieldTtls)) operation.flags |= value::kRemovesFieldTtls;
  edit(call, operation, fields, answer_is_set);
}

constexpr std::string_view kCost = "O(log n) for each field, n: fields of the hash";
constexpr std::string_view kKeyAndFields = "key FIELDS numfields field [field ...]";

template <bool kIsWall, bool kInSeconds>
constexpr Command expire_row(std::string_view name, std::string_view syntax,
                             std::string_view summary) {
  return row(name, syntax, -6, kWrite | kFast, one_key(use::kChange), kCost, summary,
             "array with an integer for each field: 1 if the TTL was set, 2 if the field was "
             "deleted, 0 if an option prevented it, -2 if the field is absent",
             hexpire<kIsWall, kInSeconds>, "0.4.0")
      .with_ttl(kInSeconds ? TtlForm::kSeconds : TtlForm::kMilliseconds);
}

template <bool kIsWall, bool kInSeconds>
constexpr Command time_row(std::string_view name, std::string_view summary) {
  return row(name, kKeyAndFields, -5, kReadonly | kFast, one_key(use::kRead), kCost, summary,
             "array with an integer for each field; -1 if it has no TTL, -2 if it is absent",
             field_times<kIsWall, kInSeconds>, "0.4.0")
      .reading_fields(4);
}

const Command kRows[] = {
    expire_row<false, true>("hexpire",
                            "key seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
                            "Sets the TTL of fields in seconds. The options are those of EXPIRE, "
                            "and apply to each field. A TTL of 0 deletes the fields."),
    expire_row<true, true>("hexpireat",
                           "key unix-time-seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
                           "Like HEXPIRE, but takes a Unix time in seconds."),
    time_row<true, true>("hexpiretime", "The Unix times in seconds at which fields expire."),
    row("hgetex",
        "key [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT "
        "unix-time-milliseconds|PERSIST] FIELDS numfields field [field ...]",
        -5, kWrite | kFast, one_key(use::kModify), kCost,
        "Returns the values of fields, and sets or removes their TTLs.", "array of bulks and nulls",
        hgetex, "0.4.0")
        .with_ttl(TtlForm::kOptionOfFields),
    row("hpersist", kKeyAndFields, -5, kWrite | kFast, one_key(use::kChange), kCost,
        "Removes the TTL of fields.",
        "array with an integer for each field: 1 if it had a TTL, -1 if it had none, -2 if it is "
        "absent",
        hpersist, "0.4.0"),
    expire_row<false, false>("hpexpire",
                             "key milliseconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
                             "Like HEXPIRE, in milliseconds."),
    expire_row<true, false>(
        "hpexpireat", "key unix-time-milliseconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
        "Like HEXPIREAT, in milliseconds."),
    time_row<true, false>("hpexpiretime", "Like HEXPIRETIME, in milliseconds."),
    time_row<false, false>("hpttl", "Like HTTL, in milliseconds."),
    row("hsetex",
        "key [NX|XX] [FNX|FXX] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT "
        "unix-time-milliseconds|KEEPTTL] FIELDS numfields field value [field value ...]",
        -6, kWrite | kDenyOom | kFast, one_key(use::kChange), kCost,
        "Sets fields and their TTL atomically: with FNX only if none of them exists, and with FXX "
        "only if all do. NX and XX say the same of the key.",
        "integer: 1 if the fields were set, otherwise 0", hsetex, "0.4.0")
        .with_ttl(TtlForm::kOptionOfPairs),
    time_row<false, true>("httl", "The remaining TTLs of fields, rounded to the nearest second."),
};

}  // namespace field_ttls_family
}  // namespace

std::span<const Command> field_ttl_commands() {
  return field_ttls_family::kRows;
}

}  // namespace ram::resp
