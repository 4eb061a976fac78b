// The connections of one event loop, and what they share.
//
// A turn() ends each pass of the loop. It takes what the node has answered, runs the connections
// that have work, hands their requests to the node (node_calls.h), and sends their replies.
// Whatever exists once per process is in ServerState.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "ram/node.h"
#include "resp/push/absent_keys.h"
#include "resp/push/channels.h"
#include "resp/push/completions.h"
#include "resp/push/quorum_check.h"
#include "resp/push/watchers.h"
#include "resp/session/acl_cache.h"
#include "resp/session/closed_client_log.h"
#include "resp/session/connection.h"
#include "resp/session/front_inbox.h"
#include "resp/session/front_memory.h"
#include "resp/session/key_event_cache.h"
#include "resp/session/monitors.h"
#include "resp/session/node_calls.h"
#include "resp/session/options.h"
#include "resp/session/run_queue.h"
#include "resp/session/server_state.h"
#include "resp/session/shard_router.h"
#include "resp/stats/command_stats.h"
#include "resp/stats/front_report.h"

namespace ram::resp {

class DirectReads;
class LoopLink;
class Tracking;

class Front {
 public:
  // `wake` is called from any thread and must cause a turn() soon, on the loop thread. `server`
  // outlives this.
  Front(ServerState& server, std::function<void()> wake);
  // Requires: no connection is left. The results of pending calls are dropped.
  ~Front();
  Front(const Front&) = delete;
  Front& operator=(const Front&) = delete;

  // At the end of each pass of the loop.
  void turn();
  // For a visitor of the loop: a turn that only sends a few replies and messages. It runs no
  // request, and of the wires it calls only those functions that write, and close(). Whatever else
  // is due, it leaves to `wake`.
  void send_results();
  // Call it about once a second.
  void sweep();
  // Closes each connection once its commands are answered. Watchers are told first.
  void stop();

  // ---- the connections of this front; ServerState reaches all others ----

  void add(Connection& connection);
  // Requires: no turn is running.
  void remove(Connection& connection);
  // Null: this front has no such client.
  Connection* find(uint64_t client) const;
  void for_each_connection(FunctionRef<void(Connection&)> each);
  // When the input of the next turn arrived. The loop learns of all of it at once, so the clock is
  // read only for the first connection.
  Instant arrival() {
    if (!arrival_) arrival_ = clock_.now();
    return *arrival_;
  }
  // A time in this turn, which is read anew for every few connections. For the slow log.
  Instant recent_time() {
    constexpr size_t kUsesPerReading = 8;
    if (recent_time_uses_++ % kUsesPerReading == 0) recent_time_ = clock_.now();
    return recent_time_;
  }
  // A client has used the data in this turn, which keeps a follower from falling idle. Probes,
  // metrics and Sentinel's clients do not call this.
  void note_use() { is_used_ = true; }
  // Something happened to `connection`: it is pumped in this turn.
  void mark(Connection& connection) { run_queue_.mark(connection.run_entry()); }
  // Runs `connection` in the next turn, which follows at once.
  void again(Connection& connection) { run_queue_.again(connection.run_entry()); }
  // After a change of rights: closes the clients that listen to what they may no longer read. Each
  // sweep() does so too.
  void recheck_rights();
  // Posts all invalidations that are due to a client of another front. Only for a task of the
  // inbox.
  void flush_redirected(uint64_t target);

  // ---- configuration ----

  // This front's copy of the published configuration.
  const FrontOptions& options() const { return options_; }
  // Changes the configuration of the server: here at once, and on the other fronts before their
  // next request. See ServerState::publish_options.
  void change_options(FunctionRef<void(FrontOptions&)> change);

  // ---- statistics of this front ----

  FrontStats& stats() { return stats_; }
  const FrontStats& stats() const { return stats_; }
  CommandStats& command_stats() { return command_stats_; }
  const CommandStats& command_stats() const { return command_stats_; }
  size_t& blocked_clients() { return blocked_clients_; }
  // The sizes of the connections' buffers are those of the last sweep().
  FrontReport report(FrontReport::Detail detail = FrontReport::Detail::kTotals) const;
  void reset_stats();

