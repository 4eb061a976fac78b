#include "cli/backup/dump_shards.h"

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "cli/backup/shard_addresses.h"
#include "cli/common/interrupt.h"
#include "cli/common/output.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/dump_part.h"
#include "resp/protocol/parser.h"
#include "resp/rdb/rdb_output.h"

namespace ram::cli {
namespace {

constexpr const char* kPartInDoubt =
    "the shard is in doubt; run ram shard repair, or save it alone with --stale";

Status unreadable_part() {
  return Status::unavailable(
      "the node has sent data that this ram cannot read; use the node's version of ram");
}

std::string slots_in_words(SlotRange range) {
  return "slots " + std::to_string(range.first) + "-" + std::to_string(range.end - 1);
}

// Joins whole dumps into one. It has the time, the functions and the users of the first.
class DumpJoiner {
 public:
  Status add(const ShardSelf& shard, RespClient& node, const DumpOutput& output) {
    title_ = std::string(resp::kDumpShard) + shard.name + ", " + slots_in_words(shard.range);
    has_tail_ = false;
    Status read = read_dump(node, [&](std::string piece) {
      return take_piece(piece) ? output(std::exchange(text_, {})) : unreadable_part();
    });
    if (!read.ok()) return read;
    if (!has_tail_) return unreadable_part();
    if (first_name_.empty()) {
      first_name_ = shard.name;
      first_definitions_ = definitions_;
    } else if (definitions_ != first_definitions_) {
      note("dump",
           "the users or functions of shard " + shard.name + " differ from those of shard " +
               first_name_ +
               ", and are not in this dump; save them there with ACL LIST and FUNCTION DUMP");
    }
    definitions_.clear();
    return {};
  }

  std::string finish() {
    for (const auto& [is_of_user, command] : first_definitions_) append(command);
    echo(std::string(resp::kDumpTail) + std::to_string(keys_) +
         std::string(resp::kDumpTailCommands) + std::to_string(commands_) +
         std::string(resp::kDumpTailChecksum) + std::to_string(checksum_));
    return std::exchange(text_, {});
  }

 private:
  // The commands that define functions (false) and users (true).
  using Definitions = std::set<std::pair<bool, std::string>>;

  bool take_piece(std::span<char> rest) {
    resp::Parser parser({.arguments_max = rest.size(), .bulk_bytes_max = rest.size()});
    for (; !rest.empty(); parser.accept()) {
      if (parser.next(rest) != resp::Parser::Progress::kRequest) return false;
      const auto word = [&](size_t at) {
        if (at >= parser.words().size()) return std::string_view();
        return std::string_view(rest.data() + parser.words()[at].offset, parser.words()[at].size);
      };
      const std::string_view command(rest.data(), parser.size());
      if (word(0) == "ECHO") {
        if (!take_echo(word(1))) return false;
      } else if (word(0) == "FUNCTION" || (word(0) == "RAM.IN" && word(2) == "ACL")) {
        definitions_.emplace(word(0) != "FUNCTION", command);
      } else {
        write_title();
        append(command);
      }
      rest = rest.subspan(parser.size());
    }
    return true;
  }

  bool take_echo(std::string_view word) {
    if (const auto head = resp::parse_dump_head(word)) {
      if (head->version > resp::kDumpVersionOfShards) return false;
      if (!first_name_.empty()) return true;
      echo(std::string(resp::kDumpHead) + std::to_string(resp::kDumpVersionOfShards) +
           std::string(resp::kDumpHeadTime) + std::string(head->time));
    } else if (const auto tail = resp::parse_dump_tail(word)) {
      write_title();
      keys_ += tail->keys;
      has_tail_ = true;
    } else if (first_name_.empty()) {
      echo(word);
    }
    return true;
  }

