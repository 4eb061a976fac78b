#include "node/shards/repair_plan.h"

#include <algorithm>
#include <optional>

#include "base/reason.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// More revisions than a shard can have used since the last version that other shards know.
constexpr uint64_t kRepairRevisionJump = uint64_t{1} << 40U;

bool has_row_at(const std::vector<ShardRow>& rows, const ShardRow& row) {
  return std::ranges::any_of(rows, [&row](const ShardRow& other) {
    return other.name == row.name && other.members == row.members;
  });
}

class RepairPlanner {
 public:
  explicit RepairPlanner(const RepairInput& input)
      : input_(input), self_(input.own.table.self), name_(input.own.own.name) {}

  Result<RepairStep> next() {
    if (input_.restore && self_) return RepairStep();
    if (!input_.own.in_doubt) return unless_child_is_dead();
    if (input_.own.listened < kShardListenTime) return RepairStep{.kind = Kind::kListen};
    if (Status foreign = gather(); !foreign.ok()) return foreign;
    for (const ShardRow& row : named_) {
      if (row.members.empty() || has_answered(row) || has_row_at(input_.asked, row)) continue;
      return RepairStep{Kind::kAsk, row};
    }
    if (self_ && has_lost_slots() && !self_->is_new_child()) {
      return with_reason(Reason::kShardSuperseded, superseded(name_));
    }
    if (Status missing = check_all_answered(); !missing.ok()) return missing;
    Result<ShardSelf> self = self_ ? kept_self(*self_) : lost_self();
    if (!self.ok()) return self.status();
    for (const ShardRow& row : started_) {
      if (row.name != name_ && row.first > self->range.first) {
        self->range.end = std::min(self->range.end, row.first);
      }
    }
    if (Status rival = check_no_rival(*self); !rival.ok()) return rival;
    if (!self_ && !input_.has_definitions) return define();
    if (input_.restore && !has_loaded(self->range)) {
      const ShardRequest raise{.cluster = input_.own.cluster,
                               .change = {.revision_floor = revision_floor()}};
      return RepairStep{.kind = Kind::kLoad, .request = raise, .slots = self->range};
    }
    // A new revision of this shard's row voids any grant in flight to a child or grandchild.
    for (const ShardReport* other : others_) {
      const std::optional<ShardSelf>& child = other->table.self;
      if (child && child->state == ShardState::kWaiting &&
          std::ranges::count(input_.fenced, other->cluster) == 0) {
        return rewrite(Kind::kFence, *other, *child);
      }
    }
    return repair(*self);
  }

 private:
  using Kind = RepairStep::Kind;

  static RepairStep rewrite(Kind kind, const ShardReport& at, const ShardSelf& self) {
    return {kind, at.own, {.cluster = at.cluster, .change = {at.table.self_revision, self}}};
  }

  static ShardRow child_row(const ShardSplit& split) {
    ShardRow row{.name = split.name,
                 .first = split.first,
                 .split_id = split.id,
                 .epoch = split.parent.epoch};
    for (const ShardFounder& founder : split.founders) {
      if (const auto said = decode_description(founder.description)) {
        row.members.push_back({.id = founder.id, .address = said->address, .client = said->client});
      }
    }
    return row;
  }

  static Status superseded(const std::string& name) {
    return Status::invalid(
        "an earlier repair has taken the slots of shard " + name +
        " back; save its keys with ram dump --stale, and restart its nodes without data");
  }

  static Status parent_in_doubt(const std::string& name) {
    return Status::invalid("the parent shard " + name +
                           " is in doubt too; run ram shard repair at one of its nodes first");
  }

  bool is_void(const ShardRow& row) const {
    return input_.own.own.supersedes(row) || is_superseded(started_, row);
  }

  // Another shard remembers that this one has started.
  bool is_confirmed() const {
    const ShardRow* const known = find_shard(started_, name_);
    return known != nullptr && known->split_id == input_.own.own.split_id;
  }

  bool has_lost_slots() const { return !is_confirmed() && is_void(input_.own.own); }

