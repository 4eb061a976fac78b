// The implementation of ram::Attempt.
//
// One thread, that of the Attempt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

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

  // A table that the attempt has found to be unordered. Its ranges fail, but look empty to a loop.
  struct Unordered {
    std::string table;
    // The program has asked whether the table is ordered, or whether a range has failed.
    std::shared_ptr<bool> is_known = std::make_shared<bool>(false);
    bool hid_keys = false;  // a loop ran over one of its ranges while it had keys
  };
  Unordered& unordered_table(std::string_view table) {
    for (Unordered& known : unordered) {
      if (known.table == table) return known;
    }
    return unordered.emplace_front(Unordered{.table = std::string(table)});
  }
  // The table whose keys the program has overlooked, or null. With one, the attempt fails.
  const std::string* overlooked_table() const {
    for (const Unordered& known : unordered) {
      if (known.hid_keys && !*known.is_known) return &known.table;
    }
    return nullptr;
  }

  machine::Attempt attempt;
  std::forward_list<Unordered> unordered;
  const channels::Subscriptions& audience;
  bool too_large = false;  // a put exceeded a limit
  // The owner that writes a portion, by the number of its first edit; 0: none.
  std::map<size_t, uint64_t> writers;
  std::shared_ptr<const std::string> flushed_by;  // for its Batch
  // Of the last batch that was applied. They are kept for their memory.
  BatchAccess::Expected expected;
  Batch step;
  BatchResult step_result;
};

// Gives the internal interface of this layer access to the edits of an Attempt.
struct AttemptAccess {
  static Attempt::Edits& edits(Attempt& attempt) { return *attempt.edits_; }
  static const Attempt::Edits& edits(const Attempt& attempt) { return *attempt.edits_; }
};

}  // namespace ram
