// How a read on any thread gets to what it must see (node/reads/read_path.h): from this node's
// memory while it holds a lease, else by asking the leader.

#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/attempt_inside.h"
#include "api/call_waiter.h"
#include "api/detail_pipeline.h"
#include "api/hashed_lookups.h"
#include "api/moment_access.h"
#include "api/moment_inside.h"
#include "api/node_inside.h"
#include "api/server_port.h"
#include "api/table_access.h"
#include "base/check.h"
#include "base/reason.h"
#include "machine/record.h"
#include "node/expiry/overdue_keys.h"
#include "node/reads/pending_range.h"
#include "ram/node.h"
#include "store/reading.h"
#include "value/cell.h"
#include "value/operation_table.h"
#include "value/transaction_codec.h"

namespace ram {

using node::LocalRead;
using Trust = node::Trust;

namespace {

// Only the log may decide that a key has expired. Cluster time can go back to the last logged
// stamp after a crash, so a key that a read had hidden by the node's own time could return.
Status removal_is_refused() {
  return with_reason(Reason::kDisksFull,
                     Status::unavailable("the key has expired, but a full disk has no room to log "
                                         "that; `ram status` says how much space to free, or how "
                                         "far to delete keys"));
}

bool holds_string(const store::Entry& entry) {
  return !entry.is_tree() && value::kind_of(entry.type()) == Kind::kString;
}

// Null if a read needs more than a check of the lease.
const node::Runtime* runtime_for_optimistic_read(const Node& node) {
  const auto& inside = TableAccess::inside(node);
  return inside.reads != Reads::kLocal || inside.home.is_elsewhere() ? nullptr : &*inside.runtime;
}

// The steps of try_leased_read(). It looks its keys up first, and then checks the lease.
class OptimisticRead {
 public:
  struct Row {
    uint64_t hash;
    const store::Entry* entry;  // null if the key is absent
  };

  explicit OptimisticRead(const node::Runtime& runtime)
      : runtime_(runtime),
        is_expiry_near_(runtime.slot().is_expiry_near()),
        reading_(runtime.slot()) {}

  [[gnu::always_inline]] Row find(std::string_view table, std::string_view key) const {
    const store::Key hashed = reading_.store().key(key);
    runtime_.gate().prefetch(hashed.hash);
    const store::Table* const at = reading_.table(table);
    return {hashed.hash, at == nullptr ? nullptr : reading_.find(*at, hashed)};
  }

  template <class... Rows>
  bool is_linearizable(const Rows&... rows) const {
    if (is_expiry_near_ && (is_overdue(rows) || ...)) return false;
    LocalRead read(runtime_.gate());
    if (!read.holds(runtime_.now())) return false;
    (read.touches(rows.hash), ...);
    if (!read.ready()) return false;
    // The read must see what is published now (read_gate.h, step 4), so that must be what it saw.
    return reading_.is_current(runtime_.slot()) &&
           reading_.store().revision() == reading_.revision();
  }

  bool deliver(std::string_view table, const Row& row,
               FunctionRef<void(std::string_view value)> use) const {
    if (row.entry != nullptr) {
      if (!holds_string(*row.entry)) return false;
      if (reading_.store().usage().is_on()) count_use(reading_, table, row.hash);
      use(row.entry->value());
    }
    runtime_.gate().count_local();
    return true;
  }

 private:
  // Such a key must be removed through the log before it is read.
  bool is_overdue(const Row& row) const {
    return row.entry != nullptr && row.entry->ends() &&
           row.entry->end()->at < runtime_.slot().time_now();
  }

