// Which words of a request are keys: what a row of the table says (KeyWords), applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "resp/protocol/numbers.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Calls `each` with the words that are keys.
template <class Each>
void for_each_key(const Command& command, Words words, Each each) {
  const KeyWords& keys = command.keys;
  if (keys.first == 0) return;
  const auto count = static_cast<int>(words.size());
  const int last = keys.last < 0 ? count + keys.last : keys.last;
  for (int i = keys.first; i <= last && i < count; i += keys.step) {
    each(words[static_cast<size_t>(i)]);
  }
}

// Those that a script names: their number stands before them.
inline Words keys_of_script(Words words) {
  const uint64_t count = words.size() < 3 ? 0 : parse_u64(words[2]).value_or(0);
  return count == 0 || count > words.size() - 3 ? Words() : words.subspan(3, count);
}

inline size_t count_keys(const Command& command, Words words) {
  size_t count = 0;
  for_each_key(command, words, [&](std::string_view) { ++count; });
  return count;
}

}  // namespace ram::resp
