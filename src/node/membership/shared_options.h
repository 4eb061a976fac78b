// Compares the options that must be the same on all members: --when-full, and
// among nodes with disks that may vote, --count-downtime and --keep-voters.
//
// Members tell the leader their options, and the leader tells all of a difference. A cluster in
// which all have the defaults sends nothing. Each member compares the memory limits by itself,
// because they are replicated.
//
// One thread.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "node/local_node.h"
#include "node/memory/memory_budget.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class SharedOptions {
 public:
  // Both outlive this object.
  SharedOptions(LocalNode& node, const MemoryBudget& memory) : node_(node), memory_(memory) {}

  void beat(Instant now);
  // What differs, and what to do; empty: nothing.
  std::string note(Instant now) const { return now < note_until_ ? note_ : std::string(); }
  // The same, for a member whose memory limit is below that of most others. Requires: a replica.
  std::string limit_note() const;

  void on_message(Instant now, const Peer& from, const Heading& heading, const OwnOptions& options);
  void on_message(Instant now, const Peer& from, const Heading& heading, const OptionsNote& told);

 private:
  OwnOptions own() const;
  std::string difference(const consensus::Server& server, const OwnOptions& options) const;
  void take_note(Instant now, const std::string& text);

  LocalNode& node_;
  const MemoryBudget& memory_;
  Instant next_report_{};
  std::map<NodeId, std::pair<Instant, OwnOptions>> heard_;  // by the leader, and when
  std::string note_;
  Instant note_until_ = Instant::min();
};

}  // namespace ram::node