  const node::Runtime& runtime_;
  // Loaded before the reading begins, because a later revision that removes the key resets it.
  const bool is_expiry_near_;
  const store::Reading reading_;
};

}  // namespace

std::optional<Node::Inside::Passage> Node::Inside::chosen(Reads asked) const {
  if (home.is_elsewhere() || asked > Reads::kStale) return Passage{.kind = Passage::Kind::kClosed};
  if (asked == Reads::kStale) {
    // A node without data refuses the read barrier.
    return Passage{.kind = runtime->slot().has_data() ? Passage::Kind::kOpen : Passage::Kind::kAsk};
  }
  asked = std::max(asked, reads);
  if (asked == Reads::kQuorum) return Passage{.kind = Passage::Kind::kAsk, .trust = Trust::kQuorum};
  if (asked == Reads::kLeader) return Passage{.kind = Passage::Kind::kAsk, .trust = Trust::kLeader};
  return std::nullopt;
}

std::optional<Node::Inside::Passage> Node::Inside::after_removals(Reads asked) const {
  Passage passage = chosen(asked).value_or(Passage{.kind = Passage::Kind::kAsk});
  if (passage.kind != Passage::Kind::kAsk) return std::nullopt;
  passage.kind = Passage::Kind::kCommit;
  return passage;
}

template <class Keys>
std::optional<Node::Inside::Passage> Node::Inside::remove_overdue(Reads asked,
                                                                  std::string_view table,
                                                                  const Keys& keys) const {
  std::optional<Passage> passage = after_removals(asked);
  if (!passage) return std::nullopt;
  node::OverdueKeys overdue(runtime->slot());
  overdue.skips_backlogs = removals_under_way > 0;
  bool has_any = false;
  for (const std::string_view key : keys) has_any |= overdue.check(table, key);
  if (!has_any) return std::nullopt;
  passage->removes_since = runtime->now();
  start_removals(overdue.take_removals());
  return passage;
}

Result<bool> Node::Inside::await_removal(std::string_view table, std::string_view key,
                                         node::ReadFields fields, Duration age) const {
  if (!runtime->slot().is_expiry_near()) return false;
  node::OverdueKeys overdue(runtime->slot(), age);
  overdue.skips_backlogs = removals_under_way > 0;
  if (!overdue.check(table, key, fields)) return false;
  const bool is_stalled = runtime->slot().is_expiry_stalled();
  if (!is_stalled && !overdue.has_found_overdue_hash()) return false;
  if (is_stalled && removal_failed_at.load() >= runtime->now() - age) return removal_is_refused();
  start_removals(overdue.take_removals());
  return true;
}

void Node::Inside::start_removals(std::vector<std::string> removals) const {
  for (std::string& removal : removals) {
    ++removals_under_way;
    const auto done = [this](const Status& status, const value::Reply*) {
      if (!status.ok()) removal_failed_at = runtime->now();
      --removals_under_way;
    };
    runtime->submit(node::Runtime::Write{.transaction = std::move(removal),
                                         .deadline = deadline(std::nullopt),
                                         .done = done,
                                         .queueing = {.goes_ahead = true}});
  }
}

template <class Touch>
Node::Inside::Passage Node::Inside::by_lease(Touch touch) const {
  LocalRead read(runtime->gate());
  if (!read.holds(runtime->now())) return {.kind = Passage::Kind::kAsk, .trust = Trust::kLeader};
  touch(read);
  if (!read.ready()) return {.kind = Passage::Kind::kWait, .index = read.wait_for()};
  runtime->gate().count_local();
  return {.kind = Passage::Kind::kOpen};
}

Node::Inside::Passage Node::Inside::by_lease(std::string_view table,
                                             std::span<store::Key> keys) const {
  const store::Reading reading(runtime->slot());
  const store::Table* const at = reading.table(table);
  for (store::Key& key : keys) {
    key = reading.store().key(key.bytes);
    // Reading a clock waits for what was loaded, not for what is only asked for.
    if (at != nullptr) reading.prefetch(*at, key);
    runtime->gate().prefetch(key.hash);
  }
  const Passage passage = by_lease([keys](LocalRead& read) {
    for (const store::Key& key : keys) read.touches(key.hash);
  });
  // Keys are noted by the hashes of the store that is current then.
  if (reading.is_current(runtime->slot())) return passage;
  return {.kind = Passage::Kind::kAsk, .trust = Trust::kLeader};
}

Node::Inside::Passage Node::Inside::passage(Reads asked, std::string_view table,
                                            std::string_view key) const {
  if (runtime->slot().is_expiry_near()) {
    if (const auto passage = remove_overdue(asked, table, std::array{key})) return *passage;
  }
  if (const std::optional<Passage> passage = chosen(asked)) return *passage;
  std::array keys{store::Key{key}};
  return by_lease(table, keys);
}

template <class Keys>
Node::Inside::Passage Node::Inside::passage(Reads asked, std::string_view table,
                                            const Keys& keys) const {
  if (runtime->slot().is_expiry_near()) {
    if (const auto passage = remove_overdue(asked, table, keys)) return *passage;
  }
  if (const std::optional<Passage> passage = chosen(asked)) return *passage;
  std::vector<store::Key> hashed;
  hashed.reserve(keys.size());
  for (const std::string_view key : keys) hashed.push_back({key});
  return by_lease(table, hashed);
}
template Node::Inside::Passage Node::Inside::passage(
    Reads asked, std::string_view table, const std::span<const std::string_view>& keys) const;
template Node::Inside::Passage Node::Inside::passage(Reads asked, std::string_view table,
                                                     const std::vector<std::string>& keys) const;

uint64_t Node::Inside::readable(Reads asked, std::string_view table,
                                std::span<const std::string_view> keys,
                                const store::Reading& reading, std::span<uint64_t> hashes) const {
  RAM_CHECK(keys.size() <= kReadableKeysMax);
  const std::optional<Passage> fixed = chosen(asked);
  if ((fixed && fixed->kind == Passage::Kind::kClosed) || !reading.store().has_data()) return 0;
  uint64_t overdue = 0;
  if (runtime->slot().is_expiry_near() && after_removals(asked)) {
    node::OverdueKeys checked(runtime->slot());
    for (size_t i = 0; i < keys.size(); ++i) {
      const bool is_overdue = checked.check(table, keys[i], std::span<const std::string_view>());
      if (is_overdue || checked.has_found_overdue_hash()) overdue |= uint64_t{1} << i;
    }
    start_removals(checked.take_removals());
  }
  const store::Table* const at = reading.table(table);
  const node::ReadGate& gate = runtime->gate();
  for (size_t i = 0; i < keys.size(); ++i) hashes[i] = reading.store().key(keys[i]).hash;
  // A prefetch waits for its page table walk, and only a short loop overlaps several of those.
  for (size_t i = 0; i < keys.size(); ++i) {
    if (at != nullptr) reading.prefetch(*at, {keys[i], hashes[i]});
    gate.prefetch(hashes[i]);
  }
  // All these reads began before the lease is looked at, so one look serves them all.
  const LocalRead leased(gate);
  const bool is_leased = !fixed && leased.holds(runtime->now());
  const bool is_stale = fixed && fixed->open();
  for (size_t i = 0; at != nullptr && i < keys.size(); ++i) {
    reading.prefetch_entry(*at, {keys[i], hashes[i]});
  }
  uint64_t open = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (is_stale) open |= uint64_t{1} << i;
    if (!is_leased || (overdue >> i & 1U) != 0) continue;
    LocalRead read = leased;
    read.touches(hashes[i]);
    if (read.ready()) open |= uint64_t{1} << i;
  }
  // Keys are noted by the hashes of the store that is current then.
  return fixed || reading.is_current(runtime->slot()) ? open : 0;
}

