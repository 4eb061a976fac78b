// A link to a peer: dials, says who we are, carries our frames, and dials again when it breaks.
//
// Frames go one way. What the peer has to say comes on a link of its own, which it dials
// (inbound.h): so each direction of each pair has one owner, who alone decides when it is made
// anew. All that comes back here is the answer to our hello, and short answers to our frames.
//
// One link is one ordered stream until it breaks; what was sent and not delivered is lost then, and
// whoever cares sends it again at on_up. Nothing waits for a link that is not there. What is sent
// while it is being made is delivered ahead of what is sent at on_up, if it is made.
//
// A break is noticed when the peer closes, when it does not acknowledge for dead_after (a cut
// network says nothing), or when backlog_bytes_max of frames wait. TCP counts a peer that does not
// read as one that does not acknowledge: where the reader may pause for long (Inbound::pause),
// dead_after is to be longer than that, and so such frames belong on a lane of their own.
//
// Of several IP addresses the one that worked last is tried first, and the others soon after it
// (dialler.h). Attempts start at most a second apart while a peer is away, with our own time limit:
// the kernel's would outlast a cut by far. A peer that refuses us is asked more rarely. Whatever
// keeps the link from coming up is logged once, until it changes.
//
// A link to a DNS name tries its Shortcut first, if it has one, and then asks DNS. The peer's id
// must match there. A failure of that step is not reported, and no frame is sent before it
// succeeds. A link with a binding Shortcut dials nothing else. If DNS fails, the link dials the
// fallback of its KnownEndpoints.
//
// Where peers prove themselves (peer_security.h) it is dialled with TLS. If that leads nowhere, and
// the proof is optional, without it at once: the peer may not have it yet. If the peer's user must
// be checked (local_peers.h), frames wait for that, as they wait for a TLS handshake.
//
// Loop thread only. May be destroyed at any moment, also from its callbacks; before its Loop. No
// callback is called from within a method.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/random.h"
#include "net/address.h"
#include "net/dialler.h"
#include "net/frame.h"
#include "net/handshake_timeout.h"
#include "net/hello.h"
#include "net/known_endpoints.h"
#include "net/loop.h"
#include "net/peer_security.h"
#include "net/rejection.h"
#include "net/resolver.h"
#include "net/stream.h"

namespace ram::net {

// Where a peer is known to run, so that DNS is not needed.
struct Shortcut {
  Endpoint at;
  NodeId peer;
  bool is_binding = false;

  bool operator==(const Shortcut&) const = default;
};

struct LinkOptions {
  Address to;
  Hello self;  // with the lane of this link
  // For an IP address to connect, and then for the peer to answer (handshake_timeout.h).
  Duration connect_timeout = std::chrono::seconds(1);
  // Limits the first of those two steps, so that a host which returns is found soon.
  Duration dial_timeout_max = Duration::max();
  // Between the starts of two attempts: doubles from the first to the second, with jitter.
  Duration retry_min = std::chrono::milliseconds(50);
  Duration retry_max = std::chrono::seconds(1);
  Duration refused_retry = std::chrono::seconds(10);
  // Zero: only the kernel says, after minutes.
  Duration dead_after = Duration::zero();
  size_t backlog_bytes_max = kLinkBacklogBytesMax;
  const PeerSecurity* security = nullptr;  // null: nobody proves anything. Outlives the link
  std::optional<Shortcut> shortcut = {};
  Lookup lookup = nullptr;
  // The link notes the answers of DNS there. Only its owner can tell where it has reached the right
  // node. Shared, so that it outlasts the link; never null.
  std::shared_ptr<KnownEndpoints> known = std::make_shared<KnownEndpoints>();
};

struct LinkEvents {
  // The peer took our hello; `peer` is who it is.
  std::function<void(NodeId peer)> on_up;
  // After on_up, once: a new attempt follows by itself. `reason` is one line.
  std::function<void(std::string_view reason)> on_down;
  // Optional: takes what Inbound::answer() sends. Without it, such a frame breaks the link.
  std::function<void(NodeId peer, SharedBytes body)> on_frame = {};
  // Optional: the peer has refused our hello. It must not destroy the link.
  std::function<void(std::string_view reason)> on_refusal = {};
};

class Link {
 public:
  // Starts the first attempt. `random` and `log` outlive the link.
  Link(Loop& loop, Random& random, Log& log, LinkOptions options, LinkEvents events);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  // Sends a frame whose body is `pieces`, which are kept, not copied, until they are sent. False:
  // it is lost already. Requires: at most kFrameBytesMax.
  bool send(std::span<const SharedBytes> pieces);

