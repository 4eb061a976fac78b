// The blocking pops of lists and sorted sets. Each is parsed into a Pop, which runs once in MULTI
// and in scripts, and otherwise waits in the node's queue (session/block_on_keys.h).
#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ram/detail.h"
#include "resp/data/floats.h"
#include "resp/data/list_pops.h"
#include "resp/data/sorted_set_pops.h"
#include "resp/registry/command_table.h"
#include "resp/session/block_on_keys.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"

namespace ram::resp {
namespace {
namespace blocking_family {

using std::string_view;
using Timeout = std::optional<std::chrono::nanoseconds>;  // empty: none

// What a command takes from its keys.
struct Pop {
  Kind kind = Kind::kList;
  ListEnd list_end = ListEnd::kFront;
  ScoreEnd score_end = ScoreEnd::kLowest;
  int64_t count = 1;
  // A move has one key, and pushes the element here.
  std::optional<std::string> destination = std::nullopt;
  ListEnd destination_end = ListEnd::kFront;
  AnswerWriter answer = nullptr;

  void add_to(Batch& batch, string_view table, Words keys) const {
    if (destination) {
      batch.list(table, keys[0]).move(list_end, *destination, destination_end);
    } else if (kind == Kind::kList) {
      pop_first_list(batch, table, keys, list_end, count);
    } else {
      add_sorted_set_pop(batch, table, keys, score_end, count);
    }
  }
};

struct Request {
  Pop pop;
  Words keys;
  string_view timeout;
};

// ---- the requests ----

void answer_key_and_element(const BatchResult& result, Reply& reply) {
  const Answer* const popped = popped_list(result);
  if (popped == nullptr) return reply.null_array();
  value::AnswerReader list = value::AnswerReader::of_list(*popped);
  reply.array(list.left());
  for (value::Answer one; list.next(one);) reply.bulk(one.value.value_or(""));
}

// Each gets the arguments from the first on.
using Parse = Request (*)(Words words, Args& args);

Request keys_then_timeout(Pop pop, Args& args) {
  const Words rest = args.rest();
  return {std::move(pop), rest.first(rest.size() - 1), rest.back()};
}

template <ListEnd kEnd>
Request blpop(Words, Args& args) {
  return keys_then_timeout({.list_end = kEnd, .answer = answer_key_and_element}, args);
}

template <ScoreEnd kEnd>
Request bzpop(Words, Args& args) {
  return keys_then_timeout({.kind = Kind::kSortedSet, .score_end = kEnd, .answer = answer_bzpop},
                           args);
}

template <bool kHasEnds>
Request blmove(Words words, Args& args) {
  args.next();
  Pop pop{.list_end = ListEnd::kBack,
          .destination = std::string(args.next()),
          .answer = answer_moved_element};
  if (kHasEnds) {
    pop.list_end = parse_list_end(args);
    pop.destination_end = parse_list_end(args);
  }
  return {std::move(pop), words.subspan(1, 1), args.next()};
}

template <Kind kKind>
Request blmpop(Words words, Args& args) {
  Request request{{.kind = kKind}, keys_after_numkeys(words, 2), args.next()};
  for (size_t i = 0; i <= request.keys.size(); ++i) args.next();
  if (kKind == Kind::kList) {
    request.pop.list_end = parse_list_end(args);
    request.pop.count = parse_pop_count(args);
    request.pop.answer = answer_lmpop;
  } else {
    const ZmpopOptions options = take_zmpop_options(args);
    request.pop.score_end = options.end;
    request.pop.count = options.count;
    request.pop.answer = answer_zmpop;
  }
  return request;
}

// In seconds, rounded up to milliseconds.
Timeout parse_timeout(string_view word, Args& args) {
  constexpr long double kCenturyMs = 100.0L * 365 * 86'400'000;
  const std::optional<long double> seconds = parse_float(word);
  args.require(seconds.has_value(), "ERR timeout is not a float or out of range");
  const long double ms = std::ceil(seconds.value_or(0) * 1000);
  args.require(ms < static_cast<long double>(INT64_MAX), "ERR timeout is out of range");
  args.require(ms >= 0, "ERR timeout is negative");
  if (ms <= 0 || ms > kCenturyMs) return std::nullopt;
  return std::chrono::milliseconds(static_cast<int64_t>(ms));
}

// ---- waiting ----

void push_back_elements(Batch& batch, string_view table, ListEnd end, const Answer& popped) {
  std::vector<string_view> elements;  // the key is the first
  value::AnswerReader list = value::AnswerReader::of_list(popped);
  for (value::Answer one; list.next(one);) elements.push_back(one.value.value_or(""));
  batch.list(table, elements.front()).push(end, {elements.rbegin(), elements.rend() - 1});
}

// A member that was added again in the meantime keeps its new score.
void add_back_members(Batch& batch, string_view table, const PoppedMembers& popped) {
  value::ArgumentWriter arguments;
  for (const auto& [member, score] : popped.members) arguments.add_score(score).add(member);
  Detail::add(batch, arguments.in({.kind = value::kSortedSetAdd,
                                   .flags = value::kScoreIfAbsent,
                                   .table = table,
                                   .key = popped.key}));
}

class WaitingPop final : public BlockingCommand {
 public:
  WaitingPop(string_view table, Request request)
      : table_(table),
        keys_(request.keys.begin(), request.keys.end()),
        pop_(std::move(request.pop)) {}

