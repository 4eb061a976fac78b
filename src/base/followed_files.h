// Detects changes to files that must be reloaded. A change is reported only after the files have
// stayed the same between two polls, so related files are read together and none is half written.
//
// Not thread-safe, except for read_again().
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

namespace ram {

class FollowedFiles {
 public:
  // Construct this before the first read of the files. Empty paths are ignored.
  explicit FollowedFiles(std::vector<std::string> paths);

  // Polls the files, and returns whether to reload them. Call it periodically.
  bool changed();
  // Makes every FollowedFiles of this process report a change at its next poll.
  static void read_again() { ++reload_requests_; }

 private:
  using Stamps = std::vector<int64_t>;

  Stamps stamps() const;

  static inline std::atomic<uint64_t> reload_requests_{0};

  std::vector<std::string> paths_;
  Stamps seen_;
  Stamps read_;
  uint64_t heard_ = reload_requests_.load();  // of the wishes
};

}  // namespace ram
