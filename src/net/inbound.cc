#include "net/inbound.h"

#include <sys/resource.h>
#include <uv.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/check.h"
#include "base/crash_notice.h"
#include "base/limits.h"
#include "net/frame.h"
#include "net/loop.h"
#include "net/text.h"

namespace ram::net {
namespace {

// How long a refused peer may take to read why.
constexpr Duration kRefusalPatience = std::chrono::seconds(1);
// For who is no node: clients find this port by mistake. An error of the Redis protocol, and a line
// for people in any other.
constexpr std::string_view kNotForClients =
    "-ERR nodes of a ram cluster talk to each other on this port (--cluster-listen); clients "
    "connect to the one of --listen. A node inside a program has such a port only if it was "
    "started as a ram::Server; otherwise ask the program, or join `ram serve --non-voting` to its "
    "cluster\r\n";
// Of the files that this process may open, one in so many may be a stranger's: a crowd of them must
// leave some to peers, and to those whom we dial.
constexpr size_t kStrangersShare = 4;

size_t strangers_that_fit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kUnnamedConnectionsMax;
  return std::clamp<rlim_t>(limit.rlim_cur / kStrangersShare, kAcceptsAtOnce,
                            kUnnamedConnectionsMax);
}

// The other side has left, and neither side has found fault with the other.
bool is_hang_up(std::string_view reason) {
  return reason == reason_of(UV_EOF) || reason == reason_of(UV_ECONNRESET) ||
         reason == reason_of(UV_EPIPE);
}

}  // namespace

struct Inbound::Connection {
  Connection(Loop& loop, std::unique_ptr<Stream> its_stream)
      : stream(std::move(its_stream)), patience(loop) {
    info.from = stream->peer();
  }

  std::unique_ptr<Stream> stream;
  Timer patience;  // until its hello has come
  bool may_answer = false;
  bool is_answering = false;
  FrameReader reader{kHelloBytesMax};
  bool preamble_seen = false;
  bool known = false;    // its hello was accepted: it stands in peers_
  bool refused = false;  // it is being told so
  bool ours = false;     // this node dialled itself, as it does everyone it is to found with
  bool gone = false;     // neither it nor, perhaps, its Inbound is to be touched
  PeerInfo info;
};

Inbound::Inbound(Loop& loop, Log& log, InboundOptions options, InboundEvents events)
    : loop_(loop),
      log_(log),
      strangers_log_(log),
      options_(options),
      events_(std::make_shared<const InboundEvents>(std::move(events))) {
  if (options_.strangers_max == 0) options_.strangers_max = strangers_that_fit();
}

Inbound::~Inbound() {
  for (const Handle& connection : strangers_) connection->gone = true;
  for (const auto& [key, connection] : peers_) connection->gone = true;
}

Status Inbound::listen(const Address& address, std::string_view option) {
  RAM_CHECK(listener_ == nullptr);
  Result<std::unique_ptr<Listener>> listener =
      Listener::open(loop_, log_, address, option,
                     [this](std::unique_ptr<Stream> stream) { add(std::move(stream)); });
  if (!listener.ok()) return listener.status();
  listener_ = std::move(*listener);
  return {};
}

void Inbound::add(std::unique_ptr<Stream> stream) {
  if (strangers_.size() >= options_.strangers_max) {
    const Handle oldest = strangers_.front();
    close(*oldest, "too many connections are waiting for their handshake");
  }
  strangers_.push_back(std::make_shared<Connection>(loop_, std::move(stream)));
  Connection& connection = *strangers_.back();
  if (options_.dead_after > Duration::zero())
    connection.stream->set_dead_after(options_.dead_after);
  connection.stream->resend_promptly();

  // Each callback may close the connection, or destroy us: it keeps what it uses.
  const std::weak_ptr<Connection> weak = strangers_.back();
  StreamEvents events;
  events.on_data = [this, weak](std::string_view unread) {
    const Handle self = weak.lock();
    return read(*self, unread);
  };
  events.on_space = [&connection] { return connection.reader.space(); };
  events.on_filled = [this, weak](size_t bytes) {
    const Handle self = weak.lock();
    self->reader.filled(bytes);
    read(*self, {});
  };
  events.on_closed = [this, weak](std::string_view reason) {
    const Handle self = weak.lock();
    if (!self->known && self->stream->has_tls_failed()) note_rejection(std::string(reason));
    close(*self, reason);
  };
  connection.stream->start(std::move(events), {.limits_handshake = false},
                           options_.security != nullptr ? options_.security->accept() : nullptr);
  const Duration timeout = handshake_timeout_.at(loop_.now(), options_.hello_timeout);
  connection.patience.start(timeout, [this, weak] {
    const Handle self = weak.lock();
    handshake_timeout_.note_expiry(loop_.now(), options_.hello_timeout);
    close(*self, "it sent no hello in time");
  });
}

