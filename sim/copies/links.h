// TCP and DNS between hosts that may advertise the same address, and may resolve it differently.
//
// It follows net/link.h, runtime/peer_routes.h and runtime/clone_check.h. Unlike the links of
// sim/small, it models who claims an address and which handshakes are refused, because those decide
// whether the members reach a copy or its original. An incarnation has one link for each address to
// which it has sent. The three lanes share their link, and each keeps its order.
//
// One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "node/network.h"
#include "sim/copies/host.h"
#include "sim/world.h"

namespace ram::sim::copies {

bool is_dns_name(const std::string& address);

class Links {
 public:
  // `world` outlives this object.
  Links(World& world, Duration delay_max);
  ~Links();

  void add(Host& host) { hosts_[host.options.endpoint] = &host; }
  // The network of an incarnation. Its connections close when it is destroyed.
  std::unique_ptr<node::Network> attach(Host& host, NodeId incarnation);
  void send_crash_notice(const Host& from, const std::string& address, node::Pieces notice);

  void set_dns(const std::string& name, const std::string& endpoint) { dns_[name] = endpoint; }
  void set_dns_fails(bool fails) { dns_fails_ = fails; }
  bool dns_fails() const { return dns_fails_; }
  // The endpoint to which `address` leads from `host`. Empty: it does not resolve.
  std::string resolve(const Host& host, const std::string& address) const;
  uint64_t frames() const { return frames_; }

 private:
  class Socket;
  struct Link;
  using SharedLink = std::shared_ptr<Link>;
  using Step = std::function<void(const SharedLink&)>;

  // Null: packets from `from` to `endpoint` are dropped.
  Host* reach(const Host& from, const std::string& endpoint) const;
  Socket* socket_of(NodeId incarnation) const;
  Socket* socket_at(const Host& host) const;
  Duration delay();
  // Runs `step` after `span`, unless the link has changed its state or was closed.
  void later(const SharedLink& link, Duration span, Step step);

  void dial(const SharedLink& link);
  void dial_by_dns(const SharedLink& link);
  // `required`: the incarnation that must answer at a shortcut; none: `endpoint` is no shortcut.
  void connect(const SharedLink& link, const std::string& endpoint, NodeId required);
  void greet(const SharedLink& link, Socket& peer, NodeId required);
  void retry(const SharedLink& link, Duration pause = {});
  void come_up(const SharedLink& link, Socket& peer);
  void disconnect(Link& link);
  void break_link(const SharedLink& link);
  void redial(const SharedLink& link);
  void locate(const SharedLink& link, NodeId incarnation);
  void review();
  void review(const SharedLink& link);
  void send(const SharedLink& link, Lane lane, SharedBytes frame);

  World& world_;
  const Duration delay_max_;
  Random random_;
  std::map<std::string, Host*> hosts_;  // by endpoint
  std::map<NodeId, Socket*> sockets_;
  std::map<std::string, std::string> dns_;
  bool dns_fails_ = false;
  uint64_t connections_ = 0;
  uint64_t frames_ = 0;
};

}  // namespace ram::sim::copies
