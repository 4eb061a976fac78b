// For tests: a process that may open few files.
#pragma once

#include <gtest/gtest.h>
#include <sys/resource.h>

namespace ram {

// While this object lives, the process gets no file descriptor numbered `below` or higher. With 0
// it can open nothing, even after closing a descriptor, as if another thread had taken that one at
// once.
class FileLimit {
 public:
  explicit FileLimit(rlim_t below) {
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before_), 0);
    const rlimit low{.rlim_cur = below, .rlim_max = before_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  }
  ~FileLimit() { EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before_), 0); }
  FileLimit(const FileLimit&) = delete;
  FileLimit& operator=(const FileLimit&) = delete;

 private:
  rlimit before_{};
};

}  // namespace ram
