// A command that waits for an event that may never come, such as WAIT or BLPOP.
//
// When a client's input ends, the server cannot tell whether it has gone or only waits for its
// replies, as `nc` does after a pipeline. So WAIT may still finish if that takes little time. A
// command that waits for keys is cancelled, or it could pop an element that nobody reads. As in
// Redis, it is answered if it need not wait, however long the cluster takes. The connection then
// finds out whether the client is still there (Connection::deliver_popped).
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "resp/protocol/args.h"
#include "resp/protocol/words.h"

namespace ram::resp {

struct Transaction;

// How a wait ends early. By default, it ends like a timeout.
struct Interruption {
  std::string error{};      // the reply, unless it is empty
  bool is_leaving = false;  // this node stops, so the connection closes without a reply
};

// A bound on what a command keeps while it waits for `keys`, here and at the node. Each key has
// entries in several indexes, which repeat the names of its table and group in `shared_bytes`.
inline size_t bytes_of_waiting(Words words, size_t keys, size_t shared_bytes) {
  constexpr size_t kBytesPerKey = 448;
  constexpr size_t kCopiesOfWord = 4;
  size_t bytes = keys * (kBytesPerKey + shared_bytes);
  for (const std::string_view word : words) bytes += kCopiesOfWord * word.size();
  return bytes;
}

class BlockedCommand {
 public:
  // How long WAIT and its relatives may still wait after the end of the input.
  static constexpr Duration kGrace = std::chrono::milliseconds(500);
  // A timeout up to this is waited out, unless the connection owns keys that others may need.
  static constexpr Duration kShortTimeout = std::chrono::seconds(10);

  struct Handlers {
    // Called when the BlockedCommand is destroyed, also after the reply. The command must still
    // call its Finish, at the latest soon after that.
    std::function<void()> cancel;
    std::function<void(const Interruption&)> interrupt;
    // Set for a command that waits for keys, so that its rights can be checked again; otherwise
    // null.
    const Transaction* request = nullptr;
    // Set for the same commands. Makes the command finish instead of waiting. Returns false if it
    // has already had to wait.
    std::function<bool()> finish_without_waiting = nullptr;
    // Whether it had to wait, rather than being served at once. Null: it waits from the start.
    std::function<bool()> has_waited = nullptr;
    size_t parked_bytes = 0;  // what Connection::try_block() has allowed
  };

  // `timeout` is the command's own, or empty if it has none.
  explicit BlockedCommand(Handlers handlers, std::optional<Duration> timeout = std::nullopt)
      : handlers_(std::move(handlers)), is_short_(timeout && *timeout <= kShortTimeout) {}
  ~BlockedCommand() {
    if (count_ != nullptr) --*count_;
    handlers_.cancel();
  }
  BlockedCommand(const BlockedCommand&) = delete;
  BlockedCommand& operator=(const BlockedCommand&) = delete;

  // Adds one to `count` for as long as this exists. At most once; `count` outlives this.
  void count_in(size_t& count) {
    count_ = &count;
    ++count;
  }

  bool waits_for_keys() const { return handlers_.request != nullptr; }
  // Requires: waits_for_keys().
  const Transaction& request() const { return *handlers_.request; }
  bool has_waited() const { return !handlers_.has_waited || handlers_.has_waited(); }
  size_t parked_bytes() const { return handlers_.parked_bytes; }
  void interrupt(const Interruption& how) const { handlers_.interrupt(how); }

  // When to cancel it, given that the input has ended by `now`; kNever: it ends by itself.
  Instant deadline_after_end(Instant now, bool owns_keys) {
    if (waits_for_keys()) return handlers_.finish_without_waiting() ? kNever : now;
    if (is_short_ && !owns_keys) return kNever;
    deadline_ = std::min(deadline_, now + kGrace);
    return deadline_;
  }

 private:
  const Handlers handlers_;
  const bool is_short_;
  Instant deadline_ = kNever;
  size_t* count_ = nullptr;
};

}  // namespace ram::resp
