// One client: its input and output buffers, and when it is closed.
//
// Its Pipeline turns requests into replies, and its Login says what it may do.
//
// Loop thread only.
#pragma once

#include <chrono>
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
#include "resp/session/client_memory.h"
#include "resp/session/closed_client_log.h"
#include "resp/session/front_memory.h"
#include "resp/session/login.h"
#include "resp/session/node_calls.h"
#include "resp/session/output_limit.h"
#include "resp/session/pipeline.h"
#include "resp/session/reply_buffer.h"
#include "resp/session/run_queue.h"
#include "resp/session/socket_buffers.h"
#include "resp/session/wire.h"

namespace ram {
class Waiting;
}

namespace ram::resp {

// A client that the node has waited for so long makes way if its memory is needed.
inline constexpr Duration kStalledAfter = std::chrono::seconds(2);
// A longer wait for memory is overdue: stalled clients have made way, and go-redis gives up at 3 s.
inline constexpr Duration kOverdueAfter = std::chrono::milliseconds(2'500);

inline constexpr CloseCause kOwnerLost{
    "whose ephemeral keys may have been removed, because this node stalled or lost its quorum"};
inline constexpr CloseCause kPipelineTooLong{
    "that wrote a longer pipeline than fits into memory before they read any reply",
    "send shorter pipelines, or give the node more memory"};
inline constexpr CloseCause kRightsLost{
    .why = "whose user has lost the rights that they were using", .severity = Severity::kInfo};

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
  bool takes_requests() const {
    return is_open() && !is_unauthenticated_ && !holds_output() && !is_in_line_;
  }
  // As in Pipeline. Neither pump() nor flush() would pause, resume or finish the wire.
  bool only_awaits_writes() const {
    return is_open() && !ended_ && !paused_ && stretch_ == 0 && !is_borrowing_ &&
           pipeline_.only_awaits_writes();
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
  size_t kernel_input_bytes() const { return wire_.kernel_input_bytes(); }
  bool has_kernel_input() const { return kernel_input_bytes() > 0; }
  // With so much unread output, no more of its requests are parsed.
  size_t output_bytes_max() const;
  bool is_output_full() const { return output_bytes() >= output_bytes_max(); }
  // The memory held for replies until the client reads them, including unfinished replies.
  size_t unread_bytes() const;
  // The part of unread_bytes() that may be shared with other clients.
  size_t shared_bytes() const { return evicted_ ? 0 : wire_.unsent_shared_bytes(); }
  size_t queued() const { return pipeline_.size(); }

  // ---- memory (connection_memory.cc) ----

  // Updates the front's totals, and returns the part of the grant that is no longer needed.
  void count_memory();
  // For its requests, its transaction and its replies.
  size_t held_bytes() const;
  // Whether it may hold `more`, from the window or from a grant that needs no wait.
  bool may_hold(size_t more);
  // The same for the large reply that was just written, to the output or to the last of `pieces`.
  bool may_keep_reply(std::span<std::string> pieces = {});
  // Joins the line, and is run again when it is served. Only for its oldest command, which must ask
  // again then.
  Verdict wait_for_memory(size_t more);
  // The first, or else the second.
  Verdict ask_for_memory(size_t more);
  // The same for the repeat of a run, which then finds the memory in grant().
  Verdict ask_for_run(size_t more);
  // Whether its oldest command may keep `more` for ever. If so, that is counted from now on.
  bool try_park(size_t more);
  // The same for a blocked command, which also keeps the requests behind it.
  bool try_block(size_t more);
  // For work whose memory cannot be measured: its grant stays until the command has its reply.
  void keep_unmeasured_grant();
  const std::shared_ptr<ClientMemory::Account>& grant() const { return account_; }
  // In between, a worker may raise that grant, and the job's replies are counted nowhere else.
  void begin_job() { has_job_ = true; }
  void end_job();
  bool has_grant() const { return account_->granted() > 0; }
  bool is_in_line() const { return is_in_line_; }
  bool waits_for_memory() const { return is_in_line_ || (is_borrowing_ && paused_); }
  // Its replies may have values that are nowhere else.
  void note_pop() { has_unread_pop_ = true; }

  // For the front.
  struct Holding {
    size_t lent_bytes = 0;  // of its own, which can be taken back
    size_t shared_bytes = 0;
    size_t socket_bytes = 0;
    bool has_grant = false;
    bool is_stalled = false;
    bool has_more_to_lose = false;  // closing it would cost ephemeral keys or popped elements
    bool is_lent = false;           // it is stalled, has borrowed, or gets messages
  };
  Holding review_memory(Instant now);
  // Discards what the client has left unfinished, or closes it. False: neither would free memory.
  bool give_back_memory(const Holding& holding);
  // Returns whether its wait in the line is over.
  bool run_if_served(Instant now);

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
  bool has_ended() const { return ended_; }
  // Call it just before the reply of `pop` is written. If the input has ended, or is not being
  // read, the client may have gone. It then gets only the reply's first byte, and the rest once it
  // has acknowledged that. If the connection ends first, the elements are pushed back.
  void deliver_popped(const Waiting& pop);
  // Accepts no more requests, and closes when the accepted ones are answered.
  void stop();
  // Closes at once.
  void kill();
  // The same two, and the log says why. Use them unless the client or the whole node is leaving.
  void stop(const CloseCause& cause);
  void kill(const CloseCause& cause);
  // Whether it is closing or closed, and so makes no more requests.
  bool closing() const { return closing_ || gone_; }
  bool gone() const { return gone_; }

  // RESET: restores the state of a new connection, but keeps the library's name.
  void reset();
  // Applies the limits on requests and output, which are small until the client has authenticated.
  void apply_login_limits();

 private:
  struct UndeliveredPop;
  // What the client has read and sent.
  struct ClientProgress {
    Instant looked_at{};
    Instant at{};       // when it last did either, or the node did not wait for it
    Instant read_at{};  // when it last read, or had nothing to read
    Instant stretched_at{};
    uint64_t received = 0;
    uint64_t acknowledged = 0;
    Instant judged_at{};
    uint64_t moved_when_judged = 0;
  };

  const Owner* acquire_owner();
  void cancel_blocked();
  void answer_blocked_with_care();
  void end_subscriptions(std::string_view why);
  void enforce_output_limit(bool is_subscriber);
  bool holds_output() const { return (client_.uncounted > 0 && !stopped_) || undelivered_; }
  void send_output();
  // Closes at once, even during a graceful close, and frees the socket's buffers.
  void evict(const CloseCause& cause);

  // connection_memory.cc
  size_t request_bytes() const;
  size_t parked_bytes() const;
  size_t parked_input_bytes() const;
  size_t ungranted_bytes_max() const;
  void count_large_holdings();
  void look_at_progress(Instant now);
  void judge_pace(Instant now);
  void trim_buffers();
  void trim_blocked_buffers();

  // connection_input.cc
  void update_reading() {
    const bool is_usual = !paused_ && stretch_ == 0 && !is_borrowing_ && input_.size() == 0;
    if (!is_usual && !gone_) pause_or_resume();
  }
  void pause_or_resume();
  size_t unparsed_bytes_max(bool is_stalled) const;
  void limit_read_ahead(size_t bytes);
  bool stretch();
  bool borrow(size_t step, bool is_behind_block);
  void stop_borrowing();
  void end_stretch_if_over();
  void review_loan(Instant now);

  Front& front_;
  Wire& wire_;
  Client client_;
  // Shared with a command that runs on another thread.
  std::shared_ptr<const Owner> owner_;

  Input input_;
  ReplyBuffer output_;
  std::unique_ptr<UndeliveredPop> undelivered_;  // see deliver_popped()
  bool is_careful_ = false;                      // likewise
  OutputMeter output_meter_;
  bool is_unauthenticated_ = false;  // the smaller limits apply
  bool paused_ = false;

  SocketBuffers socket_;
  ClientProgress progress_;
  FrontMemory::Count count_;
  const std::shared_ptr<ClientMemory::Account> account_;  // shared with its jobs on workers
  // What it has waited for. That stays granted while the pipeline is at the same position.
  size_t reserved_ = 0;
  Pipeline::Position reserved_for_;
  Instant overdue_at_{};  // of its wait in the line
  // The input that is read for a client that cannot read before it has written.
  size_t stretch_ = 0;
  bool is_in_line_ = false;
  bool has_job_ = false;
  bool is_refused_memory_ = false;  // until its command asks again
  bool is_borrowing_ = false;       // it is among the borrowers
  bool has_borrowed_ = false;       // and has not read its replies yet
  bool has_unread_pop_ = false;

  bool closing_ = false;  // closes after sending output_
  bool ended_ = false;    // closes after answering the input received
  bool stopped_ = false;  // closes after answering the queued commands
  bool gone_ = false;
  bool evicted_ = false;

  RunQueue::Entry run_entry_{*this};
  NodeCalls::Caller caller_{run_entry_, client_};

  // Last, because they give up their calls to the node when they are destroyed.
  Login login_;
  Pipeline pipeline_;
};

}  // namespace ram::resp
