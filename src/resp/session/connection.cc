#include "resp/session/connection.h"

#include <algorithm>
#include <string>
#include <utility>

#include "ram/blocking.h"
#include "resp/push/tracking.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// A block that is empty is given back after so long without a request.
constexpr Duration kIdle = std::chrono::seconds(10);
// A client that has not authenticated may send little, and leave little unread, as in Redis.
constexpr Parser::Limits kUnauthenticatedRequests{.arguments_max = 10,
                                                  .bulk_bytes_max = 16'384,
                                                  .inline_bytes_max = 16'384,
                                                  .is_unauthenticated = true};
constexpr size_t kUnauthenticatedUnparsedMax = 16'384;
constexpr size_t kUnauthenticatedUnreadMax = 16'384;
// Behind a blocked command. The end of the input is seen only when all before it has been read.
constexpr size_t kBlockedUnparsedMax = size_t{16} << 20;
// A fast sender could otherwise double the input many times before the parser has seen any of it.
constexpr size_t kUnparsedInTurnMax = size_t{1} << 20;

}  // namespace

struct Connection::UndeliveredPop {
  Waiting pop;
  size_t reply_begin;  // in output_.tail(), until its first byte is sent
};

Connection::Connection(Front& front, Wire& wire, Client client)
    : front_(front),
      wire_(wire),
      client_(std::move(client)),
      login_(front, *this, client_),
      pipeline_(front, *this, client_, input_, output_) {
  client_.reads = front_.options().reads;
  client_.absent_keys = &front_.absent_keys();
  client_.connected_at = client_.active_at = read_at_ = front_.clock().now();
  front_.add(*this);
  set_send_buffer(kSocketBytesMin);
  apply_login_limits();
}

Connection::~Connection() {
  if (undelivered_) undelivered_->pop.cancel();
  front_.calls().submit_writes();  // before its ephemeral keys are removed
  front_.remove(*this);
  front_.calls().forget(caller_);
  front_.output_budget().count(account_, 0);
}

void Connection::reset() {
  login_.log_out();
  client_.name.clear();
  client_.version = Version::k2;
  client_.table = "0";
  client_.reads = front_.options().reads;
  client_.transaction.reset();
  client_.replies_off = client_.skip_next_reply = false;
  client_.no_evict = client_.no_touch = client_.allows_cross_slot = client_.is_restoring = false;
  front_.channels().forget(*this);
  front_.tracking().end(*this);
  front_.watchers().forget(*this);
  front_.monitors().forget(*this);
  client_.dump.reset();
  owner_.reset();
}

// ---- the socket's side ----

void Connection::filled(size_t bytes) {
  input_.filled(bytes);
  client_.active_at = front_.arrival();
  front_.stats().input_bytes += bytes;
  ++front_.stats().socket_reads;
  if (pipeline_.unparsed_bytes() >= kSocketBytesMin) limit_read_ahead(bytes);
  front_.mark(*this);
}

[[gnu::noinline]] void Connection::limit_read_ahead(size_t bytes) {
  const bool may_go_on = pipeline_.unparsed_bytes() < kUnparsedInTurnMax &&
                         front_.output_budget().sockets().take(bytes);
  if (!may_go_on && !std::exchange(paused_, true)) wire_.pause();  // until update_reading()
}

void Connection::pump() {
  if (gone_) return;
  // Perhaps nobody could say so: this process stood still.
  if (owner_ && !owner_->holds()) return kill();
  if ((login_.user() == nullptr) != is_unauthenticated_) apply_login_limits();
  // Also before the run, which would hand a popped element to a client that has gone.
  if (ended_ && pipeline_.blocked() != nullptr && pipeline_.blocked()->waits_for_keys()) {
    cancel_blocked();
    if (closing_) return;
    answer_blocked_after_end();
    // Another run could answer it, and nothing would then wait for the acknowledgement.
    if (pipeline_.blocked() != nullptr) return update_reading();
  }
  pipeline_.run(/*may_parse=*/!holds_output());
  if (pipeline_.blocked() != nullptr && (ended_ || stopped_)) cancel_blocked();
  update_reading();
}

[[gnu::flatten]] void Connection::skip_answered(size_t bytes) {
  pipeline_.skip_answered(bytes);
  update_reading();
  count_unread();
}

// Once its time is over. As in Redis, the commands behind it are not run.
void Connection::cancel_blocked() {
  if (!ended_ && pipeline_.blocked()->waits_for_keys()) {
    // The client is still there, and gets its element if the pop has been sent.
    return pipeline_.blocked()->interrupt({.is_leaving = true});
  }
  const Instant now = front_.clock().now();
  const Instant deadline = pipeline_.blocked()->deadline_after_end(now, owner_ != nullptr);
  if (deadline == kNever) return;
  if (now < deadline) return wire_.wake_within(deadline - now);
  pipeline_.cancel_blocked();
  closing_ = true;
}

