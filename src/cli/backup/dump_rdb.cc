#include "cli/backup/dump_rdb.h"

#include <algorithm>
#include <deque>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cli/load/dumped_shards.h"
#include "resp/data/streams.h"
#include "resp/exec/function_bootstrap.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/parser.h"
#include "resp/protocol/scores.h"
#include "resp/rdb/payload_writer.h"
#include "resp/rdb/rdb_format.h"
#include "resp/rdb/rdb_output.h"

namespace ram::cli {
namespace {
namespace rdb_export {

constexpr size_t kFlushBytes = size_t{1} << 20;

std::string_view header_for(RdbTarget target) {
  if (target == RdbTarget::kValkey9) return "VALKEY080";
  return target == RdbTarget::kRedis8 ? "REDIS0012" : "REDIS0010";
}

value::StreamId id_in(std::string_view word) {
  return resp::parse_stream_id(word).value_or(value::StreamId());
}

uint64_t count_in(std::string_view word) {
  return resp::parse_u64(word).value_or(0);
}

// A server allocates each of its `databases`, so it could not start from a file with any number.
constexpr uint64_t kDatabasesMax = 1'000'000;

// Returns nullopt if SELECT cannot name the table in Redis.
std::optional<uint64_t> database_of(std::string_view table) {
  const uint64_t number = count_in(table);
  if (number >= kDatabasesMax || std::to_string(number) != table) return std::nullopt;
  return number;
}

bool is_before(int64_t deadline, std::string_view dump_time) {
  constexpr int64_t kYear10000Ms = 253'402'300'800'000;  // from then on the texts do not compare
  return deadline < kYear10000Ms && resp::dump_time(deadline) < dump_time;
}

}  // namespace rdb_export
}  // namespace

// Gathers the commands of one key, which rdb::KeyCommands has written.
class RdbExport::Collection {
 public:
  Collection(std::string_view key, RdbTarget target, LeftOut& counts)
      : key_(key), target_(target), left_out_(counts) {
    if (target == RdbTarget::kRedis7) writer_.write_streams_for_redis_7();
    if (target == RdbTarget::kValkey9) writer_.write_field_ttls_for_valkey();
  }

  const std::string& name() const { return key_; }

  // Returns false if no dump has such a command. Requires: it has at least two words.
  bool take(resp::Words words) {
    const resp::Words rest = words.subspan(2);
    if (words[0] == "RPUSH") {
      for (const std::string_view element : rest) writer_.list_element(element);
    } else if (words[0] == "SADD") {
      for (const std::string_view member : rest) writer_.set_member(member);
    } else if (words[0] == "ZADD") {
      for (size_t i = 0; i + 1 < rest.size(); i += 2) {
        const std::optional<double> score = resp::parse_score(rest[i]);
        if (!score) return false;
        writer_.scored_member(rest[i + 1], *score);
      }
    } else if (words[0] == "HSET") {
      for (size_t i = 0; i + 1 < rest.size(); i += 2) fields_.emplace_back(rest[i], rest[i + 1]);
    } else if (words[0] == "HPEXPIREAT" && rest.size() > 3) {
      const int64_t deadline = resp::parse_i64(rest[0]).value_or(0);
      for (const std::string_view field : rest.subspan(3)) deadlines_.emplace(field, deadline);
    } else {
      return take_entries(words) || take_group(words);
    }
    return true;
  }

  // The RDB type and the value, in pieces. None if it is a hash whose fields have all expired.
  std::vector<std::string> encode(std::string_view dump_time) {
    constexpr size_t kVersionBytes = 2;
    write_fields(dump_time);
    if (writer_.bytes() == 0) return {};
    writer_.seal_some(SIZE_MAX);
    std::vector<std::string> pieces = writer_.take_pieces();
    pieces.back().resize(pieces.back().size() - kVersionBytes - resp::rdb::kChecksumBytes);
    return pieces;
  }

 private:
  void write_fields(std::string_view dump_time) {
    const bool keeps_ttls = target_ == RdbTarget::kRedis8 || target_ == RdbTarget::kValkey9;
    for (; !fields_.empty(); fields_.pop_front()) {
      const auto& [field, text] = fields_.front();
      const auto found = deadlines_.find(field);
      const auto deadline = found == deadlines_.end() ? std::nullopt : std::optional(found->second);
      if (keeps_ttls && !deadlines_.empty()) {
        writer_.hash_field_with_ttl(field, text, deadline);
      } else if (!deadline) {
        writer_.hash_field(field, text);
      } else if (!rdb_export::is_before(*deadline, dump_time)) {
        writer_.hash_field(field, text);
        ++left_out_[{"TTL of a hash field", "TTLs of hash fields",
                     " (such a field is written; --target redis8 or valkey9 keeps its TTL)"}];
      }
    }
  }

