#include "resp/data/list_pops.h"

#include <algorithm>

#include "api/detail.h"
#include "value/answer.h"
#include "value/collections/list.h"

namespace ram::resp {

ListEnd parse_list_end(Args& args) {
  return args.choice<ListEnd>({{"LEFT", ListEnd::kFront}, {"RIGHT", ListEnd::kBack}});
}

Words keys_after_numkeys(Words words, size_t position) {
  return words.subspan(position + 1, parse_u64(words[position]).value_or(0));
}

int64_t parse_pop_count(Args& args) {
  constexpr std::string_view kBadCount = "ERR count should be greater than 0";
  if (!args.option("COUNT")) return 1;
  const int64_t count = args.integer(kBadCount);
  args.require(count > 0, kBadCount);
  return count;
}

void pop_first_list(Batch& batch, std::string_view table, Words keys, ListEnd end, int64_t count) {
  uint32_t flags = value::kEmptiesHand | value::kListPopOfMany;
  if (end == ListEnd::kBack) flags |= value::kListAtTail;
  for (const std::string_view key : keys) {
    Detail::add(
        batch,
        {.kind = value::kListPop, .flags = flags, .table = table, .key = key, .delta = count});
    flags &= ~value::kEmptiesHand;
  }
}

const Answer* popped_list(const BatchResult& result) {
  const auto found =
      std::ranges::find_if(result.answers, [](const Answer& one) { return one.value.has_value(); });
  return found == result.answers.end() ? nullptr : &*found;
}

void answer_lmpop(const BatchResult& result, Reply& reply) {
  const Answer* const popped = popped_list(result);
  if (popped == nullptr) return reply.null_array();
  value::AnswerReader list = value::AnswerReader::of_list(*popped);
  value::Answer one;
  reply.array(2);
  if (list.next(one)) reply.bulk(one.value.value_or(""));
  reply.array(list.left());
  while (list.next(one)) reply.bulk(one.value.value_or(""));
}

void answer_moved_element(const BatchResult& result, Reply& reply) {
  const std::optional<std::string>& element = result.answers.back().value;
  element ? reply.bulk(*element) : reply.null();
}

}  // namespace ram::resp
