#include "resp/session/execution.h"

#include <algorithm>
#include <utility>

#include "api/server_port.h"
#include "resp/exec/script_runner.h"
#include "resp/push/tracking.h"
#include "resp/session/client_call.h"
#include "resp/session/client_line.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// Each worker keeps its Lua heap for the next script, which no grant pays for.
constexpr size_t kPoolPerKeptHeap = 16;

bool reads_a_range(const Transaction& transaction) {
  return std::ranges::any_of(transaction.commands, [](const Deferred& one) {
    return one.command().has(kReadonly) && one.command().needs(one.words()).key_prefix;
  });
}

// Passes what a job has read or was denied on to INFO, ACL LOG, notifications and tracking.
// Requires: `client` is still connected to `front`.
void note_script_job(const ScriptJob::Replies& replies, Front& front, uint64_t client,
                     bool is_tracked) {
  front.stats().lookups += replies.lookups;
  front.note_misses(replies.looked);
  if (!replies.monitor_lines.empty() && !replies.is_refused) {
    front.monitors().note_lines({replies.monitor_lines.data(), replies.monitor_lines.size()});
  }
  for (const uint64_t revision : replies.revisions) {
    if (const auto& tracked = front.find(client)->client().tracked) tracked->wrote(revision);
  }
  if (is_tracked) front.tracking().follow(*front.find(client), replies.looked);
  if (replies.denied.empty()) return;
  Connection& connection = *front.find(client);
  const Instant now = front.clock().now();
  front.server().acl_log().add({.reason = replies.denied,
                                .context = "lua",
                                .object = replies.denied_object,
                                .user = connection.login().claimed().name,
                                .client = client_line(connection, now),
                                .at = now});
}

}  // namespace

Execution::Execution(Front& front, Connection& connection, const RequestContext& context,
                     const std::shared_ptr<Transaction>& transaction, Options options)
    : front_(front),
      connection_(connection),
      context_(context),
      options_(std::move(options)),
      tracks_rows_(options_.is_tracked && reads_a_range(*transaction)),
      executor_(*this, context,
                {.tracks_rows = tracks_rows_,
                 .has_passed_barrier = options_.has_passed_barrier,
                 .patience = front.options().patience()},
                transaction) {
  // Spares a first try that would fail on the stamps of absent keys.
  if (!transaction->watches.empty()) renew_watches(*transaction);
}

void Execution::start() {
  if (options_.is_tracked) track_reads();
  executor_.start();
}

bool Execution::start_pipelined(uint64_t& list_growth, std::weak_ptr<Moment>& moment) {
  if (options_.is_tracked) track_reads();
  return executor_.start_pipelined(list_growth, moment);
}

void Execution::track_reads() {
  for (const Deferred& one : executor_.transaction().commands) {
    if (!one.command().has(kReadonly)) continue;
    front_.tracking().note(connection_, one.command(), one.words(), one.table());
  }
}

Execution::~Execution() {
  release();
}

Batch Execution::new_batch() {
  return std::move(front_.calls().spare_batch());  // it is empty, and stays so
}

void Execution::commit(Batch&& batch, size_t bytes) {
  call_ = connection_.commit(batch, bytes);
  front_.calls().spare_batch() = std::move(batch);
  front_.calls().stop_gathering();  // a delay would make conflicts more likely
}

Result<BatchResult>* Execution::commit_result() {
  if (!front_.calls().is_done(call_.value())) return nullptr;
  Result<BatchResult>& result = front_.calls().result(*call_);
  if (result.ok()) revision_ = result->revision;
  return &result;
}

void Execution::fence() {
  fence_ = front_.calls().join_fence(connection_.caller(), connection_.client().reads);
}

const Status* Execution::fence_result() {
  return front_.calls().fence_status(fence_);
}

void Execution::hand_to_worker(std::shared_ptr<const Transaction> transaction, bool is_row) {
  call_ = front_.calls().begin_call(connection_.caller());
  from_worker_ = std::make_unique<ScriptJob::Replies>();
  submit_job(front_, connection_, context_,
             {.transaction = std::move(transaction),
              .call = *call_,
              .is_tracked = options_.is_tracked,
              // The other requests of a row may have arrived later.
              .has_passed_barrier = options_.has_passed_barrier && !is_row,
              .owner = options_.owner,
              .is_row = is_row,
              .replies = from_worker_.get()});
}

ScriptJob::Replies* Execution::worker_result() {
  if (!front_.calls().is_done(call_.value())) return nullptr;
  std::string unused;
  Reply reply(unused, context_.version);
  front_.calls().answer(*call_, reply);
  return from_worker_.get();
}

void Execution::release() {
  if (call_) front_.calls().release(*call_);
  if (fence_ != 0) front_.calls().leave_fence(fence_);
  call_.reset();
  fence_ = 0;
}

RunMemory Execution::run_memory() {
  return {connection_.grant().get(), connection_.held_bytes(), /*earlier=*/0};
}

Verdict Execution::ask_memory(size_t bytes) {
  return connection_.ask_for_run(bytes);
}

std::string Execution::lost_rights(const Transaction& transaction) {
  return connection_.login().lost_rights(transaction);
}

