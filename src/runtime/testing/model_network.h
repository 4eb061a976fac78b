// A network without sockets, in which processes obey their PeerRoutes.
//
// It keeps the rules of net::Link and net::Inbound that matter for addresses. A link tries its
// shortcut, then DNS, then its fallback. A listener keeps only the newest connection of each
// source and lane, even if the dialler then finds that it has reached the wrong node. The two ends
// of a connection notice each change separately, after a random delay.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "runtime/peer_routes.h"

namespace ram::node::model {

inline constexpr Duration kTick = std::chrono::milliseconds(500);
inline constexpr Duration kUnusedMax = 6 * kTick;
// As LinkOptions::refused_retry.
inline constexpr Duration kShortcutRetry = 4 * kTick;

using Endpoints = std::vector<net::Endpoint>;
class Process;

struct Network {
  explicit Network(uint64_t seed) : random(seed) {}
  // Null: nothing listens there.
  Process* listener_at(const net::Endpoint& at) const;
  bool is_delayed() { return random.one_in(4); }

  Random random;
  Instant now = {};
  std::list<Process*> processes;
  // An empty answer is a failure.
  std::function<Endpoints(const Process& asker, const std::string& name)> dns;
  size_t lookups = 0;
  size_t connections = 0;  // that have come up; a link that is down retries for ever
};

class Process final : private PeerRoutes::Io {
 public:
  // Listens at all of `its_ips`, and dials from the first.
  Process(Network& network, NodeId its_id, std::string its_address, Endpoints its_ips)
      : address(std::move(its_address)), ips(std::move(its_ips)), network_(network) {
    become(its_id);
    network_.processes.push_back(this);
  }
  ~Process() override {
    network_.processes.remove(this);
    cut_connections(1.0);
  }

  void become(NodeId new_id) {
    id = new_id;
    routes.become(id, address);
  }

  void cut_connections(double probability) {
    for (auto& [key, connection] : accepted_) {
      if (network_.random.chance(probability)) connection->is_open = false;
    }
    for (auto& [key, link] : links_) {
      if (network_.random.chance(probability)) link.hang_up();
    }
  }

  void tick() {
    std::erase_if(accepted_, [&](const auto& entry) {
      if (entry.second->is_open || network_.is_delayed()) return false;
      routes.on_disconnected(entry.second->from);
      return true;
    });
    // An event can close links, so each is found again.
    std::vector<Key> keys;
    for (const auto& [key, link] : links_) {
      if (!link.is_up || !link.connection->is_open) keys.push_back(key);
    }
    while (!keys.empty()) {
      std::swap(keys[network_.random.below(keys.size())], keys.back());
      if (links_.contains(keys.back()) && !network_.is_delayed()) advance(keys.back());
      keys.pop_back();
    }
    // An answer arrives at least a tick after DNS has given it, so it can be out of date.
    std::erase_if(answers_, [&](const auto& entry) {
      if (network_.is_delayed()) return false;
      routes.on_lookup(network_.now, entry.first, entry.second);
      return true;
    });
    routes.review(network_.now);
  }

  // Sends a frame. Returns the node that gets it; none: the frame is lost.
  NodeId send(const std::string& to, Lane lane) {
    const Link& link = links_.at({lane, *routes.use(network_.now, to, lane)});
    return link.is_up && link.connection->is_open ? link.connection->acceptor : NodeId();
  }
  bool hears(NodeId source) const {
    const auto found = accepted_.find({source, Lane::kControl});
    return found != accepted_.end() && found->second->is_open;
  }
  size_t links() const { return links_.size(); }

  NodeId id;
  const std::string address;
  const Endpoints ips;
  PeerRoutes routes{*this, kUnusedMax};

 private:
  using Key = std::pair<Lane, std::string>;
  struct Connection {
    net::PeerInfo from;
    NodeId acceptor;
    net::Endpoint at;
    bool is_open = true;
  };
  struct Link {
    void hang_up() const {
      if (connection != nullptr) connection->is_open = false;
    }

