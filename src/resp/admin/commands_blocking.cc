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
#include "resp/session/connection.h"
#include "resp/session/pop_group.h"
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

void put_back(Batch& batch, string_view table, const Pop& pop, const BatchResult& result) {
  if (pop.kind == Kind::kList) {
    push_back_elements(batch, table, pop.list_end, *popped_list(result));
  } else {
    add_back_members(batch, table, popped_members(result));
  }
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
    return give_back_to(table_, key.value.value_or(""), end_time_, bytes,
                        [&](Batch& batch) { put_back(batch, table_, pop_, result_); });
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

// Requests of one command. Each pop is a portion, which first checks that it would choose the same
// key as it did in this node's snapshot.
class PipelinedPops final : public PopGroup {
 public:
  PipelinedPops(string_view table, Kind kind) : table_(table) { options_.group = kind_name(kind); }

  // Returns false, with nothing changed, unless the earlier pops leave it an element.
  bool add(const Moment& moment, const Request& request) {
    constexpr size_t kKeysMax = 128;
    if (sources_.size() + request.keys.size() > kKeysMax) return false;
    const size_t known = sources_.size();
    for (size_t i = 0; i < request.keys.size(); ++i) {
      const size_t source = source_of(moment, request.keys[i], request.pop.kind);
      if (sources_[source].is_other_kind) break;
      if (sources_[source].left == 0) continue;
      add_pop(request.pop, request.keys.first(i + 1), source);
      return true;
    }
    sources_.resize(known);
    options_.keys.resize(known);
    return false;
  }

  std::vector<std::string> replies(Version version) const override {
    std::vector<std::string> each(pops_.size());
    BatchResult result;
    for (size_t i = 0; i < pops_.size(); ++i) {
      Reply reply(each[i], version);
      result.answers.assign(1, answers_[pops_[i].answer]);
      pops_[i].pop.answer(result, reply);
    }
    return each;
  }
  bool has_lasting_effect() const override { return pops_.front().pop.destination.has_value(); }

  // As give_back_to() for each pop, the last one first.
  Batch give_back() override {
    Batch batch;
    if (!has_popped() || has_lasting_effect()) return batch;
    size_t bytes = 0;
    for (const Answer& answer : answers_) bytes += answer.value ? answer.value->size() : 0;
    const bool fits_twice = bytes <= size_t{8} << 20;
    BatchResult result;
    for (auto one = pops_.rbegin(); one != pops_.rend(); ++one) {
      result.answers.assign(1, answers_[one->answer]);
      const std::string& key = options_.keys[one->source];
      const std::chrono::milliseconds end(answers_[sources_[one->source].end_time].number);
      if (end.count() < 0 || !fits_twice) {
        put_back(batch.step(), table_, one->pop, result);
        continue;
      }
      put_back(batch.step().if_present(table_, key), table_, one->pop, result);
      put_back(batch.step().if_absent(table_, key), table_, one->pop, result);
      batch.expire(table_, key, std::chrono::sys_time<std::chrono::milliseconds>(end));
    }
    return batch;
  }

 private:
  struct Source {
    uint64_t left = 0;
    bool is_other_kind = false;
    size_t end_time = 0;  // the number of that answer; 0: it was not asked for
  };
  struct Planned {
    Pop pop;
    size_t source;
    size_t answer;
  };

  size_t source_of(const Moment& moment, string_view key, Kind kind) {
    std::vector<std::string>& keys = options_.keys;
    const auto index = static_cast<size_t>(std::ranges::find(keys, key) - keys.begin());
    if (index < keys.size()) return index;
    const View view = moment.peek(table_, key);
    keys.emplace_back(key);
    sources_.push_back({.left = view.kind() == kind ? view.size() : 0,
                        .is_other_kind = view.exists() && view.kind() != kind});
    return index;
  }

  // Pops the last of `keys`.
  void add_pop(const Pop& pop, Words keys, size_t index) {
    Detail::add(batch_, {.kind = value::OperationKind::kIfPresent,
                         .step = pops_.empty() ? value::Step::kSame : value::Step::kPortion,
                         .table = table_,
                         .key = keys.back()});
    for (const string_view key : keys.first(keys.size() - 1)) {
      Detail::add(batch_, {.kind = value::OperationKind::kIfAbsent, .table = table_, .key = key});
    }
    Source& source = sources_[index];
    if (source.end_time == 0 && !pop.destination) {
      source.end_time = batch_.edits();
      batch_.end_time(table_, keys.back());
    }
    pop.add_to(batch_, table_, keys.last(1));
    pops_.push_back({pop, index, batch_.edits() - 1});
    const uint64_t taken = std::min(source.left, static_cast<uint64_t>(pop.count));
    source.left -= taken;
    options_.count += taken;
  }

  const std::string table_;
  std::vector<Source> sources_;  // one for each key of the options
  std::vector<Planned> pops_;
};

// Returns false if the request has to run alone.
bool pop_with_followers(ControlCall& call, const Request& first, Parse parse) {
  Pipeline& pipeline = call.connection().pipeline();
  if (!pipeline.may_group()) return false;
  const Command& command = *call.connection().client().last_command;
  const Moment now = call.node().moment();
  const auto pops = std::make_shared<PipelinedPops>(call.table, first.pop.kind);
  auto requests = std::make_shared<Transaction>();
  requests->table = call.table;
  if (!pops->add(now, first) || !requests->add(command, call.words)) return false;
  const auto accept = [&](std::span<const Deferred> next, bool is_block) {
    const Words words = next.front().words();
    std::string ignored;
    Reply error(ignored, Version::k2);
    if (is_block || &next.front().command() != &command || !check_numkeys(command, words, error)) {
      return false;
    }
    Args args(words, error);
    const Request request = parse(words, args);
    if (args.finish()) parse_timeout(request.timeout, args);
    return args.ok() && pops->add(now, request);
  };
  std::shared_ptr<RequestGroup> group = pipeline.look_ahead(std::move(requests), accept);
  if (group == nullptr) return false;
  pop_together(call, std::move(group), pops);
  return true;
}

template <Parse kParse>
void pop_or_wait(ControlCall& call, Reply& error) {
  Args args(call.words, error);
  Request request = kParse(call.words, args);
  if (!args.finish()) return;
  KeyWait wait{.keys = {},
               .count = static_cast<uint64_t>(request.pop.count),
               .group = std::string(kind_name(request.pop.kind)),
               .timeout = parse_timeout(request.timeout, args)};
  if (!args.ok() || pop_with_followers(call, request, kParse)) return;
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
