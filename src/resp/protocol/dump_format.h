// The format of a dump: Redis commands, each an array of bulk strings (docs/formats/dump.md). The
// first command identifies the dump, and the last shows that it is complete. Both are ECHOs, so
// they change nothing on any server.
//
// Pure functions.
#pragma once

#include <charconv>
#include <cstdint>
#include <ctime>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace ram::resp {

// The latest version. A dump gets the lowest version from 3 on that can hold its data.
inline constexpr uint64_t kDumpVersion = 5;
inline constexpr uint64_t kDumpVersionOfBags = 5;
inline constexpr uint64_t kDumpVersionOfShards = 4;
inline constexpr uint64_t kFirstDumpVersionWithChecksum = 3;
inline constexpr std::string_view kDumpHead = "ram dump ";
inline constexpr std::string_view kDumpHeadTime = " of ";
// The word of an ECHO that follows the head if the cluster has users and the dump leaves them out.
inline constexpr std::string_view kDumpWithoutUsers = "ram dump without users";
inline constexpr std::string_view kDumpShard = "ram dump of shard ";
// The words of ECHOs that earlier versions skip: "REVISION", and "KIND NAME TEXT".
inline constexpr std::string_view kDumpRevision = "ram dump at revision ";
inline constexpr std::string_view kDumpSets = "ram dump sets ";
inline constexpr std::string_view kDumpTail = "ram dump whole, keys: ";
inline constexpr std::string_view kDumpTailCommands = ", commands: ";
inline constexpr std::string_view kDumpTailChecksum = ", crc64: ";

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

// The format version, and the time of the snapshot in UTC. The times sort correctly as text.
struct DumpHead {
  uint64_t version = 0;
  std::string_view time;
};
// Returns nullopt if `word`, the argument of an ECHO, is not the head of a dump.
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

// 0 if `word`, the argument of an ECHO, names no revision.
inline uint64_t parse_dump_revision(std::string_view word) {
  uint64_t revision = 0;
  if (word.starts_with(kDumpRevision)) {
    std::from_chars(word.data() + kDumpRevision.size(), word.data() + word.size(), revision);
  }
  return revision;
}

struct DumpTail {
  uint64_t keys = 0;
  std::optional<uint64_t> commands;  // before the tail; from version 2 on
  std::optional<uint64_t> checksum;  // of the bytes before the tail; from version 3 on
};
inline std::string dump_tail_text(const DumpTail& tail) {
  std::string text = std::string(kDumpTail) + std::to_string(tail.keys);
  if (tail.commands) text.append(kDumpTailCommands).append(std::to_string(*tail.commands));
  if (tail.checksum) text.append(kDumpTailChecksum).append(std::to_string(*tail.checksum));
  return text;
}
// Empty if `word`, the argument of an ECHO, is not the tail of a dump.
inline std::optional<DumpTail> parse_dump_tail(std::string_view word) {
  const auto take_number = [&word](std::string_view label) -> std::optional<uint64_t> {
    if (!word.starts_with(label)) return std::nullopt;
    uint64_t number = 0;
    const auto [end, error] =
        std::from_chars(word.data() + label.size(), word.data() + word.size(), number);
    if (error != std::errc()) return std::nullopt;
    word.remove_prefix(static_cast<size_t>(end - word.data()));
    return number;
  };
  const std::optional<uint64_t> keys = take_number(kDumpTail);
  const std::optional<uint64_t> commands = take_number(kDumpTailCommands);
  const std::optional<uint64_t> checksum = take_number(kDumpTailChecksum);
  if (!keys || !word.empty()) return std::nullopt;
  return DumpTail{.keys = *keys, .commands = commands, .checksum = checksum};
}

// The time in a dump's head, for `ms` since 1970.
inline std::string dump_time(int64_t ms) {
  const std::time_t seconds = ms / 1'000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  char text[40];
  const size_t size = std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
  const std::string fraction = std::to_string(1'000 + ms % 1'000);
  return std::string(text, size) + "." + fraction.substr(1) + "Z";
}

// Whether Redis, with its default configuration, has a database of this name. Keys of other tables
// are written with RAM.IN, so Redis refuses each of them. With SELECT, Redis would refuse only that
// command, and put the keys into the previous database.
constexpr bool is_redis_table(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if (name.size() == 1) return is_digit(name[0]);
  return name.size() == 2 && name[0] == '1' && name[1] >= '0' && name[1] <= '5';
}

}  // namespace ram::resp
