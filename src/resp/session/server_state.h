// The state of the Redis server that all its fronts (front.h) share. A process has one.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/log.h"
#include "ram/node.h"
#include "resp/push/master_names.h"
#include "resp/push/topic_counts.h"
#include "resp/session/client_memory.h"
#include "resp/session/front_group.h"
#include "resp/session/memory_figures.h"
#include "resp/session/options.h"
#include "resp/session/shard_view.h"
#include "resp/session/shared_total.h"
#include "resp/stats/acl_log.h"
#include "resp/stats/import_status.h"
#include "resp/stats/rate_history.h"
#include "resp/stats/refused_write_log.h"
#include "resp/stats/slow_log.h"

namespace ram::resp {

class Redirect;
class ScriptRunner;

class ServerState {
 public:
  // Sums over all fronts. The limits in FrontOptions apply to these.
  struct Totals {
    // These three are as in ClientBudget::Reading, but the first leaves out the grants.
    SharedTotal buffered_bytes;
    SharedTotal lent_bytes;
    SharedTotal socket_bytes;
    SharedTotal parked_bytes;  // as in FrontMemory::Count
    SharedTotal waiting_commands;
    SharedTotal writing_bytes;
    SharedTotal commands_per_second;
    SharedTotal tracked_keys;
    SharedTotal tracked_bytes;
  };
  // The right to run the node's one dump, for as long as a copy exists. It holds the client's id.
  using DumpPermit = std::shared_ptr<const uint64_t>;

  // `node`, `clock` and `log` outlive this.
  ServerState(Node& node, const Clock& clock, Log& log, FrontOptions options);
  // Waits for running scripts. Requires: no front is left.
  ~ServerState();
  ServerState(const ServerState&) = delete;
  ServerState& operator=(const ServerState&) = delete;

  Node& node() const { return node_; }
  const Clock& clock() const { return clock_; }
  Log& log() const { return log_; }
  const std::shared_ptr<access::Users>& users() const { return users_; }
  ScriptRunner& scripts() { return *scripts_; }
  // Shared: the server may use it after it has stopped.
  const std::shared_ptr<Redirect>& redirect() const { return redirect_; }
  SlowLog& slow_log() { return slow_log_; }
  AclLog& acl_log() { return acl_log_; }
  RateHistory& rate_history() { return rate_history_; }
  RefusedWriteLog& refused_write_log() { return refused_write_log_; }
  Totals& totals() { return totals_; }
  ClientMemory& client_memory() { return client_memory_; }
  TopicCounts& topic_counts() { return topic_counts_; }
  MasterNames& master_names() { return master_names_; }
  std::atomic<size_t>& monitor_count() { return monitor_count_; }
  std::atomic<size_t>& watch_bytes() { return watch_bytes_; }

  // ---- configuration ----

  // A published configuration never changes. Shared: a reader may hold it past the next one.
  std::shared_ptr<const FrontOptions> options() const;
  // Publishes a copy with `change` applied. `change` runs under a lock, and must not call this
  // class. Front::change_options also makes the fronts adopt the copy.
  void publish_options(FunctionRef<void(FrontOptions&)> change);
  // ProgramOptions::all(); empty if there is no program.
  std::vector<std::pair<std::string, std::string>> program_options() const;

  // ---- fronts and clients ----

  const std::shared_ptr<FrontGroup>& fronts() const { return fronts_; }
  size_t front_count() const { return fronts_->size(); }

  uint64_t next_client_id() { return next_client_id_++; }
  void add_client(uint64_t id, FrontInbox& front);
  void remove_client(uint64_t id);
  bool has_client(uint64_t id) const;
  size_t client_count() const;
  // A connection has been refused, because of the limit `clients_max`.
  void on_client_refused(size_t clients_max);

  // Calls `post` under a lock with the inbox of the front that has client `id`, if any has.
  void with_inbox_of(uint64_t id, FunctionRef<void(FrontInbox&)> post);

  // ---- the node ----

  // Whether clients may be answered: not while the cluster is being bootstrapped from a dump.
  bool serves() const {
    return is_bootstrapped_.load(std::memory_order_relaxed) || look_up_serves();
  }
  ShardView shard_view() const { return {node_.moment(), options()->shard}; }
  // Adds the server's own health reasons to `status`. Unless serves(), the result's health is down.
  NodeStatus as_served(NodeStatus status) const;
  // Null: another client is running a dump.
  DumpPermit permit_dump(uint64_t client);
  const std::shared_ptr<MemoryFigures>& memory() const { return memory_; }
  // The resident size of the process when the server started, with hardly any data.
  uint64_t resident_at_start() const { return resident_at_start_; }

  // About once a second.
  void sweep(Instant now);

 private:
  bool look_up_serves() const;
  void add_client_reason(size_t clients_max, NodeStatus& status) const;

  Totals totals_;
  Node& node_;
  const Clock& clock_;
  Log& log_;
  ClientMemory client_memory_{clock_};
  const std::shared_ptr<access::Users> users_;
  const bool bootstraps_from_dump_;
  const uint64_t resident_at_start_;
  mutable std::atomic<bool> is_bootstrapped_ = false;  // serves() will always be true
  mutable std::atomic<uint64_t> new_at_ = 0;  // a revision at which nothing was written yet
  std::atomic<size_t> monitor_count_ = 0;
  const std::shared_ptr<MemoryFigures> memory_;
  const std::shared_ptr<FrontGroup> fronts_ = std::make_shared<FrontGroup>();
  const std::shared_ptr<Redirect> redirect_;
  SlowLog slow_log_;
  AclLog acl_log_;
  RateHistory rate_history_;
  RefusedWriteLog refused_write_log_;
  ImportLog import_log_;
  TopicCounts topic_counts_;
  MasterNames master_names_;
  std::atomic<size_t> watch_bytes_ = 0;
  std::atomic<uint64_t> next_client_id_;

  mutable std::mutex mutex_;  // for the next five
  std::shared_ptr<const FrontOptions> options_;
  std::map<uint64_t, FrontInbox*> clients_;
  std::weak_ptr<const uint64_t> dump_;
  Instant refusal_noted_until_ = Instant::min();
  size_t refused_at_limit_ = 0;

  const std::unique_ptr<ScriptRunner> scripts_;  // last, because its threads use the rest
};

}  // namespace ram::resp
