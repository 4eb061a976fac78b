// How many threads serve the Redis clients of a node (--io-threads).
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/memory_room.h"
#include "ram/server_options.h"
#include "ram/status.h"

namespace ram::server {

// What this process may use.
struct Resources {
  size_t cpus = 1;
  MemoryRoom memory;
  uint64_t descriptors = 0;

  static Resources of_this_process();
};

// `options.io_threads`, or the default if that is 0.
size_t io_threads_of(const ServerOptions& options, const Resources& resources);

// kInvalid: the process cannot start so many threads and event loops.
Status check_io_threads(size_t io_threads, const Resources& resources);

}  // namespace ram::server
