#include "changes/block.h"

namespace ram::changes {
namespace {

// Reads rows that this process wrote, so it checks no bounds.
class RowReader {
 public:
  explicit RowReader(const char* at) : at_(at) {}

  bool is_at_end() const { return *at_ == row::kEnd; }

  // Replaces `change` by the next one. Of its position, only the revision is updated.
  void next(Change& change) {
    const auto tag = static_cast<uint8_t>(*at_++);
    change.cause = static_cast<Cause>(tag & ((1U << row::kFormShift) - 1));
    change.place.revision += varint();
    change.table = bytes();
    change.key = bytes();
    switch (static_cast<row::ValueForm>(tag >> row::kFormShift)) {
      case row::ValueForm::kNone:
        change.value.reset();
        break;
      case row::ValueForm::kInline:
        change.value = bytes();
        break;
      case row::ValueForm::kReference:
        change.value = reference();
        break;
    }
  }

  // The number of changes of `revision` after the row that was read last, which is one of them.
  uint32_t count_left(uint64_t revision, const Place& last) const {
    uint32_t left = revision == last.revision ? last.left : 0;
    Change skipped;
    // A step of 0 is one byte, which follows the tag.
    for (RowReader ahead = *this; !ahead.is_at_end() && ahead.at_[1] == 0; ++left) {
      ahead.next(skipped);
    }
    return left;
  }

 private:
  uint64_t varint() {
    uint64_t number = 0;
    for (unsigned shift = 0;; shift += 7) {
      const auto group = static_cast<uint8_t>(*at_++);
      number |= uint64_t{group & 0x7fU} << shift;
      if (group < 0x80) return number;
    }
  }
  std::string_view bytes() {
    const size_t size = varint();
    if (size == 0) return {};  // null, unlike a deferred value
    at_ += size;
    return {at_ - size, size};
  }
  std::string_view reference() {
    const size_t size = varint();
    const char* address = nullptr;
    std::memcpy(&address, at_, sizeof address);
    at_ += sizeof address;
    return {address, size};
  }

  const char* at_;
};

}  // namespace

bool Block::for_each(const Place& after, FunctionRef<bool(const Change&)> each) const {
  Change change;
  Place& place = change.place;
  place.cluster = last.cluster;
  for (RowReader reader(rows); !reader.is_at_end();) {
    reader.next(change);
    if (place.revision < after.revision) continue;
    place.left = place.left > 0 ? place.left - 1 : reader.count_left(place.revision, last);
    if (is_before(after, place) && !each(change)) return false;
  }
  return true;
}

}  // namespace ram::changes