Node::Inside::Passage Node::Inside::passage_of_table(Reads asked, std::string_view table) const {
  if (const std::optional<Passage> passage = chosen(asked)) return *passage;
  return by_lease([table](LocalRead& read) { read.touches_table(table); });
}

Node::Inside::Passage Node::Inside::passage_of_range(Reads asked, std::string_view table,
                                                     const KeyRange& keys,
                                                     RangeOptions rows) const {
  const Passage passage = passage_of_table(asked, table);
  if (passage.kind != Passage::Kind::kWait) return passage;
  const node::RangeRead range{.table = table,
                              .bounds = {.lower = keys.lower(), .upper = keys.upper()},
                              .direction = rows.direction,
                              .limit = rows.limit};
  if (node::may_be_pending(runtime->gate(), runtime->slot(), range)) return passage;
  runtime->gate().count_local();
  return {.kind = Passage::Kind::kOpen};
}

Node::Inside::Passage Node::Inside::passage_of_all(Reads asked) const {
  if (const std::optional<Passage> passage = chosen(asked)) return *passage;
  return by_lease([](LocalRead& read) { read.touches_all(); });
}

Node::Inside::Passage Node::Inside::passage_of_fence(Reads asked) const {
  if (removals_under_way > 0) {
    if (const std::optional<Passage> passage = after_removals(asked)) return *passage;
  }
  return passage_of_all(asked);
}

