#include "base/log_format.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>

#include "base/json_writer.h"

namespace ram {
namespace {

std::atomic<LogFormat> process_log_format = LogFormat::kText;
std::atomic<bool> logs_to_journal = false;

std::string_view priority_prefix(Severity severity) {
  if (severity == Severity::kDebug) return "<7>";
  if (severity == Severity::kInfo) return "<6>";
  return severity == Severity::kWarning ? "<4>" : "<3>";
}

// RFC 3339, in UTC.
std::string utc_timestamp() {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const auto day = std::chrono::floor<std::chrono::days>(now);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss time(now - day);
  char text[96];
  (void)std::snprintf(
      text, sizeof text, "%04d-%02u-%02uT%02d:%02d:%02d.%03dZ", static_cast<int>(date.year()),
      static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
      static_cast<int>(time.hours().count()), static_cast<int>(time.minutes().count()),
      static_cast<int>(time.seconds().count()), static_cast<int>(time.subseconds().count()));
  return text;
}

}  // namespace

void set_log_format(LogFormat format) {
  process_log_format = format;
}

LogFormat log_format() {
  return process_log_format;
}

std::string_view severity_word(Severity severity) {
  switch (severity) {
    case Severity::kDebug:
      return "debug";
    case Severity::kInfo:
      return "info";
    case Severity::kWarning:
      return "warning";
    case Severity::kError:
      break;
  }
  return "error";
}

std::string formatted_line(Severity severity, std::string_view message) {
  if (log_format() == LogFormat::kText) return std::string(message) + "\n";
  JsonWriter json;
  json.object([&] {
    json.key("time").value(utc_timestamp());
    json.key("level").value(severity_word(severity));
    json.key("message").value(message);
  });
  return json.take() + "\n";
}

void set_log_to_journal(bool is_journal) {
  logs_to_journal = is_journal;
}

std::string with_priority(Severity severity, std::string lines) {
  for (size_t at = 0; logs_to_journal && at < lines.size();) {
    lines.insert(at, priority_prefix(severity));
    at = std::min(lines.find('\n', at), lines.size()) + 1;
  }
  return lines;
}

std::string log_line(Severity severity, std::string_view message) {
  return with_priority(severity, formatted_line(severity, message));
}

}  // namespace ram
