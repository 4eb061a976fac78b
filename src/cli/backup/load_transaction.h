// The transaction at hand of commands that can be read only once: nothing of it is taken before
// its EXEC has come.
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

// One of what `ram load` reads.
struct FileCommand {
  uint64_t number = 0;  // from 1
  uint64_t line = 0;    // in a typed file; 0: it is none
  std::string_view table;
  resp::Words words;
  bool too_large = false;  // then that is missing in its words
};

class StreamedTransaction {
 public:
  // False: there is no room, which is that of one client's input (kClientInputBytesMax).
  bool hold(const FileCommand& command);
  // `words` are outside of a transaction. If they are an EXEC, `take` is called for all that was
  // held, until it fails. Nothing is held afterwards.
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
