#include "sim/script.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <limits>
#include <utility>

#include "base/check.h"
#include "node/peer/member_description.h"
#include "sim/checkers/model.h"
#include "sim/workloads/calls.h"
#include "store/reading.h"
#include "value/answer.h"
#include "value/operation.h"

namespace ram::sim {

using std::chrono::milliseconds;

namespace {

std::string_view trace_setting() {
  const char* const setting = std::getenv("RAM_SIM_TRACE");
  return setting == nullptr ? "" : setting;
}

bool is_settled(const Place& place) {
  const node::NodeCore& core = place.core();
  if (core.replica() == nullptr || !core.node().is_described() || core.replica()->changing())
    return false;
  const consensus::Server* const self = core.replica()->committed().find(place.member());
  if (self == nullptr || core.replica()->installing()) return false;
  if (place.has_disk() && !node::has_disk(self->description)) return false;
  return core.status(place.clock().now()).state == NodeState::kOk;
}

bool holds(const std::vector<const Place*>& places, const Place& place) {
  return std::find(places.begin(), places.end(), &place) != places.end();
}

}  // namespace

Script::Script(uint64_t seed, const Swarm& swarm)
    : world_(seed, trace_setting().empty() ? nullptr : &std::cout, trace_setting() == "2"),
      swarm_(swarm),
      stage_(
          world_, swarm_,
          [this](Place& place) {
            if (has_two_histories_) return;
            const std::string wrong = durability_.look(place);
            expect(wrong.empty(), wrong);
            if (!follow_recovery(place)) return;
            agreement_.look(place.id(), place.core());
            claims_.look(world_.now(), world_.tick(), place);
          },
          [this](Place& place) { agreement_.forget(place.id()); }),
      agreement_([this](const std::string& why) { world_.fail(why); }, [](uint64_t) {}),
      claims_(stage_.places(), [this](const std::string& why) { world_.fail(why); }) {
  stage_.network().set_weather(swarm_.calm);
  stage_.network().set_tap([this](size_t from, NodeId source, size_t to, const SharedBytes& frame) {
    return passes(from, source, to, frame);
  });
}

bool Script::is_saving_recovery(const Place& place) {
  if (!recovery_asked_ || !place.lives()) return false;
  const ClusterId before = clusters_[place.id()];
  return before && before != place.core().cluster() &&
         place.disk_status().state == node::DiskStatus::State::kPending;
}

// False while `place` saves a recovery: it must be silent, because a crash may undo the recovery.
bool Script::follow_recovery(const Place& place) {
  const ClusterId cluster = place.core().cluster();
  ClusterId& before = clusters_[place.id()];
  if (recovery_asked_ && before && before != cluster) unsaved_recoveries_[cluster] = before;
  if (is_saving_recovery(place)) {
    expect(!has_lease(place), place.name() + " serves reads before its recovery is saved");
    return false;
  }
  before = cluster;
  if (const auto saved = unsaved_recoveries_.extract(cluster)) {
    agreement_.goes_on(saved.mapped(), cluster);
  }
  return true;
}

Script::~Script() {
  for (const auto& place : stage_.places()) {
    if (place->lives()) place->crash();
  }
}

Swarm Script::swarm(size_t founders, size_t joiners) {
  Swarm swarm;
  swarm.founders = founders;
  swarm.joiners = joiners;
  swarm.calm = {.delay_min = milliseconds(1), .delay_max = milliseconds(1), .overtaken = 0};
  swarm.timer_late = Duration(1);
  swarm.limits.resize(swarm.places());
  lease::Times times = swarm.times();
  times.lease = times.short_lease = 6 * times.election;
  times.lateness_window = lease::kForever;  // so grants stay that long
  swarm.lease_times = times;
  return swarm;
}

Swarm Script::durable(size_t founders, size_t joiners) {
  Swarm with_disks = swarm(founders, joiners);
  with_disks.lease_times.reset();
  for (size_t i = 0; i < with_disks.places(); ++i) with_disks.disks.insert(i);
  return with_disks;
}

// ---- time ----

void Script::pass(Duration span) {
  world_.run_until(world_.now() + span);
}

bool Script::pass_until(const std::function<bool()>& condition, Duration at_most) {
  const WorldTime end = world_.now() + at_most;
  while (!condition()) {
    if (world_.failed() || world_.now() >= end) return false;
    pass(std::chrono::microseconds(100));
  }
  return true;
}

// ---- who ----

bool Script::found(size_t count) {
  for (size_t i = 0; i < count; ++i) at(i).start();
  return pass_until([this, count] {
    bool led = false;
    for (size_t i = 0; i < count; ++i) {
      const Place& place = at(i);
      if (place.core().replica() == nullptr) return false;
      const bool takes_lease = swarm_.parameters.leases && !swarm_.no_read_lease.contains(i);
      if (takes_lease && !has_lease(place)) return false;
      const consensus::Replica& replica = *place.core().replica();
      if (replica.committed().servers.size() != count || replica.changing()) return false;
      if (replica.committed().voters() != std::min<size_t>(count, swarm_.parameters.voters_max)) {
        return false;
      }
      led |= replica.is_leader();
    }
    return led;
  });
}

Place& Script::leader() {
  Place* found = nullptr;
  for (const auto& place : stage_.places()) {
    if (leads(*place) && (found == nullptr || term(*found) < term(*place))) found = place.get();
  }
  RAM_CHECK(found != nullptr);
  return *found;
}

Place& Script::other(size_t number, std::vector<const Place*> than) {
  for (const auto& place : stage_.places()) {
    if (!holds(than, *place) && number-- == 0) return *place;
  }
  RAM_CHECK(false);
}

std::vector<const Place*> Script::but(const Place& one) {
  std::vector<const Place*> others;
  for (const auto& place : stage_.places()) {
    if (place.get() != &one) others.push_back(place.get());
  }
  return others;
}

bool Script::leads(const Place& place) {
  return place.lives() && place.core().replica() != nullptr && place.core().replica()->is_leader();
}

Term Script::term(const Place& place) {
  return place.core().replica()->term();
}

bool Script::has_lease(const Place& place) {
  return place.gate().lease_end() > place.clock().now();
}

bool Script::members_are(const Place& by, const std::vector<const Place*>& members) const {
  const consensus::Configuration& latest = by.core().replica()->latest();
  return latest.servers.size() == members.size() &&
         std::all_of(members.begin(), members.end(),
                     [&](const Place* place) { return latest.find(place->member()) != nullptr; });
}

node::LocalRead Script::local_read(const Place& place, const std::string& key) const {
  node::LocalRead read(place.gate());
  read.touches(place.slot().current().key(key).hash);
  return read;
}

// ---- links ----

void Script::cut(const Place& a, const Place& b) {
  stage_.network().cut(a.number(), b.number());
  stage_.network().cut(b.number(), a.number());
}

void Script::cut_one_way(const Place& from, const Place& to) {
  stage_.network().cut(from.number(), to.number());
}

void Script::mend(const Place& a, const Place& b) {
  stage_.network().mend(a.number(), b.number());
  stage_.network().mend(b.number(), a.number());
}

void Script::isolate(const Place& place, const std::vector<const Place*>& spared) {
  for (const auto& other : stage_.places()) {
    if (other.get() != &place && !holds(spared, *other)) cut(place, *other);
  }
}

void Script::rejoin(const Place& place) {
  for (const auto& other : stage_.places()) {
    if (other.get() != &place) mend(place, *other);
  }
}

void Script::keep(Lost wanted) {
  wanted_ = std::move(wanted);
  kept_.reset();
}

void Script::give() {
  RAM_CHECK(kept_);
  const Kept kept = *std::exchange(kept_, std::nullopt);
  const node::Peer from{kept.source, stage_.places()[kept.from]->address()};
  stage_.places()[kept.to]->deliver([from, frame = kept.frame](node::NodeCore& core, Instant now) {
    core.receive(now, from, frame);
  });
}

bool Script::passes(size_t from, NodeId source, size_t to, const SharedBytes& bytes) {
  const bool must_be_silent = is_saving_recovery(at(from));
  if (!lost_ && !wanted_ && !must_be_silent) return true;
  const std::optional<node::Frame> frame = node::decode_frame(bytes);
  if (!frame) return true;
  if (must_be_silent && frame->heading.cluster == at(from).core().cluster()) {
    world_.fail(at(from).name() + " announces its recovery before that is saved");
  }
  if (wanted_ && wanted_(from, to, *frame)) {
    kept_ = Kept{from, to, source, bytes};
    wanted_ = nullptr;
    return false;
  }
  return !lost_ || !lost_(from, to, *frame);
}

// ---- calls ----

std::shared_ptr<std::optional<Status>> Script::write(Place& place, const std::string& key,
                                                     const std::string& value) {
  const Transaction transaction{
      .conditions = {},
      .edits = {{.kind = value::OperationKind::kPut, .key = {"script", key}, .value = value}}};
  auto ended = std::make_shared<std::optional<Status>>();
  place.deliver([bytes = encode(transaction), ended](node::NodeCore& core, Instant now) {
    core.submit(now, bytes, now + kLong,
                [ended](const Status& status, const value::Reply*) { *ended = status; });
  });
  return ended;
}

std::shared_ptr<std::optional<Status>> Script::read_barrier(Place& place) {
  auto ended = std::make_shared<std::optional<Status>>();
  place.deliver([ended](node::NodeCore& core, Instant now) {
    core.fence(now, now + std::chrono::seconds(5), node::Trust::kQuorum,
               [ended](const Status& status) { *ended = status; });
  });
  return ended;
}

void Script::evict(Place& at, const Place& target) {
  at.deliver([name = target.name()](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kEvict, name, now + kLong, [](const Status&) {});
  });
}