  bool take_entries(resp::Words words) {
    if (words[0] == "XSETID" && words.size() >= 7) {
      entries_added_ = rdb_export::count_in(words[4]);
      writer_.stream_counters({.last = rdb_export::id_in(words[2]),
                               .max_deleted = rdb_export::id_in(words[6]),
                               .entries_added = entries_added_});
      return true;
    }
    if (words[0] != "XADD" || words.size() < 5) return false;
    const auto is_disputed = [](std::string_view word) {
      return resp::rdb::PayloadWriter::is_disputed_size(word.size());
    };
    if (target_ == RdbTarget::kAny && std::ranges::any_of(words.subspan(3), is_disputed)) {
      ++left_out_[{"stream entry", "stream entries",
                   " of a size that servers encode differently (any --target avoids that)"}];
    } else if (words[2] != "MAXLEN") {  // that one only creates an empty stream
      writer_.stream_entry(rdb_export::id_in(words[2]), words.subspan(3));
    }
    return true;
  }

  bool take_group(resp::Words words) {
    if (words[0] == "XGROUP" && words[1] == "CREATE" && words.size() == 7) {
      writer_.stream_group(words[3], rdb_export::id_in(words[4]), entries_read_in(words[6]));
      opened_ = Opened::kGroup;
    } else if (words[0] == "XGROUP" && words.size() == 5 && opened_ != Opened::kNone) {
      writer_.stream_consumer(words[4]);
      opened_ = Opened::kConsumer;
    } else if (words[0] == "XCLAIM" && words.size() >= 10 && opened_ == Opened::kConsumer) {
      writer_.stream_pending({.id = rdb_export::id_in(words[5]),
                              .delivered_ms = resp::parse_i64(words[7]).value_or(0),
                              .deliveries = rdb_export::count_in(words[9])});
    } else if (words[0] == "XNACK" && words.size() >= 9 && opened_ != Opened::kNone) {
      if (std::exchange(opened_, Opened::kReleased) != Opened::kReleased) writer_.stream_released();
      writer_.stream_pending(
          {.id = rdb_export::id_in(words[6]), .deliveries = rdb_export::count_in(words[8])});
      ++left_out_[{"release", "releases",
                   " by XNACK (such an entry is pending for a consumer named released)"}];
    } else {
      return false;
    }
    return true;
  }

  std::optional<uint64_t> entries_read_in(std::string_view word) {
    const std::optional<uint64_t> count = resp::parse_u64(word);
    const bool is_accepted = target_ == RdbTarget::kRedis7 || target_ == RdbTarget::kValkey9;
    if (is_accepted || count.value_or(0) <= entries_added_) return count;
    ++left_out_[{"entries-read counter", "entries-read counters",
                 " above entries-added (Redis 8 would refuse the file)"}];
    return entries_added_;
  }

  // What the writer has opened last, to which pending entries would belong.
  enum class Opened : uint8_t { kNone, kGroup, kConsumer, kReleased };

