// What a node knows of its own shard and of the others, at one moment.
//
// Immutable.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/served_slots.h"
#include "base/shard_rows.h"
#include "ram/moment.h"
#include "ram/node.h"

namespace ram::resp {

class ShardView {
 public:
  struct Listed {
    std::string_view name;
    SlotRange slots;
    const ShardRow* row;  // null: this node's cluster
  };

  ShardView() = default;
  // `name` is that of --shard, or empty.
  ShardView(const Moment& moment, std::string name);

  // Empty: the cluster is not sharded.
  const std::string& name() const { return name_; }
  const ShardTable& table() const { return table_; }
  ServedSlots served() const { return served_; }
  // False if the view was taken in the middle of a change, so that table() and served() differ.
  bool is_settled() const;
  // Whether this node has joined another shard, and waits for its split.
  bool is_copy() const { return table_.self && table_.self->name != name_; }
  bool is_in_doubt() const;
  // Ok if this node serves any slots; otherwise the error that its clients get.
  Status why_unserved() const;
  // A ShardState's name, "copy" or "joining"; empty if the cluster is not sharded.
  std::string_view state_name(const NodeStatus& node) const;

  // All shards by slot, with each slot exactly once. A parent has the slots of its child until the
  // split is finished. Empty if this cluster has no range. Valid as long as this.
  std::vector<Listed> list() const;

 private:
  std::string name_;
  ServedSlots served_;
  ShardTable table_;
};

// HOST:PORT of the node to which the clients of a shard are sent; empty if it has none.
std::string redirect_target(const ShardRow& row);

}  // namespace ram::resp
