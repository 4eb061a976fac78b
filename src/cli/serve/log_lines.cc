#include "cli/serve/log_lines.h"

#include <atomic>
#include <memory>

#include "base/stderr_log.h"

namespace ram::cli {
namespace {

std::atomic<Severity> log_level = Severity::kInfo;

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

}  // namespace ram::cli
