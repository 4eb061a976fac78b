#include "machine/snapshot_trees.h"

#include <bit>
#include <string_view>

#include "base/cluster_time.h"
#include "base/limits.h"
#include "value/collections/inline_collection.h"
#include "value/kind.h"

namespace ram::machine {
namespace {

bool has_only_value(Kind kind) {
  return value::order_of(kind) == tree::Order::kPosition;
}

}  // namespace

bool is_tree_type(uint8_t type) {
  return type >= value::kApart && type < value::kApart + value::kKinds;
}

void write_element(Writer& writer, Kind kind, const tree::Element& element) {
  if (kind == Kind::kSortedSet) writer.u64(std::bit_cast<uint64_t>(element.score()));
  const std::string_view first = has_only_value(kind) ? element.value : element.key;
  writer.varint(2 * first.size() + (element.flag ? 1 : 0));
  writer.raw(first);
  if (value::has_key_and_value(kind)) writer.bytes(element.value);
}

tree::Element read_element(Reader& reader, Kind kind) {
  tree::Element element;
  if (kind == Kind::kSortedSet) {
    element.prefix = tree::score_prefix(std::bit_cast<double>(reader.u64()));
  }
  const uint64_t flagged = reader.varint();
  element.flag = flagged % 2 == 1;
  (has_only_value(kind) ? element.value : element.key) = reader.raw(flagged / 2);
  if (value::has_key_and_value(kind)) element.value = reader.bytes();
  const size_t value_bytes_max = kValueBytesMax + (element.flag ? sizeof(End) : 0);
  if (element.key.size() > kValueBytesMax || element.value.size() > value_bytes_max) reader.fail();
  if (value::order_of(kind) == tree::Order::kHashed)
    element.prefix = tree::hash_prefix(element.key);
  return element;
}

}  // namespace ram::machine
