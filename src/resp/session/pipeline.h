// The requests of one connection in order, and their replies in the same order.
//
// Requests are parsed and queued as they arrive. A read waits for a read barrier (fence), and a
// write for its result. Replies leave only from the front of the queue. So a pipeline of any depth
// keeps the node busy, under three rules:
//
// - A read waits if an earlier write in the queue touches its key, and a write waits if an earlier
//   read does (conflicts.h). All later requests wait too. So each connection sees its own writes,
//   and no read sees a write that was sent after it.
// - Commands that concern more than keys (kSolo, and all Control commands) begin when the queue is
//   empty, and nothing is parsed until they are done.
// - Nothing is parsed while too much is queued here or on the server, or too many replies are
//   unread.
//
// MULTI blocks are pipelined like writes if they can be (pipeline_blocks.cc). An optimistic command
// or a blocking pop may share its commit with the requests behind it (request_group.h).
//
// A large request or reply needs memory first (pipeline_memory.cc). A read that is refused is
// undone, and keeps its place in the queue until it can be repeated. A write that is refused stops
// the requests behind it (burst.h). So does an error after which a client may repeat its pipeline.
//
// The reads of one key each that are parsed together share one check of the read lease. Most
// reads that find the queue empty never enter it (direct_reads.h).
//
// Without a lease, a request takes at most one barrier, which serves its user, its invalidations
// and its reads. A plain write uses its commit instead (pipeline_unconfirmed.cc).
//
// A read is executed when its reply is written, on a snapshot (Moment) taken then. That is after
// its barrier, after the writes before it, and before any later command that it conflicts with.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "resp/exec/transaction.h"
#include "resp/protocol/input.h"
#include "resp/protocol/parser.h"
#include "resp/protocol/reply.h"
#include "resp/push/fifo.h"
#include "resp/registry/command.h"
#include "resp/registry/run_memory.h"
#include "resp/session/blocked_command.h"
#include "resp/session/burst.h"
#include "resp/session/client.h"
#include "resp/session/conflicts.h"
#include "resp/session/reply_buffer.h"
#include "resp/stats/slow_log.h"

namespace ram::resp {

class Connection;
class Execution;
class Executor;
class Front;
class TrackingBarrier;
struct CommandReplies;
struct RequestGroup;

class Pipeline {
 public:
  // The references outlive this. The last three belong to `connection`.
  Pipeline(Front& front, Connection& connection, Client& client, Input& input, ReplyBuffer& output);
  // Queued writes still take effect, but their results are dropped.
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  // Answers, parses and starts as much as one turn allows.
  void run(bool may_parse);

  // Whether nothing is under way, and unparsed() is a request or its start.
  bool is_at_request() const {
    return unparsed_bytes() > 0 && queue_.empty() && parser_.may_restart() && route_fence_ == 0 &&
           burst_.is_on_time();
  }
  std::string_view unparsed() const { return {input_.from(parsed_).data(), unparsed_bytes()}; }
  // Drops requests that DirectReads has answered. Requires: is_at_request().
  void skip_answered(size_t bytes);
  // The next read takes several turns, so it starts with a Moment of its own.
  void expect_long_read() { expects_long_read_ = true; }
  void log_slow(const Command& command, const SlowLogArguments& arguments, Duration took);

  bool empty() const { return queue_.empty(); }
  size_t size() const { return queue_.size(); }
  // Whether run() would start no request, and do no more than reply to a few plain writes.
  bool only_awaits_writes() const;
  // Whether there are requests that cannot be started yet.
  bool is_stalled() const { return stalled_; }
  size_t unparsed_bytes() const { return input_.end() - parsed_; }
  // The size so far of a reply that takes several turns, and is not in the output yet.
  size_t partial_reply_bytes() const {
    return slow_ == nullptr && execution_ == nullptr ? 0 : count_partial_reply();
  }
  // Whether the output is only the OK and QUEUED replies of a block whose EXEC is running. The
  // client cannot act on them, so they can share a packet with the reply to EXEC.
  bool output_awaits_exec() const {
    return execution_ != nullptr && output_.has_only_acknowledgements();
  }

  // ---- memory (pipeline_memory.cc) ----

