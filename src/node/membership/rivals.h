// Proves that a process runs on a copy of a member's directory (docs/internals/identity.md, "The
// members ask the original").
//
// A *rival* claims a member's place, and is not that member's described incarnation, the
// *original*. Usually the member has just restarted. So this node asks the original a question with
// a new nonce. An answer shows that the original ran after the rival had started, which a restart
// rules out. The proof needs no clock, and holds however late any message is.
//
// One thread.
#pragma once

#include <map>
#include <string>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/local_node.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class Rivals {
 public:
  // `node` outlives this object.
  explicit Rivals(LocalNode& node) : node_(node) {}

  // The incarnation `rival` claims the place of `member`. `address` is that of its handshake, or
  // empty. Asks the original, unless there is a proof.
  void on_claim(Instant now, const consensus::Server& member, NodeId rival,
                const std::string& address);
  // Sees each question and answer of discovery. True: no other part may see it.
  bool consume(Instant now, const std::string& address, const Heading& heading,
               const Standing& standing);
  // The proof is kept only as long as it takes to tell the rival, which then stores it.
  bool is_copy(Instant now, NodeId rival) const {
    if (claims_.empty()) return false;
    const auto claim = claims_.find(rival);
    return claim != claims_.end() && claim->second.is_proved && now < claim->second.until;
  }

 private:
  struct Claim {
    NodeId original;
    Nonce nonce;
    Instant until;
    std::string name = {};
    bool has_same_address = false;
    bool is_proved = false;
    Instant next_question = Instant::min();
  };

  void on_proof(Instant now, NodeId rival, Claim& claim);

  LocalNode& node_;
  std::map<NodeId, Claim> claims_;  // by rival
};

}  // namespace ram::node
