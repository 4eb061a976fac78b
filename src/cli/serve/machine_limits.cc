#include "cli/serve/machine_limits.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/limits.h"
#include "base/memory_shares.h"
#include "options/units.h"
#include "server/descriptors.h"

namespace ram::cli {
namespace {

constexpr size_t kAddressSpaceMin = size_t{68} << 20;

// The smallest room in which a receiver keeps its old data beside a snapshot.
uint64_t mebibytes_for_two_copies(size_t limit) {
  uint64_t too_few = least_room(limit) >> 20U;
  uint64_t enough = (process_bytes(limit) >> 20U) + 1;
  while (too_few + 1 < enough) {
    const uint64_t middle = too_few + (enough - too_few) / 2;
    const MemoryShares shares = MemoryShares::of_server(middle << 20U, limit);
    (!shares.is_tight() || shares.fits_two_copies() ? enough : too_few) = middle;
  }
  return enough;
}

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
  const size_t by_default = std::max<size_t>(data_room(room.bytes), kMemoryBytesMin);
  const size_t limit = chosen ? wanted : std::min(wanted, by_default);
  const MemoryShares shares = MemoryShares::of_server(room.bytes, limit);
  if (limit == wanted && !shares.is_tight()) return limit;
  // In whole MiB, rounded so that both figures are safe to use.
  const std::string fits = std::to_string(largest_limit(room.bytes) >> 20U) + " MiB";
  const std::string needed = std::to_string(((least_room(limit) - 1) >> 20U) + 1) + " MiB";
  const std::string has = "the process has " + format_size(room.bytes) + " (" + room.whose + ")";
  if (least_room(limit) > room.bytes) {
    const bool can_lower = largest_limit(room.bytes) >= kMemoryBytesMin;
    log(Severity::kWarning,
        "--max-memory is " + format_size(limit) + ", but only " + fits + " of data fit: " + has +
            ", and can need " + needed + "; give it that much" +
            (can_lower ? " or lower --max-memory" : "") + ", or the kernel may kill it");
    return limit;
  }
  std::string line = "the memory limit is " + format_size(limit);
  if (limit < wanted) line += " instead of the default " + format_size(wanted);
  line += ": " + has + ", in which up to " + fits + " of data fit";
  if (shares.is_tight() && !shares.fits_two_copies()) {
    line +=
        "; it has no room for a second copy, so it drops its old data if it must receive a "
        "snapshot; " +
        std::to_string(mebibytes_for_two_copies(limit)) + " MiB would be enough for both";
  }
  log(Severity::kInfo, line);
  return limit;
}

}  // namespace ram::cli
