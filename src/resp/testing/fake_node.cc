#include "resp/testing/fake_node.h"

#include <algorithm>
#include <future>
#include <iterator>
#include <utility>

#include "api/detail_pipeline.h"
#include "api/frozen_keys.h"
#include "api/server_port.h"
#include "api/write_grouper.h"
#include "base/check.h"
#include "base/shard_admin.h"
#include "changes/page.h"
#include "node/report/verdict.h"
#include "ram/reservation.h"
#include "resp/testing/fake_cluster.h"

namespace ram {
namespace {

FakeNode* g_last = nullptr;

}  // namespace

FakeNode& fake_node() {
  RAM_CHECK(g_last != nullptr);
  return *g_last;
}

FakeNode::FakeNode() : cluster_(std::make_unique<FakeCluster>()) {}

FakeNode::~FakeNode() = default;

void FakeNode::shut_down() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
  run_all();
}

void FakeNode::add(std::deque<Task>& to, Task task) {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    wake = serving_ && writes_.empty() && fences_.empty() && calls_.empty();
    to.push_back(std::move(task));
  }
  if (wake) changed_.notify_one();
}

size_t FakeNode::run(std::deque<Task>& from, size_t max) {
  std::deque<Task> taken;
  {
    const std::lock_guard lock(mutex_);
    if (from.size() <= max) {
      taken.swap(from);
    } else {
      const auto end = from.begin() + static_cast<std::ptrdiff_t>(max);
      taken.assign(std::make_move_iterator(from.begin()), std::make_move_iterator(end));
      from.erase(from.begin(), end);
    }
  }
  for (const Task& task : taken) task();
  return taken.size();
}

void FakeNode::serve() {
  serving_ = true;
  thread_ = std::thread([this] { serve_until_stopped(); });
}

void FakeNode::serve_until_stopped() {
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] {
        return stopping_ || !writes_.empty() || !fences_.empty() || !calls_.empty();
      });
      if (stopping_) return;
    }
    run_all();
  }
}

void FakeNode::pass(std::chrono::milliseconds time) {
  cluster_->pass(time);
}

size_t FakeNode::remove_due() {
  return cluster_->remove_due();
}

void FakeNode::miss_messages() {
  cluster_->audience().end_all(Status::unavailable("messages were missed"));
  cluster_->miss_changes();
}

void FakeNode::miss_changes() {
  changes::Watches& watches = cluster_->watches();
  watches.history().restart({1, 2}, cluster_->machine().revision(),
                            Status::unavailable("changes were missed"));
  while (watches.tell()) {
  }
}

// ---- node.h, table.h: what the front uses of them ----

struct Node::Inside {
  FakeNode fake;
};

Node::Node(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}
Node::~Node() {
  // The last callbacks still use inside_, which libc++ clears before it destroys the object.
  inside_->fake.shut_down();
}

Result<std::unique_ptr<Node>> Node::start(NodeOptions options) {
  auto inside = std::make_unique<Inside>();
  g_last = &inside->fake;
  inside->fake.status = {.name = options.name,
                         .id = 0xabc,
                         .cluster = "0123456789abcdef0123456789abcdef",
                         .role = NodeRole::kLeader,
                         .state = NodeState::kOk,
                         .leader = options.name,
                         .term = 3,
                         .members = 1,
                         .voters = 1,
                         .version = "0.1.0"};
  return std::unique_ptr<Node>(new Node(std::move(inside)));
}

Table Node::table(std::string_view name) {
  return {this, std::string(name)};
}

void Node::commit(std::vector<Call> calls, WriteOptions options) {
  FakeNode& fake = inside_->fake;
  {
    const std::lock_guard lock(fake.asked);
    fake.commit_timeout = options.timeout;
    ++fake.commits;
  }
  for (Call& call : calls) {
    fake.add_write(
        [&fake, batch = std::move(call.batch), callback = std::move(call.callback)]() mutable {
          const Status failed = fake.write_status ? fake.write_status() : Status();
          failed.ok() ? callback(fake.cluster().commit(std::move(batch))) : callback(failed);
        });
  }
}

