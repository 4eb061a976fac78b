// `ram serve --bootstrap-from FILE`: a cluster loads a dump, or a file of Redis (bootstrap_file.h),
// while it bootstraps and before it serves.
//
// Each initial member writes the time of its dump to one key (resp/registry/bootstrap.h). Once all
// have done so, the member with the latest dump loads it, in transactions that apply only while
// that key is unchanged. The last transaction deletes the key. Until then no node answers clients,
// so no client sees a partial load.
//
// - Nothing is loaded into a cluster that a client has written to. A member checks that before it
//   writes the key, and the key's revision shows whether anything came in between.
// - If the loader dies, a member with an equally recent dump clears the data and starts over. A
//   loader that was only partitioned finds the key changed, and its writes no longer apply.
// - A loader that resumes from its disk finds its own id in the key, and starts over too.
// - Before it loads, the loader writes a revision floor to another key. Only the leader can raise
//   the revision, so every member watches that key.
// - If the key is absent and anything was ever written, the cluster exists and nothing happens.
//
// Runs on its own thread until the cluster exists. Thread-safe.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sized_thread.h"
#include "cli/serve/bootstrap_file.h"
#include "ram/ram.h"

namespace ram::cli {

// The value of that key.
struct BootstrapState {
  // The revision that this value gets if nothing was written since its writer found the cluster
  // new. 0: that has been verified already.
  uint64_t writes = 0;
  uint64_t loader = 0;                    // the member that loads; 0: nobody yet
  std::string time;                       // of its dump
  std::map<uint64_t, std::string> dumps;  // the time of each member's dump

  bool operator==(const BootstrapState&) const = default;
};
std::string encode(const BootstrapState& state);
// Empty if another version wrote it.
std::optional<BootstrapState> decode_bootstrap_state(std::string_view text);

class DumpBootstrap {
 public:
  struct Options {
    BootstrapFile file;
    std::function<void(Severity, std::string_view)> log;
    // Called once, with the reason, if the dump cannot be loaded here. The node is unusable then.
    std::function<void(std::string_view why)> give_up;
    // Called if the cluster has data that is not from a dump of this bootstrap.
    std::function<void()> on_unused = [] {};
    // The node is memory-only, and has --revisions-from-clock.
    bool relies_on_clock = false;
  };

  // `node` outlives this.
  DumpBootstrap(Node& node, Options options);
  // Waits for a pending call to the node, so stop the node first.
  ~DumpBootstrap();
  DumpBootstrap(const DumpBootstrap&) = delete;

 private:
  enum class Step : uint8_t { kOver, kAgain };
  enum class Committed : uint8_t { kDone, kChanged, kFailed };  // kChanged: by another member

  void run();
  Step step();
  void check_file();
  Step say_dump(BootstrapState state, uint64_t revision);
  Step choose(BootstrapState state, uint64_t revision, const std::vector<Member>& members);
  Step take_over(BootstrapState state, uint64_t revision, const std::vector<Member>& members);
  Step load(uint64_t revision);
  Committed raise_revision(uint64_t revision);
  // Returns false unless a loader waits for the revision to rise. Raises it if this node leads.
  bool follow_floor();
  Committed restore_settings(const Definitions& settings, uint64_t revision);
  // Writes the key if its last change was at `revision`, or if it is absent and `revision` is 0.
  // Sets `written` to the new revision. kChanged: another member changed the key, or the cluster
  // was no longer at the revision `state.writes`.
  Committed write(BootstrapState state, uint64_t revision, uint64_t& written);
  // Abandons the bootstrap, because the cluster has other writes, which must be kept.
  Committed leave_as_it_is(uint64_t revision);
  // The next step when there is nothing to load.
  static Step after(Committed done) {
    return done == Committed::kFailed ? Step::kOver : Step::kAgain;
  }
  // Commits `edits` if the key's last change was at `revision`. Retries until the outcome is known.
  Committed commit(const Batch& edits, uint64_t revision, BatchResult* result = nullptr);
  // Errors: kInvalid, kOutOfMemory; kUnavailable if this object is being destroyed.
  Result<BatchResult> commit_until_known(const Batch& edits);
  // Logs `line`, and rate-limits repeats of it.
  void say(Severity severity, const std::string& line);
  bool pause(std::chrono::milliseconds time);

  Node& node_;
  Options options_;
  uint64_t self_ = 0;
  bool takes_part_ = false;                              // it has seen the bootstrap
  std::chrono::steady_clock::time_point waits_since_{};  // for other members' dumps, if set
  std::string said_;
  std::chrono::steady_clock::time_point said_at_{};
  std::mutex mutex_;
  std::condition_variable ended_;
  bool ending_ = false;
  SizedThread thread_;
};

}  // namespace ram::cli
