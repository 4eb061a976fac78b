#include "net/link.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/reason.h"
#include "base/text.h"

namespace ram::net {
namespace {

constexpr const char* kClientPort =
    "it speaks the Redis protocol there, to clients; name the address where it listens for its "
    "peers (its --cluster-listen)";

// What a Redis server says to our preamble, if anything: an error.
bool is_redis_reply(std::string_view bytes) {
  return bytes.starts_with("-ERR") || bytes.starts_with("-NOAUTH") || bytes.starts_with("-DENIED");
}

}  // namespace

Link::Link(Loop& loop, Random& random, Log& log, LinkOptions options, LinkEvents events)
    : loop_(loop),
      random_(random),
      log_(log),
      options_(std::move(options)),
      events_(std::make_shared<const LinkEvents>(std::move(events))),
      resolver_(loop, options_.lookup),
      dialler_(loop),
      timer_(loop),
      delay_(options_.retry_min),
      break_later_(loop, Deferred::When::kAfterOnPass,
                   [this] { broke(std::exchange(break_reason_, {})); }) {
  attempt();
}

std::string Link::name() const {
  return "link to " + options_.to.text() + " (" + std::string(lane_name(options_.self.lane)) + ")";
}

// ---- attempts ----

void Link::attempt() {
  attempt_started_ = loop_.now();
  was_refused_ = false;
  const Shortcut* const shortcut = useful_shortcut();
  if (shortcut == nullptr) return resolve();
  required_ = shortcut->peer;
  dial({shortcut->at});
}

const Shortcut* Link::useful_shortcut() const {
  const std::optional<Shortcut>& known = options_.shortcut;
  if (!known) return nullptr;
  const bool is_useful = known->is_binding || known->peer != peer_ || known->at == last_endpoint();
  return is_useful ? &*known : nullptr;
}

void Link::resolve() {
  required_ = NodeId();
  if (std::vector<Endpoint> literal = Endpoint::literal(options_.to); !literal.empty()) {
    return dial(std::move(literal));
  }
  state_ = State::kResolving;
  if (!resolver_.asking()) {
    resolver_.ask(options_.to,
                  [this](Result<std::vector<Endpoint>> answer) { resolved(std::move(answer)); });
  }
  // During a cut the answer is slow to come; then the last one has to do.
  timer_.start(options_.connect_timeout, [this] {
    resolving_failed("cannot resolve " + options_.to.host + ": no answer yet");
  });
}

void Link::resolved(Result<std::vector<Endpoint>> answer) {
  if (answer.ok()) {
    options_.known->on_answer(*answer);
    unresolved_.clear();
  }
  if (state_ != State::kResolving) return;  // late: for the next attempt
  if (!answer.ok()) return resolving_failed(answer.status().message());
  dial(std::move(*answer));
}

void Link::resolving_failed(const std::string& why) {
  const bool is_news = std::exchange(unresolved_, why).empty();
  std::vector<Endpoint> fallback = options_.known->fallback();
  if (fallback.empty()) return attempt_failed(why);
  if (is_news && options_.self.lane == Lane::kControl) {
    log_.info(name() + ": " + why + "; trying its last address");
  }
  if (const std::optional<Endpoint>& reached = options_.known->reached()) dialler_.prefer(*reached);
  dial(std::move(fallback));
}

void Link::dial(std::vector<Endpoint> to) {
  dialled_ = std::move(to);
  without_tls_.clear();
  connect(dialled_);
}

void Link::connect(const std::vector<Endpoint>& to) {
  state_ = State::kDialling;
  timer_.cancel();
  const Duration patience = std::min(options_.connect_timeout, options_.dial_timeout_max);
  dialler_.dial(to, patience, [this](Result<std::unique_ptr<Stream>> connected) {
    was_refused_ = !required_ && reason_of(connected.status()) == Reason::kNobodyListens;
    if (!connected.ok()) return attempt_failed(connected.status().message());
    stream_ = std::move(*connected);
    greet();
  });
}

void Link::greet() {
  state_ = State::kGreeting;
  greeted_ = false;
  timer_.start(handshake_timeout_.at(loop_.now(), options_.connect_timeout), [this] {
    handshake_timeout_.note_expiry(loop_.now(), options_.connect_timeout);
    attempt_failed(greeted_ ? "it does not answer our hello" : "it does not answer");
  });
  answer_reader_ = FrameReader(kHelloBytesMax);
  apply_dead_after();
  StreamEvents events;
  events.on_data = [this](std::string_view unread) { return read(unread); };
  events.on_closed = [this](std::string_view reason) {
    if (up()) return broke(std::string(reason));
    if (stream_->has_tls_failed()) note_rejection(std::string(reason));
    attempt_failed(std::string(reason));
  };
  // All that may come is an answer.
  std::unique_ptr<tls::Session> tls;
  if (options_.security != nullptr && without_tls_.empty()) {
    tls = options_.security->dial(options_.self.source);
  }
  with_tls_ = tls != nullptr;
  stream_->start(std::move(events),
                 {.unread_bytes_max = 2 * kHelloBytesMax, .limits_handshake = false},
                 std::move(tls));
  stream_->write(preamble());
  stream_->write(frame_bytes(FrameKind::kHello, encode(options_.self)));
  if (!required_ && !must_check_user()) send_early_frames();
}

bool Link::must_check_user() const {
  return state_ == State::kGreeting && !with_tls_ && options_.security != nullptr &&
         options_.security->local_peers() != nullptr && stream_->peer().is_loopback();
}

Status Link::check_user() const {
  if (!must_check_user()) return {};
  return options_.security->local_peers()->check(stream_->descriptor());
}

void Link::send_early_frames() {
  stream_->write(std::exchange(early_, {}));
  early_bytes_ = 0;
}

void Link::attempt_failed(std::string why, bool ask_rarely) {
  // Silence does not show that the peer lacks TLS. A stalled peer that requires TLS would refuse an
  // attempt without it, and the link would stay down for refused_retry.
  const bool may_lack_tls = state_ == State::kGreeting && !ask_rarely && with_tls_ && !greeted_ &&
                            timer_.running() && options_.security->proof_is_optional();
  if (required_ && !(options_.shortcut && options_.shortcut->is_binding)) {
    stream_.reset();
    if (!may_lack_tls) return resolve();
    without_tls_ = std::move(why);
    return connect(dialled_);
  }
  trouble_ = std::move(why);
  // A peer that has just rejected this node need not listen at all of its addresses.
  if (state_ == State::kDialling && was_met_ && !rejection().empty()) {
    trouble_ = rejection();
    was_refused_ = false;
  } else if (state_ == State::kDialling) {
    rejection_.clear();
  }
  was_met_ = state_ == State::kGreeting;
  if (state_ == State::kGreeting && !ask_rarely) {
    const Endpoint there = stream_->peer();
    stream_.reset();
    break_later_.cancel();
    if (may_lack_tls) {
      without_tls_ = trouble_;
      return connect({there});
    }
    // Another may live at one of its addresses.
    std::erase(dialled_, there);
    if (!dialled_.empty()) return dial(std::move(dialled_));
  }
  let_go();
  state_ = State::kWaiting;
  const Instant now = loop_.now();
  const Instant next =
      ask_rarely ? now + options_.refused_retry
                 : std::max(attempt_started_ + next_delay(), now + options_.retry_min / 2);
  timer_.start(next, [this] { attempt(); });
  if (told_ == trouble_) return;
  told_ = trouble_;
  // Only a refusal needs an operator. A peer that is merely away may have stopped on purpose, which
  // the node knows and a link does not.
  const Severity usual = options_.self.lane == Lane::kControl ? Severity::kInfo : Severity::kDebug;
  const bool is_rejected = options_.self.lane == Lane::kControl && rejection() == trouble_;
  log_.write(ask_rarely || is_rejected ? Severity::kWarning : usual,
             name() + ": " + trouble_ + "; trying again");
}

void Link::note_rejection(std::string why) {
  if (required_) return;
  // An attempt resolves, connects and greets.
  rejection_.note(loop_.now(), 3 * options_.connect_timeout, std::move(why));
}

Duration Link::next_delay() {
  const Duration delay = delay_;
  delay_ = std::min(2 * delay_, options_.retry_max);
  // From half to all: those that lost the same host do not all come back at once.
  const auto half = static_cast<uint64_t>(delay.count()) / 2;
  return Duration(static_cast<int64_t>(half + random_.below(half + 1)));
}

// ---- the answer ----

size_t Link::read(std::string_view unread) {
  const size_t offered = unread.size();
  // What ends the stream, or us, is the last thing done here.
  if (up()) return read_answers(unread);
  if (!greeted_) {
    const Result<bool> taken = take_preamble(unread);
    if (!taken.ok()) {
      if (is_preamble_of_any_version(unread)) note_rejection(taken.status().message());
      attempt_failed(is_redis_reply(unread) ? kClientPort : taken.status().message(),
                     /*ask_rarely=*/true);
      return offered;
    }
    if (!*taken) return 0;
    greeted_ = true;
  }
  const std::optional<Frame> frame = answer_reader_.next(unread);
  const size_t used = offered - unread.size();
  if (!frame) {
    const Status status = answer_reader_.status();
    if (!status.ok()) attempt_failed(status.message(), /*ask_rarely=*/true);
    return used;
  }
  const Result<HelloAnswer> answer = frame->kind == FrameKind::kAnswer
                                         ? decode_answer(frame->body.view())
                                         : Status::invalid("it does not answer our hello");
  if (!answer.ok()) {
    attempt_failed(answer.status().message(), /*ask_rarely=*/true);
  } else if (!answer->source) {
    // A refusal can cost a node its member id. A node that refuses keeps its socket open until this
    // one closes, so its user can be checked.
    if (events_->on_refusal && check_user().ok()) events_->on_refusal(answer->reason);
    note_rejection("refused by it: " + printable(answer->reason));
    attempt_failed(rejection(), /*ask_rarely=*/true);
  } else if (required_ && answer->source != required_) {
    attempt_failed("another node answers");
  } else if (const Status user = check_user(); !user.ok()) {
    const bool is_refused = user.code() == Code::kInvalid;
    if (is_refused) note_rejection(user.message());
    attempt_failed(user.message(), /*ask_rarely=*/is_refused);
  } else {
    const std::weak_ptr<void> life = life_;
    came_up(answer->source);
    if (!life.expired() && up() && !unread.empty()) return used + read_answers(unread);
  }
  return used;
}

size_t Link::read_answers(std::string_view unread) {
  const size_t offered = unread.size();
  const auto events = events_;
  if (!events->on_frame) {
    broke("it sent data on a one-way link");
    return offered;
  }
  const std::weak_ptr<void> life = life_;
  while (std::optional<Frame> frame = answer_reader_.next(unread)) {
    if (frame->kind != FrameKind::kMessage) {
      broke("it sent a second handshake");
      return offered;
    }
    events->on_frame(peer_, std::move(frame->body));
    if (life.expired() || !up()) return offered;
  }
  if (!answer_reader_.status().ok()) broke(answer_reader_.status().message());
  return offered - unread.size();
}

void Link::came_up(NodeId peer) {
  state_ = State::kUp;
  timer_.cancel();
  required_ = NodeId();
  if (!early_.empty()) send_early_frames();
  peer_ = peer;
  up_since_ = loop_.now();
  last_endpoint_ = stream_->peer();
  dialler_.prefer(last_endpoint_);
  trouble_.clear();
  was_met_ = false;
  rejection_.clear();
  told_.clear();
  log_.write(peer == options_.self.source ? Severity::kDebug : Severity::kInfo,
             name() + ": up" + (without_tls_.empty() ? "" : ", without TLS: " + without_tls_));
  const auto events = events_;
  if (events->on_up) events->on_up(peer);
}

// ---- while there is a stream ----

bool Link::send(std::span<const SharedBytes> pieces) {
  const bool soon =
      state_ == State::kResolving || state_ == State::kDialling || required_ || must_check_user();
  if (!soon && (stream_ == nullptr || stream_->closed())) return false;
  size_t bytes = kFrameHeadBytes;
  for (const SharedBytes& piece : pieces) bytes += piece.size();
  if (queued_bytes() + bytes > options_.backlog_bytes_max) {
    cut("it does not read: more than " + std::to_string(options_.backlog_bytes_max) +
        " bytes wait for it");
    return false;
  }
  backlog_bound_ += bytes;
  const std::array<char, kFrameHeadBytes> head = frame_head(FrameKind::kMessage, pieces);
  if (soon) {
    early_.emplace_back(std::string(head.data(), head.size()));
    early_.insert(early_.end(), pieces.begin(), pieces.end());
    early_bytes_ += bytes;
    return true;
  }
  if (std::exchange(use_, Use::kSending) == Use::kRelaxed) apply_dead_after();
  stream_->write(std::string_view(head.data(), head.size()));
  stream_->write(pieces);
  return true;
}

bool Link::has_backlog_within(size_t bytes) {
  if (!up() || stream_->closed()) return false;
  if (backlog_bound_ > bytes) backlog_bound_ = queued_bytes() + stream_->kernel_output_bytes();
  return backlog_bound_ <= bytes;
}

void Link::redial(std::string_view reason) {
  delay_ = options_.retry_min;
  attempt_started_ = Instant::min();
  up_since_ = Instant::min();
  cut(std::string(reason));
}

void Link::set_shortcut(const std::optional<Shortcut>& shortcut) {
  const bool is_new = std::exchange(options_.shortcut, shortcut) != shortcut;
  const Shortcut* const useful = useful_shortcut();
  if (up()) {
    if (useful == nullptr || useful->peer == peer_) return;
    if (is_new || useful->is_binding || loop_.now() >= up_since_ + options_.refused_retry) {
      redial("another node has its old IP address");
    }
    return;
  }
  if (!is_new || (useful == nullptr && !required_)) return;
  // The attempt in progress may have got there already.
  if (useful != nullptr && !required_ && stream_ != nullptr && stream_->peer() == useful->at)
    return;
  stream_.reset();
  dialler_.cancel();
  attempt();
}

void Link::set_timeouts(Duration connect_timeout, Duration dead_after) {
  options_.connect_timeout = connect_timeout;
  options_.dead_after = dead_after;
  if (stream_ != nullptr) apply_dead_after();
}

void Link::apply_dead_after() {
  use_ = Use::kSending;
  if (options_.dead_after > Duration::zero()) stream_->set_dead_after(options_.dead_after);
}

void Link::relax_if_idle() {
  const Duration dead_after = options_.dead_after;
  if (!up() || dead_after == Duration::zero() || dead_after >= Stream::kIdleDeadAfter) return;
  if (use_ == Use::kSending) {
    use_ = Use::kQuiet;
  } else if (use_ == Use::kQuiet && queued_bytes() + stream_->kernel_output_bytes() == 0) {
    use_ = Use::kRelaxed;
    stream_->set_dead_after(Stream::kIdleDeadAfter);
  }
}

void Link::hurry() {
  if (state_ == State::kWaiting) timer_.start(loop_.now(), [this] { attempt(); });
}

// The rest is done outside of whatever called us.
void Link::cut(std::string reason) {
  if (stream_ != nullptr) stream_->close();
  break_reason_ = std::move(reason);
  break_later_.ask();
}

void Link::broke(std::string reason) {
  const bool was_up = up();
  let_go();
  state_ = State::kWaiting;
  trouble_ = std::move(reason);
  const Instant now = loop_.now();
  // One that breaks as soon as it is up is no reason to hurry.
  const Instant last = std::max(attempt_started_, up_since_);
  if (last == Instant::min() || now - last >= options_.retry_max) {
    delay_ = options_.retry_min;
    timer_.start(now, [this] { attempt(); });
  } else {
    timer_.start(std::max(now, last + next_delay()), [this] { attempt(); });
  }
  if (!was_up) return;
  log_.info(name() + ": down: " + trouble_ + "; trying again");
  const auto events = events_;
  const std::string told = trouble_;
  if (events->on_down) events->on_down(told);
}

void Link::let_go() {
  required_ = NodeId();
  stream_.reset();
  dialler_.cancel();
  early_.clear();
  early_bytes_ = 0;
  break_later_.cancel();
}

}  // namespace ram::net
