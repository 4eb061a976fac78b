#include "ram/node.h"

#include <mutex>
#include <thread>
#include <utility>

#include "api/batch_access.h"
#include "api/call_waiter.h"
#include "api/node_inside.h"
#include "api/server_port.h"
#include "api/table_access.h"
#include "base/limits.h"
#include "base/thread_exit.h"
#include "options/field_names.h"
#include "value/answer.h"
#include "value/operation.h"

namespace ram {
namespace {

using node::AdminKind;
using node::NodeCore;
using node::Runtime;

Result<BatchResult> result_of(const Status& status, const value::Reply* reply,
                              const BatchAccess::Expected& expected) {
  if (!status.ok()) return status;
  return BatchAccess::result_of(*reply, expected);
}

// `Inside` is Node::Inside.
template <class Inside>
node::WriteDone write_done(const Inside& inside, BatchAccess::Expected expected,
                           Callback<Result<BatchResult>> callback) {
  return [&inside, expected = std::move(expected), callback = std::move(callback)](
             const Status& status, const value::Reply* reply) {
    if (!status.ok()) return callback(inside.worded(status));
    callback(result_of(status, reply, expected));
  };
}

template <class Inside>
bool is_in_callback(const Inside& inside) {
  return !inside.runtime->may_stop_here() || Inside::listened_here == &inside;
}

// Two cache lines, with its counter.
struct alignas(128) NodeShare {
  std::shared_ptr<const void> whole;
};

size_t number_of_this_thread() {
  static std::atomic<size_t> threads{0};
  thread_local const size_t number = threads++;
  return number;
}

// Frees the data of a destroyed node. A Moment that is still alive may refer to the node, which is
// then kept until the destruction of a later one.
void free_or_keep(std::shared_ptr<Runtime> runtime) {
  struct Kept {
    std::mutex mutex;
    std::vector<std::shared_ptr<Runtime>> runtimes;
  };
  static auto* const kept = new Kept;  // never destroyed: a Node may be a global
  // The readers of other nodes count too, but most of them end within microseconds.
  for (int waited_ms = 0; waited_ms < 100; ++waited_ms) {
    if (runtime->free_data()) {
      runtime = nullptr;
      break;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));  // tidy: sleep: readers tell nobody
  }
  const std::lock_guard lock(kept->mutex);
  std::erase_if(kept->runtimes, [](const auto& earlier) { return earlier->free_data(); });
  if (runtime != nullptr) kept->runtimes.push_back(std::move(runtime));
}

}  // namespace

// ---- Inside ----

Status Node::Inside::is_here() const {
  if (!home.is_elsewhere()) return {};
  if (home.is_abandoned()) return Status::unavailable("the node has stopped; not applied");
  return Status::unavailable(
      "this process forked after the node had started, and the node lives in the parent; not "
      "applied; start nodes after fork() or daemon()");
}

Status Node::Inside::may_block() const {
  if (Status here = is_here(); !here.ok()) return here;
  if (!runtime->on_own_thread()) return {};
  return Status::invalid(
      "a blocking call from a callback, which would wait for itself; use the callback form, also "
      "for reads, because they wait whenever this node holds no read lease");
}

Result<BatchResult> Node::Inside::commit(Batch batch, Instant deadline) {
  const BatchAccess::Expected expected = BatchAccess::expected_of(batch, runtime->audience());
  const bool allow_oom = BatchAccess::allows_oom(batch);
  owners::Writers writers = std::move(BatchAccess::writers_of(batch));
  auto flushed_by = std::move(BatchAccess::flushed_by(batch));
  Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(batch));
  if (!transaction.ok()) return transaction.status();
  CallWaiter<Result<BatchResult>> waiter;
  runtime->submit({std::move(*transaction),
                   deadline,
                   [&waiter, &expected](const Status& status, const value::Reply* reply) {
                     waiter.set(result_of(status, reply, expected));
                   },
                   allow_oom,
                   std::move(writers),
                   {},
                   std::move(flushed_by)});
  return worded(waiter.wait());
}

