// One attempt to recover from a loss of quorum: a survey of the survivors, and the decision that
// follows from it (docs/internals/membership.md section 6).
//
// The survey asks every known address repeatedly, and also the addresses that the survivors report.
// The survivor with the best log continues the cluster. If that is another node, this one delegates
// the request to it, and that node makes its own survey. Silence may be a partition, so the
// operator must confirm that the missing members are dead.
//
// One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/timeouts.h"
#include "consensus/configuration.h"
#include "node/peer/peer_message.h"
#include "node/report/rejections.h"
#include "ram/status.h"

namespace ram::node {

class Recovery {
 public:
  // Receives the report of what was done, or the reason for a refusal.
  using Done = std::function<void(Result<std::string>)>;

  struct Request {
    bool others_are_dead = false;
    NodeId delegated_by;  // none: the operator asked this node
    Nonce delegation;     // the nonce of that node's attempt
    Done done;
    bool is_heal = false;  // nobody has asked: this node is what remains of a pair (pair.h)
  };

  // This node, at the time of the decision.
  struct Self {
    NodeId id;
    std::string name;
    Term last_term;
    LogIndex last;
    consensus::Configuration members;
    std::string complete_until;  // as text; empty: not known
    bool was_receiving = false;  // a snapshot, which did not arrive
    bool leaving = false;
    bool has_data = true;     // false: it has dropped its data for that snapshot
    Rejections running = {};  // nodes that could not answer the survey
  };

  struct Survivor {
    std::string address;
    SurvivorReport report;

    // A node that has dropped its data reports an empty log.
    bool stays_with_data() const { return !report.leaving && report.answer.last; }
  };

  struct Verdict {
    enum class Kind : uint8_t { kWait, kRefuse, kDelegate, kContinue };
    Kind kind = Kind::kWait;
    Status refusal;  // of kRefuse
    NodeId best;     // of kDelegate: the survivor that has more than this node
  };

  Recovery(Nonce nonce, Request request, Instant now, const Timeouts& timeouts);

  Nonce nonce() const { return nonce_; }
  const Request& request() const { return request_; }

  // ---- the survey ----

  void add_addresses(const std::vector<std::string>& addresses);
  const std::set<std::string>& addresses() const { return addresses_; }
  void on_answer(NodeId from, Survivor survivor);
  // The node at `address` is starting from its disk, and cannot answer yet.
  void on_starting(const std::string& address) { starting_ = address; }
  const std::map<NodeId, Survivor>& survivors() const { return survivors_; }

  // True until the survey has lasted long enough for a decision.
  bool surveying(Instant now) const { return now < survey_end_; }
  // Requires: the request has not been delegated.
  Verdict decide(Instant now, const Self& self) const;
  // The members that did not answer, and are not known to be running: "n2, n3".
  std::string missing(const Self& self, bool only_with_disk = false) const;

  // ---- delegation ----

  // Requires: `to` is the best survivor of a kDelegate verdict.
  void delegate(NodeId to, const Self& self);
  // None: the request has not been delegated.
  NodeId delegate() const { return delegate_; }
  // The delegate's result, as it is told to the operator.
  Result<std::string> relay(bool ok, const std::string& text) const;
  // Not OK once the delegate is overdue.
  Status check_delegate(Instant now) const;

 private:
  std::string name_of(NodeId id, const Self& self) const;
  std::string has_more(NodeId id, const Self& self) const;
  NodeId best(const Self& self) const;
  std::optional<std::string> why_not_lost(const Self& self) const;
  Verdict defer_to(NodeId id, const Self& self) const;
  Verdict decide_as_best(const Self& self) const;
  std::string what_is_at_stake(const Self& self) const;

  const Nonce nonce_;
  const Request request_;
  const Instant survey_end_;
  const Instant deadline_;
  std::set<std::string> addresses_;
  std::map<NodeId, Survivor> survivors_;
  std::string starting_;
  NodeId delegate_;
  std::string why_delegated_;
};

}  // namespace ram::node
