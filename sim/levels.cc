#include "sim/levels.h"

#include <string>

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

void Levels::start() {
  if (!swarm_.levels.empty()) world_.after(seconds(1), [this] { operate(); });
}

void Levels::look(const Place& place) {
  if (place.core().level() <= place.level()) return;
  world_.fail(place.name() + " was given what its version cannot read: it would have stopped");
}

void Levels::operate() {
  upgrade_the_refused();
  world_.after(milliseconds(random_.between(100, 2'000)), [this] { operate(); });
  if (stopped_) return;
  Place& place = *places_[random_.below(places_.size())];
  if (random_.one_in(3)) {
    place.deliver([](node::NodeCore& core, Instant now) {
      core.operate(now, node::AdminKind::kRaise, {}, now + seconds(3), [](const Status&) {});
    });
  } else if (place.level() != kLevelOfThis && random_.one_in(3)) {
    ++upgrades_;
    place.upgrade();
    // Otherwise it is upgraded when it restarts for another reason. A node that was told to leave
    // would do so right after it has been recovered.
    if (!swarm_.losses) faults_.leave(place);
  }
}

void Levels::upgrade_the_refused() {
  for (const auto& place : places_) {
    if (!place->lives() || place->paused() || place->level() == kLevelOfThis) continue;
    const std::string waits = place->core().status(place->clock().now()).waiting_for;
    if (waits.find("needs ram") == std::string::npos) continue;
    ++upgrades_;
    world_.line("UPGRADE ", place->name(), ", which waits for: ", waits);
    place->replace();
  }
}

}  // namespace ram::sim
