// Divides a node's memory among its consumers other than the data, such as the log and buffers.
//
// The *spare* memory is the room (memory_room.h) minus the program and the data at its limit. Each
// consumer gets a fixed share of it, so the total fits even if all are full at once. A consumer
// never exceeds its usual bound (limits.h). At its share it reacts as it does at that bound: a
// member gets a snapshot, writers are slowed, or readers are disconnected.
//
// Values.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ram {

// The smallest room for a memory limit: 1.4 times the limit, plus 64 MiB.
uint64_t least_room(uint64_t limit);
// The largest limit for a room; 0 if there is none.
uint64_t largest_limit(uint64_t room);

// What a log entry takes beside its payload: its slot, its frame's header, and their allocation.
inline constexpr size_t kLogEntryOverheadBytes = 300;
// A log has one bound on its entries and one on its payloads. Together they fit into `bytes`.
constexpr size_t log_entries_in(size_t bytes) {
  return bytes / 3 / kLogEntryOverheadBytes;
}
constexpr size_t log_bytes_in(size_t bytes) {
  return bytes / 3 * 2;
}

// All sizes are bytes of actual memory.
struct MemoryShares {
  static constexpr size_t kAny = SIZE_MAX;  // only the usual bound applies

  // For `ram serve`. With a room of process_bytes(limit) or more, all shares are kAny.
  static MemoryShares of_server(uint64_t room, uint64_t limit);
  // A node inside a program has no room of its own. Its logs and history share half of `limit`.
  static MemoryShares of_embedded_node(uint64_t limit);
  static MemoryShares divide(size_t data, size_t spare);

  // The room bounds the store too, so a receiver may have to drop its old data.
  bool is_tight() const { return data != kAny; }
  // These require is_tight(). What all stores may hold together.
  size_t store() const { return data + old_versions; }
  // The same while a snapshot is loaded, when the node has neither a log nor writes.
  size_t store_while_loading() const { return store() + log + transfer_log + writes; }
  bool fits_two_copies() const { return store_while_loading() / 2 >= data; }

  // Of the writes' payloads, one copy each is in a client's buffer, in the queue and in a record.
  size_t write_payloads() const { return writes == kAny ? kAny : writes / 3; }

  size_t data = kAny;          // with its index, rounding and holes
  size_t old_versions = kAny;  // versions that transfers, saves and dumps keep alive
  size_t log = kAny;           // for lagging members, and what waits for the disk
  size_t transfer_log = kAny;  // beyond that, for receivers of snapshots
  size_t history = kAny;       // for watches, unless its size is given
  size_t replies = kAny;       // replies that clients have not read
  size_t writes = kAny;        // writes, from their arrival until they are applied
  size_t peer_queue = kAny;    // entries in flight to a member
  size_t disk_queue = kAny;    // pieces of a snapshot that wait for the disk
  size_t allocator = kAny;     // freed pages that it has not returned to the system
};

}  // namespace ram