  void write_title() {
    if (!title_.empty()) echo(std::exchange(title_, {}));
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
  std::string first_name_;  // empty until the first part is complete
  Definitions first_definitions_;

  // Of the current part.
  std::string title_;  // until it is written
  Definitions definitions_;
  bool has_tail_ = false;
};

struct StartedPart {
  RespClient node;
  resp::DumpPart part;
};

Result<StartedPart> start_part_at(const std::string& address, const ShardDumpOptions& options) {
  Result<RespClient> node = RespClient::connect(address, options.timeout, options.credentials);
  if (!node.ok()) return node.status();
  Result<RespValue> reply =
      options.stale ? node->call({"RAM.READS", "stale"}) : Result<RespValue>(RespValue());
  if (reply.ok()) reply = node->call({"RAM.DUMP", "START", "SHARD"});
  while (reply.ok()) {
    reply = node->call({"RAM.DUMP", "NEXT"});
    if (!reply.ok() || (reply->kind == RespValue::Kind::kText && reply->text.empty())) continue;
    std::optional<resp::DumpPart> part = resp::decode_dump_part(reply->text);
    if (!part) return unreadable_part();
    const ShardState state = part->self.state;
    if (options.stale || state == ShardState::kServing || state == ShardState::kStopped) {
      return StartedPart{std::move(*node), std::move(*part)};
    }
    return Status::unavailable(state == ShardState::kDoubt
                                   ? kPartInDoubt
                                   : "TRYAGAIN a split has not finished; see ram shard status");
  }
  return reply.status();
}

// At the first node that can. It waits for the end of a split, or of another dump.
Result<StartedPart> start_part(const std::vector<std::string>& addresses,
                               const ShardDumpOptions& options) {
  constexpr std::chrono::milliseconds kRetryPause{100};
  const auto deadline = std::chrono::steady_clock::now() + options.timeout;
  for (;;) {
    Status why;
    bool may_pass = false;
    for (const std::string& address : addresses) {
      Result<StartedPart> started = start_part_at(address, options);
      if (started.ok() || interrupt_signal() != 0) return started;
      // After a recovery, the map still names the dead leader first.
      if (why.ok() || started.status().message() == kPartInDoubt) why = started.status();
      may_pass |= started.status().message().find("TRYAGAIN") != std::string::npos;
    }
    if (!may_pass || std::chrono::steady_clock::now() >= deadline) return why;
    std::this_thread::sleep_for(kRetryPause);  // tidy: sleep: no event announces the end
  }
}

// Dumps the shard that begins at `slot`, advances `slot` to its end, and adds its map to `known`.
Status dump_next_shard(const ShardDumpOptions& options, resp::DumpPart& known, uint16_t& slot,
                       DumpJoiner& joiner, const DumpOutput& output) {
  std::string name = known.self.name;
  Result<std::vector<std::string>> addresses = std::vector{options.address};
  if (slot != known.self.range.first) {
    const ShardRow* const row = shard_at(known.map, slot);
    if (row == nullptr) return Status::unavailable("no shard has slot " + std::to_string(slot));
    name = row->name;
    addresses = addresses_for_backup(*row, options.address, options.credentials);
    if (!addresses.ok()) return about_shard(name, addresses.status());
  }
  Result<StartedPart> started = start_part(*addresses, options);
  if (!started.ok()) return about_shard(name, started.status());
  const ShardSelf& self = started->part.self;
  if (self.deployment != known.self.deployment || self.range.first != slot) {
    return Status::unavailable("the address of shard " + name +
                               " does not lead to the shard that begins at slot " +
                               std::to_string(slot) + "; see ram shard status");
  }
  for (const ShardRow& row : started->part.map) merge_row(known.map, row);
  slot = self.range.end;
  return about_shard(name, joiner.add(self, started->node, output));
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

Status dump_shards(const ShardDumpOptions& options, const DumpOutput& output) {
  DumpJoiner joiner;
  resp::DumpPart known;
  uint16_t slot = 0;
  {
    // If this is not the first shard, it only gives its map now, and is started again in its turn.
    Result<StartedPart> asked = start_part({options.address}, options);
    if (!asked.ok()) return asked.status();
    known = asked->part;
    if (options.stale || known.self.range.first == 0) {
      if (Status added = joiner.add(known.self, asked->node, output); !added.ok()) return added;
      slot = known.self.range.end;
    }
  }
  if (options.stale) {
    note("dump", "with --stale, this dump has only shard " + known.self.name + ", " +
                     slots_in_words(known.self.range));
  }
  while (!options.stale && slot < kSlotCount) {
    if (Status done = dump_next_shard(options, known, slot, joiner, output); !done.ok())
      return done;
  }
  return output(joiner.finish());
}

}  // namespace ram::cli
