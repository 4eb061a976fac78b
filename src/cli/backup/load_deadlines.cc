#include "cli/backup/load_deadlines.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ascii.h"
#include "base/limits.h"
#include "cli/backup/load_commands.h"
#include "cli/backup/load_tables.h"
#include "cli/common/output.h"
#include "resp/data/expiry_args.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"

namespace ram::cli {
namespace {

// Times below kPostponedMsMax (three million years) get the offset. A relative one also has the
// present added, so a postponed deadline lies less than twice that above the offset.
constexpr int64_t kPostponedMsMax = 100'000'000'000'000'000;
constexpr int64_t kDeadlineOffsetMs = 5 * kPostponedMsMax;
constexpr size_t kDeadlinesAtOnce = 1'000;
constexpr size_t kRecentKeyBytesMax = size_t{1} << 20;
constexpr size_t kSetNodeBytes = 64;

Status apply_deadlines(LoadSink& target, const std::string& table,
                       const std::vector<std::string_view>& keys) {
  const Result<std::vector<int64_t>> deadlines = target.deadlines(table, keys);
  if (!deadlines.ok()) return deadlines.status();
  for (size_t i = 0; i < keys.size(); ++i) {
    const int64_t deadline = (*deadlines)[i] - kDeadlineOffsetMs;
    if (deadline <= 0 || deadline >= 2 * kPostponedMsMax) continue;
    const std::string time = std::to_string(deadline);
    // XX: a client may have replaced the key since its deadline was read.
    const std::array<std::string_view, 4> words = {"PEXPIREAT", keys[i], time, "XX"};
    if (Status written = target.amend(table, words); !written.ok()) return written;
  }
  return target.flush();
}

}  // namespace

resp::Words PostponedDeadlines::postpone(std::string_view table, resp::Words words) {
  const resp::Command& command = *resp::find_command(words);
  const std::optional<resp::TtlArgument> argument = resp::find_ttl(command, words);
  if (!argument) {
    if (!empty()) follow(table, words);
    return words;
  }
  // Zero and less keep their meaning: an error, no TTL, or deletion.
  const int64_t time = resp::parse_i64(words[argument->index]).value_or(0);
  if (time <= 0 || time >= kPostponedMsMax / argument->unit_ms) return words;
  std::vector<std::string_view> storage;
  const resp::Words keys = resp::keys_of(command, words, storage);
  if (!allowed_) {
    allowed_ = target_.may_change_deadline(table, keys.front());
    if (!*allowed_) {
      note("load",
           "keys can expire in the middle of this load, and miss its later commands; to prevent "
           "that, grant this user +pexpiretime +pexpireat");
    }
  }
  if (!*allowed_) return words;
  for (const std::string_view key : keys) add(table, key);
  time_ = std::to_string(time + kDeadlineOffsetMs / argument->unit_ms);
  words_.assign(words.begin(), words.end());
  words_[argument->index] = time_;
  return words_;
}

Status PostponedDeadlines::apply(FunctionRef<Status()> proceed) const {
  if (Status written = target_.flush(); !written.ok()) return written;
  uint64_t offset = 0;
  CommandReader earlier([this, &offset](std::span<char> to) {
    Result<size_t> read = earlier_.read(offset, to);
    offset += read.ok() ? *read : 0;
    return read;
  });
  while (earlier.next() == CommandReader::Next::kCommand) {
    const resp::Words words = earlier.words();
    const Tables some = {{std::string(words[0]), Keys(words.begin() + 1, words.end())}};
    if (Status applied = apply_to(some, proceed); !applied.ok()) return applied;
  }
  if (!earlier.error().empty()) return Status::unavailable(earlier.error());
  return apply_to(keys_, proceed);
}

Status PostponedDeadlines::apply_to(const Tables& tables, FunctionRef<Status()> proceed) const {
  for (const auto& [table, keys] : tables) {
    for (auto next = keys.begin(); next != keys.end();) {
      if (Status wanted = proceed(); !wanted.ok()) return wanted;
      std::vector<std::string_view> some;
      while (next != keys.end() && some.size() < kDeadlinesAtOnce) some.emplace_back(*next++);
      if (Status applied = apply_deadlines(target_, table, some); !applied.ok()) return applied;
    }
  }
  return {};
}

void PostponedDeadlines::follow(std::string_view table, resp::Words words) {
  const auto is = [&words](std::string_view name) { return is_word(words[0], name); };
  if (is("DEL") || is("UNLINK")) {
    const auto keys = keys_.find(table);
    if (keys == keys_.end()) return;
    for (const std::string_view key : words.subspan(1)) keys->second.erase(std::string(key));
    if (keys->second.empty()) keys_.erase(keys);
  } else if (is("RENAME") || is("RENAMENX") || is("COPY") || is("MOVE")) {
    if (!may_have(table, words[1])) return;
    const size_t other = second_table(words);
    add(other == 0 ? table : words[other], words[is("MOVE") ? 1 : 2]);
  }
}

bool PostponedDeadlines::may_have(std::string_view table, std::string_view key) const {
  if (earlier_.size() > 0) return true;
  const auto keys = keys_.find(table);
  return keys != keys_.end() && keys->second.contains(key);
}

void PostponedDeadlines::add(std::string_view table, std::string_view key) {
  // The cluster refuses the command otherwise, and would refuse the question for the deadline.
  if (!resp::is_clients_table(table) || key.size() > kKeyBytesMax) return;
  if (keys_[std::string(table)].emplace(key).second) key_bytes_ += key.size() + kSetNodeBytes;
  if (key_bytes_ < kRecentKeyBytesMax) return;
  for (const auto& [name, keys] : keys_) {
    std::vector<std::string_view> words = {name};
    words.insert(words.end(), keys.begin(), keys.end());
    std::string command;
    resp::append_command(command, words);
    earlier_.append(command);
  }
  keys_.clear();
  key_bytes_ = 0;
}

}  // namespace ram::cli
