// Where the commands of a file go: to a node over the network (load_target.h), or into the cluster
// that this process bootstraps.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/client/reply_reader.h"
#include "ram/status.h"
#include "resp/protocol/args.h"

namespace ram::cli {

// An error from any function means that the load cannot continue.
class LoadSink {
 public:
  using Counts = std::map<std::string, uint64_t>;

  // `position` is where to resume once this is written. `origin` tells the user where to find the
  // command in the input; it may be empty. Requires: `words` are a known command.
  virtual Status write(std::string_view table, resp::Words words, std::string position,
                       std::string origin) = 0;
  // Like write(), but records `count` items of kind `what` that cannot be loaded.
  virtual void leave_out(const std::string& what, uint64_t count, std::string position,
                         std::string_view origin) = 0;
  // A write that corrects earlier ones: it leaves the position as it is, and is not counted.
  virtual Status amend(std::string_view table, resp::Words words) = 0;
  virtual Status flush() = 0;

  // False if the user is denied PEXPIRETIME or PEXPIREAT on that key. Changes nothing.
  virtual bool may_change_deadline(std::string_view table, std::string_view key) = 0;
  // The reply to PEXPIRETIME for each of `keys`. Writes that are not flushed may be missing.
  virtual Result<std::vector<int64_t>> deadlines(std::string_view table,
                                                 const std::vector<std::string_view>& keys) = 0;
  // Runs reads, and returns their replies. WRONGTYPE is a reply, not a failure. Writes that are not
  // flushed may be missing.
  using Reads = std::vector<std::vector<std::string_view>>;
  virtual Result<std::vector<RespValue>> read_all(std::string_view table, const Reads& reads) = 0;

 protected:
  ~LoadSink() = default;
};

// Adds `count` to the kind `what`, and returns its printable form. The number of kinds is bounded.
std::string count_kind(LoadSink::Counts& counts, std::string_view what, uint64_t count);
// "3 HSET (why), 2 ZADD (why)", in the order of their names.
std::string list_counts(const LoadSink::Counts& counts);

}  // namespace ram::cli
