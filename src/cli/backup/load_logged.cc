#include "cli/backup/load_logged.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>

#include "base/ascii.h"
#include "resp/data/expiry_args.h"
#include "resp/data/streams.h"
#include "resp/protocol/numbers.h"
#include "resp/rdb/key_commands.h"

namespace ram::cli {
namespace {
namespace logged {

using resp::Words;
using Command = std::vector<std::string>;

constexpr std::string_view kAcked = "deletion of stream entries with ACKED (the entries stay)";
constexpr std::string_view kDelRef =
    "deletion of stream entries with DELREF (they stay pending in their groups)";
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

// The words from `from` on: a list "FIELDS n ..." or "IDS n ...", with options on either side. Of
// several lists, the last one counts. `items` is empty if there is no valid list.
struct Listed {
  std::vector<std::string_view> options;
  Words items;

  Listed(Words words, size_t from, std::string_view keyword, size_t item_words = 1) {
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
  bool has(std::string_view option) const {
    return std::ranges::any_of(options,
                               [option](std::string_view word) { return is_word(word, option); });
  }
};

// HSETEX key [options] FIELDS n field value ... [options]
std::optional<Translation> set_fields(Words words) {
  const Listed listed(words, 2, "FIELDS", 2);
  if (listed.items.empty()) return std::nullopt;
  const auto is_unit = [](std::string_view word) { return resp::unit_of(word).has_value(); };
  return Translation{.commands = {join({"HSET", words[1]}, listed.items)},
                     .left_out = std::ranges::any_of(listed.options, is_unit) ? kFieldTtl : "",
                     .left_out_count = listed.items.size() / 2};
}

// HPEXPIREAT key time [condition] FIELDS n field ...
std::optional<Translation> expire_fields(Words words, int64_t final_ms) {
  const Listed listed(words, 3, "FIELDS");
  if (listed.items.empty()) return std::nullopt;
  if (resp::parse_u64(words[2]).value_or(UINT64_MAX) < static_cast<uint64_t>(final_ms)) {
    return Translation{.commands = {join({"HDEL", words[1]}, listed.items)}};
  }
  return Translation{.commands = {}, .left_out = kFieldTtl, .left_out_count = listed.items.size()};
}

// XDELEX key [policy] IDS n id ...; XACKDEL key group [policy] IDS n id ...
std::optional<Translation> delete_entries(Words words, bool acknowledges) {
  const Listed listed(words, acknowledges ? 3 : 2, "IDS");
  if (listed.items.empty()) return std::nullopt;
  Translation translation;
  if (listed.has("ACKED")) {
    translation.left_out = kAcked;
  } else {
    translation.commands.push_back(join({"XDEL", words[1]}, listed.items));
    if (listed.has("DELREF")) translation.left_out = kDelRef;
    // A single id was pending, or the server would not have logged the command.
    if (acknowledges && listed.items.size() > 1) translation.if_pending_in = words[2];
  }
  if (acknowledges) {
    translation.commands.push_back(join({"XACK", words[1], words[2]}, listed.items));
  }
  return translation;
}

// XADD and XTRIM, whose options follow the key in any order.
std::optional<Translation> add_or_trim(Words words) {
  Command command = {std::string(words[0]), std::string(words[1])};
  Command trimming;
  Words limit;
  std::string_view left_out;
  bool has_producer = false;
  bool differs = false;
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
    } else if (is_word(option, "NOMKSTREAM")) {
      command.emplace_back(option);
    } else if (is_any(option, {"KEEPREF", "DELREF", "ACKED"})) {
      differs = true;
      if (!is_word(option, "KEEPREF")) left_out = is_word(option, "ACKED") ? kAcked : kDelRef;
    } else if (is_any(option, {"IDMP", "IDMPAUTO"}) && rest > 3) {
      differs = true;
      size = is_word(option, "IDMP") ? 3 : 2;
      has_producer = true;
    } else {
      break;
    }
  }
  if (has_producer && at < words.size() && words[at] == "*") {
    return Translation{.commands = {}, .left_out = kDuplicate};
  }
  // A server logs approximate trimming as exact, with a LIMIT that only its own replay accepts.
  const bool drops_limit = !limit.empty() && trimming.size() == 3 && trimming[1] == "=";
  if (!differs && !drops_limit) return std::nullopt;
  if (!drops_limit) trimming.insert(trimming.end(), limit.begin(), limit.end());
  if (trimming.empty()) left_out = {};
  if (left_out.empty() && has_producer) left_out = resp::rdb::kProducerId;
  if (left_out != kAcked) command.insert(command.end(), trimming.begin(), trimming.end());
  for (const std::string_view word : words.subspan(at)) command.emplace_back(word);
  Translation translation{.commands = {}, .left_out = left_out};
  if (command.size() > 2) translation.commands.push_back(std::move(command));
  return translation;
}

// Redis accepts more elements in one command than fit into a transaction. Only commands that may
// run twice are split, because a resumed load repeats the parts.
std::optional<Translation> split_elements(Words words) {
  constexpr size_t kPartWords = 8'000;  // even, so that pairs stay together
  if (words.size() <= 2 * kPartWords) return std::nullopt;
  const bool has_pairs = is_any(words[0], {"HSET", "HMSET", "ZADD"});
  if (!has_pairs && !is_any(words[0], {"SADD", "SREM", "HDEL", "ZREM"})) return std::nullopt;
  size_t first = 2;
  while (is_word(words[0], "ZADD") && first < kPartWords &&
         is_any(words[first], {"NX", "XX", "GT", "LT", "CH"})) {
    ++first;
  }
  if (has_pairs && (words.size() - first) % 2 != 0) return std::nullopt;
  Translation translation;
  for (size_t at = first; at < words.size(); at += kPartWords) {
    Command& part = translation.commands.emplace_back(join({}, words.first(first)));
    const Words elements = words.subspan(at, std::min(kPartWords, words.size() - at));
    part.insert(part.end(), elements.begin(), elements.end());
  }
  return translation;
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

// Redis 7.0 and ram 0.3 let XSETID go below the id of a deleted entry. Version 0.3 lacks FORCE, so
// it is left out where a snapshot has a stream that does not need it.
Command set_last_id(Words words, bool is_snapshot) {
  Command command = with_capped_counter(words, 3, "ENTRIESADDED");
  const bool is_consistent = words.size() == 7 && is_word(words[5], "MAXDELETEDID") &&
                             resp::parse_stream_id(words[6]) <= resp::parse_stream_id(words[2]);
  if (!is_snapshot || !is_consistent) command.emplace_back("FORCE");
  return command;
}

std::optional<Translation> if_changed(Words words, Command command) {
  if (std::ranges::equal(words, command)) return std::nullopt;
  return Translation{.commands = {std::move(command)}};
}

}  // namespace logged
}  // namespace

std::optional<Translation> translate_logged(resp::Words words, int64_t final_ms) {
  if (words.size() < 2) return std::nullopt;
  const auto is = [&words](std::string_view name) { return is_word(words[0], name); };
  if (is("HSETEX")) return logged::set_fields(words);
  if (is("HPEXPIREAT")) return logged::expire_fields(words, final_ms);
  if (is("XADD") || is("XTRIM")) return logged::add_or_trim(words);
  if (is("XDELEX") || is("XACKDEL")) return logged::delete_entries(words, is("XACKDEL"));
  if (is("XSETID")) return logged::if_changed(words, logged::set_last_id(words, final_ms != 0));
  if (is("XGROUP") || is("XCLAIM")) {
    const std::string_view option = is("XGROUP") ? "ENTRIESREAD" : "RETRYCOUNT";
    return logged::if_changed(words, logged::with_capped_counter(words, 5, option));
  }
  if (is("RESTORE-ASKING")) {
    return Translation{.commands = {logged::join({"RESTORE"}, words.subspan(1))}};
  }
  if (is("FUNCTION") && is_word(words[1], "LOAD") && words.size() == 3) {
    // It is no part of a transaction, so a resumed load may send it again.
    return Translation{.commands = {logged::join({"FUNCTION", "LOAD", "REPLACE"}, words.last(1))}};
  }
  if (is("XIDMPRECORD")) return Translation{.commands = {}, .left_out = resp::rdb::kProducerId};
  // These change no data that is loaded: TTLs of fields, the cached count of a HyperLogLog, the
  // limits of XADD IDMP, and the script cache of Redis 6.2.
  if (is("HPERSIST") || is("PFCOUNT") || is("XCFGSET") || is("SCRIPT")) return Translation();
  return logged::split_elements(words);
}

}  // namespace ram::cli
