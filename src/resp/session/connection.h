// One client: its requests in order, and its replies in the same order.
//
// Requests are parsed as far as they have come and queued. A read waits for a fence, a write for
// its answer; replies leave from the front of the queue only. So a pipeline of any depth keeps the
// node busy, under three rules:
//
// - A read whose key an earlier write in the queue touches waits with everything behind it; so does
//   a write whose key an earlier read touches (conflicts.h). Then each connection sees its own
//   writes, and no read sees what was asked for later.
// - Commands that concern more than keys (kSolo, and all local ones and calls) begin when the queue
//   is empty, and nothing is parsed until they are done.
// - Nothing is parsed while too much is queued here or on the server, or too many replies are
//   unread.
//
// A read is looked up when its reply is written, in a Moment taken then: after its fence, after the
// writes before it, and before any later command that it conflicts with.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/function_ref.h"
#include "ram/owner.h"
#include "resp/exec/transaction.h"
#include "resp/protocol/input.h"
#include "resp/protocol/parser.h"
#include "resp/protocol/reply.h"
#include "resp/push/fifo.h"
#include "resp/push/subscriber.h"
#include "resp/registry/command.h"
#include "resp/session/blocked_command.h"
#include "resp/session/conflicts.h"
#include "resp/session/dump_stream.h"
#include "resp/session/login.h"
#include "resp/session/options.h"
#include "resp/session/output_limit.h"
#include "resp/stats/slow_log.h"

namespace ram::resp {

// What a connection needs of its socket.
class Wire {
 public:
  virtual ~Wire() = default;
  // Takes all of `output` and leaves it empty.
  virtual void send(std::string& output) = 0;
  // What others may get as well.
  virtual void share(const SharedBytes& output) = 0;
  // Sent by us, not taken by the kernel yet.
  virtual size_t unsent_bytes() const = 0;
  // Those of them that were shared and not copied.
  virtual size_t unsent_shared_bytes() const = 0;
  // In total, taken by the client: it goes on growing for as long as that reads. Asks the kernel.
  virtual uint64_t acknowledged_bytes() const = 0;
  virtual void pause() = 0;
  virtual void resume() = 0;
  // Has the connection pumped after `time` at the latest.
  virtual void wake_within(Duration time) = 0;
  // Closes once everything is sent; what the client sends meanwhile is thrown away.
  virtual void finish() = 0;
  // Closes at once.
  virtual void close() = 0;
};

class AbsentKeys;
class Execution;
struct CommandReplies;

// What CLIENT, HELLO, SELECT, MULTI, WATCH and RAM.READS say and set.
struct Client : SubscriberState {
  std::string address;        // of the client
  std::string local_address;  // that it connected to
  Identity identity;
  std::string name;
  std::string library_name;
  std::string library_version;
  Instant connected_at{};
  Instant active_at{};
  const Command* last_command = nullptr;

  std::string table = "0";
  Reads reads = Reads::kLocal;
  std::unique_ptr<Transaction> transaction;  // null: neither MULTI nor WATCH was said
  AbsentKeys* absent_keys = nullptr;         // the front's, for WATCH
  bool replies_off = false;
  bool skip_next_reply = false;
  bool no_evict = false;
  bool no_touch = false;
  std::unique_ptr<DumpStream> dump;  // that is under way

  bool in_multi() const { return transaction != nullptr && transaction->is_open; }
  bool listens() const { return !topics.empty() || !watches.empty(); }
  // In RESP2 it may say little else then.
  bool only_listens() const { return version == Version::k2 && listens(); }
  // Where what is said next will run.
  std::string_view next_table() const { return in_multi() ? transaction->table : table; }
};

class Connection final : public Subscriber {
 public:
  // `wire` and `front` outlive this.
  Connection(Front& front, Wire& wire, Client client);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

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
  void look_at_rights();

  Client& client() { return client_; }
  // Null: it has never sent RAM.OWN.
  const std::shared_ptr<const Owner>& owner() const { return owner_; }
  const Client& client() const { return client_; }
  size_t output_bytes() const { return unsent_output() + wire_.unsent_bytes(); }
  size_t input_bytes() const { return input_.size(); }
  // All that is kept of replies until the client reads: also of those that are not written yet.
  size_t unread_bytes() const;
  // Those of them that other clients may have, too.
  size_t shared_bytes() const { return evicted_ ? 0 : wire_.unsent_shared_bytes(); }
  // The same, times its share of all that the client was ever sent: of two that leave as much, one
  // may be reading.
  double burden() const;
  // It has something to read, and took nothing of it for a while.
  bool reads_nothing(Instant now) const { return now - read_at_ >= kReadsNothing; }
  size_t queued() const { return queue_.size(); }

