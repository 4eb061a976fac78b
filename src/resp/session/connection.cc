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
constexpr Duration kFirstBytePatience = std::chrono::seconds(5);
// A read of fewer bytes is a small request, and says nothing about the socket's buffer.
constexpr size_t kLargeReadBytesMin = 1024;

}  // namespace

struct Connection::UndeliveredPop {
  Waiting pop;
  size_t reply_begin;  // in output_.tail(), until its first byte is sent
};

Connection::Connection(Front& front, Wire& wire, Client client)
    : front_(front),
      wire_(wire),
      client_(std::move(client)),
      socket_(wire, front.memory(), /*has_room=*/front.options().memory_room != 0),
      account_(
          std::make_shared<ClientMemory::Account>(front.server().client_memory(), front.wake())),
      login_(front, *this, client_),
      pipeline_(front, *this, client_, input_, output_) {
  client_.reads = front_.options().reads;
  client_.absent_keys = &front_.absent_keys();
  client_.connected_at = client_.active_at = progress_.at = progress_.read_at =
      front_.clock().now();
  front_.add(*this);
  apply_login_limits();
}

Connection::~Connection() {
  if (undelivered_) {
    undelivered_->pop.cancel();
    front_.closed_clients().add(
        {.why = "that did not take the reply to a blocking pop, whose elements were pushed back",
         .severity = Severity::kInfo},
        client_.address);
  }
  front_.calls().submit_writes();  // before its ephemeral keys are removed
  front_.remove(*this);
  front_.calls().forget(caller_);
  front_.memory().count_unread(count_, 0);
  front_.memory().count_buffered(count_, 0);
  front_.memory().count_parked(count_, 0);
  account_->close();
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
  if (bytes >= kLargeReadBytesMin || input_.size() >= kWindowBytesMin) limit_read_ahead(bytes);
  front_.mark(*this);
}

void Connection::pump() {
  if (gone_) return;
  // Perhaps nobody could say so: this process stood still.
  if (owner_ && !owner_->holds()) return kill(kOwnerLost);
  if ((login_.user() == nullptr) != is_unauthenticated_) apply_login_limits();
  if (is_in_line_) return update_reading();
  // Also before the run, which would hand a popped element to a client that has gone.
  if ((ended_ || paused_) && pipeline_.blocked() != nullptr &&
      pipeline_.blocked()->waits_for_keys()) {
    if (ended_ || stopped_) cancel_blocked();
    if (closing_) return;
    answer_blocked_with_care();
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
  count_memory();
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
  note_pop();
  if (!ended_ && !is_careful_) return;
  undelivered_ = std::make_unique<UndeliveredPop>(UndeliveredPop{pop, output_.tail().size()});
}

// The commands behind a pop do not run until the client has acknowledged its first byte.
void Connection::answer_blocked_with_care() {
  is_careful_ = true;
  pipeline_.run(/*may_parse=*/false);
  is_careful_ = false;
  if (!undelivered_) return;
  const size_t first_byte_end = undelivered_->reply_begin + 1;
  if (output_.tail().size() < first_byte_end) return undelivered_.reset();  // CLIENT REPLY OFF
  std::string rest = output_.tail().substr(first_byte_end);
  output_.truncate(first_byte_end);
  send_output();
  output_.tail() = std::move(rest);
  const auto deliver = [this] {
    undelivered_.reset();
    front_.mark(*this);
  };
  // A client whose input has not ended may still be writing its pipeline.
  wire_.when_acknowledged(deliver, ended_ ? kFirstBytePatience : front_.options().unread_max);
}

void Connection::flush() {
  if (gone_ || holds_output()) return;
  // A reply must not suggest that it still has its keys.
  if (owner_ && !owner_->holds()) return kill(kOwnerLost);
  if (output_.size() > 0 && (closing_ || !pipeline_.output_awaits_exec())) {
    const size_t bytes = output_bytes();
    const bool stopped_by_it =
        bytes >= std::min(front_.options().turn_bytes_max, front_.options().output_bytes_max) ||
        (bytes >= kWindowBytesMin && (!pipeline_.empty() || input_.size() > 0 || has_grant()));
    if (bytes > kSendBufferMin && !is_unauthenticated_) socket_.grow_output(bytes - shared_bytes());
    send_output();
    // The wire calls when it has drained, but only if the kernel does not take all at once.
    if (stopped_by_it) front_.again(*this);
    if (front_.options().output_limits.normal.is_set() && !client_.listens()) {
      enforce_output_limit(/*is_subscriber=*/false);
    }
    if (gone_) return;
  }
  if (front_.memory().has_many_clients()) {
    if (pipeline_.empty() && input_.size() == 0) {
      input_.release();
      output_.release_memory();
    } else if (pipeline_.is_blocked()) {
      trim_blocked_buffers();
    }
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
  pipeline_.note_end_of_input();
  front_.mark(*this);
}

void Connection::stop() {
  stopped_ = true;
  // Nothing is lost: why wait until the client has noticed?
  if (pipeline_.empty() && input_.size() == 0 && output_bytes() == 0) return kill();
  front_.mark(*this);
}

void Connection::stop(const CloseCause& cause) {
  if (is_open()) front_.closed_clients().add(cause, client_.address);
  stop();
}

void Connection::kill() {
  if (gone_) return;
  front_.calls().submit_writes();  // before CLIENT KILL replies
  // Otherwise the kernel would keep a full buffer for minutes, where no budget counts it.
  if (socket_.has_large_output() && wire_.is_kernel_full()) wire_.reset_on_close();
  gone_ = true;
  wire_.close();
}

void Connection::kill(const CloseCause& cause) {
  if (!gone_) front_.closed_clients().add(cause, client_.address);
  kill();
}

void Connection::evict(const CloseCause& cause) {
  ++front_.stats().connections_evicted;
  front_.closed_clients().add(cause, client_.address);
  wire_.reset_on_close();
  evicted_ = gone_ = true;
  wire_.close();
  account_->close();
}

void Connection::sweep(Instant now) {
  if (gone_) return;
  look_at_progress(now);
  if (now - std::max(progress_.read_at, progress_.stretched_at) > front_.options().unread_max) {
    return kill(stretch_ > 0 ? kPipelineTooLong
                             : CloseCause{"that read none of their replies for a minute"});
  }
  socket_.sweep();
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
  if (pipeline_.is_blocked() && now - client_.active_at > kIdle) trim_blocked_buffers();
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
  if ((client_.listens() || owner_) && !gone_ && !login_.may_listen()) stop(kRightsLost);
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
