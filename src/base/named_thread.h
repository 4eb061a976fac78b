// Threads with names, for top, perf and gdb. An unnamed thread would inherit its creator's name.
//
// Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <thread>
#include <utility>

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

// Starts a std::thread, or a std::jthread whose `body` takes its stop token.
template <class Thread = std::thread, class Body>
Thread named_thread(std::string name, Body body) {
  return Thread([own_name = std::move(name), run = std::move(body)](auto&&... stop) mutable {
    set_up_thread(own_name);
    run(stop...);
  });
}

}  // namespace ram
