// The blocking pops of lists and sorted sets. Each is parsed into a Pop, which runs once in MULTI
// and in scripts, and otherwise waits in the node's queue (block_on_keys.h).
#include <algorithm>
#include <cmath>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/detail.h"
#include "resp/blocking/block_on_keys.h"
#include "resp/blocking/pop_group.h"
#include "resp/data/floats.h"
#include "resp/data/list_pops.h"
#include "resp/data/sorted_set_pops.h"
#include "resp/protocol/scores.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/guarded_pop.h"
#include "value/collections/list.h"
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
  bool nests_elements = false;  // in its reply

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
  Request request{
      {.kind = kKind, .nests_elements = true}, keys_after_numkeys(words, 2), args.next()};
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

// The pops of a group know their key, so their answers leave it out. Each answers a list of
// elements, or of members and scores, unless it takes one element of a list.
bool answers_bare_element(const Pop& pop) {
  return pop.kind == Kind::kList && pop.count == 1;
}

string_view value_in(const Answer& answer) {
  return answer.value ? string_view(*answer.value) : string_view();
}

// Calls each(element, score). The elements of a list have no score.
template <class Each>
void for_each_popped(const Pop& pop, const Answer& answer, Each each) {
  if (answers_bare_element(pop)) return each(value_in(answer), 0.0);
  value::AnswerReader list = value::AnswerReader::of_list(answer);
  for (value::Answer element, score; list.next(element);) {
    const bool is_scored = pop.kind == Kind::kSortedSet && list.next(score);
    each(element.value.value_or(""), is_scored ? value::score_in(score.value.value_or("")) : 0.0);
  }
}

void write_popped(const Pop& pop, string_view key, const Answer& answer, Reply& reply) {
  if (pop.destination) return reply.bulk(value_in(answer));
  const bool is_scored = pop.kind == Kind::kSortedSet;
  reply.array(is_scored && !pop.nests_elements ? 3 : 2);
  reply.bulk(key);
  if (pop.nests_elements) {
    reply.array(
        answers_bare_element(pop) ? 1 : static_cast<size_t>(answer.number / (is_scored ? 2 : 1)));
  }
  for_each_popped(pop, answer, [&](string_view element, double score) {
    if (is_scored && pop.nests_elements) reply.array(2);
    reply.bulk(element);
    if (is_scored) write_score(reply, score);
  });
}

// Pipelined requests of the same command. Each pop is a portion of the transaction. All of them
// fail unless each chooses the same key as it did in this node's snapshot.
class PipelinedPops final : public PopGroup {
 public:
  PipelinedPops(string_view table, Kind kind) : table_(table) {
    constexpr size_t kUsualPops = 16;
    options_.group = kind_name(kind);
    options_.keys.reserve(kUsualPops);
    sources_.reserve(kUsualPops);
    pops_.reserve(kUsualPops);
  }

  // Returns false, and changes nothing, if the earlier pops leave no element for this request.
  bool add(const Moment& moment, const Request& request) {
    constexpr size_t kKeysMax = 128;
    if (sources_.size() + request.keys.size() > kKeysMax) return false;
    const size_t known = sources_.size();
    const size_t skipped = skipped_.size();
    for (const string_view key : request.keys) {
      const size_t index = source_of(moment, key, request.pop.kind);
      Source& source = sources_[index];
      if (source.is_other_kind) break;
      if (source.left == 0) {
        skipped_.push_back(index);
        continue;
      }
      const uint64_t taken = std::min(source.left, static_cast<uint64_t>(request.pop.count));
      source.left -= taken;
      options_.count += taken;
      source.last_pop = pops_.size();
      pops_.push_back({.pop = request.pop, .source = index, .skipped_end = skipped_.size()});
      return true;
    }
    sources_.resize(known);
    options_.keys.resize(known);
    skipped_.resize(skipped);
    return false;
  }

  // Call it once, after the last add().
  void encode() {
    // A key that exists at its last pop has existed at the earlier ones, unless a move refills it.
    const auto refills = [this](const Planned& one) {
      return one.pop.destination && std::ranges::count(options_.keys, *one.pop.destination) > 0;
    };
    const bool guards_all = pops_.size() <= sources_.size() || std::ranges::any_of(pops_, refills);
    size_t skipped = 0;
    for (size_t i = 0; i < pops_.size(); ++i) {
      Planned& one = pops_[i];
      Source& source = sources_[one.source];
      const string_view key = options_.keys[one.source];
      if (i > 0) next_step_ = value::Step::kPortion;
      for (; skipped < one.skipped_end; ++skipped) {
        append(value::OperationKind::kIfAbsent, options_.keys[skipped_[skipped]]);
      }
      if (!source.has_guarded_pops && (guards_all || source.last_pop == i)) {
        append(value::OperationKind::kIfPresent, key);
      }
      if (!source.has_guarded_pops && !source.end_time && !one.pop.destination) {
        source.end_time = batch_.edits();
        append(value::OperationKind::kEndTime, key);
      }
      append_pop(one.pop, key, source.has_guarded_pops ? value::kPopIsGuarded : 0);
      one.answer = batch_.edits() - 1;
    }
  }

