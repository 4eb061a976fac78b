// Buffers the open transaction of an input that can be read only once, so that none of its commands
// is loaded before its EXEC.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "ram/status.h"
#include "resp/registry/command.h"

namespace ram::cli {

// A command that `ram load` has read.
struct FileCommand {
  uint64_t number = 0;  // from 1
  uint64_t line = 0;    // in a file of text lines; otherwise 0
  std::string_view table;
  resp::Words words;
  bool too_large = false;  // the oversized part is missing from `words`
};

class StreamedTransaction {
 public:
  // Returns false if the buffer is full. Its limit is that of one client's input
  // (kClientInputBytesMax).
  bool hold(const FileCommand& command);
  // Call it with `words` that are outside a transaction. If they are an EXEC, it calls `take` for
  // each buffered command, until that fails. The buffer is empty afterwards.
  Status end(resp::Words words, FunctionRef<Status(const FileCommand&)> take);

 private:
  struct Held {
    uint64_t number;
    uint64_t line;
    std::string table;
    std::vector<std::string> words;
    bool too_large;
  };

  std::vector<Held> held_;
  size_t bytes_ = 0;
};

}  // namespace ram::cli
