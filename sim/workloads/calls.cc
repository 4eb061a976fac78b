#include "sim/workloads/calls.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "node/writes/write_group.h"
#include "sim/mutants/injected.h"
#include "sim/workloads/collection_calls.h"
#include "value/answer.h"
#include "value/operation.h"

namespace ram::sim {

using Ending = StoreOperation::Ending;
using std::chrono::milliseconds;

namespace {

constexpr const char* kTokens = "tokens";

// What a reader takes for gone is what was removed. Only by mistake does it ask what time it is,
// and count on by itself from what its node heard.
ElapsedMs time_asked(const Place& place) {
  if (!injected::bug("expire-unseen")) return ElapsedMs(std::numeric_limits<int64_t>::min());
  constexpr int64_t kCountedOn = 50;
  return ElapsedMs(static_cast<int64_t>(place.slot().time()) + kCountedOn);
}

Duration random_up_to(Random& random, Duration most) {
  return Duration(static_cast<int64_t>(random.below(static_cast<uint64_t>(most.count()) + 1)));
}

}  // namespace

Transaction transaction_of(const machine::Attempt& attempt) {
  Transaction transaction;
  attempt.for_each_guard([&transaction](const value::Condition& guard) {
    transaction.conditions.push_back({.kind = guard.kind,
                                      .key = {std::string(guard.table), std::string(guard.key)},
                                      .revision = guard.revision.value,
                                      .upper = std::string(guard.upper),
                                      .count = guard.count});
  });
  for (const value::Operation& edit : attempt.edits()) {
    transaction.edits.push_back({.kind = edit.kind,
                                 .key = {std::string(edit.table), std::string(edit.key)},
                                 .value = std::string(edit.value),
                                 .delta = edit.until.ms != 0 ? edit.until.ms : edit.delta,
                                 .second = edit.second,
                                 .flags = edit.flags,
                                 .count = edit.count});
  }
  return transaction;
}

Version look_up(const store::Reading& reading, const KeyName& key, ElapsedMs time) {
  if (key.table.starts_with(kCollectionTables)) {
    return {.contents = std::make_shared<Contents>(contents_of(view_of(reading, key)))};
  }
  const store::Table* table = reading.table(key.table);
  if (table == nullptr) return {};
  const store::Entry* entry = reading.find(*table, reading.store().key(key.key));
  if (entry == nullptr || (entry->ends() && entry->end()->at <= time)) return {};
  return {entry->revision().value, std::string(entry->value())};
}

Calls::Calls(World& world, const Swarm& swarm, History& history)
    : world_(world), swarm_(swarm), history_(history), random_(world.stream("calls")) {}

Duration Calls::draw_timeout() {
  if (!random_.one_in(4)) return swarm_.request_timeout;
  return milliseconds(20) + random_up_to(random_, swarm_.request_timeout);
}

void Calls::open_call(uint64_t number, Place& place, StoreOperation operation, Done done) {
  operation.begun = world_.tick();
  world_.trace().note(number);
  Call& call = calls_[number];
  call.place = &place;
  call.operation = std::move(operation);
  call.done = std::move(done);
  call.opened = world_.now();
  call.deadline = kNever;
}

StoreOperation Calls::prepare(Write write) {
  ++numbers_;
  StoreOperation operation;
  operation.is_write = true;
  operation.tracked = write.tracked;
  operation.transaction = std::move(write.transaction);
  operation.collections = std::move(write.collections);
  if (write.tracked || operation.collections) {
    operation.token = token_of(numbers_);
    tokens_.push_back(operation.token);
    operation.transaction.edits.push_back({.kind = value::OperationKind::kAdd,
                                           .key = {kTokens, operation.token},
                                           .value = {},
                                           .delta = 1});
    // The step before it may fail alone.
    if (operation.collections) operation.transaction.edits.back().step = value::Step::kAll;
  }
  return operation;
}

void Calls::write(Place& place, Write write, std::optional<Duration> timeout, Done done) {
  const node::InReservation in = write.in;
  StoreOperation operation = prepare(std::move(write));
  std::string bytes = encode(operation.transaction);
  const Duration span = timeout ? *timeout : draw_timeout();
  const uint64_t number = numbers_;
  open_call(number, place, std::move(operation), std::move(done));
  ++history_.counters.writes;
  const auto deliver = in.id ? &Place::deliver : &Place::deliver_writes;
  (place.*deliver)([this, number, span, bytes, in](node::NodeCore& core, Instant now) {
    calls_.at(number).deadline = now + span;
    core.submit(
        now, bytes, now + span,
        [this, number, ended = false](const Status& status, const value::Reply* reply) mutable {
          if (std::exchange(ended, true)) world_.fail("a write ended twice");
          on_written(number, status, reply);
        },
        /*allow_oom=*/false, {}, in);
  });
}

// Like the Redis server's, it holds replies back until flush().
class Calls::Group final : public node::WriteGroup {
 public:
  explicit Group(Calls& calls) : calls_(calls) {}

