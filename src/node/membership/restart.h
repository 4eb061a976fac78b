// How a node with a data directory starts (docs/internals/membership.md, "Nodes with a disk").
//
// A node that has found data first asks its former members and its join list about its cluster.
// Then it does one of three things:
//
// - It resumes under its member id, if its directory is intact and nobody has recovered from it.
// - It joins as a new member, if its cluster has a leader or was recovered elsewhere.
// - Otherwise it waits, and offers its readable data to `ram recover`.
//
// To change between the last two, the incarnation ends and the next one loads the directory again.
//
// Three mistakes withhold the start (docs/internals/identity.md): the directory is a copy of a
// running node's, this node has moved and only barred addresses have a quorum, or it is an only
// member and its list means another cluster. A *clone* is a copy that also has the advertised
// address of its original.
//
// A node that has data, or does not know yet, never answers a bootstrap as fresh.
//
// One thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/local_node.h"
#include "node/membership/departure.h"
#include "node/membership/founding.h"
#include "node/membership/join_list.h"
#include "node/membership/joining.h"
#include "node/membership/meetings.h"
#include "node/membership/own_list.h"
#include "node/report/rejections.h"

namespace ram::node {

class Restart {
 public:
  // All references outlive this object.
  Restart(LocalNode& node, Founding& founding, Joining& joining, Departure& departure,
          const JoinList& list, OwnList& own_list, Meetings& meetings)
      : node_(node),
        founding_(founding),
        joining_(joining),
        departure_(departure),
        list_(list),
        own_list_(own_list),
        meetings_(meetings),
        stage_(node.options().disk != nullptr ? Stage::kLoading : Stage::kOver) {}

  bool is_over() const { return stage_ == Stage::kOver; }
  // The node has not yet acted on what it found.
  bool is_starting() const { return stage_ <= Stage::kSyncing; }
  // It is starting, and waits for an operator.
  bool is_withheld() const;
  // It calls and answers nobody.
  bool is_withheld_copy() const { return stage_ == Stage::kCopy || is_clone(); }
  bool is_clone() const { return stage_ == Stage::kClone; }
  // It is withheld, and `ram recover` makes it a cluster of its own without a survey.
  bool may_recover_alone() const { return is_clone() || stage_ == Stage::kLeftOut; }
  // It has no member id, and wants to join or to be recovered.
  bool seeks_leader() const { return !is_starting() && !is_over() && !is_released_; }
  // The members have refused this node as a clone.
  void store_refusal();
  // Requires: is_withheld().
  std::pair<HealthCode, std::string> why_withheld() const;
  bool is_survivor() const { return stage_ == Stage::kSurviving; }
  // The node cannot resume, and has found no leader to admit it.
  bool lacks_quorum(Instant now) const;
  // The node may join only this cluster, or one that was recovered from it. If this returns no
  // cluster, the node may join any.
  ClusterId own_cluster() const;
  // For the status. Empty: the node waits like any other.
  std::string waiting_for(Instant now) const;
  // Among the addresses that it has asked in vain.
  Rejections rejections(Instant now) const;

  // The node has lost its id and has moved, and its list does not lead to its cluster's leader.
  bool may_be_copy(Instant now) const;
  // This incarnation calls and answers nobody from now on. Requires: may_be_copy().
  void withhold_copy(const std::string& original);

  // The next turn() makes this node a survivor, without its member id. Requires:
  // may_recover_alone(), and Found::has_state.
  void release_for_recovery() { is_released_ = true; }

  // Tells the node at `address` that this one is starting from its directory.
  void answer(const std::string& address, const Heading& heading, Nonce question);

  // The address at which this node asked the question that `frame` answers. Empty: there is none.
  std::string asked_at(const Frame& frame) const;

  // These require !is_over().
  // In each pass. True: the caller must start a replica from the loaded data.
  bool turn(Instant now);
  void beat(Instant now, bool is_fetching);
  // Sees each frame that comes from `address`. True: no other part may see it.
  bool consume(Instant now, const std::string& address, const Frame& frame);

 private:
  enum class Stage : uint8_t {
    kLoading,
    kAsking,
    kLeftOut,
    kWrongCluster,
    kCopy,
    kClone,
    kSyncing,
    kJoining,
    kSurviving,
    kOver
  };

  struct Question {
    Nonce nonce;
    // The rest is of the latest answer.
    NodeId answered_by;  // none: there was none
    Instant answered{};
    std::vector<std::string> list;
    std::string other_cluster;  // describes the last answer from another cluster
    Instant conflict_until = Instant::min();
  };

  const Found& found() const;
  bool keeps_id() const;
  void on_loaded(Instant now);
  void check_own_address();
  bool is_left_out(Instant now);
  void withhold_clone();
  void stop_asking();
  std::set<std::string> addresses_to_ask() const;
  void ask();
  bool needs_all_answers() const;
  void note_join_address(Instant now, const std::string& address);
  bool has_asked_enough(Instant now) const;
  std::vector<std::string> silent_addresses(Instant now) const;
  bool names_this_node(const std::vector<std::string>& list) const;
  std::string conflict(Instant now) const;
  void decide(Instant now);
  bool act(Instant now);
  bool take_answer(Instant now, const std::string& address, const Heading& heading,
                   const Standing& standing);
  void on_recovered(Instant now, const std::string& address, ClusterId heir);
  std::string why_not_resumed() const;
  bool hears_majority(Instant now) const;
  std::string advice(Instant now) const;

  LocalNode& node_;
  Founding& founding_;
  Joining& joining_;
  Departure& departure_;
  const JoinList& list_;
  OwnList& own_list_;
  Meetings& meetings_;
  Stage stage_;
  std::map<std::string, Question> questions_;     // by address
  std::string join_address_;                      // the address of a leader, or of a recovered node
  Instant heard_{};                               // when that was last confirmed, or the load ended
  Instant listed_leader_until_ = Instant::min();  // a listed node has named a leader
  std::string withheld_for_;                      // what is wrong
  OwnAddress own_address_ = OwnAddress::kPending;
  bool is_released_ = false;
  bool is_refused_ = false;
  bool was_recovered_elsewhere_ = false;
  bool has_advised_ = false;
};

}  // namespace ram::node