  // ---- parts ----

  ServerState& server() const { return server_; }
  Node& node() const { return node_; }
  const Clock& clock() const { return clock_; }
  RunQueue& run_queue() { return run_queue_; }
  NodeCalls& calls() { return calls_; }
  FrontMemory& memory() { return memory_; }
  ClosedClientLog& closed_clients() { return closed_clients_; }
  const std::function<void()>& wake() const { return wake_; }
  ShardRouter& shard_router() { return shard_router_; }
  AclCache& acl() { return acl_; }
  const value::KeyEvents& key_events() const { return key_events_.setting(); }
  void note_misses(std::span<const Looked> looked) { key_events_.note_misses(looked); }
  Channels& channels() { return channels_; }
  Tracking& tracking() { return *tracking_; }
  Watchers& watchers() { return watchers_; }
  Monitors& monitors() { return monitors_; }
  AbsentKeys& absent_keys() { return absent_keys_; }
  bool is_cut_off() const { return quorum_.is_cut_off(); }
  const std::shared_ptr<LoopLink>& loop_link() const { return loop_link_; }
  // A buffer for the words of the current request. All connections share it, because only one
  // request is current at a time.
  std::vector<std::string_view>& scratch() { return scratch_; }

 private:
  // Counts of this front, for the statistics that the server keeps for each second.
  struct IntervalCounts {
    CommandCounts commands;
    uint64_t refused_writes = 0;
  };

  struct BufferSizes {
    uint64_t total = 0;
    uint64_t input_max = 0;
    uint64_t output_max = 0;
  };

  void adopt_options();
  bool redirect(uint64_t client, std::optional<std::string> key);
  void post_redirected();
  void count_redirect_source(uint64_t client, int by);
  void limit_tracking();
  void count_tracking();
  void begin_turn();
  void end_turn();
  void collect();
  void deliver(bool has_rest);
  void follow_shard();
  void publish_misses();
  void sample_rate(Instant now);
  void record_interval(Duration length);
  IntervalCounts take_interval();

  ServerState& server_;
  Node& node_;
  const Clock& clock_;
  FrontOptions options_;
  const std::function<void()> wake_;
  FrontInbox inbox_;
  std::map<uint64_t, Connection*> connections_;
  bool in_turn_ = false;
  bool is_used_ = false;
  std::optional<Instant> arrival_;

  RunQueue run_queue_;
  NodeCalls calls_;
  Instant recent_time_;
  size_t recent_time_uses_ = 0;  // in this turn
  Completed completed_;  // kept for its memory, and for messages that wait for the next turn
  const std::shared_ptr<LoopLink> loop_link_;
  ShardRouter shard_router_{node_, clock_, options_};
  AclCache acl_;
  KeyEventCache key_events_;
  std::vector<std::string_view> scratch_;
  const std::unique_ptr<DirectReads> direct_reads_;

  Channels channels_;
  Watchers watchers_;
  const std::unique_ptr<Tracking> tracking_;
  SharedTotal::Part tracked_keys_;
  SharedTotal::Part tracked_bytes_;
  // This turn's invalidations for clients of other fronts. No key: all keys.
  std::vector<std::pair<uint64_t, std::optional<std::string>>> redirected_;
  AbsentKeys absent_keys_;
  Monitors monitors_{*this, server_.monitor_count()};
  QuorumCheck quorum_;
  FrontMemory memory_;
  ClosedClientLog closed_clients_;

  size_t blocked_clients_ = 0;
  BufferSizes buffers_;
  FrontStats stats_;
  CommandStats command_stats_;
  IntervalCounts counted_;  // the totals at the last take_interval()
  struct Sample {
    Instant at;
    uint64_t commands = 0;
    uint64_t input_bytes = 0;
    uint64_t output_bytes = 0;
  } last_sample_;
  SharedTotal::Part command_rate_;
};

}  // namespace ram::resp
