// Commands on one set, and SMOVE. The commands that combine sets are in commands_combinations.cc.
#include <optional>
#include <random>

#include "api/detail.h"
#include "base/random.h"
#include "resp/data/collections.h"
#include "resp/data/common_replies.h"
#include "resp/data/element_replies.h"
#include "resp/data/pop_count.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/set.h"
#include "value/collections/views.h"

namespace ram::resp {
namespace {
namespace set_family {

// ---- writes ----

template <value::OperationKind kOperation>
void edit_members(WriteCall& call, Reply&) {
  Detail::add(call.batch, value::ArgumentWriter(call.words.subspan(2))
                              .in({.kind = kOperation, .table = call.table, .key = call.words[1]}));
  call.answer = answer_count;
}

void answer_one_member(const BatchResult& result, Reply& reply) {
  value::Answer member;
  if (!value::AnswerReader::of_list(result.answers[0]).next(member)) return reply.null();
  reply.bulk(member.value.value_or(""));
}

void answer_members(const BatchResult& result, Reply& reply) {
  value::AnswerReader list = value::AnswerReader::of_list(result.answers[0]);
  reply.set(list.left());
  for (value::Answer member; list.next(member);) reply.bulk(member.value.value_or(""));
}

void spop(WriteCall& call, Reply& error) {
  const std::optional<int64_t> count = parse_pop_count(call.words, error);
  if (!count) return;
  thread_local Random random(std::random_device{}());  // tidy: chance: the log carries the seed
  Detail::add(call.batch, {.kind = value::kSetPop,
                           .table = call.table,
                           .key = call.words[1],
                           .delta = *count,
                           .second = static_cast<int64_t>(random.next())});
  call.answer = call.words.size() == 2 ? answer_one_member : answer_members;
}

// If the source is absent, the destination may hold any kind: the step ends with kNoKey, and has no
// answers.
void smove(WriteCall& call, Reply&) {
  const std::string_view source = call.words[1];
  const std::string_view destination = call.words[2];
  const uint32_t flags = source == destination ? value::kSetMovesToItself : 0;
  Detail::add(call.batch, value::ArgumentWriter(call.words.subspan(3))
                              .in({.kind = value::kSetMoveOut,
                                   .flags = value::kEmptiesHand | flags,
                                   .table = call.table,
                                   .key = source}));
  Detail::add(call.batch, {.kind = value::kSetMoveIn, .table = call.table, .key = destination});
  call.answer = answer_count;
}

// ---- reads ----

void scard(ReadCall& call, Reply& reply) {
  reply.integer(call.view(call.words[1], Kind::kSet).size());
}

void write_membership(Reply& reply, const View& set, std::string_view member) {
  reply.integer(int64_t{value::Views::without_copies(set).find(member) ? 1 : 0});
}

void sismember(ReadCall& call, Reply& reply) {
  write_membership(reply, call.view(call.words[1], Kind::kSet), call.words[2]);
}

void smismember(ReadCall& call, Reply& reply) {
  const View set = call.view(call.words[1], Kind::kSet);
  const auto write = [&set](Reply& out, std::string_view member) {
    write_membership(out, set, member);
    return true;
  };
  stream(call, reply, each_of(call.words.subspan(2)), write, array_of_count);
}

void smembers(ReadCall& call, Reply& reply) {
  const View set = call.view(call.words[1], Kind::kSet);
  reply_with_elements(call, reply, set, {.count = set.size()}, ElementParts::kKey, set_of_count,
                      "use SSCAN");
}

void srandmember(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  if (!args.more()) return reply_random_element(call.view(call.words[1], Kind::kSet), reply);
  args.require(args.left() == 1);
  const int64_t count = args.integer_in(-INT64_MAX, INT64_MAX, kRandomCountOutOfRange);
  if (!args.finish()) return;
  reply_random_elements(call, reply, call.view(call.words[1], Kind::kSet), count, nullptr);
}

void sscan(ReadCall& call, Reply& reply) {
  reply_to_scan(call, reply, Kind::kSet, nullptr);
}

constexpr KeyUse kRemoveMembers = use::kRW | use::kDelete;

const Command kRows[] = {
    row("sadd", "key member [member ...]", -3, kWrite | kDenyOom | kFast, one_key(use::kExtend),
        "O(log n) for each member, n: the size of the set", "Adds members to a set.",
        "integer: how many were new", edit_members<value::kSetAdd>, "0.3.0"),
    row("scard", "key", 2, kReadonly | kFast, one_key(use::kMetadata), "O(1)",
        "The number of members of a set.", "integer", scard, "0.3.0"),
    row("sismember", "key member", 3, kReadonly | kFast, one_key(use::kMetadata),
        "O(log n), n: the size of the set", "Whether a set has a member.", "integer: 1 or 0",
        sismember, "0.3.0"),
    row("smembers", "key", 2, kReadonly, one_key(use::kRead), "O(n), n: the size of the set",
        "All members of a set, in no particular order. Use SSCAN for large sets.", "set of bulks",
        smembers, "0.3.0"),
    row("smismember", "key member [member ...]", -3, kReadonly | kFast, one_key(use::kRead),
        "O(log n) for each member, n: the size of the set",
        "Whether a set has each of the members.", "array of integers: 1 or 0", smismember, "0.3.0"),
    row("smove", "source destination member", 4, kWrite | kFast,
        {key_at(1, use::kTake), key_at(2, use::kExtend)}, "O(log n), n: the size of the sets",
        "Moves a member from one set to another, atomically.",
        "integer: 1 if the source had it, else 0", smove, "0.3.0"),
    row("spop", "key [count]", -2, kWrite | kFast, one_key(use::kTake),
        "O(log n) for each member, n: the size of the set", "Removes and returns random members.",
        "bulk or null; with a count, a set of bulks", spop, "0.3.0"),
    row("srandmember", "key [count]", -2, kReadonly, one_key(use::kRead),
        "O(log n) for each member, n: the size of the set",
        "Returns random members. With a negative count, members can repeat.",
        "bulk or null; with a count, an array of bulks", srandmember, "0.3.0"),
    row("srem", "key member [member ...]", -3, kWrite | kFast, one_key(kRemoveMembers),
        "O(log n) for each member, n: the size of the set", "Removes members from a set.",
        "integer: how many existed", edit_members<value::kSetErase>, "0.3.0"),
    row("sscan", "key cursor [MATCH pattern] [COUNT count]", -3, kReadonly, one_key(use::kRead),
        "O(log n + count), n: the size of the set",
        "Iterates over a set. The cursor is valid on every node.",
        "array: the next cursor, and an array of members", sscan, "0.3.0"),
};

}  // namespace set_family
}  // namespace

std::span<const Command> set_commands() {
  return set_family::kRows;
}

}  // namespace ram::resp