Node::Inside::Passage Node::Inside::passage(const Attempt& attempt) const {
  if (const std::optional<Passage> passage = chosen(Reads::kLocal)) return *passage;
  const store::Reading reading(runtime->slot());
  const Passage passage = by_lease([&](LocalRead& read) {
    attempt.edits_->attempt.for_each_guard([&](const value::Condition& guard) {
      const bool names_key = value::row_of(guard.kind).operands[0] == value::Operand::kKey;
      names_key ? read.touches(reading.store().key(guard.key).hash)
                : read.touches_table(guard.table);
    });
  });
  if (reading.is_current(runtime->slot())) return passage;
  return {.kind = Passage::Kind::kAsk, .trust = Trust::kLeader};
}

void Node::Inside::pass(const Passage& passage, ReadOptions options, node::FenceDone done) const {
  switch (passage.kind) {
    case Passage::Kind::kOpen:
      return done(Status());
    case Passage::Kind::kWait:
      return runtime->wait_applied(passage.index, deadline(options.timeout), std::move(done));
    case Passage::Kind::kAsk:
      return runtime->fence(deadline(options.timeout), passage.trust, std::move(done));
    case Passage::Kind::kCommit: {
      // An applied write is a read barrier, too. A node that cannot write still answers the read,
      // unless full disks are the cause: those can last for days.
      const Instant until = deadline(options.timeout);
      auto then = [this, until, passage, done = std::move(done)](const Status& status,
                                                                 const value::Reply*) {
        const bool is_removed = status.ok() && removal_failed_at.load() < passage.removes_since;
        if (!is_removed && passage.removes_since != kNever && runtime->slot().is_expiry_stalled()) {
          return done(removal_is_refused());
        }
        status.ok() ? done(status) : runtime->fence(until, passage.trust, done);
      };
      return runtime->submit(
          node::Runtime::Write{.transaction = value::encode_transaction(0, {}, 0, {}),
                               .deadline = until,
                               .done = std::move(then),
                               .queueing = {.goes_ahead = true}});
    }
    case Passage::Kind::kClosed:
      const Status here = is_here();
      return done(here.ok() ? Status::invalid("reads: " + std::to_string(int(options.reads)) +
                                              " is none of kLocal, kLeader, kQuorum and kStale")
                            : here);
  }
}

Status Node::Inside::pass(const Passage& passage, ReadOptions options) const {
  if (passage.open()) return {};
  if (Status refused = may_block(); !refused.ok()) return refused;
  CallWaiter<Status> waiter;
  pass(passage, options, [&waiter](const Status& status) { waiter.set(status); });
  return waiter.wait();
}