void Connection::deliver_popped(const Waiting& pop) {
  if (!ended_) return;
  undelivered_ = std::make_unique<UndeliveredPop>(UndeliveredPop{pop, output_.tail().size()});
}

// The commands behind a pop do not run until the client has acknowledged its first byte.
void Connection::answer_blocked_after_end() {
  pipeline_.run(/*may_parse=*/false);
  if (!undelivered_) return;
  const size_t first_byte_end = undelivered_->reply_begin + 1;
  if (output_.tail().size() < first_byte_end) return undelivered_.reset();  // CLIENT REPLY OFF
  std::string rest = output_.tail().substr(first_byte_end);
  output_.truncate(first_byte_end);
  send_output();
  output_.tail() = std::move(rest);
  wire_.when_acknowledged([this] {
    undelivered_.reset();
    front_.mark(*this);
  });
}

void Connection::flush() {
  if (gone_ || holds_output()) return;
  // A reply must not suggest that it still has its keys.
  if (owner_ && !owner_->holds()) return kill();
  if (output_.size() > 0 && (closing_ || !pipeline_.output_awaits_exec())) {
    const size_t bytes = output_bytes();
    const bool stopped_by_it = bytes >= front_.output_budget().connection_bytes_min() ||
                               (bytes >= OutputBudget::kCrampedConnectionBytes &&
                                (!pipeline_.empty() || input_.size() > 0));
    if (bytes > kSocketBytesMin) grow_send_buffer(bytes - shared_bytes());
    send_output();
    // The wire calls when it has drained, but only if the kernel does not take all at once.
    if (stopped_by_it) front_.again(*this);
    if (front_.options().output_limits.normal.is_set() && !client_.listens()) {
      enforce_output_limit(/*is_subscriber=*/false);
    }
    if (gone_) return;
  }
  if (pipeline_.empty() && (stopped_ || (ended_ && !pipeline_.is_stalled()))) closing_ = true;
  if (closing_) {
    gone_ = true;
    owner_.reset();  // however long the client keeps its end open
    wire_.finish();
  }
}

void Connection::send_output() {
  front_.stats().output_bytes += output_.size();
  output_.send(wire_);
}

void Connection::end() {
  ended_ = true;
  front_.mark(*this);
}

void Connection::stop() {
  stopped_ = true;
  // Nothing is lost: why wait until the client has noticed?
  if (pipeline_.empty() && input_.size() == 0 && output_bytes() == 0) return kill();
  front_.mark(*this);
}

void Connection::kill() {
  if (gone_) return;
  front_.calls().submit_writes();  // before CLIENT KILL replies
  if (send_buffer_bytes_ > kSocketBytesMin && wire_.is_kernel_full()) wire_.reset_on_close();
  gone_ = true;
  wire_.close();
}

void Connection::evict() {
  // Otherwise the kernel would keep a full buffer for minutes, where no budget counts it.
  if (send_buffer_bytes_ > kSocketBytesMin) wire_.reset_on_close();
  evicted_ = gone_ = true;
  wire_.close();
}

void Connection::evict_with_socket() {
  ++front_.stats().connections_evicted;
  wire_.reset_on_close();
  evict();
  count_unread();
}

size_t Connection::socket_bytes() const {
  const bool is_stalled = paused_ || wire_.is_kernel_full();
  if (evicted_ || (!is_stalled && send_buffer_bytes_ == kSocketBytesMin)) return 0;
  const size_t output = std::max(send_buffer_bytes_, wire_.kernel_output_bytes());
  return is_stalled ? output + wire_.kernel_input_bytes() + pipeline_.unparsed_bytes() : output;
}

// Shared messages are no reason to grow, because the kernel would copy them for each subscriber.
[[gnu::noinline]] void Connection::grow_send_buffer(size_t bytes) {
  bytes = std::min(bytes, kSocketBytesMax - send_buffer_bytes_);
  if (bytes == 0 || is_unauthenticated_) return;
  SocketBudget& budget = front_.output_budget().sockets();
  if (is_blocked_writer() ? budget.take_for_blocked_writer(bytes) : budget.take(bytes)) {
    set_send_buffer(send_buffer_bytes_ + bytes);
  }
}

void Connection::shrink_send_buffer() {
  if (send_buffer_bytes_ == kSocketBytesMin) return;
  const size_t used = std::max(wire_.kernel_output_bytes(), kSocketBytesMin);
  if (used < send_buffer_bytes_) set_send_buffer(used);
}

