#include "sim/checkers/leaders.h"

#include <algorithm>
#include <chrono>

#include "base/timeouts.h"

namespace ram::sim {
namespace {

bool leads_needlessly(const Place& leader, const Places& places) {
  const consensus::Replica* const replica = leader.lives() ? leader.core().replica() : nullptr;
  if (replica == nullptr || !replica->is_leader() ||
      !leader.core().node().options().avoid_leading) {
    return false;
  }
  return std::ranges::any_of(places, [&](const auto& other) {
    if (!other->lives() || other->core().node().options().avoid_leading) return false;
    const consensus::Server* const server = replica->latest().find(other->member());
    return server != nullptr && server->role == consensus::Role::kVoter;
  });
}

}  // namespace

void expect_willing_leader(World& world, const Places& places) {
  // The other voter may have handed over to this leader. A slow clock lengthens the wait.
  const WorldTime give_up = world.now() + Timeouts().handover_memory * 3 / 2;
  while (!world.failed()) {
    const auto leader = std::ranges::find_if(
        places, [&](const auto& place) { return leads_needlessly(*place, places); });
    if (leader == places.end()) return;
    if (world.now() > give_up) world.fail((*leader)->name() + " leads despite --avoid-leading");
    world.run_until(world.now() + std::chrono::milliseconds(500));
  }
}

}  // namespace ram::sim
