// Holds a few file descriptors in reserve, so that a node can open its files when connections or
// the application have taken all others.
//
// Thread-safe.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <mutex>
#include <vector>

#include "base/own_descriptors.h"

namespace ram::disk {

class SpareDescriptors {
 public:
  SpareDescriptors() = default;
  SpareDescriptors(const SpareDescriptors&) = delete;
  ~SpareDescriptors() {
    for (const int spare : spares_) close_own(spare);
  }

  // Fills the reserve with duplicates of `directory`, as far as descriptors are free.
  void refill(int directory) {
    const std::lock_guard guard(mutex_);
    while (spares_.size() < kCount) {
      const int spare = open_own([&] { return ::fcntl(directory, F_DUPFD_CLOEXEC, 0); });
      if (spare < 0) return;
      spares_.push_back(spare);
    }
  }

  // As openat().
  int open(int directory, const char* name, int flags) {
    const int file = ::openat(directory, name, flags, 0600);
    if (file >= 0 || errno != EMFILE) return file;
    // The lock keeps refill() from taking the freed descriptor. Other threads still may.
    const std::lock_guard guard(mutex_);
    while (!spares_.empty()) {
      close_own(spares_.back());
      spares_.pop_back();
      const int retried = ::openat(directory, name, flags, 0600);
      if (retried >= 0 || errno != EMFILE) return retried;
    }
    errno = EMFILE;
    return -1;
  }

 private:
  // Twice what is usually open: two segments, a snapshot and the manifest.
  static constexpr size_t kCount = 8;

  std::mutex mutex_;
  std::vector<int> spares_;
};

}  // namespace ram::disk
