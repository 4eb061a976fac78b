// Keys to entries, by hash: one writer (the loop), any number of readers that never block, wait or
// write.
//
// Layout. A bucket is one cache line: seven words {16 hash bits, 48-bit entry pointer} and the
// overflow bucket. Buckets grow one at a time, by splitting one and merging two, in segments that
// double. So nothing is ever rehashed as a whole, and no bucket ever changes its address.
//
// Why a reader misses no entry. Splitting fills the new bucket, then publishes `state_`, then
// removes from the old one: who sees the removal sees the new state, and looks again. Merging
// copies first, publishes, and leaves the source as it was. An overflow list from which something
// moves forward is replaced as a whole, after what moved is in the first line: the old list stays
// intact until its readers are gone.
//
// Order. A bucket holds the hashes that end in the bits of its number: in the order of bit-reversed
// hashes a contiguous range, at any number of buckets. *Positions* in that order (bit-reversed
// hashes; 0 is both the start and the end) survive all splitting and merging.
//
// Sources: Litwin, "Linear hashing" (1980); Larson, "Dynamic hash tables" (1988); bit-reversed
// cursors as in Redis' SCAN.
//
// Loop thread only, but for find, the prefetches, scan and sample, which are for any thread within
// an epoch (epoch.h).
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "base/ids.h"
#include "store/blocks.h"
#include "store/entry.h"
#include "store/epoch.h"
#include "store/limbo.h"

namespace ram::store {

class HashIndex {
 public:
  // `seed` as for the hashes of keys.
  HashIndex(uint64_t seed, Blocks& blocks, Limbo& limbo);
  HashIndex(const HashIndex&) = delete;
  ~HashIndex();  // requires: dismantled

  // ---- any thread, within an epoch ----

  // The version of `key` at revision `at`, or null.
  const Entry* find(const Key& key, Revision at) const;
  void prefetch(uint64_t hash) const {
    // acquire, as in find().
    __builtin_prefetch(bucket(number_of(hash, state_.load(std::memory_order_acquire))));
  }
  // Has the entries fetched that find() will look at. Waits for what prefetch() asks for.
  void prefetch_entries(uint64_t hash) const;
  // Hands out the versions at `at` of about `count` keys from `position` on; returns the position
  // to go on from, 0 at the end. Everything that exists at `at` is handed out exactly once by a
  // sequence of scans at that revision (a bucket of more than kGather entries may repeat some).
  uint64_t scan(uint64_t position, size_t count, Revision at,
                FunctionRef<void(const Entry&)> each) const;
  // The version at `at` of a key that the random number `chance` picks. All keys are about equally
  // likely. Null: a few tries have found none.
  const Entry* sample(uint64_t chance, Revision at) const;

  // ---- loop thread ----

  // The newest version of `key`, published or not; or null.
  const Entry* find_newest(const Key& key) const;
  // A key that will soon be looked up. After the next write, `entry` may only be prefetched.
  struct Probe {
    const void* line;  // of its bucket
    uint64_t tag;
    const Entry* entry;  // probably its newest version; may be null, a tombstone, or another key
  };
  void start_probe(uint64_t hash, Probe& probe) const {
    probe.line = bucket(number_of(hash, buckets()));
    probe.tag = tag_of(hash);
  }
  // Sets the entries of `probes`, which may be of several indexes, and prefetches their first
  // lines.
  static void prefetch_newest(std::span<Probe> probes);

  struct Written {
    Entry* entry;
    // That it displaced, the caller's to retire; null: none, or a tombstone, which is on its way
    // already.
    Entry* old;
  };
  // Adds a version.
  Written put(uint64_t hash, const Entry::Parts& parts);
  // Speeds up puts that come in the order of positions. Call it before each. `size_max`: the most
  // keys that there will be.
  void prepare_ordered_put(uint64_t hash, uint64_t size_max);
  // The cost of a newest version has changed.
  void resized(size_t before, size_t now) {
    grew(now);
    shrank(before);
  }
  // Adds a tombstone and sees to its end. Returns the version it displaced, which is the caller's
  // to retire; null: there is no such key, and nothing was done.
  Entry* erase(Key key, Revision revision);
  // A tombstone came out of limbo: no reader's revision is below its. Clears its slot, retires it.
  void forget(Entry* tombstone);
  void prefetch_bucket_of(const Entry& entry) const { prefetch(rehash(entry)); }

