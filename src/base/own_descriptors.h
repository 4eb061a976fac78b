// Keeps a node's file descriptors apart from those of the program around it.
//
// A child of fork() inherits every descriptor, and would keep a node's ports, connections and
// directory lock for as long as it lives. So it closes those that are registered here, before
// fork() returns in either process.
//
// Thread-safe.
#pragma once

#include <string>

#include "base/function_ref.h"

namespace ram {

// Registers `descriptor` and returns it; for -1 it only keeps errno. Close a file with close_own().
// A socket may be closed in any way: the child recognizes it by its inode, which is not reused.
int close_in_children(int descriptor);
// The same for the result of `open`, with no fork() in between. `open` must not block.
int open_own(FunctionRef<int()> open);
void close_own(int descriptor);

// Whether a registered descriptor refers to this file.
bool is_own_file(const std::string& path);

// Opens /dev/null on each of the descriptors 0 to 2 that is closed. Otherwise a node would get that
// number, and the log would be written to one of its sockets or files.
void keep_standard_descriptors();

}  // namespace ram