  const std::vector<std::string>& keys() const { return keys_; }

  // A key of another kind is an error at the start. Later it only counts as empty.
  bool start(const Moment& moment) override {
    const bool fails = std::ranges::any_of(
        keys_, [&](const std::string& key) { return is_other_kind(moment, key); });
    is_blocked_ = !fails;
    return fails;
  }
  uint64_t available(const Moment& moment, string_view key) const override {
    const View view = moment.peek(table_, key);
    return view.kind() == pop_.kind ? view.size() : 0;
  }
  Batch take(const Moment& moment, Words offered) override {
    std::vector<string_view> keys(offered.begin(), offered.end());
    if (is_blocked_) {
      std::erase_if(keys, [&](string_view key) { return is_other_kind(moment, key); });
    }
    Batch batch;
    asked_ttls_ = pop_.destination ? 0 : keys.size();
    for (size_t i = 0; i < asked_ttls_; ++i) batch.end_time(table_, keys[i]);
    pop_.add_to(batch, table_, keys);
    return batch;
  }
  bool accept(BatchResult result) override {
    result_ = std::move(result);
    if (result_.outcome != Outcome::kApplied) return true;
    // The pop has taken from the first key that existed.
    const auto pops = result_.answers.begin() + static_cast<ptrdiff_t>(asked_ttls_);
    const auto first = std::find_if(result_.answers.begin(), pops,
                                    [](const Answer& one) { return one.number != kKeyIsAbsent; });
    if (first != pops) end_time_ = first->number;
    result_.answers.erase(result_.answers.begin(), pops);
    return popped_list(result_) != nullptr;
  }
  Batch give_back() override {
    if (result_.outcome != Outcome::kApplied || pop_.destination) return {};
    const Answer& popped = *popped_list(result_);
    value::Answer key;
    RAM_CHECK(value::AnswerReader::of_list(popped).next(key));
    const size_t bytes = popped.value ? popped.value->size() : 0;
    return give_back_to(table_, key.value.value_or(""), end_time_, bytes, [&](Batch& batch) {
      if (pop_.kind == Kind::kList) {
        push_back_elements(batch, table_, pop_.list_end, popped);
      } else {
        add_back_members(batch, table_, popped_members(result_));
      }
    });
  }
  void write_reply(Reply& reply) override { reply_to_write(pop_.answer, result_, reply); }
  bool has_lasting_effect() const override {
    return pop_.destination && result_.outcome == Outcome::kApplied;
  }

 private:
  bool is_other_kind(const Moment& moment, string_view key) const {
    const View view = moment.peek(table_, key);
    return view.exists() && view.kind() != pop_.kind;
  }