void Node::Inside::commit(Batch batch, Instant deadline, Callback<Result<BatchResult>> callback,
                          node::Queueing queueing) {
  BatchAccess::Expected expected = BatchAccess::expected_of(batch, runtime->audience());
  const bool allow_oom = BatchAccess::allows_oom(batch);
  owners::Writers writers = std::move(BatchAccess::writers_of(batch));
  auto flushed_by = std::move(BatchAccess::flushed_by(batch));
  Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(batch));
  if (!transaction.ok()) return callback(transaction.status());
  runtime->submit({std::move(*transaction), deadline,
                   write_done(*this, std::move(expected), std::move(callback)), allow_oom,
                   std::move(writers), queueing, std::move(flushed_by)});
}

// ---- life ----

Node::Node(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}

Node::~Node() {
  // In a child of fork(), its thread cannot be joined, and its locks may be held for ever.
  // `held_shares` then keeps all of it.
  if (inside_.use_count() == 0 || inside_->home.is_elsewhere()) return;
  if (exits_in_callback(*this)) {
    // `held_shares` keeps the node running.
    [[maybe_unused]] static const Inside* volatile kept = nullptr;  // for leak checkers
    kept = inside_.get();
    return;
  }
  if (is_in_callback(*inside_)) detail::abort_with(kDestroyedInCallback, {});
  (void)stop();
  {
    const std::lock_guard lock(inside_->listening);
    inside_->home.abandon();
  }
  inside_->runtime->retire();
  free_or_keep({inside_, inside_->runtime.get()});
  inside_->held_shares.clear();
}

bool exits_in_callback(const Node& node) {
  return ThreadExit::has_begun() && is_in_callback(TableAccess::inside(node));
}

Status Node::stop() {
  if (Status here = inside_->is_here(); !here.ok()) return here;
  if (!inside_->runtime->may_stop_here()) {
    return Status::invalid(
        "stop() from a callback, which would wait for itself; call it in another thread");
  }
  return inside_->worded(inside_->runtime->stop());
}

Status Node::leave() {
  if (inside_->is_here().ok() && inside_->runtime->may_stop_here()) {
    auto permitted = inside_->wait_for<Status>([this](auto done) { ask_to_leave(*this, done); });
    if (!permitted.ok()) return permitted;
  }
  return leave_unasked(*this);
}

void ask_to_leave(const Node& node, const std::function<void(Status)>& done) {
  // The core sets the deadline. A node that has stopped costs the others nothing more.
  TableAccess::inside(node).runtime->operate(
      AdminKind::kLeave, {}, kNever, [done](const Status& status) {
        done(status.code() == Code::kUnavailable ? Status() : status);
      });
}

Status leave_unasked(const Node& node) {
  const auto& inside = TableAccess::inside(node);
  if (Status here = inside.is_here(); !here.ok()) return here;
  if (!inside.runtime->may_stop_here()) {
    return Status::invalid(
        "leave() from a callback, which would wait for itself; call it in another thread");
  }
  return inside.worded(inside.runtime->leave());
}

void wait_while_listening(const Node& node) {
  auto& inside = TableAccess::inside(node);
  // A node that does not serve by then says why in its status.
  (void)inside.wait_for<Status>([&](auto done) { inside.runtime->when_listened(std::move(done)); });
}

Result<std::unique_ptr<Node>> Node::start(NodeOptions options) {
  if (options.on_failure) {
    options.on_failure = [told = std::move(options.on_failure)](const Status& failure) {
      told(with_field_names(failure));
    };
  }
  Result<std::unique_ptr<Node>> node = TableAccess::start_node(std::move(options), {});
  if (!node.ok()) return with_field_names(node.status());
  (*node)->inside_->names_fields = true;
  wait_while_listening(**node);
  return node;
}