  // Identifies the oldest command.
  using Position = std::pair<uint64_t, uint64_t>;
  Position position() const { return {done_, queue_.empty() ? parsed_ : UINT64_MAX}; }
  // What the queued commands take until they are answered.
  size_t charged_bytes() const { return charged_; }
  // What the request that is being parsed may have, with the expected reply of a write.
  size_t admitted_bytes() const { return admitted_; }
  size_t capacity_bytes() const {
    return queue_.capacity_bytes() + words_.capacity_bytes() + arguments_.capacity_bytes();
  }
  // What the client's watched keys take, including those of a WATCH that takes several turns.
  size_t watched_bytes() const;
  // The input behind the command that is being started, or that runs alone.
  size_t following_bytes() const {
    return unparsed_bytes() - (queue_.empty() && held_ ? parser_.size() : 0);
  }
  // Whether it waits for the client to finish a large request or transaction.
  bool has_unfinished_request() const;
  void keep_only_received();
  // Frees such a request, which gets an error when the client finishes it. False: there is none.
  bool abandon_request();
  // The unfinished request is an inline command, which cannot be abandoned.
  bool is_receiving_inline() const;
  void drop_estimate_if_blocked();
  // For the answer of a job, if only the first `answered` of its scripts have run.
  void defer_scripts(std::shared_ptr<const Transaction> scripts, size_t answered,
                     size_t bytes_wanted);

  // ---- bursts (pipeline_bursts.cc) ----

  // The oldest command has waited for memory so long that its client may soon give up.
  void note_overdue();
  // Whether that command must get an error now, instead of waiting on.
  bool must_stop_waiting() const;
  // That command gets no memory.
  void note_refused();
  void note_end_of_input() { burst_.on_end_of_input(); }
  // Before the replies of scripts that ran together are written.
  void note_script_replies(const Transaction& scripts, std::span<const std::string> replies);
  // The output ends with an error, which begins at `begin` of its tail. This may stop the burst,
  // and may change the error or hold it back.
  void review_error(size_t begin);

  // As in Subscriber.
  uint64_t under_way() const;
  bool has_answered(uint64_t number) const { return number <= done_; }
  // Whether a queued read may give the client a value to cache that a pending write replaces.
  bool may_cache_pending_key();

  // For the AnswerFunction of a call, which then writes nothing. It is called again whenever the
  // connection runs.
  void postpone_answer() { is_answer_postponed_ = true; }
  // For a call that may wait without a bound, from its handler or from an answer that it postpones.
  void block(std::unique_ptr<BlockedCommand> command);
  // Null: the first command is not blocked.
  BlockedCommand* blocked() { return blocked_.get(); }
  const BlockedCommand* blocked() const { return blocked_.get(); }
  bool is_blocked() const { return blocked_ != nullptr; }
  // Ends the blocked command; only WAIT gets a reply. The caller must close the connection.
  void cancel_blocked();

  // Whether the request that is being started may look ahead.
  bool may_group() const;
  // Adds the following requests to `first`, which holds the current one, until one is not accepted.
  // Null: there is none. Requires: may_group(), and the current request is queued as exclusive.
  using AcceptFollower = FunctionRef<bool(std::span<const Deferred> commands, bool is_block)>;
  std::shared_ptr<RequestGroup> look_ahead(std::shared_ptr<Transaction> first,
                                           AcceptFollower accept);

  // For the next request. `events` is the current setting, which changes without notice.
  const RequestContext& context(value::KeyEvents events) {
    if (is_context_stale_) [[unlikely]]
      update_context();
    context_.events = events;
    return context_;
  }
  // Call it when something that a RequestContext holds may change before the next request.
  void invalidate_context() { is_context_stale_ = true; }
  void set_limits(const Parser::Limits& limits) { parser_.set_limits(limits); }
  // Requires: empty() or is_blocked(), and run() is not running.
  void release_memory();

