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

Status make_room_for_clients(size_t clients, size_t io_threads) {
  // Never less than for the default, so that a low --max-clients leaves files to everything else.
  const uint64_t have = server::raise_descriptors(
      server::descriptors_for(std::max(clients, kClientsDefault), io_threads));
  const size_t fitting = server::client_share(have, io_threads).taken;
  if (fitting >= clients) return {};
  return Status::invalid("this process may open " + std::to_string(have) + " files, but needs " +
                         std::to_string(server::descriptors_for(clients, io_threads)) + " for " +
                         std::to_string(clients) + " clients and the peers; it accepts only " +
                         std::to_string(fitting) +
                         " clients; restart it with a higher hard limit (ulimit -Hn)");
}

size_t fit_memory_limit(size_t wanted, bool chosen, const MemoryRoom& room,
                        const std::function<void(Severity, std::string_view)>& log) {
  const size_t fits = std::max<size_t>(data_room(room.bytes), kMemoryBytesMin);
  const size_t limit = chosen ? wanted : std::min(wanted, fits);
  const uint64_t needed = process_bytes(limit);
  if (limit == wanted && needed <= room.bytes) return limit;
  std::string line = "the memory limit is " + format_size(limit);
  if (limit < wanted) line += " instead of the default " + format_size(wanted);
  if (limit > fits) {
    line = "--max-memory is " + format_size(limit) + ", but only " + format_size(fits) +
           " of data fit";
  }
  line += ": the process has " + format_size(room.bytes) + " (" + room.whose + "), and ";
  if (needed <= room.bytes) {
    line += "the Raft log and snapshot transfers need some of it; --max-memory sets another limit";
  } else {
    // Rounded up, so that it is enough.
    line += "can need " + std::to_string(((needed - 1) >> 20U) + 1) +
            " MiB with the Raft log and snapshot transfers; give it that much or lower "
            "--max-memory, or the kernel may kill it";
  }
  log(Severity::kWarning, line);
  return limit;
}

}  // namespace ram::cli
