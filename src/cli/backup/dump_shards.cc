#include "cli/backup/dump_shards.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "cli/common/interrupt.h"
#include "cli/common/output.h"
#include "cli/load/dumped_shards.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/dump_part.h"
#include "resp/protocol/parser.h"
#include "resp/rdb/rdb_output.h"

namespace ram::cli {
namespace {

Status unreadable_part() {
  return Status::invalid(
      "the node has sent data that this ram cannot read; use the node's version of ram");
}

std::string title_of_part(const ShardSelf& shard) {
  return shard.name + ", slots " + slot_range_text(shard.range);
}

// Joins whole dumps into one. It has the time, the functions and the users of the first, and for
// each shard the definitions that differ from those.
class DumpJoiner {
 public:
  Status add(const resp::DumpPart& said, const DumpSource& source, const DumpOutput& output) {
    Part part{.shard = said.self, .is_first = commands_ == 0};
    Status read = source([&](std::string piece) {
      return take_piece(part, piece) ? output(std::exchange(text_, {})) : unreadable_part();
    });
    if (!read.ok()) return read;
    if (!part.has_tail) return unreadable_part();
    if (part.is_first) definitions_ = part.definitions;
    part.definitions.merge(part.settings);
    for (const auto& [name, value] : said.settings) {
      part.definitions[{DefinitionKind::kSetting, name}] = value;
    }
    for (const auto& [name, text] : changes_between(definitions_, part.definitions)) {
      echo(definition_echo({name, text}));
    }
    return {};
  }

  std::string finish() {
    for (const auto& [name, text] : definitions_) {
      std::vector<std::string> words = definition_command(name, text);
      if (name.kind == DefinitionKind::kUser) words.insert(words.begin(), {"RAM.IN", "0"});
      std::string command;
      resp::append_command(command, words);
      append(command);
    }
    if (revision_ != 0) echo(std::string(resp::kDumpRevision) + std::to_string(revision_));
    echo(resp::dump_tail_text({.keys = keys_, .commands = commands_, .checksum = checksum_}));
    return std::exchange(text_, {});
  }

 private:
  struct Part {
    const ShardSelf& shard;
    bool is_first = false;
    bool has_title = false;
    bool has_tail = false;
    Definitions definitions = {};
    Definitions settings = {};
  };

  bool take_piece(Part& part, std::span<char> rest) {
    resp::Parser parser({.arguments_max = rest.size(), .bulk_bytes_max = rest.size()});
    for (; !rest.empty(); parser.accept()) {
      if (parser.next(rest) != resp::Parser::Progress::kRequest) return false;
      const auto word = [&](size_t at) {
        if (at >= parser.words().size()) return std::string_view();
        return std::string_view(rest.data() + parser.words()[at].offset, parser.words()[at].size);
      };
      const std::string_view command(rest.data(), parser.size());
      if (word(0) == "ECHO") {
        if (!take_echo(part, word(1))) return false;
      } else if (word(0) == "FUNCTION" || (word(0) == "RAM.IN" && word(2) == "ACL")) {
        std::vector<std::string_view> words;
        for (size_t i = word(0) == "RAM.IN" ? 2 : 0; i < parser.words().size(); ++i) {
          words.push_back(word(i));
        }
        const std::optional<DefinitionChange> defined = definition_in(words);
        if (!defined) return false;
        part.definitions[defined->first] = defined->second.value_or("");
      } else {
        write_title(part);
        append(command);
      }
      rest = rest.subspan(parser.size());
    }
    return true;
  }

  bool take_echo(Part& part, std::string_view word) {
    if (const auto head = resp::parse_dump_head(word)) {
      if (head->version > resp::kDumpVersionOfShards) return false;
      if (!part.is_first) return true;
      echo(std::string(resp::kDumpHead) + std::to_string(resp::kDumpVersionOfShards) +
           std::string(resp::kDumpHeadTime) + std::string(head->time));
    } else if (const auto tail = resp::parse_dump_tail(word)) {
      write_title(part);
      keys_ += tail->keys;
      part.has_tail = true;
    } else if (const uint64_t revision = resp::parse_dump_revision(word); revision != 0) {
      revision_ = std::max(revision_, revision);
    } else if (const std::optional<DefinitionChange> setting = parse_definition_echo(word)) {
      part.settings[setting->first] = setting->second.value_or("");
    } else if (part.is_first) {
      echo(word);
    } else if (word == resp::kDumpWithoutUsers) {
      write_title(part);
      echo(word);
      note("dump", "the users of shard " + part.shard.name +
                       " are not in this dump, because this user may not run ACL LIST there; to "
                       "include them, grant it +acl|list");
    }
    return true;
  }

  void write_title(Part& part) {
    if (!std::exchange(part.has_title, true))
      echo(std::string(resp::kDumpShard) + title_of_part(part.shard));
  }
  void echo(std::string_view word) {
    std::string command;
    resp::append_command(command, {"ECHO", word});
    append(command);
  }
  void append(std::string_view command) {
    text_ += command;
    checksum_ = resp::rdb::crc64(checksum_, command);
    ++commands_;
  }

