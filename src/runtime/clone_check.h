// Both sides of the check for a *clone*: a process that has the name and the advertised address of
// another (docs/internals/identity.md).
//
// A node that resumes dials its own address. If its original listens there, that refuses the
// handshake. The probe has its own link, on the bulk lane: stale DNS may lead it to another member,
// which keeps only the newest link of each source and lane, and the bulk lane is idle at a start.
//
// A clone's own resolver may hide its original. So the other members refuse its handshakes too,
// once they have a proof (node/membership/rivals.h).
//
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/random.h"
#include "net/hello.h"
#include "net/inbound.h"
#include "net/link.h"
#include "net/rejection.h"
#include "node/network.h"
#include "ram/status.h"

namespace ram::node {

class CloneCheck {
 public:
  // The references outlive this object. `on_answer`: a node has accepted the probe.
  CloneCheck(net::Loop& loop, Random& random, std::function<void()> on_answer)
      : loop_(loop), random_(random), on_answer_(std::move(on_answer)) {}

  // A new incarnation of this process. Ends the probe.
  void become(const net::Hello& self);

  // ---- as the original, or another member ----

  // See Network::refuse_as_copy(). The caller closes the connections.
  void refuse(NodeId incarnation);
  // Not OK: `peer` is a clone, and is to be refused.
  Status admit(const net::PeerInfo& peer);
  // See Network.
  std::string clone_host() const { return clone_.at(loop_.now()); }

  // ---- as the node that resumes ----

  // See Network. `security` may be null.
  OwnAddress probe(Duration connect_timeout, const net::PeerSecurity* security);
  void end_probe();
  // A node has refused a handshake of this incarnation.
  void on_refusal(std::string_view reason);
  bool is_refused_as_copy() const { return is_refused_as_copy_; }

 private:
  net::Loop& loop_;
  Random& random_;
  const std::function<void()> on_answer_;
  net::Hello self_;
  NodeId previous_;  // this process's incarnation, whose handshakes may still arrive
  net::Rejection clone_;
  std::map<NodeId, Instant> refused_until_;
  bool is_refused_as_copy_ = false;
  NoLog no_log_;
  std::unique_ptr<net::Link> link_;
  Instant dialled_{};
  bool has_tried_ = false;
};

}  // namespace ram::node
