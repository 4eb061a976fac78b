#include "resp/registry/key_specs.h"

#include <algorithm>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/key_words.h"

namespace ram::resp {

KeySpec::Positions KeySpec::find(Words words) const {
  auto begin = static_cast<size_t>(start);
  if (!keyword.empty()) {
    while (begin < words.size() && !is_word(words[begin], keyword)) ++begin;
    ++begin;
  }
  if (begin >= words.size()) return {};
  const size_t left = words.size() - begin;
  if (is_counted) {
    const uint64_t count = parse_u64(words[begin]).value_or(0);
    const auto words_each = static_cast<size_t>(step);
    if (count > (left - 1) / words_each) return {};
    return {.begin = begin + 1, .end = begin + 1 + count * words_each, .step = words_each};
  }
  const size_t available = left / static_cast<size_t>(std::max(limit, 1));
  const size_t count = last >= 0 ? std::min(left, static_cast<size_t>(last) + 1)
                                 : available - std::min(available, static_cast<size_t>(-last - 1));
  return {.begin = begin, .end = begin + count, .step = static_cast<size_t>(step)};
}

void for_each_scattered_key(const Command& command, Words words,
                            FunctionRef<void(std::string_view)> each) {
  for_each_named_key(command, words, [each](std::string_view key, KeyUse how) {
    if ((how & use::kDeclared) == 0) each(key);
  });
}

}  // namespace ram::resp
