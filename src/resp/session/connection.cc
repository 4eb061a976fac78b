#include "resp/session/connection.h"

#include <algorithm>
#include <utility>

#include "resp/exec/script_job.h"
#include "resp/push/tracking.h"
#include "resp/registry/key_words.h"
#include "resp/session/execution.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// A block that is empty is given back after so long without a request.
constexpr Duration kIdle = std::chrono::seconds(10);
// Of a client that has not said who it is.
constexpr size_t kStrangersUnparsedMax = 16'384;
// Behind a blocked command. The end of the input is seen only when all before it has been read.
constexpr size_t kBlockedUnparsedMax = size_t{16} << 20;

}  // namespace

Connection::Connection(Front& front, Wire& wire, Client client)
    : front_(front), wire_(wire), client_(std::move(client)), parser_(front.options().parser) {
  client_.reads = front_.options().reads;
  client_.absent_keys = &front_.absent_keys_;
  if (client_.identity.visitor == nullptr) client_.identity.visitor = front_.guard().anybody();
  client_.connected_at = client_.active_at = read_at_ = front_.clock().now();
  front_.add(*this);
  set_bounds();
}

Connection::~Connection() {
  execution_.reset();
  front_.remove(*this);
}

void Connection::reset() {
  log_out();
  client_.name.clear();
  client_.version = Version::k2;
  client_.table = "0";
  client_.reads = front_.options().reads;
  client_.transaction.reset();
  client_.replies_off = client_.skip_next_reply = false;
  client_.no_evict = client_.no_touch = false;
  front_.channels().forget(*this);
  front_.tracking().end(*this);
  front_.watchers().forget(*this);
  client_.dump.reset();
  owner_.reset();
}

// ---- the socket's side ----

void Connection::filled(size_t bytes) {
  input_.filled(bytes);
  client_.active_at = front_.clock().now();
  front_.stats().input_bytes += bytes;
  front_.mark(*this);
}

void Connection::pump() {
  if (gone_) return;
  // Perhaps nobody could say so: this process stood still.
  if (owner_ && !owner_->holds()) return kill();
  budget_ = front_.options().commands_per_turn;
  keys_budget_ = front_.options().keys_per_turn;
  bytes_budget_ = front_.options().turn_bytes_max;
  if ((user() == nullptr) != is_stranger_) set_bounds();
  const bool may_parse = !holds_output();
  stalled_ |= !may_parse;
  for (;;) {
    const bool drained = drain();
    const bool parsed = may_parse && parse();
    if (!drained && !parsed) break;
  }
  if (scripts_ != nullptr) hand_over_scripts();
  if (blocked_ != nullptr && (ended_ || stopped_)) cancel_blocked();
  input_.release_to(queue_.empty() ? parsed_ : queue_.front().begin);
  update_reading();
}

// Once its time is over. As in Redis, the commands behind it are not run.
void Connection::cancel_blocked() {
  const Instant now = front_.clock().now();
  const Instant deadline = blocked_->deadline_after_end(now, owner_ != nullptr);
  if (deadline == kNever) return;
  if (now < deadline) return wire_.wake_within(deadline - now);
  blocked_.reset();
  reply([](Reply& to) {
    to.error("UNBLOCKED the connection is closing, so this command and all later ones are dropped");
    return true;
  });
  closing_ = true;
}

void Connection::flush() {
  if (gone_ || holds_output()) return;
  // A reply must not suggest that it still has its keys.
  if (owner_ && !owner_->holds()) return kill();
  if (unsent_output() > 0) {
    const bool stopped_by_it = output_bytes() >= front_.output_bytes_least();
    send_output();
    // The wire calls when it has drained, but only if the kernel does not take all at once.
    if (stopped_by_it) front_.again(*this);
    if (!client_.listens()) enforce_output_limit(/*is_subscriber=*/false);
    if (gone_) return;
  }
  if (queue_.empty() && (stopped_ || (ended_ && !stalled_))) closing_ = true;
  if (closing_) {
    gone_ = true;
    owner_.reset();  // however long the client keeps its end open
    wire_.finish();
  }
}

void Connection::send_output() {
  front_.stats().output_bytes += unsent_output();
  for (std::string& piece : pieces_) wire_.send(piece);
  pieces_.clear();
  pieces_bytes_ = 0;
  if (!output_.empty()) wire_.send(output_);
}

void Connection::end() {
  ended_ = true;
  front_.mark(*this);
}

void Connection::stop() {
  stopped_ = true;
  // Nothing is lost: why wait until the client has noticed?
  if (queue_.empty() && input_.size() == 0 && output_bytes() == 0) return kill();
  front_.mark(*this);
}

