#include "sim/loss.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/peer/member_description.h"
#include "sim/receivers.h"

namespace ram::sim {

using consensus::Configuration;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// From when it is said that the others are dead until one survivor has recovered.
constexpr Duration kRecoverMax = seconds(40);

size_t voters_among(const std::vector<Place*>& places, const Configuration& members) {
  size_t voters = 0;
  for (const consensus::Server& server : members.servers) {
    if (server.role != consensus::Role::kVoter) continue;
    voters += std::any_of(places.begin(), places.end(),
                          [&](const Place* place) { return place->member() == server.id; });
  }
  return voters;
}

bool has_replica(const Place& place) {
  return place.lives() && place.core().replica() != nullptr;
}

bool has_data(const Place& place) {
  return has_replica(place) && place.slot().has_data();
}

// It has dropped its data, or may yet, and no directory has that.
bool may_lose_data(const Place& place) {
  const node::LocalNode& node = place.core().node();
  return receives(place) && node.shares().is_tight() && !node.has_disk();
}

bool is_admitted(const Place& place) {
  return has_replica(place) &&
         place.core().replica()->committed().find(place.member()) != nullptr &&
         place.core().replica()->latest().find(place.member()) != nullptr;
}

bool knows_address_of(const Place& place, const Place& other) {
  const auto& servers = place.core().replica()->latest().servers;
  return std::any_of(servers.begin(), servers.end(), [&](const consensus::Server& server) {
    const auto description = node::decode_description(server.description);
    return description && description->address == other.address();
  });
}

}  // namespace

Loss::Loss(World& world, const Swarm& swarm, Faults& faults, Ambush& ambush, Agreement& agreement,
           const Claims& claims, History& history, Places& places)
    : world_(world),
      swarm_(swarm),
      faults_(faults),
      ambush_(ambush),
      agreement_(agreement),
      claims_(claims),
      history_(history),
      places_(places),
      random_(world.stream("loss")),
      receivers_(world.stream("loss of sources")),
      joiners_(world.stream("loss around joiners")) {}

Duration Loss::draw(Duration low, Duration high) {
  return Duration(static_cast<int64_t>(
      random_.between(static_cast<uint64_t>(low.count()), static_cast<uint64_t>(high.count()))));
}

// One that receives a state has the one before, and no log.
Loss::LogEnd Loss::log_of(const Place& place) const {
  const node::NodeCore& core = place.core();
  const consensus::Replica& replica = *core.replica();
  // A snapshot from a follower can be newer than the index that the leader told the node to get.
  if (!replica.installing() && replica.last() >= core.applied()) {
    return {replica.term_at(replica.last()), replica.last()};
  }
  return {agreement_.term_of(core.cluster(), core.applied()), core.applied()};
}

void Loss::start() {
  if (!swarm_.losses) return;
  stopped_ = false;
  world_.after(draw(seconds(1), swarm_.length / 2), [this] { strike(); });
  ask();
}

void Loss::strike() {
  if (stopped_) return;
  if (!history_.anything_known) {
    world_.after(milliseconds(100), [this] { strike(); });
    return;
  }
  ambush_.stop();
  faults_.hold(true);
  if (swarm_.orphans && receivers_.one_in(2)) {
    strike_around_a_receiver();
    return;
  }
  if (joiners_.one_in(2) && strike_around_a_joiner()) return;
  // Apart, they get logs that differ.
  if (random_.one_in(2)) faults_.partition();
  world_.after(draw(Duration(0), milliseconds(800)), [this] { kill({}); });
}

void Loss::strike_around_a_receiver() {
  Place& one = *places_[receivers_.below(places_.size())];
  faults_.cut_off(one);
  when([this, &one] { return fell_behind(one, places_); }, seconds(4),
       [this, &one] {
         faults_.calm();
         when([&one] { return receives(one); }, seconds(1),
              [this, &one] {
                kill(receives(one) ? std::vector<Place*>{&one} : std::vector<Place*>());
              });
       });
}

