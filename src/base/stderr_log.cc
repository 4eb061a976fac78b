#include "base/stderr_log.h"

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/line_writer.h"
#include "base/log_format.h"

namespace ram {
namespace {

// As text, in local time: "2026-11-26 10:33:26.123 info    the message".
std::string with_time(Severity severity, std::string_view line) {
  if (log_format() == LogFormat::kJson) return log_line(severity, line);
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const auto second = std::chrono::floor<std::chrono::seconds>(now);
  const std::time_t since_epoch = std::chrono::system_clock::to_time_t(second);
  std::tm local{};
  (void)::localtime_r(&since_epoch, &local);
  const std::string_view level = severity_word(severity);
  char prefix[96];
  (void)std::snprintf(prefix, sizeof prefix, "%04d-%02d-%02d %02d:%02d:%02d.%03d %-7.*s ",
                      local.tm_year + 1900, local.tm_mon + 1, local.tm_mday, local.tm_hour,
                      local.tm_min, local.tm_sec, static_cast<int>((now - second).count()),
                      static_cast<int>(level.size()), level.data());
  return with_priority(severity, std::string(prefix).append(line).append("\n"));
}

std::string lost_line(uint64_t lost) {
  return with_time(Severity::kWarning,
                   "log lines lost, as standard error was not read from: " + std::to_string(lost));
}

LineWriter* make_writer() {
  before_abort(flush_stderr);
  return new LineWriter(STDERR_FILENO, kLogQueueBytesMax, lost_line);
}

// Never destroyed: a thread that is blocked cannot be joined.
LineWriter& writer() {
  static LineWriter* const writer = make_writer();
  return *writer;
}

}  // namespace

StderrLog::~StderrLog() {
  flush_stderr();
}

void StderrLog::write(Severity severity, std::string_view line) {
  if (enabled(severity)) writer().write(with_time(severity, line));
}

void write_to_stderr(std::string line) {
  writer().write(std::move(line));
}

void flush_stderr() {
  writer().flush(kLogFlushMax);
}

}  // namespace ram