Result<std::unique_ptr<Node>> TableAccess::start_node(NodeOptions options, ShardFlags shard,
                                                      ProcessMemory memory,
                                                      bool has_password_file) {
  auto made = std::make_unique<Node::Inside>();
  Node::Inside& inside = *made;
  inside.request_timeout = options.request_timeout;
  inside.reads = options.reads;
  Result<std::unique_ptr<Runtime>> runtime =
      Runtime::start(std::move(options), std::move(shard), std::move(memory), has_password_file);
  if (!runtime.ok()) return runtime.status();
  inside.runtime = std::move(*runtime);
  inside.twin.inside_ = std::shared_ptr<Node::Inside>(std::shared_ptr<void>(), &inside);
  std::unique_ptr<Node> node(new Node(std::move(made)));
  inside.whole = node->inside_;
  for (std::weak_ptr<const void>& share : inside.shares) {
    share = inside.held_shares.emplace_back(std::make_shared<NodeShare>(NodeShare{node->inside_}));
  }
  return node;
}

Status Node::wait_until_ok(std::chrono::nanoseconds timeout) {
  return inside_->wait_for<Status>([&](auto callback) {
    inside_->runtime->when_ok(inside_->runtime->after(timeout), std::move(callback));
  });
}

Status Node::set_join(std::vector<std::string> addresses) {
  if (Status here = inside_->is_here(); !here.ok()) return here;
  return inside_->worded(inside_->runtime->set_join(std::move(addresses)));
}

std::string Node::address() const {
  return inside_->runtime->address();
}
std::string Node::name() const {
  return inside_->runtime->name();
}

Table Node::table(std::string_view name) {
  std::shared_ptr<const void> share =
      inside_->shares[number_of_this_thread() % Inside::kShares].lock();
  return {&inside_->twin, std::string(name), share ? std::move(share) : inside_->whole.lock()};
}

// ---- writes ----

Status check_options(const WriteOptions& options) {
  if (options.owner != nullptr) {
    return Status::invalid(
        "this call takes no owner: it is for Table::put, insert, compare_and_set, update and add; "
        "Batch::own gives one to a key that exists");
  }
  if (!options.time_to_live) return {};
  return Status::invalid(
      "this call takes no time to live: it is for Table::put, insert, compare_and_set, update and "
      "add; Table::expire sets the TTL of an existing key, and put() of a Batch or an Attempt "
      "takes one");
}

Result<BatchResult> Node::commit(Batch batch, WriteOptions options) {
  if (Status refused = inside_->may_block(); !refused.ok()) return refused;
  if (Status status = check_options(options); !status.ok()) return status;
  return inside_->commit(std::move(batch), inside_->deadline(options.timeout));
}

void Node::commit(Batch batch, WriteOptions options, Callback<Result<BatchResult>> callback) {
  if (!inside_->admits(callback)) return;
  if (Status status = check_options(options); !status.ok()) return callback(std::move(status));
  inside_->commit(std::move(batch), inside_->deadline(options.timeout), std::move(callback));
}

void Node::commit(std::vector<Call> calls, WriteOptions options) {
  const Status status = check_options(options);
  const Instant deadline = inside_->deadline(options.timeout);
  std::vector<Runtime::Write> writes;
  writes.reserve(calls.size());
  for (Call& call : calls) {
    if (!inside_->admits(call.callback)) continue;
    if (!status.ok()) {
      call.callback(status);
      continue;
    }
    BatchAccess::Expected expected =
        BatchAccess::expected_of(call.batch, inside_->runtime->audience());
    const bool allow_oom = BatchAccess::allows_oom(call.batch);
    owners::Writers writers = std::move(BatchAccess::writers_of(call.batch));
    auto flushed_by = std::move(BatchAccess::flushed_by(call.batch));
    Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(call.batch));
    if (!transaction.ok()) {
      call.callback(transaction.status());
      continue;
    }
    writes.push_back({std::move(*transaction),
                      deadline,
                      write_done(*inside_, std::move(expected), std::move(call.callback)),
                      allow_oom,
                      std::move(writers),
                      {},
                      std::move(flushed_by)});
    if (call.restarts_timeout) {
      writes.back().queueing.patience = options.timeout.value_or(inside_->request_timeout);
    }
  }
  inside_->runtime->submit(writes);
}

