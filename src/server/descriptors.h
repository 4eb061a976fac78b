// File descriptors: each client and each link of a peer takes one, and a shell allows 1024 at
// first.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/lane.h"
#include "base/limits.h"

namespace ram::server {

// File descriptors that clients leave to the links with all members, in both directions, and to the
// rest: other shards, HTTP, event loops, listeners, name lookups, files. Where a process may open
// less than twice as many, clients have half of it.
inline constexpr size_t kDescriptorsReserved =
    2 * kLaneCount * kMembersMax + kUnnamedConnectionsMax + 128;
// An event loop's, with those that newer versions of libuv open for io_uring.
inline constexpr size_t kDescriptorsPerIoThread = 9;
// What the I/O threads need beyond kDescriptorsReserved, which covers the first.
constexpr size_t io_thread_descriptors(size_t io_threads) {
  return (io_threads - 1) * kDescriptorsPerIoThread;
}
// However few there are.
inline constexpr size_t kClientsMin = 4;

// How many files a process must be allowed to open for so many clients.
uint64_t descriptors_for(size_t clients, size_t io_threads = 1);

// How many files this process may open; 0 if that is not known.
uint64_t descriptor_limit();

// Raises what this process may open towards `wanted`, as far as it may by itself; returns what it
// may open now. Only for a process that is ram's own.
uint64_t raise_descriptors(uint64_t wanted);

struct ClientShare {
  size_t taken = 0;
  size_t rejected = 0;  // that are told so at the same time
};

// How many clients a process may have that may open `descriptors` files, without keeping a peer
// out.
ClientShare client_share(uint64_t descriptors, size_t io_threads = 1);

}  // namespace ram::server
