#include "resp/session/shard_router.h"

#include <algorithm>
#include <chrono>

#include "api/server_port.h"

namespace ram::resp {
namespace {

// A hold usually lasts for two commits. One that lasts longer is looked at less often.
constexpr Duration kHoldRecheckMin = std::chrono::milliseconds(1);
constexpr Duration kHoldRecheckMax = std::chrono::milliseconds(50);

std::string not_served_because(std::string_view reason) {
  return std::string(kNotServedLine).append(": ").append(reason);
}

}  // namespace

std::optional<SlotRange> ShardRouter::begin_turn() {
  if (served_.empty() || served_slots(node_.moment()) != view_.served()) refresh();
  const std::optional<ShardSelf>& self = view_.table().self;
  if (!self || self->range == reported_) return std::nullopt;
  return reported_ = self->range;
}

void ShardRouter::refresh() {
  const Moment now = node_.moment();
  const std::pair revisions(now.peek(kShardsTable, kShardSelfKey).revision(),
                            now.peek(kShardsTable, kShardMapKey).revision());
  const ServedSlots before = view_.served();
  if (revisions == revisions_ && served_slots(now) == before && !view_.name().empty()) return;
  view_ = ShardView(now, options_.shard);
  if (revisions.first != revisions_.first || view_.served() != before) changed_at_ = clock_.now();
  revisions_ = revisions;
  served_ = view_.is_settled() && view_.why_unserved().ok() ? view_.served().range : SlotRange();
}

bool ShardRouter::has_moved(SlotRange slots) const {
  const std::optional<ShardSelf>& self = view_.table().self;
  return self && !view_.is_copy() && !covers_slots(self->range, slots);
}

std::optional<Duration> ShardRouter::hold_time(SlotRange slots) const {
  if (serves(slots) || has_moved(slots) || view_.is_copy()) return std::nullopt;
  if (view_.is_settled() && view_.is_in_doubt()) return std::nullopt;
  const Duration held = clock_.now() - changed_at_;
  if (held >= options_.patience()) return std::nullopt;
  return std::clamp(held / 8, kHoldRecheckMin, kHoldRecheckMax);
}

std::string ShardRouter::error_for(SlotRange slots) const {
  if (serves(slots)) return "TRYAGAIN the slots of this shard are changing; nothing was applied";
  if (has_moved(slots)) {
    const ShardTable& table = view_.table();
    const bool has_first = table.self->range.contains(slots.first);
    const auto slot = static_cast<uint16_t>(has_first ? slots.end - 1 : slots.first);
    const ShardRow* const owner = shard_at(table.map, slot);
    const std::string target = owner == nullptr ? "" : redirect_target(*owner);
    if (!target.empty()) return "MOVED " + std::to_string(slot) + " " + target;
    if (owner != nullptr && owner->members.empty()) {
      return not_served_because("shard " + owner->name + " has not been restored yet");
    }
    return not_served_because("no node of its shard advertises an address for clients");
  }
  if (view_.is_copy() || view_.is_in_doubt()) return error_line(view_.why_unserved());
  return not_served_because(
      "a split has not finished in time; `ram shard status` shows what it waits for");
}

void ShardRouter::write_reply(const Deferred& request, std::string_view encoded,
                              Reply& reply) const {
  if (options_.shard.empty() || !is_not_served_reply(encoded)) return reply.raw(encoded);
  reply.error(error_for(slots_of_request(request.command(), request.words())));
}

}  // namespace ram::resp