void Connection::set_send_buffer(size_t bytes) {
  send_buffer_bytes_ = bytes;
  wire_.limit_kernel_output(bytes < kSocketBytesMax ? bytes : 0);
}

size_t Connection::unread_bytes() const {
  if (evicted_) return 0;
  return output_bytes() + caller_.result_bytes + pipeline_.partial_reply_bytes();
}

void Connection::count_unread() {
  const size_t unread = unread_bytes();
  const bool may_share = unread > output_.size();  // only the wire has shared bytes
  front_.output_budget().count(account_, may_share ? unread - shared_bytes() : unread);
}

bool Connection::is_output_full() const {
  const size_t most = front_.output_budget().connection_bytes_max();
  return output_bytes() >= (is_unauthenticated_ ? std::min(most, kUnauthenticatedUnreadMax) : most);
}

double Connection::burden() const {
  const auto unread = static_cast<double>(unread_bytes());
  if (unread == 0) return 0;
  return unread * unread / (unread + static_cast<double>(wire_.acknowledged_bytes()));
}

void Connection::sweep(Instant now) {
  if (gone_) return;
  const bool has_unsent = wire_.unsent_bytes() > 0;
  if (!has_unsent && send_buffer_bytes_ == kSocketBytesMin) {
    read_at_ = now;
  } else if (const uint64_t acknowledged = wire_.acknowledged_bytes();
             acknowledged != acknowledged_) {
    acknowledged_ = acknowledged;
    read_at_ = now;
  } else if (has_unsent && now - read_at_ > front_.options().unread_max) {
    return kill();
  }
  // Memory may have become free since the socket was refused some. The kernel takes more once half
  // of the buffer is free, so below that, something else stops it.
  if (wire_.is_kernel_full() && 2 * wire_.kernel_output_bytes() >= send_buffer_bytes_) {
    const size_t own = wire_.unsent_bytes() - shared_bytes();
    grow_send_buffer(is_blocked_writer() ? std::max(own, 3 * send_buffer_bytes_) : own);
  }
  if (paused_) update_reading();
  // A soft limit also runs out while nothing more is sent. Watches are held to it by backpressure.
  const OutputBufferLimits& limits = front_.options().output_limits;
  if (client_.watches.empty() &&
      (client_.listens() ? limits.pubsub : limits.normal).soft_bytes != 0) {
    enforce_output_limit(client_.listens());
  }
  if (client_.dump != nullptr) client_.dump->look();
  if (pipeline_.empty() && input_.size() == 0 && now - client_.active_at > kIdle) {
    input_.release();
    pipeline_.release_memory();
    output_.release_memory();
  }
}

void Connection::update_reading() {
  if (gone_) return;
  size_t most =
      is_unauthenticated_ ? kUnauthenticatedUnparsedMax : front_.options().unparsed_bytes_max;
  if (pipeline_.is_stalled() && front_.output_budget().sockets().spare_bytes() < most) {
    most = std::min(most, kSocketBytesMin);
  }
  if (pipeline_.blocked() != nullptr) most = std::max(most, kBlockedUnparsedMax);
  const bool enough = pipeline_.is_stalled() && pipeline_.unparsed_bytes() >= most;
  if (enough == paused_) return;
  paused_ = enough;
  enough ? wire_.pause() : wire_.resume();
}

// ---- rights ----

void Connection::apply_login_limits() {
  is_unauthenticated_ = login_.user() == nullptr;
  pipeline_.set_limits(is_unauthenticated_ ? kUnauthenticatedRequests : front_.options().parser);
}

void Connection::recheck_rights() {
  if (const BlockedCommand* const blocked = pipeline_.blocked();
      blocked != nullptr && blocked->waits_for_keys()) {
    const std::string why = login_.lost_rights(blocked->request());
    if (!why.empty()) blocked->interrupt({.error = why});
  }
  if ((client_.listens() || owner_) && !gone_ && !login_.may_listen()) stop();
}

// ---- ephemeral keys ----

const Owner* Connection::acquire_owner() {
  if (owner_) return owner_.get();
  Result<Owner> owner = front_.node().owner([completions = front_.calls().completions(),
                                             id = client_.id] { completions->push_lost(id); });
  if (!owner.ok()) return nullptr;
  owner->require_written_by();  // all connections write through one node
  owner_ = std::make_shared<const Owner>(std::move(*owner));
  pipeline_.invalidate_context();
  return owner_.get();
}

uint32_t Connection::commit(Batch& batch, size_t bytes) {
  if (owner_) batch.written_by(*owner_);
  return front_.calls().commit(caller_, batch, bytes);
}

}  // namespace ram::resp
