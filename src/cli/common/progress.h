// A line of a long verb that tells how far it is, for people: on standard error, if that is a
// terminal, and gone when the verb ends.
//
// For main's thread.
#pragma once

#include <chrono>
#include <string>

namespace ram::cli {

class Progress {
 public:
  explicit Progress(std::string verb);
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;

  // Whether a line would be seen: a few times a second.
  bool due();
  void show(const std::string& line);
  // Before anything else is written.
  void clear();

 private:
  const std::string verb_;
  const bool seen_;
  bool shown_ = false;
  std::chrono::steady_clock::time_point shown_at_{};
};

}  // namespace ram::cli