Node::Inside::Passage Node::Inside::passage(const HashRead& read) const {
  if (std::optional<Passage> after = after_removals(read.options.reads)) {
    const std::array field{read.field ? std::string_view(*read.field) : std::string_view()};
    node::OverdueKeys overdue(runtime->slot(), runtime->now() - read.began);
    overdue.skips_backlogs = removals_under_way > 0;
    if (overdue.check(read.table, read.key, read.field ? node::ReadFields(field) : std::nullopt)) {
      after->removes_since = runtime->now();
      start_removals(overdue.take_removals());
      return *after;
    }
  }
  if (const std::optional<Passage> fixed = chosen(read.options.reads)) return *fixed;
  std::array keys{store::Key{read.key}};
  return by_lease(read.table, keys);
}

void Node::Inside::pass_hash(HashRead read, node::FenceDone done) const {
  const Passage next = passage(read);
  const Duration timeout = std::max(read.options.timeout.value_or(request_timeout), Duration());
  const ReadOptions options{.reads = read.options.reads,
                            .timeout = timeout - (runtime->now() - read.began)};
  if (next.kind != Passage::Kind::kCommit || read.field)
    return pass(next, options, std::move(done));
  if (*options.timeout <= Duration::zero()) {
    return done(Status::unavailable(
        "the expired fields of the hash were not removed before the deadline; try again"));
  }
  pass(next, options, [this, read = std::move(read), done = std::move(done)](const Status& status) {
    status.ok() ? pass_hash(read, done) : done(status);
  });
}

Status Node::Inside::pass_hash(HashRead read) const {
  if (!may_block().ok()) return pass(passage(read), read.options);
  return wait_for<Status>([&](auto done) { pass_hash(std::move(read), done); });
}

size_t write_room(const Node& node, const Moment& moment) {
  const size_t limit = TableAccess::inside(node).runtime->slot().write_limit();
  return limit - std::min(limit, MomentAccess::inside(moment).reading->store().memory_bytes());
}

Result<bool> await_removal(const Node& node, std::string_view table, std::string_view key,
                           node::ReadFields fields, Duration age) {
  return TableAccess::inside(node).await_removal(table, key, fields, age);
}

bool has_removals_under_way(const Node& node) {
  return TableAccess::inside(node).removals_under_way > 0;
}

bool Node::may_read(std::string_view table, std::string_view key, ReadOptions options) const {
  return inside_->passage(options.reads, table, key).open();
}
bool Node::may_read(std::string_view table, std::span<const std::string_view> keys,
                    ReadOptions options) const {
  return inside_->passage(options.reads, table, keys).open();
}
bool Node::may_read_table(std::string_view table, ReadOptions options) const {
  return inside_->passage_of_table(options.reads, table).open();
}
bool may_read_range(const Node& node, std::string_view table, const KeyRange& keys,
                    RangeOptions rows, Reads reads) {
  return TableAccess::inside(node).passage_of_range(reads, table, keys, rows).open();
}
bool Node::may_read_all(ReadOptions options) const {
  return inside_->passage_of_all(options.reads).open();
}

[[gnu::flatten]] bool try_leased_read(const Node& node, std::string_view table,
                                      std::string_view key,
                                      FunctionRef<void(std::string_view value)> use) {
  const node::Runtime* const runtime = runtime_for_optimistic_read(node);
  if (runtime == nullptr) return false;
  const OptimisticRead read(*runtime);
  const OptimisticRead::Row row = read.find(table, key);
  return read.is_linearizable(row) && read.deliver(table, row, use);
}

bool try_leased_read(const Node& node, const DependentKey& key, DeriveKey derive,
                     FunctionRef<void(std::string_view value)> use) {
  const node::Runtime* const runtime = runtime_for_optimistic_read(node);
  if (runtime == nullptr) return false;
  const OptimisticRead read(*runtime);
  const OptimisticRead::Row first = read.find(key.first_table, key.first_key);
  if (first.entry == nullptr || !holds_string(*first.entry)) return false;
  const std::optional<std::string_view> derived = derive(first.entry->value());
  if (!derived) return false;
  const OptimisticRead::Row row = read.find(key.table, *derived);
  return read.is_linearizable(first, row) && read.deliver(key.table, row, use);
}

