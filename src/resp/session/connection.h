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
#include "resp/session/wire.h"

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
  NodeCalls::Caller& caller() { return caller_; }

  // For the wire: memory for what the client sends, and how much of it was filled.
  std::span<char> space() { return input_.space(); }
  void filled(size_t bytes);

  // For the front, when something may have changed: answers, parses and runs as much as may be.
  void pump();
  // For the front, at the end of a turn: hands the replies to the wire.
  void flush();
  // For the front, each second or so: closes a client that does not read, gives memory back.
  void sweep(Instant now);
  // Ends a client that listens to what it may not hear any more, or owns keys and has no user.
  void recheck_rights();

  // ---- buffers ----

  size_t output_bytes() const { return output_.size() + wire_.unsent_bytes(); }
  size_t input_bytes() const { return input_.size(); }
  // Whether the client has so much to read that no more of its requests are parsed.
  bool is_output_full() const;
  // All that is kept of replies until the client reads: also of those that are not written yet.
  size_t unread_bytes() const;
  // Those of them that other clients may have, too.
  size_t shared_bytes() const { return evicted_ ? 0 : wire_.unsent_shared_bytes(); }
  // Updates this connection's part of the OutputBudget.
  void count_unread();
  // The unread bytes, times their share of all that the client was ever sent: of two that leave as
  // much, one may be reading.
  double burden() const;
  // It has something to read, and took nothing of it for a while.
  bool reads_nothing(Instant now) const { return now - read_at_ >= kReadsNothing; }
  size_t queued() const { return pipeline_.size(); }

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
  uint32_t commit(Batch&& batch, size_t bytes);

  // ---- closing ----

  // After the reply at hand, and what comes before it, is sent. QUIT, CLIENT KILL of oneself.
  void close_after_reply() { closing_ = true; }
  // The client sends no more: closes when all that it sent is answered, or a command stays blocked.
  void end();
  // Closes when all that was taken is answered; takes nothing more.
  void stop();
  // At once.
  void kill();
  // For the front: at once, even if it is being finished.
  void evict();
  // Closing or closed: asks for nothing more.
  bool closing() const { return closing_ || gone_; }
  bool gone() const { return gone_; }

  // As after connecting, but for the name of the library: RESET.
  void reset();
  // Applies the limits on requests and output, which are small until the client has authenticated.
  void apply_login_limits();

 private:
  // Two looks of sweep().
  static constexpr Duration kReadsNothing = std::chrono::seconds(2);

  const Owner* acquire_owner();
  void update_reading();
  void cancel_blocked();
  void enforce_output_limit(bool is_subscriber);
  bool holds_output() const { return client_.uncounted > 0 && !stopped_; }
  void send_output();

  Front& front_;
  Wire& wire_;
  Client client_;
  // Shared with a command that runs on another thread.
  std::shared_ptr<const Owner> owner_;

  Input input_;
  ReplyBuffer output_;
  OutputMeter output_meter_;
  bool is_unauthenticated_ = false;  // and has the limits for that
  bool paused_ = false;
  uint64_t acknowledged_ = 0;  // as last asked for
  Instant read_at_{};          // when it was last seen to read, or to have nothing to

  bool closing_ = false;  // after what is in output_
  bool ended_ = false;    // after what has come
  bool stopped_ = false;  // after what is queued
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
