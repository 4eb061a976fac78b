// The scripts that this node knows by name: by the SHA-1 of their source.
//
// Scripts from SCRIPT LOAD are known to every node (script_store.h). Scripts from EVAL are
// remembered here: the last thousand or so, and fewer if they are long. If a client had asked for
// one by its name, it is also cached for all nodes, because client libraries send EVAL after
// NOSCRIPT and may ask another node the next time.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/clock.h"
#include "ram/moment.h"
#include "ram/status.h"
#include "resp/exec/running_functions.h"
#include "script/program.h"

namespace ram::resp {

// A script, and how it has behaved so far. These are only hints: correctness never depends on them.
struct KnownScript {
  explicit KnownScript(script::Program of) : program(std::move(of)) {}

  const script::Program program;
  std::atomic<bool> has_run = false;           // without delaying other jobs
  std::atomic<bool> writes = false;            // it has written at least once
  std::atomic<bool> compiles_quickly = false;  // so compiling does not count against its slice
  std::atomic<Instant> slow_until{Instant{}};
  std::atomic<Instant> overran_at{Instant::min()};  // when it last used up its slice
};

class ScriptSources {
 public:
  using Known = std::shared_ptr<KnownScript>;

  // Remembers the script. Returns kInvalid if its first line (#!) is not valid.
  Result<Known> remember(std::string_view source);
  // Null if the script is neither remembered nor stored in `moment`.
  Known find(std::string_view sha, const Moment& moment);
  // The same, but ignores the remembered scripts.
  Known find_loaded(std::string_view sha, const Moment& moment);
  // Forgets the remembered scripts if `moment` shows a new SCRIPT FLUSH.
  void follow(const Moment& moment);

  // Whether the script is remembered, and has only read so far.
  bool only_reads(std::string_view source);
  bool named_only_reads(std::string_view sha);

  // The hints for a function, which start anew when its library changes.
  Known function(std::string_view name, std::string_view sha, script::Flags flags);
  bool function_only_reads(std::string_view name);
  RunningFunctions& running_functions() { return running_functions_; }

  // A client got NOSCRIPT for this script.
  void on_missing(const std::string& sha);
  bool is_wanted(const std::string& sha);
  // The script is now stored for all nodes.
  void on_loaded(const std::string& sha);

 private:
  // The keys are views into the scripts themselves.
  using Index = std::unordered_map<std::string_view, Known>;
  struct Scripts {
    Index by_name;
    Index by_source;
    size_t bytes = 0;
  };

  // Require: mutex_ is held.
  Known recall(Index Scripts::*index, std::string_view key);
  void keep(const Known& known);

  std::mutex mutex_;
  // Two generations. When newer_ replaces older_, the scripts that were not used since the previous
  // such change are forgotten.
  Scripts newer_;
  Scripts older_;
  std::unordered_map<std::string, Known> functions_;  // by name in lower case
  RunningFunctions running_functions_;
  std::unordered_set<std::string> wanted_;
  std::atomic<bool> has_wanted_ = false;  // written under mutex_
  uint64_t flushed_ = 0;                  // the revision of the last SCRIPT FLUSH
};

}  // namespace ram::resp
