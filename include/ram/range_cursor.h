// RangeCursor: the rows of a range of an ordered table, in order. Moment::range() returns one.
//
//   ram::RangeCursor rows = moment.range("users", ram::KeyRange().with_prefix("b"));
//   if (!rows.status().ok()) return rows.status();
//   for (const ram::RangeRow& row : rows) print(row.key, row.value.string());
//
// It reads rows as the loop asks for them, so leaving the loop early costs nothing. It can be
// iterated once. In an Attempt the loop may edit the table, and sees its edits of later keys.
//
// Valid while its Moment lives. Use it in the thread of its Moment.
#pragma once

#include <cstddef>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ram/export.h"
#include "ram/key_range.h"
#include "ram/status.h"

namespace ram {

class Moment;

class RAM_EXPORT RangeCursor {
 public:
  class Iterator {
   public:
    using value_type = RangeRow;
    using difference_type = std::ptrdiff_t;

    // The reference is valid until the next step, and the row's views for longer.
    const RangeRow& operator*() const { return cursor_->rows_[cursor_->next_]; }
    const RangeRow* operator->() const { return &**this; }
    Iterator& operator++() {
      if (++cursor_->next_ == cursor_->rows_.size()) cursor_->read_more();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return cursor_->rows_.empty(); }

   private:
    friend class RangeCursor;
    explicit Iterator(RangeCursor* cursor) : cursor_(cursor) {}

    RangeCursor* cursor_;
  };

  // kInvalid: the table is not ordered. There are no rows then. If such a table has keys, a loop
  // over it makes an Attempt fail, unless the program asks this or Moment::is_ordered().
  const Status& status() const {
    if (is_error_known_ != nullptr) *is_error_known_ = true;
    return status_;
  }

  Iterator begin() {
    if (is_error_known_ != nullptr && !*is_error_known_) note_hidden_keys();
    return Iterator(this);
  }
  static std::default_sentinel_t end() { return {}; }

 private:
  friend class Moment;
  RangeCursor(const Moment& moment, std::string_view table, KeyRange keys, RangeOptions options);

  void read_more();
  void note_hidden_keys() const;

  const Moment* moment_;
  std::string table_;
  KeyRange rest_;         // the keys after those in rows_
  RangeOptions options_;  // its limit is what is left; 0 at the end of the range
  std::vector<RangeRow> rows_;
  size_t next_ = 0;
  Status status_;
  std::shared_ptr<bool> is_error_known_;  // shared with the Attempt; null unless it failed in one
};

}  // namespace ram
