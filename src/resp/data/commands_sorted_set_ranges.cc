// Commands on a range of a sorted set. Every kind of range becomes a range of ranks in O(log n), so
// counting, skipping and removing do not visit members.
#include <algorithm>
#include <optional>
#include <utility>

#include "api/detail.h"
#include "resp/data/collections.h"
#include "resp/data/common_replies.h"
#include "resp/data/element_replies.h"
#include "resp/protocol/scores.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"
#include "value/collections/sorted_set_ranges.h"

namespace ram::resp {
namespace {
namespace sorted_set_range_family {

enum class By : uint8_t { kRank, kScore, kMember };

// Only the members for `by` are set.
struct Bounds {
  By by = By::kRank;
  int64_t start = 0;
  int64_t stop = 0;
  ScoreRange scores = {};
  std::string_view min = {};
  std::string_view max = {};

  value::RankRange ranks_in(const View& set) const {
    if (by == By::kRank) return value::ranks_between(set, start, stop);
    if (by == By::kScore) return value::ranks_by_score(set, scores);
    return value::ranks_by_member(set, min, max);
  }
};

Bounds parse_bounds(Args& args, By by, std::string_view min, std::string_view max) {
  if (by == By::kRank) return {.start = args.to_integer(min), .stop = args.to_integer(max)};
  if (by == By::kMember) {
    args.require(value::is_member_bound(min) && value::is_member_bound(max),
                 "ERR min or max not valid string range item");
    return {.by = by, .min = min, .max = max};
  }
  const auto score = [&args](std::string_view word) {
    const std::optional<double> bound =
        parse_score_bound(word.substr(word.starts_with('(') ? 1 : 0));
    args.require(bound.has_value(), "ERR min or max is not a float");
    return bound.value_or(0);
  };
  return {.by = by,
          .scores = {.min = score(min),
                     .max = score(max),
                     .excludes_min = min.starts_with('('),
                     .excludes_max = max.starts_with('(')}};
}

// ---- reading ----

// What the name of a command fixes. Its options decide the rest.
struct Form {
  std::optional<By> by = {};
  std::optional<Direction> direction = {};
  bool stores = false;
};

struct Query {
  Bounds bounds;
  Direction direction = Direction::kForward;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;  // negative: none