  std::vector<std::string> replies(Version version) const override {
    constexpr size_t kFramingBytes = 32;
    std::vector<std::string> each(pops_.size());
    for (size_t i = 0; i < pops_.size(); ++i) {
      const Answer& answer = answers_[pops_[i].answer];
      const string_view key = options_.keys[pops_[i].source];
      each[i].reserve(key.size() + value_in(answer).size() + kFramingBytes);
      Reply reply(each[i], version);
      write_popped(pops_[i].pop, key, answer, reply);
    }
    return each;
  }
  bool has_lasting_effect() const override { return pops_.front().pop.destination.has_value(); }

  // As give_back_to() for each pop, the last one first.
  Batch give_back() override {
    Batch batch;
    if (!has_popped() || has_lasting_effect()) return batch;
    size_t bytes = 0;
    for (const Answer& answer : answers_) bytes += value_in(answer).size();
    const bool fits_twice = bytes <= size_t{8} << 20;
    for (auto one = pops_.rbegin(); one != pops_.rend(); ++one) {
      const std::string& key = options_.keys[one->source];
      const std::optional<size_t> asked = sources_[one->source].end_time;
      const std::chrono::milliseconds end(asked ? answers_[*asked].number : kKeyHasNoTtl);
      if (end.count() < 0 || !fits_twice) {
        undo(batch.step(), *one);
        continue;
      }
      undo(batch.step().if_present(table_, key), *one);
      undo(batch.step().if_absent(table_, key), *one);
      batch.expire(table_, key, std::chrono::sys_time<std::chrono::milliseconds>(end));
    }
    return batch;
  }

 private:
  struct Source {
    uint64_t left = 0;
    bool is_other_kind = false;
    bool has_guarded_pops = false;                  // they need no other operations
    size_t hash = 0;                                // of its key
    size_t last_pop = 0;                            // in pops_
    std::optional<size_t> end_time = std::nullopt;  // the number of that answer
  };
  struct Planned {
    Pop pop;
    size_t source;
    size_t skipped_end;  // in skipped_
    size_t answer = 0;
  };

  size_t source_of(const Moment& moment, string_view key, Kind kind) {
    std::vector<std::string>& keys = options_.keys;
    const size_t hash = std::hash<string_view>()(key);
    const size_t index = keys.size();
    for (size_t i = 0; i < index; ++i) {
      if (sources_[i].hash == hash && keys[i] == key) return i;
    }
    const View view = moment.peek(table_, key);
    keys.emplace_back(key);
    sources_.push_back({.left = view.kind() == kind ? view.size() : 0,
                        .is_other_kind = view.exists() && view.kind() != kind,
                        .has_guarded_pops = !view.has_ttl(),
                        .hash = hash});
    return index;
  }

  void append(value::OperationKind kind, string_view key, uint32_t flags = 0, int64_t count = 0,
              int64_t guard = 0) {
    Detail::add(batch_, {.kind = kind,
                         .step = std::exchange(next_step_, value::Step::kSame),
                         .flags = flags,
                         .table = table_,
                         .key = key,
                         .delta = count,
                         .second = guard});
  }

  // Each portion starts with an empty value::Hand, the register that carries a moved element.
  void append_pop(const Pop& pop, string_view key, int64_t guard) {
    if (pop.kind == Kind::kSortedSet) {
      const uint32_t end = pop.score_end == ScoreEnd::kHighest ? value::kScorePopsHighest : 0;
      return append(value::kSortedSetPop, key, end, pop.count, guard);
    }
    const auto at = [](ListEnd end) { return end == ListEnd::kBack ? value::kListAtTail : 0; };
    if (pop.destination) {
      append(value::kListPeek, key, at(pop.list_end));
      append(value::kListPushHand, *pop.destination, at(pop.destination_end));
    }
    const uint32_t form = answers_bare_element(pop) ? value::kListPopAnswersOne : 0;
    append(value::kListPop, key, at(pop.list_end) | form, pop.count, guard);
  }

  void undo(Batch& batch, const Planned& one) const {
    PoppedMembers popped;
    popped.key = options_.keys[one.source];
    for_each_popped(one.pop, answers_[one.answer], [&](string_view element, double score) {
      popped.members.emplace_back(element, score);
    });
    if (one.pop.kind == Kind::kSortedSet) return add_back_members(batch, table_, popped);
    std::vector<string_view> elements(popped.members.size());
    std::ranges::transform(popped.members, elements.rbegin(),
                           [](const auto& member) { return member.first; });
    batch.list(table_, popped.key).push(one.pop.list_end, elements);
  }

  const std::string table_;
  std::vector<Source> sources_;  // one for each key of the options
  std::vector<Planned> pops_;
  std::vector<size_t> skipped_;  // the empty sources that each pop has named before its own
  value::Step next_step_ = value::Step::kSame;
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
    if (args.finish() && request.timeout != first.timeout) parse_timeout(request.timeout, args);
    return args.ok() && pops->add(now, request);
  };
  std::shared_ptr<RequestGroup> group = pipeline.look_ahead(std::move(requests), accept);
  if (group == nullptr) return false;
  pops->encode();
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
