// Forwards each PUBLISH that this node accepted to the leaders of the other shards, and logs the
// messages that they forward. A message arrives at most once, and in its sender's order.
//
// One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "node/local_node.h"
#include "node/writes/own_records.h"
#include "value/operation.h"

namespace ram::node {

class PublishForwarding {
 public:
  // The references outlive this object.
  PublishForwarding(LocalNode& node, OwnRecords& own) : node_(node), own_(own) {}

  // The machine is applying `record`, which has published `message`.
  void on_published(std::string_view record, const value::Operation& message);
  // Call it in each pass, after the applied writes have their replies.
  void turn() {
    if (!published_.empty()) send();
  }
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const ShardPublish& publish);

 private:
  void send();

  LocalNode& node_;
  OwnRecords& own_;
  std::multimap<Sequence, ShardPublish> published_;  // in this pass, by this node's writes
  uint64_t last_number_ = 0;
  std::map<NodeId, uint64_t> received_;  // the last number of each sender
};

}  // namespace ram::node
