#include "cli/serve/machine_limits.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/limits.h"
#include "options/units.h"
#include "server/descriptors.h"

namespace ram::cli {
namespace {

constexpr size_t kAddressSpaceMin = size_t{68} << 20;

}  // namespace

Status check_address_space(const MemoryRoom& room) {
  if (room.whose != "ulimit -v" || room.bytes >= kAddressSpaceMin) return {};
  return Status::unavailable("this process is limited to " + format_size(room.bytes) +
                             " of address space, and needs " + format_size(kAddressSpaceMin) +
                             " to start; raise ulimit -v");
}

void raise_client_limit(size_t wanted, size_t io_threads,
                        const std::function<void(Severity, std::string_view)>& log) {
  const uint64_t needed = server::kDescriptorsWanted + server::io_thread_descriptors(io_threads);
  const uint64_t have = server::raise_descriptors(needed);
  const server::ClientShare share = server::client_share(have, io_threads);
  if (share.taken < wanted) {
    log(Severity::kWarning, "this process may open " + std::to_string(have) + " files, but needs " +
                                std::to_string(needed) + " for " + std::to_string(kClientsMax) +
                                " clients and the peers; " + "it accepts only " +
                                std::to_string(share.taken) +
                                " clients; raise the hard limit (ulimit -Hn)");
  }
}

size_t fit_memory_limit(size_t wanted, bool chosen, const MemoryRoom& room,
                        const std::function<void(Severity, std::string_view)>& log) {
  const size_t fits = std::max<size_t>(data_room(room.bytes), kMemoryBytesMin);
  if (wanted <= fits) return wanted;
  log(Severity::kWarning, (chosen ? "--max-memory is " + format_size(wanted) + ", but only " +
                                        format_size(fits) + " of data fit"
                                  : "the memory limit is " + format_size(fits) +
                                        " instead of the default " + format_size(wanted)) +
                              ": the process has " + format_size(room.bytes) + " (" + room.whose +
                              "), and the Raft log and snapshot transfers need some of it; " +
                              (chosen ? "lower it, or the kernel may kill this process"
                                      : "--max-memory sets another limit"));
  return chosen ? wanted : fits;
}

}  // namespace ram::cli