void Connection::kill() {
  if (gone_) return;
  gone_ = true;
  wire_.close();
}

void Connection::evict() {
  evicted_ = gone_ = true;
  wire_.close();
}

size_t Connection::unread_bytes() const {
  if (evicted_) return 0;
  return output_bytes() + results_bytes_ + (slow_ != nullptr ? slow_->progress.bytes : 0) +
         (execution_ != nullptr ? execution_->executor().bytes() : 0);
}

double Connection::burden() const {
  const auto unread = static_cast<double>(unread_bytes());
  if (unread == 0) return 0;
  return unread * unread / (unread + static_cast<double>(wire_.acknowledged_bytes()));
}

void Connection::sweep(Instant now) {
  if (gone_) return;
  if (wire_.unsent_bytes() == 0) {
    read_at_ = now;
  } else if (const uint64_t acknowledged = wire_.acknowledged_bytes();
             acknowledged != acknowledged_) {
    acknowledged_ = acknowledged;
    read_at_ = now;
  } else if (now - read_at_ > front_.options().unread_max) {
    return kill();
  }
  // A soft limit also runs out while nothing more is sent. Watches are held to it by backpressure.
  const OutputBufferLimits& limits = front_.options().output_limits;
  if (client_.watches.empty() &&
      (client_.listens() ? limits.pubsub : limits.normal).soft_bytes != 0) {
    enforce_output_limit(client_.listens());
  }
  if (client_.dump != nullptr) client_.dump->look();
  if (queue_.empty() && input_.size() == 0 && now - client_.active_at > kIdle) {
    input_.release();
    queue_.release();
    words_.release();
    if (output_.empty()) output_.shrink_to_fit();
    if (pieces_.empty()) pieces_.shrink_to_fit();
  }
}

void Connection::update_reading() {
  if (gone_) return;
  size_t most = is_stranger_ ? kStrangersUnparsedMax : front_.options().unparsed_bytes_max;
  if (blocked_ != nullptr) most = std::max(most, kBlockedUnparsedMax);
  const bool enough = stalled_ && input_.end() - parsed_ >= most;
  if (enough == paused_) return;
  paused_ = enough;
  enough ? wire_.pause() : wire_.resume();
}

// ---- the queue ----

// A call is alone here. It may wait for long, and knows of no key, unless it is a script.
uint64_t Connection::under_way() const {
  if (queue_.empty()) return 0;
  const Queued& first = queue_[0];
  const bool knows = first.kind != Kind::kCall || is_script(*first.command);
  return knows ? number_ : 0;
}

bool Connection::has_room() {
  return queue_.size() < front_.options().waiting_commands_per_client_max && front_.admit(*this);
}

bool Connection::must_wait(const Command& command, Words words) {
  const bool reads = command.is<ReadHandler>();
  const KeysUnderWay& others = reads ? writes_ : reads_;
  if (!others.has_any(done_)) return false;
  bool waits = false;
  for_each_key(command, words, [&](std::string_view key) { waits |= others.may_have(key); });
  return waits;
}

void Connection::enqueue(const Queued& queued, Words words) {
  ++number_;
  ++front_.waiting_;
  if (queued.kind != Kind::kCall) {
    KeysUnderWay& keys = queued.kind == Kind::kRead ? reads_ : writes_;
    keys.begin(number_, done_);
    for_each_key(*queued.command, words, [&keys](std::string_view key) { keys.add(key); });
  }
  if (queued.words > 0) {
    for (const Span span : parser_.words()) words_.push(span);
  }
  solo_ = queued.exclusive;
  queue_.push(queued);
  queue_.back().asked = client_.active_at;
  queue_.back().said = Said(*queued.command, words);
}

void Connection::dequeue() {
  const Queued& queued = queue_.front();
  if (queued.kind == Kind::kRead) {
    if (queued.fence != 0) front_.leave_fence(queued.fence);
  } else {
    front_.release_call(queued.call);
  }
  if (queued.exclusive) {
    solo_ = false;
    blocked_.reset();
  }
  words_.pop(queued.words);
  queue_.pop();
  ++done_;
  --front_.waiting_;
}

Words Connection::words_of(const Queued& queued) {
  std::vector<std::string_view>& words = front_.scratch();
  words.clear();
  const char* input = input_.from(queued.begin).data();
  for (size_t i = 0; i < queued.words; ++i) {
    words.emplace_back(input + words_[i].offset, words_[i].size);
  }
  return words;
}

}  // namespace ram::resp
