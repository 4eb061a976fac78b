// Changes: what is written is told to who watches it, each change once and in order.
//
//   ram::Result<ram::Watch> watch =
//       node.table("colors").watch("sky", [](const ram::Result<ram::Change>& heard) {
//         if (heard.ok()) std::printf("%s\n", std::string(heard->value.value_or("gone")).c_str());
//       });
//
// Who hears of a change finds it in its node's memory, or what came after it. All nodes tell the
// same, and each keeps what changed last (NodeOptions::watch_history_bytes): so a watch that has
// ended goes on at any of them, after the place that was told last.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ram/export.h"
#include "ram/status.h"

namespace ram {

namespace changes {
class Watches;
}

enum class Cause : uint8_t {
  kPut,        // it has a value: another one, or another end
  kErased,     // as somebody asked for
  kExpired,    // its time was up
  kEvicted,    // to make room (NodeOptions::when_full)
  kOwnerGone,  // it lived as long as who wrote it
  kCleared,    // and with it all of its table, which is told once
};
// "put" "erased" "expired" "evicted" "owner-gone" "cleared"
RAM_EXPORT std::string_view cause_name(Cause cause);

// A point between two changes, the same on all nodes.
struct Place {
  uint64_t revision = 0;  // that the change before it has,
  uint32_t left = 0;      // and how many more of that revision come after it
  uint32_t cluster = 0;   // a mark of the cluster; 0: not said, as when `revision` is a Moment's

  bool operator==(const Place&) const = default;

  // One word, for people and files; empty: `text` is none.
  RAM_EXPORT std::string text() const;
  RAM_EXPORT static std::optional<Place> of(std::string_view text);
};

// Valid while the listener is called.
struct Change {
  std::string_view table;
  std::string_view key;                   // empty if the table was cleared
  std::optional<std::string_view> value;  // none: the key is gone
  Cause cause = Cause::kPut;
  Place place;  // after it
};

struct WatchOptions {
  // All that came after it is told first. Nothing: what this node sees from now on.
  std::optional<Place> after;
  // How long a place is waited for that this node has not seen yet. Empty:
  // NodeOptions::request_timeout. Zero or less: not at all.
  std::optional<std::chrono::nanoseconds> timeout;
};

// Lasts until this goes. Thread-safe but for moves.
class RAM_EXPORT Watch {
 public:
  Watch();  // of nothing
  Watch(Watch&& other) noexcept;
  Watch& operator=(Watch&& other) noexcept;
  // Afterwards the listener is not called any more. If it is being called in another thread, this
  // waits until that is over: hold no lock that it takes.
  ~Watch();

  // Up to here all was told. It goes on while other keys change, so that it does not become too old
  // to go on from.
  Place place() const;

  // Reads the node's history at the caller's pace: calls `each`, in this thread and in order, with
  // the changes after `after` that this watch covers, whether or not its listener has heard them.
  // `each` returns false to leave that change, and all later ones, for another call. Returns the
  // place to continue from.
  //
  // Does not block. Errors: kInvalid, the history no longer reaches back to `after`; kJoining or
  // kUnavailable, the node has left its cluster or has stopped.
  Result<Place> replay(const Place& after, const std::function<bool(const Change&)>& each) const;

 private:
  friend class changes::Watches;
  struct Inside;
  explicit Watch(std::shared_ptr<Inside> inside);
  std::shared_ptr<Inside> inside_;
};

}  // namespace ram
