// Which incarnation of each resumed node this node listens to, and the address that it announced.
// Nodes that never resumed have no entry, so the table is empty in a memory-only cluster.
//
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "base/clock.h"
#include "base/ids.h"
#include "base/limits.h"

namespace ram::node {

class HeardIncarnations {
 public:
  struct Entry {
    NodeId incarnation;
    uint64_t starts = 0;
    Instant heard{};
    std::string address;  // of its handshake; empty: it was heard only through a relay
  };

  bool empty() const { return entries_.empty(); }
  const Entry* find(NodeId member) const {
    const auto found = entries_.find(member);
    return found == entries_.end() ? nullptr : &found->second;
  }
  // The first incarnation of a member has the member's id.
  NodeId incarnation_of(NodeId member) const {
    const Entry* const entry = find(member);
    return entry == nullptr ? member : entry->incarnation;
  }
  NodeId member_of(NodeId incarnation) const {
    for (const auto& [member, entry] : entries_) {
      if (entry.incarnation == incarnation) return member;
    }
    return incarnation;
  }

  // A new entry may displace the one that has been silent longest.
  Entry& entry_for(NodeId member) {
    if (entries_.size() >= kPeerLinksMax && !entries_.contains(member)) {
      entries_.erase(
          std::ranges::min_element(entries_, {}, [](const auto& one) { return one.second.heard; }));
    }
    return entries_[member];
  }

 private:
  std::map<NodeId, Entry> entries_;
};

}  // namespace ram::node