// ---- reading ----

size_t Inbound::read(Connection& connection, std::string_view unread) {
  const size_t offered = unread.size();
  if (!connection.preamble_seen) {
    if (kCrashNoticePrefix.starts_with(unread.substr(0, kCrashNoticePrefix.size()))) {
      return read_crash_notice(connection, unread);
    }
    const Result<bool> taken = take_preamble(unread);
    if (!taken.ok()) {
      if (tls::Session::begins(unread)) {
        end(connection,
            "it speaks TLS, and this node has no cluster secret or certificate "
            "(--cluster-secret-file)",
            kNotForClients);
      } else if (is_preamble_of_any_version(unread)) {
        refuse(connection, taken.status().message());  // it reads our preamble, and knows why
      } else {
        end(connection, taken.status().message(), kNotForClients);
      }
      return offered;
    }
    if (!*taken) return 0;
    connection.preamble_seen = true;
  }
  while (!connection.gone && !connection.refused && !connection.stream->paused()) {
    std::optional<Frame> frame = connection.reader.next(unread);
    if (!frame) break;
    if (!take(connection, std::move(*frame))) return offered;
  }
  if (connection.gone || connection.refused) return offered;
  if (const Status status = connection.reader.status(); !status.ok()) {
    close(connection, status.message());
    return offered;
  }
  return offered - unread.size();
}

// Closes the connection without an answer or a line of log.
size_t Inbound::read_crash_notice(Connection& connection, std::string_view unread) {
  if (unread.size() < kCrashNoticeBytes) return 0;
  const std::string token(unread.substr(kCrashNoticePrefix.size(), kCrashTokenBytes));
  const auto events = events_;
  connection.refused = true;
  close(connection, "it sent a crash notice");
  if (events->on_crash_notice) events->on_crash_notice(token);
  return unread.size();
}

// False: nothing more is to be read.
bool Inbound::take(Connection& connection, Frame frame) {
  if (connection.known) {
    if (frame.kind != FrameKind::kMessage) {
      close(connection, "it sent a second hello");
      return false;
    }
    connection.may_answer = true;
    const auto events = events_;
    events->on_frame(connection.info, std::move(frame.body));
    return !connection.gone;
  }
  if (frame.kind != FrameKind::kHello) {
    refuse(connection, "it did not begin with a hello");
    return false;
  }
  const Result<Hello> hello = decode_hello(frame.body.view());
  if (!hello.ok()) {
    refuse(connection, hello.status().message());
    return false;
  }
  greet(connection, *hello);
  return !connection.gone && !connection.refused;
}

void Inbound::greet(Connection& connection, const Hello& hello) {
  PeerInfo& info = connection.info;
  info.source = hello.source;
  info.lane = hello.lane;
  info.address = hello.address;
  info.name = hello.name;
  if (Status proven = check_proof(connection); !proven.ok()) {
    if (proven.code() == Code::kUnavailable) {
      connection.refused = true;  // it has given up, which is worth no warning
      return close(connection, proven.message());
    }
    note_rejection(proven.message());
    return refuse(connection, proven.message());
  }
  const auto events = events_;
  const Status admitted = events->admit ? events->admit(info) : Status();
  if (connection.gone) return;
  if (!admitted.ok()) return refuse(connection, admitted.message());

  const Key key{info.source, info.lane};
  const auto old = peers_.find(key);
  if (old == peers_.end() && peers_.size() >= options_.links_max) {
    return refuse(connection,
                  "this node has " + std::to_string(peers_.size()) + " links, which is the limit");
  }
  if (old != peers_.end()) {
    const Handle replaced = old->second;
    close(*replaced, "replaced by a new connection");
    if (connection.gone) return;
  }
  const auto place = std::find_if(strangers_.begin(), strangers_.end(), [&](const Handle& handle) {
    return handle.get() == &connection;
  });
  RAM_CHECK(place != strangers_.end());
  peers_[key] = std::move(*place);
  strangers_.erase(place);
  connection.known = true;
  connection.ours = info.source == options_.self;
  connection.patience.cancel();
  connection.reader.set_body_bytes_max(kFrameBytesMax);
  connection.stream->write(preamble());
  connection.stream->write(
      frame_bytes(FrameKind::kAnswer, encode(HelloAnswer{.source = options_.self})));
  if (paused_.contains(key)) connection.stream->pause();
  if (events->on_up) events->on_up(info);
}

Status Inbound::check_proof(const Connection& connection) const {
  if (options_.security == nullptr) return {};
  if (!connection.stream->sealed() && !options_.security->proof_is_optional()) {
    return Status::invalid(
        "this node requires peers to authenticate; start the peer with the same "
        "--cluster-secret-file as the others, or with a certificate of their CA");
  }
  // Such a node listens only on loopback, but a local peer can choose any source address.
  const LocalPeers* const local_peers = options_.security->local_peers();
  if (!connection.stream->sealed() && local_peers != nullptr) {
    return local_peers->check(connection.stream->descriptor());
  }
  if (PeerSecurity::fits(connection.stream->proof(), connection.info.source)) return {};
  return Status::invalid("it authenticated with the id of another node");
}

