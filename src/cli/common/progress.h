// The progress line of a long-running subcommand. It is shown on standard error if that is a
// terminal, and erased when the subcommand ends.
//
// Main thread only.
#pragma once

#include <chrono>
#include <string>

namespace ram::cli {

class Progress {
 public:
  explicit Progress(std::string verb);
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;

  // Whether it is time for show(): a few times a second, and only on a terminal.
  bool due();
  void show(const std::string& line);
  // Erases the line. Call it before writing any other output.
  void clear();

 private:
  const std::string verb_;
  const bool seen_;
  bool shown_ = false;
  std::chrono::steady_clock::time_point shown_at_{};
};

}  // namespace ram::cli
