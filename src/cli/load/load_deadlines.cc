#include "cli/load/load_deadlines.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ascii.h"
#include "base/limits.h"
#include "cli/common/output.h"
#include "cli/common/wall_clock.h"
#include "cli/load/load_commands.h"
#include "cli/load/load_tables.h"
#include "resp/data/expiry_args.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"
#include "resp/rdb/payload.h"
#include "resp/rdb/payload_writer.h"
#include "resp/rdb/rdb_format.h"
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

// The payload of RESTORE with the offset in the deadlines of its hash fields. Empty: it has none.
std::string with_postponed_fields(std::string_view payload) {
  struct Fields final : resp::rdb::CommandSink {
    void command(resp::Words words) override {
      if (words[0] == "HSET") pairs.insert(pairs.end(), words.begin() + 2, words.end());
      if (words[0] != "HPEXPIREAT") return;
      const int64_t time = resp::parse_i64(words[2]).value_or(0);
      for (const std::string_view field : words.subspan(5)) {
        deadlines[std::string(field)] = time < kPostponedMsMax ? time + kDeadlineOffsetMs : time;
      }
    }
    void left_out(std::string_view) override { is_whole = false; }

    std::vector<std::string> pairs;
    std::map<std::string, std::optional<int64_t>> deadlines;
    bool is_whole = true;
  } hash;
  const auto type = static_cast<uint8_t>(payload.empty() ? 0 : payload[0]);
  if (type < resp::rdb::kValkeyHashWithTtls || type > resp::rdb::kHashListpackWithTtls ||
      !resp::rdb::read_payload(payload, "", hash).ok() || !hash.is_whole ||
      hash.deadlines.empty()) {
    return {};
  }
  resp::rdb::PayloadWriter writer;
  writer.write_field_ttls_for_valkey();  // Redis' type has no room for the offset
  for (size_t i = 0; i < hash.pairs.size(); i += 2) {
    writer.hash_field_with_ttl(hash.pairs[i], hash.pairs[i + 1], hash.deadlines[hash.pairs[i]]);
  }
  writer.seal_some(SIZE_MAX);
  std::string postponed;
  for (const std::string& piece : writer.take_pieces()) postponed += piece;
  return postponed;
}

// Empty if `stored` does not have the offset.
std::optional<std::string> real_deadline(int64_t stored) {
  const int64_t deadline = stored - kDeadlineOffsetMs;
  if (deadline <= 0 || deadline >= 2 * kPostponedMsMax) return std::nullopt;
  return std::to_string(deadline);
}

Status apply_deadlines(LoadSink& target, const std::string& table,
                       const std::vector<std::string_view>& keys, uint64_t& expired) {
  const Result<std::vector<int64_t>> deadlines = target.deadlines(table, keys);
  if (!deadlines.ok()) return deadlines.status();
  for (size_t i = 0; i < keys.size(); ++i) {
    const std::optional<std::string> time = real_deadline((*deadlines)[i]);
    if (!time) continue;
    if ((*deadlines)[i] - kDeadlineOffsetMs <= wall_ms()) ++expired;
    // XX: a client may have replaced the key since its deadline was read.
    const std::array<std::string_view, 4> words = {"PEXPIREAT", keys[i], *time, "XX"};
    if (Status written = target.amend(table, words); !written.ok()) return written;
  }
  return target.flush();
}

struct HashScan {
  std::string_view key;
  std::string cursor = "0";
  std::string count = {};  // of the fields in the last page
};

// Handles the next page of each hash, and drops the scans that have ended.
Status apply_to_next_fields(LoadSink& target, const std::string& table,
                            std::vector<HashScan>& scans) {
  constexpr size_t kFirstField = 4;
  const std::string page_size =
      std::to_string(std::max<size_t>(kDeadlinesAtOnce / scans.size(), 16));
  LoadSink::Reads reads;
  for (const HashScan& scan : scans) {
    reads.push_back({"HSCAN", scan.key, scan.cursor, "COUNT", page_size, "NOVALUES"});
  }
  const Result<std::vector<RespValue>> pages = target.read_all(table, reads);
  if (!pages.ok()) return pages.status();
  reads.clear();
  for (size_t i = 0; i < scans.size(); ++i) {
    const std::vector<RespValue>& page = (*pages)[i].items;  // empty for another type
    scans[i].cursor = page.size() == 2 ? page[0].text : "0";
    if (page.size() != 2 || page[1].items.empty()) continue;
    scans[i].count = std::to_string(page[1].items.size());
    reads.push_back({"HPEXPIRETIME", scans[i].key, "FIELDS", scans[i].count});
    for (const RespValue& field : page[1].items) reads.back().emplace_back(field.text);
  }
  const Result<std::vector<RespValue>> stored = target.read_all(table, reads);
  if (!stored.ok()) return stored.status();
  for (size_t i = 0; i < reads.size(); ++i) {
    const std::vector<RespValue>& times = (*stored)[i].items;
    for (size_t j = 0; j < times.size() && kFirstField + j < reads[i].size(); ++j) {
      const std::optional<std::string> time = real_deadline(times[j].integer);
      if (!time) continue;
      const std::string_view words[] = {
          "HPEXPIREAT", reads[i][1], *time, "XX", "FIELDS", "1", reads[i][kFirstField + j]};
      if (Status written = target.amend(table, words); !written.ok()) return written;
    }
  }
  std::erase_if(scans, [](const HashScan& scan) { return scan.cursor == "0"; });
  return target.flush();
}

Status apply_field_deadlines(LoadSink& target, const std::string& table,
                             const std::vector<std::string_view>& keys,
                             FunctionRef<Status()> proceed) {
  std::vector<HashScan> scans;
  scans.reserve(keys.size());
  for (const std::string_view key : keys) scans.push_back({key});
  while (!scans.empty()) {
    if (Status wanted = proceed(); !wanted.ok()) return wanted;
    if (Status applied = apply_to_next_fields(target, table, scans); !applied.ok()) return applied;
  }
  return {};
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
  const bool has_time = time > 0 && time < kPostponedMsMax / argument->unit_ms;
  payload_ = command.name == "restore" ? with_postponed_fields(words[3]) : "";
  if (!has_time && payload_.empty()) return words;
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
  has_fields_ |= command.group == resp::Group::kHash || !payload_.empty();
  words_.assign(words.begin(), words.end());
  if (!payload_.empty()) words_[3] = payload_;
  if (has_time) {
    time_ = std::to_string(time + kDeadlineOffsetMs / argument->unit_ms);
    words_[argument->index] = time_;
  }
  return words_;
}

Status PostponedDeadlines::apply(FunctionRef<Status()> proceed) {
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

Status PostponedDeadlines::apply_to(const Tables& tables, FunctionRef<Status()> proceed) {
  for (const auto& [table, keys] : tables) {
    for (auto next = keys.begin(); next != keys.end();) {
      if (Status wanted = proceed(); !wanted.ok()) return wanted;
      std::vector<std::string_view> some;
      while (next != keys.end() && some.size() < kDeadlinesAtOnce) some.emplace_back(*next++);
      if (Status applied = apply_deadlines(target_, table, some, expired_keys_); !applied.ok()) {
        return applied;
      }
      if (!has_fields_) continue;
      if (Status applied = apply_field_deadlines(target_, table, some, proceed); !applied.ok()) {
        return applied;
      }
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
  // The cluster refuses a write to such a table or key, and would also refuse to read its TTL.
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