// ---- owners ----

Result<Owner> Node::owner(std::function<void()> lost) {
  if (Status here = inside_->is_here(); !here.ok()) return here;
  if (Status refusal = owner_refusal(*this); !refusal.ok()) return refusal;
  return inside_->runtime->owners().begin(std::move(lost));
}

Status owner_refusal(const Node& node) {
  if (!TableAccess::inside(node).runtime->owners().is_clock_distrusted()) return {};
  return Status::unavailable(
      "this node's clock has misbehaved, so it refuses ephemeral keys and locks; use another node, "
      "and restart this one when its clock is correct");
}

// ---- messages ----

Result<uint64_t> Node::publish(std::string_view channel, std::string_view text,
                               WriteOptions options) {
  return inside_->wait_for<Result<uint64_t>>(
      [&](auto callback) { publish(channel, text, options, std::move(callback)); });
}
void Node::publish(std::string_view channel, std::string_view text, WriteOptions options,
                   Callback<Result<uint64_t>> callback) {
  if (!callback) callback = [](const Result<uint64_t>&) {};
  commit(Batch().publish(channel, text), options,
         [callback = std::move(callback)](const Result<BatchResult>& done) {
           if (!done.ok()) return callback(done.status());
           callback(static_cast<uint64_t>(done->answers.at(0).number));
         });
}

Result<Subscription> Node::subscribe(std::string_view channel, Callback<Result<Message>> listener,
                                     ChannelKind kind) {
  if (Status here = inside_->is_here(); !here.ok()) return here;
  if (!listener) return Status::invalid("the listener is empty; pass a function");
  return inside_->runtime->audience().subscribe({kind, channel}, std::move(listener));
}

uint64_t Node::subscribers(std::string_view channel, ChannelKind kind) const {
  return inside_->home.is_elsewhere() ? 0 : inside_->runtime->audience().count({kind, channel});
}
void Node::subscribed(
    ChannelKind kind,
    const std::function<void(std::string_view name, uint64_t subscribers)>& each) const {
  if (!inside_->home.is_elsewhere()) inside_->runtime->audience().for_each(kind, each);
}

size_t subscribed_patterns(const Node& node) {
  return TableAccess::inside(node).runtime->audience().patterns();
}

// ---- reads ----

Moment Node::moment() const {
  return Moment(&inside_->runtime->slot());
}

// ---- the node itself ----

namespace {

// Tells `callback` what `see` sees of the core.
template <class T, class See>
void look(Runtime& runtime, Callback<Result<T>> callback, See see) {
  runtime.look([callback = std::move(callback), see](const Status& status, const NodeCore* core,
                                                     Instant now) {
    status.ok() ? callback(see(*core, now)) : callback(status);
  });
}

}  // namespace

void Node::status(Callback<Result<NodeStatus>> callback) const {
  if (!inside_->admits(callback)) return;
  look(*inside_->runtime, std::move(callback), [&inside = *inside_](const NodeCore&, Instant now) {
    NodeStatus status = inside.runtime->status(now);
    status.reads = inside.reads;
    status.waiting_for = inside.worded(Status::joining(status.waiting_for)).message();
    return status;
  });
}
Result<NodeStatus> Node::status() const {
  return inside_->wait_for<Result<NodeStatus>>(
      [this](auto callback) { status(std::move(callback)); });
}

Result<CopyProgress> copy_progress(const Node& node) {
  auto& inside = TableAccess::inside(node);
  return inside.wait_for<Result<CopyProgress>>([&](Callback<Result<CopyProgress>> callback) {
    look(*inside.runtime, std::move(callback), [](const NodeCore& core, Instant) {
      return CopyProgress{core.membership().has_met_member(), core.membership().copy_progress()};
    });
  });
}

