#include "cli/bench/server_usage.h"

#include <unistd.h>

#include <charconv>
#include <ctime>
#include <fstream>
#include <iterator>
#include <sstream>

#include "cli/client/client_address.h"

namespace ram::cli {
namespace {

std::string file_of(int process, const char* name) {
  std::ifstream file("/proc/" + std::to_string(process) + "/" + name);
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace

std::optional<int> process_of(std::string_view address, std::string_view info) {
  constexpr std::string_view kField = "process_id:";
  if (!is_here(address)) return std::nullopt;
  const size_t at = info.find(kField);
  if (at == std::string_view::npos) return std::nullopt;
  const char* const begin = info.data() + at + kField.size();
  int process = 0;
  if (std::from_chars(begin, info.data() + info.size(), process).ec != std::errc()) {
    return std::nullopt;
  }
  return process;
}

std::optional<ServerUsage> usage_of(int process) {
  // Not /proc's own count, which is in hundredths of a second.
  clockid_t clock{};
  timespec spent{};
  if (clock_getcpuclockid(process, &clock) != 0) return std::nullopt;
  if (clock_gettime(clock, &spent) != 0) return std::nullopt;  // tidy: clock: another process's
  std::istringstream pages(file_of(process, "statm"));
  uint64_t all = 0, resident = 0;
  pages >> all >> resident;
  if (!pages) return std::nullopt;
  return ServerUsage{
      .cpu = std::chrono::seconds(spent.tv_sec) + std::chrono::nanoseconds(spent.tv_nsec),
      .resident_bytes = resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE))};
}

}  // namespace ram::cli
