// One client: its input and output buffers, and when it is closed.
//
// Its Pipeline turns requests into replies, and its Login says what it may do.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/clock.h"
#include "ram/owner.h"
#include "resp/protocol/input.h"
#include "resp/push/subscriber.h"
#include "resp/session/client.h"
#include "resp/session/login.h"
#include "resp/session/node_calls.h"
#include "resp/session/output_budget.h"
#include "resp/session/output_limit.h"
#include "resp/session/pipeline.h"
#include "resp/session/reply_buffer.h"
#include "resp/session/run_queue.h"
#include "resp/session/socket_budget.h"
#include "resp/session/wire.h"

namespace ram {
class Waiting;
}

namespace ram::resp {

class Connection final : public Subscriber {
 public:
  // `wire` and `front` outlive this.
  Connection(Front& front, Wire& wire, Client client);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  Client& client() { return client_; }
  const Client& client() const { return client_; }
  Login& login() { return login_; }
  const Login& login() const { return login_; }
  Pipeline& pipeline() { return pipeline_; }
  RunQueue::Entry& run_entry() { return run_entry_; }
  bool is_blocked() const { return pipeline_.is_blocked(); }
  NodeCalls::Caller& caller() { return caller_; }

  // For the wire: the buffer for the client's input, and how many bytes of it were filled.
  std::span<char> space() { return input_.space(); }
  void filled(size_t bytes);

  // For the front, when something may have changed: answers, parses and runs as much as possible.
  void pump();
  void wake_within(Duration time) { wire_.wake_within(time); }
  // Whether pump() would parse requests, with the limits of an authenticated client.
  bool takes_requests() const { return is_open() && !is_unauthenticated_ && !holds_output(); }
  // As in Pipeline. Neither pump() nor flush() would pause, resume or finish the wire.
  bool only_awaits_writes() const {
    return is_open() && !ended_ && !paused_ && pipeline_.only_awaits_writes();
  }
  // As in Pipeline. It also counts the replies, and pauses or resumes the socket.
  void skip_answered(size_t bytes);
  // For the front, at the end of a turn: hands the replies to the wire.
  void flush();
  // For the front, about once a second: closes a client that does not read, and releases memory.
  void sweep(Instant now);
  // Closes a client that has lost the right to a subscription or watch, or that owns ephemeral keys
  // and has lost its user. Ends a blocked command that is no longer allowed.
  void recheck_rights();

  // ---- buffers ----

  ReplyBuffer& output() { return output_; }
  size_t output_bytes() const { return output_.size() + wire_.unsent_bytes(); }
  size_t input_bytes() const { return input_.size(); }
  // Whether the client has so much unread output that no more of its requests are parsed.
  bool is_output_full() const;
  // The memory held for replies until the client reads them, including unfinished replies.
  size_t unread_bytes() const;
  // The part of unread_bytes() that may be shared with other clients.
  size_t shared_bytes() const { return evicted_ ? 0 : wire_.unsent_shared_bytes(); }
  // Updates this connection's part of the OutputBudget.
  void count_unread();
  // The unread bytes, multiplied by their share of all bytes ever sent to the client. Of two
  // clients with the same backlog, the one that has been reading gets the lower score.
  double burden() const;
  // Whether the client has unread output, and has read none of it for a while.
  bool reads_nothing(Instant now) const { return now - read_at_ >= kReadsNothing; }
  size_t queued() const { return pipeline_.size(); }

  // ---- the socket's buffers (socket_budget.h) ----

  // What the socket holds or may take, with the input that has to wait. 0 for a client whose
  // requests and replies flow, and that has the smallest send buffer.
  size_t socket_bytes() const;
  // Whether its requests are not read, because it leaves its replies unread.
  bool is_blocked_writer() const { return paused_ && wire_.is_kernel_full(); }
  // The same, because the node is not ready for them.
  bool is_held_back() const { return paused_ && !wire_.is_kernel_full(); }
  // Gives back the part of the send buffer that is not in use.
  void shrink_send_buffer();
  // As evict(), and frees the socket's buffers.
  void evict_with_socket();

