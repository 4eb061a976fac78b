#include "sim/raise/raise_run.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "node/peer/member_description.h"
#include "sim/checkers/agreement.h"
#include "sim/checkers/claims.h"
#include "sim/checkers/durability.h"
#include "sim/checkers/raise.h"
#include "sim/disk_faults.h"
#include "sim/faults.h"
#include "sim/raise/old_member.h"
#include "sim/raise/raise_clients.h"
#include "sim/raise/stored_cluster.h"
#include "sim/stage.h"

namespace ram::sim {
namespace raising {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Without faults, each step of a run ends within this time.
constexpr Duration kStepMax = seconds(60);
constexpr int kAimedFaultsMax = 4;
constexpr std::string_view kNewName = "renamed";

Swarm draw_raise_swarm(const World& world, const RunOptions& options) {
  Random random = world.stream("raise swarm");
  const uint64_t dice = random.below(10);
  const size_t drawn = dice == 0 ? 1 : dice < 6 ? 3 : 5;
  Swarm swarm = draw_swarm(world, options.nodes != 0 ? options.nodes : drawn, options.length);
  swarm.joiners = random.one_in(3) ? 1 : 0;
  swarm.non_voting.clear();
  if (swarm.joiners != 0) swarm.non_voting.insert(swarm.founders);
  swarm.parameters.voters_max = 5;
  swarm.limits.resize(swarm.places());
  swarm.named = swarm.founding_crashes = swarm.ambushes = swarm.operations = false;
  swarm.evict_after = Swarm().evict_after;
  draw_disks(world, swarm);
  for (size_t place = 0; place < swarm.places(); ++place) swarm.disks.insert(place);
  swarm.disk.damage = swarm.disk.moves = false;
  return swarm;
}

bool knows_new_name(const Place& place) {
  const consensus::Replica* const replica = place.lives() ? place.core().replica() : nullptr;
  // A node that waits for a snapshot may know the members of a later time.
  if (replica == nullptr || replica->installing()) return false;
  return std::ranges::any_of(replica->latest().servers, [](const consensus::Server& server) {
    const auto description = node::decode_description(server.description);
    return description && description->name == kNewName;
  });
}

class RaiseRun {
 public:
  explicit RaiseRun(const RunOptions& options)
      : world_(options.seed, options.trace, options.trace_frames),
        swarm_(draw_raise_swarm(world_, options)) {
    history_.anything_known = true;
    for (const auto& place : places_) place->allow_failure();  // on_exit() judges it
    draw_absent();
    if (random_.one_in(3)) renamed_ = present_[random_.below(present_.size())];
    if (renamed_ != nullptr) renamed_->set_name(std::string(kNewName));
  }

  // Calls must end before the objects that they point to.
  ~RaiseRun() {
    for (const auto& place : places_) {
      if (place->lives()) place->crash();
    }
  }

  RunResult go() {
    world_.line(describe(swarm_), "\n  stored at level ", static_cast<unsigned>(stored_.level()));
    for (const auto& place : places_) clients_.start(*place);
    const bool stays_old = old_ && random_.one_in(2);
    if (old_ && !stays_old) meet_old_member();
    raise_despite_faults();
    if (stays_old) ignore_old_member();
    bring_back_the_absent();
    check_all_nodes();
    RunResult result{
        .failure = world_.failure(), .trace_hash = world_.trace().hash(), .counters = {}};
    count_basics(world_, stage_, history_, faults_, result.counters);
    disk_faults_.count(result.counters);
    result.counters.add(counters_);
    result.counters.elections = agreement_.counters().elections;
    result.counters.entries = agreement_.counters().entries;
    result.counters.states_installed = agreement_.counters().states_installed;
    result.counters.resumes = durability_.resumes();
    return result;
  }

 private:
  // A majority of the voters remains. One of the others may still run the old release.
  void draw_absent() {
    size_t voters = swarm_.founders;
    const size_t first = random_.below(places_.size());
    for (size_t i = 0; i < places_.size(); ++i) {
      Place& place = *places_[(first + i) % places_.size()];
      const bool votes = !swarm_.non_voting.contains(place.number());
      if (random_.one_in(2) || (votes && 2 * (voters - 1) <= swarm_.founders)) {
        present_.push_back(&place);
        continue;
      }
      if (votes) --voters;
      place.set_enabled(false);
      if (!old_ && random_.one_in(2)) old_.emplace(world_, stage_, stored_, place);
    }
    // Its machine has no Place process, so it would refuse connections.
    if (old_) stage_.network().set_refuses(false);
  }

  // ---- steps ----

