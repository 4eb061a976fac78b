// Streams a snapshot of all tables, in pieces, as the commands that recreate it.
//
// While a dump runs, the node keeps the old versions that writers replace, and never slows the
// writers. So the dump is aborted if its client reads nothing for kPatience, or if the node has no
// memory for more old versions.
//
// Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "ram/node.h"

namespace ram::resp {

class DumpStream {
 public:
  struct Options {
    bool with_users = false;         // and their password hashes
    bool has_password_file = false;  // so `default` needs a password, whatever its rules say
    // The first piece is a DumpPart. Without this, a dump fails unless it has all slots.
    bool is_part = false;
    // For that DumpPart.
    std::vector<std::pair<std::string, std::string>> settings = {};
    std::vector<std::string> rivals = {};
  };

  // Dumps what `node` has applied by now. `node` and `clock` outlive this. `permit` is held until
  // the dump is over.
  DumpStream(Node& node, const Clock& clock, Options options, std::shared_ptr<const void> permit);
  ~DumpStream();

  // Calls `ready`, at once or in another thread, when next() is to be called.
  void prepare(std::function<void()> ready);
  // Returns about `bytes` of whole commands, or an empty string if none is ready yet. Returns
  // nullopt when the dump is complete, or has failed as why_over() says.
  std::optional<std::string> next(size_t bytes);
  const std::string& why_over() const { return why_over_; }
  bool is_over() const { return running_ == nullptr; }
  bool has_users() const { return options_.with_users; }
  // Ends the dump early; why_over() then has `why`.
  void give_up(std::string why);

  // Call it about once a second.
  void look();

 private:
  static constexpr Duration kPatience = std::chrono::seconds(20);

  class Running;

  const Clock& clock_;
  const Options options_;
  std::unique_ptr<Running> running_;  // null: the dump is over
  std::string why_over_;
  Instant asked_at_;
};

}  // namespace ram::resp
