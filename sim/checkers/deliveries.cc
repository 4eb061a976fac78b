#include "sim/checkers/deliveries.h"

#include <algorithm>

namespace ram::sim {

std::string check_delivery(const Delivery& delivery, const CollectionReplay& replay) {
  std::vector<Item> taken;
  for (const std::string& token : delivery.pops) {
    const auto pop = replay.applied.find(token);
    if (pop == replay.applied.end()) continue;
    if (pop->second.was_recovered) return {};
    const std::vector<Item>& items = pop->second.results.front().items;
    taken.insert(taken.end(), items.begin(), items.end());
  }
  if (delivery.was_nil && !taken.empty()) {
    return "lost: a call that was answered nil has taken " + describe(taken.front());
  }
  // A recovery may lose a pop. Any other loss of an acknowledged write is for revision_order.h.
  std::vector<Item> handed_on;
  if (!delivery.pops.empty() && replay.applied.contains(delivery.pops.back())) {
    handed_on = delivery.received;
  }
  if (replay.applied.contains(delivery.repair)) {
    handed_on.insert(handed_on.end(), delivery.pushed_back.begin(), delivery.pushed_back.end());
  }
  for (const Item& item : handed_on) {
    const auto found = std::ranges::find(taken, item);
    if (found == taken.end()) {
      return "doubled: " + describe(item) + " was received or pushed back by a call whose pop " +
             delivery.pops.back() + " has not taken it";
    }
    taken.erase(found);
  }
  if (taken.empty() || delivery.keeps_copy || !delivery.has_outlived) return {};
  return "lost: pop " + delivery.pops.back() + " took " + describe(taken.front()) +
         ", which was neither received nor pushed back";
}

}  // namespace ram::sim
