// One version of a key: an immutable block {header, key, value}, and {end, place} if it ends. A
// large value is apart from it (large_value.h), and so is a tree (trees.h). A hash whose fields
// have TTLs ends with {earliest deadline, place}.
//
// A write never changes an entry, it publishes another one that links the version it replaces
// (`older`). A reader at revision R takes the newest version not above R. The link may be followed
// only by a reader whose R is below this entry's revision: for all others the older version may
// have been freed. An erased key leaves a tombstone, until no reader has an older R.
//
// Immutable, but for `pins` and `place`, which are the loop's alone, and for a sorted set's member
// index (store_sweep.cc).
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "base/check.h"
#include "base/cluster_time.h"
#include "base/ids.h"
#include "base/limits.h"
#include "store/blocks.h"
#include "store/large_value.h"
#include "tree/version.h"

namespace ram::store {

// A key and its hash under the store's seed: hashed once, for the pending check and the lookup.
struct Key {
  std::string_view bytes;
  uint64_t hash = 0;
};

class Entry {
 public:
  static constexpr uint8_t kTypeMax = 0x1f;
  static constexpr uint8_t kKindMask = 0x0f;  // of the type; 0: a string

  std::string_view key() const { return {body(), key_bytes_}; }
  // Requires: it is no tree.
  std::string_view value() const {
    const char* const at = body() + key_bytes_;
    if (value_bytes_ < kLargeValueBytes) return {at, value_bytes_};
    RAM_CHECK(!is_tree());
    return read<Apart>(at).value;
  }
  // Whether it was put as a draft, whatever its type.
  bool is_tree() const { return value_bytes_ == kTreeMark; }
  // Valid as long as this entry, unless the record that made the entry replaces it (trees.h).
  // Requires: is_tree().
  tree::Version tree() const;
  bool is_collection() const { return (tag_ & kKindMask) != 0; }
  // That last changed the key.
  Revision revision() const { return Revision(read<uint64_t>(revision_.data())); }
  // What put() was given.
  uint8_t type() const { return tag_ & kTypeMax; }
  // None: it stays until it is erased.
  std::optional<End> end() const {
    if (!ends()) return std::nullopt;
    return read<End>(tail());
  }

  // Whether it is a hash, and one of its fields has a TTL.
  bool has_field_ttls() const { return (tag_ & kFieldTtls) != 0; }
  // The earliest deadline of a field. Requires: has_field_ttls().
  ElapsedMs field_deadline() const { return read<ElapsedMs>(field_tail()); }

  // The rest is the store's own.

  static constexpr uint8_t kTombstone = 0x80;
  static constexpr uint8_t kEnds = 0x40;
  static constexpr uint8_t kFieldTtls = 0x20;
  static constexpr uint8_t kFreed = 0xff;  // the tag of a block that is freed, to catch its use

  // After the value, so that what has no end pays nothing: not aligned.
  static constexpr size_t kEndBytes = sizeof(End) + sizeof(uint32_t);
  static constexpr size_t kFieldTailBytes = sizeof(ElapsedMs) + sizeof(uint32_t);

  struct Parts {
    std::string_view key;
    std::string_view value;  // may be that of the older version
    Revision revision;
    uint8_t tag;
    const std::optional<End>& end;
    const tree::Version* tree = nullptr;  // in the place of the value; the entry becomes a holder
  };
  static Entry* make(Blocks& blocks, const Parts& parts, const Entry* older);
  // The same version in a new block, with the same link to the older one. `tree` is given exactly
  // if it is a tree, and has the same elements. A large value is shared, unless `copies_large`.
  Entry* copy(Blocks& blocks, const tree::Version* tree, bool copies_large) const;
  size_t block_bytes() const { return bytes_with(value_place()); }
  static void free(Blocks& blocks, Entry* entry);
  // The same for an entry that owns nothing but its block.
  static void free_block(Blocks& blocks, Entry* entry, size_t bytes);
  // Its cost(), if all of it is one block of a slab; otherwise 0.
  size_t slab_bytes() const {
    static_assert(Slabs::kBlockBytesMax < kLargeValueBytes);
    const size_t bytes = bytes_with(value_bytes_);
    return bytes <= Slabs::kBlockBytesMax ? Slabs::cost(bytes) : 0;
  }

  // Of all its parts.
  size_t bytes() const {
    return is_tree() ? block_bytes() + tree_cost() : bytes_with(value().size());
  }
  // The same, as Blocks counts it.
  size_t cost() const {
    if (const size_t bytes = slab_bytes(); bytes != 0) [[likely]]
      return bytes;
    return Blocks::block_cost(block_bytes()) + tree_cost() +
           (is_large() ? LargeValue::cost(value().size()) : 0);
  }
  // What of that is the tree's, which other versions share; without stale members.
  size_t tree_cost() const {
    return is_tree() ? tree_value().cost.load(std::memory_order_relaxed) : 0;  // a statistic
  }
  // `swept` is tree() with another member index. Loop thread only.
  void set_index(const tree::Version& swept);
  // Null: the value is in here.
  LargeValue* large() const {
    return is_large() ? read<Apart>(body() + key_bytes_).large : nullptr;
  }
  bool is_tombstone() const { return (tag_ & kTombstone) != 0; }
  bool ends() const { return (tag_ & kEnds) != 0; }
  bool has_any_ttl() const { return (tag_ & (kEnds | kFieldTtls)) != 0; }

