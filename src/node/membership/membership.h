// Membership (docs/internals/membership.md sections 1 to 5).
//
// membership.cc has the bootstrap and joining of this node, membership_leaving.cc its leaving and
// removal, membership_identity.cc its name, and membership_changes.cc what it does as the leader:
// membership changes and leadership transfer.
//
// One thread.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/function_ref.h"
#include "node/local_node.h"
#include "node/membership/admission.h"
#include "node/membership/departure.h"
#include "node/membership/description_changes.h"
#include "node/membership/founding.h"
#include "node/membership/hand_over.h"
#include "node/membership/join_list.h"
#include "node/membership/joining.h"
#include "node/membership/last_copy.h"
#include "node/membership/meetings.h"
#include "node/membership/old_members.h"
#include "node/membership/own_list.h"
#include "node/membership/pair.h"
#include "node/membership/removal.h"
#include "node/membership/restart.h"
#include "node/membership/rivals.h"
#include "node/membership/shared_options.h"
#include "node/membership/silence_marks.h"
#include "node/membership/staying.h"
#include "node/membership/succession.h"
#include "node/memory/memory_budget.h"
#include "node/reads/fences.h"
#include "node/shards/parent_search.h"
#include "node/snapshots/snapshot_transfer.h"
#include "node/writes/own_records.h"

namespace ram::node {

class Membership {
 public:
  // Appends a record to the leader's log.
  using Submit = FunctionRef<void(SharedBytes& record)>;

  // All references outlive this object.
  Membership(LocalNode& node, SnapshotTransfer& snapshots, FenceRounds& rounds,
             SilenceMarks& silence_marks, const ReadGate& gate, const OwnRecords& own,
             const MemoryBudget& memory, ObstacleOf obstacle_of);

  const Founding& founding() const { return founding_; }
  const Joining& joining() const { return joining_; }
  const Departure& departure() const { return departure_; }
  const Staying& staying() const { return staying_; }
  const Admission& admission() const { return admission_; }
  Succession& succession() { return succession_; }
  Restart& restart() { return restart_; }
  const Restart& restart() const { return restart_; }
  const JoinList& join_list() const { return list_; }
  Meetings& meetings() { return meetings_; }
  const Meetings& meetings() const { return meetings_; }
  Rivals& rivals() { return rivals_; }
  const Pair& pair() const { return pair_; }
  const LastCopy& last_copy() const { return last_copy_; }
  const SharedOptions& shared_options() const { return shared_options_; }
  // The reasons copy, wrong-cluster, other-cluster, no-join and same-name, with their texts.
  std::vector<std::pair<HealthCode, std::string>> identity_reasons(Instant now) const;

  // Sees each frame that comes from `address`, and may change it. True: no other part may see it.
  bool consume(Instant now, const std::string& address, Frame& frame) {
    if (restart_.is_withheld_copy()) return true;
    if (own_list_.has_bar() && !own_list_.admit(now, address, frame, restart_.asked_at(frame))) {
      return true;
    }
    if (const auto* const report = std::get_if<StatusReport>(&frame.message)) {
      staying_.on_report(frame.heading, *report);
    } else if (const auto* const standing = std::get_if<Standing>(&frame.message)) {
      if (rivals_.consume(now, address, frame.heading, *standing)) return true;
      stop_for_old_member(node_, founding_, address, frame.heading.cluster, *standing);
      watch_standing(now, {frame.heading.source, address}, frame.heading, *standing);
    }
    if (meetings_.concerns(frame) && !meetings_.admit(now, address, frame)) return true;
    return !restart_.is_over() && restart_.consume(now, address, frame);
  }

  // ---- bootstrap and joining ----