bool Loss::strike_around_a_joiner() {
  std::vector<Place*> followers;
  Place* leader = nullptr;
  for (const auto& place : places_) {
    if (faults_.goes(*place)) return false;
    if (!is_admitted(*place)) continue;
    if (place->core().replica()->is_leader()) {
      leader = place.get();
    } else if (place->number() < swarm_.founders) {
      followers.push_back(place.get());
    }
  }
  if (leader == nullptr || followers.size() < 2) return false;
  const size_t first = joiners_.below(followers.size());
  Place* behind = followers[first];
  Place* joiner = followers[(first + 1) % followers.size()];
  const NodeId former = joiner->member();
  const bool needs_behind = leader->core().replica()->latest().voters() <= 3;
  faults_.calm();
  if (!faults_.restart(*joiner)) return false;
  // The leader of three needs `behind` until it has removed the joiner's former incarnation.
  const auto can_spare_behind = [leader, joiner, former, needs_behind] {
    return !needs_behind || (has_data(*leader) && has_data(*joiner) &&
                             leader->core().replica()->committed().find(former) == nullptr);
  };
  const auto joiner_is_ahead = [this, behind, joiner] {
    return has_data(*behind) && has_data(*joiner) && log_of(*joiner) > log_of(*behind);
  };
  when(can_spare_behind, seconds(4), [this, behind, joiner, joiner_is_ahead] {
    if (stopped_) return end();  // nothing would mend the cut
    faults_.cut_off(*behind);
    when(joiner_is_ahead, seconds(4), [this, behind, joiner, joiner_is_ahead] {
      kill(joiner_is_ahead() ? std::vector<Place*>{behind, joiner} : std::vector<Place*>());
    });
  });
  return true;
}

void Loss::when(std::function<bool()> holds, Duration at_most, std::function<void()> then) {
  if (holds() || at_most <= Duration(0)) {
    then();
    return;
  }
  const Duration pause = milliseconds(1);
  world_.after(pause, [this, holds = std::move(holds), at_most, pause, then = std::move(then)] {
    when(holds, at_most - pause, then);
  });
}

void Loss::kill(const std::vector<Place*>& chosen) {
  const std::vector<Place*> survivors = draw_survivors(chosen);
  if (stopped_ || survivors.empty()) {
    end();
    return;
  }
  ++counters_.losses;
  counters_.to_receivers += survivors.size() == 1 && receives(*survivors[0]);
  lost_ = true;
  for (const auto& place : places_) place->disk().heal();
  world_.line("LOSS of all but ", survivors.size());
  for (const auto& place : places_) {
    if (!place->lives() ||
        std::find(survivors.begin(), survivors.end(), place.get()) != survivors.end()) {
      continue;
    }
    const uint64_t dice = random_.below(3);
    faults_.kill(*place, dice == 0   ? std::nullopt
                         : dice == 1 ? std::optional(Duration(0))
                                     : std::optional(draw(Duration(0), seconds(8))));
  }
  const bool targeted = chosen.size() == 2;
  world_.after(draw(Duration(0), seconds(2)), [this, survivors, targeted] {
    faults_.calm();
    // By then all links are made anew, and what was under way has arrived.
    world_.after(seconds(3), [this, survivors, targeted] { confirm_deaths(survivors, targeted); });
  });
}

void Loss::confirm_deaths(const std::vector<Place*>& survivors, bool targeted) {
  world_.line("the others are dead");
  others_are_dead_ = true;
  give_up_ = world_.now() + kRecoverMax;
  std::vector<const Place*> left;
  std::copy_if(survivors.begin(), survivors.end(), std::back_inserter(left),
               [](const Place* place) { return has_data(*place); });
  if (left.empty()) return;
  promise_ = {claims_.kept(world_.now(), left), {}};
  LogEnd best_of_members;
  for (const Place* place : left) {
    promise_.best_log = std::max(promise_.best_log, log_of(*place));
    if (is_admitted(*place)) best_of_members = std::max(best_of_members, log_of(*place));
  }
  if (best_of_members < promise_.best_log) {
    ++counters_.to_joiners;
    if (targeted) ++counters_.to_joiners_targeted;
  }
  const bool one_is_enough = joiners_.one_in(2);
  only_at_ = one_is_enough ? left[joiners_.below(left.size())] : nullptr;
  if (only_at_ != nullptr) world_.line("the operator will confirm only at ", only_at_->name());
}

std::vector<Place*> Loss::draw_survivors(const std::vector<Place*>& chosen) {
  std::vector<Place*> survivors;
  for (const auto& place : places_) {
    if (faults_.goes(*place)) return {};
    // It may be about to load data that the survivors lack.
    if (place->disk().cluster() && !has_replica(*place)) return {};
    if (!place->lives() || place->core().replica() == nullptr) continue;
    survivors.push_back(place.get());
    if (place->core().cluster() != survivors.front()->core().cluster()) return {};
  }
  if (survivors.empty()) return {};
  for (size_t i = survivors.size() - 1; i > 0; --i) {
    std::swap(survivors[i], survivors[random_.below(i + 1)]);
  }
  survivors.resize(random_.between(1, survivors.size()));
  if (!chosen.empty()) survivors = chosen;
  while (!is_lost_with(survivors)) survivors.pop_back();
  const bool any = std::any_of(survivors.begin(), survivors.end(),
                               [this](const Place* place) { return may_go_on_for_all(*place); });
  return any && can_find_each_other(survivors) ? survivors : std::vector<Place*>();
}

