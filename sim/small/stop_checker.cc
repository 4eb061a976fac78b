#include "sim/small/stop_checker.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/small/datasets.h"

namespace ram::sim::small {
namespace {

// For the admission, the promotion and the leadership transfer.
constexpr Duration kChangesTake = std::chrono::seconds(4);
// After a later heal, too little of --leave-timeout is left.
constexpr Duration kLatestHeal = std::chrono::milliseconds(3'500);
// A joiner notices a new member within this time.
constexpr Duration kJoinerNotices = std::chrono::milliseconds(500);

}  // namespace

void StopChecker::on_pass(Process& process) {
  const ClusterId cluster = process.is_member() ? process.cluster() : ClusterId();
  Membership& known = memberships_[process.number()];
  if (known.cluster == cluster) return;
  const bool has_healed = known.cluster && cluster;
  known.cluster = cluster;
  if (!has_healed) known.since = site_.world().now();
  if (has_healed && process.stopped && site_.world().now() <= *process.stopped + kLatestHeal) {
    begin(process);
  }
}

void StopChecker::on_stop(Process& process) {
  if (process.is_member()) begin(process);
}

void StopChecker::begin(Process& process) {
  Stop stop{.leaver = &process,
            .cluster = process.cluster(),
            .since = site_.world().now(),
            .group = {},
            .heirs = {}};
  for (Process* const other : site_.living()) {
    if (site_.are_connected(process, *other)) stop.group.push_back(other);
  }
  for (Process* const other : stop.group) {
    if (is_heir(*other, stop)) stop.heirs.push_back(other);
  }
  if (!follow(stop)) return;
  stop.has_last_copy = std::ranges::none_of(stop.group, [&](const Process* other) {
    return other != &process && other->may_vote() && other->cluster() == stop.cluster;
  });
  const size_t rest = process.replica()->latest().voters() - 1;
  const auto staying = std::ranges::count_if(stop.group, [&](const Process* other) {
    return other != &process && other->may_vote() && other->cluster() == stop.cluster;
  });
  stop.needs_shrinking =
      process.is_voter() && rest >= 2 && static_cast<size_t>(staying) <= rest / 2;
  stops_[process.number()] = std::move(stop);
}

bool StopChecker::is_heir(const Process& other, const Stop& stop) const {
  const Process& leaver = *stop.leaver;
  if (!other.may_vote() || other.stopped || other.options.lacks_memory || !other.place.lives() ||
      !site_.had_met(leaver, other, stop.since)) {
    return false;
  }
  if (other.cluster() == stop.cluster && leaver.replica()->latest().find(other.place.id())) {
    return !other.replica()->installing() || can_copy_in_time(leaver);
  }
  // A joiner is refused if its name is in use, and joins nothing if it sees two clusters.
  const auto is_in_the_way = [&](const Process* third) {
    return third != &other && (third->options.name == other.options.name ||
                               (third->cluster() && third->cluster() != stop.cluster));
  };
  // One that was removed may not know that yet.
  const bool is_joining =
      other.is_fresh() || (other.cluster() == stop.cluster && !other.is_member());
  const bool has_noticed = memberships_.at(leaver.number()).since + kJoinerNotices <= stop.since;
  return is_joining && has_noticed && other.lists(leaver) && can_copy_in_time(leaver) &&
         std::ranges::none_of(site_.living(), is_in_the_way);
}

bool StopChecker::can_copy_in_time(const Process& leaver) const {
  const Setup& setup = site_.setup();
  if (setup.is_systemd || setup.copy_bytes_per_ms == 0) return true;
  const std::chrono::milliseconds copy(snapshot_bytes(leaver) / setup.copy_bytes_per_ms);
  return site_.world().now() + copy + kChangesTake <= *leaver.stopped + setup.grace_period;
}

bool StopChecker::follow(Stop& stop) const {
  const Process& leaver = *stop.leaver;
  if (site_.last_fault() > stop.since || !leaver.runs()) return false;
  stop.group.clear();
  for (Process* const other : site_.living()) {
    if (other == &leaver || site_.are_connected(leaver, *other)) stop.group.push_back(other);
  }
  for (const Process* const a : stop.group) {
    for (const Process* const b : stop.group) {
      if (a != b && !site_.are_connected(*a, *b)) return false;
    }
  }
  std::erase_if(stop.heirs, [&](const Process* heir) {
    return heir->stopped || std::ranges::count(stop.group, heir) == 0;
  });
  return !stop.heirs.empty() && Site::has_quorum(stop.group, stop.cluster);
}

void StopChecker::on_tick() {
  for (auto stop = stops_.begin(); stop != stops_.end();) {
    stop = follow(stop->second) ? std::next(stop) : stops_.erase(stop);
  }
}

void StopChecker::on_end(Process& process) {
  auto stop = stops_.extract(process.number());
  if (stop.empty()) return;
  site_.world().after(kLastFramesArrive,
                      [this, ended = std::move(stop.mapped())] { judge(ended); });
}

void StopChecker::judge(Stop stop) {
  const Process& leaver = *stop.leaver;
  std::erase_if(stop.heirs, [](const Process* heir) { return heir->stopped.has_value(); });
  if (site_.last_fault() > stop.since || stop.heirs.empty()) return;
  ++counters_.judged_stops;
  if (Site::has_quorum(stop.group, stop.cluster)) {
    counters_.shrinks += stop.needs_shrinking ? 1 : 0;
    counters_.last_copies_kept += stop.has_last_copy ? 1 : 0;
    return;
  }
  const bool has_copy = std::ranges::any_of(stop.group, [&](const Process* other) {
    return other->may_vote() && other->cluster() == stop.cluster;
  });
  site_.world().fail("the stop of " + leaver.label() +
                     (has_copy ? " loses the quorum, although a majority was connected"
                               : " loses the last copy, although " + stop.heirs.front()->label() +
                                     " could have joined in time"));
}

}  // namespace ram::sim::small
