// Watches: a watch delivers each change to the watched keys exactly once, in order.
//
//   ram::Result<ram::Watch> watch =
//       node.table("colors").watch("sky", [](const ram::Result<ram::Change>& heard) {
//         if (heard.ok()) std::printf("%s\n", std::string(heard->value.value_or("gone")).c_str());
//       });
//
// When a listener receives a change, reads on its node already see that change or a later one. All
// nodes deliver the same changes, and each keeps a history of the recent ones
// (NodeOptions::watch_history_bytes). So a watch that has ended can resume on any node, from the
// last position (Place) that it delivered.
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
  kPut,        // the key was written, or its TTL changed
  kErased,     // the key was explicitly deleted
  kExpired,    // its TTL ran out
  kEvicted,    // it was removed to free memory (NodeOptions::when_full)
  kOwnerGone,  // it was an ephemeral key, removed with its Owner
  kCleared,    // the whole table was cleared; reported once, not for each key
  // The key holds a collection, which was created or edited, or whose TTL changed. It is reported
  // once for each transaction, without a value.
  kEdited,
};
// Returns "put", "erased", "expired", "evicted", "owner-gone", "cleared" or "edited".
RAM_EXPORT std::string_view cause_name(Cause cause);

// A watch position: a point between two changes. It means the same on all nodes.
struct Place {
  uint64_t revision = 0;  // the revision of the change before this position
  uint32_t left = 0;      // how many changes of that revision come after this position
  uint32_t cluster = 0;   // identifies the cluster; 0 if unspecified, as for a Moment's revision

  bool operator==(const Place&) const = default;

  // text() formats the position as one word, such as "17-3@beef", for display or storage. of()
  // parses that form, and returns nullopt if `text` is not a valid position.
  RAM_EXPORT std::string text() const;
  RAM_EXPORT static std::optional<Place> of(std::string_view text);
};

// One change. Its views are valid only during the call to the listener.
struct Change {
  std::string_view table;
  std::string_view key;                   // empty if the table was cleared
  std::optional<std::string_view> value;  // nullopt if the key was removed or holds a collection
  Cause cause = Cause::kPut;
  Place place;  // the position just after this change
};

struct WatchOptions {
  // Resume from this position: all changes after it are delivered first. If unset, the watch
  // delivers the changes that this node sees from now on.
  std::optional<Place> after;
  // How long to wait if this node has not reached `after` yet. If unset,
  // NodeOptions::request_timeout applies. Zero or less means do not wait.
  std::optional<std::chrono::nanoseconds> timeout;
};

// A handle to a watch. Destroying it cancels the watch. Thread-safe, except for moves.
class RAM_EXPORT Watch {
 public:
  Watch();  // an empty handle that watches nothing
  Watch(Watch&& other) noexcept;
  Watch& operator=(Watch&& other) noexcept;
  // The listener is not called after the destructor returns. If it is running in another thread,
  // the destructor waits for it, so do not hold a lock that it takes.
  ~Watch();

  // Returns the position up to which all changes have been delivered. It also advances when
  // unwatched keys change, so that it stays recent enough to resume from.
  Place place() const;

  // Reads the node's history at the caller's pace: calls `each`, in this thread and in order, with
  // the changes after `after` that this watch covers, whether or not its listener has received
  // them. `each` returns false to leave that change, and all later ones, for another call. Returns
  // the position to continue from.
  //
  // Does not block. Errors: kInvalid if the history no longer reaches back to `after`; kJoining or
  // kUnavailable if the node has left its cluster or has stopped.
  Result<Place> replay(const Place& after, const std::function<bool(const Change&)>& each) const;

 private:
  friend class changes::Watches;
  struct Inside;
  explicit Watch(std::shared_ptr<Inside> inside);
  std::shared_ptr<Inside> inside_;
};

}  // namespace ram
