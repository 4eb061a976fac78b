// A command that waits for an event that may never come, such as WAIT.
//
// When a client's input ends, the server cannot tell whether it has gone or only waits for its
// replies, as `nc` does after a pipeline. So the command may still finish if that takes little
// time, and is cancelled otherwise.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>

#include "base/clock.h"

namespace ram::resp {

class BlockedCommand {
 public:
  // How long any command may still wait after the end of the input.
  static constexpr Duration kGrace = std::chrono::milliseconds(500);
  // A timeout up to this is waited out, unless the connection owns keys that others may need.
  static constexpr Duration kShortTimeout = std::chrono::seconds(10);

  // `timeout` is the command's own, or empty if it has none. `cancel` is called when this is
  // destroyed, also after the reply. The command must still call its Finish, at the latest soon
  // after that.
  BlockedCommand(std::optional<Duration> timeout, std::function<void()> cancel)
      : is_short_(timeout && *timeout <= kShortTimeout), cancel_(std::move(cancel)) {}
  ~BlockedCommand() { cancel_(); }
  BlockedCommand(const BlockedCommand&) = delete;
  BlockedCommand& operator=(const BlockedCommand&) = delete;

  // When to cancel it, given that the input has ended by `now`; kNever: it ends by itself.
  Instant deadline_after_end(Instant now, bool owns_keys) {
    if (is_short_ && !owns_keys) return kNever;
    deadline_ = std::min(deadline_, now + kGrace);
    return deadline_;
  }

 private:
  const bool is_short_;
  const std::function<void()> cancel_;
  Instant deadline_ = kNever;
};

}  // namespace ram::resp