  void start(Instant now) {
    if (restart_.is_over()) founding_.start(now);
  }
  // In each pass of a node with a disk, even if it is spent. As Restart::turn().
  bool turn_disk(Instant now);
  void on_time(Instant now) { founding_.on_time(now); }
  // As JoinList::on_resolved().
  void resolved(Instant now, const std::string& name, std::vector<std::string> addresses,
                const std::vector<std::string>& ips = {});
  // Replaces the list of a running node.
  void suggest_addresses(const std::vector<std::string>& addresses);
  // With each heartbeat. `waiting_for` describes the node's state for the log.
  void beat(Instant now, FunctionRef<std::string()> waiting_for);
  // Sees each message that arrives before this node has a replica.
  void look_for_cluster(const Peer& from, const Frame& frame);
  void on_member_seen(const std::string& address) { joining_.add_member_address(address); }
  bool wants_snapshot(Instant now) const;
  // The node has entered a cluster; for on_joined(), by its first snapshot.
  void enter(const machine::Parameters& parameters);
  void on_joined() { founding_.joined(); }
  void on_described() { descriptions_.take_name(); }
  // This node's entry in the Raft configuration.
  std::string description() const;
  bool uncommitted() const {
    return restart_.is_over() && founding_.phase() == Phase::kFresh && !snapshots_.is_fetching();
  }

  // A member has answered, asked or rejected this node while it was fresh.
  bool has_met_member() const { return has_met_member_; }
  // Only its changes have a meaning: this node's copy of the data has advanced. While this node
  // leaves, it is a successor's copy.
  uint64_t copy_progress() const;

  // ---- with --split-from ----

  ParentSearch& parent_search() { return parent_search_; }
  // Such a node bootstraps only a shard that has lost all its nodes.
  bool may_bootstrap() const {
    return node_.options().split_from.empty() || parent_search_.has_shard_started();
  }
  void on_forked() { joining_.forget_members(); }
  // Ends this incarnation, and deletes its files. The next one starts like a new node.
  void discard_data(const std::string& why);

  // ---- leaving ----

  // Whether this node has the permission to leave, or needs none. Requires: a replica.
  bool may_leave(Instant now) const;
  // Why `member` must not leave. Empty: it gets the permission, now or when it asks again.
  std::string decide_leave(Instant now, NodeId member);
  // These ask for no permission.
  void leave();
  void stop();
  void turn_leaving(Instant now);
  Leaving how_far_gone() const;
  // This node continues alone, by a recovery.
  void on_recovery() { departure_.on_recovery(); }
  // A fresh node has the name or the address of `member`, which has not been heard since.
  bool has_restarted_empty(NodeId member) const;
  // Ends this incarnation. The next one asks the node at `address`, of `heir`, to admit it.
  void rejoin_at(const std::string& address, ClusterId heir);
  // Ends this incarnation, which may not use its member id for the reason `why`.
  void on_refused(const std::string& why);
  // Ends this incarnation, and renames its files. The next one finds no data.
  void restart_empty();
  // Ends this incarnation as a crash would. The next one resumes from the directory.
  void load_directory_again();
  bool is_loading_again() const { return is_loading_again_; }
  // This incarnation does nothing more.
  bool spent() const { return founding_.abandoned() || departure_.expelled() || has_closed_disk_; }
  // These also wait for the last write to the disk.
  bool needs_successor() const { return spent() && !departure_.over() && is_disk_settled(); }
  bool has_left() const { return departure_.over() && is_disk_settled(); }
  Former former() const;

  // ---- as the leader ----

  // The leader or the term has changed. `begins`: this node is the new leader.
  void on_leader_change(Instant now, bool begins);
  void heard(Instant now, NodeId member, NodeId incarnation) {
    admission_.heard(now, member, incarnation);
  }
  // Another incarnation speaks for `member`. Also on a follower.
  void on_restart(NodeId member) {
    admission_.on_restart(member);
    descriptions_.forget(member);
  }
  // Also on a follower, which may lead next.
  void on_crash(NodeId member) { admission_.on_crash(member, node_.replica().latest()); }
  void set_stalled_for(NodeId member, Duration time) { admission_.set_stalled_for(member, time); }
  // A member has echoed a round, which a removal may be waiting for.
  void on_echo() { removal_.on_answer(); }
  // With each heartbeat, and in each pass: makes the next membership change, if one is due.
  void beat_changes(Instant now, Submit submit);
  void turn_changes(Instant now) {
    if (removal_.take_hurry()) manage(now);
  }
  NodeId removing() const { return removal_.member(); }
  void tell_removed(NodeId who);
  // These return the reason for a refusal, or an empty string if the work has begun.
  std::string evict(Instant now, NodeId member);
  std::string transfer_to(Instant now, NodeId member);

