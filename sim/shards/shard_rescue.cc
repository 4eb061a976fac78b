#include "sim/shards/shard_rescue.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/reason.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

ShardRescue::ShardRescue(const Scene& scene, Faults& faults, Deployment& deployment,
                         ShardOperator& admin, ClusterClients& clients, std::function<void()> calm)
    : scene_(scene),
      world_(scene.world),
      swarm_(scene.swarm),
      faults_(faults),
      deployment_(deployment),
      admin_(admin),
      clients_(clients),
      calm_(std::move(calm)),
      tools_(scene, deployment, admin),
      random_(world_.stream("shard rescue")) {
  for (const char* const tag : kHashTags) {
    for (const char* const name : {"a", "b"}) keys_.push_back({"backup", std::string(tag) + name});
  }
}

void ShardRescue::play() {
  if (world_.failed()) return;
  admin_.hold_repairs(true);
  !swarm_.disks.empty() && random_.one_in(2) ? move_shards() : lose_shards();
  admin_.hold_repairs(false);
}

// ---- the scenarios ----

// With a current --split-from, the shards must meet without help.
void ShardRescue::move_shards() {
  const Shards moved = draw_shards();
  const bool updates_split_from = random_.one_in(2);
  world_.line("MOVE of ", moved.size(), " shards", updates_split_from ? "" : ", with old flags");
  for (const size_t shard : moved) {
    for (const auto& place : deployment_.places_of(shard)) place->lose_power(Unsynced::kTorn);
    counters_.moved_disks += swarm_.shards[shard].nodes;
  }
  give_new_addresses(moved, updates_split_from);
  for (const size_t shard : moved) start_soon(shard);
  pursue([&] {
    const size_t one = random_.below(deployment_.size());
    const size_t other = random_.below(deployment_.size());
    const Place* const leader = deployment_.leader(one);
    if (!updates_split_from && leader != nullptr && is_reported_silent(other, *leader)) {
      ++counters_.advice_steps;
      const Status told = tools_.introduce(one, other);
      if (told.code() == Code::kInvalid) world_.fail("--also is refused: " + told.message());
    }
    const std::string why = deployment_.unsettled();
    return why.empty() ? Status() : Status::unavailable(why);
  });
}

void ShardRescue::lose_shards() {
  const Shards lost = draw_shards();
  Shards survivors = all_shards();
  std::erase_if(survivors, [&lost](size_t shard) { return std::ranges::count(lost, shard) > 0; });
  const bool restores = survivors.empty() || !random_.one_in(3);
  const bool has_moved = random_.one_in(4);
  const bool revokes = random_.one_in(2);

  set_user(all_shards(), true);
  for (const KeyName& key : keys_) put(key, "dumped");
  tools_.dump(keys_);
  for (const KeyName& key : keys_) put(key, "later");
  // The deletion may not have reached all shards.
  if (revokes) {
    set_user(survivors.empty() || random_.one_in(2) ? all_shards() : Shards{survivors.back()},
             false);
  }
  if (world_.failed()) return;

  world_.line("LOSS of ", lost.size(), " shards", restores ? ", with a dump" : "",
              has_moved ? ", at new addresses" : "");
  for (const size_t shard : lost) wipe(shard);
  if (!survivors.empty() && random_.one_in(4)) expect_reports_of_silence(lost);
  if (has_moved) give_new_addresses(lost, /*updates_split_from=*/true);
  for (const size_t shard : lost) start_soon(shard);
  tools_.on_batch = [this, loses_again = random_.one_in(6)](size_t shard) mutable {
    if (!is_lost(shard) || !std::exchange(loses_again, false)) return;
    wipe(shard);
    start_soon(shard);
  };
  ShardTools::Flags flags;
  pursue([&] { return follow_advice(restores, has_moved, flags); });

  for (const KeyName& key : keys_) {
    const char* const of_lost = restores ? "dumped" : "";
    expect_key(key, std::ranges::count(lost, shard_of(key)) > 0 ? of_lost : "later",
               "is wrong after a repair or restore");
  }
  // After a total loss, only the dump has users.
  expect_user(lost, !revokes || survivors.empty());

  for (const KeyName& key : keys_) put(key, "newest");
  set_user(all_shards(), false);
  tools_.repeat_old_writes();
  admin_.repeat_old_requests();
  for (const KeyName& key : keys_) expect_key(key, "newest", "is overwritten by a restore");
  expect_user(all_shards(), false);
}

// ---- their steps ----

ShardRescue::Shards ShardRescue::all_shards() const {
  Shards shards(deployment_.size());
  std::iota(shards.begin(), shards.end(), 0);
  return shards;
}

ShardRescue::Shards ShardRescue::draw_shards() {
  Shards shards = all_shards();
  if (random_.one_in(4)) return shards;
  const uint64_t mask = random_.between(1, (uint64_t{1} << shards.size()) - 2);
  std::erase_if(shards, [mask](size_t shard) { return (mask >> shard & 1U) == 0; });
  return shards;
}

void ShardRescue::give_new_addresses(const Shards& shards, bool updates_split_from) {
  const auto addresses_of = [this](size_t shard) {
    std::vector<std::string> addresses;
    for (const auto& place : deployment_.places_of(shard)) addresses.push_back(place->address());
    return addresses;
  };
  // Parents come first.
  for (const size_t shard : shards) {
    const auto places = deployment_.places_of(shard);
    for (const auto& place : places) place->set_address("new-" + place->address());
    for (const auto& place : places) {
      if (places.size() > 1) place->set_join(addresses_of(shard));
      if (shard == 0 || !updates_split_from) continue;
      place->set_options([parents = addresses_of(swarm_.shards[shard].parent)](
                             node::CoreOptions& options) { options.split_from = parents; });
    }
  }
}