  // Either all nodes find the old member when they start, or one node runs for a while before the
  // partition ends. That one may have no data, if its join list names the old member. Each must
  // stop. The operator then stops the old member too.
  void meet_old_member() {
    std::vector<Place*> started = present_;
    const bool is_late = swarm_.founders > 1 && random_.one_in(2);
    if (is_late) started = {present_[random_.below(present_.size())]};
    const bool is_listed = old_->place().number() < swarm_.founders;
    const bool has_data = !is_late || !is_listed || !random_.one_in(3);
    for (Place* place : started) {
      place->use_disk(has_data);
      place->start();
      place->use_disk(true);
      place->set_enabled(false);
    }
    if (is_late) advance(duration_up_to(random_, seconds(12)));
    old_->set_reachable(true);
    must_stop_ = true;
    expect([&] { return std::ranges::none_of(started, &Place::lives); },
           "a node below level 5 goes on beside an old member");
    must_stop_ = false;
    old_->set_reachable(false);
    advance(seconds(1));  // its last frames arrive
    for (Place* place : started) place->set_enabled(true);
  }

  void raise_despite_faults() {
    const Duration spread = random_.one_in(2) ? milliseconds(10) : swarm_.length / 3;
    for (Place* place : present_) {
      world_.after(duration_up_to(random_, spread), [place] {
        if (!place->lives()) place->start();
      });
    }
    faults_.start();
    disk_faults_.start();
    aimed_faults_left_ = kAimedFaultsMax;
    advance(swarm_.length);
    aimed_faults_left_ = 0;
    faults_.hold(true);
    const auto has_risen = [](const Place* place) {
      return place->lives() && place->core().level() >= kLevelFive;
    };
    expect_when_calm([&] { return std::ranges::all_of(present_, has_risen); },
                     "a majority runs, and the level does not rise");
    ++counters_.raises;
  }

  // The partition ends after the raise. Nodes restart, too, while the old member answers them.
  void ignore_old_member() {
    const auto has_synced_raise = [](const Place* place) {
      return place->lives() && place->core().level() >= kLevelFive &&
             place->core().node().persistence()->synced() >= place->core().applied();
    };
    for (const Place* place : present_) {
      expect_when_calm([&] { return has_synced_raise(place); }, "a node does not sync the raise");
    }
    old_->set_reachable(true);
    faults_.hold(false);
    advance(swarm_.length / 4);
    if (Place& place = *present_[random_.below(present_.size())]; place.lives()) {
      faults_.restart(place);
    }
    advance(swarm_.length / 4);
    old_->set_reachable(false);
    faults_.hold(true);
    faults_.calm();
    advance(seconds(10));  // its last frames arrive
  }

  void bring_back_the_absent() {
    for (const auto& place : places_) {
      place->set_enabled(true);
      if (!place->lives()) place->start();
    }
    faults_.hold(false);
    advance(swarm_.length / 4);
    world_.line("HEAL");
    faults_.stop();
  }

  void check_all_nodes() {
    const auto serves = [this](const auto& place) {
      return place->lives() && place->status().state == NodeState::kOk &&
             place->core().level() >= kLevelFive &&
             place->member() == stored_.member_at(place->number()).id;
    };
    const size_t acknowledged = clients_.acknowledged();
    expect_when_calm([&] { return std::ranges::all_of(places_, serves); },
                     "a member does not resume at level 5");
    expect([&] { return clients_.acknowledged() > acknowledged; }, "no write succeeds at level 5");
    expect([&] { return renamed_ == nullptr || knows_new_name(*renamed_); },
           "a member is not renamed at level 5");
    clients_.stop();
    const auto is_at_rest = [&](const auto& place) {
      return serves(place) && place->core().applied() == places_[0]->core().applied();
    };
    expect_when_calm([&] { return calls_.open() == 0 && std::ranges::all_of(places_, is_at_rest); },
                     "the nodes never come to rest");
    for (const auto& place : places_) {
      if (!world_.failed()) clients_.check_data(*place);
    }
  }

  // ---- time ----

  void advance(Duration span) {
    if (!world_.failed()) world_.run_until(world_.now() + span);
  }

  void expect(const std::function<bool()>& condition, const std::string& otherwise) {
    const WorldTime give_up = world_.now() + kStepMax;
    while (!world_.failed() && !condition()) {
      if (world_.now() > give_up) return world_.fail(otherwise + describe_nodes());
      advance(milliseconds(50));
    }
  }

  // Meanwhile, it ends the faults that began earlier, and starts the enabled nodes.
  void expect_when_calm(const std::function<bool()>& condition, const std::string& otherwise) {
    expect(
        [&] {
          faults_.calm();
          for (const auto& place : places_) {
            if (!place->lives()) place->start();
          }
          return condition();
        },
        otherwise);
  }