  value::RankRange ranks_in(const View& set) const {
    value::RankRange ranks = bounds.ranks_in(set);
    const bool is_backward = direction == Direction::kBackward;
    if (bounds.by == By::kRank) {
      if (is_backward) ranks.first = set.size() - ranks.first - ranks.count;
      return ranks;
    }
    // A negative offset skips everything, and a negative limit allows everything.
    const uint64_t skipped = std::min(static_cast<uint64_t>(offset), ranks.count);
    const uint64_t count = std::min(static_cast<uint64_t>(limit), ranks.count - skipped);
    return {ranks.first + (is_backward ? ranks.count - skipped - count : skipped), count};
  }
};

// Takes all that follows the source key.
Query take_query(Args& args, Form form) {
  std::string_view min = args.next();
  std::string_view max = args.next();
  Query query;
  while (args.more()) {
    if (!form.stores && args.flag("WITHSCORES")) {
      query.with_scores = true;
    } else if (args.option("LIMIT", 2)) {
      query.offset = args.integer();
      query.limit = args.integer();
    } else if (!form.direction && args.flag("REV")) {
      form.direction = Direction::kBackward;
    } else if (!form.by && args.flag("BYLEX")) {
      form.by = By::kMember;
    } else if (!form.by && args.flag("BYSCORE")) {
      form.by = By::kScore;
    } else {
      args.fail();
    }
  }
  const By by = form.by.value_or(By::kRank);
  query.direction = form.direction.value_or(Direction::kForward);
  args.require(
      query.limit == -1 || by != By::kRank,
      "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  args.require(!query.with_scores || by != By::kMember,
               "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  if (query.direction == Direction::kBackward && by != By::kRank) std::swap(min, max);
  query.bounds = parse_bounds(args, by, min, max);
  return query;
}

void reply_with_range(ReadCall& call, Reply& reply, Form form) {
  Args args(call.words, reply, 2);
  const Query query = take_query(args, form);
  if (!args.finish()) return;
  const View set = call.view(call.words[1], Kind::kSortedSet);
  const auto [lowest, count] = query.ranks_in(set);
  const uint64_t first = query.direction == Direction::kForward ? lowest : lowest + count - 1;
  reply_with_elements(call, reply, set, {first, query.direction, count},
                      query.with_scores ? ElementParts::kKeyAndScore : ElementParts::kKey,
                      query.with_scores ? array_of_scored : array_of_count, kAskForLess);
}

void zrange(ReadCall& call, Reply& reply) {
  reply_with_range(call, reply, {});
}

template <By kBy, Direction kDirection>
void zrange_by(ReadCall& call, Reply& reply) {
  reply_with_range(call, reply, {.by = kBy, .direction = kDirection});
}

void zrangestore(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply, 3);
  const Query query = take_query(args, {.stores = true});
  if (!args.finish()) return;
  const View set = call.view(call.words[2], Kind::kSortedSet);
  const value::RankRange ranks = query.ranks_in(set);
  if (call.moves_to_worker(ranks.count)) return;
  Replacement result(call, call.table, call.words[1], Kind::kSortedSet);
  uint64_t left = ranks.count;
  if (left > 0) {
    set.for_each(ranks.first, Direction::kForward,
                 [&](const Element& member) { return result.add(member) && --left > 0; });
  }
  if (result.store("z zrangestore", reply)) reply.integer(ranks.count);
}

template <By kBy>
void zcount(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 4);
  const Bounds bounds = parse_bounds(args, kBy, call.words[2], call.words[3]);
  if (!args.finish()) return;
  reply.integer(bounds.ranks_in(call.view(call.words[1], Kind::kSortedSet)).count);
}

// ---- removing ----

template <By kBy>
void zremrange(WriteCall& call, Reply& error) {
  Args args(call.words, error, 4);
  const Bounds bounds = parse_bounds(args, kBy, call.words[2], call.words[3]);
  if (!args.finish()) return;
  value::Operation erase{.table = call.table, .key = call.words[1]};
  value::ArgumentWriter arguments;
  if constexpr (kBy == By::kRank) {
    erase.kind = value::kSortedSetEraseByRank;
    erase.delta = bounds.start;
    erase.second = bounds.stop;
  } else if constexpr (kBy == By::kScore) {
    erase.kind = value::kSortedSetEraseByScore;
    erase.flags = value::flags_of(bounds.scores);
    arguments.add_score(bounds.scores.min).add_score(bounds.scores.max);
  } else {
    erase.kind = value::kSortedSetEraseByMember;
    arguments.add(bounds.min).add(bounds.max);
  }
  Detail::add(call.batch, arguments.in(erase));
  call.answer = answer_count;
}

constexpr KeyUse kRemoveMembers = use::kRW | use::kDelete;
constexpr std::string_view kLogarithmic = "O(log n), n: the size of the sorted set";
constexpr std::string_view kRangeCost =
    "O(log n + m), n: the size of the sorted set, m: the members in the result";
constexpr std::string_view kRangeReply = "array of members; with WITHSCORES, also their scores";
constexpr std::string_view kRemoved = "integer: how many were removed";

const Command kRows[] = {
    row("zcount", "key min max", 4, kReadonly | kFast, one_key(use::kRead), kLogarithmic,
        "Counts the members in a range of scores. `(` before a bound excludes it.", "integer",
        zcount<By::kScore>, "0.3.0"),
    row("zlexcount", "key min max", 4, kReadonly | kFast, one_key(use::kRead), kLogarithmic,
        "Counts the members between two bounds, as for ZRANGEBYLEX.", "integer",
        zcount<By::kMember>, "0.3.0"),
    row("zrange", "key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", -4,
        kReadonly, one_key(use::kRead), kRangeCost,
        "The members in a range of ranks, scores or members. A large offset costs nothing.",
        kRangeReply, zrange, "0.3.0"),
    row("zrangebylex", "key min max [LIMIT offset count]", -4, kReadonly, one_key(use::kRead),
        kRangeCost,
        "The members between two bounds: `[member` includes it, `(member` excludes it, `-` and `+` "
        "are the ends. All scores must be equal.",
        "array of members", zrange_by<By::kMember, Direction::kForward>, "0.3.0"),
    row("zrangebyscore", "key min max [WITHSCORES] [LIMIT offset count]", -4, kReadonly,
        one_key(use::kRead), kRangeCost,
        "The members in a range of scores. `(` before a bound excludes it.", kRangeReply,
        zrange_by<By::kScore, Direction::kForward>, "0.3.0"),
    row("zrangestore", "destination source min max [BYSCORE|BYLEX] [REV] [LIMIT offset count]", -5,
        kWrite | kDenyOom, {key_at(1, use::kOverwrite), key_at(2, use::kRead)}, kRangeCost,
        "Replaces a key with the result of ZRANGE, which may have up to 256 MiB.",
        "integer: the size of the result", zrangestore, "0.3.0"),
    row("zremrangebylex", "key min max", 4, kWrite, one_key(kRemoveMembers), kLogarithmic,
        "Removes the members between two bounds, as for ZRANGEBYLEX.", kRemoved,
        zremrange<By::kMember>, "0.3.0"),
    row("zremrangebyrank", "key start stop", 4, kWrite, one_key(kRemoveMembers), kLogarithmic,
        "Removes the members in a range of ranks.", kRemoved, zremrange<By::kRank>, "0.3.0"),
    row("zremrangebyscore", "key min max", 4, kWrite, one_key(kRemoveMembers), kLogarithmic,
        "Removes the members in a range of scores.", kRemoved, zremrange<By::kScore>, "0.3.0"),
    row("zrevrange", "key start stop [WITHSCORES]", -4, kReadonly, one_key(use::kRead), kRangeCost,
        "The members in a range of ranks, from the highest score down.", kRangeReply,
        zrange_by<By::kRank, Direction::kBackward>, "0.3.0"),
    row("zrevrangebylex", "key max min [LIMIT offset count]", -4, kReadonly, one_key(use::kRead),
        kRangeCost, "Like ZRANGEBYLEX, in descending order.", "array of members",
        zrange_by<By::kMember, Direction::kBackward>, "0.3.0"),
    row("zrevrangebyscore", "key max min [WITHSCORES] [LIMIT offset count]", -4, kReadonly,
        one_key(use::kRead), kRangeCost, "Like ZRANGEBYSCORE, in descending order.", kRangeReply,
        zrange_by<By::kScore, Direction::kBackward>, "0.3.0"),
};

}  // namespace sorted_set_range_family
}  // namespace

std::span<const Command> sorted_set_range_commands() {
  return sorted_set_range_family::kRows;
}

}  // namespace ram::resp
