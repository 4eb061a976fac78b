// The changes of one record, as the history keeps them.
//
// Every write adds a row on every node, and most rows are never read. So a row is small: it has
// offsets into the record, and a reader makes a Change of it.
//
// Immutable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/function_ref.h"
#include "base/limits.h"
#include "ram/change.h"

namespace ram::changes {

// The value of a change, if it is too large to keep a copy of. Thread-safe.
class DeferredValue {
 public:
  virtual ~DeferredValue() = default;
  // Nothing: it is lost.
  virtual std::optional<std::string> read() const = 0;

  // In a block, a change with such a value has an empty view that points to it. Other empty views
  // there are null.
  // NOLINTNEXTLINE(bugprone-string-constructor): the view is meant to be empty
  std::string_view as_view() const { return {reinterpret_cast<const char*>(this), 0}; }
  static const DeferredValue* of(const Change& change) {
    if (!change.value || !change.value->empty()) return nullptr;
    return static_cast<const DeferredValue*>(static_cast<const void*>(change.value->data()));
  }
};

struct Block {
  // A string is at an offset into `record`, or at kApart plus an index into `apart`.
  static constexpr uint32_t kApart = uint32_t{1} << 31;
  static constexpr uint32_t kEmpty = UINT32_MAX - 1;
  static constexpr uint32_t kNoValue = UINT32_MAX;

  struct Row {
    uint32_t table_at;
    uint32_t key_at;
    uint32_t value_at;
    uint32_t value_bytes;
    uint32_t revision;  // counted from first_revision
    uint16_t key_bytes;
    uint8_t table_bytes;
    Cause cause;
  };
  static_assert(kRecordBytesMax < kApart && kKeyBytesMax <= UINT16_MAX &&
                kTableNameBytesMax <= UINT8_MAX);

  // Calls `each` with the changes after `after`, in order. False: `each` has returned false, which
  // ends the walk. The views of a change live as long as the block.
  bool for_each(const Place& after, FunctionRef<bool(const Change&)> each) const;

  std::vector<Row> rows;  // at least one
  uint64_t first_revision = 0;
  uint32_t cluster = 0;
  SharedBytes record;
  // The strings that the record does not have, such as sums, and their owners.
  std::vector<const char*> apart;
  std::unique_ptr<std::pmr::monotonic_buffer_resource> copies;
  std::vector<SharedBytes> values;
  std::vector<std::unique_ptr<DeferredValue>> deferred;
};

}  // namespace ram::changes
