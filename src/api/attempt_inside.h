// The implementation of ram::Attempt.
//
// One thread, that of the Attempt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "api/batch_access.h"
#include "api/moment_inside.h"
#include "channels/subscriptions.h"
#include "machine/attempt.h"
#include "ram/attempt.h"

namespace ram {

inline Status attempt_met_collection(std::optional<Kind> kind = std::nullopt) {
  return Status::invalid("Attempt::get() has met a key that holds a " +
                         std::string(kind ? kind_name(*kind) : "collection") +
                         "; not applied; read it with find()");
}

struct Attempt::Edits {
  Edits(const store::Reading& reading, const value::Now& now, const channels::Subscriptions& all)
      : attempt(reading, now), audience(all) {}

  // Attempt::apply(), which spends `batch` and reuses the memory of `result`.
  Status apply(Batch& batch, BatchResult& result);

  machine::Attempt attempt;
  const channels::Subscriptions& audience;
  bool too_large = false;  // a put exceeded a limit
  // The owner that writes a portion, by the number of its first edit; 0: none.
  std::map<size_t, uint64_t> writers;
  // Of the last batch that was applied. They are kept for their memory.
  BatchAccess::Expected expected;
  Batch step;
  BatchResult step_result;
};

}  // namespace ram
