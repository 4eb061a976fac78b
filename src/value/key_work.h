// Estimates the work of one operation before it is applied, for the WorkRule of its row
// (forecast.h).
//
// The unit is one instruction, or one byte that is copied or hashed: about a third of a nanosecond.
// tests/cost/test_estimates.py compares the estimate of every operation with its instruction count.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/function_ref.h"
#include "ram/view.h"
#include "value/arguments.h"
#include "value/operation_table.h"
#include "value/streams/stream.h"

namespace ram::value {

// The cost of one unit of each kind of work. A cost that only one family has is in its source file.
namespace cost {
inline constexpr uint64_t kFamilyOperation = 4'000;
inline constexpr uint64_t kPart = 1'200;    // as kTransactionParts counts them
inline constexpr uint64_t kStoredByte = 2;  // it is copied and hashed
inline constexpr uint64_t kVisitedElement = 128;
inline constexpr uint64_t kErasedMember = 2'400;
inline constexpr uint64_t kPendingEntry = 10'000;
inline constexpr uint64_t kExaminedEntry = 6'000;
inline constexpr uint64_t kClearedTable = 16'000;
}  // namespace cost

// The work that follows from the operation's own bytes, whatever its key holds.
inline uint64_t operation_work(const OperationRow& row, const Operation& operation) {
  constexpr uint64_t kBasicOperation = 2'000;
  constexpr uint64_t kStreamOperation = 16'000;
  const OperationKind kind = operation.kind;
  if (row.names == Names::kTable) return cost::kClearedTable;
  const uint64_t bytes = (operation.key.size() + operation.value.size()) * cost::kStoredByte;
  if (!is_of_family(kind)) return kBasicOperation + bytes;
  const bool is_on_stream = kind >= kStreamAdd && kind < OperationKind{160};
  return (is_on_stream ? kStreamOperation : cost::kFamilyOperation) + bytes +
         argument_parts(operation) * cost::kPart;
}

// The work of returning so many bytes.
uint64_t answer_work(uint64_t bytes);
// A negative `wanted` gives `most`.
uint64_t at_most(int64_t wanted, uint64_t most);

// What unapplied writes may add to a key, at most.
struct Additions {
  uint64_t elements = 0;
  uint64_t longest_bytes = 0;  // of the string, or of an element
  uint64_t pending = 0;        // entries of a stream that are delivered to a group
};

// An operation, and the value that it will find.
class KeyWork {
 public:
  // `look_up` returns the stored value. It is called only if a rule needs that, and at most once.
  KeyWork(const Operation& its_operation, FunctionRef<View()> look_up, Additions& its_unapplied,
          Additions& its_hand)
      : operation(its_operation), unapplied(its_unapplied), hand(its_hand), look_up_(look_up) {}

  // Runs the WorkRule of the operation's row, and sets `added`.
  uint64_t estimate(const OperationRow& row);

  // These describe only the stored value.
  const View& view() { return view_ ? *view_ : view_.emplace(look_up_()); }
  bool is_string() { return view().kind() == Kind::kString; }
  uint64_t stored_elements() { return is_string() ? 0 : view().size(); }
  // These include `unapplied`.
  uint64_t elements() { return stored_elements() + unapplied.elements; }
  uint64_t string_bytes();
  uint64_t contiguous_bytes();  // 0 for a tree or a paged string
  // Of an average element, or of one at an end if that is longer.
  uint64_t element_bytes();

  // The work of returning `count` elements.
  uint64_t of_answer(uint64_t count);
  // The work of so many edits of the string, which then has at least `end` bytes.
  uint64_t of_string_edit(uint64_t end, uint64_t edits);

  const Operation& operation;
  Additions& unapplied;  // by this node's earlier writes
  Additions& hand;       // what earlier operations of the transaction have taken from their keys
  Additions added;       // by this operation: its arguments, unless its rule knows better

 private:
  FunctionRef<View()> look_up_;
  std::optional<View> view_;
};

inline uint64_t KeyWork::estimate(const OperationRow& row) {
  constexpr uint64_t kShortBytes = 1'024;  // up to here, the size of an element makes no difference
  if (!is_of_family(operation.kind)) {
    added.longest_bytes = operation.value.size();
  } else if (row.effect == Effect::kGrows) {
    added.elements = operation.count;
    for (ArgumentReader in(operation); operation.value.size() > kShortBytes && in.more();) {
      added.longest_bytes = std::max<uint64_t>(added.longest_bytes, in.next().size());
    }
  }
  return row.forecast.work(*this);
}

// The WorkRule of an operation that moves the hand to its key.
uint64_t hand_work(KeyWork& key);
// The WorkRule of an operation that returns a value for each argument.
uint64_t values_work(KeyWork& key);

}  // namespace ram::value