struct CommitQueue::Inside {
  FakeNode& fake;
  WriteGrouper grouper;
};

CommitQueue::CommitQueue(Node&, CommitSink& sink)
    : inside_(new Inside{fake_node(), {fake_node().cluster().audience(), sink}}) {}
CommitQueue::~CommitQueue() = default;

void CommitQueue::add(Batch& batch, uint32_t tag) {
  ++size_;
  inside_->grouper.add(batch, tag);
}

void CommitQueue::submit(std::optional<std::chrono::nanoseconds> timeout) {
  FakeNode& fake = inside_->fake;
  {
    const std::lock_guard lock(fake.asked);
    fake.commit_timeout = timeout;
    ++fake.commits;
  }
  WriteGrouper::Groups& groups = inside_->grouper.finish();
  for (const auto& group : groups) {
    group->for_each([&](uint32_t index, std::string_view transaction) {
      fake.add_write([&fake, group, index, transaction] {
        const Status failed = fake.write_status ? fake.write_status() : Status();
        if (!failed.ok()) return group->on_failure(index, failed);
        (void)fake.cluster().apply(std::string(transaction));
        group->on_reply(index, fake.cluster().last_reply());
        group->flush();
      });
    });
  }
  groups.clear();
  size_ = 0;
}

// As with keys, no read here removes what is due.
CompactionFigures compaction_figures(const Node&) {
  return {};
}

void request_compaction(const Node&) {}

void catch_up_for_login(Node& node, Duration patience, std::function<void()> done) {
  if (!fake_node().hears_leader) return done();
  node.fence({.timeout = patience}, [done = std::move(done)](const Status&) { done(); });
}

Status owner_refusal(const Node& /*node*/) {
  return {};
}

void mark_in_use(const Node&) {
  ++FakeNode::use_marks;
}

void ask_shard_report(const Node&, const std::function<void(Result<ShardReport>)>& done) {
  done(ShardReport());
}

void ask_to_leave(const Node& /*node*/, const std::function<void(Status)>& done) {
  done(Status());
}

void send_shard_request(const Node&, const ShardRequest&, const std::function<void(Status)>& done) {
  done(Status::invalid("a fake node does not split"));
}

size_t write_room(const Node& /*node*/, const Moment& /*moment*/) {
  return fake_node().write_room;
}

Result<bool> await_removal(const Node&, std::string_view, std::string_view,
                           std::optional<std::span<const std::string_view>>, Duration) {
  return false;
}

bool has_removals_under_way(const Node& /*node*/) {
  return false;
}

uint64_t readable_keys(const Node& node, std::string_view table,
                       std::span<const std::string_view> keys, Reads reads) {
  RAM_CHECK(keys.size() <= kReadableKeysMax);
  uint64_t readable = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (node.may_read(table, keys[i], {.reads = reads, .timeout = {}}))
      readable |= uint64_t{1} << i;
  }
  return readable;
}

void look_up_leased(const Node& node, std::string_view table,
                    std::span<const std::string_view> keys, Reads reads, std::span<View> views,
                    FunctionRef<size_t(const LeasedLookups&)> use) {
  const uint64_t readable = readable_keys(node, table, keys, reads);
  const Moment moment = node.moment();
  for (size_t i = 0; i < keys.size(); ++i) views[i] = moment.peek(table, keys[i]);
  use({.moment = moment, .readable = readable, .counts_uses = false});
}