  // Where it stands in the order of ends (expiry_heap.h). Requires: ends(). Loop thread only.
  uint32_t end_place() const { return read<uint32_t>(tail() + sizeof(End)); }
  void set_end_place(uint32_t place) {
    std::memcpy(const_cast<char*>(tail()) + sizeof(End), &place, sizeof place);
  }
  // The same for its fields. These require has_field_ttls().
  uint32_t field_place() const { return read<uint32_t>(field_tail() + sizeof(ElapsedMs)); }
  void set_field_place(uint32_t place) {
    std::memcpy(const_cast<char*>(field_tail()) + sizeof(ElapsedMs), &place, sizeof place);
  }
  // Requires: its revision is not published yet.
  void set_field_deadline(ElapsedMs time) {
    std::memcpy(const_cast<char*>(field_tail()), &time, sizeof time);
  }

  // The version of this key at revision `at`; null: absent. Requires: a reader at `at`.
  const Entry* version_at(Revision at) const {
    const Entry* entry = this;
    while (entry->revision() > at) {
      entry = entry->older();
      if (entry == nullptr) return nullptr;
      RAM_CHECK(entry->tag_ != kFreed);  // sealed before it was published (limbo.h)
    }
    return entry->is_tombstone() ? nullptr : entry;
  }

  // Views that hold this version though it was replaced. Loop thread only.
  uint8_t pins() const { return pins_; }
  void pin() { ++pins_; }
  void unpin() { --pins_; }

  // Has the memory of an entry of the usual size fetched, all at once and not line by line. Any
  // address will do.
  static void prefetch(const Entry* entry) {
    const auto* const at = reinterpret_cast<const char*>(entry);
    __builtin_prefetch(at);
    __builtin_prefetch(at + Blocks::kLineBytes);
    __builtin_prefetch(at + 2 * Blocks::kLineBytes);
  }

  bool is_freed() const { return tag_ == kFreed; }

 private:
  const char* body() const { return reinterpret_cast<const char*>(this + 1); }
  // Where a large value is.
  struct Apart {
    std::string_view value;
    LargeValue* large;
  };
  // Where a tree is. Aligned, unlike the rest.
  struct TreeValue {
    const tree::Node* root;
    std::atomic<const tree::Node*> index;
    uint64_t stale_first;
    uint64_t stale_last;
    tree::Owner* owner;
    std::atomic<size_t> cost;
    tree::Order order;
  };
  static constexpr uint16_t kTreeMark = 0xffff;

  static size_t tree_padding(size_t key_bytes) { return -(sizeof(Entry) + key_bytes) % 8; }
  TreeValue& tree_value() const {
    return *reinterpret_cast<TreeValue*>(const_cast<char*>(body()) + key_bytes_ +
                                         tree_padding(key_bytes_));
  }
  void set_tree(const tree::Version& version);
  void set_large(LargeValue& large);
  const Entry* older() const {
    const Entry* entry = nullptr;
    std::memcpy(&entry, older_.data(), older_.size());
    return entry;
  }
  static size_t tail_bytes(uint8_t tag) {
    static constexpr std::array<uint8_t, 8> kByFlags = {0, kFieldTailBytes, kEndBytes,
                                                        kEndBytes + kFieldTailBytes};
    return kByFlags[tag / kFieldTtls];
  }
  size_t bytes_with(size_t value_bytes) const {
    return sizeof(Entry) + key_bytes_ + value_bytes + tail_bytes(tag_);
  }
  bool is_large() const { return value_bytes_ == kLargeValueBytes; }
  static size_t value_place(size_t key_bytes, size_t value_bytes) {
    if (value_bytes < kLargeValueBytes) return value_bytes;
    return value_bytes == kTreeMark ? tree_padding(key_bytes) + sizeof(TreeValue) : sizeof(Apart);
  }
  size_t value_place() const { return value_place(key_bytes_, value_bytes_); }
  const char* tail() const { return body() + key_bytes_ + value_place(); }
  const char* field_tail() const { return tail() + (ends() ? kEndBytes : 0); }
  template <class T>
  static T read(const char* at) {
    T part;
    std::memcpy(&part, at, sizeof part);
    return part;
  }

  // As bytes, so that nothing is padded.
  std::array<char, 8> revision_;
  std::array<char, 6> older_;  // addresses have 48 bits (blocks.h)
  uint16_t value_bytes_;       // kLargeValueBytes: or more, apart; or kTreeMark
  uint16_t key_bytes_;
  uint8_t tag_;  // type and flags
  uint8_t pins_;
};
static_assert(sizeof(Entry) == 20);

}  // namespace ram::store
