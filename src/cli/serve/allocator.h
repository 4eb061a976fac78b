// How the process that serves has its memory allocated: never so that the node's thread waits.
//
// The `ram` binary is linked with jemalloc (RAM_JEMALLOC), or has another one preloaded. A program
// that embeds a node chooses its own.
#pragma once

#include <string>

namespace ram::cli {

// For main's thread, before others start. Returns which allocator it is, as Redis names it:
// "jemalloc-5.3.0", "libc".
std::string settle_allocator();

}  // namespace ram::cli