bool Node::may_read(std::string_view, std::string_view key, ReadOptions options) const {
  const FakeNode& fake = inside_->fake;
  return options.reads == Reads::kStale ||
         (options.reads == Reads::kLocal && fake.lease && fake.pending_key != key &&
          std::ranges::count(fake.unapplied_keys, key) == 0);
}
bool Node::may_read(std::string_view, std::span<const std::string_view> keys,
                    ReadOptions options) const {
  const FakeNode& fake = inside_->fake;
  if (options.reads == Reads::kStale) return true;
  if (std::ranges::find_first_of(keys, fake.unapplied_keys) != keys.end()) return false;
  return may_read({}, std::string_view(), options) ||
         (options.reads == Reads::kLocal && fake.key_lease);
}
bool Node::may_read_table(std::string_view, ReadOptions options) const {
  return may_read_all(options);
}
bool may_read_range(const Node& node, std::string_view, const KeyRange&, RangeOptions,
                    Reads reads) {
  return node.may_read_all({.reads = reads, .timeout = {}});
}
bool Node::may_read_all(ReadOptions options) const {
  return may_read({}, std::string_view(), options) &&
         (options.reads == Reads::kStale || inside_->fake.unapplied_keys.empty());
}

std::optional<PendingRange> list_pending_keys(const Node& node, Reads reads, uint64_t after,
                                              EachPendingKey each) {
  if (!node.may_read({}, std::string_view(), {.reads = reads, .timeout = {}})) return std::nullopt;
  const FakeNode& fake = fake_node();
  uint64_t number = fake.applied_records;
  for (const std::string& key : fake.unapplied_keys) {
    if (++number > after) each(number, "0", key);
  }
  return PendingRange{.first = fake.applied_records + 1, .last = number};
}

std::string_view reads_name(Reads reads) {
  constexpr std::string_view kNames[] = {"local", "leader", "quorum", "stale"};
  return kNames[static_cast<size_t>(reads)];
}

void Node::fence(ReadOptions options, Callback<Status> callback) {
  FakeNode& fake = inside_->fake;
  {
    const std::lock_guard lock(fake.asked);
    fake.fenced_as = options.reads;
    fake.fence_timeout = options.timeout;
    ++fake.fences;
  }
  fake.add_fence([&fake, callback = std::move(callback)] {
    callback(fake.fence_status ? fake.fence_status() : Status());
  });
}

Moment Node::moment() const {
  return Moment(&inside_->fake.cluster().slot());
}
Attempt Node::attempt() const {
  FakeCluster& cluster = inside_->fake.cluster();
  return Attempt(&cluster.slot(), cluster.audience());
}

struct Reservation::Inside {
  explicit Inside(Node& of) : node(of) { fake_node().is_reserved = true; }
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;
  ~Inside() {
    if (!is_committed) fake_node().is_reserved = false;
  }

  Node& node;
  bool is_committed = false;
};

Reservation::Reservation(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}
Reservation::Reservation(Reservation&& other) noexcept = default;
Reservation& Reservation::operator=(Reservation&& other) noexcept = default;
Reservation::~Reservation() = default;

void Reservation::request(Node& node, const ReservationOptions&,
                          Callback<Result<Reservation>> callback) {
  const auto& answer = fake_node().reservation_status;
  const Status status = answer ? answer() : Status::unavailable("no reservations");
  status.ok() ? callback(Reservation(std::make_unique<Inside>(node))) : callback(status);
}

void Reservation::run(const std::function<void()>& function) const {
  function();
}

void Reservation::commit(Batch batch, WriteOptions options,
                         Callback<Result<BatchResult>> callback) {
  inside_->is_committed = true;
  std::vector<Node::Call> calls;
  calls.push_back({std::move(batch), [callback = std::move(callback)](Result<BatchResult> done) {
                     fake_node().is_reserved = false;
                     callback(std::move(done));
                   }});
  inside_->node.commit(std::move(calls), options);
}

namespace {

// Answers later, with what `see` sees, or with the failure that the test wants.
template <class T, class See>
void look(FakeNode& fake, Callback<Result<T>> callback, See see) {
  fake.add_call([&fake, callback = std::move(callback), see] {
    const Status failed = fake.look_status ? fake.look_status() : Status();
    failed.ok() ? callback(see(fake)) : callback(failed);
  });
}

}  // namespace

