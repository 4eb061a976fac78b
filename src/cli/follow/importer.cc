#include "cli/follow/importer.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/load/load_logged.h"
#include "cli/load/load_rules.h"
#include "cli/load/load_split.h"
#include "cli/load/load_tables.h"
#include "resp/protocol/numbers.h"
#include "resp/rdb/key_commands.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/registry/missing_commands.h"

namespace ram::cli {
namespace {

bool changes_no_data(std::string_view name) {
  constexpr std::array<std::string_view, 6> kNames = {"MULTI",    "EXEC",    "PING",
                                                      "REPLCONF", "PUBLISH", "SPUBLISH"};
  return std::ranges::any_of(kNames, [name](std::string_view one) { return is_word(name, one); });
}

Status check_database(std::string_view name) {
  if (name == std::to_string(resp::parse_u64(name).value_or(0))) return {};
  return Status::invalid("the source names the database '" + printable(name.substr(0, 64)) + "'");
}

// The condition of an MSETNX or MSETEX has held on the source. In ram it could fail, for a part of
// the command or for a damaged key.
resp::Words without_condition(resp::Words words, std::vector<std::string_view>& storage) {
  const bool has_options = is_word(words[0], "MSETEX") && words.size() > 1;
  if (!has_options && !is_word(words[0], "MSETNX")) return words;
  storage.assign(words.begin(), words.end());
  if (!has_options) storage[0] = "MSET";
  const uint64_t keys = has_options ? resp::parse_u64(words[1]).value_or(UINT64_MAX) : UINT64_MAX;
  if (keys < words.size() / 2) {
    const auto is_condition = [](auto word) { return is_word(word, "NX") || is_word(word, "XX"); };
    const auto options = storage.begin() + static_cast<ptrdiff_t>(2 + 2 * keys);
    storage.erase(std::remove_if(options, storage.end(), is_condition), storage.end());
  }
  return storage;
}

// Whether a command that ram lacks is one of a module, an array or a vector set. Its first argument
// is then a key of such a type.
bool edits_foreign_type(const std::string& name) {
  if (name.starts_with("FT.") || resp::find_missing(name) == nullptr) return false;
  return name.find('.') != std::string::npos || name.starts_with("AR") || name.starts_with('V');
}

}  // namespace

Status Importer::begin() {
  return begin_tables(/*flushes=*/false);
}

Status Importer::begin_tables(bool flushes) {
  // The position's table is in import mode too, so that nothing evicts or flushes it.
  std::vector<std::string_view> words = {"RAM.IMPORT", "BEGIN", kImportPositions};
  words.insert(words.end(), position_.tables.begin(), position_.tables.end());
  std::vector<LoadTarget::TableCommand> commands = {{kImportPositions, {"DEL", target_.key()}},
                                                    {kImportPositions, words}};
  for (const std::string& table : position_.tables) {
    if (flushes) commands.push_back({table, {"FLUSHDB"}});
  }
  return target_.transact(commands, position_.encode());
}

Status Importer::begin_snapshot() {
  target_.start_over();
  position_.id.clear();
  position_.offset = position_.writes = writes_ = 0;
  position_.database = selected_ = "0";
  in_multi_ = false;
  return begin_tables(/*flushes=*/true);
}

Status Importer::take_from_snapshot(const SourceCommand& command) {
  if (Status taken = take(command); !taken.ok()) return taken;
  position_.writes = writes_ = 0;
  return target_.end_group(lazy_position());
}

Status Importer::see_replicas(const std::vector<std::string>& listed) {
  const auto is_seen = [this](const auto& one) { return position_.seen_replicas.contains(one); };
  if (std::ranges::all_of(listed, is_seen)) return {};
  position_.see_replicas(listed);
  return is_in_transaction() ? Status() : target_.end_group(lazy_position());
}

Status Importer::begin_stream(std::string id, std::string run_id, uint64_t offset) {
  position_.id = std::move(id);
  position_.run_id = std::move(run_id);
  position_.offset = offset;
  selected_ = position_.database;
  in_multi_ = false;
  writes_ = 0;
  return is_in_transaction() ? Status() : target_.end_group(lazy_position());
}

Status Importer::take_from_stream(const SourceCommand& command, uint64_t offset) {
  if (is_word(command.words[0], "SWAPDB")) return begin_snapshot();
  if (is_word(command.words[0], "MULTI")) in_multi_ = true;
  if (is_word(command.words[0], "EXEC")) in_multi_ = false;
  if (Status taken = take(command); !taken.ok() || in_multi_) return taken;
  position_.offset = offset;
  position_.database = selected_;
  position_.writes = writes_ = 0;
  return target_.end_group(lazy_position());
}

Status Importer::take(const SourceCommand& command) {
  const resp::Words words = command.words;
  if (changes_no_data(words[0])) return {};
  if (command.fault == SourceCommand::Fault::kLeftOut && words.size() == 3) {
    return lose_key(words[2],
                    {.why = std::string(words[1]), .is_foreign = words[1] != resp::rdb::kTooLarge});
  }
  if (command.fault != SourceCommand::Fault::kNone) {
    return refuse(words, why_not_loadable(InputKind::kStream, selected_, words, command.fault));
  }
  if (is_word(words[0], "SELECT")) {
    selected_ = words.back();
    return check_database(selected_);
  }
  if (is_word(words[0], "FLUSHALL") || is_word(words[0], "FLUSHDB")) {
    return flush_tables(is_word(words[0], "FLUSHALL"));
  }
  if (words.size() >= 3 && is_word(words[0], "FUNCTION") && is_word(words[1], "RESTORE") &&
      !is_word(words.back(), "FLUSH")) {
    // It is no part of a batch, so it may be sent twice.
    return write(std::array<std::string_view, 4>{words[0], words[1], words[2], "REPLACE"});
  }
  std::vector<std::string_view> storage;
  return split_command(without_condition(words, storage),
                       [this](resp::Words part) { return take_part(part); });
}

Status Importer::take_part(resp::Words words) {
  const std::optional<Translation> translation = translate_logged(words);
  std::vector<std::string_view> translated;
  if (translation) {
    if (!translation->left_out.empty()) leave_out(std::string(translation->left_out));
    if (translation->command.empty()) return {};
    translated.assign(translation->command.begin(), translation->command.end());
    words = translated;
  }
  return is_word(words[0], "RESTORE") && words.size() > 3 ? restore(words) : write(words);
}

// The payload is read here, as a snapshot is. So it may be larger than a value.
Status Importer::restore(resp::Words words) {
  Status taken;
  const Status read = visit_payload(
      words[3], words[1], [&](const SourceCommand& command) { return taken = take(command); });
  if (!taken.ok()) return taken;
  if (!read.ok()) return lose_key(words[1], {.why = "RESTORE: " + read.message()});
  if (words[2] == "0") return {};
  const bool is_absolute =
      std::ranges::any_of(words.subspan(4), [](auto word) { return is_word(word, "ABSTTL"); });
  return write(
      std::array<std::string_view, 3>{is_absolute ? "PEXPIREAT" : "PEXPIRE", words[1], words[2]});
}

// It counts as one write, because a resumed migration may know more tables. The parts keep the
// position before it, and do no harm if they run twice.
Status Importer::flush_tables(bool all) {
  if (!is_new()) return {};
  for (const std::string& table : position_.tables) {
    if (!all && table != selected_) continue;
    Status flushed = target_.amend(table, std::array<std::string_view, 1>{"FLUSHDB"});
    if (!flushed.ok()) return flushed;
  }
  return {};
}

Status Importer::write(resp::Words words) {
  const std::string why =
      why_not_loadable(InputKind::kStream, selected_, words, SourceCommand::Fault::kNone);
  if (!why.empty()) return refuse(words, why);
  bool is_own = true;
  if (slots_ != kAllSlots) {
    resp::for_each_named_key(*resp::find_command(words), words,
                             [&](std::string_view key, auto) { is_own &= slots_.has_key(key); });
  }
  if (is_own) return enqueue(words, std::nullopt);
  return Status::invalid(
      "the source has sent a key outside its slots, as it does when it is resharded");
}

Status Importer::refuse(resp::Words words, const std::string& why) {
  if (const resp::Command* const command = resp::find_command(words)) {
    if (command->has(resp::kWrite) && command->keys.any() && !command->name.starts_with("ram.")) {
      std::vector<std::string_view> cut(words.begin(), words.end());
      for (std::string_view& word : cut) {
        if (word.size() > kValueBytesMax) word = word.substr(0, kKeyBytesMax + 1);
      }
      return enqueue(cut, Refusal{.why = why});
    }
    leave_out(why);
    return {};
  }
  // Only the source knows the keys of this command. They usually come first.
  const std::string name = to_upper(words[0].substr(0, 64));
  const bool is_of_module = name.find('.') != std::string::npos;
  const bool is_foreign = edits_foreign_type(name);
  size_t keys = is_of_module || is_foreign ? 1 : 2;
  if (name.starts_with("FT.") || name.starts_with("_FT.")) keys = 0;  // it names an index
  if (words.size() == 1 || (!is_foreign && name != "LMOVEM")) leave_out(why);
  for (const std::string_view key : words.subspan(1, std::min(keys, words.size() - 1))) {
    Status lost = lose_key(key, {.why = why, .is_foreign = is_foreign || is_of_module});
    if (!lost.ok()) return lost;
  }
  return {};
}

Status Importer::lose_key(std::string_view key, Refusal refusal) {
  if (!slots_.has_key(key)) return {};  // an argument of an unknown command that is no key
  return enqueue(std::array<std::string_view, 3>{"SET", key, ""}, std::move(refusal));
}

Status Importer::enqueue(resp::Words words, std::optional<Refusal> refusal) {
  if (!is_word(words[0], "FUNCTION")) {
    Status usable = use_table(selected_);
    const size_t other = second_table(words);
    if (usable.ok() && other != 0) usable = use_table(words[other]);
    if (!usable.ok()) return usable;
  }
  return is_new() ? target_.import_write(selected_, words, lazy_position(), std::move(refusal))
                  : Status();
}

Status Importer::use_table(std::string_view table) {
  if (position_.tables.contains(std::string(table))) return {};
  if (Status valid = check_database(table); !valid.ok()) return valid;
  position_.tables.emplace(table);
  // This goes ahead of the waiting writes, which may end within a transaction of the source.
  return target_.transact({{kImportPositions, {"RAM.IMPORT", "BEGIN", table}}}, target_.position());
}

void Importer::leave_out(const std::string& what) {
  if (is_new()) target_.import_loss(what, lazy_position());
}

LoadTarget::LazyPosition Importer::lazy_position() const {
  return [this, id = position_.id, offset = position_.offset, database = position_.database,
          writes = position_.writes] {
    ImportPosition then = position_;
    then.id = id;
    then.offset = offset;
    then.database = database;
    then.writes = writes;
    return then.encode();
  };
}

bool Importer::is_new() {
  if (++writes_ <= position_.writes) return false;
  position_.writes = writes_;
  return true;
}

Status Importer::set_state(MigrationState state, std::vector<Fence> fences) {
  if (Status flushed = target_.flush(); !flushed.ok()) return flushed;
  ImportPosition next = position_;
  next.state = state;
  next.fences = std::move(fences);
  std::vector<LoadTarget::TableCommand> commands;
  if (state == MigrationState::kDone) commands.push_back({kImportPositions, {"RAM.IMPORT", "END"}});
  Status stored = target_.transact(commands, next.encode());
  if (stored.ok()) position_ = std::move(next);
  return stored;
}

}  // namespace ram::cli
