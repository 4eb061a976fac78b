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
#include "script/program.h"

namespace ram::resp {

// A script, and what it was like so far: hints, on which nothing rests.
struct KnownScript {
  explicit KnownScript(script::Program of) : program(std::move(of)) {}

  const script::Program program;
  std::atomic<bool> has_run = false;  // and held up nobody
  std::atomic<bool> writes = false;   // at least once it did
  std::atomic<Instant> slow_until{Instant{}};
};

class ScriptSources {
 public:
  using Known = std::shared_ptr<KnownScript>;

  // Remembers it. Errors: kInvalid, its first line makes no sense.
  Result<Known> remember(std::string_view source);
  // Null: neither remembered nor stored, as far as `moment` shows.
  Known find(std::string_view sha, const Moment& moment);
  // The same, whatever is remembered.
  Known find_loaded(std::string_view sha, const Moment& moment);
  // Forgets what it remembers if all were to be forgotten since.
  void follow(const Moment& moment);

  // Whether it is remembered, and has done nothing but read.
  bool only_reads(std::string_view source);
  bool named_only_reads(std::string_view sha);

  // Somebody was told that there is no such one.
  void on_missing(const std::string& sha);
  bool is_wanted(const std::string& sha);
  // It is there for everybody.
  void on_loaded(const std::string& sha);

 private:
  // Views of the scripts themselves.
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
  // What was not used since the older ones were the newer ones is forgotten.
  Scripts newer_;
  Scripts older_;
  std::unordered_set<std::string> wanted_;
  uint64_t flushed_ = 0;  // the revision of that
};

}  // namespace ram::resp
