// The names under which Sentinel events are sent: --master-name, and those that clients have used.
//
// A client asks for the master on one connection and subscribes on another, so all threads of a
// server share the names.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ram::resp {

class MasterNames {
 public:
  explicit MasterNames(std::string configured) : configured_(std::move(configured)) {}

  // A client has asked for the master by this name, and will ignore events under any other.
  void note(std::string_view name) {
    // Clients split events at blanks.
    const auto splits = [](unsigned char byte) { return byte <= ' '; };
    if (name == configured_ || name.empty() || name.size() > kNameBytesMax ||
        std::ranges::any_of(name, splits)) {
      return;
    }
    const std::lock_guard lock(mutex_);
    std::erase(others_, name);
    if (others_.size() == kOthersMax) others_.erase(others_.begin());
    others_.emplace_back(name);
  }

  // The configured name first.
  std::vector<std::string> all() const {
    std::vector<std::string> names = {configured_};
    const std::lock_guard lock(mutex_);
    names.insert(names.end(), others_.begin(), others_.end());
    return names;
  }

 private:
  static constexpr size_t kOthersMax = 16;
  static constexpr size_t kNameBytesMax = 128;

  const std::string configured_;
  mutable std::mutex mutex_;
  std::vector<std::string> others_;  // the most recently used last
};

}  // namespace ram::resp