 private:
  enum class Kind : uint8_t { kRead, kBlock, kWrite, kCall };
  // Whether a write's commit checks that its user is unchanged.
  enum class Guard : uint8_t {
    kNone,
    kOpen,
    kFailed,  // it was not applied, and is not sent again
  };
  // A command that waits for its reply.
  struct Queued {
    const Command* command;
    Kind kind;
    bool exclusive;               // nothing is parsed until it is answered
    bool is_tracked = false;      // the client gets invalidations for its keys
    bool is_unchecked = false;    // kRead: check_reads() has yet to decide on its barrier
    uint32_t words;               // its number of entries in words_; 0: it has one in arguments_
    uint32_t call;                // kWrite, kCall: its index in NodeCalls
    uint32_t charge = 0;          // its part of charged_
    SlotRange slots{};            // empty without --shard
    bool is_unconfirmed = false;  // kWrite: it has skipped a barrier, and keeps its words
    Guard guard = Guard::kNone;   // of such a write
    uint64_t fence;               // kRead: the barrier to wait for; 0: none
    AnswerWriter answer;          // kWrite
    uint64_t begin;               // the input it still needs begins here
    Instant asked{};              // when its last byte was read
  };
  // The rest of a Queued of kBlock.
  struct Block {
    std::unique_ptr<Execution> execution;
    size_t unacknowledged;
  };
  // Wraps a Moment so that it can be constructed in place.
  struct Taken {
    explicit Taken(const Node& node) : moment(node.moment()) {}
    Moment moment;
    Progress progress;      // of a read that takes several turns
    AllocationMeter meter;  // likewise
    Lookups lookups;        // likewise; they count once it has its reply
  };
  // Pipelined scripts that have to run again, from `next` on.
  struct DeferredScripts {
    std::shared_ptr<const Transaction> scripts;
    size_t next;
    size_t bytes_wanted = 0;
    bool is_running = false;
  };

  static bool is_write(const Command& command) {
    return command.has(kWrite) || command.is<WriteHandler>() ||
           (runs_script(command) && !command.has(kReadonly)) ||
           (command.has(kAdmin) && is_administrative_write(command));
  }
  static bool is_administrative_write(const Command& command);

  void update_context();

  // Returns whether it took a request.
  bool parse();
  void drain();
  void end_burst_if_over();

  // Starts the current request. Returns false, with nothing changed, if it has to wait.
  bool dispatch();
  bool dispatch_control(const Command& command, ControlHandler handler, Words words);
  bool dispatch_read(const Command& command, Words words);
  // Gives a barrier to the unchecked reads that cannot use the lease. They are at or behind
  // queue_[first], whose words begin at words_[first_word].
  void check_reads(size_t first, size_t first_word);
  bool dispatch_write(const Command& command, Words words);
  // Runs one command as a transaction.
  bool dispatch_alone(const Command& command, Words words);
  bool dispatch_exec(const Command& command, Words words);
  std::unique_ptr<Execution> make_execution(const std::shared_ptr<Transaction>& transaction,
                                            bool is_alone);
  void execute(const Command& command, Words words, const std::shared_ptr<Transaction>& transaction,
               bool is_alone);
  // Scripts that arrived together are handed over together, at the end of pump().
  bool dispatch_script(const Command& command, Words words);
  void hand_over_scripts();
  // Queues the command for EXEC.
  bool defer(const Command& command, Words words);
  bool refuse(std::string_view error);
  void close_for(std::string_view why);
  void log_slow(const Queued& queued, Duration took);

  // Whether the reply was written; false: it is not known yet.
  bool answer(Queued& queued, std::optional<Taken>& taken);
  bool answer_read(Queued& read, std::optional<Taken>& taken);
  void prefetch_collections(const Moment& moment);
  bool answer_write(Queued& write);
  bool answer_call(Queued& call);
  bool answer_exec(const Queued& exec);
  // Replies with `error`, or with null if it is empty.
  bool refuse_exec(std::string_view error);
  void append_replies(CommandReplies& replies);

  // pipeline_memory.cc
  bool is_receiving() const;
  Verdict ask_for_request(size_t more);
  // Makes admitted_ at least `bytes`.
  Verdict admit(size_t bytes);
  // Whether to go on reading an incomplete request, which has at least `bytes`.
  bool may_receive(size_t bytes);
  Verdict admit_request(const Command& command, Words words);
  void charge_last(size_t request_bytes);
  // For a WATCH that is about to run. False: its keys do not fit.
  bool park_watch(const Queued& watch);
  bool resume_scripts(Queued& queued);
  // For a read with `reply_bytes` so far. Returns 0, or what its next run should ask for.
  size_t hold_paused_read(size_t reply_bytes);
  // For a read whose reply of `bytes` was refused and undone.
  bool repeat_read_later(size_t bytes);

