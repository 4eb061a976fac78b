// Where the connections of one loop meet the node.
//
// Everything the connections ask for in one pass of the loop is gathered and handed over at its
// end, turn(): one commit for all writes, one fence for all reads. The fence is asked for after the
// reads were parsed, so each is linearizable; reads parsed later wait for a later one.
//
// The connections' unread replies are bounded, each and all together. Who wants more than it reads
// is first only made to wait, which harms nobody: it has something to read. If that does not do,
// connections are closed, those that read nothing before those that do, and the largest first.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "ram/node.h"
#include "resp/push/absent_keys.h"
#include "resp/push/channels.h"
#include "resp/push/completions.h"
#include "resp/push/fifo.h"
#include "resp/push/quorum_check.h"
#include "resp/push/watchers.h"
#include "resp/registry/command.h"
#include "resp/session/acl_cache.h"
#include "resp/session/connection.h"
#include "resp/session/options.h"
#include "resp/session/output_limit.h"
#include "resp/stats/acl_log.h"
#include "resp/stats/command_stats.h"
#include "resp/stats/rate_history.h"
#include "resp/stats/slow_log.h"
#include "value/key_events.h"

namespace ram::resp {

class LoopLink;
class ScriptRunner;
class Tracking;

// What INFO counts.
struct FrontStats {
  Lookups lookups;
  uint64_t connections_received = 0;
  uint64_t connections_rejected = 0;
  uint64_t connections_evicted = 0;  // for what they left unread
  uint64_t subscribers_closed = 0;   // for messages that they left unsent
  uint64_t commands_processed = 0;
  uint64_t errors_replied = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t commands_per_second = 0;  // of late
  // By their first word. Scripts may have any: beyond some, they are not told apart.
  std::map<std::string, uint64_t, std::less<>> errors;

  // `line`: "ERR no such key".
  void count_error(std::string_view line);
};

class Front {
 public:
  // `wake` is called from any thread and must cause a turn() soon, on the loop thread. Node, clock
  // and log outlive this.
  Front(Node& node, const Clock& clock, Log& log, FrontOptions options, std::function<void()> wake);
  // Requires: no connection left. Calls under way end without anyone to tell.
  ~Front();
  Front(const Front&) = delete;
  Front& operator=(const Front&) = delete;

  // At the end of each pass of the loop.
  void turn();
  // Each second or so.
  void sweep();
  // Has all connections close when their commands are answered. Watchers are told first.
  void stop();

  // Something happened to `connection`: it is pumped in this turn.
  void mark(Connection& connection);
  // Another turn is to follow at once.
  void again(Connection& connection);

  // Somebody's rights have changed: who listens to what it may not hear any more is closed. Each
  // sweep() does so, too.
  void look_at_listeners();

  // Whether clients may be answered: not while the cluster is being founded from a dump.
  bool serves() const;
  // What `status` is for them.
  NodeStatus as_served(NodeStatus status) const;

  Node& node() { return node_; }
  const Clock& clock() const { return clock_; }
  const FrontOptions& options() const { return options_; }
  FrontOptions& options() { return options_; }  // CONFIG SET changes them
  FrontStats& stats() { return stats_; }
  const FrontStats& stats() const { return stats_; }
  CommandStats& command_stats() { return command_stats_; }
  const CommandStats& command_stats() const { return command_stats_; }
  const RateHistory& rate_history() const { return rate_history_; }
  SlowLog& slow_log() { return slow_log_; }
  // All that this counted so far is forgotten: CONFIG RESETSTAT.
  void reset_stats();
  Guard& guard() { return guard_; }
  Denials& denials() { return denials_; }
  Channels& channels() { return *channels_; }
  const Channels& channels() const { return *channels_; }
  Tracking& tracking() { return *tracking_; }
  const Tracking& tracking() const { return *tracking_; }
  Watchers& watchers() { return *watchers_; }
  bool is_cut_off() const { return quorum_.is_cut_off(); }
  const std::shared_ptr<LoopLink>& loop_link() const { return loop_link_; }
  ScriptRunner& scripts() { return *scripts_; }
  // That the cluster wants told, as this node knows.
  const value::KeyEvents& key_events() const {
    if (!key_events_ || key_events_as_of_ != guard_.revision()) look_up_key_events();
    return *key_events_;
  }
  // Of these, those that were not there are told to who subscribes here, when the replies are
  // written: reads leave no trace in the log.
  void miss(std::span<const Looked> looked);
  Instant started_at() const { return started_at_; }
  const std::map<uint64_t, Connection*>& connections() const { return connections_; }
  uint64_t next_client_id() { return ++last_client_id_; }
  // CONFIG SET of what is accepted without effect; CONFIG GET shows it.
  std::map<std::string, std::string, std::less<>>& settings() { return settings_; }
  size_t waiting_commands() const { return waiting_; }
  // Replies of all connections, made and not taken by the kernel, as last looked at.
  size_t unread_bytes() const { return unread_bytes_ + channels_->unread_bytes(); }
  // The most that the node's data took at any sweep().
  uint64_t memory_peak_bytes() const { return *memory_peak_; }
  // What the process had in memory when this began: itself, and hardly any data.
  uint64_t resident_at_start() const { return resident_at_start_; }

