// Configures the server's memory allocator so that it never blocks the node's thread.
//
// The `ram` binary is linked with jemalloc (RAM_JEMALLOC), or has another allocator preloaded. A
// program that embeds a node chooses its own.
#pragma once

#include <string>

namespace ram::cli {

// Call it on the main thread, before other threads start. Returns the allocator's name as Redis
// reports it: "jemalloc-5.3.0", "libc".
std::string settle_allocator();

}  // namespace ram::cli
