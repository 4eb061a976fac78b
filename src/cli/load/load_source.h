// The input of `ram load` or --bootstrap-from, as one sequence of commands. It is one of:
//
// - a file of commands: a dump, a plain append-only file, or typed text;
// - an RDB file, which commands may follow (an append-only file with a preamble);
// - the parts of an append-only directory, one after the other.
//
// Files are opened once and read up to the size that they had then. So each pass sees the same
// commands, even if a server appends to the files or replaces them. An RDB file from a pipe is
// copied to a temporary file, because its checksum must be verified before it is used.
//
// Blocking; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "ram/status.h"
#include "resp/protocol/args.h"
#include "resp/rdb/rdb_file.h"

namespace ram::cli {

struct SourceCommand {
  enum class Fault : uint8_t {
    kNone,
    kTooLarge,  // the oversized part is missing from `words`
    kLeftOut,   // no command can express this item; `words` are ECHO, what it is, and perhaps its
                // key
  };

  resp::Words words;
  uint64_t line = 0;  // in a file of text lines; otherwise 0
  Fault fault = Fault::kNone;
};

// What a pass has found out about the source.
struct SourceInfo {
  bool is_cut = false;          // the last command is truncated
  bool is_of_redis = false;     // it has an RDB part, or is an append-only directory
  bool has_log = false;         // it has commands besides those of an RDB part
  int64_t created_seconds = 0;  // of the RDB part, since 1970; 0: unknown
};

class LoadSource {
 public:
  using Visitor = FunctionRef<Status(const SourceCommand&)>;

  // "-" is standard input. With `copies_text`, typed text from a pipe can be read twice, too.
  // Errors: kInvalid, with one line that says what to do.
  static Result<LoadSource> open(const std::string& path, bool copies_text = false);

  bool can_be_read_twice() const { return can_be_read_twice_; }
  bool is_pipe() const { return is_pipe_; }
  // Calls `visit` for each command. Errors: the first of `visit`; kInvalid if the input is damaged.
  Result<SourceInfo> read(Visitor visit) const;

 private:
  // Reads into the span from an offset on, and returns the number of bytes; 0 at the end.
  using ReadAt = std::function<Result<size_t>(uint64_t, std::span<char>)>;
  struct Part {
    std::string name;  // empty unless it is part of a directory
    ReadAt read_at;
    bool begins_with_rdb = false;
  };

  Status add_part(const std::string& path, std::string name, bool copies_text = false);
  static Status read_part(const Part& part, bool is_last, Visitor visit, SourceInfo& info);

  std::vector<Part> parts_;
  bool can_be_read_twice_ = true;
  bool is_pipe_ = false;
};

// Calls `visit` for the commands of one RDB file. Errors: as LoadSource::read().
Result<resp::rdb::FileInfo> visit_rdb(resp::rdb::Input::Source bytes, LoadSource::Visitor visit);
// The same for a payload of DUMP, of any size, with the commands that create `key`.
Status visit_payload(std::string_view payload, std::string_view key, LoadSource::Visitor visit);

}  // namespace ram::cli
