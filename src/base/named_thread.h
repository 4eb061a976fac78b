// Threads with names, for top, perf and gdb. An unnamed thread would inherit its creator's name.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "base/sized_thread.h"

namespace ram {

inline constexpr size_t kThreadNameBytesMax = 15;  // Linux's limit

// Names the calling thread, which must be ram's own, and resets its floating-point mode.
void set_up_thread(const std::string& name);

// The stack size of ram's threads: 8 MiB, or the system's default if that is larger.
size_t thread_stack_bytes();

// Starts a thread with such a stack. Errors: as SizedThread::start().
Result<SizedThread> try_named_thread(const std::string& name, std::function<void()> body);
// The same, but on an error it prints the message and exits with 1. Not for the library.
SizedThread named_thread(const std::string& name, std::function<void()> body);

}  // namespace ram
