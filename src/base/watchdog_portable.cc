// base/watchdog.h for systems without robust mutexes: a watchdog never starts.
#include <cstdlib>

#include "base/watchdog.h"

namespace ram::watchdog {

Status start(Duration /*patience*/) {
  return Status::unavailable("a portable build has no watchdog");
}

void dismiss() {}

const std::atomic<bool>* revoked() {
  return nullptr;
}

std::string_view token() {
  return {};
}

void set_targets(std::span<const Target> /*targets*/) {}

bool take_death() {
  return false;
}

void abort_revoked() {
  std::abort();
}

}  // namespace ram::watchdog