  // Subscriber (connection_push.cc).
  SubscriberState& state() override { return client_; }
  bool is_open() const override { return !closing() && !stopped_; }
  bool may_read(std::string_view table, std::string_view key) override;
  void tell(const SharedBytes& message) override;
  void feed(const SharedBytes& message) override;
  bool wants_more() override;
  void release_output() override;
  void dismiss(std::string_view why) override;
  uint64_t under_way() const override;
  bool has_answered(uint64_t number) const override { return number <= done_; }

  // For the handler of a call that may wait without a bound, before it returns.
  void block(std::unique_ptr<BlockedCommand> command) { blocked_ = std::move(command); }

  // After the reply at hand, and what comes before it, is sent. QUIT, CLIENT KILL of oneself.
  void close_after_reply() { closing_ = true; }
  // The client sends no more: closes when all that it sent is answered, or a command stays blocked.
  void end();
  // Closes when all that was taken is answered; takes nothing more.
  void stop();
  bool stopped() const { return stopped_; }
  // At once.
  void kill();
  // For the front: at once, even if it is being finished.
  void evict();
  // Closing or closed: asks for nothing more.
  bool closing() const { return closing_ || gone_; }
  bool gone() const { return gone_; }

  // As after connecting, but for the name of the library: RESET.
  void reset();

  // As whom the client is let in; null: it has not said. Until the next turn.
  const access::User* user();
  // The error line for such a client.
  std::string_view why_strange() const;
  // Lets the client in as a user; else the error line. AUTH.
  std::string_view log_in(std::string_view name, std::string_view password);
  // The client proved by a certificate that this is its name: where a user has it, it is let in as
  // that one.
  void vouch_for(std::string_view name);
  // As after connecting.
  void log_out();

 private:
  friend class Front;

  // Two looks of sweep().
  static constexpr Duration kReadsNothing = std::chrono::seconds(2);

  enum class Kind : uint8_t { kRead, kWrite, kCall };
  // A command on its way to its reply.
  struct Queued {
    const Command* command;
    Kind kind;
    bool exclusive;           // nothing is parsed until it is answered
    bool is_tracked = false;  // the client is to know when what it reads changes
    uint32_t words;           // how many of words_ are its; 0: not kept
    uint32_t call;            // kWrite, kCall: which, at the front
    uint64_t fence;           // kRead: which to wait for; 0: none
    AnswerWriter answer;      // kWrite
    uint64_t begin;           // the input it still needs begins here
    Instant asked{};          // when its last byte was read
    Said said{};
  };
  // A Moment that can be made where it stays.
  struct Taken {
    explicit Taken(const Node& node) : moment(node.moment()) {}
    Moment moment;
    Progress progress;  // of a read that takes several turns
  };

  // Both return whether they got anywhere.
  bool parse();
  bool drain();

  // What becomes of a request at the guard. Taken: it goes on.
  enum class Admission : uint8_t { kTaken, kRefused, kWaits };
  Admission admit(const Command& command, Words words);
  Admission look_up(const Command& command, Words words);
  // Why a command of it may not be done any more; empty: all may.
  std::string lost_rights(const Transaction& transaction);
  std::string_view name_in_question(const Command& command, Words words) const;
  bool asks_others(const Command& command) const;
  void become(std::shared_ptr<Visitor> visitor);
  // Whether the client may have what it subscribes to.
  bool may_hear();
  // Those of strangers, or of the others.
  void set_bounds();
  size_t output_bytes_max() const;

  // Whether the request at hand was taken; false: it waits, nothing happened.
  bool dispatch();
  bool dispatch_control(const Command& command, ControlHandler handler, Words words);
  bool dispatch_read(const Command& command, Words words);
  bool dispatch_write(const Command& command, Words words);
  const Owner* owner_for(const Command& command);
  // Runs one command as a transaction.
  bool dispatch_alone(const Command& command, Words words);
  bool dispatch_exec(const Command& command, Words words);
  void execute(const Command& command, Words words, std::unique_ptr<Transaction> transaction,
               bool is_alone);
  // Scripts that came together go together, at the end of pump().
  bool dispatch_script(const Command& command, Words words);
  bool is_next_script();
  void hand_over_scripts();
  // Keeps it for EXEC.
  bool defer(const Command& command, Words words);
  bool refuse(std::string_view error);
  void log_slow(const Queued& queued, Duration took);

