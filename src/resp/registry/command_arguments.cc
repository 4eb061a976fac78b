#include "resp/registry/command_arguments.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/check.h"

namespace ram::resp {
namespace {

using std::string_view;

// Splits `text` at each `separator` outside brackets.
std::vector<string_view> split(string_view text, string_view separator) {
  std::vector<string_view> parts;
  size_t begin = 0;
  int depth = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '[') ++depth;
    if (text[i] == ']') --depth;
    if (depth > 0 || !text.substr(i).starts_with(separator)) continue;
    parts.push_back(text.substr(begin, i - begin));
    begin = i + separator.size();
    i = begin - 1;
  }
  if (begin < text.size()) parts.push_back(text.substr(begin));
  return parts;
}

// A token is typed literally, and is written in capitals. A placeholder is in lower case.
bool is_token(string_view word) {
  return std::ranges::none_of(word, [](char c) { return c >= 'a' && c <= 'z'; });
}

string_view type_of(string_view name) {
  constexpr string_view kIntegers[] = {
      "bit", "copies",    "count",        "cursor",   "decrement", "end",     "offset",  "start",
      "id",  "increment", "milliseconds", "revision", "seconds",   "timeout", "version", "numkeys"};
  constexpr string_view kKeys[] = {"destination", "destkey", "key",   "key1",
                                   "key2",        "newkey",  "source"};
  if (std::ranges::find(kKeys, name) != std::end(kKeys)) return "key";
  if (name == "pattern") return name;
  if (name.starts_with("unix-time")) return "unix-time";
  return std::ranges::find(kIntegers, name) != std::end(kIntegers) ? "integer" : "string";
}

Argument pure_token(string_view word) {
  return {.name = to_lower(word), .type = "pure-token", .token = word};
}

Argument group(string_view type, std::vector<Argument> parts) {
  Argument made{.type = type};
  for (const Argument& part : parts) made.name += (made.name.empty() ? "" : "_") + part.name;
  made.parts = std::move(parts);
  return made;
}

Argument as_one(std::vector<Argument> arguments) {
  RAM_CHECK(!arguments.empty());
  return arguments.size() == 1 ? std::move(arguments[0]) : group("block", std::move(arguments));
}

// Marks `repeated`, which was just parsed, as repeatable.
void repeat(std::vector<Argument>& read, string_view repeated) {
  const std::vector<string_view> words = split(repeated, " ");
  const bool with_token = words.size() > 1 && is_token(words[0]);
  const size_t count = words.size() - (with_token ? 1 : 0);
  RAM_CHECK(count <= read.size());
  const auto first = read.end() - static_cast<std::ptrdiff_t>(count);
  Argument all = as_one({std::make_move_iterator(first), std::make_move_iterator(read.end())});
  all.multiple = true;
  all.multiple_token = with_token;
  read.erase(first, read.end());
  read.push_back(std::move(all));
}

std::vector<Argument> parse(string_view text) {  // NOLINT(misc-no-recursion): as deep as brackets
  std::vector<Argument> read;
  if (const auto choices = split(text, " | "); choices.size() > 1) {
    for (const string_view choice : choices) read.push_back(as_one(parse(choice)));
    return {group("oneof", std::move(read))};
  }
  constexpr string_view kAgain = " ...]";
  for (const string_view word : split(text, " ")) {
    if (word.ends_with(kAgain)) {
      repeat(read, word.substr(1, word.size() - 1 - kAgain.size()));
    } else if (word.starts_with('[')) {
      read.push_back(as_one(parse(word.substr(1, word.size() - 2))));
      read.back().optional = true;
    } else if (word.find('|') != string_view::npos) {
      std::vector<Argument> words;
      for (const string_view one : split(word, "|")) words.push_back(pure_token(one));
      read.push_back(group("oneof", std::move(words)));
    } else if (is_token(word)) {
      // The token introduces the argument that follows, unless that argument has its own token.
      const auto behind = static_cast<size_t>(word.data() + word.size() - text.data());
      std::vector<Argument> rest = parse(text.substr(std::min(behind + 1, text.size())));
      if (rest.empty() || !rest[0].token.empty()) {
        read.push_back(pure_token(word));
        std::ranges::move(rest, std::back_inserter(read));
      } else {
        read.push_back(as_one(std::move(rest)));
        read.back().token = word;
      }
      return read;
    } else {
      read.push_back({.name = std::string(word), .type = type_of(word)});
    }
  }
  return read;
}

}  // namespace

std::vector<Argument> arguments_of(const Command& command) {
  if (command.is_container()) return {};
  return parse(command.syntax);
}

}  // namespace ram::resp
