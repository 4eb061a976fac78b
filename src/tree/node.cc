#include "tree/node.h"

#include <algorithm>
#include <array>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/random.h"

namespace ram::tree {
namespace {

// These three are part of the state's format.
constexpr uint64_t kPrefixSeed = 0x7261'6d66'6965'6c64;
constexpr uint64_t kElementSeed = 0x7261'6d65'6c65'6d74;
constexpr uint64_t kListBase = 0x9e37'79b9'7f4a'7c15;  // odd, and so it has an inverse

constexpr uint64_t kListBaseInverse = [] {
  uint64_t inverse = kListBase;  // right in three bits; each step of Newton's doubles them
  for (int step = 0; step < 5; ++step) inverse *= 2 - kListBase * inverse;
  return inverse;
}();
static_assert(kListBase * kListBaseInverse == 1);

// kListBase to the power of each value of each byte of an exponent.
constexpr auto kPowers = [] {
  std::array<std::array<uint64_t, 256>, 4> powers{};
  uint64_t base = kListBase;
  for (auto& row : powers) {
    row[0] = 1;
    for (size_t i = 1; i < row.size(); ++i) row[i] = row[i - 1] * base;
    base *= row.back();
  }
  return powers;
}();

// What the hash of an element at `position` is multiplied by.
uint64_t weight(Order order, uint64_t position) {
  if (order != Order::kPosition) return 1;
  return kPowers[0][position & 0xff] * kPowers[1][(position >> 8) & 0xff] *
         kPowers[2][(position >> 16) & 0xff] * kPowers[3][(position >> 24) & 0xff];
}

uint64_t big_endian(std::string_view bytes) {
  uint64_t word = 0;
  if (!bytes.empty()) std::memcpy(&word, bytes.data(), std::min(bytes.size(), sizeof word));
  return __builtin_bswap64(word);
}

// A search reads these lines in an order that the processor cannot guess.
void prefetch(const Node* node) {
  constexpr size_t kLineBytes = 64;
  constexpr size_t kLines = 12;
  const auto* const at = reinterpret_cast<const char*>(node);
  for (size_t line = 0; line < kLines; ++line) __builtin_prefetch(at + line * kLineBytes);
}

// The first of [0, count) for which `is_before` is false, without branches that go by chance.
template <class IsBefore>
size_t partition_point(size_t count, IsBefore is_before) {
  size_t first = 0;
  for (; count > 1; count -= count / 2) first += is_before(first + count / 2 - 1) ? count / 2 : 0;
  return first + (count == 1 && is_before(first) ? 1 : 0);
}

size_t child_for(const Inner& node, const Separator& probe, const Bound& bound) {
  const uint64_t* const heads = node.heads() + 1;
  const size_t count = node.slots - size_t{1};
  const size_t low = partition_point(count, [&](size_t i) { return heads[i] < probe.head; });
  if (low == count || heads[low] != probe.head) return low;
  return low + partition_point(count - low, [&](size_t i) {
           return !node.separator(low + i + 1).is_above(probe, bound);
         });
}

// The child that has `position`, which becomes the position in it. From the nearer end.
size_t child_at(const Inner& node, uint64_t& position) {
  const uint32_t* const counts = node.counts();
  if (position < node.count / 2) {
    size_t i = 0;
    for (; position >= counts[i]; ++i) position -= counts[i];
    return i;
  }
  size_t i = node.slots - size_t{1};
  uint64_t start = node.count - counts[i];
  while (start > position) start -= counts[--i];
  position -= start;
  return i;
}

}  // namespace

uint32_t hash_prefix(std::string_view key) {
  return static_cast<uint32_t>(XXH3_64bits_withSeed(key.data(), key.size(), kPrefixSeed) >> 32);
}

uint64_t hash_of_strings(std::string_view key, std::string_view value) {
  const uint64_t of_key = XXH3_64bits_withSeed(key.data(), key.size(), kElementSeed);
  return XXH3_64bits_withSeed(value.data(), value.size(), of_key);
}

Summary joined(Order order, const Summary& left, const Summary& right) {
  return {left.count + right.count, left.digest + weight(order, left.count) * right.digest,
          left.bytes + right.bytes, left.memory + right.memory};
}

std::optional<Summary> changed(Order order, const Summary& whole, uint64_t start,
                               const Summary& part, const Summary& now) {
  Summary result{whole.count + now.count - part.count, 0, whole.bytes + now.bytes - part.bytes,
                 whole.memory + now.memory - part.memory};
  if (order != Order::kPosition || part.count == now.count || start + part.count == whole.count) {
    result.digest = whole.digest + weight(order, start) * (now.digest - part.digest);
  } else if (start == 0 && now.count == part.count + 1) {
    result.digest = now.digest + kListBase * (whole.digest - part.digest);
  } else if (start == 0 && now.count + 1 == part.count) {
    result.digest = now.digest + kListBaseInverse * (whole.digest - part.digest);
  } else {
    return std::nullopt;
  }
  return result;
}

size_t Block::size() const {
  if (level != kLong) return static_cast<const Node*>(this)->block_bytes;
  const auto& block = *static_cast<const Long*>(this);
  return Long::size_for(size_t{block.key_bytes} + block.value_bytes);
}

const Block& block_of(const Node& node) {
  return node;
}

void list_children(const Block& block, std::vector<const Block*>& children) {
  if (block.level == Block::kLong) return;
  const auto& node = static_cast<const Node&>(block);
  if (node.memory == node.block_bytes) return;  // a leaf without long elements
  for (size_t i = 0; i < node.slots; ++i) {
    if (node.level > 0) children.push_back(node.inner().children()[i]);
    const Long* const apart =
        node.level > 0 ? node.inner().separator(i).long_block() : node.leaf().long_block(i);
    if (apart != nullptr) children.push_back(apart);
  }
}

Element Leaf::element(size_t i) const {
  const uint16_t slot = slot_array()[i];
  const size_t begin = offset(i);
  const std::string_view raw(data() + begin, (slot & kOffsetMask) - begin);
  Element element{.prefix = prefix(i), .flag = (slot & kFlag) != 0};
  if ((slot & kIsLong) != 0) {
    const Long& apart = *load<const Long*>(raw.data());
    element.key = apart.key();
    element.value = apart.value();
  } else if ((slot & kHasValue) != 0) {
    const size_t key_bytes = static_cast<uint8_t>(raw[0]);
    element.key = {raw.data() + 1, key_bytes};
    element.value = {raw.data() + 1 + key_bytes, raw.size() - 1 - key_bytes};
  } else if (ordered_by() == Order::kPosition) {
    element.value = raw;
  } else {
    element.key = raw;
  }
  return element;
}

size_t Leaf::lower_bound(const Bound& bound) const {
  const size_t low = partition_point(slots, [&](size_t i) { return prefix(i) < bound.prefix; });
  if (low == slots || prefix(low) != bound.prefix) return low;
  const bool is_alone = low + 1 == slots || prefix(low + 1) != bound.prefix;
  return low + partition_point(is_alone ? 1 : slots - low, [&](size_t i) {
           return prefix(low + i) == bound.prefix && element(low + i).key < bound.key;
         });
}

Summary Leaf::sum_up(size_t first, size_t last) const {
  Summary sum;
  for (size_t i = first; i < last; ++i) {
    const Element one = element(i);
    const Long* const apart = long_block(i);
    const uint64_t hash = apart == nullptr ? hash_of_strings(one.key, one.value) : apart->hash;
    sum = joined(ordered_by(), sum,
                 {1, mix64(mix64(hash ^ one.prefix) + (one.flag ? 1 : 0)),
                  one.key.size() + one.value.size(), apart == nullptr ? 0 : apart->size()});
  }
  return sum;
}

Separator Separator::of(Order order, const Bound& bound) {
  const uint64_t length = std::min(bound.key.size(), inline_bytes_max(order) + 1);
  const bool has_prefix = order != Order::kBytes;
  const std::string_view tail = bound.key.substr(has_prefix ? 0 : std::min<size_t>(length, 8));
  return {has_prefix ? bound.prefix : big_endian(bound.key),
          (big_endian(tail) & ~uint64_t{0xff}) | length};
}

Summary Inner::sum_up() const {
  Summary sum;
  for (size_t i = 0; i < slots; ++i) {
    sum = joined(ordered_by(), sum, children()[i]->summary());
    if (const Long* const apart = separator(i).long_block()) sum.memory += apart->size();
  }
  return sum;
}

bool descend(const Node& root, const Bound& bound, Path& path) {
  path.top = root.level;
  const Node* node = &root;
  const Separator probe = path.top == 0 ? Separator{} : Separator::of(root.ordered_by(), bound);
  for (size_t level = path.top; level > 0; --level) {
    const size_t i = child_for(node->inner(), probe, bound);
    path.node[level] = node;
    path.index[level] = static_cast<uint32_t>(i);
    node = node->inner().children()[i];
    prefetch(node);
  }
  const size_t i = node->leaf().lower_bound(bound);
  path.node[0] = node;
  path.index[0] = static_cast<uint32_t>(i);
  return i < node->slots && node->leaf().element(i).bound() == bound;
}

void descend(const Node& root, uint64_t position, Path& path) {
  path.top = root.level;
  const Node* node = &root;
  for (size_t level = path.top; level > 0; --level) {
    const size_t i = child_at(node->inner(), position);
    path.node[level] = node;
    path.index[level] = static_cast<uint32_t>(i);
    node = node->inner().children()[i];
    prefetch(node);
  }
  path.node[0] = node;
  path.index[0] = static_cast<uint32_t>(position);
}

uint64_t position_of(const Path& path) {
  uint64_t position = path.index[0];
  for (size_t level = 1; level <= path.top; ++level) {
    position += path.node[level]->inner().start_of(path.index[level]);
  }
  return position;
}

}  // namespace ram::tree
