#include "cli/load/load_logged.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <utility>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/rdb/key_commands.h"
#include "resp/rdb/payload.h"
#include "resp/rdb/rdb_format.h"
#include "resp/rdb/rdb_input.h"

namespace ram::cli {
namespace {
namespace logged {

using resp::Words;
using Command = std::vector<std::string>;

constexpr std::string_view kDuplicate =
    "XADD IDMP with the id * (that is how a server logs a duplicate, so no entry is added)";

bool is_any(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [word](std::string_view name) { return is_word(word, name); });
}

Command join(std::initializer_list<std::string_view> head, Words rest) {
  Command command(head.begin(), head.end());
  command.insert(command.end(), rest.begin(), rest.end());
  return command;
}

// The words from `from` on: a list "FIELDS n ...", with options on either side. Of
// several lists, the last one counts. `items` is empty if there is no valid list.
struct Listed {
  std::vector<std::string_view> options;
  Words items;

  Listed(Words words, size_t from, std::string_view keyword, size_t item_words) {
    for (size_t at = from; at < words.size(); ++at) {
      if (!is_word(words[at], keyword) || at + 1 == words.size()) {
        options.push_back(words[at]);
        continue;
      }
      const uint64_t count = resp::parse_u64(words[++at]).value_or(0);
      const Words rest = words.subspan(at + 1);
      items = count <= rest.size() / item_words ? rest.first(count * item_words) : Words();
      if (items.empty()) return;
      at += items.size();
    }
  }
};

std::optional<Translation> set_fields(Words words) {
  Listed listed(words, 2, "FIELDS", 2);
  const size_t conditions = std::erase_if(listed.options, [](std::string_view option) {
    return is_any(option, {"NX", "XX", "FNX", "FXX"});
  });
  if (conditions == 0 || listed.items.empty()) return std::nullopt;
  Command command = join({words[0], words[1]}, listed.options);
  command.insert(command.end(), {"FIELDS", std::to_string(listed.items.size() / 2)});
  command.insert(command.end(), listed.items.begin(), listed.items.end());
  return Translation{.command = std::move(command)};
}

// A pop with a count becomes a trim, which has no reply that could exceed a limit.
std::optional<Translation> trim_for_pop(Words words) {
  const int64_t count = words.size() == 3 ? resp::parse_i64(words[2]).value_or(0) : 0;
  if (count <= 0) return std::nullopt;
  const auto trim = [&words](std::string_view name, int64_t start, int64_t stop) {
    return Translation{.command =
                           join({name, words[1], std::to_string(start), std::to_string(stop)}, {})};
  };
  if (is_word(words[0], "LPOP")) return trim("LTRIM", count, -1);
  if (is_word(words[0], "RPOP")) return trim("LTRIM", 0, -std::min(count, INT64_MAX - 1) - 1);
  if (is_word(words[0], "ZPOPMIN")) return trim("ZREMRANGEBYRANK", 0, count - 1);
  return trim("ZREMRANGEBYRANK", -count, -1);
}

// Redis 8.10 logs HIMPORT SET as a RESTORE whose checksum is 0.
std::optional<Translation> restore(Words words) {
  constexpr size_t kFooterBytes = 2 + resp::rdb::kChecksumBytes;
  const std::string_view payload = words.size() > 3 ? words[3] : "";
  const bool lacks_checksum =
      payload.size() > kFooterBytes &&
      resp::rdb::little_endian(payload.substr(payload.size() - resp::rdb::kChecksumBytes)) == 0;
  if (!lacks_checksum && is_word(words[0], "RESTORE")) return std::nullopt;
  Command command = join({"RESTORE"}, words.subspan(1));
  if (lacks_checksum) {
    const size_t size = payload.size() - kFooterBytes;
    command[3].resize(size);
    resp::rdb::seal(command[3],
                    static_cast<uint16_t>(resp::rdb::little_endian(payload.substr(size, 2))));
  }
  return Translation{.command = std::move(command)};
}

// XADD and XTRIM, whose options follow the key in any order.
std::optional<Translation> add_or_trim(Words words) {
  Command command = {std::string(words[0]), std::string(words[1])};
  Command trimming;
  Words limit;
  bool has_producer = false;
  size_t at = 2;
  for (size_t size = 1; at < words.size(); at += size) {
    const std::string_view option = words[at];
    const size_t rest = words.size() - at;
    size = 1;
    if (is_word(option, "LIMIT") && rest >= 2) {
      size = 2;
      limit = words.subspan(at, size);
    } else if (is_any(option, {"MAXLEN", "MINID"}) && rest >= 2) {
      size = rest >= 3 && is_any(words[at + 1], {"=", "~"}) ? 3 : 2;
      for (const std::string_view word : words.subspan(at, size)) trimming.emplace_back(word);
    } else if (is_any(option, {"NOMKSTREAM", "KEEPREF", "DELREF", "ACKED"})) {
      command.emplace_back(option);
    } else if (is_any(option, {"IDMP", "IDMPAUTO"}) && rest > 3) {
      size = is_word(option, "IDMP") ? 3 : 2;
      has_producer = true;
    } else {
      break;
    }
  }
  if (has_producer && at < words.size() && words[at] == "*") {
    return Translation{.command = {}, .left_out = kDuplicate};
  }
  // A server logs approximate trimming as exact, with a LIMIT that only its own replay accepts.
  const bool drops_limit = !limit.empty() && trimming.size() == 3 && trimming[1] == "=";
  if (!has_producer && !drops_limit) return std::nullopt;
  if (!drops_limit) trimming.insert(trimming.end(), limit.begin(), limit.end());
  command.insert(command.end(), trimming.begin(), trimming.end());
  for (const std::string_view word : words.subspan(at)) command.emplace_back(word);
  return Translation{.command = std::move(command),
                     .left_out = has_producer ? resp::rdb::kProducerId : ""};
}

// Dumps of version 0.3 can have a stream's counter above INT64_MAX, which no command accepts.
// `option` precedes the counter, and is no earlier word than `from`.
Command with_capped_counter(Words words, size_t from, std::string_view option) {
  Command command = join({}, words);
  for (size_t at = from; at + 1 < words.size(); ++at) {
    if (is_word(words[at], option) && resp::parse_u64(words[at + 1]).value_or(0) > INT64_MAX) {
      command[at + 1] = std::to_string(INT64_MAX);
    }
  }
  return command;
}

// Redis 7.0 and ram 0.3 let XSETID go below the id of a deleted entry, which needs FORCE here.
Command set_last_id(Words words) {
  Command command = with_capped_counter(words, 3, "ENTRIESADDED");
  command.emplace_back("FORCE");
  return command;
}

std::optional<Translation> if_changed(Words words, Command command) {
  if (std::ranges::equal(words, command)) return std::nullopt;
  return Translation{.command = std::move(command)};
}

}  // namespace logged
}  // namespace

