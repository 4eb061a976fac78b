// Runs the commands of a --bootstrap-from file on this node, which serves no client yet.
//
// Each transaction applies only while the bootstrap's key is unchanged (dump_bootstrap.h). It also
// advances a position in a second key, so a transaction with an unknown outcome can be sent again,
// and an RPUSH or INCR still counts once.
//
// Blocking; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/load/load_sink.h"
#include "ram/ram.h"
#include "resp/registry/command.h"

namespace ram::cli {

// Why BootstrapSink cannot run this command, as far as that is known without data. Empty: it can.
std::string why_not_bootstrapped(std::string_view table, resp::Words words);

// Errors: kInvalid, a command has failed; kUnavailable, another member has taken the bootstrap
// over; and those of `commit`.
class BootstrapSink final : public LoadSink {
 public:
  // Commits the batch, again and again until its outcome is known.
  using Commit = std::function<Result<BatchResult>(const Batch&)>;

  // `revision` is that of the bootstrap's key. `node` outlives this.
  BootstrapSink(Node& node, uint64_t revision, Commit commit);

  Status write(std::string_view table, resp::Words words, std::string position,
               std::string origin) override;
  void leave_out(const std::string& what, uint64_t count, std::string position,
                 std::string_view origin) override;
  Status amend(std::string_view table, resp::Words words) override;
  Status flush() override;
  bool may_change_deadline(std::string_view, std::string_view) override { return true; }
  Result<std::vector<int64_t>> deadlines(std::string_view table,
                                         const std::vector<std::string_view>& keys) override;
  Result<std::vector<RespValue>> read_all(std::string_view table, const Reads& reads) override;

  // Call it last. It deletes both keys, so that the nodes begin to serve.
  Status finish();

 private:
  struct Step {
    size_t index;
    const resp::Command* command;
    resp::AnswerWriter answer;
  };

  // The start of the next transaction: its conditions, and the next position.
  Batch guarded() const;
  std::string next_position() const;
  // After a transaction has applied or conflicted. Returns whether it has applied, now or earlier.
  Result<bool> advance();
  Status update(const resp::Command& command, std::string_view table, resp::Words words);

  Node& node_;
  const uint64_t revision_;
  const Commit commit_;
  uint64_t transactions_ = 0;
  uint64_t position_revision_ = 0;  // 0: the key is absent
  Batch batch_;
  std::vector<Step> steps_;
  size_t commands_ = 0;  // these three describe batch_
  size_t words_ = 0;
  size_t bytes_ = 0;
  Status failure_;
};

}  // namespace ram::cli