  void add(uint64_t number, std::string_view transaction) {
    transactions.end().bytes(transaction);
    ++count;
    numbers_.push_back(number);
    has_ended_.push_back(false);
  }
  const std::vector<uint64_t>& numbers() const { return numbers_; }

  void on_reply(uint32_t index, const value::Reply& reply) override {
    held_.emplace_back(end(index), reply);
  }
  void on_failure(uint32_t index, const Status& why) override {
    calls_.on_written(end(index), why, nullptr);
  }
  void flush() override {
    if (held_.empty()) return;
    if (held_.size() < count && !std::exchange(is_split_, true)) {
      ++calls_.history_.counters.groups_split;
    }
    for (const auto& [number, reply] : std::exchange(held_, {})) {
      calls_.on_written(number, Status(), &reply);
    }
  }

 private:
  uint64_t end(uint32_t index) {
    if (has_ended_.at(index)) calls_.world_.fail("a write of a group ended twice");
    has_ended_[index] = true;
    return numbers_[index];
  }

  Calls& calls_;
  std::vector<uint64_t> numbers_;
  std::vector<bool> has_ended_;
  std::vector<std::pair<uint64_t, value::Reply>> held_;
  bool is_split_ = false;
};

void Calls::write_group(Place& place, std::vector<Write> writes, const Done& done) {
  const auto group = std::make_shared<Group>(*this);
  for (Write& write : writes) {
    StoreOperation operation = prepare(std::move(write));
    group->add(numbers_, encode(operation.transaction));
    open_call(numbers_, place, std::move(operation), done);
    ++history_.counters.writes;
  }
  ++history_.counters.groups;
  // Often so short that it ends between two records of the group.
  const Duration span =
      random_.one_in(3) ? random_up_to(random_, 8 * swarm_.calm.delay_max) : draw_timeout();
  place.deliver_writes([this, group, span](node::NodeCore& core, Instant now) {
    group->deadline = now + span;
    const bool is_patient = group->count % 3 == 0;  // its deadline moves with the node's progress
    if (is_patient) group->queueing.patience = span;
    for (const uint64_t number : group->numbers()) {
      calls_.at(number).deadline = is_patient ? kNever : group->deadline;
    }
    core.submit(now, group);
  });
}

void Calls::on_written(uint64_t number, const Status& status, const value::Reply* reply) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;  // its process is being torn down
  Call& call = found->second;
  const node::NodeCore& core = call.place->core();
  call.deadline = std::max(call.deadline, core.writes_wait_until());
  check_in_time(call);
  if (!status.ok()) {
    const Instant renewed = core.grants().renewed();
    if (renewed != kNever &&
        call.place->clock().now() - renewed < swarm_.parameters.failover_after &&
        status.message().find("deadline") != std::string::npos) {
      world_.fail("a write at " + call.place->name() + " timed out behind a long reservation");
    }
    if (status.code() == Code::kInvalid) world_.fail("invalid: " + status.message());
    end(number, status.perhaps_applied() ? Ending::kUnknown : Ending::kRefused);
    return;
  }
  if (reply == nullptr) {
    world_.fail("a write ended well, without a reply");
    return;
  }
  StoreOperation& operation = call.operation;
  operation.outcome = reply->outcome;
  operation.revision = reply->revision.value;
  operation.answers = answers_of(*reply);
  const size_t expected =
      reply->outcome == value::Outcome::kApplied ? operation.transaction.edits.size() : 0;
  if (operation.answers.size() != expected) world_.fail("a reply with too few or many answers");
  end(number, Ending::kDone);
}

void Calls::read(Place& place, std::vector<KeyName> keys, bool tracked,
                 std::optional<Duration> timeout, Done done) {
  StoreOperation operation;
  operation.tracked = tracked;
  operation.keys = std::move(keys);
  const Duration span = timeout ? *timeout : draw_timeout();
  const uint64_t number = ++numbers_;
  open_call(number, place, std::move(operation), std::move(done));
  start_read(number, span);
}

