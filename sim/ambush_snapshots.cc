// Faults aimed at nodes that wait for a snapshot.

#include <algorithm>

#include "sim/ambush.h"
#include "sim/receivers.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Some nodes fall behind the log and are about to get a snapshot when its sender dies. Each other
// node that has the state leaves, is partitioned, or stays healthy. The remaining nodes receive
// snapshots too.
void Ambush::plan_orphan() {
  then([this] {
    network_.mend_all();
    Group group = minority_with(*other_);
    std::erase(group, old_->number());
    isolate(group);
  });
  when([this] { return fell_behind(*other_, places_); }, seconds(4),
       [this] { network_.mend_all(); });
  when([this] { return receives(*other_); }, 4 * swarm_.parameters.failover_after,
       [this] {
         Place* source = holder_but(nullptr);
         if (source == nullptr || !faults_.crash_source(*source)) return;
         ++orphans_made_;
         world_.line("ambush: ", source->name(), " died while ", other_->name(),
                     " needed its state");
         last_holder_ = holder_but(source);
       });
  after(draw(Duration(0), random_.one_in(2) ? milliseconds(20) : milliseconds(1'000)), [this] {
    if (last_holder_ == nullptr || !last_holder_->lives()) return;
    const uint64_t fate = random_.below(4);
    if (fate < 2) faults_.leave(*last_holder_);
    if (fate == 1 || fate == 2) isolate(*last_holder_, any_way());
    last_holder_ = nullptr;
  });
  hold_and_mend();
}

// Picks a node that has the state, usually the leader.
Place* Ambush::holder_but(const Place* gone) {
  std::vector<Place*> holders;
  for (const auto& place : places_) {
    if (place.get() == gone || !place->lives() || place->core().replica() == nullptr) continue;
    if (!receives(*place)) holders.push_back(place.get());
  }
  if (holders.empty()) return nullptr;
  Place* leads = leader();
  if (leads != nullptr && leads != gone && !random_.one_in(3)) return leads;
  return holders[random_.below(holders.size())];
}

}  // namespace ram::sim
