// How the server uses stored values without copying them. The api layer defines the functions.
//
// As thread-safe as the arguments.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "ram/export.h"

namespace ram {

class Attempt;
struct BatchResult;
class Moment;

// A shorter string is cheaper to copy than to share.
inline constexpr size_t kSharedStringBytesMin = size_t{16} << 10;

// The references are valid as long as the Moment. A copy of `bytes` may outlive it.
struct LargeString {
  const SharedBytes& bytes;
  std::atomic<uint64_t>& cardinality;  // of a HyperLogLog; 0 until a reader has counted it
};
// Nothing unless the key has a contiguous value of at least kLargeValueBytes, and `moment` is no
// Attempt.
RAM_EXPORT std::optional<LargeString> find_large_string(const Moment& moment,
                                                        std::string_view table,
                                                        std::string_view key);

// The number of keys. Nothing: the table has changed since. Requires: `moment` is no Attempt.
RAM_EXPORT std::optional<uint64_t> known_table_size(const Moment& moment, std::string_view table);

// What its edits so far count towards the work limit of a transaction (docs/formats/record.md).
RAM_EXPORT size_t work_of_edits(const Attempt& attempt);

// A CommitSink that also derives from this gets a long first answer without a copy.
class SharedAnswerSink {
 public:
  // As CommitSink::push(). The value of result.answers[0] is missing, and is `first_value`.
  virtual void push_shared(uint32_t tag, BatchResult result, SharedBytes first_value) = 0;

 protected:
  ~SharedAnswerSink() = default;
};

}  // namespace ram
