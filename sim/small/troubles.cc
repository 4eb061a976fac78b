#include "sim/small/troubles.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ram::sim::small {

using std::chrono::milliseconds;
using std::chrono::seconds;

Troubles::Troubles(Site& site, Supervisor& supervisor, RunCounters& counters)
    : site_(site),
      supervisor_(supervisor),
      counters_(counters),
      random_(site.world().stream("troubles")) {}

// ---- single faults ----

Unit* Troubles::draw_unit(const Unit* except) {
  Supervisor::Units running;
  Supervisor::Units voters;
  for (Unit* const unit : supervisor_.units()) {
    if (unit == except || unit->process == nullptr) continue;
    running.push_back(unit);
    if (unit->process->is_voter()) voters.push_back(unit);
  }
  const Supervisor::Units& some = voters.empty() || random_.one_in(6) ? running : voters;
  return some.empty() ? nullptr : some[random_.below(some.size())];
}

void Troubles::kill(Unit* unit) {
  if (unit == nullptr || unit->process == nullptr) return;
  ++counters_.crashes;
  site_.crash(*unit->process, /*is_host_lost=*/random_.one_in(4));
}

// The process lives on, but the others do not hear it, or it does not hear them, or both.
void Troubles::isolate(const Process& process) {
  // A firewall may block only its port.
  const std::string& side = random_.one_in(2) ? process.endpoint : process.options.ip;
  const Unit* const other = random_.one_in(3) ? draw_unit() : nullptr;
  const std::string rest = other != nullptr ? other->launch.ip : "";
  const uint64_t dice = random_.below(4);
  ++(dice < 2 ? counters_.one_way_cuts : counters_.partitions);
  if (dice != 0) site_.cut(side, rest);
  if (dice != 1) site_.cut(rest, side);
}

void Troubles::fault(Unit* unit) {
  if (unit == nullptr || unit->process == nullptr) return;
  switch (random_.below(3)) {
    case 0:
      return kill(unit);
    case 1:
      ++counters_.pauses;
      return site_.freeze(*unit->process, milliseconds(100) + duration_up_to(random_, seconds(12)));
    default:
      return isolate(*unit->process);
  }
}

// Short waits are as likely as long ones, because most races are short.
void Troubles::wait_up_to(Duration most) {
  site_.wait(duration_up_to(random_, random_.one_in(2) ? most : most / 8));
}

void Troubles::wait_for_change() {
  const auto changes = [this] {
    uint64_t sum = 0;
    for (const Process* const process : site_.living()) {
      if (const consensus::Replica* const replica = process->replica()) {
        sum += replica->configuration_changes() + replica->committed_configuration_index().value;
      }
    }
    return sum;
  };
  const uint64_t before = changes();
  site_.wait_until([&] { return changes() != before; }, seconds(3), site_.setup().delay_max / 3);
}

// ---- sequences ----

void Troubles::crash() {
  Unit* const first = draw_unit();
  // The survivor, or a non-voting member, may then lack entries that the others have.
  if (Unit* const other = random_.one_in(3) ? draw_unit(first) : nullptr) {
    isolate(*other->process);
    wait_up_to(seconds(2));
  }
  kill(first);
  if (random_.one_in(2)) site_.mend();
  if (!random_.one_in(3)) return wait_up_to(seconds(8));
  wait_up_to(site_.setup().restart_delay_max + seconds(4));
  fault(random_.one_in(2) ? first : draw_unit());
  wait_up_to(seconds(8));
}

void Troubles::crash_then_change() {
  Unit* const crashed = draw_unit();
  kill(crashed);
  site_.wait(duration_up_to(random_, milliseconds(300)));
  if (supervisor_.units().size() < kNodesMax && random_.one_in(2)) {
    supervisor_.start(supervisor_.add(random_.one_in(2)), /*is_replacement=*/false);
  } else if (Unit* const survivor = draw_unit(crashed)) {
    supervisor_.stop(*survivor);
    supervisor_.wait_for_exit(*survivor);
  }
}