    std::optional<net::Shortcut> shortcut;
    std::shared_ptr<Connection> connection;  // shared with the acceptor; null: between attempts
    bool is_up = false;
    Instant up_since = {};
    std::shared_ptr<net::KnownEndpoints> known;
  };

  void dial(const std::string& to, Lane lane, const std::optional<net::Shortcut>& shortcut,
            std::shared_ptr<net::KnownEndpoints> known) override {
    close(to, lane);
    Link& link = links_[{lane, to}];
    link.shortcut = shortcut;
    link.known = std::move(known);
  }
  void set_shortcut(const std::string& to, Lane lane,
                    const std::optional<net::Shortcut>& shortcut) override {
    Link& link = links_.at({lane, to});
    const bool is_new = std::exchange(link.shortcut, shortcut) != shortcut;
    if (!shortcut || link.connection == nullptr) return;
    if (link.connection->acceptor == shortcut->peer) return;
    const bool is_due = shortcut->is_binding || network_.now >= link.up_since + kShortcutRetry;
    if (is_new || (link.is_up && is_due)) link.hang_up();
  }
  void close(const std::string& to, Lane lane) override {
    if (const auto link = links_.extract({lane, to})) link.mapped().hang_up();
  }
  void look_up(const std::string& name) override {
    if (!answers_.contains(name)) answers_[name] = resolve(name);
  }
  void drop(const std::string& to, Lane lane) override {
    close(to, lane);
    if (lane == Lane::kControl) answers_.erase(to);
  }

  Endpoints resolve(const std::string& name) {
    ++network_.lookups;
    return network_.dns(*this, name);
  }

  // Takes a link one step further, unless it is up and open.
  void advance(const Key& key) {
    const auto& [lane, to] = key;
    Link& link = links_.at(key);
    if (link.connection == nullptr) return attempt(key);
    if (link.connection->is_open) {
      if (std::exchange(link.is_up, true)) return;
      link.up_since = network_.now;
      ++network_.connections;
      routes.on_up(network_.now, to, lane, link.connection->acceptor, link.connection->at);
      return;
    }
    link.connection = nullptr;
    if (!std::exchange(link.is_up, false)) return;
    routes.on_down(to, lane);
    if (lane != Lane::kControl) return;
    for (const auto& [one, its_lane] : routes.followers(to)) links_.at({its_lane, one}).hang_up();
  }

  void attempt(const Key& key) {
    Link& link = links_.at(key);
    if (const std::optional<net::Shortcut> shortcut = link.shortcut) {
      if (connect(key, shortcut->at, shortcut->peer) || shortcut->is_binding) return;
    }
    const Endpoints answer = resolve(key.second);
    if (!answer.empty()) link.known->on_answer(answer);
    for (const net::Endpoint& at : answer.empty() ? link.known->fallback() : answer) {
      if (connect(key, at, NodeId())) return;
    }
  }

  // False: nothing listens, or another node than `required` does.
  bool connect(const Key& key, const net::Endpoint& at, NodeId required) {
    Process* const listener = network_.listener_at(at);
    if (listener == nullptr) return false;
    const bool is_right = !required || listener->id == required;
    const net::PeerInfo from = {id, key.first, address, "", ips.front().with_port(40'000)};
    const auto connection =
        std::make_shared<Connection>(Connection{from, listener->id, at, is_right});
    if (is_right) links_.at(key).connection = connection;
    listener->accept(connection);
    return is_right;
  }

  void accept(const std::shared_ptr<Connection>& connection) {
    const net::PeerInfo& from = connection->from;
    if (const auto old = std::exchange(accepted_[{from.source, from.lane}], connection)) {
      old->is_open = false;
      routes.on_disconnected(old->from);
    }
    routes.on_connected(from);
  }

  Network& network_;
  std::map<Key, Link> links_;
  std::map<std::pair<NodeId, Lane>, std::shared_ptr<Connection>> accepted_;
  std::map<std::string, Endpoints> answers_;  // of the lookups under way
};

inline Process* Network::listener_at(const net::Endpoint& at) const {
  for (Process* const process : processes) {
    if (std::ranges::count(process->ips, at) > 0) return process;
  }
  return nullptr;
}

}  // namespace ram::node::model
