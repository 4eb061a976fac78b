#include "sim/operator/tallies.h"

#include <algorithm>

#include "base/users_table.h"

namespace ram::sim {
namespace {

constexpr size_t kTallyUsersMax = 48;

KeyName tally_key() {
  return {"tallies", "sum"};
}

}  // namespace

void Tallies::start() {
  for (Place* place : scene_.places) think(*place);
}

bool Tallies::has_written(ClusterId cluster, WorldTime since) const {
  const auto found = tallies_.find(cluster);
  return found != tallies_.end() && found->second.last_write >= since;
}

bool Tallies::has_read(const Place& place, WorldTime since) const {
  const auto found = last_reads_.find(place.number());
  return found != last_reads_.end() && found->second >= since;
}

void Tallies::think(Place& place) {
  scene_.world.after(duration_up_to(random_, scene_.swarm.think_max), [this, &place] {
    if (!place.lives() || place.core().replica() == nullptr) return think(place);
    random_.one_in(2) ? add(place) : read(place);
  });
}

void Tallies::add(Place& place) {
  using value::OperationKind;
  Transaction transaction;
  transaction.edits = {{.kind = OperationKind::kAdd, .key = tally_key(), .value = {}, .delta = 1},
                       {.kind = OperationKind::kPut,
                        .key = {"padding", std::to_string(random_.below(16))},
                        .value = std::string(scene_.swarm.value_bytes, 'x')}};
  if (users_.size() < kTallyUsersMax && random_.one_in(6)) {
    users_.push_back("user" + std::to_string(users_.size()));
    transaction.edits.push_back({.kind = OperationKind::kPut,
                                 .key = {std::string(kUsersTable), users_.back()},
                                 .value = "on"});
  }
  const ClusterId cluster = place.core().cluster();
  const auto done = [this, &place, cluster, at_least = tallies_[cluster].seen + 1,
                     begun = scene_.world.now()](const StoreOperation& operation) {
    think(place);
    if (operation.ending != StoreOperation::Ending::kDone || operation.answers.empty()) return;
    if (place.core().cluster() != cluster) return;  // it was recovered meanwhile
    const int64_t sum = operation.answers[0].number;
    note_sum(place, sum, at_least);
    Tally& tally = tallies_[cluster];
    tally.last_write = std::max(tally.last_write.value_or(begun), begun);
    if (!tally.sums.insert(sum).second) {
      scene_.world.fail("an acknowledged write is lost: " + place.name() + " gives the sum " +
                        std::to_string(sum) + " again");
    }
  };
  scene_.calls.write(place, {std::move(transaction)}, {}, done);
}

void Tallies::read(Place& place) {
  const ClusterId cluster = place.core().cluster();
  const auto done = [this, &place, cluster, at_least = tallies_[cluster].seen,
                     begun = scene_.world.now()](const StoreOperation& operation) {
    think(place);
    if (operation.ending != StoreOperation::Ending::kDone) return;
    if (place.core().cluster() != cluster) return;
    note_sum(place, number_in(operation.seen[0].value).value_or(0), at_least);
    last_reads_[place.number()] = begun;
  };
  scene_.calls.read(place, {tally_key()}, /*tracked=*/false, {}, done);
}

void Tallies::note_sum(const Place& place, int64_t sum, int64_t at_least) {
  if (sum < at_least) {
    scene_.world.fail("an acknowledged write is lost: " + place.name() + " has the sum " +
                      std::to_string(sum) + ", and not at least " + std::to_string(at_least));
  }
  int64_t& seen = tallies_[place.core().cluster()].seen;
  seen = std::max(seen, sum);
}

}  // namespace ram::sim