  // Breaks the link, if there is one, and dials at once. on_down(reason) follows if it was up.
  void redial(std::string_view reason);
  // The peer is there, as others have seen: one that waits before it tries again does so at once.
  void hurry();
  // A new shortcut is tried at once, unless the link is up with that peer. If the link is up with
  // another, a repeated call tries it again: at once if it is binding, else after refused_retry.
  void set_shortcut(const std::optional<Shortcut>& shortcut);
  // Replaces those of the options. A step of an attempt that has begun keeps its time.
  void set_timeouts(Duration connect_timeout, Duration dead_after);
  // Call it twice a second. If nothing was sent since the last call, the link outlasts lost
  // keepalive probes until the next send().
  void relax_if_idle();

  bool up() const { return state_ == State::kUp; }
  // Who answered; none unless up.
  NodeId peer() const { return up() ? peer_ : NodeId(); }
  // While not up: what was in the way last; empty if nothing yet.
  const std::string& trouble() const { return trouble_; }
  // "cannot resolve HOST: why", if the link is down and its last lookup failed; else empty.
  std::string unresolved() const { return up() ? "" : unresolved_; }
  // The same as trouble(), if somebody answers there, and it came to nothing; else empty.
  std::string refusal() const { return was_met_ && !up() ? trouble_ : rejection(); }
  // Why the node that runs there and this one do not accept each other; empty: that is not known.
  std::string rejection() const { return rejection_.at(loop_.now()); }
  // Something accepts connections there, and has not said who it is.
  bool is_unidentified() const { return state_ == State::kGreeting || (was_met_ && !up()); }
  // It waits for the next attempt, and nothing listened at the last.
  bool is_refused() const { return state_ == State::kWaiting && was_refused_; }
  size_t queued_bytes() const {
    return (stream_ != nullptr ? stream_->queued_bytes() : 0) + early_bytes_;
  }
  // It is up, and the peer's kernel lacks some of what was sent.
  bool is_sending() const { return up() && queued_bytes() + stream_->kernel_output_bytes() > 0; }
  // It is up, and at most `bytes` have yet to reach the peer's kernel. This takes a system call
  // only after so many were sent.
  bool has_backlog_within(size_t bytes);
  const Address& to() const { return options_.to; }
  // Where the link was last up; Endpoint() if it never was.
  const Endpoint& last_endpoint() const { return last_endpoint_; }

 private:
  enum class State {
    kWaiting,    // for the next attempt, or for a break to be told
    kResolving,  // the name
    kDialling,   // its addresses
    kGreeting,   // our hello waits for its answer
    kUp,
  };

  enum class Use : uint8_t { kSending, kQuiet, kRelaxed };

  void attempt();
  void apply_dead_after();
  // Null: there is none, or its peer was last reached elsewhere, as behind NAT.
  const Shortcut* useful_shortcut() const;
  void resolve();
  void resolved(Result<std::vector<Endpoint>> answer);
  void resolving_failed(const std::string& why);
  void send_early_frames();
  bool must_check_user() const;
  Status check_user() const;
  void dial(std::vector<Endpoint> to);
  void connect(const std::vector<Endpoint>& to);
  void greet();
  size_t read(std::string_view unread);
  size_t read_answers(std::string_view unread);
  void came_up(NodeId peer);
  void cut(std::string reason);
  void broke(std::string reason);
  // No stream any more, nor one to be; what waits for it is lost.
  void let_go();
  void attempt_failed(std::string why, bool ask_rarely = false);
  void note_rejection(std::string why);
  Duration next_delay();
  std::string name() const;

  Loop& loop_;
  Random& random_;
  Log& log_;
  LinkOptions options_;
  const std::shared_ptr<const LinkEvents> events_;  // shared: outlive a link that they destroy
  const std::shared_ptr<void> life_ = std::make_shared<char>();  // shows whether they have

  State state_ = State::kWaiting;
  Resolver resolver_;
  std::string unresolved_;
  NodeId required_;  // while the shortcut is tried: its peer
  Dialler dialler_;
  std::vector<Endpoint> dialled_;   // in this attempt, less those whose greeting failed
  std::vector<SharedBytes> early_;  // frames that wait for a stream
  size_t early_bytes_ = 0;
  std::unique_ptr<Stream> stream_;  // kGreeting, kUp
  bool greeted_ = false;            // the peer's preamble was read
  bool with_tls_ = false;           // stream_
  std::string without_tls_;         // why it has none where it could; empty: that is not so
  Use use_ = Use::kSending;         // of stream_
  size_t backlog_bound_ = 0;        // at least what the peer's kernel lacks
  FrameReader answer_reader_{kHelloBytesMax};
  NodeId peer_;
  Endpoint last_endpoint_;

  Timer timer_;  // ends a wait, or a step of an attempt that takes too long
  HandshakeTimeout handshake_timeout_;
  Instant attempt_started_ = Instant::min();
  Instant up_since_ = Instant::min();
  Duration delay_;
  std::string trouble_;
  bool was_met_ = false;  // whose it is
  bool was_refused_ = false;
  Rejection rejection_;
  std::string told_;  // of trouble_, to the log
  std::string break_reason_;
  Deferred break_later_;
};

}  // namespace ram::net
