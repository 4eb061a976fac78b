#include "sim/small/datasets.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>
#include <utility>

#include "sim/finale.h"
#include "store/reading.h"

namespace ram::sim::small {
namespace {

constexpr size_t kClients = 6;
constexpr Duration kThinkMax = std::chrono::milliseconds(600);
// Data that makes a copy slow, and that exceeds the memory of a refused joiner.
constexpr size_t kBallastKeys = 64;
constexpr size_t kBallastValueBytes = 500;
constexpr size_t kEntryOverheadBytes = 32;

uint64_t revision_at(const Process& process) {
  return store::Reading(process.place.slot()).revision().value;
}

}  // namespace

size_t snapshot_bytes(const Process& process) {
  const store::Store& store = process.place.slot().current();
  size_t bytes = 0;
  store.for_each_table([&](const store::Table& table) {
    uint64_t position = 0;
    do {
      position = store.walk(table, position, [&](const store::Entry& entry) {
        bytes += kEntryOverheadBytes + entry.key().size();
        if (!entry.is_tombstone() && !entry.is_tree()) bytes += entry.value().size();
      });
    } while (position != 0);
  });
  return bytes;
}

Datasets::Dataset::Dataset(Site& site)
    : calls(site.world(), site.swarm(), history),
      scene{site.world(), site.swarm(), calls, history, {}},
      agreement([&world = site.world()](const std::string& why) { world.fail(why); },
                [&world = site.world()](uint64_t word) { world.trace().note(word); }) {
  for (const auto make : {make_registers, make_counters, make_bank, make_locks}) {
    workloads.push_back(make(scene));
  }
}

Datasets::Datasets(Site& site, RunCounters& counters)
    : site_(site),
      counters_(counters),
      claims_(site.places(), [&site](const std::string& why) { site.world().fail(why); }) {
  for (size_t client = 0; client < kClients; ++client) {
    think(clients_.emplace_back(site_.world().stream("client", client)));
  }
}

// ---- clients ----

// A load balancer sends each request to any node that has data, whether it serves or not. A client
// does not wait for its answer, because a frozen node would hold up all of them.
void Datasets::think(Random& client) {
  site_.world().after(duration_up_to(client, kThinkMax), [this, &client] {
    think(client);
    if (site_.living().empty()) return;
    Process& process = *site_.living()[client.below(site_.living().size())];
    const auto cluster = clusters_.find(process.cluster());
    if (cluster == clusters_.end() || (!process.runs() && !client.one_in(8))) return;
    Dataset& dataset = *cluster->second.dataset;
    dataset.scene.places.clear();
    for (const Process* const other : site_.living()) {
      if (other->cluster() == process.cluster()) dataset.scene.places.push_back(&other->place);
    }
    if (dataset.ballast_written == 0) return write_ballast(dataset, process);
    dataset.workloads[client.below(dataset.workloads.size())]->act(process.place, client, [] {});
  });
}

void Datasets::write_ballast(Dataset& dataset, Process& process) {
  Transaction transaction;
  for (size_t key = 0; key < kBallastKeys; ++key) {
    transaction.edits.push_back({.kind = value::OperationKind::kPut,
                                 .key = {"ballast", std::to_string(key)},
                                 .value = std::string(kBallastValueBytes, 'b')});
  }
  dataset.calls.write(process.place, {std::move(transaction), /*tracked=*/true}, {},
                      [&dataset](const StoreOperation& operation) {
                        if (operation.ending == StoreOperation::Ending::kDone) {
                          ++dataset.ballast_written;
                        }
                      });
}

// ---- checks ----

const Datasets::Cluster& Datasets::cluster_of(const Process& process) {
  const auto [found, is_new] = clusters_.try_emplace(process.cluster());
  Cluster& cluster = found->second;
  if (!is_new) return cluster;
  const std::vector<ClusterId>& ancestors =
      process.place.core().node().machine().parameters().ancestors;
  if (ancestors.empty()) {
    site_.world().line("BOOTSTRAP at ", process.label());
    ++counters_.bootstraps;
    cluster.dataset = &datasets_.emplace_back(site_);
    return cluster;
  }
  cluster = clusters_.at(ancestors.front());
  ++cluster.heals;
  cluster.dataset->agreement.goes_on(ancestors.front(), process.cluster());
  check_revision_after_heal(process, *cluster.dataset);
  return cluster;
}

void Datasets::check_revision_after_heal(const Process& process, const Dataset& dataset) {
  const uint64_t revision = revision_at(process);
  if (revision >= dataset.revision) return;
  site_.world().fail("a heal loses writes: " + process.label() + " continues from revision " +
                     std::to_string(revision) + ", and " + std::to_string(dataset.revision) +
                     " was visible");
}

void Datasets::on_pass(Process& process) {
  World& world = site_.world();
  if (process.replica() == nullptr) return;
  Dataset& dataset = *cluster_of(process).dataset;
  const uint64_t revision = revision_at(process);
  // Each write takes at most one revision.
  if (revision > dataset.history.operations.size() + dataset.calls.open()) {
    world.fail("the revisions jump at " + process.label() + ", from " +
               std::to_string(dataset.revision) + " to " + std::to_string(revision));
  }
  dataset.revision = std::max(dataset.revision, revision);
  dataset.agreement.look(process.place.id(), process.place.core());
  claims_.look(world.now(), world.tick(), process.place);
  if (world.events() % 64 == 0) process.place.core().check_invariants();
}

void Datasets::on_end(Process& process) {
  for (Dataset& dataset : datasets_) {
    dataset.calls.end_all_at(process.place);
    dataset.agreement.forget(process.place.id());
  }
  if (process.replica() == nullptr) return;
  const auto& [dataset, heals] = cluster_of(process);
  const store::Reading reading(process.place.slot());
  FinalState& state = dataset->final_state;
  if (std::pair(heals, reading.revision().value) <= std::pair(dataset->final_heals, state.revision))
    return;
  dataset->final_heals = heals;
  state.revision = reading.revision().value;
  for (const std::string& token : dataset->calls.tokens()) {
    state.tokens[token] =
        look_up(reading, {"tokens", token}, ElapsedMs(std::numeric_limits<int64_t>::min()));
  }
}

void Datasets::check_histories() {
  World& world = site_.world();
  for (Dataset& dataset : datasets_) {
    if (!world.failed()) check_order_by_revision(world, dataset.history, dataset.final_state);
    if (!world.failed()) check_key_histories(world, dataset.history, counters_);
    const History::Counters& calls = dataset.history.counters;
    counters_.reads += calls.reads;
    counters_.reads_done += calls.reads_done;
    counters_.leased += calls.leased;
    counters_.writes += calls.writes;
    counters_.writes_done += calls.writes_done;
    counters_.writes_unknown += calls.writes_unknown;
    counters_.writes_refused += calls.writes_refused;
    counters_.elections += dataset.agreement.counters().elections;
    counters_.entries += dataset.agreement.counters().entries;
    counters_.states_joined += dataset.agreement.counters().states_joined;
    counters_.states_installed += dataset.agreement.counters().states_installed;
  }
}

}  // namespace ram::sim::small
