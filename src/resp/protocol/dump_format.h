// The bytes of a dump: Redis commands, each an array of bulks (docs/formats/dump.md). Its first
// says what it is, its last that it is whole; both are ECHOs, which change nothing wherever they
// are run.
//
// Pure functions.
#pragma once

#include <charconv>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace ram::resp {

inline constexpr uint64_t kDumpVersion = 1;
inline constexpr std::string_view kDumpHead = "ram dump ";
inline constexpr std::string_view kDumpHeadTime = " of ";
// The word of an ECHO that follows the head if the cluster has users and the dump leaves them out.
inline constexpr std::string_view kDumpWithoutUsers = "ram dump without users";
inline constexpr std::string_view kDumpTail = "ram dump whole, keys: ";

template <class Words>
void append_command(std::string& out, const Words& words) {
  out += "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string_view word : words) {
    char line[24] = {'$'};
    char* end = std::to_chars(line + 1, line + sizeof line - 2, word.size()).ptr;
    *end++ = '\r';
    *end++ = '\n';
    out.append(line, static_cast<size_t>(end - line));
    out.append(word);
    out.append("\r\n", 2);
  }
}
inline void append_command(std::string& out, std::initializer_list<std::string_view> words) {
  append_command<std::initializer_list<std::string_view>>(out, words);
}

// Which format, and the moment that it is of: a UTC time whose order is that of its characters.
struct DumpHead {
  uint64_t version = 0;
  std::string_view time;
};
// Nothing: `word`, of an ECHO, is no head of a dump.
inline std::optional<DumpHead> parse_dump_head(std::string_view word) {
  if (!word.starts_with(kDumpHead)) return std::nullopt;
  word.remove_prefix(kDumpHead.size());
  DumpHead head;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), head.version);
  word.remove_prefix(static_cast<size_t>(end - word.data()));
  if (error != std::errc() || !word.starts_with(kDumpHeadTime)) return std::nullopt;
  head.time = word.substr(kDumpHeadTime.size());
  return head;
}

// How many keys a whole dump has. Nothing: `word`, of an ECHO, is no tail of one.
inline std::optional<uint64_t> parse_dump_tail(std::string_view word) {
  if (!word.starts_with(kDumpTail)) return std::nullopt;
  word.remove_prefix(kDumpTail.size());
  uint64_t keys = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), keys);
  if (error != std::errc() || end != word.data() + word.size()) return std::nullopt;
  return keys;
}

// True if Redis, too, has a table of this name (SELECT), as it comes configured. Keys of others are
// written behind RAM.IN, which Redis refuses one by one: SELECT it would refuse once, and put them
// into the table before.
constexpr bool is_redis_table(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if (name.size() == 1) return is_digit(name[0]);
  return name.size() == 2 && name[0] == '1' && name[1] >= '0' && name[1] <= '5';
}

}  // namespace ram::resp
