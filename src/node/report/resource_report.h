// The message by which members tell each other what their processes use. It is for display only.
//
// Values.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace ram::node {

struct Resources {
  NodeId member;
  // As in ServerStatus and DiskInfo.
  uint64_t resident_bytes = 0;
  uint64_t cpu_percent = 0;
  uint64_t disk_bytes = 0;
  uint64_t disk_free_bytes = 0;
};

// A member sends its own figures to the leader, which sends those of all to all.
struct ResourceReport {
  static constexpr uint8_t kKind = 60;
  std::vector<Resources> members;
};

}  // namespace ram::node