  bool is_dead(const std::string& name) const {
    return std::ranges::count(input_.without, name) > 0;
  }

  RepairStep unless_child_is_dead() const {
    if (!self_ || !self_->granted() || !is_dead(self_->split->name)) return {};
    return rewrite(Kind::kSend, input_.own, self_->in_state(ShardState::kDoubt));
  }

  void add_started(const ShardRow& row) {
    named_.push_back(row);
    if (!is_void(row)) merge_row(started_, row);
  }

  Status gather() {
    if (self_) deployment_ = self_->deployment;
    for (const ShardRow& row : input_.own.table.map) add_started(row);
    for (const ShardReport& other : input_.answers) {
      if (other.cluster == input_.own.cluster) continue;
      others_.push_back(&other);
      const std::optional<ShardSelf>& self = other.table.self;
      if (!self) continue;
      if (is_all_lost() && !input_.restore->has_founded(self->deployment)) {
        return not_all_lost(self->name);
      }
      if (!deployment_) deployment_ = self->deployment;
      if (self->deployment != deployment_) {
        return Status::invalid("the nodes that answer as shard " + self->name +
                               " belong to another deployment; check --also, or stop them");
      }
      // A recovered shard may have a START that never committed. Only its parent may accept that.
      if (self->state != ShardState::kWaiting && (!other.in_doubt || self->parent == name_)) {
        add_started(other.own);
      }
      for (const ShardRow& row : other.table.map) add_started(row);
    }
    for (const ShardCaller& caller : input_.own.callers) {
      if (deployment_ && caller.deployment != deployment_) continue;
      caller.is_waiting ? named_.push_back(caller.row) : add_started(caller.row);
    }
    // A shard in doubt sends no hint.
    for (const ShardCall& call : input_.own.calls) {
      if (call.deployment && (!deployment_ || call.deployment == deployment_)) {
        named_.push_back(call.row);
      }
    }
    if (self_ && self_->split) named_.push_back(child_row(*self_->split));
    if (input_.restore) {
      for (const ShardRow& row : input_.restore->survivors) named_.push_back(row);
    }
    return {};
  }

  // The children of two splits may have the same name, but only one of them can start.
  bool has_answered(const ShardRow& row) const {
    const auto is_it = [&row](const ShardReport* other) {
      const std::optional<ShardSelf>& self = other->table.self;
      return other->own.name == row.name &&
             (!self || self->split_id == row.split_id || self->state != ShardState::kWaiting);
    };
    return row.cluster == input_.own.cluster || std::ranges::any_of(others_, is_it);
  }

  // The row's members may be stale, and the shard may run elsewhere. So this is true only for a
  // shard that is known to have started, which keeps its slots.
  bool has_lost_data(const ShardRow& row) const {
    const ShardRow* const newest = find_shard(started_, row.name);
    if (newest == nullptr || newest->split_id != row.split_id) return false;
    return newest->members.empty() || has_row_at(input_.empty, *newest);
  }

  Status check_all_answered() const {
    for (const ShardRow& row : named_) {
      // Other maps still have the cluster that this one replaces, which is expected to be dead.
      const auto has_called = [&row](const ShardCaller& caller) { return caller.row == row; };
      if (row.name == name_ && std::ranges::none_of(input_.own.callers, has_called)) continue;
      if (has_answered(row) || is_void(row) || has_lost_data(row)) continue;
      if (find_shard(input_.refused, row.name) != nullptr) {
        return Status::unavailable("shard " + row.name +
                                   " runs, but refuses this command; use its TLS options, and a "
                                   "user who may run RAM.SHARD there. If the shard is gone and "
                                   "another service has its address, stop that service, or make it "
                                   "unreachable from this host, and repeat this command");
      }
      if (is_all_lost() && calls_with_old_data(row.name)) return not_all_lost(row.name);
      if (is_dead(row.name)) continue;
      return with_reason(
          Reason::kShardSilent,
          Status::unavailable("shard " + row.name +
                              " does not answer; start its nodes, or name one with --also if it "
                              "has moved. If you are sure that it is not running, or has lost all "
                              "its data, add --without " +
                              row.name));
    }
    return {};
  }

