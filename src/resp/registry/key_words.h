// The keys of a request: a row's key specs, applied to its words.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Calls each(key, use) for every key that the request names, including those that a script
// declares.
template <class Each>
void for_each_named_key(const Command& command, Words words, Each each) {
  for (const KeySpec& spec : command.keys) {
    if ((spec.use & use::kNotKey) != 0) continue;
    const KeySpec::Positions at = spec.find(words);
    for (size_t i = at.begin; i < at.end; i += at.step) each(words[i], spec.use);
  }
}

// The slow path of for_each_key(). It is not inline, which keeps the fast path small.
void for_each_scattered_key(const Command& command, Words words,
                            FunctionRef<void(std::string_view)> each);

// Calls each(key) for the keys that the command itself reads or writes.
template <class Each>
void for_each_key(const Command& command, Words words, Each each) {
  const KeySpecs& keys = command.keys;
  if (keys.are_scattered) [[unlikely]]
    return for_each_scattered_key(command, words, each);
  if (keys.first == 0) return;
  const auto count = static_cast<int>(words.size());
  const int last = keys.last < 0 ? count + keys.last : keys.last;
  for (int i = keys.first; i <= last && i < count; i += keys.step) {
    each(words[static_cast<size_t>(i)]);
  }
}

// Requires: the words fit the arity.
inline size_t count_keys(const Command& command, Words words) {
  const KeySpecs& keys = command.keys;
  if (keys.first == keys.last && !keys.are_scattered) return keys.first == 0 ? 0 : 1;
  size_t count = 0;
  for_each_key(command, words, [&](std::string_view) { ++count; });
  return count;
}

// The same keys as a span: of `words` if they are adjacent there, otherwise of `storage`.
inline Words keys_of(const Command& command, Words words, std::vector<std::string_view>& storage) {
  if (!command.keys.are_scattered && command.keys.step == 1) {
    return words.subspan(static_cast<size_t>(command.keys.first), count_keys(command, words));
  }
  storage.clear();
  for_each_key(command, words, [&storage](std::string_view key) { storage.push_back(key); });
  return storage;
}

// Whether the request names keys, and reads no others.
inline bool reads_only_named_keys(const Command& command, Words words) {
  if (!command.keys.any()) return false;
  const AccessNeeds needs = command.needs(words);
  return !needs.reads_all_keys && !needs.keys_are_prefixes && !needs.key_prefix;
}

// The keys that a script declares. Requires: runs_script(command).
inline Words keys_of_script(const Command& command, Words words) {
  const KeySpec::Positions at = command.keys.begin()->find(words);
  return words.subspan(at.begin, at.end - at.begin);
}

}  // namespace ram::resp
