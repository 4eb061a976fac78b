// The part of ram::Detail that lets a watch copy large values only on request.
#include <optional>
#include <string>

#include "api/detail.h"
#include "changes/block.h"
#include "changes/watches.h"

namespace ram {

void Detail::defer_values(Watch& watch) {
  changes::Watches::defer_values(watch);
}

bool Detail::is_deferred(const Change& change) {
  return changes::DeferredValue::of(change) != nullptr;
}

std::optional<std::string> Detail::read_deferred(const Change& change) {
  return changes::DeferredValue::of(change)->read();
}

}  // namespace ram
