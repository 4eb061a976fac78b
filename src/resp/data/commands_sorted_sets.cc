// Commands on single members of a sorted set, and pops. Ranges are in
// commands_sorted_set_ranges.cc, and commands that combine keys in commands_combinations.cc.
#include <bit>
#include <cstdlib>
#include <optional>

#include "api/detail.h"
#include "resp/data/collections.h"
#include "resp/data/common_replies.h"
#include "resp/data/pop_count.h"
#include "resp/data/sorted_set_pops.h"
#include "resp/protocol/scores.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"

namespace ram::resp {
namespace {
namespace sorted_set_family {

// ---- writes ----

struct AddOptions {
  uint32_t conditions = 0;
  bool counts_changes = false;
  bool increments = false;
};

AddOptions take_add_options(Args& args, bool increments) {
  AddOptions options{.increments = increments};
  while (true) {
    if (args.flag("NX")) {
      options.conditions |= value::kScoreIfAbsent;
    } else if (args.flag("XX")) {
      options.conditions |= value::kScoreIfPresent;
    } else if (args.flag("GT")) {
      options.conditions |= value::kScoreIfGreater;
    } else if (args.flag("LT")) {
      options.conditions |= value::kScoreIfLess;
    } else if (args.flag("CH")) {
      options.counts_changes = true;
    } else if (args.flag("INCR")) {
      options.increments = true;
    } else {
      break;
    }
  }
  const auto has_at_most_one_of = [&options](uint32_t conditions) {
    return std::popcount(options.conditions & conditions) <= 1;
  };
  args.require(args.more() && args.left() % 2 == 0);
  args.require(has_at_most_one_of(value::kScoreIfAbsent | value::kScoreIfPresent),
               "ERR XX and NX options at the same time are not compatible");
  args.require(
      has_at_most_one_of(value::kScoreIfAbsent | value::kScoreIfGreater | value::kScoreIfLess),
      "ERR GT, LT, and/or NX options at the same time are not compatible");
  args.require(!options.increments || args.left() <= 2,
               "ERR INCR option supports a single increment-element pair");
  return options;
}

void answer_score(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kOverflow) return reply.error(collection_is_full());
  if (result.outcome != Outcome::kApplied) {
    return reply.error("ERR resulting score is not a number (NaN)");
  }
  const std::optional<std::string>& score = result.answers[0].value;
  score ? write_score(reply, value::score_in(*score)) : reply.null();
}

template <bool kIncrements>
void zadd(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  const AddOptions options = take_add_options(args, kIncrements);
  value::ArgumentWriter members;
  while (args.more()) {
    const std::optional<double> score = parse_score(args.next());
    args.require(score.has_value(), kNotAScore);
    members.add_score(score.value_or(0)).add(args.next());
  }
  if (!args.finish()) return;
  const bool counts_changes = options.counts_changes && !options.increments;
  Detail::add(
      call.batch,
      members.in({.kind = options.increments ? value::kSortedSetIncrement : value::kSortedSetAdd,
                  .flags = options.conditions | (counts_changes ? value::kScoreCountsChanges : 0),
                  .table = call.table,
                  .key = call.words[1]}));
  call.answer = options.increments ? answer_score : answer_count;
}

void zrem(WriteCall& call, Reply&) {
  Detail::add(call.batch,
              value::ArgumentWriter(call.words.subspan(2))
                  .in({.kind = value::kSortedSetErase, .table = call.table, .key = call.words[1]}));
  call.answer = answer_count;
}

// Without a count, the reply is flat in RESP3, too.
template <bool kHasCount>
void answer_popped(const BatchResult& result, Reply& reply) {
  value::AnswerReader list = value::AnswerReader::of_list(result.answers[0]);
  kHasCount ? array_of_scored(reply, list.left() / 2) : reply.array(list.left());
  for (value::Answer member, score; list.next(member) && list.next(score);) {
    if (kHasCount && reply.version() == Version::k3) reply.array(2);
    reply.bulk(member.value.value_or(""));
    write_score(reply, value::score_in(score.value.value_or("")));
  }
}

template <ScoreEnd kEnd>
void zpop(WriteCall& call, Reply& error) {
  const std::optional<int64_t> count = parse_pop_count(call.words, error);
  if (!count) return;
  Detail::add(call.batch, {.kind = value::kSortedSetPop,
                           .flags = kEnd == ScoreEnd::kHighest ? value::kScorePopsHighest : 0,
                           .table = call.table,
                           .key = call.words[1],
                           .delta = *count});
  call.answer = call.words.size() == 2 ? answer_popped<false> : answer_popped<true>;
}

void zmpop(WriteCall& call, Reply& error) {
  const Words keys = call.words.subspan(2, parse_u64(call.words[1]).value_or(0));
  Args args(call.words, error, 2 + keys.size());
  const ZmpopOptions options = take_zmpop_options(args);
  if (!args.finish()) return;
  add_sorted_set_pop(call.batch, call.table, keys, options.end, options.count);
  call.answer = answer_zmpop;
}

// ---- reads ----

void zcard(ReadCall& call, Reply& reply) {
  reply.integer(call.view(call.words[1], Kind::kSortedSet).size());
}

void write_score_of(Reply& reply, const View& set, std::string_view member) {
  const std::optional<Element> found = set.find(member);
  found ? write_score(reply, found->score) : reply.null();
}

void zscore(ReadCall& call, Reply& reply) {
  write_score_of(reply, call.view(call.words[1], Kind::kSortedSet), call.words[2]);
}

void zmscore(ReadCall& call, Reply& reply) {
  const View set = call.view(call.words[1], Kind::kSortedSet);
  const auto write = [&set](Reply& out, std::string_view member) {
    write_score_of(out, set, member);
    return true;
  };
  stream(call, reply, each_of(call.words.subspan(2)), write, array_of_count);
}

template <Direction kDirection>
void zrank(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 3);
  const bool with_score = args.flag("WITHSCORE");
  if (!args.finish()) return;
  const View set = call.view(call.words[1], Kind::kSortedSet);
  const std::optional<uint64_t> rank = set.rank_of(call.words[2]);
  if (!rank) return with_score ? reply.null_array() : reply.null();
  if (with_score) reply.array(2);
  reply.integer(kDirection == Direction::kForward ? *rank : set.size() - 1 - *rank);
  if (with_score) write_score(reply, set.at(*rank).score);
}

void zrandmember(ReadCall& call, Reply& reply) {
  const std::string_view key = call.words[1];
  Args args(call.words, reply, 2);
  if (!args.more()) return reply_random_element(call.view(key, Kind::kSortedSet), reply);
  const int64_t count = args.integer_in(-INT64_MAX, INT64_MAX, kRandomCountOutOfRange);
  const bool with_scores = args.flag("WITHSCORES");
  args.require(!args.more());
  args.require(!with_scores || std::abs(count) <= INT64_MAX / 2, "ERR value is out of range");
  if (!args.finish()) return;
  const WriteDetail score = [](Reply& out, const Element& member) {
    write_score(out, member.score);
  };
  reply_random_elements(call, reply, call.view(key, Kind::kSortedSet), count,
                        with_scores ? score : nullptr);
}

void zscan(ReadCall& call, Reply& reply) {
  // Unlike other commands, it writes a score as a bulk in RESP3, too.
  reply_to_scan(call, reply, Kind::kSortedSet, [](Reply& out, const Element& member) {
    out.bulk(ScoreText(member.score).text());
  });
}

constexpr KeyUse kRemoveMembers = use::kRW | use::kDelete;
constexpr std::string_view kOneMember = "O(log n), n: the size of the sorted set";
constexpr std::string_view kEachMember = "O(log n) for each member, n: the size of the sorted set";
constexpr std::string_view kRankReply =
    "integer or null; with WITHSCORE, an array of the rank and the score";

const Command kRows[] = {
    row("zadd", "key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]", -4,
        kWrite | kDenyOom | kFast, one_key(use::kChange), kEachMember,
        "Adds members to a sorted set, or changes their scores. A score of -0 is stored as 0.",
        "integer: how many were new, or with CH also changed; with INCR, the score or null",
        zadd<false>, "0.3.0"),
    row("zcard", "key", 2, kReadonly | kFast, one_key(use::kMetadata), "O(1)",
        "The number of members of a sorted set.", "integer", zcard, "0.3.0"),
    row("zincrby", "key increment member", 4, kWrite | kDenyOom | kFast, one_key(use::kModify),
        kOneMember, "Adds to the score of a member. An absent member counts as 0.",
        "double: the new score", zadd<true>, "0.3.0"),
    row("zmpop", "numkeys key [key ...] MIN|MAX [COUNT count]", -4, kWrite,
        {counted_keys(1, use::kTake, NumkeysErrors::kAsLmpop)}, kEachMember,
        "Removes and returns the lowest or highest members of the first key that has any.",
        "array: the key, and an array of members with their scores; or null", zmpop, "0.3.0"),
    row("zmscore", "key member [member ...]", -3, kReadonly | kFast, one_key(use::kRead),
        kEachMember, "The scores of members.", "array of doubles or nulls", zmscore, "0.3.0"),
    row("zpopmax", "key [count]", -2, kWrite | kFast, one_key(use::kTake), kEachMember,
        "Removes and returns the members with the highest scores.", "array of members and scores",
        zpop<ScoreEnd::kHighest>, "0.3.0"),
    row("zpopmin", "key [count]", -2, kWrite | kFast, one_key(use::kTake), kEachMember,
        "Removes and returns the members with the lowest scores.", "array of members and scores",
        zpop<ScoreEnd::kLowest>, "0.3.0"),
    row("zrandmember", "key [count [WITHSCORES]]", -2, kReadonly, one_key(use::kRead), kEachMember,
        "Returns random members. With a negative count, members can repeat.",
        "bulk or null; with a count, an array", zrandmember, "0.3.0"),
    row("zrank", "key member [WITHSCORE]", -3, kReadonly | kFast, one_key(use::kRead), kOneMember,
        "The position of a member, counted from 0 at the lowest score. WITHSCORE is from Redis "
        "7.2.",
        kRankReply, zrank<Direction::kForward>, "0.3.0"),
    row("zrem", "key member [member ...]", -3, kWrite | kFast, one_key(kRemoveMembers), kEachMember,
        "Removes members from a sorted set.", "integer: how many existed", zrem, "0.3.0"),
    row("zrevrank", "key member [WITHSCORE]", -3, kReadonly | kFast, one_key(use::kRead),
        kOneMember, "Like ZRANK, but counted from the highest score.", kRankReply,
        zrank<Direction::kBackward>, "0.3.0"),
    row("zscan", "key cursor [MATCH pattern] [COUNT count] [NOSCORES]", -3, kReadonly,
        one_key(use::kRead), kEachMember,
        "Iterates over a sorted set. The cursor is valid on every node.",
        "array: the next cursor, and an array of members and scores", zscan, "0.3.0"),
    row("zscore", "key member", 3, kReadonly | kFast, one_key(use::kRead), kOneMember,
        "The score of a member.", "double or null", zscore, "0.3.0"),
};

}  // namespace sorted_set_family
}  // namespace

std::span<const Command> sorted_set_commands() {
  return sorted_set_family::kRows;
}

}  // namespace ram::resp
