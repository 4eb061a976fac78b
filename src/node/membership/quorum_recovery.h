// Recovery from a loss of quorum (docs/internals/membership.md section 6): runs this node's attempt
// (recovery.h), answers those of others, and tells nodes of the old cluster about the new one.
//
// One thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/local_node.h"
#include "node/membership/membership.h"
#include "node/membership/other_clusters.h"
#include "node/membership/recovery.h"

namespace ram::node {

class QuorumRecovery {
 public:
  // Turns this node's data into a new cluster of one.
  using FoundAnew = std::function<void(Instant now, bool has_every_write)>;

  // The references outlive this object.
  QuorumRecovery(LocalNode& node, Membership& membership, FoundAnew found_anew)
      : node_(node), membership_(membership), found_anew_(std::move(found_anew)) {}

  void recover(Instant now, bool others_are_dead, Recovery::Done done);
  // With each heartbeat, and in each pass. beat() requires a replica.
  void beat(Instant now);
  void turn(Instant now);
  void stop();
  Revision inherited() const { return others_.inherited(); }

  // A node that is starting from its disk answers a survey with a Standing.
  void on_standing(const Peer& from, const Standing& standing);
  void on_link_up(Instant now, const std::string& address);
  // `from`, a node of `cluster`, has asked to join, or whether it is still a member.
  void answer_if_left_behind(Instant now, const Peer& from, ClusterId cluster);

  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const RecoveryQuestion& question);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const SurvivorReport& report);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const RecoveryRequest& request);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const RecoveryResult& result);
  void on_message(Instant now, const Peer& from, const Heading& heading,
                  const Refounded& refounded);

 private:
  Recovery::Self as_survivor(Instant now) const;
  std::vector<std::string> known_addresses() const;
  Rejections rejections() const;
  void recover_without_data(Instant now, Recovery::Request request);
  void recover_clone(Instant now, Recovery::Request request);
  void begin_heal(Instant now);
  void begin_recovery(Instant now, Recovery::Request request);
  void end_recovery(Result<std::string> result);
  void ask_survivors();
  void continue_alone(Instant now, const Recovery::Self& self);
  void report_recovery();
  void tell_refounded(Instant now, const Peer& to, ClusterId ancestor);

  LocalNode& node_;
  Membership& membership_;
  const FoundAnew found_anew_;
  std::optional<Recovery> recovery_;  // under way
  RecoveryResult last_result_;        // of a delegated request, in case that is repeated
  bool is_of_clone_ = false;          // that recovery
  std::string report_;                // of a recovery that waits for the disk
  Instant next_greeting_{};
  std::string heal_refusal_;  // the last that was logged
  OtherClusters others_;
};

}  // namespace ram::node