void Inbound::note_rejection(std::string why) {
  rejection_.note(loop_.now(), 2 * options_.hello_timeout, std::move(why));
}

std::string Inbound::rejection() const {
  return rejection_.at(loop_.now());
}

const PeerInfo* Inbound::find(NodeId source, Lane lane) const {
  const auto found = peers_.find({source, lane});
  return found == peers_.end() ? nullptr : &found->second->info;
}

bool Inbound::answer(NodeId source, Lane lane, std::span<const SharedBytes> pieces) {
  const auto found = peers_.find({source, lane});
  if (found == peers_.end()) return false;
  Connection& connection = *found->second;
  if (!connection.may_answer || connection.stream->queued_bytes() > 0) return false;
  connection.is_answering = true;
  const auto head = frame_head(FrameKind::kMessage, pieces);
  connection.stream->write(std::string_view(head.data(), head.size()));
  connection.stream->write(pieces);
  return true;
}

void Inbound::stop_answering(NodeId source, Lane lane) {
  const auto found = peers_.find({source, lane});
  if (found == peers_.end()) return;
  Connection& connection = *found->second;
  connection.may_answer = false;
  if (std::exchange(connection.is_answering, false)) connection.stream->acknowledge_promptly();
}

uint64_t Inbound::bytes_received(NodeId source, Lane lane) const {
  uint64_t bytes = 0;
  for (const auto& [key, connection] : peers_) {
    if (key.second != lane || (source && key.first != source)) continue;
    bytes += connection->stream->bytes_received();
  }
  return bytes;
}

// ---- closing ----

void Inbound::refuse(Connection& connection, const std::string& reason) {
  std::string last_word(preamble());
  last_word += frame_bytes(FrameKind::kAnswer, encode(HelloAnswer{.reason = reason}));
  end(connection, "refused: " + reason, last_word);
}

void Inbound::end(Connection& connection, std::string_view why, std::string_view last_word) {
  strangers_log_.closed(loop_.now(), connection.info.from, why);
  connection.refused = true;
  connection.stream->write(last_word);
  connection.stream->finish(
      std::max(kRefusalPatience, options_.hello_timeout / 2));  // on_closed follows
  connection.patience.cancel();
}

void Inbound::close(Connection& connection, std::string_view reason) {
  if (connection.gone) return;
  const std::string told(reason);  // may belong to what goes now
  if (connection.ours) {
    log_.debug("this node's link to itself (" + std::string(lane_name(connection.info.lane)) +
               ") is closed: " + told);
  } else if (connection.known) {
    log_.info("peer " + in_quotes(connection.info.name) + " at " + connection.info.address + " (" +
              std::string(lane_name(connection.info.lane)) + ") is gone: " + told);
  } else if (connection.stream->closed() && !connection.refused &&
             (connection.stream->bytes_received() == 0 || is_hang_up(told))) {
    // A health check, or a peer that has stopped or taken another way to us.
    log_.debug("connection from " + connection.info.from.text() +
               " closed before its hello: " + told);
  } else if (!connection.refused) {
    strangers_log_.closed(loop_.now(), connection.info.from, told);
  }
  connection.gone = true;
  connection.stream->close();
  connection.patience.cancel();
  remove(connection);
  const auto events = events_;
  if (connection.known && events->on_down) events->on_down(connection.info, told);
}

// The caller holds on to it.
void Inbound::remove(Connection& connection) {
  if (connection.known) {
    peers_.erase({connection.info.source, connection.info.lane});
  } else {
    std::erase_if(strangers_, [&](const Handle& handle) { return handle.get() == &connection; });
  }
}

// ---- control ----

void Inbound::pause(NodeId source, Lane lane) {
  paused_.insert({source, lane});
  const auto peer = peers_.find({source, lane});
  if (peer != peers_.end()) peer->second->stream->pause();
}

void Inbound::resume(NodeId source, Lane lane) {
  paused_.erase({source, lane});
  const auto peer = peers_.find({source, lane});
  if (peer != peers_.end()) peer->second->stream->resume();
}

void Inbound::cut(NodeId source, std::string_view reason) {
  std::array<Handle, kLanes.size()> found;
  for (size_t i = 0; i < found.size(); ++i) {
    const auto peer = peers_.find({source, kLanes[i]});
    if (peer != peers_.end()) found[i] = peer->second;
  }
  // An on_down may destroy us: then the others are gone as well.
  for (const Handle& connection : found) {
    if (connection != nullptr) close(*connection, reason);
  }
}

}  // namespace ram::net
