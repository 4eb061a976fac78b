// The network between the places of a world: a frame goes to whoever lives at the address when it
// arrives.
//
// Two kinds. *Loose*: each frame for itself, delayed, lost, repeated and overtaken; less than the
// core gets in production, as much as it relies on. *Ordered*: one stream per lane of each
// direction, as TCP; instead of losing a frame the stream breaks, with all that is under way, and
// is made anew some time later, of which the sender is told.
//
// An answer (node::Network::answer) goes back on the receiver's log stream, and is lost with it.
//
// A cut is one-way; in an ordered network what is sent meanwhile waits, and is then delivered late
// or lost with its stream.
//
// No frame passes between places with different secrets. As in production, a process learns of that
// only if it has dialled the other's control lane.
//
// A *clone* advertises the address of another place. It can send, and it receives only from nodes
// that take the shortcut of node::Network::locate() to it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "node/network.h"
#include "node/node_core.h"
#include "sim/world.h"

namespace ram::sim {

// The pieces of a frame, as it arrives.
SharedBytes flatten(node::Pieces pieces);

struct NetworkWeather {
  Duration delay_min = std::chrono::microseconds(100);
  Duration delay_max = std::chrono::milliseconds(3);
  double overtaken = 1;  // share of frames that those behind need not wait for
  double late = 0;       // share of frames that take up to late_max longer
  Duration late_max = std::chrono::seconds(2);
  double loss = 0;    // of frames; ordered: of streams, per frame
  double repeat = 0;  // of frames; not if ordered
  // Of frames of one kind (describe_frame.h), of which a copy comes back up to replay_max later;
  // not if ordered.
  double replay = 0;
  size_t replay_kind = 0;
  Duration replay_max = std::chrono::seconds(5);
  uint64_t bytes_per_ms = 0;  // 0: any number
};

class SimNetwork {
 public:
  using Deliver =
      std::function<void(size_t place, const node::Peer& from, const SharedBytes& frame)>;
  using LinkUp = std::function<void(size_t place, const std::string& address, Lane lane)>;
  using Lives = std::function<bool(size_t place)>;

  SimNetwork(World& world, bool ordered, std::vector<std::string> addresses, Deliver deliver,
             LinkUp link_up, Lives lives);

  void send(size_t from, NodeId source, const std::string& address, Lane lane, node::Pieces pieces);
  void ask(size_t from, NodeId source, const std::string& address, node::Pieces pieces);
  void answer(size_t from, NodeId source, const std::string& address, node::Pieces pieces,
              Duration probe_interval);

  // The next process at `place` listens at `address`, which it may take over from another place.
  void bind(size_t place, const std::string& address);
  // The next process at `place` has the name of `original`, and does not take over its address.
  // nullopt ends that.
  void set_clone(size_t place, std::optional<size_t> original);
  // As behind NAT: a process that dials its own address gets neither an answer nor a refusal.
  void hide_own_addresses() { hides_own_addresses_ = true; }
  // As with a hosts file that maps the machine's own name to loopback. Requires: it is a clone.
  void resolve_own_address_to_itself(size_t place) { clones_.at(place).reaches_itself = true; }
  // What is sent to `address` goes to `place`, too.
  void add_address(const std::string& address, size_t place) { by_address_[address] = place; }
  // What is sent to `name` goes to any of these addresses.
  void add_name(const std::string& name, std::vector<std::string> addresses) {
    behind_[name] = std::move(addresses);
  }

