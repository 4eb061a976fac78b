// The number of subscribers of each topic at this node, at each other member, and in total.
//
// A node numbers the changes of its own counts, and keeps the latest in a log. A member that needs
// older ones gets a transfer of all counts instead, in the order of the topics and in steps. The
// log is as large as the counts, so a transfer costs no more than the changes that it replaces.
//
// An update moves its receiver from one position to another, and applies at no other position. So
// updates may be lost, repeated or reordered. A step of a transfer replaces only its own range of
// topics, so the receiver keeps counting the rest. docs/formats/peer.md has the rules.
//
// Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "base/ids.h"
#include "channels/topic.h"

namespace ram::channels {

// How much a receiver has of one sender's counts.
struct CountPosition {
  uint64_t change = 0;             // all changes up to this number; 0: nothing
  std::optional<Topic> next = {};  // during a transfer: the first topic that it has not reached

  bool has(uint64_t wanted) const { return change >= wanted && !next; }
  bool operator==(const CountPosition&) const = default;
};

struct CountUpdate {
  CountPosition from;
  CountPosition to;
  bool begins_transfer = false;
  Counts counts = {};  // the current ones, of the changed topics and of the transferred range
};

class SubscriberCount {
 public:
  // The most topics of a member that one call removes.
  static constexpr size_t kRemovalsPerStep = 2'048;

  // Of all nodes together.
  const Counts& totals(ChannelKind kind) const { return totals_[static_cast<size_t>(kind)]; }

  // ---- this node's counts ----

  // `more` is as for add_to().
  void add(TopicView topic, uint64_t more);
  // The number of the latest change; 0: nobody has ever subscribed.
  uint64_t last() const { return last_; }
  // About `bytes_max` of changes, and as much of a transfer. Requires: last() > 0.
  CountUpdate update(const CountPosition& from, size_t bytes_max) const;

  // ---- another member's counts ----

  void apply(NodeId member, const CountUpdate& update);
  CountPosition position(NodeId member) const;
  // Its subscribers count until remove_forgotten() has removed them.
  void forget(NodeId member);
  // Takes one step. True: there may be more to remove.
  bool remove_forgotten();

 private:
  struct Member {
    Counts counts;
    CountPosition position;
  };

  // `topic` may be a view of the entry that this removes.
  void set(Member& member, TopicView topic, uint64_t count);

  std::array<Counts, 3> totals_;  // by kind
  std::map<NodeId, Member> members_;

  Counts own_;
  std::deque<Topic> log_;  // the topics of the latest changes; the last has the number last_
  uint64_t last_ = 0;
  size_t own_bytes_ = 0;
  size_t log_bytes_ = 0;
};

}  // namespace ram::channels
