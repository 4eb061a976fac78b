// How a node with --split-from finds its parent, and learns whether its own shard has started.
//
// One thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/shard_admin.h"
#include "node/local_node.h"

namespace ram::node {

class ParentSearch {
 public:
  // `node` outlives this object.
  explicit ParentSearch(LocalNode& node) : node_(node) {}

  void on_resolved(const std::string& name, const std::vector<std::string>& addresses) {
    if (!addresses.empty()) resolved_[name] = addresses;
  }
  // Probes the addresses of `list`, and forgets old answers.
  void ask(Instant now, const std::vector<std::string>& list);
  // Decides by the answers to the probes. If there are none, as when the parent has moved, it
  // decides by the calls of other shards.
  bool has_shard_started() const;
  // The addresses at which this node can ask to become a copy.
  std::vector<std::string> parents() const;

  void on_message(Instant now, const Peer& from, const Heading& heading, const ShardProbe& probe);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ShardProbeAnswer& answer);
  void on_call(Instant now, const ShardCall& call);

 private:
  struct Answer {
    Instant at;
    bool has_started = false;
  };

  // The times of calls from serving shards that name this node's shard.
  struct Calls {
    Instant first;
    Instant last;
  };

  LocalNode& node_;
  std::map<std::string, std::vector<std::string>> resolved_;
  std::map<std::string, Answer> answers_;  // by address
  std::optional<Calls> calls_;
};

}  // namespace ram::node
