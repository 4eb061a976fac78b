// `ram serve --found-from FILE`: a cluster that is being founded takes a dump before its first
// answer.
//
// Each founder says in the log, at one key (resp/registry/bootstrap.h), of which moment its dump
// is. Once all members have said so, the one with the latest dump loads it, in transactions that
// hold only while that key is as this node wrote it; the last of them erases the key. Until then no
// node answers clients: so nobody sees a part of it.
//
// - Nothing is loaded into a cluster that somebody wrote to: the writes of that key must have been
//   the first of all, which their revisions tell.
// - If the loader dies, another with a dump as late clears what there is and begins again; one that
//   was only cut off finds its key changed, and has no effect any more.
// - Where the key is gone, and something was ever written, the cluster is there: nothing happens.
//
// A thread of its own, from the start until the cluster is there. Thread-safe.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "ram/ram.h"

namespace ram::cli {

// What stands at that key.
struct FoundingState {
  // Of the key: as many as the cluster had, if nobody else wrote. 0: that is known.
  uint64_t writes = 0;
  uint64_t loader = 0;                    // the member that loads; 0: nobody yet
  std::string time;                       // of its dump
  std::map<uint64_t, std::string> dumps;  // by member: of which moment its dump is

  bool operator==(const FoundingState&) const = default;
};
std::string encode(const FoundingState& state);
// Nothing: another version wrote it.
std::optional<FoundingState> decode_founding_state(std::string_view text);

// Ok, and of which moment it is: `path` is a whole dump, and nothing else. Reads all of it.
Result<std::string> check_founding_dump(const std::string& path);

class DumpFounding {
 public:
  struct Options {
    std::string path;
    std::string time;  // as check_founding_dump() said
    std::function<void(Severity, std::string_view)> log;
    // Called once if the dump cannot be loaded here, with the reason: this node is of no use then.
    std::function<void(std::string_view why)> give_up;
  };

  // `node` outlives this.
  DumpFounding(Node& node, Options options);
  // Waits for a call of the node; let that stop before.
  ~DumpFounding();
  DumpFounding(const DumpFounding&) = delete;

 private:
  enum class Step : uint8_t { kOver, kAgain };
  enum class Committed : uint8_t { kDone, kChanged, kFailed };  // kChanged: the key is another's

  void run();
  Step step();
  Step say_dump(FoundingState state, uint64_t revision);
  Step choose(FoundingState state, uint64_t revision, const std::vector<Member>& members);
  Step take_over(FoundingState state, uint64_t revision, const std::vector<Member>& members);
  Step load(uint64_t revision);
  // Writes the key if `revision` last changed it, 0: if there is none; `written` is the new one.
  // kChanged: it was another's, or others wrote to the cluster before.
  Committed write(FoundingState state, uint64_t revision, uint64_t& written);
  // Others have written: theirs is what counts.
  Committed leave_as_it_is(uint64_t revision);
  // What follows where nothing is to be loaded.
  static Step after(Committed done) {
    return done == Committed::kFailed ? Step::kOver : Step::kAgain;
  }
  // On condition that `revision` last changed the key; again until it is known how it went.
  Committed commit(const Batch& edits, uint64_t revision, BatchResult* result = nullptr);
  // Each line once in a while.
  void say(Severity severity, const std::string& line);
  bool pause(std::chrono::milliseconds time);

  Node& node_;
  const Options options_;
  uint64_t self_ = 0;
  bool takes_part_ = false;                              // it has seen the founding
  std::chrono::steady_clock::time_point waits_since_{};  // for the dumps of others; or never
  std::string said_;
  std::chrono::steady_clock::time_point said_at_{};
  std::mutex mutex_;
  std::condition_variable ended_;
  bool ending_ = false;
  std::thread thread_;
};

}  // namespace ram::cli
