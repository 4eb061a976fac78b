#include "sim/shards/split_strikes.h"

#include <algorithm>

#include "node/peer/peer_message.h"

namespace ram::sim {

SplitStrikes::SplitStrikes(World& world, const Swarm& swarm, Stage& stage, Faults& faults,
                           const Deployment& deployment)
    : world_(world),
      swarm_(swarm),
      stage_(stage),
      faults_(faults),
      deployment_(deployment),
      random_(world.stream("split strikes")),
      count_max_(random_.between(2, 10)),
      prolongs_splits_(world.stream("long splits").one_in(5)) {
  faults.set_loss_rule([this](const Faults::Victims& victims) { return may_lose(victims); });
  stage.network().set_tap([this](size_t from, NodeId source, size_t to, const SharedBytes& frame) {
    return passes(from, source, to, frame);
  });
}

bool SplitStrikes::passes(size_t from, NodeId source, size_t to, const SharedBytes& frame) {
  const Deployment::Cluster* const sender = deployment_.cluster_at(*stage_.places()[from]);
  const Deployment::Cluster* const receiver = deployment_.cluster_at(*stage_.places()[to]);
  if (sender == nullptr || receiver == nullptr || sender->shard == receiver->shard) return true;
  if (const auto decoded = node::decode_frame(frame)) {
    last_frames_[{from, source, to, decoded->message.index()}] = frame;
  }
  return !muted_.contains({sender->shard, receiver->shard});
}

void SplitStrikes::mute(size_t from, size_t to) {
  world_.line("mute shard ", swarm_.shards[from].name, " for ", swarm_.shards[to].name);
  muted_.emplace(from, to);
}

std::function<void()> SplitStrikes::prepare_replay() {
  return [this, frames = last_frames_] {
    world_.line("replay ", frames.size(), " messages between shards");
    for (const auto& [route, frame] : frames) {
      const auto [from, source, to, kind] = route;
      const node::Peer peer{source, stage_.places()[from]->address()};
      stage_.places()[to]->deliver([peer, bytes = frame](node::NodeCore& core, Instant now) {
        core.receive(now, peer, bytes);
      });
    }
  };
}

// A child that has elected a leader has done so without the founders that are still copies.
bool SplitStrikes::may_lose(const Faults::Victims& victims) const {
  std::set<size_t> weakened;
  return std::ranges::all_of(victims, [&](const Place* victim) {
    const size_t shard = deployment_.shard_of(*victim);
    const Deployment::Cluster* const cluster = deployment_.cluster_at(*victim);
    if (cluster == nullptr) return false;
    if (cluster->shard == shard) return weakened.insert(shard).second && can_spare_one(shard);
    const consensus::Replica& replica = *victim->core().replica();
    return std::ranges::none_of(replica.committed().servers, [&](const consensus::Server& server) {
      return server.id == replica.id() && server.role == consensus::Role::kVoter;
    });
  });
}

// Whether all its nodes run, and agree that at least three of them vote.
bool SplitStrikes::can_spare_one(size_t shard) const {
  const auto places = deployment_.places_of(shard);
  const auto runs = [places](const consensus::Server& server) {
    return server.role != consensus::Role::kVoter || std::ranges::any_of(places, [&](auto& place) {
             return place->lives() && place->member() == server.id;
           });
  };
  return std::ranges::all_of(places, [&](const auto& place) {
    const Deployment::Cluster* const cluster = deployment_.cluster_at(*place);
    if (cluster == nullptr || cluster != deployment_.newest(shard)) return false;
    const consensus::Replica& replica = *place->core().replica();
    return !faults_.goes(*place) && !replica.installing() && replica.committed().voters() >= 3 &&
           replica.latest().voters() == replica.committed().voters() &&
           std::ranges::all_of(replica.latest().servers, runs);
  });
}

void SplitStrikes::aim(Place& place, size_t child) {
  while (faults_.is_active() && count_ < count_max_ && random_.one_in(3)) {
    ++count_;
    const Duration commit = 2 * swarm_.calm.delay_max + swarm_.pass_max + swarm_.disk.job_max;
    const Duration delay = random_.one_in(2) ? Duration(0) : duration_up_to(random_, 2 * commit);
    world_.after(delay, [this, &place, child] {
      const size_t shard = random_.one_in(2) ? child : swarm_.shards[child].parent;
      const auto places = deployment_.places_of(shard);
      Place* victim = random_.one_in(2) ? &place : deployment_.leader(shard);
      if (victim == nullptr || random_.one_in(2))
        victim = places[random_.below(places.size())].get();
      if (faults_.is_active()) strike(*victim, child);
    });
  }
}

void SplitStrikes::before_stop(size_t child) {
  if (!prolongs_splits_ || !faults_.is_active() || random_.one_in(2)) return;
  const auto places = deployment_.places_of(child);
  if (places.size() >= 3) cut_off(*places.back(), duration_up_to(random_, std::chrono::seconds(2)));
}

void SplitStrikes::after_grant(size_t parent) {
  if (!prolongs_splits_ || !faults_.is_active()) return;
  for (size_t other = 0; other < deployment_.size(); ++other) mute(other, parent);
  world_.after(std::chrono::milliseconds(2'500), [this] { unmute_all(); });
}

void SplitStrikes::strike(Place& victim, size_t child) {
  const Duration span = duration_up_to(random_, 4 * swarm_.parameters.failover_after);
  std::pair way{child, swarm_.shards[child].parent};
  switch (random_.below(9)) {
    case 0:
      return crash(victim);
    case 1:
      for (const auto& place : deployment_.places_of(deployment_.shard_of(victim))) crash(*place);
      return;
    case 2:
      for (const auto& place : stage_.places()) crash(*place);
      return;
    case 3:
    case 4:
      return cut_off(victim, span);
    case 5:
      world_.line("pause ", victim.name());
      return victim.pause(span);
    case 6:
      return prepare_replay()();
    default:
      if (random_.one_in(3)) std::swap(way.first, way.second);
      mute(way.first, way.second);
      world_.after(span, [this, way] { muted_.erase(way); });
  }
}

void SplitStrikes::crash(Place& place) {
  if (place.lives() && faults_.may_crash(place, /*strict=*/true)) faults_.crash(place);
}

void SplitStrikes::cut_off(const Place& place, Duration span) {
  faults_.cut_off(place);
  world_.after(span, [this, number = place.number()] {
    for (size_t other = 0; other < swarm_.places(); ++other) {
      stage_.network().mend(number, other);
      stage_.network().mend(other, number);
    }
  });
}

}  // namespace ram::sim
