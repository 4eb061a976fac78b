#include "base/memory_room.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

#include "base/cgroup.h"
#include "base/limits.h"

namespace ram {
namespace {

constexpr uint64_t kUnlimited = kNoCgroupLimit;
// The program, its threads' stacks, its connections.
constexpr uint64_t kProgramBytes = uint64_t{64} << 20;
constexpr uint64_t kBesideDataBytes = kLogBytesMax + kTransferLogBytesMax + kProgramBytes;
constexpr uint64_t kUnreadDivisor = 16;

uint64_t limit_of_group(const std::string& group) {
  return std::min(limit_in(group + "/memory.max"), limit_in(group + "/memory.high"));
}

// cgroup v1 reports the lowest limit of a group and its ancestors, including those that are not
// visible.
uint64_t limit_of_first_version(const std::string& group) {
  return limit_in(group + "/memory.stat", "hierarchical_memory_limit ");
}

// A container may have a /proc/meminfo of its own, and macOS has none.
uint64_t machine_bytes(const std::string& root) {
  const uint64_t kibibytes = limit_in(root + "/proc/meminfo", "MemTotal:");
  if (kibibytes != kUnlimited) return kibibytes << 10;
  const long pages = root.empty() ? sysconf(_SC_PHYS_PAGES) : 0;
  return pages > 0 ? static_cast<uint64_t>(pages * sysconf(_SC_PAGESIZE)) : kUnlimited;
}

uint64_t own_limit(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return kUnlimited;
  return limit.rlim_cur;
}

}  // namespace

MemorySources MemorySources::of_this_process() {
  return {
      .root = "", .address_space = own_limit(RLIMIT_AS), .data_segment = own_limit(RLIMIT_DATA)};
}

MemoryRoom memory_room(const MemorySources& sources) {
  MemoryRoom room{.bytes = machine_bytes(sources.root), .whose = "this machine"};
  const auto narrow = [&room](uint64_t bytes, const char* whose) {
    if (bytes < room.bytes) room = {.bytes = bytes, .whose = whose};
  };
  narrow(lowest_cgroup_limit(sources.root, {"memory", limit_of_first_version, limit_of_group}),
         "the control group");
  narrow(sources.address_space, "ulimit -v");
  narrow(sources.data_segment, "ulimit -d");
  return room;
}

uint64_t unread_room(uint64_t room) {
  return std::min<uint64_t>(kClientsUnreadBytesMax, room / kUnreadDivisor);
}

uint64_t process_bytes(uint64_t data) {
  const uint64_t rest = 2 * std::min(data, UINT64_MAX / 4) + kBesideDataBytes;
  return rest + std::min<uint64_t>(kClientsUnreadBytesMax, (rest - 1) / (kUnreadDivisor - 1));
}

uint64_t data_room(uint64_t room) {
  const uint64_t beside = kBesideDataBytes + unread_room(room);
  const uint64_t left = room - std::min(room, beside);
  return std::max(left / 2, room / 4);
}

}  // namespace ram