  // Sees each frame before it is sent; false: it is lost.
  using Tap = std::function<bool(size_t from, NodeId source, size_t to, const SharedBytes& frame)>;
  void set_tap(Tap tap) { tap_ = std::move(tap); }
  // Sees each frame too, but cannot drop it. Null: none.
  using Observer = std::function<void(const SharedBytes& frame)>;
  void set_observer(Observer observer) { observer_ = std::move(observer); }
  void set_weather(const NetworkWeather& weather) { weather_ = weather; }
  const NetworkWeather& weather() const { return weather_; }
  void cut(size_t from, size_t to) { pair(from, to).cut = true; }
  // An MTU mismatch: a larger frame blocks its lane until the pair is mended.
  void narrow(size_t from, size_t to, size_t bytes) { pair(from, to).frame_bytes_max = bytes; }
  // A slow link: each lane carries one frame after the other. 0 ends that, also for queued frames.
  void limit(size_t from, size_t to, uint64_t bytes_per_ms);
  // Each frame takes that much longer, whatever the weather.
  void set_distance(size_t from, size_t to, Duration delay) { pair(from, to).distance = delay; }
  // See node::Network.
  std::optional<uint64_t> bytes_received(size_t place, NodeId source, Lane lane) const;
  bool has_log_backlog(size_t from, const std::string& address);
  // As if a proxy took each frame at once: no sender sees a backlog.
  void hide_backlogs() { hides_backlogs_ = true; }
  void mend(size_t from, size_t to);
  void mend_all();
  bool is_cut(size_t from, size_t to) const { return pairs_[from * places_ + to].cut; }
  bool is_narrow(size_t from, size_t to) const {
    return pairs_[from * places_ + to].frame_bytes_max != SIZE_MAX;
  }
  // Whether a machine without a process refuses connections. Otherwise it is silent.
  void set_refuses(bool refuses) { refuses_ = refuses; }
  bool is_refused(size_t from, const std::string& address) const;
  // Requires: no process runs at `place`. Frames that are under way from or to it are lost.
  void set_wrong_secret(size_t place, bool is_wrong);
  bool share_secret(size_t a, size_t b) const {
    return wrong_secrets_.contains(a) == wrong_secrets_.contains(b);
  }
  // See node::Network.
  void connect(size_t from, const std::string& address, Lane lane);
  std::string rejection(size_t from, const std::string& address) const;
  void locate(size_t from, const std::string& address, NodeId incarnation);
  // `since`: when the probe began.
  node::OwnAddress probe_own_address(size_t place, WorldTime since);
  std::string clone_host(size_t place) const;
  void refuse_as_copy(size_t place, NodeId incarnation);
  bool is_refused_as_copy(NodeId incarnation) const { return told_copies_.contains(incarnation); }
  WorldTime now() const { return world_.now(); }
  bool has_dialled(size_t from, size_t to) const { return pairs_[from * places_ + to].has_dialled; }
  // The process at `place` is gone, and its streams with it.
  void on_crash(size_t place);
  // Breaks the streams from one to the other.
  void break_streams(size_t from, size_t to);

  struct Counters {
    uint64_t frames = 0, bytes = 0, bulk_frames = 0, bulk_bytes = 0;
    uint64_t lost = 0, repeated = 0, replayed = 0, cut_off = 0, broken = 0;
  };
  const Counters& counters() const { return counters_; }

 private:
  struct Waiting {
    NodeId source;
    SharedBytes frame;
  };
  struct Stream {
    uint64_t epoch = 0;  // what is under way from an older one is lost
    bool down = false;
    bool used = false;
    bool is_blocked = false;
    bool may_answer = false;  // a frame has arrived since the last probe of the control lane
    NodeId source;
    uint64_t bytes = 0;  // that have arrived, or will have by busy_until
    WorldTime busy_until{};
    std::deque<std::function<void()>> queued;  // each carries a frame that waits for a slow link
    uint64_t dequeued = 0;
    WorldTime last_arrival{};
    std::vector<Waiting> waiting;  // for the cut to end
  };
  struct Pair {
    bool cut = false;
    bool has_dialled = false;  // the sender's process has a control link, which may be down
    Duration distance{};
    size_t frame_bytes_max = SIZE_MAX;
    uint64_t bytes_per_ms = 0;   // 0: no limit
    Stream streams[kLaneCount];  // by lane
    WorldTime next_probe{};
    WorldTime last_answer{};  // when it arrives
  };

  struct Clone {
    size_t original = 0;
    NodeId incarnation = {};           // that has sent a frame
    std::set<size_t> located_by = {};  // these places send it what is for its address
    std::optional<WorldTime> refused = {};
    bool reaches_itself = false;
  };

