#include "resp/data/sorted_set_pops.h"

#include "api/detail.h"
#include "resp/protocol/scores.h"
#include "value/answer.h"
#include "value/arguments.h"
#include "value/collections/sorted_set.h"

namespace ram::resp {

ZmpopOptions take_zmpop_options(Args& args) {
  constexpr std::string_view kBadCount = "ERR count should be greater than 0";
  ZmpopOptions options;
  options.end = args.choice<ScoreEnd>({{"MIN", ScoreEnd::kLowest}, {"MAX", ScoreEnd::kHighest}});
  if (args.option("COUNT")) {
    options.count = args.integer(kBadCount);
    args.require(options.count > 0, kBadCount);
  }
  return options;
}

void add_sorted_set_pop(Batch& batch, std::string_view table, Words keys, ScoreEnd end,
                        int64_t count) {
  uint32_t flags = value::kEmptiesHand | value::kScorePopsFirstKey;
  if (end == ScoreEnd::kHighest) flags |= value::kScorePopsHighest;
  for (const std::string_view key : keys) {
    Detail::add(
        batch,
        {.kind = value::kSortedSetPop, .flags = flags, .table = table, .key = key, .delta = count});
    flags &= ~value::kEmptiesHand;
  }
}

PoppedMembers popped_members(const BatchResult& result) {
  PoppedMembers popped;
  for (const Answer& answer : result.answers) {
    value::AnswerReader list = value::AnswerReader::of_list(answer);
    value::Answer key;
    if (!list.next(key)) continue;
    popped.key = key.value.value_or("");
    for (value::Answer member, score; list.next(member) && list.next(score);) {
      popped.members.emplace_back(member.value.value_or(""),
                                  value::score_in(score.value.value_or("")));
    }
  }
  return popped;
}

void answer_zmpop(const BatchResult& result, Reply& reply) {
  const PoppedMembers popped = popped_members(result);
  if (popped.members.empty()) return reply.null_array();
  reply.array(2);
  reply.bulk(popped.key);
  reply.array(popped.members.size());
  for (const auto& [member, score] : popped.members) {
    reply.array(2);
    reply.bulk(member);
    write_score(reply, score);
  }
}

void answer_bzpop(const BatchResult& result, Reply& reply) {
  const PoppedMembers popped = popped_members(result);
  if (popped.members.empty()) return reply.null_array();
  reply.array(3);
  reply.bulk(popped.key);
  reply.bulk(popped.members.front().first);
  write_score(reply, popped.members.front().second);
}

}  // namespace ram::resp
