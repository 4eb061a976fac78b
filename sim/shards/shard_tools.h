// Plays `ram dump`, `ram shard restore` and `ram shard repair` with the decisions of
// node/shards/repair_plan.h. Like the commands, it finds a shard only at the addresses in a row, or
// by --also. The definitions of a shard are one user, which exists or not.
//
// Each call runs the world until it has ended.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/shards/shard_operator.h"
#include "sim/workloads/workload.h"

namespace ram::sim {

class ShardTools {
 public:
  struct Flags {
    bool all_lost = false;
    bool names_all = false;  // --also, for each shard that has a leader
    std::vector<std::string> without;
  };

  ShardTools(const Scene& scene, const Deployment& deployment, ShardOperator& admin);

  static KeyName user();

  // These repeat the call until a leader answers. write() returns whether its conditions held.
  bool write(size_t shard, const Transaction& transaction);
  std::optional<std::string> read(size_t shard, const KeyName& key);

  void dump(const std::vector<KeyName>& keys);
  // One run of a command, which may be killed after any step. OK: it has exited with 0.
  Status restore(size_t typed, const Flags& flags);
  Status repair(size_t typed, const Flags& flags);
  Status introduce(size_t one, size_t other);
  // Sends all writes of the runs so far again, as runs that had stalled would.
  void repeat_old_writes();

  // Called after each batch of keys.
  std::function<void(size_t shard)> on_batch;

 private:
  void await(const bool& has_ended);
  std::optional<StoreOperation> call(size_t shard,
                                     const std::function<void(Place&, const Calls::Done&)>& begin);
  std::optional<ShardReport> ask(size_t shard);
  bool send(size_t shard, const ShardRequest& request);
  const Place* place_at(const std::string& address) const;
  bool leads_to_its_shard(const ShardRow& row) const;
  bool has_only_empty_members(const ShardRow& row) const;
  std::vector<ShardReport> survey(size_t typed, const Flags& flags);

  Status attempt(const ShardReport& own, const Flags& flags, node::Restore* restore);
  bool fill(size_t shard, const Edit& edit, bool is_guarded);
  bool define(size_t shard, const ShardMap& sources);
  bool load(size_t shard, SlotRange slots);

  const Scene& scene_;
  const Deployment& deployment_;
  ShardOperator& admin_;
  Random random_;
  ShardMap dumped_shards_;
  Revision dumped_revision_;
  std::map<KeyName, std::string> dumped_keys_;
  bool has_dumped_user_ = false;
  std::vector<std::pair<size_t, Transaction>> old_writes_;
};

}  // namespace ram::sim
