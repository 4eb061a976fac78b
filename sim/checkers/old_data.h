// Checks `ram dump --data-dir --before`: a directory gives back exactly the data that its node had
// at an earlier revision, unless a snapshot has replaced that.
//
// Each node's data is noted now and then, and looked for in its directory a little later.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/ids.h"
#include "node/persistence/rescue.h"
#include "sim/checkers/stored_data.h"
#include "sim/place.h"

namespace ram::sim {

class OldData {
 public:
  // Call after each pass of the process at `place`.
  void look(WorldTime now, const Place& place) {
    Noted& noted = noted_[place.number()];
    if (now < noted.next_look || !place.has_disk() || !has_its_log_on_disk(place)) return;
    const node::NodeCore& core = place.core();
    if (noted.incarnation == place.id() && noted.cluster == core.cluster()) check(place, noted);
    noted = {now + std::chrono::seconds(1), place.id(), core.cluster(),
             core.node().machine().revision(), StoredData::hash_of(place.slot().current())};
  }

  // The first thing that was wrong, or an empty string. Ask at the end of a run: a lost entry also
  // shows here, and the other checkers describe it better.
  const std::string& wrong() const { return wrong_; }

 private:
  struct Noted {
    WorldTime next_look{};
    NodeId incarnation;
    ClusterId cluster;
    Revision revision;
    uint64_t hash = 0;
  };

  static bool has_its_log_on_disk(const Place& place) {
    const node::NodeCore& core = place.core();
    return core.replica() != nullptr && !place.disk().was_harmed() && place.slot().has_data() &&
           !core.membership().spent() && core.failure().ok() &&
           core.node().persistence()->is_logging() &&
           core.node().persistence()->synced() >= core.applied() && !place.disk_status().is_saving;
  }

  void check(const Place& place, const Noted& noted) {
    const Revision latest = place.core().node().machine().revision();
    const bool is_replaced = latest - noted.revision > place.disk_status().changes_since_save;
    DiskImage image = place.disk().copy();
    const Result<node::Rescued> old = node::rescue(image.files, false, noted.revision.next());
    if (old.ok() ? StoredData::hash_of(old->slot->current()) == noted.hash : is_replaced) return;
    if (!wrong_.empty()) return;
    wrong_ = "the directory of " + place.name() + " does not give back the data of revision " +
             std::to_string(noted.revision.value) + (old.ok() ? "" : ": " + old.status().message());
  }

  std::map<size_t, Noted> noted_;  // by place
  std::string wrong_;
};

}  // namespace ram::sim