void Calls::read_range(Place& place, const node::RangeRead& range, See see, Done done) {
  StoreOperation operation;
  operation.tracked = true;
  const uint64_t number = ++numbers_;
  open_call(number, place, std::move(operation), std::move(done));
  calls_.at(number).range = range;
  calls_.at(number).see = std::move(see);
  start_read(number, draw_timeout());
}

void Calls::start_read(uint64_t number, Duration span) {
  // The other calls stand for probes, so that reads and writes also meet nodes that stay idle.
  if (number % 8 == 0) calls_.at(number).place->note_use();
  ++history_.counters.reads;
  using Trust = node::Trust;
  const std::optional<Trust> asked = !random_.one_in(6)  ? std::nullopt
                                     : random_.one_in(2) ? std::optional(Trust::kLeader)
                                                         : std::optional(Trust::kQuorum);
  calls_.at(number).place->run([this, number, span, asked] {
    const auto found = calls_.find(number);
    if (found == calls_.end()) return;
    found->second.deadline = found->second.place->clock().now() + span;
    if (asked) {
      fence(number, *asked);
    } else {
      take_lease(number);
    }
  });
}

// Whether the thread of a read loses the processor now: of one with many keys less often.
bool Calls::takes_time(const Call& call) {
  return random_.one_in(std::max<uint64_t>(swarm_.read_step_in, call.operation.keys.size()));
}

void Calls::step(uint64_t number, void (Calls::*next)(uint64_t number)) {
  if (!takes_time(calls_.at(number))) {
    (this->*next)(number);
    return;
  }
  world_.after(random_up_to(random_, swarm_.read_step_max), [this, number, next] {
    const auto open = calls_.find(number);
    if (open == calls_.end()) return;
    open->second.place->run([this, number, next] {
      if (calls_.contains(number)) (this->*next)(number);
    });
  });
}

void Calls::take_lease(uint64_t number) {
  Call& call = calls_.at(number);
  call.local.emplace(call.place->gate());
  const bool pending_first = injected::bug("pendingfirst");
  step(number, pending_first ? &Calls::look_at_pending : &Calls::look_at_clock);
}

void Calls::take_lease_late(uint64_t number) {
  Call& call = calls_.at(number);
  if (node::LocalRead(call.place->gate()).holds(call.place->clock().now())) {
    step(number, &Calls::look_at_applied);
  } else {
    fence(number, node::Trust::kLeader);
  }
}

void Calls::look_at_clock(uint64_t number) {
  Call& call = calls_.at(number);
  if (call.local->holds(call.place->clock().now())) {
    ++history_.counters.leased;
    step(number, &Calls::look_at_pending);
  } else {
    fence(number, node::Trust::kLeader);
  }
}

void Calls::look_at_pending(uint64_t number) {
  Call& call = calls_.at(number);
  if (injected::bug("nopending")) {
    step(number, &Calls::begin_reading);
    return;
  }
  const store::Store& store = call.place->slot().current();
  const std::vector<KeyName>& keys = call.operation.keys;
  if (call.see) call.local->touches_table(call.range.table);
  // A workload that was never at work has none.
  if (!keys.empty()) call.local->touches(store.key(keys[call.touched++].key).hash);
  const bool all = call.touched == keys.size();
  const auto next =
      injected::bug("pendingfirst") ? &Calls::take_lease_late : &Calls::look_at_applied;
  step(number, all ? next : &Calls::look_at_pending);
}

void Calls::look_at_applied(uint64_t number) {
  Call& call = calls_.at(number);
  if (call.local->ready() ||
      (call.see && !node::may_be_pending(call.place->gate(), call.place->slot(), call.range))) {
    step(number, &Calls::begin_reading);
    return;
  }
  ++history_.counters.waited;
  call.place->deliver([this, number](node::NodeCore& core, Instant now) {
    const auto found = calls_.find(number);
    if (found == calls_.end()) return;
    Call& waiting = found->second;
    waiting.deadline = std::max(waiting.deadline, now);  // its thread may be late itself
    core.wait_applied(now, waiting.local->wait_for(), waiting.deadline,
                      [this, number, ended = false](const Status& status) mutable {
                        if (std::exchange(ended, true)) world_.fail("a wait ended twice");
                        on_fenced(number, status);
                      });
  });
}