  Status check_no_rival(const ShardSelf& self) const {
    const uint16_t first = self.range.first;
    for (const ShardReport* other : others_) {
      const std::optional<ShardSelf>& row = other->table.self;
      if (!row) continue;
      const SlotRange served = row->served(other->cluster).range;
      if (!served.empty() && self.range.contains(served.first) && is_void(other->own)) {
        return superseded(row->name);
      }
      if (served.contains(first) && (served.first == first || self.state == ShardState::kServing)) {
        return Status::invalid("another cluster serves slot " + std::to_string(first) +
                               " as shard " + row->name +
                               "; save the data of this one with ram dump --stale, and stop it");
      }
      // An empty cluster does not know its parent, whose repair may be taking these slots back.
      if (!self_ && other->in_doubt && row->range.first < first && first < row->range.end &&
          !is_void(other->own)) {
        return parent_in_doubt(row->name);
      }
    }
    return {};
  }

  Result<ShardSelf> kept_self(const ShardSelf& self) const {
    bool may_serve = self.parent.empty() || is_confirmed();
    bool has_parent = false;
    for (const ShardReport* other : others_) {
      if (self.parent.empty() || other->own.name != self.parent) continue;
      if (other->in_doubt) return parent_in_doubt(self.parent);
      const std::optional<ShardSelf>& parent = other->table.self;
      has_parent = true;
      may_serve |= parent && parent->granted() == self.split_id;
    }
    // If it waited instead, a parent that returns empty would cancel it, and its data would be
    // lost.
    if (!may_serve && !has_parent) {
      return Status::invalid("only the parent shard " + self.parent + " can confirm that " + name_ +
                             " has started; start its nodes, even if they are empty, and repair "
                             "it first, with --also and an address of " +
                             name_);
    }
    if (has_lost_slots()) may_serve = false;
    if (!may_serve && self.state != ShardState::kWaiting && !input_.accept_loss) {
      return Status::invalid(
          "shard " + self.parent + " has cancelled the split of " + name_ +
          "; save any keys with ram dump --stale, and add --accept-loss to delete them");
    }
    return self.in_state(may_serve ? ShardState::kServing : ShardState::kWaiting);
  }

  bool is_all_lost() const { return input_.restore && input_.restore->all_lost; }

  bool calls_with_old_data(const std::string& name) const {
    return std::ranges::any_of(input_.own.calls, [&](const ShardCall& call) {
      return call.row.name == name && call.deployment &&
             !input_.restore->has_founded(call.deployment);
    });
  }

  bool has_loaded(SlotRange range) const {
    return input_.restore->loaded_into == input_.own.cluster && input_.restore->loaded == range;
  }

  Result<ShardSelf> lost_self() {
    // A survivor that was passed over with --without must not make this a total loss.
    if (is_all_lost() && input_.restore->survivors.empty() && !deployment_) {
      Result<ShardMap> rows = rows_after_total_loss(*input_.restore, name_);
      if (!rows.ok()) return rows.status();
      started_ = std::move(*rows);
      deployment_ = input_.restore->new_deployment();
    }
    const ShardRow* const known = find_shard(started_, name_);
    if (known == nullptr || !deployment_) {
      return with_reason(
          Reason::kNoShardHasData,
          Status::invalid("no other shard knows shard " + name_ +
                          "; one may be slow to start, so name one of its nodes with --also. If "
                          "all shards have lost their data, run ram shard restore --all-lost. If "
                          "there has never been another shard, run ram shard init " +
                          name_));
    }
    if (!input_.accept_loss && !input_.restore) {
      return Status::invalid("shard " + name_ +
                             " has lost its data; fill it from a backup with ram shard restore "
                             "FILE ADDRESS, or add --accept-loss to serve its slots empty");
    }
    return ShardSelf{.deployment = deployment_,
                     .name = name_,
                     .range = {known->first, kSlotCount},
                     .split_id = known->split_id};
  }

