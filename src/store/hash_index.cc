#include "store/hash_index.h"

#include <algorithm>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "base/check.h"
#include "store/hash.h"
#include "store/same_bytes.h"
#include "store/step.h"
#include "store/trees.h"

namespace ram::store {

HashIndex::HashIndex(uint64_t seed, Blocks& blocks, Limbo& limbo)
    : state_(kFirstBuckets), seed_(seed), blocks_(blocks), limbo_(limbo) {
  add_segment(0);
}

HashIndex::~HashIndex() {
  RAM_CHECK(buckets() == 0);
}

// ---- the writer ----

uint32_t HashIndex::own_matches(const Bucket& bucket, uint64_t tag) {
#ifdef __SSE2__
  // NOLINTBEGIN(portability-simd-intrinsics): matches() is the portable form
  // The upper 16 bits of four words, sign-extended to 32.
  const auto tags_of = [](const float* words) {
    const __m128 upper = _mm_shuffle_ps(_mm_load_ps(words), _mm_load_ps(words + 4), 0xdd);
    return _mm_srai_epi32(_mm_castps_si128(upper), 16);
  };
  const auto* const line = reinterpret_cast<const float*>(&bucket);
  const __m128i tags = _mm_packs_epi32(tags_of(line), tags_of(line + 8));
  const __m128i equal = _mm_cmpeq_epi16(tags, _mm_set1_epi16(static_cast<int16_t>(tag)));
  const auto hits = static_cast<uint32_t>(_mm_movemask_epi8(_mm_packs_epi16(equal, equal)));
  return hits % (1U << kSlots);
  // NOLINTEND(portability-simd-intrinsics)
#else
  return matches(bucket, tag);
#endif
}

[[gnu::flatten]] const Entry* HashIndex::find_newest(const Key& key) const {
  found_ = find_slot(key);
  if (found_ == nullptr) return nullptr;
  const Entry* const entry = entry_of(own(*found_));
  return entry->is_tombstone() ? nullptr : entry;
}

// The prefetches have short loops of their own, so that their TLB misses overlap.
[[gnu::flatten]] void HashIndex::prefetch_newest(std::span<Probe> probes) {
  const auto look = [](Probe& probe) {
    const auto* const line = static_cast<const Bucket*>(probe.line);
    const uint32_t hits = own_matches(*line, probe.tag);
    probe.entry = hits == 0
                      ? nullptr
                      : entry_of(own(line->slot[static_cast<size_t>(std::countr_zero(hits))]));
    probe.line = hits == 0 ? next_of(line) : nullptr;
  };
  for (const Probe& probe : probes) __builtin_prefetch(probe.line);
  for (Probe& probe : probes) look(probe);
  // No null pointer is prefetched: that would walk the page tables each time.
  for (const Probe& probe : probes) {
    const void* const next = probe.entry != nullptr ? probe.entry : probe.line;
    __builtin_prefetch(next != nullptr ? next : &probe);
  }
  for (Probe& probe : probes) {
    if (probe.line != nullptr) look(probe);
  }
}

std::atomic<HashIndex::Word>* HashIndex::find_slot_again(const Key& key) const {
  return found_ != nullptr && holds(own(*found_), key) ? found_ : find_slot(key);
}

HashIndex::Written HashIndex::put(uint64_t hash, const Entry::Parts& parts) {
  const Key key{parts.key, hash};
  std::atomic<Word>* slot = find_slot_again(key);
  Entry* old = slot == nullptr ? nullptr : entry_of(own(*slot));
  Entry* entry = Entry::make(blocks_, parts, old);
  grew(entry->cost());
  const Word word = word_of(key.hash, entry);
  if (old == nullptr) {
    add(bucket(number_of(key.hash, state_.load(std::memory_order_relaxed))), word);
    ++size_;
    ++used_;
    while (2 * used_ > kGrowAtHalves * buckets()) split();
    return {entry, nullptr};
  }
  slot->store(word, std::memory_order_release);  // publishes the entry's bytes
  RAM_STORE_STEP();
  if (old->is_tombstone()) {
    ++size_;
    return {entry, nullptr};
  }
  shrank(old->cost());
  return {entry, old};
}

Entry* HashIndex::erase(Key key, Revision revision) {
  std::atomic<Word>* slot = find_slot_again(key);
  if (slot == nullptr) return nullptr;
  Entry* old = entry_of(own(*slot));
  if (old->is_tombstone()) return nullptr;
  Entry* tombstone =
      Entry::make(blocks_, {key.bytes, {}, revision, Entry::kTombstone, std::nullopt}, old);
  slot->store(word_of(key.hash, tombstone), std::memory_order_release);  // its bytes
  --size_;
  shrank(old->cost());
  limbo_.retire(Retired(Retired::Kind::kTombstone, tombstone, reinterpret_cast<uintptr_t>(this)),
                tombstone->cost());
  return old;
}

[[gnu::noinline, gnu::flatten]] void HashIndex::forget(Entry* tombstone) {
  const Key key{tombstone->key(), rehash(*tombstone)};
  std::atomic<Word>* slot = find_slot(key);
  if (slot != nullptr && entry_of(own(*slot)) == tombstone) {
    slot->store(0, std::memory_order_release);  // as any removal
    RAM_STORE_STEP();
    --used_;
    if (2 * used_ < kShrinkAtHalves * buckets() && buckets() > kFirstBuckets) merge();
  }
  // Readers may be looking at it now.
  limbo_.retire(Retired(Retired::Kind::kEntry, tombstone, tombstone->slab_bytes()),
                tombstone->cost());
}

uint64_t HashIndex::walk(uint64_t position, FunctionRef<void(const Entry&)> each) const {
  const uint64_t state = state_.load(std::memory_order_relaxed);
  const Range range = range_of(position, state);
  look_ahead(range, state);
  for (const Bucket* line = bucket(range.number); line != nullptr; line = next_of(line)) {
    for (const auto& slot : line->slot) {
      const Word word = own(slot);
      if (word == 0) continue;
      const Entry& entry = *entry_of(word);
      if (position != range.begin && reversed(rehash(entry)) < position) continue;
      each(entry);
    }
  }
  return range.end();
}

void HashIndex::replace(const Entry& old, const Entry& copy) {
  const Key key{old.key(), rehash(old)};
  std::atomic<Word>* const slot = find_slot(key);
  RAM_CHECK(slot != nullptr && entry_of(own(*slot)) == &old);
  slot->store(word_of(key.hash, &copy), std::memory_order_release);  // publishes the copy's bytes
  RAM_STORE_STEP();
}

// A reader that is in the old line finds all that it held, and goes on to the rest of the list.
void HashIndex::move_overflow(uint64_t position, FunctionRef<bool(const void* line)> should_move) {
  Bucket* before = bucket(number_of(reversed(position), buckets()));
  for (; next_of(before) != nullptr; before = next_of(before)) {
    Bucket* const old = next_of(before);
    if (!should_move(old)) continue;
    found_ = nullptr;
    auto* const copy = new (blocks_.allocate_line()) Bucket{};
    // relaxed: nobody sees it yet.
    for (size_t i = 0; i < kSlots; ++i) {
      copy->slot[i].store(own(old->slot[i]), std::memory_order_relaxed);
    }
    copy->next.store(next_of(old), std::memory_order_relaxed);
    before->next.store(copy, std::memory_order_release);  // publishes the copy
    RAM_STORE_STEP();
    limbo_.retire(Retired(Retired::Kind::kOverflow, old), Blocks::kLineCost);
  }
}

std::atomic<HashIndex::Word>* HashIndex::find_slot(const Key& key) const {
  const uint64_t tag = tag_of(key.hash);
  Bucket* line = bucket(number_of(key.hash, state_.load(std::memory_order_relaxed)));
  for (; line != nullptr; line = next_of(line)) {
    for (uint32_t hits = own_matches(*line, tag); hits != 0; hits &= hits - 1) {
      auto& slot = line->slot[static_cast<size_t>(std::countr_zero(hits))];
      if (holds(own(slot), key)) return &slot;
    }
  }
  return nullptr;
}

[[gnu::always_inline]] inline void HashIndex::prefetch_all_of(const Bucket* line) {
  for (const auto& slot : line->slot) {
    __builtin_prefetch(own(slot) != 0 ? static_cast<const void*>(entry_of(own(slot))) : line);
  }
  if (next_of(line) != nullptr) __builtin_prefetch(next_of(line));
}

bool HashIndex::holds(Word word, const Key& key) {
  return word != 0 && same_bytes(key.bytes, entry_of(word)->key());
}

void HashIndex::add(Bucket* to, Word word) {
  for (;; to = next_of(to)) {
    for (auto& slot : to->slot) {
      if (own(slot) != 0) continue;
      slot.store(word, std::memory_order_release);  // publishes the entry's bytes
      RAM_STORE_STEP();
      return;
    }
    if (next_of(to) != nullptr) continue;
    Bucket* more = new_overflow();
    more->slot[0].store(word, std::memory_order_relaxed);  // nobody sees it yet
    to->next.store(more, std::memory_order_release);       // publishes bucket and entry
    RAM_STORE_STEP();
    return;
  }
}

HashIndex::Bucket* HashIndex::new_overflow() {
  grew(Blocks::kLineCost);
  return new (blocks_.allocate_line()) Bucket{};
}

void HashIndex::retire_overflow(Bucket* first) {
  for (Bucket* line = first; line != nullptr; line = next_of(line)) {
    shrank(Blocks::kLineCost);
    limbo_.retire(Retired(Retired::Kind::kOverflow, line), Blocks::kLineCost);
  }
}

uint64_t HashIndex::rehash(const Entry& entry) const {
  return hash_of(entry.key(), seed_);
}

// ---- growing and shrinking ----

// Such keys crowd into the few buckets that cover the positions so far. So a long overflow list
// shows that many more keys follow, and buckets are cheaper to split while they are empty.
void HashIndex::prepare_ordered_put(uint64_t hash, uint64_t size_max) {
  constexpr uint64_t kSplitsPerPut = 16;
  constexpr uint64_t kBucketsAhead = 4;
  const Bucket* const overflow = next_of(bucket(number_of(hash, buckets())));
  if (overflow != nullptr && next_of(overflow) != nullptr) {
    const uint64_t wanted = std::min(buckets() + kSplitsPerPut, size_max / kGrowAtHalves * 2);
    while (buckets() < wanted) split();
  }
  prefetch(reversed(reversed(hash) + (kBucketsAhead << (64 - highest_bit(buckets())))));
}

// Bucket n takes from bucket n - 2^level the entries whose hash has bit `level`.
[[gnu::noinline]] void HashIndex::split() {
  found_ = nullptr;
  const uint64_t state = state_.load(std::memory_order_relaxed);
  const uint64_t number = count_of(state);
  const auto level = static_cast<unsigned>(std::bit_width(number)) - 1;
  const size_t segment = segment_of(number);
  if (!has_segment(segment)) add_segment(segment);
  Bucket* from = bucket(number - (uint64_t{1} << level));
  Bucket* to = bucket(number);
  const auto goes = [&](Word word) {
    // Bits 16 to 31 are at hand.
    const uint64_t bits = level >= 16 && level < 32 ? word >> (48 - 16) : rehash(*entry_of(word));
    return ((bits >> level) & 1) != 0;
  };

  // For the next split.
  if (level < 16) prefetch_all_of(bucket(number + 1 - std::bit_floor(number + 1)));

  // `to` may hold what a merge left behind, its overflow list retired. release: readers still there
  // must not miss the merge, which came before.
  to->next.store(nullptr, std::memory_order_release);
  for (auto& slot : to->slot) slot.store(0, std::memory_order_release);
  RAM_STORE_STEP();

  Bucket* list = next_of(from);
  std::array<bool, kSlots> leaves;
  for (size_t i = 0; i < kSlots; ++i) {
    const Word word = own(from->slot[i]);
    leaves[i] = word != 0 && goes(word);
    if (leaves[i]) add(to, word);
  }
  staying_.clear();
  for (Bucket* line = list; line != nullptr; line = next_of(line)) {
    for (const auto& slot : line->slot) {
      const Word word = own(slot);
      if (word == 0) continue;
      if (goes(word)) {
        add(to, word);
      } else {
        staying_.push_back(word);
      }
    }
  }
  // release: `to` is complete before anyone is sent there, and before anything leaves `from`.
  state_.store(state + 1, std::memory_order_release);
  RAM_STORE_STEP();

  for (size_t i = 0; i < kSlots; ++i) {
    if (own(from->slot[i]) != 0 && !leaves[i]) continue;
    Word word = 0;
    if (!staying_.empty()) {
      word = staying_.back();
      staying_.pop_back();
    }
    // release: after the state; and what moved forward is here before the list is replaced.
    from->slot[i].store(word, std::memory_order_release);
    RAM_STORE_STEP();
  }
  if (list == nullptr) return;
  Bucket* rest = nullptr;
  for (size_t i = 0; i < staying_.size(); ++i) {
    if (i % kSlots == 0) {
      Bucket* more = new_overflow();
      more->next.store(rest, std::memory_order_relaxed);  // nobody sees it yet
      rest = more;
    }
    rest->slot[i % kSlots].store(staying_[i], std::memory_order_relaxed);
  }
  // release: the list is whole, and the first line holds what moved forward (see find).
  from->next.store(rest, std::memory_order_release);
  RAM_STORE_STEP();
  retire_overflow(list);
}

// The reverse. The last bucket keeps its content for readers that were sent there before.
[[gnu::noinline]] void HashIndex::merge() {
  found_ = nullptr;
  const uint64_t state = state_.load(std::memory_order_relaxed);
  const uint64_t number = count_of(state) - 1;
  Bucket* from = bucket(number);
  Bucket* to = bucket(number - std::bit_floor(number));
  for (const Bucket* line = from; line != nullptr; line = next_of(line)) {
    for (const auto& slot : line->slot) {
      if (own(slot) != 0) add(to, own(slot));
    }
  }
  // release: `to` is complete before anyone is sent there. The count of merges wraps.
  state_.store(state - 1 + kMerge, std::memory_order_release);
  RAM_STORE_STEP();
  retire_overflow(next_of(from));  // and still linked: until their readers are gone

  // A segment goes once the table fills only half of the one below it.
  const size_t segment = segment_of(number);
  const bool half = number == segment_first(segment) + segment_buckets(segment) / 2;
  if (half && segment + 1 < kSegments && has_segment(segment + 1)) {
    retire_segment(segment + 1);
  }
}

void HashIndex::add_segment(size_t segment) {
  RAM_CHECK(segment < kSegments);
  const auto at = reinterpret_cast<uintptr_t>(blocks_.allocate_array(segment_bytes(segment)));
  grew(segment_bytes(segment));
  present_ |= uint64_t{1} << segment;
  // release: as bucket() wants it.
  origin_[segment].store(at - segment_first(segment) * sizeof(Bucket), std::memory_order_release);
}

// Its origin stays: only who entered before may still use it.
void HashIndex::retire_segment(size_t segment) {
  const size_t bytes = segment_bytes(segment);
  shrank(bytes);
  present_ &= ~(uint64_t{1} << segment);
  limbo_.retire(Retired(Retired::Kind::kArray, bucket(segment_first(segment)), bytes), bytes);
}

void HashIndex::grew(size_t bytes) {
  bytes_ += bytes;
  if (!abandoned_) blocks_.count_live(bytes);
}

void HashIndex::shrank(size_t bytes) {
  bytes_ -= bytes;
  if (!abandoned_) blocks_.uncount_live(bytes);
}

// ---- the end ----

void HashIndex::abandon() {
  abandoned_ = true;
  blocks_.uncount_live(bytes_);
}

bool HashIndex::dismantle(size_t& budget) {
  constexpr uint64_t kBucketsAhead = 4;
  uint64_t left = blocks_.is_dropped() ? 0 : buckets();
  while (left > 0 && budget > 0) {
    --left;
    --budget;
    if (left >= kBucketsAhead) prefetch_all_of(bucket(left - kBucketsAhead));
    for (Bucket* line = bucket(left); line != nullptr;) {
      for (const auto& slot : line->slot) {
        if (own(slot) == 0) continue;
        Entry::free(blocks_, entry_of(own(slot)));
      }
      Bucket* next = next_of(line);
      if (line != bucket(left)) blocks_.release_line(line);
      line = next;
    }
  }
  state_.store(left, std::memory_order_relaxed);  // relaxed: there are no readers
  if (left > 0) return true;
  for (size_t segment = 0; segment < kSegments; ++segment) {
    if (!has_segment(segment)) continue;
    blocks_.release_array(bucket(segment_first(segment)), segment_bytes(segment));
  }
  present_ = 0;
  return false;
}

void HashIndex::check_invariants() const {
  size_t size = 0;
  uint64_t used = 0;
  size_t bytes = 0;
  for (uint64_t number = 0; number < buckets(); ++number) {
    std::vector<std::string_view> keys;
    for (const Bucket* line = bucket(number); line != nullptr; line = next_of(line)) {
      if (line != bucket(number)) bytes += Blocks::kLineCost;
      for (const auto& slot : line->slot) {
        if (own(slot) == 0) continue;
        const Entry& entry = *entry_of(own(slot));
        const uint64_t hash = rehash(entry);
        RAM_CHECK(!entry.is_freed());
        RAM_CHECK(number_of(hash, buckets()) == number);
        RAM_CHECK(own(slot) == word_of(hash, &entry));
        for (std::string_view other : keys) RAM_CHECK(other != entry.key());
        keys.push_back(entry.key());
        ++used;
        if (entry.is_tombstone()) continue;
        ++size;
        bytes += entry.cost();
        RAM_CHECK(!entry.is_tree() || Tree::of(entry.tree()).newest == &entry);
      }
    }
  }
  for (size_t segment = 0; segment < kSegments; ++segment) {
    if (has_segment(segment)) bytes += segment_bytes(segment);
  }
  RAM_CHECK(has_segment(segment_of(buckets() - 1)));
  RAM_CHECK(size == size_);
  RAM_CHECK(used == used_);
  RAM_CHECK(bytes == bytes_);
}

}  // namespace ram::store