void Node::members(Callback<Result<std::vector<Member>>> callback) const {
  if (!inside_->admits(callback)) return;
  look(*inside_->runtime, std::move(callback),
       [](const NodeCore& core, Instant now) { return core.reporter().members(now); });
}
Result<std::vector<Member>> Node::members() const {
  return inside_->wait_for<Result<std::vector<Member>>>(
      [this](auto callback) { members(std::move(callback)); });
}

void Node::digest(Callback<Result<Digest>> callback) const {
  if (!inside_->admits(callback)) return;
  look(*inside_->runtime, std::move(callback), [](const NodeCore& core, Instant) -> Result<Digest> {
    if (!core.node().slot().has_data()) return store::no_data();
    return core.reporter().digest();
  });
}
Result<Digest> Node::digest() const {
  return inside_->wait_for<Result<Digest>>([this](auto callback) { digest(std::move(callback)); });
}

void Node::tables(Callback<Result<std::vector<TableInfo>>> callback) const {
  if (!inside_->admits(callback)) return;
  look(*inside_->runtime, std::move(callback),
       [](const NodeCore& core, Instant) { return core.tables(); });
}
Result<std::vector<TableInfo>> Node::tables() const {
  return inside_->wait_for<Result<std::vector<TableInfo>>>(
      [this](auto callback) { tables(std::move(callback)); });
}

void Node::evict(std::string_view name, WriteOptions options, Callback<Status> callback) {
  if (!inside_->admits(callback)) return;
  if (Status status = check_options(options); !status.ok()) return callback(std::move(status));
  inside_->runtime->operate(AdminKind::kEvict, name, inside_->deadline(options.timeout),
                            std::move(callback));
}
Status Node::evict(std::string_view name, WriteOptions options) {
  return inside_->wait_for<Status>(
      [&](auto callback) { evict(name, options, std::move(callback)); });
}

void Node::transfer(std::string_view name, WriteOptions options, Callback<Status> callback) {
  if (!inside_->admits(callback)) return;
  if (Status status = check_options(options); !status.ok()) return callback(std::move(status));
  inside_->runtime->operate(AdminKind::kTransfer, name, inside_->deadline(options.timeout),
                            std::move(callback));
}
Status Node::transfer(std::string_view name, WriteOptions options) {
  return inside_->wait_for<Status>(
      [&](auto callback) { transfer(name, options, std::move(callback)); });
}

void Node::raise(WriteOptions options, Callback<Status> callback) {
  if (!inside_->admits(callback)) return;
  if (Status status = check_options(options); !status.ok()) return callback(std::move(status));
  inside_->runtime->operate(AdminKind::kRaise, {}, inside_->deadline(options.timeout),
                            std::move(callback));
}
Status Node::raise(WriteOptions options) {
  return inside_->wait_for<Status>([&](auto callback) { raise(options, std::move(callback)); });
}

void Node::recover(bool others_are_dead, Callback<Result<std::string>> callback) {
  if (!inside_->admits(callback)) return;
  inside_->runtime->recover(others_are_dead, std::move(callback));
}
Result<std::string> Node::recover(bool others_are_dead) {
  return inside_->wait_for<Result<std::string>>(
      [&](auto callback) { recover(others_are_dead, std::move(callback)); });
}

void Node::wait_for_copies(size_t wanted, std::chrono::nanoseconds timeout,
                           Callback<Result<size_t>> callback) const {
  if (!inside_->admits(callback)) return;
  inside_->runtime->wait_for_copies(wanted, inside_->runtime->after(timeout), std::move(callback));
}

void Node::wait_for_syncs(SyncedNodes wanted, std::chrono::nanoseconds timeout,
                          Callback<Result<SyncedNodes>> callback) const {
  if (!inside_->admits(callback)) return;
  inside_->runtime->wait_for_syncs(wanted, inside_->runtime->after(timeout), std::move(callback));
}

void Node::save(Callback<Status> callback) {
  if (inside_->admits(callback)) inside_->runtime->save(std::move(callback));
}
Status Node::save() {
  return inside_->wait_for<Status>([this](auto callback) { save(std::move(callback)); });
}

}  // namespace ram