 private:
  friend class ClientCall;
  friend class Connection;
  friend class Execution;

  // A write or a call that the node works on.
  struct Call {
    Connection* connection = nullptr;  // null: gone meanwhile
    bool done = false;
    size_t bytes = 0;
    Result<BatchResult> result{BatchResult()};  // of a write, when done
    size_t result_bytes = 0;
    AnswerFunction answer;  // of a call, when done
  };
  struct Fence {
    bool done = false;
    Status status;
    size_t uses = 0;  // reads that still point here
    std::vector<Connection*> waiting;
  };

  // ---- for connections ----

  void add(Connection& connection);
  void remove(Connection& connection);
  Connection* find(uint64_t client) const;
  bool is_crowded() const { return unread_bytes() > options_.all_unread_bytes_max / 4; }
  // What one connection may leave unread for now, and in a crowd.
  size_t output_bytes_max() const;
  size_t output_bytes_least() const;
  // Whether one more command may wait; else `connection` is pumped when there is room.
  bool admit(Connection& connection);
  uint32_t commit(Connection& connection, Batch batch, size_t bytes);
  uint32_t begin_call(Connection& connection);
  // For the keys of a connection, which is closed when they are lost.
  Result<Owner> owner(uint64_t client);
  Finish finish_of(uint32_t call) { return Finish(completions_.get(), call); }
  Call& call(uint32_t index) { return calls_[index]; }
  void release_call(uint32_t index);
  // Releases it now, or when the node has answered.
  void abandon_call(uint32_t index);
  // The fence that reads parsed now wait for.
  uint64_t join_fence(Connection& connection);
  // Null: not done yet. A later fence that succeeded does as well.
  const Status* fence_status(uint64_t number) const;
  void leave_fence(uint64_t number);
  // The words of the request at hand; one for all, as only one is at hand at a time.
  std::vector<std::string_view>& scratch() { return scratch_; }

  void look_up_key_events() const;
  void tell_misses();
  void collect();
  void pump_marked();
  void hand_over();
  bool too_much_unread() const { return unread_bytes() > options_.all_unread_bytes_max; }
  void weigh(Connection& connection);
  void weigh_all();
  void evict();
  void log_evictions();
  bool has_room() const;
  uint32_t new_call(Connection& connection);
  void forget_fences();

  Node& node_;
  const Clock& clock_;
  Log& log_;
  FrontOptions options_;
  Guard guard_;
  Denials denials_;
  const std::function<void()> wake_;
  const Instant started_at_;
  const uint64_t resident_at_start_;
  mutable bool settled_ = false;  // serves() will always be true
  FrontStats stats_;
  CommandStats command_stats_;
  RateHistory rate_history_;
  SlowLog slow_log_;
  uint64_t commands_at_sweep_ = 0;
  Instant sweep_at_;
  std::map<std::string, std::string, std::less<>> settings_;
  uint64_t last_client_id_ = options_.first_client_id - 1;
  std::map<uint64_t, Connection*> connections_;

  const std::shared_ptr<LoopLink> loop_link_;
  const std::unique_ptr<ScriptRunner> scripts_;
  std::shared_ptr<Completions> completions_;
  std::unique_ptr<Channels> channels_;
  std::unique_ptr<Watchers> watchers_;
  std::unique_ptr<Tracking> tracking_;
  AbsentKeys absent_keys_{node_, wake_};
  QuorumCheck quorum_{node_};
  SlowClientLog slow_clients_;
  mutable std::optional<value::KeyEvents> key_events_;
  mutable uint64_t key_events_as_of_ = 0;  // this revision of the guard's
  std::vector<Looked> missed_;             // in this turn
  Completed completed_;                    // kept for its memory

  std::vector<Call> calls_;
  std::vector<uint32_t> free_calls_;
  std::vector<Node::Call> commits_;  // of this turn
  size_t waiting_ = 0;               // commands queued, on all connections
  size_t writing_bytes_ = 0;

  size_t unread_bytes_ = 0;  // the sum of all Connection::weight_
  uint64_t evictions_logged_ = 0;
  // Written by the node's thread alone. Shared: the node may answer when this is gone.
  const std::shared_ptr<std::atomic<uint64_t>> memory_peak_ =
      std::make_shared<std::atomic<uint64_t>>(0);
  std::string last_evicted_;  // who, and how much

  Fifo<Fence> fences_;
  uint64_t first_fence_ = 1;           // number of fences_.front()
  uint64_t fences_ok_ = 0;             // the largest number that ended well
  bool fence_wanted_ = false;          // the last of fences_ is still to be asked for
  Reads fence_reads_ = Reads::kLocal;  // of the last of fences_

  std::vector<Connection*> marked_;
  std::vector<Connection*> pumping_;  // kept for its memory
  std::vector<Connection*> for_room_;
  std::vector<Connection*> next_turn_;
  bool in_turn_ = false;
  std::vector<std::string_view> scratch_;
};

}  // namespace ram::resp