  // While leadership moves, records are held and not submitted.
  bool is_handing_over() const { return hand_over_.under_way(); }
  void hold(SharedBytes record) { hand_over_.hold(std::move(record)); }
  // In each pass. Passes the held records to `submit` if this node remains the leader.
  void turn_hand_over(Instant now, Submit submit);

  void on_message(Instant now, const Peer& from, const Heading& heading, const Standing& standing);
  void on_message(Instant now, const Peer& from, const Heading& heading, const FoundingNote& note);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const JoinRequest& request);
  void on_message(Instant now, const Peer& from, const Heading& heading, const JoinAnswer& answer);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const MembershipQuery& query);
  void on_message(Instant now, const Peer& from, const Heading& heading, const Removed& removed);
  void on_message(Instant now, const Peer& from, const Heading& heading, const MayGo& permission);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const DescriptionRequest& request);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const MemberAddresses& told);
  void on_message(Instant now, const Peer& from, const Heading& heading, const OwnOptions& told) {
    shared_options_.on_message(now, from, heading, told);
  }
  void on_message(Instant now, const Peer& from, const Heading& heading, const OptionsNote& told) {
    shared_options_.on_message(now, from, heading, told);
  }

 private:
  Founding::Self founding_self() const;
  void seek_membership(Instant now);
  void seek_parent(Instant now);
  void heed_refusal_as_copy();
  void on_join_refusal(Instant now, const std::string& refusal);
  std::string no_join_note(const consensus::Configuration& members) const;
  bool is_outside_own_shard(const std::string& description) const;
  void watch_standing(Instant now, const Peer& from, const Heading& heading,
                      const Standing& standing);
  // `is_joining`: it has asked, and not only answered.
  void on_stranger(Instant now, const Peer& from, const MemberDescription& described,
                   bool is_joining);
  // Addresses, not our own, of members of our cluster; and those of the list as well.
  std::vector<std::string> addresses_of_members() const;
  std::vector<std::string> where_members_may_be() const;

  bool someone_stays(Instant now) const;
  bool nobody_else_is_there(Instant now) const;
  void withdraw(Instant now);
  void announce_leaving(Instant now, Leaving when);
  void ask_if_removed(Instant now);
  void be_removed();
  void turn_stopping(Instant now);
  bool may_stop(Instant now);
  void release_stopping_voters(Instant now);
  bool is_idle() const;
  void release_lease(Instant now);
  void end_as_removed();
  void give_up_id(const Former& next);
  bool is_disk_settled() const;

  void set_entry_terms();
  void mark_silent_nodes(Instant now, Submit submit);
  void evict_marked_members(Instant now);
  void manage(Instant now);
  std::string what_changes(Instant now, const consensus::Configuration& next) const;
  void begin_hand_over(Instant now, NodeId to);

  LocalNode& node_;
  SnapshotTransfer& snapshots_;
  FenceRounds& rounds_;
  SilenceMarks& silence_marks_;
  const ReadGate& gate_;
  const OwnRecords& own_;
  const MemoryBudget& memory_;
  const ObstacleOf obstacle_of_;

  JoinList list_{node_.options().join};
  OwnList own_list_{node_, list_};
  Rivals rivals_{node_};
  Meetings meetings_{node_, list_};
  Founding founding_;
  Joining joining_;
  ParentSearch parent_search_{node_};
  bool has_met_member_ = false;
  bool has_discarded_ = false;
  bool is_loading_again_ = false;
  Departure departure_;
  Pair pair_{node_, departure_};
  LastCopy last_copy_{node_};
  Staying staying_{node_, obstacle_of_};
  std::map<NodeId, Instant> restarted_empty_;  // when the fresh node was last heard, by member
  Restart restart_{node_, founding_, joining_, departure_, list_, own_list_, meetings_};
  bool has_closed_disk_ = false;  // the last write of this incarnation is queued
  Admission admission_;
  Removal removal_;
  DescriptionChanges descriptions_{node_, list_};
  SharedOptions shared_options_{node_, memory_};
  Succession succession_{node_, admission_, departure_};
  HandOver hand_over_;
};

}  // namespace ram::node