uint64_t readable_keys(const Node& node, std::string_view table,
                       std::span<const std::string_view> keys, Reads reads) {
  const auto& inside = TableAccess::inside(node);
  const store::Reading reading(inside.runtime->slot());
  std::array<uint64_t, kReadableKeysMax> hashes;  // NOLINT: only the first are set and read
  const uint64_t readable = inside.readable(reads, table, keys, reading, hashes);
  if (readable != 0 && reads == Reads::kLocal) {
    inside.runtime->gate().count_local(static_cast<uint64_t>(std::popcount(readable)));
  }
  return readable;
}

void look_up_leased(const Node& node, std::string_view table,
                    std::span<const std::string_view> keys, Reads reads, std::span<View> views,
                    FunctionRef<size_t(const LeasedLookups&)> use) {
  const auto& inside = TableAccess::inside(node);
  const store::Reading reading(inside.runtime->slot());
  std::array<uint64_t, kReadableKeysMax> hashes;  // NOLINT: only the first are set and read
  uint64_t readable = inside.readable(reads, table, keys, reading, hashes);
  // `reading` is from before the check, and may lack an acknowledged write (read_gate.h, step 4).
  const Moment moment = node.moment();
  if (readable != 0 && !peek_hashed(moment, table, {reading.store(), keys, hashes}, views)) {
    readable = 0;
  }
  const size_t answered =
      use({.moment = moment, .readable = readable, .counts_uses = reading.store().usage().is_on()});
  if (answered > 0 && reads == Reads::kLocal) inside.runtime->gate().count_local(answered);
}

std::optional<PendingRange> list_pending_keys(const Node& node, Reads reads, uint64_t after,
                                              EachPendingKey each) {
  const auto& inside = TableAccess::inside(node);
  if (reads != Reads::kLocal || inside.reads != Reads::kLocal || inside.home.is_elsewhere()) {
    return std::nullopt;
  }
  const node::ReadGate& gate = inside.runtime->gate();
  gate.request_records();
  const LocalRead read(gate);
  if (!read.holds(inside.runtime->now())) return std::nullopt;
  const std::optional<node::PendingRecords::List> pending = gate.pending_records(after);
  if (!pending) return std::nullopt;
  uint64_t number = pending->last - pending->newest.size();
  for (const SharedBytes& record : pending->newest) {
    ++number;
    // The gate knows of a bad record, and of an operation without a key, before it is acknowledged.
    (void)machine::for_each_change(record.view(), [&](const value::Operation& operation) {
      if (value::names_key(operation.kind)) each(number, operation.table, operation.key);
    });
  }
  return PendingRange{.first = pending->first, .last = pending->last};
}

void mark_in_use(const Node& node) {
  node::Runtime& runtime = *TableAccess::inside(node).runtime;
  if (!runtime.gate().use().mark()) return;
  runtime.look([](const Status&, const node::NodeCore*, Instant) {});  // wakes the loop
}

void catch_up_for_login(Node& node, Duration patience, std::function<void()> done) {
  TableAccess::inside(node).runtime->look(
      [&node, patience, done = std::move(done)](const Status& status, const node::NodeCore* core,
                                                Instant now) {
        if (!status.ok() || !core->node().follows_log(now)) return done();
        node.fence({.timeout = patience}, [done](const Status&) { done(); });
      });
}

Status Node::fence(ReadOptions options) {
  return inside_->pass(inside_->passage_of_fence(options.reads), options);
}
void Node::fence(ReadOptions options, Callback<Status> callback) {
  if (!inside_->admits(callback)) return;
  inside_->pass(inside_->passage_of_fence(options.reads), options,
                [callback = std::move(callback)](const Status& status) { callback(status); });
}

std::string_view reads_name(Reads reads) {
  switch (reads) {
    case Reads::kLocal:
      return "local";
    case Reads::kLeader:
      return "leader";
    case Reads::kQuorum:
      return "quorum";
    case Reads::kStale:
      return "stale";
  }
  return "unknown";
}

}  // namespace ram