  std::string text_;
  uint64_t keys_ = 0;
  uint64_t commands_ = 0;
  uint64_t checksum_ = 0;
  uint64_t revision_ = 0;  // the highest
  Definitions definitions_;
};

struct StartedPart {
  RespClient node;
  resp::DumpPart part;
};

Result<StartedPart> start_part_at(const ShardClient& client, const std::string& address,
                                  bool stale) {
  Result<RespClient> node = client.connect(address);
  if (!node.ok()) return node.status();
  Result<RespValue> reply = stale ? node->call({"RAM.READS", "stale"}) : RespValue();
  if (reply.ok()) reply = node->call({"RAM.DUMP", "START", "SHARD", "DEFINITIONS"});
  while (reply.ok()) {
    reply = node->call({"RAM.DUMP", "NEXT"});
    if (!reply.ok() || (reply->kind == RespValue::Kind::kText && reply->text.empty())) continue;
    std::optional<resp::DumpPart> part = resp::decode_dump_part(reply->text);
    if (!part) return unreadable_part();
    const ShardState state = part->self.state;
    if (stale || state == ShardState::kServing || state == ShardState::kStopped) {
      return StartedPart{std::move(*node), std::move(*part)};
    }
    if (state != ShardState::kDoubt)
      return Status::unavailable("a split has not finished; see ram shard status");
    return Status::invalid(
        "the shard is in doubt; run ram shard repair, or save it alone with --stale");
  }
  return classify_shard_error(*node, reply.status());
}

// Starts the dump at the first node that is able to, and whose shard `fits`. While any node runs,
// this waits for the end of an election, a join, a split or another dump.
Result<StartedPart> start_part(const ShardClient& client, const std::vector<std::string>& addresses,
                               bool stale, FunctionRef<bool(const ShardSelf&)> fits) {
  const auto deadline = std::chrono::steady_clock::now() + client.timeout();
  for (;;) {
    Status why = Status::unavailable("none of its nodes has a client address");
    bool is_any_running = false;
    bool may_pass = false;
    for (const std::string& address : addresses) {
      Result<StartedPart> started = start_part_at(client, address, stale);
      if (interrupt_signal() != 0) return Status::unavailable("stopped");
      if (started.ok() && fits(started->part.self)) return started;
      const bool runs = reason_of(started.status()) != Reason::kNobodyListens;
      if (!is_any_running) {
        why = started.ok()
                  ? Status::unavailable(address + " is in another shard; see ram shard status")
                  : started.status();
      }
      is_any_running |= runs;
      may_pass |= runs && started.status().code() != Code::kInvalid;
    }
    if (!may_pass || std::chrono::steady_clock::now() >= deadline) return why;
    std::this_thread::sleep_for(kShardPollInterval);  // tidy: sleep: no event announces the end
  }
}

// Starts the shard that begins at `slot`. `known` is from the typed node.
Result<StartedPart> start_part_of(const ShardClient& client, const resp::DumpPart& known,
                                  uint16_t slot) {
  const ShardRow* const row = shard_at(known.map, slot);
  if (row == nullptr) return Status::unavailable("no shard has slot " + std::to_string(slot));
  std::vector<std::string> addresses = client_addresses(*row);
  if (slot == known.self.range.first) addresses.insert(addresses.begin(), client.typed());
  Result<StartedPart> started =
      start_part(client, addresses, /*stale=*/false, [&](const ShardSelf& self) {
        return self.deployment == known.self.deployment && self.range.first == slot;
      });
  if (!started.ok()) return about_shard(row->name, started.status());
  return started;
}

}  // namespace

Status read_dump(RespClient& node, const DumpOutput& output) {
  for (;;) {
    Result<RespValue> piece = node.call({"RAM.DUMP", "NEXT"});
    if (interrupt_signal() != 0) return Status::unavailable("stopped");
    if (!piece.ok() || piece->kind == RespValue::Kind::kNull) return piece.status();
    if (Status written = output(std::move(piece->text)); !written.ok()) return written;
  }
}

Status dump_shards(const ShardClient& client, bool stale, const DumpOutput& output,
                   std::vector<std::string>& rivals) {
  DumpJoiner joiner;
  resp::DumpPart known;  // has no range until the typed node has answered
  for (uint16_t slot = 0; slot < kSlotCount;) {
    const bool is_typed = known.self.range.empty();
    Result<StartedPart> started = is_typed ? start_part(client, {client.typed()}, stale,
                                                        [](const ShardSelf&) { return true; })
                                           : start_part_of(client, known, slot);
    if (!started.ok()) return started.status();
    const ShardSelf& self = started->part.self;
    if (is_typed) known.self = self;
    for (const ShardRow& row : started->part.map) merge_row(known.map, row);
    if (!stale && self.range.first != slot) continue;  // it is started again in its turn
    const auto source = [&](const DumpOutput& part) { return read_dump(started->node, part); };
    if (Status added = joiner.add(started->part, source, output); !added.ok())
      return about_shard(self.name, added);
    if (!stale) std::ranges::copy(started->part.rivals, std::back_inserter(rivals));
    slot = stale ? kSlotCount : self.range.end;
  }
  if (stale && known.self.range != kAllSlots) {
    note("dump", "with --stale, this dump has only shard " + title_of_part(known.self));
  }
  return output(joiner.finish());
}

Status dump_one_shard(const ShardSelf& shard, const DumpSource& source, const DumpOutput& output) {
  DumpJoiner joiner;
  if (Status added = joiner.add({.self = shard}, source, output); !added.ok()) return added;
  note("dump", "this dump has only shard " + title_of_part(shard) +
                   "; dump a directory of each other shard too");
  return output(joiner.finish());
}

}  // namespace ram::cli