  std::string describe_nodes() const {
    std::string text;
    for (const auto& place : places_) {
      text += "\n  " + place->name() + ": ";
      if (!place->lives()) {
        text += "away";
        continue;
      }
      const NodeStatus status = place->status();
      text += "level " + std::to_string(status.level) + ", applied " +
              std::to_string(status.applied) + ", leader " + status.leader +
              ", waits for: " + status.waiting_for;
    }
    return text;
  }

  // ---- looking at nodes ----

  void on_turn(Place& place) {
    agreement_.look(place.id(), place.core());
    claims_.look(world_.now(), world_.tick(), place);
    for (std::string wrong :
         {durability_.look(place), check_log_below_level_five(place, RaiseClients::kTable)}) {
      if (!wrong.empty()) world_.fail(std::move(wrong));
    }
    if (must_stop_ && has_raise(place)) {
      world_.fail("a node below level 5 goes on beside an old member: " + place.name() +
                  " has a raise");
    }
    if (renamed_ != nullptr && !has_raise(place) && knows_new_name(place)) {
      world_.fail("a member is renamed below level 5, in the log of " + place.name());
    }
    if (world_.events() % 8 == 0) place.core().check_invariants();
    aim_fault(place);
  }

  void on_exit(Place& place) {
    calls_.end_all_at(place);
    agreement_.forget(place.id());
    const Status failure = place.core().failure();
    if (failure.ok()) return;
    if (!must_stop_) return world_.fail(place.name() + " stops needlessly: " + failure.message());
    ++counters_.stops_for_old_members;
    if (failure.message().find("ram raise") == std::string::npos) {
      world_.fail(place.name() + " stops without advice: " + failure.message());
    }
  }

  // The raise takes only a few entries, which the faults of any run would seldom hit.
  void aim_fault(Place& place) {
    const consensus::Replica* const replica = place.core().replica();
    if (aimed_faults_left_ == 0 || replica == nullptr || !replica->is_leader()) return;
    if (place.core().level() >= kLevelFive) return;
    const bool is_new_entry = aimed_at_.emplace(replica->term(), replica->last()).second;
    if (!is_new_entry || !random_.one_in(has_raise(place) ? 2 : 6)) return;
    --aimed_faults_left_;
    const Duration replication = 2 * (swarm_.calm.delay_max + swarm_.disk.job_max);
    world_.after(duration_up_to(random_, replication), [this, &place] {
      if (faults_.is_active()) strike(place);
    });
  }

  void strike(Place& leader) {
    ++counters_.raise_faults;
    const uint64_t dice = random_.below(4);
    if (dice == 0) return faults_.cut_off(leader);
    if (dice == 1) return faults_.partition();
    for (const auto& place : places_) {
      if (place->lives() && (dice == 2 || place.get() == &leader)) faults_.crash(*place);
    }
  }

  World world_;
  const Swarm swarm_;
  Random random_ = world_.stream("run");
  History history_;
  Stage stage_{world_, swarm_, [this](Place& place) { on_turn(place); },
               [this](Place& place) { on_exit(place); }};
  Places& places_ = stage_.places();
  const StoredCluster stored_{world_.stream("stored cluster"), swarm_, places_};
  Agreement agreement_{[this](const std::string& why) { world_.fail(why); },
                       [this](uint64_t word) { world_.trace().note(word); }};
  Claims claims_{places_, [this](const std::string& why) { world_.fail(why); }};
  Durability durability_{swarm_, places_};
  Calls calls_{world_, swarm_, history_};
  RaiseClients clients_{world_, calls_, stored_};
  Faults faults_{world_, swarm_, stage_.network(), history_, places_};
  DiskFaults disk_faults_{world_, swarm_, faults_, places_};
  std::vector<Place*> present_;  // these run before the raise
  Place* renamed_ = nullptr;     // it is started with --rename
  std::optional<OldMember> old_;
  bool must_stop_ = false;  // the old member answers nodes below level 5
  int aimed_faults_left_ = 0;
  std::set<std::pair<Term, LogIndex>> aimed_at_;
  RunCounters counters_;
};

}  // namespace
}  // namespace raising

std::string check_raise_options(const RunOptions& options) {
  if (options.collections || options.delay_stable || options.shards || options.has_operator ||
      options.small_rooms || options.distant || options.visits || options.frozen_clocks ||
      options.fleet) {
    return "--raise excludes all other modes";
  }
  return options.nodes > 5 ? "--nodes is at most 5 with --raise" : "";
}

RunResult run_raise(const RunOptions& options) {
  return raising::RaiseRun(options).go();
}

}  // namespace ram::sim