// The fake has no thread that a blocking call could wait for.
Result<NodeStatus> Node::status() const {
  return Status::invalid("the fake node does not block");
}
Result<std::vector<Member>> Node::members() const {
  return Status::invalid("the fake node does not block");
}

void Node::status(Callback<Result<NodeStatus>> callback) const {
  look(inside_->fake, std::move(callback), [](FakeNode& fake) {
    NodeStatus status = fake.status;
    status.expired_keys = fake.cluster().machine().expired_keys();
    status.expired_fields = fake.cluster().machine().expired_fields();
    node::judge(status, {});
    return status;
  });
}

void Detail::with_frozen_keys(Node&, std::shared_ptr<const void> user, UseFrozenKeys use) {
  FakeNode& fake = fake_node();
  fake.add_call([&fake, user = std::move(user), use = std::move(use)] {
    const Status failed = fake.look_status ? fake.look_status() : Status();
    failed.ok() ? use_frozen_keys(fake.cluster().slot(), user, use) : use(failed, nullptr);
  });
}

void Node::members(Callback<Result<std::vector<Member>>> callback) const {
  look(inside_->fake, std::move(callback), [](FakeNode& fake) {
    return std::vector<Member>{{.name = "n1",
                                .id = 0xabc,
                                .address = "127.0.0.1:7379",
                                .client = fake.client,
                                .voter = true,
                                .leader = true,
                                .version = "0.1.0"},
                               {.name = "n2",
                                .id = 0xdef,
                                .address = "127.0.0.1:7380",
                                .state = MemberState::kJoining,
                                .lease_reason = NoLease::kJoining,
                                .version = "0.1.0",
                                .waiting_for = "the state"}};
  });
}

void Node::digest(Callback<Result<Digest>> callback) const {
  look(inside_->fake, std::move(callback), [](FakeNode& fake) {
    return Digest{
        .applied = 9, .revision = fake.cluster().machine().revision().value, .digest = "00ff"};
  });
}

void Node::tables(Callback<Result<std::vector<TableInfo>>> callback) const {
  look(inside_->fake, std::move(callback), [](FakeNode& fake) { return fake.cluster().tables(); });
}

// The blocking forms need a fake node that serves.
Result<std::vector<TableInfo>> Node::tables() const {
  std::promise<Result<std::vector<TableInfo>>> answer;
  std::future<Result<std::vector<TableInfo>>> answered = answer.get_future();
  tables([&answer](const Result<std::vector<TableInfo>>& all) { answer.set_value(all); });
  return answered.get();
}
Status Node::fence(ReadOptions options) {
  std::promise<Status> answer;
  std::future<Status> answered = answer.get_future();
  fence(options, [&answer](const Status& status) { answer.set_value(status); });
  return answered.get();
}

void Node::wait_for_copies(size_t, std::chrono::nanoseconds,
                           Callback<Result<size_t>> callback) const {
  FakeNode& fake = inside_->fake;
  fake.add_call([&fake, callback = std::move(callback)] { callback(fake.copies); });
}

void Node::wait_for_syncs(SyncedNodes /*wanted*/, std::chrono::nanoseconds /*timeout*/,
                          Callback<Result<SyncedNodes>> callback) const {
  FakeNode& fake = inside_->fake;
  fake.add_call([&fake, callback = std::move(callback)] {
    callback(SyncedNodes{fake.status.disk.state == DiskState::kOk, fake.copies});
  });
}

void Node::save(Callback<Status> callback) {
  FakeNode& fake = inside_->fake;
  fake.add_call([&disk = fake.status.disk, callback = std::move(callback)] {
    const bool is_full = disk.state == DiskState::kFull;
    if (!is_full) disk.last_save_ms += 1000;
    if (callback) callback(is_full ? Status::unavailable("no room") : Status());
  });
}

Status Node::stop() {
  return {};
}