  // Whether the reply was written; false: it is not known yet.
  bool answer(Queued& queued, std::optional<Taken>& taken);
  bool answer_read(Queued& read, std::optional<Taken>& taken);
  void prefetch_reads(const Moment& moment);
  bool answer_write(Queued& write);
  bool answer_call(Queued& call);
  bool answer_exec(const Queued& exec);
  // Replies with `error`, or with null if it is empty.
  bool refuse_exec(std::string_view error);
  void append_replies(CommandReplies& replies);

  bool has_room();
  void enqueue(const Queued& queued, Words words);
  void dequeue();
  bool must_wait(const Command& command, Words words);
  Words request();
  Words words_of(const Queued& queued);
  void update_reading();
  void cancel_blocked();
  void enforce_output_limit(bool is_subscriber);
  bool holds_output() const { return client_.uncounted > 0 && !stopped_; }
  void send_output();
  size_t unsent_output() const { return pieces_bytes_ + output_.size(); }
  // Puts what a reply of several turns was made of behind it.
  void append_pieces(Progress& progress);
  // Runs `write` on a Reply, and drops what it wrote if the client wants no replies. `write`
  // returns false if it wrote nothing and the reply is still to come.
  bool reply(FunctionRef<bool(Reply&)> write);

  Front& front_;
  Wire& wire_;
  Client client_;

  Input input_;
  Parser parser_;
  uint64_t parsed_ = 0;  // the request that the parser looks at begins here, in the stream
  bool held_ = false;    // the parser has a request that waits
  std::vector<std::string> pieces_;  // of replies; before
  std::string output_;               // what comes next
  size_t pieces_bytes_ = 0;
  OutputMeter output_meter_;

  Fifo<Queued> queue_;
  Fifo<Span> words_;     // of queued commands that need them, in order; counted from their `begin`
  uint64_t number_ = 0;  // of the last command queued
  uint64_t done_ = 0;    // of the last command answered
  uint64_t prefetched_ = 0;  // of the last one whose key was asked for ahead of its reply
  // A read waits for writes, a write for reads: the log orders writes, and reads need no order.
  KeysUnderWay reads_;
  KeysUnderWay writes_;
  bool solo_ = false;                     // the one queued runs alone
  std::unique_ptr<Taken> slow_;           // of the read at the front, if it may take several turns
  std::unique_ptr<Execution> execution_;  // of the EXEC at the front
  std::unique_ptr<BlockedCommand> blocked_;  // the call at the front, if it is one
  std::shared_ptr<Transaction> scripts_;     // that were taken in this turn
  // What may still be done in this turn: commands taken, keys looked up for replies.
  size_t budget_ = 0;
  size_t keys_budget_ = 0;
  size_t bytes_budget_ = 0;  // of replies
  bool stalled_ = false;     // there are requests that may not be taken yet

  // Once it has said a command that owns. Shared with such a one that runs on another thread.
  std::shared_ptr<const Owner> owner_;

  bool is_stranger_ = false;
  // Of the look at this client's user, where that has to ask others: the fence that is waited for
  // (0: none), and up to where in the stream it covers; up to where one did.
  uint64_t fence_ = 0;
  uint64_t fence_covers_ = 0;
  uint64_t looked_up_to_ = 0;

  bool closing_ = false;  // after what is in output_
  bool ended_ = false;    // after what has come
  bool stopped_ = false;  // after what is queued
  bool gone_ = false;
  bool evicted_ = false;
  bool paused_ = false;
  uint64_t acknowledged_ = 0;  // as last asked for
  Instant read_at_{};          // when it was last seen to read, or to have nothing to

  // The front's: in which of its lists this is.
  bool marked_ = false;
  bool waits_for_room_ = false;
  uint64_t fence_joined_ = 0;
  size_t results_bytes_ = 0;  // of writes that are done and not answered
  size_t weight_ = 0;         // unread_bytes() without shared_bytes(), when last looked at
};

}  // namespace ram::resp