  // pipeline_bursts.cc
  Burst::Oldest oldest_request() const;
  Burst::Facts burst_facts() const;
  Burst::Request::Kind kind_in_burst(const Command& command) const;
  Burst::Behind writes_behind(size_t first);
  Burst::Failure burst_failure(size_t first_behind);
  // Returns false if the error is still held.
  bool release_held_error();
  bool is_stopped_by_outage() const { return burst_.outage() == Burst::Outage::kStopped; }
  bool holds_error() const { return burst_.outage() == Burst::Outage::kUndecided; }
  // The error for a request that admit_request() has refused.
  std::string_view refusal() const;
  void note_write_refused();
  // Whether it is too early to say that no request follows the current one.
  bool awaits_next_request();
  // Whether the current request may start. It may take a system call.
  Verdict admit_to_burst(const Command& command);

  // pipeline_blocks.cc
  static const Command& multi_command();
  // Starts a MULTI while earlier commands are queued. Returns false for any other command.
  bool open_block_early(const Command& command);
  bool may_pipeline(const Transaction& block);
  // `is_behind`: the queued requests come before it, and may make its values larger.
  bool fits_the_log(const Transaction& block, bool is_behind) const;
  void enqueue_block(const Command& exec, Words words, std::unique_ptr<Execution> execution);
  bool answer_block(const Queued& exec);
  bool answer_refused_block();
  // Replies OK to a MULTI, and QUEUED to the other `requests`.
  void acknowledge_block(size_t requests);

  // pipeline_groups.cc
  bool may_follow(const Command& command, Words words, uint64_t position);
  void share_attempt(const std::shared_ptr<Transaction>& first, bool is_alone);
  void take_shared_replies(Executor& executor);
  bool restart_alone(Queued& queued, Reply& to);
  void answer_followers();

  // Whether a barrier has just passed that the current request can use.
  bool has_passed_barrier() const;
  // The barrier for a read that begins at `position`, and cannot be answered at once.
  uint64_t barrier_for(uint64_t position);

  // pipeline_unconfirmed.cc
  // As dispatch(), but only if the request is a plain write that goes straight to the log.
  bool dispatch_unconfirmed();
  // Its last step. `needs_guard`: nothing else confirms the user's rights.
  bool send_unconfirmed(const Command& command, Words words, bool needs_guard);
  // As answer_write(). It may have to wait for a barrier after all, or send the write again.
  bool answer_unconfirmed(Queued& write);
  // Returns null, and leaves `batch` empty, if the write cannot go straight to the log.
  AnswerWriter encode_write(const Command& command, Words words, Batch& batch);
  // Returns false if it has to wait for more results.
  bool settle_guards();
  bool send_again(Queued& write, Words words);
  bool confirm_cache(const Queued& write, const Status& failure);

  // pipeline_tracking.cc, for a client with a cache.
  // As dispatch(), once the request has passed the TrackingBarrier.
  bool dispatch_tracked();
  // Prepares a read on a Moment of this revision, or a later one. False: it must wait for a turn.
  bool track_read(const Queued& read, uint64_t revision);
  // As dequeue(), and sends the invalidations that are due after that reply.
  void dequeue_tracked();

  // pipeline_shards.cc. All require is_shard_.
  enum class Routed : uint8_t { kHere, kWaits, kRefused };
  Routed route(const Command& command, Words words);
  // Whether a request may join a group. If not, route() decides when its turn comes.
  bool route_follower(std::span<const Deferred> commands);
  bool await_route_fence();
  // Whether it waits for a split. If so, the connection is run again soon.
  bool is_held(SlotRange slots);
  // The same for a queued command. It must precede any reply that may be kNotServedLine.
  bool holds_reply(const Queued& queued);
  bool answer_unserved(const Queued& queued);
  // Replaces the last reply if it is kNotServedLine.
  void redirect_unserved(size_t reply_begin);

