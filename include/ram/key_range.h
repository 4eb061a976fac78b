// KeyRange: an interval of the keys of an ordered table. Keys compare as unsigned bytes.
//
//   ram::KeyRange()                                   // all keys
//   ram::KeyRange().with_prefix("user:")
//   ram::KeyRange().from("2026-01").before("2026-04")
//
// Each call narrows the range, so their order does not matter. A value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "ram/view.h"

namespace ram {

class KeyRange {
 public:
  // Keys that are >= `key`, and keys that are > `key`.
  KeyRange& from(std::string_view key) {
    if (key > lower_) lower_ = key;
    return *this;
  }
  KeyRange& after(std::string_view key) { return from(std::string(key) + '\0'); }

  // Keys that are <= `key`, and keys that are < `key`.
  KeyRange& up_to(std::string_view key) { return before(std::string(key) + '\0'); }
  KeyRange& before(std::string_view key) {
    if (!upper_ || key < *upper_) upper_ = std::string(key);
    return *this;
  }

  KeyRange& with_prefix(std::string_view prefix) {
    from(prefix);
    const size_t last = prefix.find_last_not_of('\xff');
    if (last == std::string_view::npos) return *this;
    std::string next(prefix.substr(0, last + 1));
    next.back() = static_cast<char>(static_cast<unsigned char>(next.back()) + 1);
    return before(next);
  }

  // The keys that come after `key` when the range is read in `direction`. Use it for the next page.
  KeyRange& beyond(std::string_view key, Direction direction) {
    return direction == Direction::kForward ? after(key) : before(key);
  }

  // The range has the keys with lower() <= key < upper(). Without an upper(), it has no end.
  const std::string& lower() const { return lower_; }
  const std::optional<std::string>& upper() const { return upper_; }
  bool contains(std::string_view key) const { return key >= lower_ && (!upper_ || key < *upper_); }

 private:
  std::string lower_;
  std::optional<std::string> upper_;
};

struct RangeOptions {
  Direction direction = Direction::kForward;
  uint64_t limit = UINT64_MAX;  // the most rows to return
  bool keys_only = false;       // faster: only the keys of the rows are set
};

// A row of a range, in a Moment. It is valid as long as a Found of that Moment is.
struct RangeRow {
  std::string_view key;
  View value;
};

// A copy of a row.
struct RangeEntry {
  std::string key;
  std::optional<std::string> value;  // nullopt for a collection
  uint64_t revision = 0;             // that last changed the key
};

// The most rows that one call erases from a range.
inline constexpr uint64_t kErasedRowsMax = 10'000;

}  // namespace ram