void Troubles::fault_then_stops() {
  Unit* const struck = draw_unit();
  fault(struck);
  Supervisor::Units stopped;
  for (uint64_t stops = random_.one_in(3) ? 2 : 1; stops > 0; --stops) {
    wait_up_to(milliseconds(500));
    Unit* const unit = draw_unit(struck);
    if (unit == nullptr) break;
    supervisor_.stop(*unit);
    stopped.push_back(unit);
  }
  for (const Unit* const unit : stopped) supervisor_.wait_for_exit(*unit);
  wait_up_to(seconds(1));
}

void Troubles::namesake() {
  Unit* const unit = draw_unit();
  if (unit == nullptr) return;
  Unit* const partner = draw_unit(unit);
  Process& original = *unit->process;
  const bool is_frozen = random_.one_in(2);
  // The namesake may be asking already when the original falls silent.
  const bool starts_first = random_.one_in(3);
  const auto start = [&] {
    ++counters_.namesakes;
    unsupervised_.push_back(&supervisor_.start_namesake(*unit, random_.one_in(2)));
  };
  if (starts_first) start();
  wait_up_to(seconds(1));
  if (is_frozen) site_.freeze(original, seconds(60));
  if (!is_frozen || random_.one_in(3)) isolate(original);
  wait_up_to(seconds(1));
  if (!starts_first && unit->process != nullptr) start();
  site_.wait(duration_up_to(random_, seconds(10)));
  if (partner != nullptr && random_.one_in(3)) {
    supervisor_.stop(*partner);
    supervisor_.wait_for_exit(*partner);
    supervisor_.start(*partner, /*is_replacement=*/false);
  } else {
    kill(partner);
  }
  wait_up_to(seconds(4));
  site_.repair();
  site_.wait(duration_up_to(random_, seconds(15)));
}

void Troubles::leave_behind() {
  Unit* const unit = draw_unit();
  if (unit == nullptr) return;
  Process& behind = *unit->process;
  Unit* const partner = draw_unit(unit);
  switch (random_.below(3)) {
    case 0:  // it asks for its removal, and may never hear the answer
      supervisor_.stop(*unit);
      site_.wait(duration_up_to(random_, 4 * site_.setup().delay_max));
      break;
    case 1:  // a third node joins
      if (supervisor_.units().size() < kNodesMax) {
        supervisor_.start(supervisor_.add(/*non_voting=*/false), /*is_replacement=*/false);
      }
      for (uint64_t changes = random_.between(1, 6); changes > 0; --changes) wait_for_change();
      break;
    default:
      break;
  }
  site_.cut("", behind.options.ip);
  if (random_.one_in(2)) site_.cut(behind.options.ip, "");
  wait_up_to(seconds(6));
  kill(partner);
  if (random_.one_in(2)) kill(draw_unit(unit));
  site_.mend();
  site_.wait(duration_up_to(random_, seconds(10)));
}

void Troubles::strike_during_change() {
  Unit* const changed = draw_unit();
  if (changed == nullptr) return;
  switch (random_.below(3)) {
    case 0:
      supervisor_.stop(*changed);
      break;
    case 1:
      kill(changed);
      site_.wait_until([&] { return changed->process != nullptr; }, seconds(11));
      break;
    default:
      if (supervisor_.units().size() == kNodesMax) return;
      supervisor_.start(supervisor_.add(random_.one_in(2)), /*is_replacement=*/false);
  }
  for (uint64_t faults = random_.between(1, 2); faults > 0; --faults) {
    for (uint64_t changes = random_.between(1, 6); changes > 0; --changes) wait_for_change();
    fault(draw_unit());
  }
  wait_up_to(seconds(8));
}

void Troubles::end() {
  site_.repair();
  for (Process* const process : std::exchange(unsupervised_, {})) site_.crash(*process);
  for (Unit* const unit : supervisor_.units()) {
    if (unit->is_enabled) continue;
    supervisor_.wait_for_exit(*unit);
    supervisor_.start(*unit, /*is_replacement=*/random_.one_in(2));
  }
}

}  // namespace ram::sim::small
