// The long-running function calls of this node, for FUNCTION STATS and FUNCTION KILL.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <list>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "resp/protocol/args.h"

namespace ram::resp {

class RunningFunctions {
 public:
  // Lists a call for as long as it lives. `words` and `stop` outlive it.
  class Call {
   public:
    Call(RunningFunctions& all, Words words, Instant began, std::atomic<bool>& stop)
        : all_(all), words_(words), began_(began), stop_(stop) {
      const std::lock_guard lock(all_.mutex_);
      all_.calls_.push_back(this);
    }
    ~Call() {
      const std::lock_guard lock(all_.mutex_);
      all_.calls_.remove(this);
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

   private:
    friend class RunningFunctions;
    RunningFunctions& all_;
    const Words words_;
    const Instant began_;
    std::atomic<bool>& stop_;
  };

  struct Report {
    std::vector<std::string> words;
    Instant began;
  };
  // Reports the call that has run longest.
  std::optional<Report> oldest() {
    const std::lock_guard lock(mutex_);
    if (calls_.empty()) return std::nullopt;
    const Call& call = *calls_.front();
    return Report{.words = {call.words_.begin(), call.words_.end()}, .began = call.began_};
  }

  // Stops all calls. Returns whether there were any.
  bool kill() {
    const std::lock_guard lock(mutex_);
    for (Call* const call : calls_) call->stop_ = true;
    return !calls_.empty();
  }

 private:
  std::mutex mutex_;
  std::list<Call*> calls_;
};

}  // namespace ram::resp
