// The hash slots that a request needs its shard to serve.
//
// They are given as the smallest range that has them all. A shard serves one range, so it serves
// all of a request's slots exactly if it covers that range.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/hash_slot.h"
#include "resp/registry/command.h"

namespace ram::resp {

// The error line of not_served(). A pipeline replaces it with a redirect, or adds the reason.
inline constexpr std::string_view kNotServedLine = "CLUSTERDOWN Hash slot not served";
inline constexpr std::string_view kNonLocalKey =
    "ERR Script attempted to access a non local key in a cluster node";

inline bool is_not_served_reply(std::string_view encoded) {
  return encoded.size() == kNotServedLine.size() + 3 && encoded[0] == '-' &&
         encoded.substr(1).starts_with(kNotServedLine);
}

inline SlotRange slots_of_key(std::string_view key) {
  const uint16_t slot = slot_of(key);
  return {slot, static_cast<uint16_t>(slot + 1)};
}

inline void add_slots(SlotRange& slots, SlotRange more) {
  if (more.empty()) return;
  slots.first = slots.empty() ? more.first : std::min(slots.first, more.first);
  slots.end = std::max(slots.end, more.end);
}

inline bool covers_slots(SlotRange range, SlotRange slots) {
  return slots.empty() || (range.first <= slots.first && slots.end <= range.end);
}

// Of its keys, a script's declared keys, shard channels, and the token of RAM.ONCE. Empty if it has
// none. Requires: the words fit the arity.
SlotRange slots_of_request(const Command& command, Words words);

// Whether the keys of `slots` may be read from `moment`, on a node of a shard.
bool serves_slots(const Moment& moment, SlotRange slots);

}  // namespace ram::resp
