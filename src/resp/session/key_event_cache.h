// The cluster's notify-keyspace-events setting, cached by one front, and the `keymiss` events of
// the current turn. Reads leave no trace in the log, so only this node's subscribers get those.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "ram/node.h"
#include "resp/registry/calls.h"
#include "resp/session/acl_cache.h"
#include "value/keys/key_events.h"

namespace ram::resp {

class KeyEventCache {
 public:
  // Both outlive this. `acl` reads the revision in each turn anyway.
  KeyEventCache(const Node& node, const AclCache& acl) : node_(node), acl_(acl) {}

  const value::KeyEvents& setting() const {
    if (!setting_ || revision_ != acl_.revision()) look_up();
    return *setting_;
  }

  // Keeps those of `looked` that were absent, if the setting asks for misses.
  void note_misses(std::span<const Looked> looked) {
    if (!setting().have_misses()) return;
    for (const Looked& each : looked) {
      if (!each.revision) misses_.push_back(each);
    }
  }
  bool has_misses() const { return !misses_.empty(); }
  std::vector<Looked> take_misses() { return std::exchange(misses_, {}); }

 private:
  void look_up() const {
    revision_ = acl_.revision();
    const Moment now = node_.moment();
    const std::optional<Found> wanted = now.get(value::kSettingsTable, value::kKeyEventsSetting);
    setting_ = value::KeyEvents::read(wanted ? wanted->value : "").value_or(value::KeyEvents());
  }

  const Node& node_;
  const AclCache& acl_;
  mutable std::optional<value::KeyEvents> setting_;
  mutable uint64_t revision_ = 0;  // at which setting_ was read
  std::vector<Looked> misses_;
};

}  // namespace ram::resp
