// The budget of file descriptors. Each client and each peer link takes one, and the usual default
// limit is 1024.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/lane.h"
#include "base/limits.h"

namespace ram::server {

// The descriptors that clients cannot use. They are for the links with all members, in both
// directions, and for other shards, HTTP, event loops, listeners, name lookups and files. If the
// process may open fewer than twice this number, clients get half of its limit.
inline constexpr size_t kDescriptorsReserved =
    2 * kLaneCount * kMembersMax + kUnnamedConnectionsMax + 128;
// The descriptors of one event loop, including those that newer versions of libuv open for
// io_uring.
inline constexpr size_t kDescriptorsPerIoThread = 9;
// What the I/O threads need beyond kDescriptorsReserved, which covers the first.
constexpr size_t io_thread_descriptors(size_t io_threads) {
  return (io_threads - 1) * kDescriptorsPerIoThread;
}
// This many clients are accepted, however low the limit of descriptors is.
inline constexpr size_t kClientsMin = 4;

// How many files a process must be allowed to open for so many clients.
uint64_t descriptors_for(size_t clients, size_t io_threads = 1);

// How many files this process may open; 0 if that is not known.
uint64_t descriptor_limit();

// Raises the soft limit of open files towards `wanted`, as far as the hard limit allows, and
// returns the new limit. Do not call it in a process that only embeds ram.
uint64_t raise_descriptors(uint64_t wanted);

struct ClientShare {
  size_t taken = 0;
  size_t rejected = 0;  // connections that can be sent a refusal at the same time
};

// How many clients a process with a limit of `descriptors` files can accept without locking a peer
// out.
ClientShare client_share(uint64_t descriptors, size_t io_threads = 1);

}  // namespace ram::server
