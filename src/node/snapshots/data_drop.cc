#include "node/snapshots/data_drop.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/memory_shares.h"
#include "base/table_name.h"
#include "value/tables/once_table.h"
#include "value/tables/owned_rows.h"
#include "value/tables/staged_table.h"

namespace ram::node {
namespace {

// The other system tables grow with the data.
bool has_definitions(std::string_view table) {
  return is_system_table(table) && table != value::kOnceTable && table != value::kStagedTable &&
         !value::is_owned_table(table);
}

// The sockets of stalled clients have no share, and take what the others leave unused. So the old
// data stays in the shares of the log and the writes only in a room that is meant for two copies.
size_t bytes_before_drop(const MemoryShares& shares) {
  return shares.fits_two_copies() ? shares.store_while_loading() : shares.store();
}

}  // namespace

void keep_definitions(const store::Store& old, store::Store& kept) {
  old.for_each_table([&](const store::Table& table) {
    if (!has_definitions(table.name())) return;
    store::Table& copy = *kept.make_table(table.name());
    uint64_t position = 0;
    do {
      position = old.walk(table, position, [&](const store::Entry& row) {
        // The trees are the key orders of ordered tables.
        if (row.is_tombstone() || row.is_tree()) return;
        kept.put(copy, kept.key(row.key()), row.value(), row.revision(), row.type());
      });
    } while (position != 0);
  });
  kept.logged_users().copy(old.logged_users());
  kept.set_level(old.level());
  kept.set_served_slots(old.served_slots());
  kept.set_has_no_data();
  kept.publish(old.revision(), old.applied());
}

bool LoadingRoom::must_drop(size_t loaded_bytes) const {
  const store::Store& store = node_.slot().current();
  if (loaded_bytes == 0 || !store.has_data() || store.entries() == 0) return false;
  // Only a member whose log was replaced is sure never to continue from its old data.
  if (node_.has_replica() &&
      !(node_.replica().installing() && node_.applied() < node_.replica().log().offset())) {
    return false;
  }
  return store.held_bytes() + loaded_bytes > bytes_before_drop(node_.shares());
}

bool LoadingRoom::must_wait(Instant now, size_t loaded_bytes) {
  if (loaded_bytes == 0) {
    has_warned_ = false;
    return false;
  }
  const store::StoreSlot& slot = node_.slot();
  const size_t given_up = slot.held_bytes() - slot.current().held_bytes();
  if (std::exchange(given_up_bytes_, given_up) != given_up) changed_at_ = now;
  if (slot.held_bytes() + loaded_bytes <= node_.shares().store_while_loading()) return false;
  // A reader can keep a dropped store from being freed for as long as it likes.
  if (given_up > 0 && now - changed_at_ < node_.timeouts().dropped_data_wait) return true;
  if (!std::exchange(has_warned_, true)) {
    node_.log().warning(
        std::string("this node loads its data beyond its room, because ") +
        (given_up > 0 ? "a long read still uses the old data" : "the data alone does not fit") +
        "; give it more memory, or the kernel may kill it");
  }
  return false;
}

}  // namespace ram::node
