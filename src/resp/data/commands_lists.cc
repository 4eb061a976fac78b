// The commands that write lists. blocking/commands_blocking.cc has those that wait.
#include <algorithm>
#include <string>

#include "api/detail.h"
#include "base/limits.h"
#include "ram/list.h"
#include "resp/data/common_replies.h"
#include "resp/data/list_pops.h"
#include "resp/registry/command_table.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/cell.h"
#include "value/collections/list.h"

namespace ram::resp {
namespace {
namespace list_family {

ListEdits edits_of(const WriteCall& call) {
  return call.batch.list(call.table, call.words[1]);
}

// ---- at the ends ----

template <uint32_t kFlags>
void push(WriteCall& call, Reply&) {
  const value::ArgumentWriter elements(call.words.subspan(2));
  call.note_list_growth(elements.count());
  Detail::add(
      call.batch,
      elements.in(
          {.kind = value::kListPush, .flags = kFlags, .table = call.table, .key = call.words[1]}));
  call.answer = answer_count;
}

void answer_elements(const BatchResult& result, Reply& reply) {
  if (!result.answers[0].value) return reply.null_array();
  value::AnswerReader list = value::AnswerReader::of_list(result.answers[0]);
  reply.array(list.left());
  for (value::Answer one; list.next(one);) reply.bulk(one.value.value_or(""));
}

template <ListEnd kEnd>
void pop(WriteCall& call, Reply& error) {
  constexpr std::string_view kBadCount = "ERR value is out of range, must be positive";
  if (call.words.size() == 2) {
    edits_of(call).pop(kEnd);
    call.answer = answer_old_value;
    return;
  }
  if (call.words.size() > 3) return error.error(wrong_arity(*find_command(call.words)));
  Args args(call.words, error, 2);
  const int64_t count = args.integer(kBadCount);
  args.require(count >= 0, kBadCount);
  if (!args.finish()) return;
  edits_of(call).pop(kEnd, static_cast<uint64_t>(count));
  call.answer = answer_elements;
}

void lmpop(WriteCall& call, Reply& error) {
  const Words keys = keys_after_numkeys(call.words, 1);
  Args args(call.words, error, 2 + keys.size());
  const ListEnd end = parse_list_end(args);
  const int64_t count = parse_pop_count(args);
  if (!args.finish()) return;
  pop_first_list(call.batch, call.table, keys, end, count);
  call.answer = answer_lmpop;
}

void lmove(WriteCall& call, Reply& error) {
  Args args(call.words, error, 3);
  const ListEnd from = parse_list_end(args);
  const ListEnd to = parse_list_end(args);
  if (!args.finish()) return;
  edits_of(call).move(from, call.words[2], to);
  call.note_list_growth(1);
  call.answer = answer_moved_element;
}

void rpoplpush(WriteCall& call, Reply&) {
  edits_of(call).move(ListEnd::kBack, call.words[2], ListEnd::kFront);
  call.note_list_growth(1);
  call.answer = answer_moved_element;
}

// ---- by index ----

template <bool kHasIndex>
void answer_lset(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kApplied) return reply.ok();
  if (result.outcome == Outcome::kNoKey) return reply.error("ERR no such key");
  reply.error(kHasIndex ? "ERR index out of range" : kNotAnInteger);
}

// Redis reports an absent key, or one of another kind, before an index that is no number.
void lset(WriteCall& call, Reply&) {
  const std::optional<int64_t> index = parse_i64(call.words[2]);
  edits_of(call).set(index.value_or(INT64_MAX), call.words[3]);
  call.answer = index ? answer_lset<true> : answer_lset<false>;
}

void ltrim(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  const int64_t first = args.integer();
  const int64_t last = args.integer();
  if (!args.finish()) return;
  edits_of(call).trim(first, last);
  call.answer = answer_ok;
}

// ---- by value ----

// Every node repeats a search that is in the log. A long one runs here alone, on a worker thread.
// The other half of the limit is for elements that other clients add meanwhile. A pipeline asks
// again once its earlier writes are answered, so an overestimate of those costs one round trip.
bool is_long_search(const WriteCall& call, std::string_view wanted) {
  const auto is_long_in = [&](const Moment& now) {
    const View list = now.peek(call.table, call.words[1]);
    const uint64_t size = (list.kind() == Kind::kList ? list.size() : 0) +
                          (call.list_growth != nullptr ? *call.list_growth : 0);
    return size * std::max(value::Work::kElementBytes, wanted.size()) > kTransactionBytesMax / 2;
  };
  if (call.attempt_on_loop != nullptr) return is_long_in(*call.attempt_on_loop);
  return call.node != nullptr && is_long_in(call.node->moment());
}

void lrem(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  const int64_t count = args.integer();
  const std::string_view element = args.next();
  if (!args.finish()) return;
  call.needs_attempt = is_long_search(call, element);
  if (call.needs_attempt) return;
  edits_of(call).remove(element, count);
  call.answer = answer_count;
}

void linsert(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  const auto flags = args.choice<uint32_t>({{"BEFORE", 0}, {"AFTER", value::kListInsertAfter}});
  const Words pivot_and_element = args.rest();
  if (!args.finish()) return;
  call.needs_attempt = is_long_search(call, pivot_and_element[0]);
  if (call.needs_attempt) return;
  call.note_list_growth(1);
  Detail::add(call.batch, value::ArgumentWriter(pivot_and_element)
                              .in({.kind = value::kListInsert,
                                   .flags = flags,
                                   .table = call.table,
                                   .key = call.words[1]}));
  call.answer = answer_count;
}

constexpr uint32_t kPushes = kWrite | kDenyOom | kFast;
constexpr std::string_view kElements = "key element [element ...]";
constexpr std::string_view kEachElement = "O(m log n), m: elements given, n: the list's length";
constexpr std::string_view kEachPopped = "O(m + log n), m: elements popped, n: the list's length";
constexpr std::string_view kLogarithmic = "O(log n), n: the list's length";
constexpr std::string_view kLinear = "O(n), n: the list's length";
constexpr std::string_view kNewLength = "integer: the new length";
constexpr std::string_view kPopped = "bulk, or an array with count; null if the key is absent";
constexpr std::string_view kMoved = "bulk: the element; null if the source is absent";
constexpr KeySpecs kMoveKeys = {key_at(1, use::kTake), key_at(2, use::kExtend)};

const Command kRows[] = {
    row("linsert", "key BEFORE|AFTER pivot element", 5, kWrite | kDenyOom, one_key(use::kExtend),
        kLinear, "Inserts an element next to the first one that equals the pivot.",
        "integer: the new length; 0 if the key is absent, -1 if the pivot is", linsert, "0.3.0"),
    row("lmove", "source destination LEFT|RIGHT LEFT|RIGHT", 5, kWrite | kDenyOom, kMoveKeys,
        kLogarithmic, "Pops an element from one list and pushes it to another, atomically.", kMoved,
        lmove, "0.3.0"),
    row("lmpop", "numkeys key [key ...] LEFT|RIGHT [COUNT count]", -4, kWrite,
        {counted_keys(1, use::kTake, NumkeysErrors::kAsLmpop)}, kEachPopped,
        "Pops elements from the first list that exists.",
        "array: the key and an array of elements; null if no list exists", lmpop, "0.3.0"),
    row("lpop", "key [count]", -2, kWrite | kFast, one_key(use::kTake), kEachPopped,
        "Removes and returns the first elements of a list.", kPopped, pop<ListEnd::kFront>,
        "0.3.0"),
    row("lpush", kElements, -3, kPushes, one_key(use::kExtend), kEachElement,
        "Prepends elements to a list, one after the other.", kNewLength, push<0>, "0.3.0"),
    row("lpushx", kElements, -3, kPushes, one_key(use::kExtend), kEachElement,
        "Like LPUSH, but only if the list exists.", kNewLength, push<value::kListPushIfPresent>,
        "0.3.0"),
    row("lrem", "key count element", 4, kWrite, one_key(use::kRW | use::kDelete), kLinear,
        "Removes the first count equal elements, the last ones if count is negative, or all for 0.",
        "integer: how many were removed", lrem, "0.3.0"),
    row("lset", "key index element", 4, kWrite | kDenyOom, one_key(use::kChange), kLogarithmic,
        "Replaces the element at an index.", "OK", lset, "0.3.0"),
    row("ltrim", "key start stop", 4, kWrite, one_key(use::kRW | use::kDelete), kLogarithmic,
        "Keeps only a range of a list.", "OK", ltrim, "0.3.0"),
    row("rpop", "key [count]", -2, kWrite | kFast, one_key(use::kTake), kEachPopped,
        "Removes and returns the last elements of a list.", kPopped, pop<ListEnd::kBack>, "0.3.0"),
    row("rpoplpush", "source destination", 3, kWrite | kDenyOom, kMoveKeys, kLogarithmic,
        "The same as LMOVE with RIGHT LEFT.", kMoved, rpoplpush, "0.3.0"),
    row("rpush", kElements, -3, kPushes, one_key(use::kExtend), kEachElement,
        "Appends elements to a list.", kNewLength, push<value::kListAtTail>, "0.3.0"),
    row("rpushx", kElements, -3, kPushes, one_key(use::kExtend), kEachElement,
        "Like RPUSH, but only if the list exists.", kNewLength,
        push<value::kListAtTail | value::kListPushIfPresent>, "0.3.0"),
};

}  // namespace list_family
}  // namespace

std::span<const Command> list_commands() {
  return list_family::kRows;
}

}  // namespace ram::resp