  bool has_never_served() const {
    return is_all_lost() && find_shard(started_, name_)->members.empty();
  }

  Revision revision_floor() const {
    // A restore raises the empty shard's own revision, and these jumps must not add up. Neither may
    // the jumps of several shards after a total loss.
    if (has_never_served()) return input_.restore->floor;
    Revision highest = input_.restore ? Revision() : input_.own.own.version.revision;
    for (const ShardReport* other : others_) {
      highest = std::max(highest, other->own.version.revision);
    }
    for (const ShardRow& row : started_) highest = std::max(highest, row.version.revision);
    const Revision floor = highest + kRepairRevisionJump;
    return input_.restore ? std::max(floor, input_.restore->floor) : floor;
  }

  // A dump may have users that were deleted since. So it counts only for a shard that has never
  // served in this deployment.
  RepairStep define() const {
    RepairStep step{.kind = Kind::kDefine};
    if (has_never_served()) return step;
    for (const ShardReport* other : others_) {
      if (other->table.self) step.sources.push_back(other->own);
    }
    return step;
  }

  RepairStep repair(ShardSelf self) const {
    uint64_t epoch =
        std::max(self.epoch + 1, static_cast<uint64_t>(std::max(input_.time, WallMs())));
    for (const ShardReport* other : others_) epoch = std::max(epoch, other->own.epoch + 1);
    for (const ShardRow& row : started_) epoch = std::max(epoch, row.epoch + 1);
    if (self.state == ShardState::kServing) self.epoch = epoch;
    self.cluster = input_.own.cluster;
    self.unswept = true;
    RepairStep step = rewrite(Kind::kSend, input_.own, self);
    step.request.change.rows = started_;
    step.request.change.revision_floor = revision_floor();
    return step;
  }

  const RepairInput& input_;
  const std::optional<ShardSelf>& self_;
  const std::string& name_;
  ClusterId deployment_;
  std::vector<const ShardReport*> others_;
  std::vector<ShardRow> named_;  // the shards that any report names; each has to answer
  ShardMap started_;
};

}  // namespace

Result<RepairStep> plan_repair(const RepairInput& input) {
  return RepairPlanner(input).next();
}

Result<std::pair<ShardRequest, ShardRequest>> plan_introduction(const ShardReport& one,
                                                                const ShardReport& other) {
  const std::string both = "shards " + one.own.name + " and " + other.own.name;
  if (one.cluster == other.cluster) {
    return Status::invalid("that is a node of this shard; name a node of another one");
  }
  for (const ShardReport* shard : {&one, &other}) {
    const std::optional<ShardSelf>& self = shard->table.self;
    if (self && !self->served(shard->cluster).range.empty()) continue;
    if (shard->own.name.empty()) return Status::invalid("that cluster is not sharded");
    return Status::invalid("shard " + shard->own.name +
                           " serves no slots; ram shard status at one of its nodes says why");
  }
  if (one.table.self->deployment != other.table.self->deployment) {
    return Status::invalid(both + " belong to different deployments; stop the wrong one");
  }
  const auto accepts = [](const ShardReport& at, const ShardReport& of) {
    ShardMap map = at.table.map;
    merge_row(map, at.own);
    merge_row(map, of.own);
    const ShardRow* const merged = find_shard(map, of.own.name);
    return merged != nullptr && merged->cluster == of.cluster &&
           !at.table.self->served(at.cluster).range.contains(of.own.first);
  };
  if (!accepts(one, other) || !accepts(other, one)) {
    return Status::invalid(both +
                           " overlap, or a repair has replaced one of them; save the keys of the "
                           "older one with ram dump --stale, and stop it");
  }
  const auto tell = [](const ShardReport& at, const ShardReport& of) {
    return ShardRequest{.cluster = at.cluster,
                        .change = {.expected = at.table.self_revision, .rows = {of.own}}};
  };
  return std::pair(tell(one, other), tell(other, one));
}

}  // namespace ram::node
