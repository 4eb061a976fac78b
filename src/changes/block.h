// The packed form of changes in the watch history. It exists only in memory.
//
// Every write adds a row on every node, and most rows are never read. So a row is small and cheap
// to write, and a reader makes a Change of it:
//
//   block  row... kEnd:u8
//   row    tag:u8 step:varint table:bytes key:bytes value
//   value  nothing, `bytes`, or size:varint and an address, as the tag's ValueForm says
//
// `step` is the revision, less that of the block's previous row. A block has the changes of one
// record, or a part of them.
//
// Immutable once written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "base/copy_bytes.h"
#include "base/function_ref.h"
#include "ram/change.h"

namespace ram::changes {

// Whether `a` is before `b`, if both are of one cluster.
constexpr bool is_before(const Place& a, const Place& b) {
  return a.revision != b.revision ? a.revision < b.revision : a.left > b.left;
}

// The value of a change, if it is too large to keep a copy of. Thread-safe.
class DeferredValue {
 public:
  virtual ~DeferredValue() = default;
  // Returns nullopt if the value is lost.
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

// Writers of the parts of a row. Each returns the end of what it wrote.
namespace row {

enum class ValueForm : uint8_t { kNone, kInline, kReference };

inline constexpr unsigned kFormShift = 4;  // a tag has the cause below its form
inline constexpr char kEnd = 0x7f;
// What a row and a kEnd take at most, besides the table, the key and an inline value.
inline constexpr size_t kOverheadBytesMax = 32;

[[gnu::always_inline]] inline char* put_varint(char* at, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *at++ = static_cast<char>(number | 0x80);
  *at = static_cast<char>(number);
  return at + 1;
}

[[gnu::always_inline]] inline char* put_bytes(char* at, std::string_view bytes) {
  return copy_bytes(put_varint(at, bytes.size()), bytes);
}

// All of a row but its value.
[[gnu::always_inline]] inline char* put_head(char* at, Cause cause, ValueForm form, uint64_t step,
                                             std::string_view table, std::string_view key) {
  *at = static_cast<char>(static_cast<unsigned>(form) << kFormShift | static_cast<unsigned>(cause));
  return put_bytes(put_bytes(put_varint(at + 1, step), table), key);
}

inline char* put_address(char* at, const char* address) {
  std::memcpy(at, &address, sizeof address);
  return at + sizeof address;
}

}  // namespace row

// A view of a block.
struct Block {
  // Calls `each` with the changes after `after`, in order. False: `each` has returned false, which
  // ends the walk. The views of a change live as long as the block's memory.
  bool for_each(const Place& after, FunctionRef<bool(const Change&)> each) const;

  const char* rows = nullptr;  // at least one
  Place last;                  // the position after the last of them
};

}  // namespace ram::changes
