// Threads with names, for top, perf and gdb. An unnamed thread would inherit its creator's name.
//
// Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <string>

#include "base/sized_thread.h"

namespace ram {

inline constexpr size_t kThreadNameBytesMax = 15;  // Linux's limit

// Names the calling thread, which must be ram's own, and resets its floating-point mode.
void set_up_thread(const std::string& name);

// Names the threads that a library starts in this scope, by renaming their creator meanwhile.
class InheritedThreadName {
 public:
  explicit InheritedThreadName(const std::string& name);
  ~InheritedThreadName();
  InheritedThreadName(const InheritedThreadName&) = delete;
  InheritedThreadName& operator=(const InheritedThreadName&) = delete;

 private:
  std::array<char, kThreadNameBytesMax + 1> before_{};
};

// The stack size of ram's threads: 8 MiB, or the system's default if that is larger.
size_t thread_stack_bytes();

// Starts a thread with such a stack.
SizedThread named_thread(std::string name, std::function<void()> body);

}  // namespace ram
