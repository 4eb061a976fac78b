// What a data directory stores. Strings other than the name are opaque to this layer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace ram::disk {

struct Identity {
  ClusterId cluster;
  NodeId member;
  std::string name;

  // The name is only a label. After a rename, older files still have the previous one.
  bool operator==(const Identity& other) const {
    return cluster == other.cluster && member == other.member;
  }
};

struct Vote {
  Term term;
  NodeId voted_for;

  bool operator==(const Vote&) const = default;
};

struct Entry {
  LogIndex index;
  Term term;
  uint8_t kind = 0;
  SharedBytes payload;
};

struct SnapshotHead {
  LogIndex index;
  Term term;
  std::string token;
};

struct SnapshotSwitch {
  bool drops_log = false;        // a peer's snapshot: all entries appended so far are void
  bool keeps_old_files = false;  // those from before begin_log() become *.damaged
};

// What is known when a directory has been read to its end, or up to its damage.
struct Contents {
  Identity identity;  // has no member if the directory is empty or unreadable
  uint64_t starts = 0;
  Vote vote;
  std::string bootstrap;
  std::optional<std::string> given_up;  // the note, if the id was given up
  std::vector<Entry> unapplied;         // they follow the applied entries
  std::string damage;                   // the file, the offset and the cause; empty if intact
  bool is_snapshot_lost = false;        // discard its pieces; no entries were returned
};

// The next part of a directory. Use the fields in this order; any may be empty.
struct LoadStep {
  std::optional<SnapshotHead> snapshot;
  std::string snapshot_file;  // its name, for messages
  std::vector<SharedBytes> pieces;
  bool ends_snapshot = false;
  // Committed entries, without gaps from the snapshot on. Without a snapshot, the caller checks
  // the first index. Payloads share the memory of their batch.
  std::vector<Entry> applied;
  std::optional<Contents> end;
};

struct Sizes {
  uint64_t page_bytes = 4096;                // a batch is padded to it; a multiple of 512
  uint64_t segment_bytes = 16U << 20U;       // a multiple of a page
  uint64_t reserve_bytes = 1U << 20U;        // of the log, which has_room() does not offer
  uint64_t batch_bytes = 4U << 20U;          // a batch takes no further record beyond it
  uint64_t snapshot_sync_bytes = 4U << 20U;  // between the syncs of a snapshot
  uint64_t load_bytes = 1U << 20U;           // read for one LoadStep

  // For simulations.
  static constexpr Sizes tiny() { return {512, 32768, 16384, 8192, 4096, 8192}; }
};

}  // namespace ram::disk
