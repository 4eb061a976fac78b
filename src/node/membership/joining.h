// Whom a node asks to let it into a cluster, and what it was answered (admission.h).
//
// It asks again and again, until it is a member for sure: every other time the leader, if somebody
// named it, and in between anyone, in case that one is gone.
//
// One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "node/peer/peer_message.h"

namespace ram::node {

class Joining {
 public:
  // `self`: our address.
  explicit Joining(std::string self) : self_(std::move(self)) {}

  // ---- what arrives ----

  // Of a member of `cluster` that lives at `from`.
  void on_answer(Instant now, ClusterId cluster, const std::string& from, const JoinAnswer& answer,
                 Log& log);
  // `cluster`, which our list leads to, has its leader at `leader`.
  void on_leader(ClusterId cluster, std::string leader);
  // Members of our cluster say that it goes on without us; we are to join as another.
  void turn_to(std::string leader) { leader_ = std::move(leader); }
  // A member of the cluster that we want to join lives at `address`.
  void get_acquainted(const std::string& address);

  // The leader has said that this node's name is in use elsewhere. Returns for how long it has.
  Duration on_name_in_use(Instant now, const Timeouts& timeouts);

  // ---- asking ----

  struct Whom {
    std::string address;
    ClusterId cluster;      // that is meant; none: any
    bool was_seen = false;  // it is one of `seen`
  };
  // Whom to ask now; nothing: nobody is known. `seen`: where members may be, as others know;
  // `alone`: that is all there is.
  std::optional<Whom> next(std::vector<std::string> seen, bool alone);
  // A reason that nobody repeats is none any more.
  void forget_refusal(Instant before);
  // Who was named leads nowhere.
  void forget_members();

  // People are to be told again what is waited for.
  bool may_complain(Instant now, const Timeouts& timeouts);

  const std::string& leader() const { return leader_; }    // its address; empty: not known
  const std::string& refusal() const { return refusal_; }  // the last; empty: none

 private:
  void want(ClusterId cluster);

  const std::string self_;
  std::string leader_;                   // that a member named
  ClusterId cluster_;                    // its cluster
  std::set<std::string> acquaintances_;  // addresses of members of that
  uint64_t attempts_ = 0;
  std::string refusal_;
  Instant refused_{};  // when
  Instant name_in_use_since_{};
  Instant name_in_use_until_ = Instant::min();  // unless the leader repeats it
  Instant next_complaint_ = Instant::min();
};

}  // namespace ram::node