void Node::evict(std::string_view name, WriteOptions, Callback<Status> callback) {
  FakeNode& fake = inside_->fake;
  fake.add_call([callback = std::move(callback), name = std::string(name)] {
    callback(name == "dead" ? Status() : Status::invalid(name + " is alive"));
  });
}
void Node::transfer(std::string_view name, WriteOptions, Callback<Status> callback) {
  FakeNode& fake = inside_->fake;
  fake.add_call([callback = std::move(callback), name = std::string(name)] {
    callback(name.empty() ? Status() : Status::unknown_outcome("not done in time: " + name));
  });
}

void Node::set_memory_limit(size_t bytes, WriteOptions, Callback<Status> callback) {
  FakeNode& fake = inside_->fake;
  fake.add_write([&fake, bytes, callback = std::move(callback)] {
    const Status failed = fake.write_status ? fake.write_status() : Status();
    if (failed.ok()) fake.status.memory_bytes_max = bytes;
    callback(failed);
  });
}

void Node::raise(WriteOptions, Callback<Status> callback) {
  inside_->fake.add_call([callback = std::move(callback)] {
    callback(Status::invalid("nothing to raise: n2 runs 0.1.0"));
  });
}

Result<Subscription> Node::subscribe(std::string_view channel, Callback<Result<Message>> listener,
                                     ChannelKind kind) {
  return inside_->fake.cluster().audience().subscribe({kind, channel}, std::move(listener));
}
uint64_t Node::subscribers(std::string_view channel, ChannelKind kind) const {
  return inside_->fake.cluster().audience().count({kind, channel});
}
void Node::subscribed(
    ChannelKind kind,
    const std::function<void(std::string_view name, uint64_t subscribers)>& each) const {
  inside_->fake.cluster().audience().for_each(kind, each);
}
size_t subscribed_patterns(const Node&) {
  return fake_node().cluster().audience().patterns();
}

namespace {

// What came after its place is told soon.
Result<Watch> watch_at(FakeNode& fake, changes::Topic topic, const WatchOptions& options,
                       Callback<Result<Change>> listener) {
  changes::Watches& watches = fake.cluster().watches();
  fake.add_call([&watches] {
    while (watches.tell()) {
    }
  });
  return watches.watch(std::move(topic), options.after, std::move(listener));
}

}  // namespace

Result<Watch> Node::watch(Callback<Result<Change>> listener, WatchOptions options) {
  return watch_at(inside_->fake, {}, options, std::move(listener));
}
Place Node::place() const {
  return inside_->fake.cluster().watches().history().now();
}
Status read_changes(const Node&, ChangePage& page, size_t skipped_max,
                    FunctionRef<void(const Change&)> add) {
  return changes::fill_page(fake_node().cluster().watches().history(), page, skipped_max, add);
}
Result<Watch> Table::watch(std::string_view key, Callback<Result<Change>> listener,
                           WatchOptions options) const {
  return watch_at(node_->inside_->fake, {name_, std::string(key), false}, options,
                  std::move(listener));
}
Result<Watch> Table::watch_prefix(std::string_view prefix, Callback<Result<Change>> listener,
                                  WatchOptions options) const {
  return watch_at(node_->inside_->fake, {name_, std::string(prefix)}, options, std::move(listener));
}

Result<Owner> Node::owner(std::function<void()> lost) {
  return inside_->fake.owners->begin(std::move(lost));
}

Status Node::on_event(std::function<void(const Event&)>) {
  return {};
}

void Node::recover(bool others_are_dead, Callback<Result<std::string>> callback) {
  FakeNode& fake = inside_->fake;
  fake.add_call([callback = std::move(callback), others_are_dead] {
    others_are_dead ? callback(std::string("recovered"))
                    : callback(Status::invalid("missing: n2, n3"));
  });
}

void Table::size(ReadOptions, Callback<Result<uint64_t>> callback) const {
  look(node_->inside_->fake, std::move(callback),
       [name = name_](FakeNode& fake) { return fake.cluster().size(name); });
}

}  // namespace ram
