// What a node reports about its data directory.
//
// Values.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/clock.h"

namespace ram::node {

// The start of the message of a write that is refused because disks are full.
inline constexpr std::string_view kDisksFull = "the disk is full on ";

struct DiskStatus {
  enum class State : uint8_t { kOff, kPending, kOk, kFull };
  // What the directory held when it was loaded.
  enum class Start : uint8_t { kNone, kEmpty, kResumed, kDamaged, kStale };

  bool is_durable = false;  // the cluster
  State state = State::kOff;
  Start start = Start::kNone;
  bool is_loading = false;
  uint64_t bytes = 0;
  uint64_t syncs = 0;
  bool is_saving = false;
  bool has_last_save_failed = false;
  WallMs last_save{};  // or the start of the node
  uint64_t changes_since_save = 0;
};

}  // namespace ram::node
