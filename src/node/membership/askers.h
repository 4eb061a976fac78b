// Listening before a bootstrap (docs/internals/membership.md section 1).
//
// Members ask at each listed or member's address where they hear no member (meetings.h). Such a
// question shows a fresh node that a cluster expects a member here, so a bootstrap would serve an
// empty cluster in its place. The question only prevents a bootstrap. It never causes a join,
// because this may be a scratch node whose clients must not reach that cluster.
//
// A value. Each incarnation of a process passes it on to the next.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "base/clock.h"
#include "base/function_ref.h"

namespace ram::node {

// None of these times follows --failover-after, in which the two sides may differ. A member asks as
// soon as its link is up, so a listening time covers the gap between two dials and a handshake.
inline constexpr Duration kListeningTime = std::chrono::milliseconds(1'500);
inline constexpr Duration kRedialInterval = std::chrono::seconds(1);
inline constexpr Duration kListeningTimeOnLoopback = std::chrono::milliseconds(300);
inline constexpr Duration kRedialIntervalOnLoopback = std::chrono::milliseconds(100);
// A member repeats its question this often.
inline constexpr Duration kQuestionInterval = std::chrono::seconds(5);

class Askers {
 public:
  Askers() = default;
  explicit Askers(Instant listens_until)
      : listens_until_(listens_until), next_look_(Instant::min()) {}

  Instant listens_until() const { return listens_until_; }
  // When on_time() is due. kNever: the listening time is over.
  Instant next_look() const { return next_look_; }
  // Leaves this node's own pauses out of the listening time. True: that time has just ended.
  bool on_time(Instant now);

  // The node `name` at `address` has data, and has asked.
  void on_question(Instant now, const std::string& address, std::string name);
  // The node at `address` has no data.
  void forget(const std::string& address) { askers_.erase(address); }
  // Forgets those that have stopped asking, and those at whose address nothing listens.
  void review(Instant now, FunctionRef<bool(const std::string& address)> is_refused);

  bool is_listening() const { return next_look_ != kNever; }
  bool allow_bootstrap() const { return !is_listening() && askers_.empty(); }
  // Names an asker and the ways out, for the node at `own_address`. Empty: there is none.
  std::string objection(const std::string& own_address) const;

 private:
  struct Asker {
    std::string name;
    Instant asked;
  };

  Instant listens_until_ = Instant::min();
  Instant next_look_ = kNever;
  std::map<std::string, Asker> askers_;  // by address
};

}  // namespace ram::node
