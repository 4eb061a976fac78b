#include "resp/stats/process_memory.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>

namespace ram::resp {
namespace {

uint64_t page_bytes() {
  return static_cast<uint64_t>(std::max(sysconf(_SC_PAGESIZE), 0L));
}

}  // namespace

// Reads the kernel's counters. Unlike smaps, they need no walk of the process's memory.
uint64_t resident_bytes() {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen("/proc/self/statm", "re"),
                                                   std::fclose);
  unsigned long long pages = 0;
  if (file == nullptr || std::fscanf(file.get(), "%*u %llu", &pages) != 1) return 0;
  return pages * page_bytes();
}

uint64_t system_memory_bytes() {
  return static_cast<uint64_t>(std::max(sysconf(_SC_PHYS_PAGES), 0L)) * page_bytes();
}

}  // namespace ram::resp
