// What the Redis server has once per process, however many fronts (front.h) serve its clients.
//
// A front never touches another front or its connections. It posts a task, which the other front
// runs at the start of its next turn, before it parses any request. So a client that has seen the
// reply to CONFIG SET finds the new setting on every front.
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
#include "resp/session/front_inbox.h"
#include "resp/session/memory_figures.h"
#include "resp/session/options.h"
#include "resp/session/shared_total.h"
#include "resp/stats/acl_log.h"
#include "resp/stats/slow_log.h"

namespace ram::resp {

class Connection;
class ScriptRunner;

class ServerState {
 public:
  // Sums over all fronts. The limits in FrontOptions apply to these.
  struct Totals {
    SharedTotal unread_bytes;
    SharedTotal waiting_commands;
    SharedTotal writing_bytes;
    SharedTotal commands_per_second;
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
  SlowLog& slow_log() { return slow_log_; }
  AclLog& acl_log() { return acl_log_; }
  Totals& totals() { return totals_; }

  // ---- configuration ----

  // A published configuration never changes. Shared: a reader may hold it past the next one.
  std::shared_ptr<const FrontOptions> options() const;
  // Publishes a copy with `change` applied. `change` runs under a lock, and must not call this
  // class. Front::change_options also makes the fronts adopt the copy.
  void publish_options(FunctionRef<void(FrontOptions&)> change);
  // ProgramOptions::all(); empty if there is no program.
  std::vector<std::pair<std::string, std::string>> program_options() const;

  // ---- fronts and clients ----

  void add_front(FrontInbox& front);
  // Drops the tasks that the front has not run.
  void remove_front(FrontInbox& front);
  size_t front_count() const { return front_count_.load(std::memory_order_relaxed); }
  // The oldest front does the periodic work of the process.
  bool is_oldest(const FrontInbox& front) const;

  uint64_t next_client_id() { return next_client_id_++; }
  void add_client(uint64_t id, FrontInbox& front);
  void remove_client(uint64_t id);
  bool has_client(uint64_t id) const;
  size_t client_count() const;

  // Runs `task` on the thread of client `id`, unless the client disconnects first. Returns false if
  // there is no such client.
  bool post_to_client(uint64_t id, std::function<void(Front&, Connection&)> task);
  // Runs `task` on the thread of each front but `self`.
  void post_to_other_fronts(const Front* self, const FrontInbox::Task& task);
  // Runs `ask` on the thread of each front but `self`. Then calls `done` with the answers, once and
  // from any thread; at once if there is no other front. A front that stops gives no answer.
  template <class Answer>
  void ask_other_fronts(const Front* self, std::function<Answer(Front&)> ask,
                        std::function<void(std::vector<Answer>)> done);

  // ---- the node ----

  // Whether clients may be answered: not while the cluster is being bootstrapped from a dump.
  bool serves() const {
    return is_bootstrapped_.load(std::memory_order_relaxed) || look_up_serves();
  }
  // `status` as clients should see it.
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

  Node& node_;
  const Clock& clock_;
  Log& log_;
  const std::shared_ptr<access::Users> users_;
  const bool bootstraps_from_dump_;
  const uint64_t resident_at_start_;
  mutable std::atomic<bool> is_bootstrapped_ = false;  // serves() will always be true
  const std::shared_ptr<MemoryFigures> memory_;
  SlowLog slow_log_;
  AclLog acl_log_;
  Totals totals_;
  std::atomic<uint64_t> next_client_id_;
  std::atomic<size_t> front_count_ = 0;

  mutable std::mutex mutex_;  // for the next four
  std::shared_ptr<const FrontOptions> options_;
  std::vector<FrontInbox*> fronts_;
  std::map<uint64_t, FrontInbox*> clients_;
  std::weak_ptr<const uint64_t> dump_;

  const std::unique_ptr<ScriptRunner> scripts_;  // last, because its threads use the rest
};

template <class Answer>
void ServerState::ask_other_fronts(const Front* self, std::function<Answer(Front&)> ask,
                                   std::function<void(std::vector<Answer>)> done) {
  // Shared by the tasks, and complete when the last of them has run or was dropped.
  struct Answers {
    ~Answers() { done(std::move(all)); }
    std::function<void(std::vector<Answer>)> done;
    std::mutex mutex;
    std::vector<Answer> all;
  };
  const auto answers = std::make_shared<Answers>();
  answers->done = std::move(done);
  post_to_other_fronts(self, [answers, ask = std::move(ask)](Front& front) {
    Answer answer = ask(front);
    const std::lock_guard lock(answers->mutex);
    answers->all.push_back(std::move(answer));
  });
}

}  // namespace ram::resp