void Calls::fence(uint64_t number, node::Trust trust) {
  calls_.at(number).place->deliver_barrier(
      [this, number, trust](node::NodeCore& core, Instant now) {
        const auto found = calls_.find(number);
        if (found == calls_.end()) return;
        found->second.deadline =
            std::max(found->second.deadline, now);  // its thread may be late itself
        core.fence(now, found->second.deadline, trust,
                   [this, number, ended = false](const Status& status) mutable {
                     if (std::exchange(ended, true)) world_.fail("a fence ended twice");
                     on_fenced(number, status);
                   });
      });
}

void Calls::on_fenced(uint64_t number, const Status& status) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  check_in_time(found->second);
  if (!status.ok()) {
    end(number, Ending::kRefused);
    return;
  }
  // What follows is done by the reader's thread; in production the same one, or another.
  world_.after(random_up_to(random_, swarm_.read_step_max), [this, number] {
    const auto call = calls_.find(number);
    if (call == calls_.end()) return;
    call->second.place->run([this, number] {
      if (calls_.contains(number)) begin_reading(number);
    });
  });
}

void Calls::begin_reading(uint64_t number) {
  calls_.at(number).reading.reset();
  look_up(number);
}

void Calls::look_up(uint64_t number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  Call& call = found->second;
  if (!call.reading) call.reading = std::make_unique<store::Reading>(call.place->slot());
  if (!call.reading->store().has_data()) {
    call.reading.reset();
    return end(number, Ending::kRefused);
  }
  StoreOperation& operation = call.operation;
  operation.revision = call.reading->revision().value;
  if (call.see) call.see(*call.reading, operation);
  while (operation.seen.size() < operation.keys.size()) {
    const KeyName& key = operation.keys[operation.seen.size()];
    operation.seen.push_back(sim::look_up(*call.reading, key, time_asked(*call.place)));
    if (operation.seen.size() == operation.keys.size() || !takes_time(call)) continue;
    if (injected::bug("splitread")) call.reading.reset();
    // The thread loses the processor between two lookups.
    world_.after(random_up_to(random_, swarm_.read_step_max), [this, number] {
      const auto open = calls_.find(number);
      if (open != calls_.end()) open->second.place->run([this, number] { look_up(number); });
    });
    return;
  }
  call.reading.reset();
  end(number, Ending::kDone);
}

// A call ends by its deadline; of a process that was paused, soon after it went on.
void Calls::check_in_time(const Call& call) {
  const Duration grace = milliseconds(60);
  if (call.deadline == kNever || call.place->clock().now() <= call.deadline + grace) return;
  if (world_.now() - call.place->resumed_at() <= grace) return;
  world_.fail("a call ended too late at " + call.place->name());
}

void Calls::end(uint64_t number, Ending ending) {
  const auto found = calls_.find(number);
  Call call = std::move(found->second);
  calls_.erase(found);
  StoreOperation& operation = call.operation;
  operation.ending = ending;
  operation.ended = world_.tick();
  world_.trace().note(number << 3 | static_cast<uint64_t>(ending));
  world_.trace().note(operation.revision);
  History::Counters& counters = history_.counters;
  if (ending == Ending::kDone) {
    if (operation.revision > 0) history_.anything_known = true;
    ++(operation.is_write ? counters.writes_done : counters.reads_done);
    if (operation.outcome == value::Outcome::kConditionFailed) ++counters.conditions_failed;
  } else if (operation.is_write) {
    ++(ending == Ending::kUnknown ? counters.writes_unknown : counters.writes_refused);
  }
  if (operation.is_write || ending == Ending::kDone) history_.operations.push_back(operation);
  call.done(operation);
}

void Calls::end_all_at(Place& place) {
  std::vector<uint64_t> numbers;
  for (const auto& [number, call] : calls_) {
    if (call.place == &place) numbers.push_back(number);
  }
  for (uint64_t number : numbers) {
    calls_.at(number).reading.reset();
    end(number, Ending::kUnknown);
  }
}

WorldTime Calls::open_since() const {
  WorldTime since = world_.now();
  for (const auto& [number, call] : calls_) since = std::min(since, call.opened);
  return since;
}

std::string Calls::describe_open() const {
  std::string text;
  for (const auto& [number, call] : calls_) {
    text += (call.operation.is_write ? " write " : " read ") + std::to_string(number) + " at " +
            call.place->name();
  }
  return text;
}

}  // namespace ram::sim
