#include "server/io_threads.h"

#include <algorithm>
#include <string>

#include "base/cpu_count.h"
#include "base/host.h"
#include "server/descriptors.h"

namespace ram::server {
namespace {

// Each thread makes the batches of writes smaller, and is one more for the node's thread to wake.
constexpr size_t kDefaultIoThreadsMax = 8;
// By default, a small process spends little of its memory and descriptors on threads.
constexpr uint64_t kMemoryBytesPerDefaultThread = uint64_t{256} << 20;
constexpr uint64_t kDescriptorsPerDefaultThread = 8 * kDescriptorsPerIoThread;
// A stack and an arena of the allocator, and as much again for the rest of the process.
constexpr uint64_t kAddressSpaceBytesPerThread = uint64_t{64} << 20;

size_t nodes_on_this_machine(const ServerOptions& options) {
  const auto count = std::ranges::count_if(options.join, [](const std::string& address) {
    const auto parts = split_host_port(address);
    return parts && is_loopback(parts->host);
  });
  return std::max<size_t>(static_cast<size_t>(count), 1);
}

}  // namespace

Resources Resources::of_this_process() {
  return {.cpus = cpu_count(), .memory = memory_room(), .descriptors = descriptor_limit()};
}

size_t io_threads_of(const ServerOptions& options, const Resources& resources) {
  if (options.io_threads != 0) return options.io_threads;
  const size_t cpus = resources.cpus / nodes_on_this_machine(options);
  const size_t spare_cpus = cpus > 0 ? cpus - 1 : 0;  // one is for the node's own thread
  const auto fitting =
      std::min<uint64_t>({spare_cpus, resources.memory.bytes / kMemoryBytesPerDefaultThread,
                          resources.descriptors / kDescriptorsPerDefaultThread});
  return std::clamp<uint64_t>(fitting, 1, kDefaultIoThreadsMax);
}

Status check_io_threads(size_t io_threads, const Resources& resources) {
  const auto too_many = [io_threads](const std::string& what, const std::string& limit) {
    return Status::invalid("io-threads: this process has too " + what + " for " +
                           std::to_string(io_threads) + " threads; use fewer, or raise " + limit);
  };
  if (io_threads == 1) return {};
  if (io_threads * kDescriptorsPerIoThread > resources.descriptors / 2) {
    return too_many("few file descriptors", "ulimit -Hn");
  }
  if (resources.memory.whose.starts_with("ulimit") &&
      io_threads * kAddressSpaceBytesPerThread > resources.memory.bytes) {
    return too_many("little address space", resources.memory.whose);
  }
  return {};
}

}  // namespace ram::server
