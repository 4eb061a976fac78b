#include "cli/load/load_survey.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "access/password.h"
#include "base/ascii.h"
#include "base/load_table.h"
#include "base/revision_floor.h"
#include "cli/common/wall_clock.h"
#include "resp/rdb/key_commands.h"
#include "resp/rdb/rdb_output.h"

namespace ram::cli {

resp::Words CommandPlace::step(resp::Words words) {
  ++number_;
  in_.reset();
  if (is_word(words[0], "SELECT") && words.size() == 2) {
    selected_ = words[1];
  } else if (is_word(words[0], "MULTI") && !in_transaction()) {
    transaction_ = number_;
    selected_outside_ = selected_;
  } else if (is_word(words[0], "DISCARD") && in_transaction()) {
    transaction_ = 0;
    selected_ = selected_outside_;
  } else if (is_word(words[0], "EXEC")) {
    transaction_ = 0;
  } else if (is_word(words[0], "ECHO") && words.size() == 2) {
    in_dump_ = resp::parse_dump_head(words[1]) || (in_dump_ && !resp::parse_dump_tail(words[1]));
  } else if (is_word(words[0], "RAM.IN") && words.size() > 2) {
    in_ = words[1];
    return words.subspan(2);
  }
  return words;
}

FileCommand CommandPlace::step(const SourceCommand& command) {
  const resp::Words words = step(command.words);
  return {.number = number_,
          .line = command.line,
          .table = table(),
          .words = words,
          .fault = command.fault};
}

bool is_user(resp::Words words) {
  return words.size() > 2 && is_word(words[0], "ACL") && is_word(words[1], "SETUSER");
}

bool begins_key(resp::Words words) {
  return words.size() > 1 && (is_word(words[0], "SET") || is_word(words[0], "DEL"));
}

Revision Survey::revision_floor() const {
  std::tm parts{};
  const bool has_time = strptime(time.c_str(), "%Y-%m-%dT%H:%M:%S", &parts) != nullptr;
  const WallMs now{wall_ms()};
  const WallMs dumped = has_time ? WallMs{int64_t{timegm(&parts)} * 1'000} : now;
  return restored_revision_floor({Revision(revision), dumped}, now);
}

bool Survey::counts(const CommandPlace& position) const {
  if (position.number() >= until) return false;
  const auto next = discarded.lower_bound(position.number());
  return next == discarded.end() || next->second > position.number();
}

Status DumpCheck::step(const CommandPlace& position, resp::Words command, resp::Words words) {
  const std::string_view echo = is_word(words[0], "ECHO") && words.size() == 2 ? words[1] : "";
  if (const std::optional<resp::DumpHead> head = resp::parse_dump_head(echo)) {
    if (!time_.empty()) {
      return Status::invalid("a second dump begins with command " +
                             std::to_string(position.number()) + "; load each one separately");
    }
    if (head->version > resp::kDumpVersion) {
      return Status::invalid("this dump is from a newer ram (format " +
                             std::to_string(head->version) + "); load it with that version");
    }
    time_ = head->time;
    version_ = head->version;
  }
  const std::optional<resp::DumpTail> tail = resp::parse_dump_tail(echo);
  if (time_.empty()) {
    if (tail && tail->checksum) damage_ = Status::invalid("this dump has lost its beginning");
  } else if (has_tail_) {
    // A file of commands may contain a dump. But a file that begins as a dump must end with it.
    if (damage_.ok() && position.number() == commands_ + 2) {
      damage_ = Status::invalid("text follows the end of the dump");
    }
  } else if (tail) {
    has_tail_ = true;
    damage_ = compare(*tail);
  } else {
    count(position.table(), command, words);
  }
  return {};
}

void DumpCheck::count(const std::string& table, resp::Words command, resp::Words words) {
  ++commands_;
  if (version_ >= resp::kFirstDumpVersionWithChecksum) {
    encoded_.clear();
    resp::append_command(encoded_, command);
    checksum_ = resp::rdb::crc64(checksum_, encoded_);
  }
  // A string is one SET. A collection begins with a DEL, and ends with its TTL if it has one.
  const bool is_string = is_word(words[0], "SET");
  const bool counts = table != kFollowTable && (words.size() < 2 || slots_.has_key(words[1]));
  if (is_string || is_word(words[0], "DEL")) {
    ++keys_;
    if (counts && (!is_string || words.size() == 3)) ++lasting_keys_[table];
  } else if (counts && is_word(words[0], "PEXPIREAT")) {
    uint64_t& lasting = lasting_keys_[table];
    if (lasting > 0) --lasting;
  }
}

Status DumpCheck::compare(const resp::DumpTail& tail) const {
  const auto differs = [](uint64_t said, uint64_t has, std::string_view what) {
    return Status::invalid("this dump says that it has " + std::to_string(said) + " " +
                           std::string(what) + ", and has " + std::to_string(has) +
                           ": something was " + (has < said ? "removed" : "added"));
  };
  if (tail.keys != keys_) return differs(tail.keys, keys_, "keys");
  const uint64_t commands = tail.commands.value_or(commands_);
  if (commands != commands_) return differs(commands, commands_, "commands");
  const bool has_checksum = version_ >= resp::kFirstDumpVersionWithChecksum;
  if (has_checksum ? tail.checksum == checksum_ : !tail.checksum) return {};
  return Status::invalid("this dump is damaged or was edited: its checksum does not match");
}

Status Surveyor::add(resp::Words command) {
  constexpr size_t kHashedAtOnce = size_t{1} << 20;
  if (command[0] == "ECHO" && command.size() > 1) {
    survey_.revision = std::max(survey_.revision, resp::parse_dump_revision(command[1]));
    // Stored positions have the fingerprint, so it must not depend on how a loss is reported.
    const bool is_too_large = command[1] == resp::rdb::kTooLarge;
    resp::append_command(
        text_, {"ECHO", is_too_large ? "too large (docs/reference/limits.md)" : command[1]});
  } else {
    resp::append_command(text_, command);
  }
  if (text_.size() > kHashedAtOnce) text_ = access::hash_of(text_);
  const uint64_t transaction = position_.transaction();
  const resp::Words words = position_.step(command);
  if (Status known = dump_.step(position_, command, words); !known.ok()) return known;
  if (std::optional<TableEvent> event =
          TableEvent::of(position_.number(), position_.table(), words)) {
    events_.push_back(std::move(*event));
  } else if (is_word(command[0], "DISCARD") && transaction != 0) {
    survey_.discarded[position_.number()] = transaction;
    events_.clear();
  }
  if (position_.in_transaction()) return {};
  for (const TableEvent& event : events_) survey_.tables.record(event);
  events_.clear();
  return {};
}

Survey Surveyor::finish(const SourceInfo& source) {
  survey_.source = source;
  survey_.commands = position_.number();
  survey_.fingerprint = access::hash_of(text_);
  survey_.tables.finish("ram.load." + survey_.fingerprint.substr(0, 16) + ".");
  if (position_.in_transaction()) survey_.until = position_.transaction();
  survey_.time = dump_.time();
  survey_.whole = dump_.is_whole() && !source.is_cut;
  survey_.damage = dump_.end().message();
  return std::move(survey_);
}

Result<Survey> survey(const LoadSource& source, LoadSource::Visitor proceed) {
  Surveyor surveyor;
  std::string damage;  // the first
  const Result<SourceInfo> read = source.read([&](const SourceCommand& command) {
    if (command.fault == SourceCommand::Fault::kLeftOut && damage.empty() &&
        command.words[1].starts_with(resp::rdb::kWrongStreamLength)) {
      damage = command.words[1];
    }
    const Status added = surveyor.add(command.words);
    return added.ok() ? proceed(command) : added;
  });
  if (!read.ok()) return read.status();
  Survey found = surveyor.finish(*read);
  if (!damage.empty()) found.damage = "it has a " + damage;
  return found;
}

}  // namespace ram::cli