  // The place that gets what `from` sends to `address`; nullopt: none.
  std::optional<size_t> route(size_t from, const std::string& address) const;
  Pair& pair(size_t from, size_t to) { return pairs_[from * places_ + to]; }
  // Traces and counts a frame. False: the tap has dropped it, or the handshake fails.
  bool admit(size_t from, size_t to, Lane lane, NodeId source, const SharedBytes& frame);
  void send_back(size_t from, size_t to, NodeId source, const SharedBytes& frame);
  Duration delay(size_t from, size_t to, size_t bytes);
  static void carry_queued(Stream& stream, uint64_t count);
  void transmit(size_t from, size_t to, size_t lane, NodeId source, const SharedBytes& frame);
  void send_loose(size_t from, size_t to, size_t lane, NodeId source, const SharedBytes& frame);
  void deliver_at(WorldTime time, size_t from, size_t to, size_t lane, NodeId source,
                  const SharedBytes& frame);
  void send_ordered(size_t from, size_t to, size_t lane, NodeId source, const SharedBytes& frame);
  void break_stream(size_t from, size_t to, size_t lane);
  void dial_later(size_t from, size_t to, size_t lane);

  World& world_;
  Random random_, resolver_;
  const bool ordered_;
  std::vector<std::string> addresses_;
  const size_t places_;
  std::vector<uint64_t> moves_;  // by place: how often its address or secret has changed
  std::map<std::string, size_t, std::less<>> by_address_;
  std::map<std::string, std::vector<std::string>> behind_;
  std::map<size_t, Clone> clones_;                                 // by place
  std::map<std::pair<size_t, NodeId>, WorldTime> refused_copies_;  // until when, by refusing place
  std::set<NodeId> told_copies_;
  const Deliver deliver_;
  const LinkUp link_up_;
  const Lives lives_;
  Tap tap_;
  Observer observer_;
  bool hides_backlogs_ = false;
  bool refuses_ = false;
  bool hides_own_addresses_ = false;
  std::set<size_t> wrong_secrets_;  // these places all have the same wrong one
  NetworkWeather weather_;
  std::vector<Pair> pairs_;
  Counters counters_;
};

// The network as the process `self` at one place sees it.
class SimTransport final : public node::Network {
 public:
  SimTransport(SimNetwork& network, size_t place, NodeId self)
      : network_(network), place_(place), self_(self) {}

  void send(const std::string& address, Lane lane, node::Pieces frame) override {
    network_.send(place_, self_, address, lane, std::move(frame));
  }
  void ask(const std::string& address, node::Pieces frame) override {
    network_.ask(place_, self_, address, std::move(frame));
  }
  void answer(const std::string& address, node::Pieces frame, Duration probe_interval) override {
    network_.answer(place_, self_, address, std::move(frame), probe_interval);
  }
  bool is_refused(const std::string& address) const override {
    return network_.is_refused(place_, address);
  }
  void connect(const std::string& address, Lane lane) override {
    network_.connect(place_, address, lane);
  }
  std::string rejection(const std::string& address) const override {
    return network_.rejection(place_, address);
  }
  void locate(const std::string& address, NodeId incarnation) override {
    network_.locate(place_, address, incarnation);
  }
  node::OwnAddress probe_own_address() override {
    if (!probes_since_) probes_since_ = network_.now();
    return network_.probe_own_address(place_, *probes_since_);
  }
  std::string clone_host() const override { return network_.clone_host(place_); }
  void refuse_as_copy(NodeId incarnation) override { network_.refuse_as_copy(place_, incarnation); }
  bool is_refused_as_copy() const override { return network_.is_refused_as_copy(self_); }
  void forget(const std::string&) override {}
  std::optional<uint64_t> bytes_received(NodeId source, Lane lane) const override {
    return network_.bytes_received(place_, source, lane);
  }
  bool has_log_backlog(const std::string& address) override {
    return network_.has_log_backlog(place_, address);
  }

 private:
  SimNetwork& network_;
  const size_t place_;
  const NodeId self_;
  std::optional<WorldTime> probes_since_;
};

}  // namespace ram::sim
