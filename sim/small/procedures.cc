#include "sim/small/procedures.h"

#include <algorithm>
#include <chrono>

namespace ram::sim::small {

using std::chrono::milliseconds;
using std::chrono::seconds;

Procedures::Procedures(Site& site, Supervisor& supervisor, RunCounters& counters)
    : site_(site),
      supervisor_(supervisor),
      counters_(counters),
      random_(site.world().stream("procedures")) {}

void Procedures::install() {
  const Setup& setup = site_.setup();
  for (size_t node = 0; node < setup.nodes; ++node) {
    supervisor_.add(/*non_voting=*/node >= setup.nodes - setup.non_voting);
  }
  start_all();
  if (!settle()) site_.world().fail("a new cluster does not serve");
  if (site_.world().failed() || setup.opening == Opening::kAny) return;
  open();
  troubles_.end();
  if (!settle()) restart_all();
}

void Procedures::open() {
  if (site_.setup().opening == Opening::kLastCopy) return replace_last_copy();
  Unit& first = *supervisor_.units().front();
  if (site_.setup().opening == Opening::kShrink) {
    site_.crash(*supervisor_.units()[1]->process);
    site_.wait(duration_up_to(random_, seconds(1)));
  } else if (random_.one_in(2)) {
    return site_.crash(*first.process);
  }
  supervisor_.stop(first);
  supervisor_.wait_for_exit(first);
}

void Procedures::start_all() {
  supervisor_.update_lists();
  for (Unit* const unit : supervisor_.units()) unit->is_listless = false;
  if (site_.setup().finding == Finding::kListlessFirst) {
    const auto first = std::ranges::find_if(
        supervisor_.units(), [](const Unit* unit) { return !unit->launch.non_voting; });
    (*first)->is_listless = true;
  }
  for (Unit* const unit : supervisor_.units()) {
    supervisor_.start(*unit, /*is_replacement=*/true);
    site_.wait(duration_up_to(random_, milliseconds(300)));
  }
}

bool Procedures::settle() {
  const auto all_serve = [this] {
    return std::ranges::all_of(supervisor_.units(), [](const Unit* unit) {
      return unit->process != nullptr && unit->process->serves();
    });
  };
  const auto all_run = [this] {
    return std::ranges::none_of(supervisor_.units(),
                                [](const Unit* unit) { return unit->process == nullptr; });
  };
  const auto is_settled = [&] {
    // A node says `ok` for a moment after it has lost its quorum.
    if (!all_run() || site_.calm_for() < seconds(3)) return false;
    return all_serve() || site_.calm_for() >= settling_time(site_);
  };
  if (!site_.wait_until(is_settled, std::chrono::minutes(11), milliseconds(250))) {
    site_.world().fail("the nodes never come to rest");
  }
  if (site_.world().failed()) return false;
  if (all_serve()) return true;
  wait_checker_.check();
  return false;
}

void Procedures::act() {
  run_one();
  troubles_.end();
  // The next procedure may find this one's changes under way.
  if (random_.one_in(4)) return site_.wait(duration_up_to(random_, seconds(2)));
  if (!settle()) {
    if (!random_.one_in(4)) restart_all();
  } else if (random_.one_in(4)) {
    site_.wait(seconds(8));
  }
}

void Procedures::run_one() {
  const bool is_for_pair = site_.setup().favors_pairs && !random_.one_in(6);
  if (is_for_pair) form_pair();
  // A pair gets only faults, which come first.
  const uint64_t dice = random_.below(is_for_pair ? 8 : 22);
  if (dice < 2) return troubles_.namesake();
  if (dice < 3) return troubles_.crash();
  if (dice < 4) return troubles_.crash_then_change();
  if (dice < 5) return troubles_.leave_behind();
  if (dice < 7) return troubles_.strike_during_change();
  if (dice < 12) return troubles_.fault_then_stops();
  if (dice < 14) return roll(/*lacks_memory=*/false);
  if (dice < 15) return roll(/*lacks_memory=*/true);
  if (dice < 16) return roll_with_surge();
  if (dice < 19) return replace_last_copy();
  scale();
}

void Procedures::restart_all() {
  site_.world().line("PROCEDURE restart all");
  for (Unit* const unit : supervisor_.units()) supervisor_.stop(*unit);
  // Otherwise the first nodes start while the last ones are leaving.
  if (!random_.one_in(3)) {
    for (const Unit* const unit : supervisor_.units()) supervisor_.wait_for_exit(*unit);
    start_all();
  }
  troubles_.end();
  settle();
}

bool Procedures::await(const Unit& unit) {
  if (site_.setup().waits_for_readiness) {
    return supervisor_.wait_for_readiness(unit, settling_time(site_));
  }
  site_.wait(duration_up_to(random_, seconds(2)));
  return true;
}

void Procedures::roll(bool lacks_memory) {
  site_.world().line("PROCEDURE roll", lacks_memory ? " out too little memory" : "");
  ++counters_.deploys;
  Supervisor::Units units = supervisor_.units();
  if (random_.one_in(2)) std::ranges::reverse(units);
  for (Unit* const unit : units) {
    supervisor_.stop(*unit);
    supervisor_.wait_for_exit(*unit);
    site_.wait(duration_up_to(random_, milliseconds(300)));
    unit->launch.lacks_memory = lacks_memory;
    supervisor_.start(*unit, /*is_replacement=*/true);
    if (!await(*unit)) break;
  }
  if (!lacks_memory) return;
  settle();
  for (Unit* const unit : units) {
    if (!std::exchange(unit->launch.lacks_memory, false)) continue;
    supervisor_.stop(*unit);
    supervisor_.wait_for_exit(*unit);
    supervisor_.start(*unit, /*is_replacement=*/true);
  }
}

// Each new node starts before an old one stops. In a blue-green deploy, all of them do.
void Procedures::roll_with_surge() {
  const Supervisor::Units old = supervisor_.units();
  const size_t surge = random_.one_in(3) ? old.size() : 1;
  site_.world().line("PROCEDURE roll with a surge of ", surge);
  ++counters_.deploys;
  for (size_t done = 0; done < old.size(); done += surge) {
    Supervisor::Units added;
    for (size_t i = done; i < done + surge; ++i) {
      added.push_back(&supervisor_.add(old[i]->launch.non_voting));
    }
    supervisor_.update_lists();
    for (Unit* const unit : added) supervisor_.start(*unit, /*is_replacement=*/false);
    const bool are_ready = std::ranges::all_of(added, [this](Unit* unit) { return await(*unit); });
    for (size_t i = done; i < done + surge; ++i) {
      supervisor_.remove(are_ready ? *old[i] : *added[i - done]);
    }
    if (!are_ready) return;
    if (random_.one_in(2)) supervisor_.wait_for_exit(*old[done]);
  }
}

size_t Procedures::count_may_vote() const {
  return static_cast<size_t>(std::ranges::count_if(
      supervisor_.units(), [](const Unit* unit) { return !unit->launch.non_voting; }));
}

void Procedures::scale() {
  const size_t target = random_.between(1, kNodesMax);
  site_.world().line("PROCEDURE scale to ", target);
  ++counters_.scalings;
  const bool is_at_once = random_.one_in(2);
  while (supervisor_.units().size() < target) {
    Unit& unit = supervisor_.add(site_.setup().non_voting > 0 && random_.one_in(2));
    supervisor_.start(unit, /*is_replacement=*/false);
    if (!is_at_once) await(unit);
  }
  while (supervisor_.units().size() > target) {
    Unit& unit = *supervisor_.units().back();
    if (!unit.launch.non_voting && count_may_vote() == 1) break;
    supervisor_.remove(unit);
    if (!is_at_once) supervisor_.wait_for_exit(unit);
  }
}

// Removes the newest units that may vote.
void Procedures::keep_voters(size_t count) {
  const Supervisor::Units units(supervisor_.units().rbegin(), supervisor_.units().rend());
  for (Unit* const unit : units) {
    if (count_may_vote() <= count || unit->launch.non_voting) continue;
    supervisor_.remove(*unit);
    supervisor_.wait_for_exit(*unit);
  }
}

// An overlapping deploy of one node, which does not wait for the copy.
void Procedures::replace_last_copy() {
  site_.world().line("PROCEDURE replace the last copy");
  ++counters_.deploys;
  keep_voters(1);
  Unit& old = **std::ranges::find_if(supervisor_.units(),
                                     [](const Unit* unit) { return !unit->launch.non_voting; });
  Unit& next = supervisor_.add(/*non_voting=*/false);
  supervisor_.update_lists();
  supervisor_.start(next, /*is_replacement=*/false);
  site_.wait_until([&] { return next.process != nullptr && !next.process->options.join.empty(); },
                   site_.setup().discovery_late_max);
  site_.wait(duration_up_to(random_, seconds(2)));
  supervisor_.remove(old);
  supervisor_.wait_for_exit(old);
}

// Leaves two units that may vote, and restarts the voter if the other is only a standby.
void Procedures::form_pair() {
  keep_voters(2);
  if (count_may_vote() == 1) {
    supervisor_.start(supervisor_.add(/*non_voting=*/false), /*is_replacement=*/false);
    settle();
  }
  for (Unit* const unit : supervisor_.units()) {
    const Process* const process = unit->process;
    if (process == nullptr || !process->is_voter() || process->replica()->latest().voters() != 1) {
      continue;
    }
    site_.world().line("PROCEDURE restart the only voter");
    supervisor_.stop(*unit);
    supervisor_.wait_for_exit(*unit);
    // As the note `no-join` advises.
    unit->is_listless = false;
    supervisor_.update_lists();
    supervisor_.start(*unit, /*is_replacement=*/false);
    settle();
    return;
  }
}

}  // namespace ram::sim::small
