#include "sim/shards/slot_history.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "base/table_name.h"
#include "sim/mutants/injected.h"
#include "sim/workloads/collection_calls.h"

namespace ram::sim {
namespace {

constexpr const char* kSlotRegisters = "registers";
constexpr const char* kSlotLists = "lists";

std::string replies_table() {
  constexpr auto kName = system_table_name("replies");
  return {kName.data(), kName.size()};
}

// The edit of a collection that goes with the pipelined write `number`. A long name makes a tree.
CollectionCall collection_edit(const std::string& key, int64_t number) {
  Random random(static_cast<uint64_t>(number));
  const std::string name = member_name(random.below(12));
  const std::string text = std::to_string(number);
  const std::vector<CollectionCommand> choices = {
      {Verb::kHashSet, {key + "hash"}, {{.key = name, .value = text}}},
      {Verb::kSetAdd, {key + "set"}, {{.key = name}}},
      {Verb::kSetRemove, {key + "set"}, {{.key = name}}},
      {Verb::kScoreIncrement, {key + "scores"}, {{.score = 1, .key = name}}},
      {Verb::kListPush, {key + "list"}, {{.value = name}, {.value = text}}},
      {Verb::kListPop, {key + "list"}, {}, 1},
      {Verb::kStreamAdd, {key + "stream"}, {{.value = text}}}};
  CollectionCommand command = choices[random.below(choices.size())];
  command.begins_step = false;
  return {std::string(kCollectionTables), {command}};
}

}  // namespace

SlotHistory::SlotHistory(const Scene& scene, const Deployment& deployment, std::string key,
                         uint64_t revision)
    : scene_(scene), deployment_(deployment), key_(std::move(key)), revision_(revision) {}

void SlotHistory::act(Place& place, Random& random) {
  const uint64_t dice = random.below(16);
  if (dice < 4) return read(place, kSlotRegisters);
  if (dice < 6) return read(place, kExpiringTable);
  if (dice < 7) return put_with_ttl(place, std::chrono::milliseconds(random.between(5, 1'000)));
  if (dice < 8) return attempt(place, kSlotRegisters);
  if (dice < 10) return attempt(place, replies_table());
  if (dice < 14) return pipeline(place);
  const int64_t number = scene_.calls.unique_value();
  const Edit edit{value::OperationKind::kExchange, {kSlotRegisters, key_}, std::to_string(number)};
  write(place, {.edits = {edit}}, {.kind = KeyOperation::Kind::kExchange, .argument = number});
}

void SlotHistory::read_all(Place& place) {
  for (const char* table : {kSlotRegisters, kExpiringTable, kSlotLists}) read(place, table, true);
  read(place, replies_table(), true);
}

bool SlotHistory::is_served_at(const Place& place) const {
  return deployment_.self_at(place) != nullptr &&
         place.slot().current().served_slots().range.has_key(key_);
}

bool SlotHistory::may_read_at(const Place& place) const {
  const ShardSelf* const self = deployment_.self_at(place);
  return injected::bug("shard-dumprange") && self != nullptr ? self->range.has_key(key_)
                                                             : is_served_at(place);
}

// A read of one key ends in the same step in which it takes its snapshot.
void SlotHistory::read(Place& place, const std::string& table, bool must_succeed) {
  const auto done = [this, &place, table, must_succeed,
                     was_served = is_served_at(place)](const StoreOperation& call) {
    if (call.ending != StoreOperation::Ending::kDone || is_abandoned_ ||
        !(injected::bug("shard-checkfirst") ? was_served : may_read_at(place))) {
      if (must_succeed) scene_.world.fail("all is well, and a read fails at " + place.name());
      return;
    }
    const Version& seen = call.seen.front();
    if (table == kSlotLists) {
      check_list(seen.value.value_or(""));
      return check_collections(place, seen.value.value_or(""));
    }
    const KeyValue number = number_in(seen.value);
    if (number) note_revision(*number, seen.revision);
    histories_[table].push_back({.begun = call.begun, .ended = call.ended, .value = number});
  };
  scene_.calls.read(place, {{table, key_}}, /*tracked=*/false, scene_.swarm.patience(), done);
}

void SlotHistory::write(Place& place, Transaction transaction, KeyOperation operation) {
  const auto done = [this, operation, floor = revision_](const StoreOperation& call) mutable {
    operation.unknown = call.ending == StoreOperation::Ending::kUnknown || is_abandoned_;
    operation.begun = call.begun;
    operation.ended = call.ended;
    if (!operation.unknown) {
      if (call.answers.empty()) return;  // it was not applied
      operation.value = number_in(call.answers.front().value);
      operation.done = true;
      if (call.revision <= floor) scene_.world.fail("the revisions of " + key_ + " do not rise");
      note_revision(operation.argument, call.revision);
    }
    histories_[call.transaction.edits.front().key.table].push_back(operation);
  };
  scene_.calls.write(place, {std::move(transaction)}, {}, done);
}

void SlotHistory::note_revision(int64_t value, uint64_t revision) {
  revision_ = std::max(revision_, revision);
  if (revisions_.try_emplace(value, revision).first->second != revision) {
    scene_.world.fail("a value of " + key_ + " has changed its revision");
  }
}

void SlotHistory::put_with_ttl(Place& place, std::chrono::milliseconds ttl) {
  const int64_t number = scene_.calls.unique_value();
  // Cluster time counts whole milliseconds.
  scene_.world.after(ttl - std::chrono::milliseconds(1), [this, number] {
    histories_[kExpiringTable].push_back({.kind = KeyOperation::Kind::kExpire,
                                          .expected = number,
                                          .unknown = true,
                                          .begun = scene_.world.tick()});
  });
  const Edit edit{
      value::OperationKind::kPutUntil, {kExpiringTable, key_}, std::to_string(number), ttl.count()};
  write(place, {.edits = {edit}}, {.kind = KeyOperation::Kind::kPut, .argument = number});
}

void SlotHistory::attempt(Place& place, const std::string& table) {
  if (!place.slot().has_data()) return;
  KeyOperation swap{.kind = KeyOperation::Kind::kCompareAndSet,
                    .argument = scene_.calls.unique_value()};
  Transaction transaction;
  {
    const store::Reading reading(place.slot());
    const ElapsedMs time = place.slot().time();
    machine::Attempt run(reading, {.stamp = time, .elapsed = time});
    if (!run.served().range.has_key(key_) && !injected::bug("shard-noslot")) return;
    if (const value::Cell& cell = run.look(table, key_); cell.exists()) {
      swap.expected = number_in(std::string(cell.value()));
    }
    value::Reply reply;
    const Edit edit{value::OperationKind::kPut, {table, key_}, std::to_string(swap.argument)};
    run.run(encode({.edits = {edit}}), reply);
    if (run.has_unserved_key()) return;
    transaction = transaction_of(run);
  }
  write(place, std::move(transaction), swap);
}

// A client follows MOVED when it has all replies. If the node still serves the slot, the reply was
// TRYAGAIN, and the client retries behind its later writes.
void SlotHistory::pipeline(Place& place) {
  const int64_t number = scene_.calls.unique_value();
  // Around a doubt the reply is CLUSTERDOWN, which is no redirect.
  if (connected_to_ != nullptr &&
      deployment_.count(deployment_.shard_of(*connected_to_), ShardStep::kDoubt) > 0) {
    redirected_.clear();
  }
  if (connected_to_ != nullptr && is_served_at(*connected_to_)) {
    redirected_.insert(redirected_.begin(), number);
  } else if (in_flight_ == 0 && is_served_at(place)) {
    connected_to_ = &place;
    redirected_.push_back(number);
  } else {
    return;
  }
  append(std::exchange(redirected_, {}));
}

void SlotHistory::append(const std::vector<int64_t>& numbers) {
  std::vector<Calls::Write> writes(numbers.size());
  for (size_t i = 0; i < numbers.size(); ++i) {
    writes[i].transaction.edits = {
        {value::OperationKind::kAppend, {kSlotLists, key_}, std::to_string(numbers[i]) + " "}};
    const EncodedCall call(collection_edit(key_, numbers[i]));
    for (const Edit& edit : call.transaction().edits) writes[i].transaction.edits.push_back(edit);
  }
  in_flight_ += numbers.size();
  scene_.calls.write_group(*connected_to_, std::move(writes), [this](const StoreOperation& call) {
    --in_flight_;
    const int64_t number = std::stoll(call.transaction.edits.front().value);
    if (call.ending == StoreOperation::Ending::kUnknown) unknown_.insert(number);
    if (!call.answers.empty()) acknowledged_.insert(number);
    if (call.outcome == value::Outcome::kNotServed) redirected_.push_back(number);
  });
}

void SlotHistory::check_list(const std::string& list) {
  std::vector<int64_t> known;
  std::set<int64_t> optional = unknown_;
  std::istringstream words(list);
  for (int64_t number = 0; words >> number;) {
    if (optional.erase(number) == 0) known.push_back(number);
  }
  if (!std::ranges::equal(known, acknowledged_)) {
    scene_.world.fail("pipelined writes of " + key_ + " are lost, doubled or reordered: " + list);
  }
}

// The list says which writes were applied, and in what order.
void SlotHistory::check_collections(const Place& place, const std::string& list) {
  const store::Reading reading(place.slot());
  const auto stored = [&](const char* kind) {
    return contents_of(view_of(reading, {std::string(kCollectionTables), key_ + kind}));
  };
  CollectionModel model;
  for (const Item& entry : stored("stream").items) model.learn_id(entry);
  std::istringstream words(list);
  for (int64_t number = 0; words >> number;) {
    if (!model.run(collection_edit(key_, number).commands, {})) {
      return scene_.world.fail("the stream of " + key_ + " has lost an entry");
    }
  }
  for (const char* const kind : {"hash", "set", "scores", "list", "stream"}) {
    if (model.observe(key_ + kind, stored(kind))) continue;
    scene_.world.fail(key_ + kind + " at " + place.name() + " is " + describe(stored(kind)) +
                      ", and not " + describe(model.at(key_ + kind)));
  }
}

void SlotHistory::check(RunCounters& counters) const {
  for (const auto& [table, history] : histories_) {
    const LinearizableResult result = check_linearizable(history);
    ++counters.keys_searched;
    counters.states_searched += result.states;
    if (result.verdict == Verdict::kUndecided) ++counters.keys_undecided;
    if (result.verdict != Verdict::kNotLinearizable) continue;
    scene_.world.fail(key_ + " in " + (is_system_table(table) ? "the system table" : table) +
                      " is not linearizable: " + result.explanation);
  }
}

}  // namespace ram::sim