bool Execution::run_control(const Deferred& command, std::string& reply) {
  Reply to(reply, connection_.client().version);
  if (!call_) {
    ClientCall control(front_, connection_, command.words(), /*in_transaction=*/true);
    control.has_passed_barrier = options_.has_passed_barrier;
    std::get<ControlHandler>(command.command().handler)(control, to);
    call_ = control.deferred();
    if (!call_) return true;
  }
  if (!front_.calls().is_done(*call_)) return false;
  front_.calls().answer(*call_, to);
  release();
  return true;
}

void Execution::yield() {
  connection_.keep_unmeasured_grant();
  front_.again(connection_);
}

void Execution::note_reads(const Lookups& lookups, std::span<const Looked> looked) {
  front_.stats().lookups += lookups;
  if (looked.empty()) return;
  front_.note_misses(looked);
  if (tracks_rows_) front_.tracking().follow(connection_, looked);
}

bool Execution::renew_watches(Transaction& transaction) {
  const Moment now = front_.node().moment();  // first, so that the history covers it
  return transaction.renew(now, connection_.client().absent_keys->catch_up());
}

bool Execution::is_sure_to_conflict(const Transaction& transaction) {
  // A commit may also find that a slot has moved, or that the owner is lost. For a client with a
  // cache, it also orders the reply among the invalidations.
  if (!front_.options().shard.empty() || connection_.owner() != nullptr ||
      connection_.client().has_cache) {
    return false;
  }
  const Node& node = front_.node();
  const Moment now = node.moment();
  if (!has_data(now) || !transaction.has_conflict(now)) return false;
  // A generous bound of the growth: short elements have an overhead, and a key may get a large
  // value.
  constexpr size_t kGrowthPerByte = 64;
  constexpr size_t kGrowthPerCommand = size_t{16} << 10U;
  if (write_room(node, now) <=
      kGrowthPerByte * transaction.bytes + kGrowthPerCommand * transaction.commands.size()) {
    return false;
  }
  // An applied change is committed. The read lease shows only that the node has a quorum, without
  // which the client must get an error. So pending writes of the keys do not matter.
  const Reads reads = context_.reads == Reads::kStale ? Reads::kLocal : context_.reads;
  const std::span<const std::string_view> no_keys;
  return node.may_read(transaction.table, no_keys, {.reads = reads, .timeout = std::nullopt});
}

void submit_job(Front& front, Connection& connection, const RequestContext& context,
                JobRequest request) {
  const Instant now = front.clock().now();
  ScriptJob job{.transaction = std::move(request.transaction),
                .is_row = request.is_row,
                .context = {context},
                .owner = std::move(request.owner),
                .asked = now,
                .deadline = now + front.options().patience()};
  job.has_passed_barrier = request.has_passed_barrier;
  const TrackingState* const tracked = connection.client().tracked.get();
  job.context.needs_own_revision = tracked != nullptr && tracked->no_loop;
  job.context.script_timeout = front.options().script_timeout;
  job.context.asks_for_looks = request.is_tracked || context.events.have_misses();
  job.context.is_monitored = front.monitors().are_on();
  job.context.memory_limit = front.server().memory()->cluster_limit();
  job.context.user = connection.login().claimed().user;
  job.context.loop = front.loop_link();
  job.context.client = connection.client().id;
  job.context.grant = connection.grant();
  job.context.held_bytes = connection.held_bytes();
  job.context.kept_heap_bytes_max = front.memory().pool() / kPoolPerKeptHeap;
  connection.begin_job();
  job.done = [completions = front.calls().completions().get(), &front, call = request.call,
              &connection, transaction = job.transaction, is_shard = context.is_shard,
              is_tracked = request.is_tracked, into = request.replies](ScriptJob::Replies done) {
    // This runs on the front's thread, and only if the caller still waits.
    auto answer = [&front, &connection, transaction, is_shard, is_tracked, into,
                   replies = std::move(done)](Reply& reply) mutable {
      connection.end_job();
      note_script_job(replies, front, connection.client().id, is_tracked);
      if (into != nullptr) {
        *into = std::move(replies);
        return;
      }
      size_t count = transaction->commands.size();
      if (replies.bytes_wanted > 0) [[unlikely]] {
        count = replies.each.size();
        connection.pipeline().defer_scripts(transaction, count, replies.bytes_wanted);
      }
      if (!replies.is_refused)
        connection.pipeline().note_script_replies(*transaction, replies.each);
      for (size_t i = 0; i < count; ++i) {
        const size_t begin = reply.output().size();
        if (replies.is_refused) {
          reply.error(replies.refusal);
        } else if (is_shard) {
          front.shard_router().write_reply(transaction->commands[i], replies.each[i], reply);
        } else {
          reply.raw(replies.each[i]);
        }
        if (reply.output()[begin] == '-') connection.pipeline().review_error(begin);
      }
      replies.each = {};
    };
    completions->push_without_waking(call, std::move(answer));
  };
  job.done_is_brief = true;
  front.server().scripts().run(std::move(job));
}

}  // namespace ram::resp
