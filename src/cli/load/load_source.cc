#include "cli/load/load_source.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <utility>

#include "base/saved_text.h"
#include "base/text.h"
#include "cli/load/load_commands.h"
#include "cli/load/load_manifest.h"
#include "cli/load/load_split.h"
#include "resp/rdb/payload.h"
#include "resp/rdb/rdb_file.h"
#include "resp/rdb/spill_buffer.h"

namespace ram::cli {
namespace {

constexpr size_t kSourceHeadBytes = 8;

class OpenFile {
 public:
  explicit OpenFile(const std::string& path)
      : descriptor_(path == "-" ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}
  ~OpenFile() {
    if (descriptor_ > STDERR_FILENO) close(descriptor_);
  }
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  Status inspect() {
    struct stat kind {};
    if (descriptor_ < 0 || fstat(descriptor_, &kind) != 0) return unreadable(Code::kInvalid);
    is_regular_ = S_ISREG(kind.st_mode);
    if (!is_regular_) return {};
    begin_ = std::max<off_t>(lseek(descriptor_, 0, SEEK_CUR), 0);
    size_ = static_cast<uint64_t>(std::max<off_t>(kind.st_size - begin_, 0));
    return {};
  }
  bool is_regular() const { return is_regular_; }

  // A pipe ignores `offset`, and gives its next bytes.
  Result<size_t> read_at(uint64_t offset, std::span<char> to) const {
    for (;;) {
      const ssize_t size =
          is_regular_ ? pread(descriptor_, to.data(), std::min<uint64_t>(to.size(), size_ - offset),
                              begin_ + static_cast<off_t>(offset))
                      : read(descriptor_, to.data(), to.size());
      if (size >= 0) return static_cast<size_t>(size);
      if (errno != EINTR) return unreadable(Code::kUnavailable);
    }
  }

 private:
  static Status unreadable(Code code) {
    return {code, std::string("it cannot be read: ") + std::strerror(errno)};
  }

  const int descriptor_;
  bool is_regular_ = false;
  off_t begin_ = 0;
  uint64_t size_ = 0;
};

Result<std::string> read_head(const OpenFile& file) {
  std::string head(kSourceHeadBytes, '\0');
  size_t size = 0;
  while (size < head.size()) {
    const Result<size_t> read = file.read_at(size, std::span(head).subspan(size));
    if (!read.ok()) return read.status();
    if (*read == 0) break;
    size += *read;
  }
  return head.substr(0, size);
}

// Refuses what would otherwise be taken for lines of unknown commands.
Status check_head(std::string_view head, std::string_view path) {
  struct Compression {
    std::string_view magic;
    std::string_view tool;
  };
  static constexpr std::array<Compression, 6> kCompressions = {{{"\x1F\x8B", "gunzip"},
                                                                {"\xFD\x37zXZ", "unxz"},
                                                                {"\x28\xB5\x2F\xFD", "unzstd"},
                                                                {"\x04\x22\x4D\x18", "unlz4"},
                                                                {"BZh", "bunzip2"},
                                                                {"PK\x03\x04", "unzip"}}};
  for (const auto& [magic, tool] : kCompressions) {
    if (head.starts_with(magic)) {
      return Status::invalid("this is compressed; unpack it first, with " + std::string(tool));
    }
  }
  if (head.starts_with("VCS")) {
    return Status::invalid(
        "this RDB file is compressed as a whole, by Valkey's `rdbcompression lz4`; run CONFIG SET "
        "rdbcompression yes and SAVE there, or copy from the running server, with ram load "
        "redis://HOST:PORT");
  }
  if (is_utf16(head)) {
    return Status::invalid("this is text in UTF-16; save it as UTF-8");
  }
  if (path.ends_with(".rdb") && !resp::rdb::is_rdb(head) && !head.starts_with('*')) {
    return Status::invalid("it is damaged or truncated: an RDB file begins with REDIS or VALKEY");
  }
  return {};
}

Status copy_pipe(const OpenFile& pipe, resp::SpillBuffer& copy) {
  std::string piece(size_t{64} << 10, '\0');
  for (;;) {
    const Result<size_t> read = pipe.read_at(0, piece);
    if (!read.ok() || *read == 0) return read.status();
    copy.append(std::string_view(piece).substr(0, *read));
  }
}

// Passes the commands of RDB data on, up to the visitor's first error. That also stops `input`,
// unless it is null.
class RdbVisit final : public resp::rdb::CommandSink {
 public:
  RdbVisit(resp::rdb::Input* input, const LoadSource::Visitor& visit)
      : input_(input), visit_(visit) {}

