// TCP between the processes of a small cluster: IP addresses, ports, DNS names and firewalls.
//
// It follows net/link.h and runtime/peer_routes.h. An incarnation has one link for each address to
// which it has sent. A link leads to one incarnation until it breaks, and then dials again, at most
// a second apart. The three lanes share their link, and each keeps its order.
//
// A frozen process keeps its connections, and completes no handshake. A host refuses connections to
// a port without a listener, unless it is off.
//
// One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/network.h"
#include "sim/small/process.h"
#include "sim/small/setup.h"
#include "sim/world.h"

namespace ram::sim::small {

// The last frames of a process arrive within this time after its exit.
inline constexpr Duration kLastFramesArrive = std::chrono::milliseconds(30);

class Links {
 public:
  // Both outlive this object.
  Links(World& world, const Setup& setup);
  ~Links();

  // The process has opened its port, and its host is on.
  void listen(Process& process);
  void close_port(const Process& process);
  // The host answers nothing until a process listens there.
  void switch_off(const std::string& ip) { hosts_off_.insert(ip); }
  void set_dns(const std::string& name, const std::string& endpoint) { dns_[name] = endpoint; }
  // The network of an incarnation. Its connections close when it is destroyed.
  std::unique_ptr<node::Network> attach(Process& process, NodeId incarnation);
  void send_crash_notice(const Process& from, const std::string& address, node::Pieces notice);

  // Drops the packets of the connections that `from` dials to `to`. Each is an IP address, the
  // endpoint of one process, or empty for all. Processes on one host always reach each other.
  void cut(std::string from, std::string to) { cuts_.emplace(std::move(from), std::move(to)); }
  void mend() { cuts_.clear(); }
  bool has_cuts() const { return !cuts_.empty(); }

  // Whether a new connection from `from` to the advertised address of `to` would lead there.
  bool can_dial(const Process& from, const Process& to) const;
  bool would_refuse(const Process& from, const std::string& endpoint) const;
  // Whether a link of `from` has ever been up with that incarnation.
  bool has_reached(const Process& from, NodeId incarnation) const {
    return reached_.contains({from.number(), incarnation});
  }
  uint64_t frames() const { return frames_; }

 private:
  class Socket;
  struct Link;
  using SharedLink = std::shared_ptr<Link>;

  bool is_cut(const Process& from, const std::string& endpoint) const;
  std::string resolve(const std::string& address) const;
  Socket* socket_of(NodeId incarnation) const;
  Socket* listener_at(const std::string& endpoint) const;
  Duration delay();

  void dial(const SharedLink& link);
  void end_attempt(const SharedLink& link, const std::string& endpoint);
  void retry(const SharedLink& link, bool was_refused);
  void come_up(const SharedLink& link, Socket& peer);
  void break_link(const SharedLink& link);
  void send(const SharedLink& link, Lane lane, SharedBytes frame);
  void review();
  // Runs `step` after `span`, unless the link has changed its state or was closed.
  void later(const SharedLink& link, Duration span, std::function<void(const SharedLink&)> step);

  World& world_;
  const Setup& setup_;
  Random random_;
  std::map<std::string, Process*> listeners_;  // by endpoint
  std::map<NodeId, Socket*> sockets_;
  std::map<std::string, std::string> dns_;
  std::set<std::string> hosts_off_;
  std::set<std::pair<std::string, std::string>> cuts_;
  std::set<std::pair<size_t, NodeId>> reached_;
  uint64_t frames_ = 0;
};

}  // namespace ram::sim::small