// Two survivors find each other if one has the other's address, or through a third.
bool Loss::can_find_each_other(const std::vector<Place*>& survivors) const {
  std::vector<const Place*> found = {survivors.front()};
  for (size_t i = 0; i < found.size(); ++i) {
    for (const Place* other : survivors) {
      if (std::ranges::find(found, other) != found.end()) continue;
      if (knows_address_of(*found[i], *other) || knows_address_of(*other, *found[i])) {
        found.push_back(other);
      }
    }
  }
  return found.size() == survivors.size();
}

bool Loss::is_lost_with(const std::vector<Place*>& survivors) const {
  return std::all_of(places_.begin(), places_.end(), [&](const auto& place) {
    if (!place->lives() || place->core().replica() == nullptr) return true;
    const consensus::Replica& replica = *place->core().replica();
    // A leader with half of the voters can remove a dead one before it steps down, and then has a
    // majority of the rest.
    if (replica.is_leader() && std::ranges::find(survivors, place.get()) != survivors.end() &&
        2 * voters_among(survivors, replica.latest()) == replica.latest().voters()) {
      return false;
    }
    return voters_among(survivors, replica.committed()) < replica.committed().majority() &&
           voters_among(survivors, replica.latest()) < replica.latest().majority();
  });
}

bool Loss::may_go_on_for_all(const Place& place) const {
  return (swarm_.founders == 1 || place.number() < swarm_.founders) && is_admitted(place) &&
         !may_lose_data(place);
}

void Loss::ask() {
  if (stopped_ && !lost_ && !others_are_dead_) return;
  if (lost_ && others_are_dead_ && world_.now() > give_up_) {
    world_.fail("nobody recovered:" + refusals_);
    return;
  }
  // Chance alone may never pick the one node at which the operator confirms.
  const bool insists =
      lost_ && others_are_dead_ && only_at_ != nullptr && world_.now() > give_up_ - kRecoverMax / 2;
  for (uint64_t count = random_.one_in(4) ? 2 : 1; count > 0; --count) {
    Place& place = *places_[insists ? only_at_->number() : random_.below(places_.size())];
    if (place.lives()) ask(place);
  }
  world_.after(draw(milliseconds(20), milliseconds(1'500)), [this] { ask(); });
}

void Loss::ask(Place& place) {
  ++counters_.asked;
  const bool confirms =
      others_are_dead_ && !random_.one_in(4) && (only_at_ == nullptr || only_at_ == &place);
  confirmed_ |= confirms;
  place.deliver([this, &place, confirms](node::NodeCore& core, Instant now) {
    core.recovery().recover(
        now, confirms, [this, &place, confirms](const Result<std::string>& answer) {
          if (answer.ok() && !confirms) {
            world_.fail(place.name() + " reports a recovery that it was not asked for");
          } else if (!answer.ok() && others_are_dead_) {
            refusals_ += "\n  " + place.name() + ": " + answer.status().message();
          }
        });
  });
}

// Only a recovery changes the cluster of a running incarnation.
void Loss::look(const Place& place) {
  if (!swarm_.losses || !has_data(place)) return;
  const Seen before =
      std::exchange(seen_[place.number()], {place.id(), place.core().cluster(), log_of(place)});
  if (before.id == place.id() && before.cluster != place.core().cluster()) recovered(place, before);
}

void Loss::recovered(const Place& place, const Seen& before) {
  world_.line("RECOVERED ", place.name());
  const node::NodeCore& core = place.core();
  if (!confirmed_) world_.fail(place.name() + " recovered, and nobody said it might");
  if (before.log < promise_.best_log) {
    world_.fail(place.name() + " recovered, and another survivor had more of the log");
  }
  const Claims::Kept& kept = promise_.kept;
  const uint64_t revision = core.reporter().digest().revision;
  if (revision < kept.revision + kRevisionsLostMax) {
    world_.fail(place.name() + " recovered, to go on with revision " + std::to_string(revision) +
                ", and " + std::to_string(kept.revision) + " was promised");
  }
  agreement_.goes_on(before.cluster, core.cluster());
  const auto [last_term, last_index] = before.log;
  history_.lose(kept.revision, kept.until, core.recovery().inherited().value,
                /*may_diverge=*/agreement_.term_of(before.cluster, last_index) != last_term);
  only_at_ = nullptr;
  lost_ = false;
  refusals_.clear();
  world_.after(draw(Duration(0), seconds(2)), [this] {
    others_are_dead_ = false;
    // Whoever was asked has answered by then.
    world_.after(8 * swarm_.parameters.failover_after, [this] { end(); });
  });
}

void Loss::end() {
  confirmed_ = false;
  faults_.hold(false);
  if (stopped_) return;
  ambush_.start();
  world_.after(draw(Duration(0), seconds(4)), [this] { strike(); });
}

}  // namespace ram::sim
