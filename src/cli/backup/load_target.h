// Writes to a node, some hundred at a time, for `ram load`: each once, whatever breaks meanwhile.
//
// Those that are sent together are one transaction. It also says, at a key of a table of its own,
// from where the load goes on then, and it holds only while that is as it was before. So the
// cluster itself knows how far it is: what was perhaps applied can be sent again, and a load that
// was killed goes on where it stopped. What the node refuses for good is counted, and the rest goes
// on. What was not taken stands beside the place, so that the load that comes to the end names all.
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "cli/client/resp_client.h"
#include "ram/status.h"
#include "resp/registry/command.h"

namespace ram::cli {

// Where places are kept. They have no TTL: a cache would evict them first, and forget what is done.
inline constexpr std::string_view kPlaces = "ram.load";

class LoadTarget {
 public:
  using Connect = std::function<Result<RespClient>()>;
  using Counts = std::map<std::string, uint64_t>;
  using Tell = std::function<void(const std::string& why)>;

  // `patience`: for how long a node, or a majority, that is away is waited for. `tell` is called
  // when that takes more than a moment.
  LoadTarget(Connect connect, std::chrono::milliseconds patience, Tell tell)
      : connect_(std::move(connect)), patience_(patience), tell_(std::move(tell)) {}

  // Errors, of all that follow: it cannot go on.
  //
  // First: `source` tells what is loaded from all else. place() is then `from`; if that is empty,
  // where a load of the same stopped before; else `first`.
  Status begin(const std::string& source, const std::string& from, const std::string& first);
  // `place`: from where to go on once this is written. `origin`: where a person finds the command;
  // it may be empty.
  Status write(std::string_view table, resp::Words words, std::string place,
               std::string origin = {});
  // The same for `count` of `what` that cannot be taken.
  void leave_out(const std::string& what, uint64_t count, std::string place,
                 std::string_view origin = {});
  // A write that corrects earlier ones: it leaves the place as it is, and is not among taken().
  Status amend(std::string_view table, resp::Words words);
  Status flush();
  // Last: the place is forgotten.
  Status end();
  // How many keys each table of the cluster has now.
  Result<Counts> table_sizes();
  // False if the user is denied PEXPIRETIME or PEXPIREAT on that key. Changes nothing.
  bool may_change_deadline(std::string_view table, std::string_view key);
  // What PEXPIRETIME answers for each of `keys`.
  Result<std::vector<int64_t>> deadlines(std::string_view table,
                                         const std::vector<std::string_view>& keys);

  // All before it is in the cluster, or among not_taken().
  std::string place() const { return mark_.substr(0, mark_.find(' ')); }
  uint64_t taken() const { return taken_; }
  // How many were left out or refused, by what they were and why; also before it was stopped.
  const Counts& not_taken() const { return not_taken_; }
  // A line for each of the first of them that have an origin; only of this run.
  const std::vector<std::string>& examples() const { return examples_; }

 private:
  struct Write {
    std::string table;
    std::string name;
    std::string bytes;  // as it is sent
    std::string origin;
    bool is_counted = true;
  };
  using Replies = std::vector<RespValue>;
  // kAgain: not now; kOver: never. why_ says why.
  enum class Verdict : uint8_t { kDone, kAgain, kOver };

  Status insist(FunctionRef<Verdict()> attempt);
  Verdict send(const std::string& requests, size_t count, Replies& replies);
  // kDone: it is the command's own error, or none.
  Verdict judge(const RespValue& reply);
  // One command that may be repeated. Ok, and its own error in `reply`, if it was refused for good.
  Status run(std::string_view table, resp::Words words, RespValue& reply);

  Status enqueue(Write write);
  Verdict commit(const std::string& next_mark);
  Verdict read_refusal(const Replies& replies, const std::vector<size_t>& places);
  void count(const Write& write, const RespValue& reply);
  void count_not_taken(std::string_view what, uint64_t count, std::string_view origin);
  std::string new_mark() const;
  void go_on_from(std::string mark);

  const Connect connect_;
  const std::chrono::milliseconds patience_;
  const Tell tell_;
  std::unique_ptr<RespClient> node_;
  bool answered_ = false;  // else it may be no node
  Status why_;
  std::string key_;
  // What stands there: the place, a blank, and digits that are others each time; then a line
  // "COUNT WHAT" for each kind of what was not taken before that place.
  std::string mark_;
  std::string reached_;  // the place once all that waits is written
  std::vector<Write> waiting_;
  size_t waiting_bytes_ = 0;
  uint64_t taken_ = 0;
  Counts not_taken_;
  std::vector<std::string> examples_;
};

}  // namespace ram::cli