  // Whether something follows the request that is being started.
  bool has_more_input() const { return parser_.size() < unparsed_bytes(); }
  bool has_room();
  void enqueue(const Queued& queued, Words words) {
    // Inline, so that the caller's temporary is built in place.
    queue_.emplace() = queued;
    on_enqueued(words);
  }
  void on_enqueued(Words words);
  void dequeue();
  bool must_wait(const Command& command, Words words);
  Words request();
  // Requires: `queued` is at the front.
  Words words_of(const Queued& queued);
  // Valid until the next call, for any connection of this front.
  Words words_at(uint64_t begin, std::span<const Span> spans);
  // Runs `write` on a Reply, and drops what it wrote if the client wants no replies. `write`
  // returns false if it wrote nothing and the reply is still to come.
  bool reply(FunctionRef<bool(Reply&)> write);

  void release(const Queued& queued);
  size_t count_partial_reply() const;

  Front& front_;
  Connection& connection_;
  Client& client_;
  Input& input_;
  ReplyBuffer& output_;

  RequestContext context_;
  bool is_context_stale_ = true;

  const bool is_shard_;
  SlotRange slots_;           // of the request that is being started
  SlotRange follower_slots_;  // of the requests that have joined the queued one
  // A barrier that route() waits for, the end of the input that it covers, and its outcome.
  uint64_t route_fence_ = 0;
  uint64_t route_fence_covers_ = 0;
  bool was_joining_ = false;

  Parser parser_;
  uint64_t parsed_ = 0;  // the stream offset of the request being parsed
  bool held_ = false;    // the parser has a request that waits
  bool expects_long_read_ = false;
  bool is_answer_postponed_ = false;

  bool must_commit_ = false;       // in dispatch_unconfirmed(), where nothing is refused
  size_t open_guards_ = 0;         // queued writes with Guard::kOpen
  uint64_t guarded_revision_ = 0;  // of the user, for all of them

  Burst burst_;
  std::string outage_error_;  // the line that is held back, or that has stopped the burst
  size_t admitted_ = 0;
  size_t charged_ = 0;
  size_t watched_after_ = 0;  // watched_bytes() once the latest WATCH has run
  std::unique_ptr<DeferredScripts> deferred_scripts_;  // of the call at the front

  Fifo<Queued> queue_;
  Fifo<Span> words_;  // of queued commands that need them, in order; counted from their `begin`
  Fifo<SlowLogArguments> arguments_;  // of the other queued commands
  uint64_t number_ = 0;               // of the last command queued
  uint64_t done_ = 0;                 // of the last command answered
  uint64_t prefetched_ = 0;           // of the last command that prefetch_collections() has covered
  // A read waits for writes, a write for reads: the log orders writes, and reads need no order.
  PendingKeys reads_;
  PendingKeys writes_;
  // For WriteCall. It counts all writes since the queue was empty.
  uint64_t list_growth_ = 0;
  bool solo_ = false;                     // the queued command runs alone
  std::unique_ptr<Taken> slow_;           // of the read at the front, if it may take several turns
  std::unique_ptr<Execution> execution_;  // of the EXEC at the front
  std::unique_ptr<BlockedCommand> blocked_;  // the call at the front, if it is one
  std::shared_ptr<Transaction> scripts_;     // the scripts parsed in this turn
  bool scripts_have_barrier_ = false;        // one has passed since all of them arrived
  Fifo<Block> blocks_;                       // the queued blocks, except the one in execution_
  std::weak_ptr<Moment> blocks_moment_;      // the snapshot that the latest blocks share
  size_t blocks_sent_ = 0;
  // The requests of the open block whose OK or QUEUED waits for the replies of the queue.
  size_t unacknowledged_ = 0;
  std::shared_ptr<RequestGroup> group_;  // of the queued request; shared with a pop's reply
  uint64_t ungrouped_until_ = 0;         // the input up to here was in a group that failed
  Instant contended_until_{};            // a group has conflicted shortly before this
  // What is left of this turn's budget: commands to start, and keys to look up for replies.
  size_t budget_ = 0;
  size_t keys_budget_ = 0;
  size_t bytes_budget_ = 0;  // of replies
  bool stalled_ = false;     // see is_stalled()

  std::unique_ptr<TrackingBarrier> tracking_barrier_;  // null: the client has never had a cache
  uint64_t exec_revision_ = 0;                         // of the commit of the last EXEC
};

}  // namespace ram::resp