  const std::string table_;
  const std::vector<std::string> keys_;
  const Pop pop_;
  bool is_blocked_ = false;
  size_t asked_ttls_ = 0;            // the first answers to its last batch
  int64_t end_time_ = kKeyHasNoTtl;  // of the key that it has popped
  BatchResult result_;
};

template <Parse kParse>
void pop_or_wait(ControlCall& call, Reply& error) {
  Args args(call.words, error);
  Request request = kParse(call.words, args);
  if (!args.finish()) return;
  KeyWait wait{.keys = {},
               .count = static_cast<uint64_t>(request.pop.count),
               .group = std::string(kind_name(request.pop.kind)),
               .timeout = parse_timeout(request.timeout, args)};
  if (!args.ok()) return;
  const Kind kind = request.pop.kind;
  auto command = std::make_shared<WaitingPop>(call.table, std::move(request));
  wait.keys = command->keys();
  block_on_keys(call, std::move(command), kind, std::move(wait));
}

template <Parse kParse>
void pop_once(WriteCall& call, Reply& error) {
  Args args(call.words, error);
  const Request request = kParse(call.words, args);
  if (!args.finish()) return;
  parse_timeout(request.timeout, args);
  if (!args.ok()) return;
  request.pop.add_to(call.batch, call.table, request.keys);
  call.answer = request.pop.answer;
}

// ---- the rows ----

template <Parse kParse>
constexpr Command blocking_row(string_view name, string_view syntax, int arity, uint32_t flags,
                               const KeySpecs& keys, string_view summary, string_view reply) {
  return row(name, syntax, arity, flags | kWrite | kBlocks, keys,
             "O(k + m log n), k: keys, m: elements popped, n: the size of the key", summary, reply,
             pop_once<kParse>, "0.3.0")
      .also_in("blocking")
      .blocking_if([](Words) { return true; }, pop_or_wait<kParse>);
}

constexpr string_view kKeysSyntax = "key [key ...] timeout";
constexpr KeySpecs kKeys = {key_range(1, -2, use::kTake)};
constexpr KeySpecs kMoveKeys = {key_at(1, use::kTake), key_at(2, use::kExtend)};
constexpr KeySpecs kCountedKeys = {counted_keys(2, use::kTake, NumkeysErrors::kAsLmpop)};
constexpr string_view kElementReply = "array: the key and the element; null after the timeout";
constexpr string_view kMemberReply = "array: key, member and score; null after the timeout";
constexpr string_view kMovedReply = "bulk: the element; null after the timeout";

const Command kListRows[] = {
    blocking_row<blmove<true>>(
        "blmove", "source destination LEFT|RIGHT LEFT|RIGHT timeout", 6, kDenyOom, kMoveKeys,
        "LMOVE that waits for an element, for timeout seconds (0: no limit).", kMovedReply),
    blocking_row<blmpop<Kind::kList>>(
        "blmpop", "timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]", -5, 0, kCountedKeys,
        "LMPOP that waits for an element, for timeout seconds (0: no limit).",
        "as LMPOP; null after the timeout"),
    blocking_row<blpop<ListEnd::kFront>>(
        "blpop", kKeysSyntax, -3, 0, kKeys,
        "Pops the first element of the first list that has one. Waits for timeout seconds (0: no "
        "limit).",
        kElementReply),
    blocking_row<blpop<ListEnd::kBack>>("brpop", kKeysSyntax, -3, 0, kKeys,
                                        "Like BLPOP, but pops the last element.", kElementReply),
    blocking_row<blmove<false>>("brpoplpush", "source destination timeout", 4, kDenyOom, kMoveKeys,
                                "The same as BLMOVE with RIGHT LEFT.", kMovedReply),
};

const Command kSortedSetRows[] = {
    blocking_row<blmpop<Kind::kSortedSet>>(
        "bzmpop", "timeout numkeys key [key ...] MIN|MAX [COUNT count]", -5, 0, kCountedKeys,
        "ZMPOP that waits for a member, for timeout seconds (0: no limit).",
        "as ZMPOP; null after the timeout"),
    blocking_row<bzpop<ScoreEnd::kHighest>>("bzpopmax", kKeysSyntax, -3, kFast, kKeys,
                                            "Like BZPOPMIN, but pops the highest score.",
                                            kMemberReply),
    blocking_row<bzpop<ScoreEnd::kLowest>>(
        "bzpopmin", kKeysSyntax, -3, kFast, kKeys,
        "Pops the member with the lowest score from the first sorted set that has one. Waits for "
        "timeout seconds (0: no limit).",
        kMemberReply),
};

}  // namespace blocking_family
}  // namespace

std::span<const Command> blocking_list_commands() {
  return blocking_family::kListRows;
}

std::span<const Command> blocking_sorted_set_commands() {
  return blocking_family::kSortedSetRows;
}

}  // namespace ram::resp
