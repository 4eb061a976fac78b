#include "store/compaction_ceiling.h"

#include <algorithm>
#include <utility>

#include "store/slabs.h"

namespace ram::store {
namespace {

constexpr size_t kShortWithinOneIn = 16;
// A pass must free this share of the ceiling, and this much. So passes cost no more than a fixed
// amount for each byte that is deleted, even if the data itself is above the ceiling.
constexpr size_t kGainOneIn = 64;
constexpr size_t kGainBytesMin = size_t{2} << 20;
// At the ceiling or above, a pass still allows for this share of growth.
constexpr size_t kGrowthOneIn = 128;
constexpr size_t kLookEachBytes = size_t{256} << 10;
// A step costs a barrier of all cores, so smaller debts add up first.
constexpr size_t kBudgetMin = 1'000;

}  // namespace

void CompactionCeiling::set(size_t bytes) {
  bytes_ = bytes;
  short_from_ = bytes - bytes / kShortWithinOneIn;
  held_at_look_ = 0;
}

bool CompactionCeiling::wants_pass(size_t held, const Compaction& compaction) {
  held_at_look_ = std::min(held_at_look_, held);
  if (!is_short(held) || held < held_at_look_ + kLookEachBytes) return false;
  if (compaction.closable_bytes() >= std::max(bytes_ / kGainOneIn, kGainBytesMin)) return true;
  held_at_look_ = held;
  return false;
}

size_t CompactionCeiling::charge(size_t held, Compaction& compaction) {
  const size_t before = std::max(std::exchange(held_at_payment_, held), short_from_);
  // Whatever has grown by a slab had no use for the empty ones.
  if (held >= before + Slabs::kSlabBytes / 2) compaction.give_back_empty_slabs();
  if (!compaction.is_running()) {
    owed_ = 0;
    return 0;
  }
  if (held > before) {
    const size_t room = bytes_ - std::min(bytes_, held);
    const size_t growth_per_pass = std::max({room / 2, bytes_ / kGrowthOneIn, kLookEachBytes});
    const double share = static_cast<double>(held - before) / static_cast<double>(growth_per_pass);
    owed_ += static_cast<size_t>(share * static_cast<double>(compaction.pass_budget()));
  }
  if (owed_ < kBudgetMin || !compaction.can_step()) return 0;
  const size_t budget = std::min(owed_, kBudgetMax);
  owed_ -= budget;
  return budget;
}

}  // namespace ram::store