std::shared_ptr<std::optional<Status>> Script::recover(Place& place, bool others_are_dead) {
  auto ended = std::make_shared<std::optional<Status>>();
  recovery_asked_ |= others_are_dead;
  place.deliver([others_are_dead, ended](node::NodeCore& core, Instant now) {
    core.recovery().recover(now, others_are_dead, [ended](const Result<std::string>& report) {
      *ended = report.ok() ? Status() : report.status();
    });
  });
  return ended;
}

bool Script::written(Place& place, const std::string& key, const std::string& value) {
  const auto ended = write(place, key, value);
  return pass_until([&] { return ended->has_value(); }) && (*ended)->ok();
}

std::optional<std::string> Script::value(const Place& place, const std::string& key) {
  const ElapsedMs before_any_ttl{std::numeric_limits<int64_t>::min()};
  return look_up(store::Reading(place.slot()), {"script", key}, before_any_ttl).value;
}

void Script::expect_value(const std::string& key, const std::string& expected) {
  expect(settle(), "the cluster does not come back");
  const std::string lacks = " lacks the value " + expected + " of " + key;
  for (const auto& place : stage_.places()) {
    if (!place->lives()) continue;
    expect(pass_until([&] { return place->lives() && value(*place, key) == expected; }),
           place->name() + lacks);
  }
}

// ---- disks ----

void Script::lose_power(Unsynced unsynced) {
  for (const auto& place : stage_.places()) place->lose_power(unsynced);
}

void Script::start_all() {
  for (const auto& place : stage_.places()) {
    if (!place->lives() && place->life() > 0) place->start();
  }
}

bool Script::settle() {
  const Places& places = stage_.places();
  const auto is_done = [&] {
    if (std::ranges::none_of(places, [](const auto& place) { return leads(*place); })) return false;
    const consensus::Configuration& members = leader().core().replica()->committed();
    return std::ranges::all_of(places, [&](const auto& place) {
      return !place->lives() ||
             (is_settled(*place) && place->core().replica()->committed() == members);
    });
  };
  for (const WorldTime end = now() + kLong; !is_done(); pass(milliseconds(5))) {
    if (world_.failed() || now() >= end) return false;
  }
  return true;
}

bool Script::saved(Place& place) {
  const auto ended = std::make_shared<std::optional<bool>>();
  place.deliver([ended](node::NodeCore& core, Instant) {
    core.save([ended](const Status& status) { *ended = status.ok(); });
  });
  return pass_until([&] { return ended->has_value(); }) && *ended == true;
}

}  // namespace ram::sim
