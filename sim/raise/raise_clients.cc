#include "sim/raise/raise_clients.h"

#include <chrono>

namespace ram::sim {

// A client does not wait for its call, so that some call meets each step of the raise.
void RaiseClients::start(Place& place) {
  world_.after(duration_up_to(random_, std::chrono::milliseconds(150)), [this, &place] {
    if (is_stopped_) return;
    if (place.lives()) act(place);
    start(place);
  });
}

void RaiseClients::act(Place& place) {
  if (random_.one_in(2)) return read(place);
  const auto done = [this, &place](const StoreOperation& write) { on_written(place, write); };
  if (random_.one_in(3)) return calls_.write_group(place, {next_write(), next_write()}, done);
  calls_.write(place, next_write(), {}, done);
}

Calls::Write RaiseClients::next_write() {
  const KeyName key{std::string(kTable), std::to_string(calls_.unique_value())};
  return {{.edits = {{.kind = value::OperationKind::kPut, .key = key, .value = "1"}}}};
}

void RaiseClients::on_written(const Place& place, const StoreOperation& operation) {
  const KeyName& key = operation.transaction.edits.front().key;
  if (check_success(place, operation) && operation.outcome == value::Outcome::kApplied) {
    acknowledged_.push_back(key);
  } else if (operation.ending == StoreOperation::Ending::kRefused) {
    refused_.push_back(key);
  }
}

void RaiseClients::read(Place& place) {
  const bool expects_value = !acknowledged_.empty();
  const KeyName key = expects_value ? acknowledged_.back() : KeyName{std::string(kTable), "none"};
  calls_.read(place, {key}, /*tracked=*/false, {}, [=, this, &place](const StoreOperation& read) {
    if (!check_success(place, read)) return;
    if (expects_value && !read.seen.front().value) {
      world_.fail("a read at " + place.name() + " misses the acknowledged write " + key.key);
    }
    check_stored(place);
  });
}

bool RaiseClients::check_success(const Place& place, const StoreOperation& operation) {
  if (operation.ending != StoreOperation::Ending::kDone) return false;
  if (place.core().level() < kLevelFive) {
    world_.fail(std::string(operation.is_write ? "a write" : "a read") + " succeeds at " +
                place.name() + " below level 5");
  }
  return true;
}

void RaiseClients::check_stored(const Place& place) {
  if (!place.slot().has_data()) return;
  const std::string wrong = stored_.check(store::Reading(place.slot()));
  if (!wrong.empty()) world_.fail(place.name() + " " + wrong);
}

void RaiseClients::check_data(const Place& place) {
  check_stored(place);
  const store::Reading reading(place.slot());
  const auto has = [&](const KeyName& key) {
    return look_up(reading, key, ElapsedMs{}).value.has_value();
  };
  for (const KeyName& key : acknowledged_) {
    if (!has(key)) world_.fail(place.name() + " lacks the acknowledged write " + key.key);
  }
  for (const KeyName& key : refused_) {
    if (has(key)) world_.fail(place.name() + " has the refused write " + key.key);
  }
}

}  // namespace ram::sim