  // ---- Subscriber (connection_push.cc) ----

  SubscriberState& state() override { return client_; }
  bool is_open() const override { return !closing() && !stopped_; }
  bool may_read(std::string_view table, std::string_view key) override {
    return login_.may_read(table, key);
  }
  void tell(const SharedBytes& message) override;
  void feed(const SharedBytes& message) override;
  bool wants_more() override;
  void release_output() override;
  void dismiss(std::string_view why) override;
  uint64_t under_way() const override { return pipeline_.under_way(); }
  bool has_answered(uint64_t number) const override { return pipeline_.has_answered(number); }

  // ---- ephemeral keys, which end with the connection ----

  // Null: it has never sent RAM.OWN.
  const std::shared_ptr<const Owner>& owner() const { return owner_; }
  // Creates the owner if `command` needs one. Null: it needs none, or the node gives none.
  const Owner* owner_for(const Command& command) {
    return command.has(kOwns) ? acquire_owner() : nullptr;
  }
  // NodeCalls::commit, for a write of this client.
  uint32_t commit(Batch& batch, size_t bytes);

  // ---- closing ----

  // Closes once the current reply and all earlier ones are sent: QUIT, or CLIENT KILL of itself.
  void close_after_reply() { closing_ = true; }
  // The input has ended. Closes when all requests are answered, or when a command stays blocked.
  void end();
  // Call it just before the reply of `pop` is written. If the input has ended, the client may have
  // gone. It then gets only the reply's first byte, and the rest once it has acknowledged that. If
  // the connection ends first, the client cannot have the elements, and they are pushed back.
  void deliver_popped(const Waiting& pop);
  // Accepts no more requests, and closes when the accepted ones are answered.
  void stop();
  // Closes at once.
  void kill();
  // For the front: closes at once, even during a graceful close.
  void evict();
  // Whether it is closing or closed, and so makes no more requests.
  bool closing() const { return closing_ || gone_; }
  bool gone() const { return gone_; }

  // RESET: restores the state of a new connection, but keeps the library's name.
  void reset();
  // Applies the limits on requests and output, which are small until the client has authenticated.
  void apply_login_limits();

 private:
  // Two periods of sweep().
  static constexpr Duration kReadsNothing = std::chrono::seconds(2);

  struct UndeliveredPop;

  const Owner* acquire_owner();
  void update_reading();
  void cancel_blocked();
  void answer_blocked_after_end();
  void enforce_output_limit(bool is_subscriber);
  bool holds_output() const { return (client_.uncounted > 0 && !stopped_) || undelivered_; }
  void send_output();
  void grow_send_buffer(size_t bytes);
  void set_send_buffer(size_t bytes);
  void limit_read_ahead(size_t bytes);

  Front& front_;
  Wire& wire_;
  Client client_;
  // Shared with a command that runs on another thread.
  std::shared_ptr<const Owner> owner_;

  Input input_;
  ReplyBuffer output_;
  std::unique_ptr<UndeliveredPop> undelivered_;  // see deliver_popped()
  OutputMeter output_meter_;
  bool is_unauthenticated_ = false;  // the smaller limits apply
  bool paused_ = false;
  size_t send_buffer_bytes_ = kSocketBytesMin;
  uint64_t acknowledged_ = 0;  // the last Wire::acknowledged_bytes()
  Instant read_at_{};          // when it last read, or had nothing to read

  bool closing_ = false;  // closes after sending output_
  bool ended_ = false;    // closes after answering the input received
  bool stopped_ = false;  // closes after answering the queued commands
  bool gone_ = false;
  bool evicted_ = false;

  RunQueue::Entry run_entry_{*this};
  NodeCalls::Caller caller_{run_entry_, client_};
  OutputBudget::Account account_;

  // Last, because they give up their calls to the node when they are destroyed.
  Login login_;
  Pipeline pipeline_;
};

}  // namespace ram::resp
