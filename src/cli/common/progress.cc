#include "cli/common/progress.h"

#include <unistd.h>

#include <string_view>
#include <utility>

namespace ram::cli {
namespace {

constexpr std::chrono::milliseconds kShowEvery{200};

void say(std::string_view text) {
  // The progress line is optional, so a failed write is ignored.
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
}

}  // namespace

Progress::Progress(std::string verb) : verb_(std::move(verb)), seen_(isatty(STDERR_FILENO) != 0) {}

void Progress::clear() {
  if (std::exchange(shown_, false)) say("\r\x1b[K");
}

bool Progress::due() {
  return seen_ && std::chrono::steady_clock::now() - shown_at_ >= kShowEvery;
}

void Progress::show(const std::string& line) {
  shown_at_ = std::chrono::steady_clock::now();
  shown_ = true;
  say("\r" + verb_ + ": " + line + "\x1b[K");
}

}  // namespace ram::cli
