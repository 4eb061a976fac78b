#include "cli/backup/load_survey.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "access/password.h"
#include "base/ascii.h"
#include "cli/backup/load_advice.h"
#include "resp/protocol/dump_format.h"

namespace ram::cli {
namespace {

using std::string_view;

constexpr size_t kHashedAtOnce = size_t{1} << 20;

// Closes it with the last that reads it.
struct OpenFile {
  explicit OpenFile(int opened) : descriptor(opened) {}
  ~OpenFile() {
    if (descriptor > STDERR_FILENO) close(descriptor);
  }
  OpenFile(const OpenFile&) = delete;
  const int descriptor;
};

// Ok, or why these are no commands.
Status check_head(CommandReader& reader, const std::filesystem::path& path) {
  const string_view head = reader.peek(8);
  if (is_rdb(head)) return advise_on_rdb(path, reader.peek(kRdbHeadBytes));
  if (head.starts_with("\x1F\x8B")) {
    return Status::invalid("this is compressed; unpack it first, with gunzip");
  }
  if (head.starts_with("\xFF\xFE") || head.starts_with("\xFE\xFF")) {
    return Status::invalid("this is text in UTF-16; save it as UTF-8");
  }
  return {};
}

}  // namespace

Result<CommandReader> open_commands(const std::string& path) {
  const bool standard = path == "-";
  const auto file = std::make_shared<OpenFile>(
      standard ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_CLOEXEC));  // for its source
  struct stat kind {};
  if (file->descriptor < 0 || fstat(file->descriptor, &kind) != 0) {
    return Status::invalid(std::string("it cannot be read: ") + std::strerror(errno));
  }
  if (S_ISDIR(kind.st_mode)) return advise_on_directory(path);
  if (is_aof_part(path)) return advise_on_aof_part(path);
  CommandReader reader([file](std::span<char> to) -> Result<size_t> {
    for (;;) {
      const ssize_t size = read(file->descriptor, to.data(), to.size());
      if (size >= 0) return static_cast<size_t>(size);
      if (errno != EINTR) {
        return Status::unavailable(std::string("it cannot be read: ") + std::strerror(errno));
      }
    }
  });
  if (Status other = check_head(reader, path); !other.ok()) return other;
  return reader;
}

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

bool is_user(resp::Words words) {
  return words.size() > 2 && is_word(words[0], "ACL") && is_word(words[1], "SETUSER");
}

bool Survey::counts(const CommandPlace& place) const {
  if (place.number() >= until) return false;
  const auto next = discarded.lower_bound(place.number());
  return next == discarded.end() || next->second > place.number();
}

Status DumpCheck::step(const CommandPlace& place, resp::Words words) {
  said_.reset();  // it was not the last line
  if (is_word(words[0], "SET")) {
    ++sets_;
    if (!time_.empty() && words.size() == 3) ++lasting_keys_[place.table()];
  }
  if (!is_word(words[0], "ECHO") || words.size() != 2) return {};
  const std::optional<resp::DumpHead> head = resp::parse_dump_head(words[1]);
  if (head && !time_.empty()) {
    return Status::invalid("a second dump begins with command " + std::to_string(place.number()) +
                           "; load each one separately");
  }
  if (head && place.number() == 1) {
    if (head->version > resp::kDumpVersion) {
      return Status::invalid("this dump is from a newer ram (format " +
                             std::to_string(head->version) + "); load it with that version");
    }
    time_ = head->time;
  }
  said_ = resp::parse_dump_tail(words[1]);
  return {};
}

Status DumpCheck::end() const {
  if (time_.empty() || !said_ || *said_ == sets_) return {};
  return Status::invalid("this dump says that it has " + std::to_string(*said_) +
                         " keys, and has " + std::to_string(sets_) + ": something was " +
                         (sets_ < *said_ ? "removed" : "added"));
}

Result<Survey> survey(CommandReader& commands) {
  using Next = CommandReader::Next;
  Survey survey;
  CommandPlace place;
  DumpCheck dump;
  std::vector<TableEvent> events;  // of the open transaction: they count only with its EXEC
  std::string text;                // what came before, as its hash, and some commands
  for (;;) {
    const Next came = commands.next();
    if (came == Next::kMalformed) return Status::invalid(commands.error());
    survey.cut = came == Next::kCut;
    if (survey.cut || came == Next::kEnd) break;
    resp::append_command(text, commands.words());
    if (text.size() > kHashedAtOnce) text = access::hash_of(text);
    const uint64_t transaction = place.transaction();
    const resp::Words words = place.step(commands.words());
    if (Status known = dump.step(place, words); !known.ok()) return known;
    if (std::optional<TableEvent> event = TableEvent::of(place.number(), place.table(), words)) {
      events.push_back(std::move(*event));
    } else if (is_word(commands.words()[0], "DISCARD") && transaction != 0) {
      survey.discarded[place.number()] = transaction;
      events.clear();
    }
    if (place.in_transaction()) continue;
    for (const TableEvent& event : events) survey.tables.record(event);
    events.clear();
  }
  survey.commands = place.number();
  survey.fingerprint = access::hash_of(text);
  survey.tables.finish("ram.load." + survey.fingerprint.substr(0, 16) + ".");
  if (place.in_transaction()) survey.until = place.transaction();
  survey.time = dump.time();
  survey.whole = dump.is_whole() && !survey.cut;
  if (Status same = dump.end(); survey.whole && !same.ok()) return same;
  return survey;
}

}  // namespace ram::cli