  // Hands out the newest versions of the rest of one bucket, from `position` on, tombstones too;
  // returns the position after it, 0 at the end.
  uint64_t walk(uint64_t position, FunctionRef<void(const Entry&)> each) const;

  // For compaction. Puts `copy` in the place of `old`, the same version. The caller retires `old`.
  void replace(const Entry& old, const Entry& copy);
  // Copies those overflow lines of the bucket at `position` that `should_move` picks.
  void move_overflow(uint64_t position, FunctionRef<bool(const void* line)> should_move);

  // Keys that exist, unpublished writes included.
  size_t size() const { return size_; }
  // What the newest versions and the buckets that lead to them take: of Blocks::live(), until
  // abandon().
  size_t bytes() const { return bytes_; }
  // Readers at the newest revision will not come here any more.
  void abandon();

  // Frees a bucket for each of `budget`, and whatever is in it. True: more to do. Requires: no
  // reader, and nothing of this in limbo. Afterwards only dismantle() and the destructor are to be
  // called.
  bool dismantle(size_t& budget);

  void check_invariants() const;

  // For tests: buckets, and how often buckets were merged.
  uint64_t buckets() const { return count_of(state_.load(std::memory_order_relaxed)); }
  void pretend_merges(uint64_t merges) { state_.store(buckets() + merges * kMerge); }

 private:
  static constexpr size_t kSlots = 7;
  static constexpr size_t kGather = 64;
  static constexpr uint64_t kFirstBuckets = 8;
  static constexpr size_t kSegments = 36;
  // Entries (tombstones too) per bucket: above and below, in halves.
  static constexpr uint64_t kGrowAtHalves = 8;
  static constexpr uint64_t kShrinkAtHalves = 3;

  // A word is 0, or the hash bits of a key and where its newest version is.
  using Word = uint64_t;
  struct alignas(Blocks::kLineBytes) Bucket {
    std::array<std::atomic<Word>, kSlots> slot;
    std::atomic<Bucket*> next;
  };
  static_assert(sizeof(Bucket) == Blocks::kLineBytes);

  // State: number of buckets (40 bits), and above it how often two were merged (24 bits, which may
  // wrap: a reader would have to sleep through a whole round of them within one lookup).
  static constexpr uint64_t kMerge = uint64_t{1} << 40;
  static constexpr uint64_t count_of(uint64_t state) { return state & (kMerge - 1); }

  static uint64_t tag_of(uint64_t hash) { return (hash >> 16) & 0xffff; }
  static Entry* entry_of(Word word) {
    return reinterpret_cast<Entry*>(word & ((uint64_t{1} << 48) - 1));
  }
  static Word word_of(uint64_t hash, const Entry* entry) {
    return tag_of(hash) << 48 | reinterpret_cast<uintptr_t>(entry);
  }
  // Of 0: 0.
  static size_t highest_bit(uint64_t number) {
    return static_cast<size_t>(63 ^ std::countl_zero(number | 1));
  }
  static uint64_t number_of(uint64_t hash, uint64_t state) {
    const uint64_t count = count_of(state);
    const uint64_t half = uint64_t{1} << highest_bit(count);
    const uint64_t wide = hash & (half * 2 - 1);
    // No branch: it would go by chance.
    return wide - (half & -static_cast<uint64_t>(wide >= count));
  }
  // The bucket that holds `position`, and the positions that it holds.
  struct Range {
    uint64_t number, begin, size;
    uint64_t end() const { return begin + size; }  // 0 after the last
    bool operator==(const Range&) const = default;
  };
  static Range range_of(uint64_t position, uint64_t state);

