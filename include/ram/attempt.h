// Attempt: a Moment with edits of its own on top, which become one transaction if what was looked
// at is still so by then. What Node::transact() hands out.
//
//   ram::Result<uint64_t> moved = node.transact([](ram::Attempt& attempt) {
//     const std::optional<ram::Found> seat = attempt.get("seats", "1a");
//     if (!seat) return;  // nothing was edited: nothing is sent
//     attempt.put("seats", "2b", seat->value);
//     attempt.erase("seats", "1a");
//   });
//
// All that is read is of one moment, and shows the edits before it; it is valid until the attempt
// changes the key. Only tables(), last_change() and revision() show no edits, and may be old by
// then. Nobody else sees an edit before all of them take effect, at one point.
//
// An end that is set here is worked out when the attempt takes effect. Until then its ending() has
// a `cluster_time` of 0 or less, and gives another key the end as it was asked for: in this
// attempt, that is the very same.
//
// An attempt sees one time. A TTL that it sets after it has read one counts from that time, so
// writing a TTL back leaves the deadline unchanged.
//
// Who needs more than transact() has node.attempt(), calls prepare(), and commits its batch() like
// any other: after Outcome::kConditionFailed another may do better. What it only read may be old:
// see Node::fence().
//
// To be used in the thread that got it; keep it short, as a Moment.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "ram/batch.h"
#include "ram/export.h"
#include "ram/moment.h"
#include "ram/status.h"
#include "ram/until.h"

namespace ram {

namespace channels {
class Subscriptions;
}

// What the attempts of one call know about the time; see Attempt::prepare().
struct CallTime {
  // Set this when a batch that the call has committed has a result, with whatever outcome. The node
  // then knows a cluster time from after the call began.
  bool is_current = false;
  // The cluster time of the first attempt. prepare() sets it.
  std::optional<std::chrono::milliseconds> began;
};

class RAM_EXPORT Attempt : public Moment {
 public:
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;
  ~Attempt();

  // How many keys `table` has. Cost: grows with the keys of it that were named here; if somebody
  // has changed it since the moment, with all of them.
  uint64_t size(std::string_view table);
  // The same; nothing: it would take all of them, which scan() can count in pieces.
  std::optional<uint64_t> known_size(std::string_view table);

  // As Batch has them. Who puts a key that was not looked at never conflicts over it. What is
  // beyond a limit makes the whole attempt fail.
  void put(std::string_view table, std::string_view key, std::string_view value);
  void put(std::string_view table, std::string_view key, std::string_view value, Until end);
  // Returns whether there was one.
  bool erase(std::string_view table, std::string_view key);

  // Whatever a Batch can do, on top of what was done so far; its answers are what they will be.
  // kInvalid: something is beyond a limit, and `step` was not applied.
  Result<BatchResult> apply(Batch step);

  // Takes all edits back. What was read stays of importance.
  void undo();

  // For who has several callers share an attempt: what is done from now on is the next one's. All
  // of it takes effect at one point, but each portion has a revision of its own, and who watches is
  // told of each. More than one needs the cluster's level 1.
  void begin_portion();

  // As Batch::written_by(), for the current portion.
  void written_by(const Owner& owner);

  // Call this after the last read and edit. If it returns a batch, discard this attempt, commit
  // that batch, and make a new attempt. That happens if this one has read a key that had expired
  // when the call began, or needs the current time for a TTL. The batch only removes expired keys.
  //
  // Without this call, every TTL counts from the commit.
  std::optional<Batch> prepare(CallTime& call);

  // Whether there is anything to commit.
  bool changes() const;
  // Conditions on all that was looked at, and the edits.
  Batch batch() const;

 private:
  friend class Node;
  friend class Table;
  struct Edits;

  // `slot` as Moment has it. `wall_ms`: this machine's time; without it, the leader's as last
  // heard.
  Attempt(const void* slot, const channels::Subscriptions& audience,
          std::optional<int64_t> wall_ms = std::nullopt);

  // Ends the Moment. From now on only keys that were looked at can be edited, and nothing read.
  void let_go();

  std::unique_ptr<Edits> edits_;
};

}  // namespace ram
