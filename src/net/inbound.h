// The links that peers dial to us: checks who is there, and hands over their frames, in order.
//
// A connection says who it is within hello_timeout and kHelloBytesMax, or is closed; so is one that
// sends anything malformed; a client of the Redis protocol is told where it is. A line of log names
// the address and says why (stranger_log.h), unless it went without a word, as health checks do,
// and nobody else is affected. There is one link per source and lane: a new one replaces the old,
// which is what a peer does that dials again.
//
// Who has too much to do pauses a source: its frames then wait with its kernel and with itself, and
// none is dropped. A pause outlasts a new connection.
//
// Whether a peer has to prove that it belongs to the cluster, and how, is said in peer_security.h.
// One that has to and cannot is refused before anything that it says is heard.
//
// Loop thread only. May be destroyed at any moment, also from its callbacks; before its Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/log.h"
#include "net/address.h"
#include "net/handshake_timeout.h"
#include "net/hello.h"
#include "net/listener.h"
#include "net/peer_security.h"
#include "net/rejection.h"
#include "net/stranger_log.h"
#include "net/stream.h"

namespace ram::net {

struct Frame;
class Loop;

struct PeerInfo {
  NodeId source;
  Lane lane = Lane::kControl;
  std::string address;  // that it advertises
  std::string name;
  Endpoint from;  // of the connection
};

struct InboundOptions {
  NodeId self;
  Duration hello_timeout = std::chrono::seconds(2);  // at first: see handshake_timeout.h
  // Zero: only the kernel notices that a peer is gone without a word, after hours.
  Duration dead_after = Duration::zero();
  size_t links_max = kPeerLinksMax;
  // Connections that did not say who they are yet; zero: as many as suit the files that this
  // process may open.
  size_t strangers_max = 0;
  const PeerSecurity* security = nullptr;  // null: nobody proves anything. Outlives this
};

struct InboundEvents {
  // Optional: may refuse a peer, with a line for the people there, which goes on from "it" or
  // "this".
  std::function<Status(const PeerInfo&)> admit;
  std::function<void(const PeerInfo&)> on_up;  // optional
  std::function<void(const PeerInfo&, SharedBytes body)> on_frame;
  // Optional; after on_up, once, whatever the reason. Not for links closed by the destructor.
  std::function<void(const PeerInfo&, std::string_view reason)> on_down;
  // Optional. Anybody may send one, without authentication: the token is its own proof.
  std::function<void(std::string_view token)> on_crash_notice = {};
};

class Inbound {
 public:
  // `log` outlives this.
  Inbound(Loop& loop, Log& log, InboundOptions options, InboundEvents events);
  ~Inbound();
  Inbound(const Inbound&) = delete;
  Inbound& operator=(const Inbound&) = delete;

  // Accepts connections at `address`, as Listener::open. Once.
  Status listen(const Address& address, std::string_view option);
  uint16_t port() const { return listener_->port(); }
  // Takes a connection that someone else accepted.
  void add(std::unique_ptr<Stream> stream);

  // The id that later hellos are answered with.
  void set_self(NodeId self) { options_.self = self; }
  // Applies to later connections.
  void set_timeouts(Duration hello_timeout, Duration dead_after) {
    options_.hello_timeout = hello_timeout;
    options_.dead_after = dead_after;
  }
  // Why this node has lately rejected a connection, of whichever node; empty: it has not.
  std::string rejection() const;

  // No on_frame for this source and lane until resume(), from the next frame on.
  void pause(NodeId source, Lane lane);
  void resume(NodeId source, Lane lane);
  bool paused(NodeId source, Lane lane) const { return paused_.contains({source, lane}); }
  // Closes the links of `source`, if any; on_down is called before this returns.
  void cut(NodeId source, std::string_view reason);

  // Null: there is no such link. Valid until the loop goes on.
  const PeerInfo* find(NodeId source, Lane lane) const;
  // Sends a frame back to a dialler that has LinkEvents::on_frame. False: nothing is sent, because
  // no frame has come on that link since stop_answering(), or the dialler does not read. Requires:
  // at most kHelloBytesMax.
  bool answer(NodeId source, Lane lane, std::span<const SharedBytes> pieces);
  // The link's frames so far get no answer(). TCP would otherwise hold its acknowledgement back for
  // one, and a dialler with a full congestion window would wait.
  void stop_answering(NodeId source, Lane lane);

  // On the open link from `source`; for no `source`, on all links of the lane.
  uint64_t bytes_received(NodeId source, Lane lane) const;
  // That are up.
  size_t links() const { return peers_.size(); }

 private:
  struct Connection;
  using Key = std::pair<NodeId, Lane>;
  using Handle = std::shared_ptr<Connection>;

  size_t read(Connection& connection, std::string_view unread);
  size_t read_crash_notice(Connection& connection, std::string_view unread);
  bool take(Connection& connection, Frame frame);
  void greet(Connection& connection, const Hello& hello);
  Status check_proof(const Connection& connection) const;
  void note_rejection(std::string why);
  void refuse(Connection& connection, const std::string& reason);
  // Closes it once `last_word` is sent.
  void end(Connection& connection, std::string_view why, std::string_view last_word);
  void close(Connection& connection, std::string_view reason);
  void remove(Connection& connection);

  Loop& loop_;
  Log& log_;
  StrangerLog strangers_log_;
  Rejection rejection_;
  HandshakeTimeout handshake_timeout_;
  InboundOptions options_;
  const std::shared_ptr<const InboundEvents> events_;  // shared: outlive us if they destroy us
  std::unique_ptr<Listener> listener_;

  // shared_ptr: whoever calls out holds on to the connection at hand, which may be closed
  // meanwhile.
  std::list<Handle> strangers_;  // that said no hello yet, or were refused; the oldest first
  std::map<Key, Handle> peers_;
  std::set<Key> paused_;
};

}  // namespace ram::net