  // acquire: a reader with an old state may find here a segment that came after a merge; then it
  // must also see that merge.
  Bucket* bucket(uint64_t number) const {
    const uintptr_t origin = origin_[segment_of(number)].load(std::memory_order_acquire);
    return reinterpret_cast<Bucket*>(origin) + number;
  }
  bool has_segment(size_t segment) const { return ((present_ >> segment) & 1) != 0; }
  static size_t segment_bytes(size_t segment) { return segment_buckets(segment) * sizeof(Bucket); }
  static size_t segment_of(uint64_t number) { return highest_bit(number / (kFirstBuckets / 2)); }
  static uint64_t segment_first(size_t segment) {
    return segment == 0 ? 0 : kFirstBuckets << (segment - 1);
  }
  static uint64_t segment_buckets(size_t segment) {
    return segment == 0 ? kFirstBuckets : segment_first(segment);
  }

  // Who goes through the buckets in their order goes through memory in none: asks early for the
  // buckets ahead of `range`, and then for their entries.
  void look_ahead(const Range& range, uint64_t state) const;
  ptrdiff_t give_versions(const Entry** entries, size_t size, uint64_t position, const Range& range,
                          Revision at) const;
  // Which slots carry `tag`. Only a hint: the caller loads the slot again.
  //
  // No branch per slot: one would be mispredicted in most lookups, and only after the miss on this
  // line, which keeps the processor from beginning the next lookup meanwhile.
  static uint32_t matches(const Bucket& bucket, uint64_t tag) {
    uint32_t hits = 0;
#pragma GCC unroll 7
    for (size_t i = kSlots; i > 0; --i) {
      // acquire: whoever sees a removal sees the state that was published before it.
      const Word word = bucket.slot[i - 1].load(std::memory_order_acquire);
      hits += hits + static_cast<uint32_t>((word ^ tag << 48) < uint64_t{1} << 48);
    }
    return hits;
  }
  // The same for the loop thread, which needs no atomic loads.
  static uint32_t own_matches(const Bucket& bucket, uint64_t tag);
  static Bucket* next_of(const Bucket* bucket) {
    return bucket->next.load(std::memory_order_relaxed);  // relaxed: the loop wrote it
  }
  static Word own(const std::atomic<Word>& slot) {
    return slot.load(std::memory_order_relaxed);  // relaxed: the loop wrote it
  }

  std::atomic<Word>* find_slot(const Key& key) const;
  std::atomic<Word>* find_slot_again(const Key& key) const;
  static void prefetch_all_of(const Bucket* line);  // its entries, and its overflow line
  static bool holds(Word word, const Key& key);
  void add(Bucket* to, Word word);
  Bucket* new_overflow();
  void grew(size_t bytes);
  void shrank(size_t bytes);
  void retire_overflow(Bucket* first);
  void split();
  void merge();
  void add_segment(size_t segment);
  void retire_segment(size_t segment);
  uint64_t rehash(const Entry& entry) const;

  // Read by everyone, written rarely.
  std::atomic<uint64_t> state_;
  std::array<std::atomic<uintptr_t>, kSegments> origin_{};  // where bucket 0 would be

  // The loop's own.
  alignas(kNoSharing) const uint64_t seed_;
  Blocks& blocks_;
  Limbo& limbo_;
  size_t size_ = 0;
  uint64_t used_ = 0;  // slots that are not empty: tombstones too
  size_t bytes_ = 0;
  bool abandoned_ = false;
  uint64_t present_ = 0;       // a bit for each segment that is there
  std::vector<Word> staying_;  // split()'s
  // What find_newest() found last, because put() usually follows. Null after words have moved.
  mutable std::atomic<Word>* found_ = nullptr;
};

}  // namespace ram::store
