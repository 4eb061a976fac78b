#include "cli/serve/log_lines.h"

#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <memory>
#include <string>

#include "base/log_format.h"
#include "base/stderr_log.h"
#include "options/option_text.h"

namespace ram::cli {
namespace {

std::atomic<Severity> log_level = Severity::kInfo;

// The variable is DEVICE:INODE (systemd.exec(5)). A process whose output is redirected inherits it.
bool is_stderr_the_journal() {
  const char* const stream = std::getenv("JOURNAL_STREAM");  // NOLINT(concurrency-mt-unsafe)
  struct stat status {};
  return stream != nullptr && ::fstat(STDERR_FILENO, &status) == 0 &&
         stream == std::to_string(status.st_dev) + ":" + std::to_string(status.st_ino);
}

}  // namespace

std::function<void(Severity, std::string_view)> log_to_stderr() {
  const auto log = std::make_shared<StderrLog>(Severity::kDebug);
  return [log](Severity severity, std::string_view line) {
    if (severity >= log_level.load(std::memory_order_relaxed)) log->write(severity, line);
  };
}

void set_log_level(Severity least) {
  log_level.store(least, std::memory_order_relaxed);
}

void preset_log_format(std::span<char* const> arguments) {
  constexpr std::string_view kFlag = "--log-format";
  const char* const variable = std::getenv("RAM_LOG_FORMAT");  // NOLINT(concurrency-mt-unsafe)
  std::string typed = variable == nullptr ? "" : variable;
  std::string_view previous;
  for (const std::string_view argument : arguments) {
    if (previous == kFlag) typed = argument;
    if (argument.starts_with(std::string(kFlag) + "=")) typed = argument.substr(kFlag.size() + 1);
    previous = argument;
  }
  ServeOptions options;
  (void)read_option(*find_option("log-format"), typed, options);  // the parser reports a wrong one
  set_log_format(options.log_format);
  set_log_to_journal(is_stderr_the_journal());
}

}  // namespace ram::cli