void ShardRescue::start_soon(size_t shard) {
  for (const auto& place : deployment_.places_of(shard)) {
    place->set_enabled(true);
    world_.after(duration_up_to(random_, milliseconds(500)), [node = place.get()] {
      if (!node->lives()) node->start();
    });
  }
}

void ShardRescue::wipe(size_t shard) {
  ++counters_.shards_emptied;
  deployment_.lose(shard);
  clients_.on_loss();
  for (const auto& place : deployment_.places_of(shard)) {
    place->set_enabled(false);
    if (place->lives()) faults_.kill(*place, {});
    if (place->has_disk()) place->disk().wipe();
  }
}

bool ShardRescue::is_lost(size_t shard) const {
  const Deployment::Cluster* const cluster = deployment_.newest(shard);
  return cluster == nullptr || !cluster->self;
}

bool ShardRescue::is_reported_silent(size_t shard, const Place& at) const {
  const NodeStatus status = at.status();
  return std::ranges::count(status.reasons, HealthCode::kShardSilent, &HealthReason::code) > 0 &&
         std::ranges::any_of(status.other_shards, [&](const OtherShard& other) {
           return other.silent && other.name == swarm_.shards[shard].name;
         });
}

void ShardRescue::expect_reports_of_silence(const Shards& lost) {
  // A replay of old hints may delay it.
  const WorldTime end = world_.now() + seconds(15) + 4 * swarm_.parameters.failover_after;
  for (const Place* const place : scene_.places) {
    for (const size_t shard : lost) {
      while (place->lives() && !is_reported_silent(shard, *place) && !world_.failed()) {
        if (world_.now() > end) world_.fail(place->name() + " does not report a silent shard");
        world_.run_until(world_.now() + milliseconds(250));
      }
    }
  }
}

void ShardRescue::pursue(const std::function<Status()>& step) {
  faults_.hold(false);
  const WorldTime calm_at = world_.now() + duration_up_to(random_, seconds(10));
  Status last = Status::unavailable("nothing");
  while (!last.ok() && !world_.failed()) {
    if (world_.now() > calm_at && faults_.is_active()) calm_();
    if (world_.now() > calm_at + seconds(60)) {
      world_.fail("the advice does not lead to a served deployment: " + last.message() +
                  deployment_.describe());
    }
    world_.run_until(world_.now() + milliseconds(200));
    last = step();
  }
  calm_();
}

// The operator knows which shards it has lost, and whether they have new addresses.
Status ShardRescue::follow_advice(bool restores, bool has_moved, ShardTools::Flags& flags) {
  Shards lost = all_shards();
  std::erase_if(lost, [this](size_t shard) { return !is_lost(shard); });
  if (!restores && lost.empty()) return {};
  std::erase_if(flags.without, [this](const std::string& name) {
    return !is_lost(deployment_.shard_named(name));
  });
  const Status status =
      restores ? tools_.restore(flags.all_lost ? 0 : random_.below(deployment_.size()), flags)
               : tools_.repair(lost[random_.below(lost.size())], flags);
  const Reason advice = reason_of(status);
  if (advice == Reason::kNoShardHasData) {
    ++counters_.advice_steps;
    (lost.size() == deployment_.size() ? flags.all_lost : flags.names_all) = true;
  } else if (advice == Reason::kShardSilent && (has_moved || has_met_late_call_)) {
    ++counters_.advice_steps;
    flags.names_all = true;
    flags.without.clear();
    for (const size_t shard : lost) flags.without.push_back(swarm_.shards[shard].name);
  } else if (advice == Reason::kNotAllLost) {
    // A late call of a lost shard refuses --all-lost for a while. A node in doubt remembers the
    // caller, so the command may then need --without for it.
    has_met_late_call_ = true;
  } else if (status.code() == Code::kInvalid) {
    world_.fail("a repair or restore gives up: " + status.message());
  }
  world_.line("the operator hears: ", status.message());
  return restores || !status.ok() ? status : Status::unavailable("other shards may be left");
}

// ---- keys and users ----

size_t ShardRescue::shard_of(const KeyName& key) const {
  size_t shard = 0;
  while (!swarm_.shards.at(shard).range.has_key(key.key)) ++shard;
  return shard;
}

void ShardRescue::put(const KeyName& key, const std::string& value) {
  if (tools_.write(shard_of(key), {.edits = {{value::OperationKind::kPut, key, value}}})) return;
  world_.fail("all is well, and a write of " + key.key + " fails");
}

void ShardRescue::set_user(const Shards& shards, bool exists) {
  const Edit edit = exists ? Edit{value::OperationKind::kPut, ShardTools::user(), "on"}
                           : Edit{value::OperationKind::kErase, ShardTools::user()};
  for (const size_t shard : shards) {
    if (!tools_.write(shard, {.edits = {edit}})) world_.fail("all is well, and a user is refused");
  }
}

void ShardRescue::expect_key(const KeyName& key, const std::string& value,
                             const std::string& otherwise) {
  const std::optional<std::string> found = tools_.read(shard_of(key), key);
  if (found == value) return;
  world_.fail(key.key + " " + otherwise + ": '" + found.value_or("no answer") + "', and not '" +
              value + "'");
}

void ShardRescue::expect_user(const Shards& shards, bool exists) {
  for (const size_t shard : shards) {
    if (tools_.read(shard, ShardTools::user()) == (exists ? "on" : "")) continue;
    world_.fail((exists ? "a user is missing at shard " : "a deleted user is back at shard ") +
                swarm_.shards[shard].name);
  }
}

}  // namespace ram::sim
