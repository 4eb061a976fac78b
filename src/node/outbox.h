// What leaves at the end of a pass: messages of the engine, each with the news of that moment, and
// the news alone for those who would not hear them otherwise.
//
// A leader tells what is stable and which round it is in, a member what it has; so that under load
// no message is sent for the news alone (docs/internals/read-leases.md section 3).
//
// One thread.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/configuration.h"
#include "consensus/message.h"
#include "node/context.h"
#include "node/reads/leases.h"
#include "node/snapshots/backpressure.h"

namespace ram::node {

class Outbox {
 public:
  struct News {
    LogIndex stable;
    Round round;
    Leases& leases;
    Backpressure& backpressure;  // hears of states that members are sent for
  };

  void add(NodeId to, consensus::Message message) {
    messages_.emplace_back(to, std::move(message));
  }
  // `leader`, who leads this node, wants an answer.
  void owe(NodeId leader) { owed_ = leader; }

  // We lead since now: nobody was told anything.
  void restart() { told_.clear(); }
  // Who is not among the members needs not be remembered.
  void keep(const consensus::Configuration& members);
  // This node is of that cluster no more.
  void discard() { *this = {}; }

  void send(const Context& context, const News& news);

 private:
  struct Told {
    LogIndex stable;
    Round round;
    Instant asked = Instant::min();  // something that will be answered
  };

  LeaderNews news_for(Instant now, NodeId member, const News& news);
  void send_messages(const Context& context, const News& news);
  void tell_members(const Context& context, const News& news);
  void answer_leader(const Context& context, const News& news);

  std::vector<std::pair<NodeId, consensus::Message>> messages_;
  std::map<NodeId, Told> told_;  // what was sent to each member last
  NodeId owed_;                  // none: nobody
};

}  // namespace ram::node
