// Reads an RDB file of Redis or Valkey, and turns it into commands (docs/formats/rdb.md).
//
// The reader terminates on any input, and its memory does not grow with the file or with a key,
// apart from hash templates. The checksum comes last, so read a file twice: once to check it, and
// once to use it.
#pragma once

#include <cstdint>
#include <string_view>

#include "ram/status.h"
#include "resp/rdb/key_commands.h"
#include "resp/rdb/rdb_input.h"

namespace ram::resp::rdb {

// Whether a file that begins with `head` claims to be an RDB file.
bool is_rdb(std::string_view head);

struct FileInfo {
  uint64_t bytes = 0;           // with the checksum; an append-only file continues after them
  int64_t created_seconds = 0;  // since 1970; 0 if the file does not say
};

// The commands depend only on the bytes: keys that have expired are among them. They assume that
// table 0 is selected at first. Errors: kInvalid, with the cause; and those of the input's source.
Result<FileInfo> read_file(Input& input, CommandSink& sink);

}  // namespace ram::resp::rdb