  void command(resp::Words words) override { pass({.words = words}); }
  void left_out(std::string_view what) override {
    const std::array<std::string_view, 2> words = {"ECHO", what};
    pass({.words = words, .fault = SourceCommand::Fault::kLeftOut});
  }
  void value_left_out(std::string_view key, std::string_view what) override {
    const std::array<std::string_view, 3> words = {"ECHO", what, key};
    pass({.words = words, .fault = SourceCommand::Fault::kLeftOut});
  }
  const Status& visited() const { return visited_; }

 private:
  void pass(const SourceCommand& command) {
    if (!visited_.ok() || (input_ != nullptr && !input_->ok())) return;
    visited_ = visit_(command);
    if (input_ != nullptr) input_->fail(visited_);
  }

  Status visited_;
  resp::rdb::Input* const input_;
  const LoadSource::Visitor& visit_;
};

// `redis-cli --rdb -` cannot remove the marker that ends a diskless transfer from its output.
constexpr size_t kTransferMarkerBytes = 40;

bool is_transfer_marker(std::string_view rest) {
  return rest.size() == kTransferMarkerBytes &&
         rest.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

Status in_part(const std::string& name, const Status& status) {
  if (status.ok() || name.empty()) return status;
  return {status.code(), printable(name) + ": " + status.message()};
}

}  // namespace

Result<resp::rdb::FileInfo> visit_rdb(resp::rdb::Input::Source bytes, LoadSource::Visitor visit) {
  resp::rdb::Input input(std::move(bytes));
  RdbVisit sink(&input, visit);
  return resp::rdb::read_file(input, sink);
}

Status visit_payload(std::string_view payload, std::string_view key, LoadSource::Visitor visit) {
  RdbVisit sink(nullptr, visit);
  const Status read =
      resp::rdb::read_payload(payload, key, sink, {.words = SIZE_MAX, .bytes = SIZE_MAX});
  return sink.visited().ok() ? read : sink.visited();
}

Result<LoadSource> LoadSource::open(const std::string& path, bool copies_text) {
  Result<std::vector<std::filesystem::path>> parts = std::vector<std::filesystem::path>();
  if (path != "-") parts = find_aof_parts(path);
  if (!parts.ok()) return parts.status();
  LoadSource source;
  Status added = parts->empty() ? source.add_part(path, "", copies_text) : Status();
  for (const std::filesystem::path& part : *parts) {
    if (added.ok()) added = in_part(part.filename(), source.add_part(part, part.filename()));
  }
  if (!added.ok()) return added;
  return source;
}

Status LoadSource::add_part(const std::string& path, std::string name, bool copies_text) {
  // Shared, because a std::function must be copyable.
  const auto file = std::make_shared<OpenFile>(path);
  if (Status inspected = file->inspect(); !inspected.ok()) return inspected;
  const Result<std::string> head = read_head(*file);
  if (!head.ok()) return head.status();
  if (Status known = check_head(*head, path); !known.ok()) return known;
  is_pipe_ = is_pipe_ || !file->is_regular();
  Part part{.name = std::move(name), .begins_with_rdb = resp::rdb::is_rdb(*head)};
  const bool needs_check = part.begins_with_rdb || (copies_text && !head->starts_with('*'));
  if (needs_check && !file->is_regular()) {
    const auto copy = std::make_shared<resp::SpillBuffer>();
    copy->append(*head);
    if (Status copied = copy_pipe(*file, *copy); !copied.ok()) return copied;
    part.read_at = [copy](uint64_t offset, std::span<char> to) { return copy->read(offset, to); };
  } else {
    can_be_read_twice_ = can_be_read_twice_ && file->is_regular();
    part.read_at = [file, first = *head](uint64_t offset, std::span<char> to) -> Result<size_t> {
      if (offset < first.size()) return first.copy(to.data(), to.size(), offset);
      return file->read_at(offset, to);
    };
  }
  parts_.push_back(std::move(part));
  return {};
}

Result<SourceInfo> LoadSource::read(Visitor visit) const {
  SourceInfo info;
  Status stopped;
  const auto visit_once = [&](const SourceCommand& command) { return stopped = visit(command); };
  for (const Part& part : parts_) {
    const bool is_last = &part == &parts_.back();
    Status done = read_part(part, is_last, visit_once, info);
    if (!stopped.ok()) return stopped;
    if (done.ok() && info.is_cut && !is_last) {
      done = Status::invalid("it is truncated, and is not the last part");
    }
    if (!done.ok()) return in_part(part.name, done);
  }
  return info;
}

Status LoadSource::read_part(const Part& part, bool is_last, Visitor visit, SourceInfo& info) {
  uint64_t offset = 0;
  const auto next_bytes = [&part, &offset](std::span<char> to) {
    Result<size_t> read = part.read_at(offset, to);
    offset += read.ok() ? *read : 0;
    return read;
  };
  // A server starts each of its files, and the commands after a preamble, in database 0.
  static constexpr std::array<std::string_view, 2> kSelectFirst = {"SELECT", "0"};
  const bool is_of_redis = part.begins_with_rdb || !part.name.empty();
  info.is_of_redis = is_of_redis;
  if (part.begins_with_rdb) {
    if (Status visited = visit({.words = kSelectFirst}); !visited.ok()) return visited;
    const Result<resp::rdb::FileInfo> file = visit_rdb(next_bytes, visit);
    if (!file.ok()) return file.status();
    offset = file->bytes;
    info.created_seconds = file->created_seconds;
    std::array<char, kTransferMarkerBytes + 1> rest{};
    const Result<size_t> size = part.read_at(offset, rest);
    if (size.ok() && is_transfer_marker({rest.data(), *size})) offset += *size;
  }
  CommandReader::Limits limits{.words_max = CommandReader::kLimitsOfRedis.words_max};
  if (is_of_redis) limits.command_bytes_max = CommandReader::kLimitsOfRedis.command_bytes_max;
  CommandReader reader(next_bytes, limits);
  if (is_of_redis) {
    reader.expect_arrays(offset);
    if (Status visited = visit({.words = kSelectFirst}); !visited.ok()) return visited;
  }
  using Next = CommandReader::Next;
  using Fault = SourceCommand::Fault;
  for (;;) {
    const uint64_t intact_bytes = reader.bytes();
    const Next came = reader.next();
    if (came == Next::kMalformed) {
      if (!is_of_redis || !is_last) return Status::invalid(reader.error());
      return Status::invalid(reader.error() +
                             "; to load what precedes the damage, shorten a copy of the file with "
                             "truncate -s " +
                             std::to_string(intact_bytes));
    }
    info.is_cut = came == Next::kCut;
    if (info.is_cut || came == Next::kEnd) return {};
    info.has_log = true;
    const resp::Words words = reader.words();
    const Fault fault = came == Next::kTooLarge ? Fault::kTooLarge : Fault::kNone;
    const auto visit_part = [&](resp::Words each) {
      return visit({.words = each, .line = reader.line(), .fault = fault});
    };
    // Each part gets a command number here. Other commands keep theirs, and Feed splits them,
    // because stored positions of earlier versions have those numbers.
    const bool splits = reader.line() == 0 && fault == Fault::kNone &&
                        !has_repeatable_parts(words) && needs_split(words);
    Status visited = splits ? split_command(words, visit_part) : visit_part(words);
    if (!visited.ok()) return visited;
  }
}

}  // namespace ram::cli
