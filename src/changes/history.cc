#include "changes/history.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/copy_bytes.h"

namespace ram::changes {
namespace {

// What a block takes beside what is in it, about.
constexpr size_t kBlockBytes = 160;
// The first copies of a record have so much room: some sums.
constexpr size_t kCopiesBytes = 64;
// Blocks that one record makes give way, at most: if it is large, the next ones go on.
constexpr size_t kGoAtOnce = 16;
constexpr size_t kReadAtOnce = 64;
// What a large record needed beyond this is given back.
constexpr size_t kNotedKept = 4'096;

// A mark of `cluster`, which is random; never 0.
uint32_t mark_of(ClusterId cluster) {
  return std::max<uint32_t>(static_cast<uint32_t>(cluster.high), 1);
}

Status not_known() {
  return Status::invalid(
      "this watch position is no longer in this node's history, or belongs to another cluster; "
      "read the data again, and watch from the new position");
}

}  // namespace

// ---- the node's thread ----

void History::begin(SharedBytes record) {
  if (keeps_any()) record_ = std::move(record);
}

void History::note(Revision revision, std::string_view table, std::string_view key,
                   std::unique_ptr<DeferredValue> value) {
  if (!keeps_any()) return;
  note(revision, table, key, std::nullopt, Cause::kPut);
  noted_.back().value_at = add_apart(deferred_.emplace_back(std::move(value))->as_view().data());
}

uint32_t History::add_apart(const char* text) {
  apart_.push_back(text);
  return Block::kApart + static_cast<uint32_t>(apart_.size() - 1);
}

uint32_t History::keep_apart(std::string_view text, const SharedBytes* whole) {
  copied_ += text.size();
  if (whole != nullptr) {
    values_.push_back(*whole);
    return add_apart(text.data());
  }
  if (copies_ == nullptr) {
    copies_ =
        std::make_unique<std::pmr::monotonic_buffer_resource>(std::max(text.size(), kCopiesBytes));
  }
  auto* const copy = static_cast<char*>(copies_->allocate(text.size(), 1));
  copy_bytes(copy, text);
  return add_apart(copy);
}

void History::add(Revision revision) {
  if (!keeps_any()) return;
  // The record may be part of a frame with others, all of which is kept then: they count, too.
  unclaimed_ += record_.size();
  if (noted_.empty()) {
    record_ = {};
    const std::lock_guard lock(mutex_);
    revision_ = revision.value;
    return;
  }
  Slot slot;
  slot.revision = first_revision_ + noted_.back().revision;
  // A row and its pointers in apart_ take less than a Change.
  slot.bytes = kBlockBytes + noted_.size() * sizeof(Change) + std::exchange(copied_, 0) +
               std::exchange(unclaimed_, 0);
  slot.block = std::make_shared<const Block>(
      Block{noted_, first_revision_, cluster_, std::exchange(record_, {}), apart_,
            std::move(copies_), std::exchange(values_, {}), std::exchange(deferred_, {})});
  if (noted_.size() > kNotedKept) {
    noted_ = decltype(noted_)();
    apart_ = decltype(apart_)();
  }
  noted_.clear();
  apart_.clear();
  {
    const std::lock_guard lock(mutex_);
    bytes_ += slot.bytes;
    slots_.push_back(std::move(slot));
    revision_ = revision.value;
    for (size_t gone = 0; gone < kGoAtOnce && bytes_ > bytes_max_ && slots_.size() > 1; ++gone) {
      Slot& oldest = slots_.front();
      bytes_ -= oldest.bytes;
      begin_ = oldest.revision;
      ++first_;
      over_.push_back(std::move(oldest));
      slots_.pop_front();
    }
  }
  give_back(kGoAtOnce);
}

bool History::give_back(size_t blocks) {
  if (over_.empty()) return false;
  const auto count = static_cast<ptrdiff_t>(std::min(blocks, over_.size()));
  over_.erase(over_.begin(), over_.begin() + count);
  return !over_.empty();
}

// Requires: the lock.
void History::forget(const Status& why) {
  first_ = restarted_ = next_number() + 1;
  why_restarted_ = why;
  bytes_ = 0;
  if (over_.empty()) {
    over_.swap(slots_);
  } else {
    std::ranges::move(slots_, std::back_inserter(over_));
    slots_.clear();
  }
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
  // Who reads it is told what ended it first.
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
  const auto slot = std::ranges::lower_bound(slots_, place.revision, {}, &Slot::revision);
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
  const uint64_t stop = std::min({until, next_number(), piece.first + kReadAtOnce});
  for (uint64_t number = piece.first; number < stop; ++number) {
    piece.blocks.push_back(slots_[number - first_].block);
  }
  // The last one may be followed by what changed no key.
  piece.up_to = end();
  if (stop > piece.first && stop < next_number()) {
    piece.up_to.revision = slots_[stop - 1 - first_].revision;
  }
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
      // What was handed out stands; the next call reports the gap.
      return reached == start->after ? Result<Place>(not_known()) : Result<Place>(reached);
    }
    if (piece.blocks.empty()) return piece.up_to;
    for (const auto& block : piece.blocks) {
      if (!block->for_each(start->after, accept)) return reached;
    }
    number += piece.blocks.size();
  }
}

uint64_t History::next() const {
  const std::lock_guard lock(mutex_);
  return next_number();
}

}  // namespace ram::changes
