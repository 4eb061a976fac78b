#include "changes/history.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"

namespace ram::changes {
namespace {

// The charge of a record, besides its bytes and its changes.
constexpr size_t kRecordCharge = 160;
// A small history has smaller chunks, so that it has at least kChunksMin.
constexpr size_t kChunkBytesMax = size_t{64} << 10;
constexpr size_t kChunksMin = 16;
// The approximate overhead of shared_ptr for one allocation.
constexpr size_t kCountsBytes = 48;
constexpr int64_t kPinCreditMax = int64_t{2} << 20;
constexpr size_t kFreedPerRecord = 16;
// Limits how many records one new record evicts. So a record that is charged more than the whole
// history does not end the watches that follow it.
constexpr size_t kForgottenPerRecord = 16;
constexpr size_t kReadAtOnce = 64;
// Small writes in large batches are charged little, so many more than the manual's 200,000 would
// fit. A bounded history keeps more than that many only within these bytes.
constexpr uint64_t kWritesKept = 200'000;
constexpr size_t kOlderWritesBytesMax = size_t{24} << 20;
// A list that a large record has made longer than this is freed.
constexpr size_t kScratchKept = 256;

template <class T>
void clear_scratch(std::vector<T>& list) {
  if (list.capacity() > kScratchKept) list = std::vector<T>();
  list.clear();
}

// A mark of `cluster`, which is random; never 0.
uint32_t mark_of(ClusterId cluster) {
  return std::max<uint32_t>(static_cast<uint32_t>(cluster.high), 1);
}

Status not_known() {
  return Status::invalid(
      std::string("this watch position is no longer in this node's history, or belongs to another "
                  "cluster") +
      kStartOver);
}

}  // namespace

// ---- the node's thread ----

void History::note(Revision revision, std::string_view table, std::string_view key,
                   std::unique_ptr<DeferredValue> value) {
  if (!keeps_any()) return;
  char* const at = begin_row(revision, table, key, Cause::kPut, row::ValueForm::kReference, 0);
  at_ = row::put_address(row::put_varint(at, 0), value->as_view().data());
  noted_holds_.push_back({open_block(), std::move(value), kCountsBytes});
}

[[gnu::noinline]] void History::note_long(Revision revision, std::string_view table,
                                          std::string_view key, std::string_view value, Cause cause,
                                          const SharedBytes* whole) {
  char* const address_at = row::put_varint(
      begin_row(revision, table, key, cause, row::ValueForm::kReference, 0), value.size());
  const char* address = value.data();
  charge_unless_in_record(value);
  if (is_in_record(value)) {
    references_.push_back({open_block(), address_at, value});
  } else if (whole != nullptr) {
    noted_holds_.push_back({open_block(), whole->block(), whole->block_bytes() + kCountsBytes});
  } else {
    address = hold_copy(open_block(), value);
  }
  at_ = row::put_address(address_at, address);
}

const char* History::hold_copy(uint64_t block, std::string_view value) {
  auto copy = std::make_shared_for_overwrite<char[]>(value.size());
  char* const address = copy.get();
  value.copy(address, value.size());
  noted_holds_.push_back({block, std::move(copy), value.size() + kCountsBytes});
  return address;
}

// Requires: the open block has a row.
History::Slot History::close_block() {
  *at_++ = row::kEnd;
  return {.rows = std::exchange(rows_, at_), .revision = std::exchange(row_revision_, 0)};
}

[[gnu::noinline]] void History::open_chunk(size_t row_bytes) {
  if (at_ != rows_) earlier_blocks_.push_back(close_block());
  // With its counts, a full chunk is a size class of the allocator.
  const size_t bytes =
      std::max(row_bytes, std::min(bytes_max_ / kChunksMin, kChunkBytesMax - kCountsBytes));
  auto chunk = std::make_shared_for_overwrite<char[]>(bytes);
  rows_ = at_ = chunk.get();
  chunk_end_ = at_ + bytes;
  held_bytes_ += sizeof(Hold) + bytes + kCountsBytes;
  const std::lock_guard lock(mutex_);
  if (!chunks_.empty()) chunks_.back().block = open_block() - 1;
  chunks_.push_back({UINT64_MAX, std::move(chunk), bytes + kCountsBytes});
}

// A block is worth pinning if long values are half of it. But a frame may have many records, and
// the later ones are not known yet. So the surplus of earlier blocks is carried over: a stream of
// long values is never copied, and all that is ever pinned is at most twice those values.
bool History::is_worth_pinning(size_t value_bytes) {
  const auto record = reinterpret_cast<uintptr_t>(record_bytes_.data());
  if (record_->block().get() != judged_block_ || record <= judged_record_) {
    pin_credit_ = std::clamp<int64_t>(pin_credit_, 0, kPinCreditMax) -
                  static_cast<int64_t>(record_->block_bytes());
  }
  judged_block_ = record_->block().get();
  judged_record_ = record;
  pin_credit_ += 2 * static_cast<int64_t>(value_bytes);
  return pin_credit_ >= 0;
}

// Pins the record for its long values, or replaces them by copies.
void History::hold_references() {
  size_t value_bytes = 0;
  for (const Reference& reference : references_) value_bytes += reference.value.size();
  const bool pins = is_worth_pinning(value_bytes);
  uint64_t pinned_for = 0;
  for (const auto& [block, address_at, value] : references_) {
    if (!pins) {
      row::put_address(address_at, hold_copy(block, value));
    } else if (std::exchange(pinned_for, block) != block) {
      noted_holds_.push_back({block, record_->block(), record_->block_bytes(), /*is_record=*/true});
    }
  }
  clear_scratch(references_);
}

// A transaction may continue in the next block, which then tells how many of its changes are left.
void History::link_earlier_blocks(const Slot& last) {
  const Slot* next = &last;
  for (auto slot = earlier_blocks_.rbegin(); slot != earlier_blocks_.rend(); next = &*slot++) {
    Block{next->rows, place_of(*next)}.for_each({}, [&](const Change& first) {
      if (first.place.revision == slot->revision) slot->left = first.place.left + 1;
      return false;
    });
  }
  std::ranges::sort(noted_holds_, {}, &Hold::block);
}

// Requires: the lock.
void History::publish_holds() {
  for (Hold& noted : noted_holds_) {
    Hold& hold = holds_.emplace_back(std::move(noted));
    held_bytes_ += sizeof(Hold);
    // The records of one frame are applied in a row, so an earlier pin of it is the newest one.
    if (hold.is_record && newest_pin_ != nullptr && newest_pin_->owner == hold.owner) {
      hold.bytes = std::exchange(newest_pin_->bytes, 0);
    } else {
      held_bytes_ += hold.bytes;
      if (hold.is_record) pinned_bytes_ += hold.bytes;
    }
    if (hold.is_record) newest_pin_ = &hold;
  }
  clear_scratch(noted_holds_);
}

void History::add(Revision revision) {
  if (!keeps_any()) return;
  noted_charge_ += record_bytes_.size();
  if (at_ == rows_) {
    record_bytes_ = {};
    const std::lock_guard lock(mutex_);
    revision_ = revision.value;
    return;
  }
  if (!references_.empty()) hold_references();
  record_bytes_ = {};
  if (deferred_bytes_ != 0) {
    noted_holds_.push_back({open_block(), nullptr, std::exchange(deferred_bytes_, 0)});
  }
  Slot last = close_block();
  last.charge = static_cast<uint32_t>(
      std::min<size_t>(kRecordCharge + std::exchange(noted_charge_, 0), UINT32_MAX));
  charge_ += last.charge;
  if (!earlier_blocks_.empty()) link_earlier_blocks(last);
  {
    const std::lock_guard lock(mutex_);
    if (!earlier_blocks_.empty()) {
      slots_.insert(slots_.end(), earlier_blocks_.begin(), earlier_blocks_.end());
      clear_scratch(earlier_blocks_);
    }
    slots_.push_back(last);
    if (!noted_holds_.empty()) publish_holds();
    revision_ = revision.value;
    trim();
  }
  give_back(kFreedPerRecord);
}

void History::bound(size_t bytes) {
  real_bytes_max_ = bytes;
  if (real_bytes() - released_bytes_ <= bytes) return;
  const std::lock_guard lock(mutex_);
  trim();
}

// Forgets whole records, but never the newest, whose charge is all that is left then.
// Requires: the lock.
void History::trim() {
  for (size_t gone = 0; !slots_.empty() && charge_ > slots_.back().charge; ++gone) {
    const bool is_overcharged = charge_ > bytes_max_ && gone < kForgottenPerRecord;
    const size_t bytes = real_bytes() - released_bytes_;
    const auto ends_record = [](const Slot& slot) { return slot.charge != 0; };
    const bool has_surplus =
        real_bytes_max_ != SIZE_MAX && bytes > kOlderWritesBytesMax &&
        revision_ - std::ranges::find_if(slots_, ends_record)->revision >= kWritesKept;
    if (!is_overcharged && !has_surplus && bytes <= real_bytes_max_) break;
    Slot oldest;
    for (; oldest.charge == 0; ++first_) {
      oldest = slots_.front();
      slots_.pop_front();
    }
    charge_ -= oldest.charge;
    begin_ = oldest.revision;
    release(chunks_);
    release(holds_);
  }
}

// Releases the entries of `holds` that no block needs. Requires: the lock.
void History::release(std::deque<Hold>& holds) {
  for (; !holds.empty() && holds.front().block < first_; holds.pop_front()) {
    if (&holds.front() == newest_pin_) newest_pin_ = nullptr;
    released_bytes_ += sizeof(Hold) + holds.front().bytes;
    released_.push_back(std::move(holds.front()));
  }
}

bool History::give_back(size_t count) {
  for (; count > 0 && !released_.empty(); --count, released_.pop_front()) {
    const Hold& hold = released_.front();
    held_bytes_ -= sizeof(Hold) + hold.bytes;
    released_bytes_ -= sizeof(Hold) + hold.bytes;
    if (hold.is_record) pinned_bytes_ -= hold.bytes;
  }
  return !released_.empty();
}

// Requires: the lock, and no change is noted.
void History::forget(const Status& why) {
  RAM_CHECK(at_ == rows_);
  first_ = restarted_ = next_number() + 1;
  why_restarted_ = why;
  slots_.clear();
  charge_ = 0;
  rows_ = at_ = chunk_end_ = nullptr;
  if (!chunks_.empty()) chunks_.back().block = 0;
  release(chunks_);
  release(holds_);
}

void History::forget_cluster() {
  const std::lock_guard lock(mutex_);
  cluster_ = mark_of(ClusterId());
}

void History::restart(ClusterId cluster, Revision revision, const Status& why) {
  const std::lock_guard lock(mutex_);
  forget(why);
  cluster_ = mark_of(cluster);
  begin_ = revision_ = revision.value;
  closed_ = {};
}

void History::close(const Status& why) {
  const std::lock_guard lock(mutex_);
  // Readers get the first reason that ended the history.
  if (closed_.ok()) forget(why);
  closed_ = why;
}

// ---- readers ----

bool History::is_ahead(const Place& place) const {
  const std::lock_guard lock(mutex_);
  return place.revision > revision_ || (place.cluster != 0 && place.cluster != cluster_);
}

Result<History::Start> History::find(const std::optional<Place>& after) const {
  if (!keeps_any()) {
    return Status::unavailable(
        "this node keeps no watch history (--watch-history 0); use another node");
  }
  const std::lock_guard lock(mutex_);
  if (!closed_.ok()) return closed_;
  if (!after) return Start{next_number(), end()};
  const Place place{after->revision, after->left, cluster_};
  const bool is_ours = after->cluster == 0 || after->cluster == cluster_;
  if (!is_ours || is_before(end(), place) || is_before(place, {.revision = begin_})) {
    return not_known();
  }
  const auto slot = std::ranges::partition_point(
      slots_, [&](const Slot& each) { return is_before(place_of(each), place); });
  return Start{first_ + static_cast<uint64_t>(slot - slots_.begin()), place};
}

History::Piece History::read(uint64_t from, uint64_t until) const {
  const std::lock_guard lock(mutex_);
  Piece piece;
  piece.first = std::max(from, first_);
  if (from < first_) {
    piece.lost = from < restarted_ ? why_restarted_
                                   : Status::overloaded(
                                         "this watch fell behind, and changes that it had not "
                                         "received are no longer in the history (--watch-history)");
  }
  piece.up_to = end();
  const uint64_t limit = std::min(until, next_number());
  if (piece.first >= limit) return piece;

  uint64_t stop = std::min(limit, piece.first + kReadAtOnce);
  while (stop < limit && slots_[stop - 1 - first_].charge == 0) ++stop;
  piece.blocks.reserve(stop - piece.first);
  for (uint64_t number = piece.first; number < stop; ++number) {
    const Slot& slot = slots_[number - first_];
    piece.blocks.push_back({slot.rows, place_of(slot)});
  }
  for (auto chunk = std::ranges::lower_bound(chunks_, piece.first, {}, &Hold::block);; ++chunk) {
    piece.owners.push_back(chunk->owner);
    if (chunk->block >= stop - 1) break;
  }
  for (auto hold = std::ranges::lower_bound(holds_, piece.first, {}, &Hold::block);
       hold != holds_.end() && hold->block < stop; ++hold) {
    piece.owners.push_back(hold->owner);
  }
  // The newest block may be followed by records that changed no key.
  if (stop < next_number()) piece.up_to = piece.blocks.back().last;
  return piece;
}

Result<Place> History::replay(const Place& after, FunctionRef<bool(const Change&)> each) const {
  const Result<Start> start = find(after);
  if (!start.ok()) return start.status();
  Place reached = start->after;
  const auto accept = [&](const Change& change) {
    if (!each(change)) return false;
    reached = change.place;
    return true;
  };
  for (uint64_t number = start->block;;) {
    const Piece piece = read(number, UINT64_MAX);
    if (!piece.lost.ok()) {
      // The changes already delivered remain valid; the next call reports the gap.
      return reached == start->after ? Result<Place>(not_known()) : Result<Place>(reached);
    }
    if (piece.blocks.empty()) return piece.up_to;
    for (const Block& block : piece.blocks) {
      if (!block.for_each(start->after, accept)) return reached;
    }
    number += piece.blocks.size();
  }
}

uint64_t History::next() const {
  const std::lock_guard lock(mutex_);
  return next_number();
}

}  // namespace ram::changes
