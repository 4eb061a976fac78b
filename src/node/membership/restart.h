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
// A node that has data, or does not know yet, never answers a bootstrap as fresh.
//
// One thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "node/local_node.h"
#include "node/membership/departure.h"
#include "node/membership/founding.h"
#include "node/membership/joining.h"

namespace ram::node {

struct Found;

class Restart {
 public:
  // All references outlive this object.
  Restart(LocalNode& node, Founding& founding, Joining& joining, Departure& departure)
      : node_(node),
        founding_(founding),
        joining_(joining),
        departure_(departure),
        stage_(node.options().disk != nullptr ? Stage::kLoading : Stage::kOver) {}

  bool is_over() const { return stage_ == Stage::kOver; }
  // The node has not yet acted on what it found.
  bool is_starting() const { return stage_ <= Stage::kSyncing; }
  bool is_survivor() const { return stage_ == Stage::kSurviving; }
  // The node cannot resume, and has found no leader to admit it.
  bool lacks_quorum(Instant now) const;
  // The node may join only this cluster, or one that was recovered from it. None: any.
  ClusterId own_cluster() const;
  // For the status. Empty: the node waits like any other.
  std::string waiting_for(Instant now) const;

  // These require !is_over().
  // In each pass. True: the caller must start a replica from the loaded data.
  bool turn(Instant now);
  void beat(Instant now, bool is_fetching);
  // Sees each frame that comes from `address`. True: no other part may see it.
  bool consume(Instant now, const std::string& address, const Frame& frame);

 private:
  enum class Stage : uint8_t { kLoading, kAsking, kSyncing, kJoining, kSurviving, kOver };

  struct Question {
    Nonce nonce;
    bool is_answered = false;
  };

  const Found& found() const;
  bool keeps_id() const;
  void on_loaded(Instant now);
  void ask();
  bool has_asked_enough(Instant now) const;
  void decide();
  bool act(Instant now);
  void answer(const std::string& address, const Heading& heading, Nonce question);
  bool take_answer(Instant now, const std::string& address, ClusterId cluster,
                   const Standing& standing);
  void on_recovered(Instant now, const std::string& address, ClusterId heir);
  std::string why_not_resumed() const;
  std::string advice() const;

  LocalNode& node_;
  Founding& founding_;
  Joining& joining_;
  Departure& departure_;
  Stage stage_;
  std::map<std::string, Question> questions_;  // by address
  std::set<ClusterId> unrelated_;              // that the log has named
  std::string way_in_;                         // the address of a leader, or of a recovered node
  Instant heard_{};                            // when that was last confirmed, or the load ended
  bool was_recovered_elsewhere_ = false;
  bool has_advised_ = false;
};

}  // namespace ram::node
