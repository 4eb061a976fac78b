#include "cli/load/load_feed.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/load_table.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "cli/common/wall_clock.h"
#include "cli/load/load_logged.h"
#include "cli/load/load_rules.h"
#include "cli/load/load_shards.h"
#include "cli/load/load_split.h"
#include "cli/load/load_tables.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/command_table.h"

namespace ram::cli {
namespace {

bool is_aside(std::string_view name) {
  for (const std::string_view aside :
       {"SELECT", "MULTI", "EXEC", "DISCARD", "ECHO", "PING", "FLUSHALL", "FLUSHDB", "REPLCONF"}) {
    if (is_word(name, aside)) return true;
  }
  return false;
}

// Whether a command may have an effect that outlasts a flush of the selected table.
bool outlasts_its_table(const FileCommand& command, const TableHistory& tables) {
  const auto is = [&command](std::string_view name) { return is_word(command.words[0], name); };
  if (is("ACL") || is("USER") || is("FUNCTION")) return true;
  // A script can select any table.
  return (is("EVAL") || is("EVALSHA") || is("FCALL")) && command.number > tables.last_flush_all();
}

bool is_past_deadline(std::string_view time) {
  return resp::parse_i64(time).value_or(INT64_MAX) <= wall_ms();
}

// The line and the key of a typed command, or the key of a value in an RDB file. No other argument
// is shown: it may be a password.
std::string origin_of(const FileCommand& command) {
  if (command.fault == SourceCommand::Fault::kLeftOut && command.words.size() == 3) {
    return "database " + printable(command.table) + ", key '" +
           printable(command.words[2].substr(0, 200)) + "'";
  }
  if (command.line == 0) return "";
  std::string origin = "line " + std::to_string(command.line);
  const resp::Command* const known = resp::find_command(command.words);
  if (known != nullptr && known->keys.first == 1 && command.words.size() > 1) {
    origin.append(", key ").append(command.words[1].substr(0, 64));
  }
  for (const std::string_view word : command.words) {
    const std::string_view invisible = invisible_character(word.substr(0, 256));
    if (!invisible.empty()) return origin.append(" (the line has ").append(invisible).append(")");
  }
  return origin;
}

}  // namespace

bool changes_whole_tables(resp::Words words) {
  return is_word(words[0], "FLUSHALL") || is_word(words[0], "FLUSHDB") || is_swap(words);
}

Feed::Feed(LoadSink& sink, Options options)
    : sink_(sink),
      options_(options),
      is_snapshot_(options.survey != nullptr && !options.survey->source.has_log),
      deadlines_(sink) {}

Status Feed::take(FileCommand command, bool in_dump) {
  if (options_.survey == nullptr) return translate(command, in_dump);
  const TableHistory& tables = options_.survey->tables;
  if (changes_whole_tables(command.words)) return flush_temporary_tables(command.number);
  const auto table = tables.destination(command.table, command.number);
  if (!table) return outlasts_its_table(command, tables) ? translate(command, in_dump) : Status();
  command.table = *table;
  const size_t other = second_table(command.words);
  if (other == 0) return translate(command, in_dump);
  const auto other_table = tables.destination(command.words[other], command.number);
  if (!other_table) return {};  // a copy that is flushed later
  std::vector<std::string_view> words(command.words.begin(), command.words.end());
  words[other] = *other_table;
  command.words = words;
  return translate(command, in_dump);
}

Status Feed::translate(const FileCommand& command, bool in_dump) {
  // Typed text is no log: its conditions may fail.
  if (command.line != 0 || command.fault != SourceCommand::Fault::kNone) {
    return send(command, in_dump, command.number + 1);
  }
  if (!has_repeatable_parts(command.words))
    return send_logged(command, in_dump, command.number + 1);
  size_t parts = 0;
  (void)split_command(command.words, [&parts](resp::Words) {
    ++parts;
    return Status();
  });
  return split_command(command.words, [&](resp::Words words) {
    FileCommand part = command;
    part.words = words;
    return send_logged(part, in_dump, command.number + (--parts == 0 ? 1 : 0));
  });
}

Status Feed::send_logged(FileCommand command, bool in_dump, uint64_t next) {
  const std::optional<Translation> translation = translate_logged(command.words);
  if (!translation) return send(command, in_dump, next);
  const std::vector<std::string_view> words(translation->command.begin(),
                                            translation->command.end());
  if (!translation->left_out.empty() && command.number >= options_.from) {
    sink_.leave_out(std::string(translation->left_out), 1,
                    std::to_string(words.empty() ? next : command.number), "");
  }
  command.words = words;
  return words.empty() ? Status() : send(command, in_dump, next);
}

Status Feed::send(const FileCommand& command, bool in_dump, uint64_t next) {
  std::vector<std::string_view> translated;
  resp::Words words = translate_acl_line(command.words, translated);
  if (is_aside(words[0]) && command.fault != SourceCommand::Fault::kLeftOut) return {};
  if (in_dump && command.table == kFollowTable) return {};  // a dump of version 0.4 has it
  std::string why = why_not_loadable(InputKind::kFile, command.table, words, command.fault);
  std::vector<std::string_view> reduced;
  if (why.empty() && options_.slots != kAllSlots) {
    const Share share = share_of(options_.slots, words, reduced);
    if (share == Share::kOther) return {};
    if (share == Share::kAcrossShards)
      why = to_upper(words[0]) + " (its keys are in several shards)";
  }
  // Also of skipped commands, which an earlier run sent. A dump or a snapshot sets each TTL last.
  if (why.empty() && !in_dump && !is_snapshot_) words = deadlines_.postpone(command.table, words);
  if (command.number < options_.first) return {};
  if (is_user(words) && !options_.takes_users) {
    ++skipped_users_;
    return {};
  }
  if (why.empty() && options_.last_users != nullptr && options_.last_users->has(words)) {
    options_.last_users->keep(words);
    return {};
  }
  if (command.number < options_.from) return {};
  if (why.empty() && (in_dump || is_snapshot_)) count_keys(words);
  if (why.empty())
    return sink_.write(command.table, words, std::to_string(next), origin_of(command));
  sink_.leave_out(why, 1, std::to_string(next), origin_of(command));
  return {};
}

void Feed::count_keys(resp::Words words) {
  constexpr int64_t kWordsBeforeFields = 5;
  if (begins_key(words)) {
    ++keys_;
    if (has_expired_) ++expired_keys_;
    has_expired_ = words.size() == 5 && words[3] == "PXAT" && is_past_deadline(words[4]);
    live_fields_ = 0;
  } else if (words[0] == "PEXPIREAT") {
    has_expired_ |= is_past_deadline(words[2]);
  } else if (words[0] == "HSET") {
    live_fields_ += std::ssize(words) / 2 - 1;
    has_expired_ = false;
  } else if (words[0] == "HPEXPIREAT" && is_past_deadline(words[2])) {
    live_fields_ -= std::ssize(words) - kWordsBeforeFields;
    has_expired_ = live_fields_ == 0;  // a hash goes with its last field
  }
}

Status Feed::flush_temporary_tables(uint64_t number) {
  if (number < options_.from) return {};
  const std::array<std::string_view, 1> flush = {"FLUSHDB"};
  for (const std::string_view table : options_.survey->tables.flushed_by(number)) {
    if (Status written = sink_.amend(table, flush); !written.ok()) return written;
  }
  return {};
}

}  // namespace ram::cli