std::optional<Translation> translate_logged(resp::Words words) {
  if (words.size() < 2) return std::nullopt;
  const auto is = [&words](std::string_view name) { return is_word(words[0], name); };
  if (is("HSETEX")) return logged::set_fields(words);
  if (is("LPOP") || is("RPOP") || is("ZPOPMIN") || is("ZPOPMAX"))
    return logged::trim_for_pop(words);
  if (is("XADD") || is("XTRIM")) return logged::add_or_trim(words);
  if (is("XSETID")) return Translation{.command = logged::set_last_id(words)};
  if (is("XGROUP") || is("XCLAIM")) {
    const std::string_view option = is("XGROUP") ? "ENTRIESREAD" : "RETRYCOUNT";
    return logged::if_changed(words, logged::with_capped_counter(words, 5, option));
  }
  if (is("RESTORE") || is("RESTORE-ASKING")) return logged::restore(words);
  if (is("FUNCTION") && is_word(words[1], "LOAD") && words.size() == 3) {
    // It is no part of a transaction, so a resumed load may send it again.
    return Translation{.command = logged::join({"FUNCTION", "LOAD", "REPLACE"}, words.last(1))};
  }
  if (is("XIDMPRECORD")) return Translation{.command = {}, .left_out = resp::rdb::kProducerId};
  // These change no data that is loaded: the cached count of a HyperLogLog, the
  // limits of XADD IDMP, and the script cache of Redis 6.2.
  if (is("PFCOUNT") || is("XCFGSET") || is("SCRIPT")) return Translation();
  return std::nullopt;
}

}  // namespace ram::cli