  const std::string key_;
  const RdbTarget target_;
  LeftOut& left_out_;
  resp::rdb::PayloadWriter writer_;
  // A hash is encoded at its end, because its type depends on whether any field has a TTL.
  std::deque<std::pair<std::string, std::string>> fields_;
  std::unordered_map<std::string, int64_t> deadlines_;
  uint64_t entries_added_ = 0;
  Opened opened_ = Opened::kNone;
};

RdbExport::RdbExport(RdbTarget target, Output output)
    : target_(target), output_(std::move(output)), bytes_(rdb_export::header_for(target)) {}

RdbExport::~RdbExport() = default;

Status RdbExport::take(std::string commands) {
  resp::Parser parser({.arguments_max = commands.size(), .bulk_bytes_max = commands.size()});
  std::vector<std::string_view> words;
  for (std::span<char> rest = commands; !rest.empty(); parser.accept()) {
    words.clear();
    if (parser.next(rest) == resp::Parser::Progress::kRequest) {
      for (const resp::Span word : parser.words())
        words.emplace_back(rest.data() + word.offset, word.size);
    }
    if (words.size() < 2 || !take_command(words)) {
      return Status::unavailable(
          "the node has sent data that this ram cannot convert; use the node's version of ram");
    }
    rest = rest.subspan(parser.size());
  }
  flush();
  return status_;
}

Status RdbExport::finish() {
  close_collection();
  bytes_ += static_cast<char>(resp::rdb::kEndOfFile);
  flush();
  resp::rdb::append_little_endian(bytes_, checksum_, resp::rdb::kChecksumBytes);
  flush();
  return status_;
}

bool RdbExport::take_command(resp::Words words) {
  if (words[0] == "RAM.IN" && words.size() > 3) {
    const std::optional<uint64_t> database = rdb_export::database_of(words[1]);
    if (!database || words[2] == "ACL") {
      skip(words[1], words[2]);
      return true;
    }
    select(*database);
    words = words.subspan(2);
  }
  if (collection_ != nullptr && collection_->take(words)) return true;
  const std::string_view name = words[0];
  if (name == "PEXPIREAT" && collection_ != nullptr) {
    close_collection(resp::parse_i64(words.back()));
    return true;
  }
  close_collection();
  if (name == "SET" && words.size() >= 3) {
    begin_key(resp::rdb::kString, words[1],
              words.size() == 5 ? resp::parse_i64(words[4]) : std::nullopt);
    resp::rdb::append_string(bytes_, words[2]);
  } else if (name == "DEL") {
    collection_ = std::make_unique<Collection>(words[1], target_, left_out_);
  } else if (name == "SELECT") {
    select(rdb_export::count_in(words[1]));
  } else if (name == "FUNCTION") {
    return take_library(words.back());
  } else if (name == "RAM.CREATE") {
    ++left_out_[{"key order of an ordered table", "key orders of ordered tables", ""}];
  } else if (name == "ECHO") {
    if (const auto head = resp::parse_dump_head(words[1])) dump_time_ = head->time;
    if (const auto change = parse_definition_echo(words[1]); change && change->second) {
      has_skipped_users_ |= change->first.kind == DefinitionKind::kUser;
      if (change->first.kind == DefinitionKind::kLibrary) {
        ++left_out_[{
            "function ", "versions of the function ",
            change->first.text() + " (it is not as in the first shard; see ram shard sync)"}];
      }
    }
  } else {
    return false;
  }
  return true;
}

void RdbExport::select(uint64_t database) {
  if (std::exchange(database_, database) == database) return;
  close_collection();
  bytes_ += static_cast<char>(resp::rdb::kSelectDb);
  resp::rdb::append_length(bytes_, database);
  databases_ = std::max(databases_, database + 1);
}

// One library that does not load would keep the server from starting.
bool RdbExport::take_library(std::string_view source) {
  const Result<std::string> name = resp::name_of_library(source);
  if (!name.ok()) return false;
  if (target_ == RdbTarget::kValkey9 || resp::loads_in_redis(source)) {
    bytes_ += static_cast<char>(resp::rdb::kFunction);
    resp::rdb::append_string(bytes_, source);
  } else {
    ++left_out_[{"function library ", "versions of the function library ",
                 *name +
                     " (it does not load without Valkey's names, such as `server`; write `redis` "
                     "there, or use --target valkey9)"}];
  }
  return true;
}

void RdbExport::skip(std::string_view table, std::string_view command) {
  constexpr size_t kLinesMax = 20;
  has_skipped_users_ |= command == "ACL";
  if (command != "SET" && command != "DEL") return;
  const Omission line = {"key", "keys",
                         " in the table " + printable(table) +
                             " (Redis has only numbered tables; MOVE the keys to one below " +
                             std::to_string(rdb_export::kDatabasesMax) + ")"};
  ++left_out_[left_out_.size() < kLinesMax || left_out_.contains(line)
                  ? line
                  : Omission{"key in yet another table", "keys in other tables", ""}];
}

void RdbExport::begin_key(char type, std::string_view key, std::optional<int64_t> deadline) {
  if (deadline) {
    bytes_ += static_cast<char>(resp::rdb::kDeadlineMs);
    resp::rdb::append_little_endian(bytes_, static_cast<uint64_t>(*deadline), sizeof(int64_t));
  }
  bytes_ += type;
  resp::rdb::append_string(bytes_, key);
}

void RdbExport::close_collection(std::optional<int64_t> deadline) {
  const std::unique_ptr<Collection> collection = std::move(collection_);
  if (collection == nullptr) return;
  std::vector<std::string> pieces = collection->encode(dump_time_);
  if (pieces.empty()) return;
  begin_key(pieces.front().front(), collection->name(), deadline);
  pieces.front().erase(0, 1);
  for (const std::string& piece : pieces) {
    bytes_ += piece;
    if (bytes_.size() >= rdb_export::kFlushBytes) flush();
  }
}

void RdbExport::flush() {
  checksum_ = resp::rdb::crc64(checksum_, bytes_);
  if (status_.ok()) status_ = output_(bytes_);
  bytes_.clear();
}

}  // namespace ram::cli
