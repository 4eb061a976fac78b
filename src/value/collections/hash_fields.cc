#include "value/collections/hash_fields.h"

#include "tree/deadlines.h"
#include "tree/walk.h"
#include "value/collections/inline_collection.h"
#include "value/collections/tree_element.h"
#include "value/collections/views.h"

namespace ram::value {
namespace {

End end_stored_at(const char* bytes) {
  return {tree::load<ElapsedMs>(bytes), tree::load<WallMs>(bytes + sizeof(ElapsedMs))};
}

HashField next_hash_field(InlineReader& reader, std::string_view bytes) {
  const bool has_ttl = has_ttl_at(bytes, reader.offset());
  const Element element = reader.next();
  if (!has_ttl || !reader.ok()) return {element.key, element.value};
  return {element.key, element.value, end_stored_at(element.key.data() - sizeof(End))};
}

}  // namespace

HashField hash_field_of(const tree::Element& element) {
  if (!tree::has_deadline(element)) return {element.key, element.value};
  return {element.key, element.value.substr(sizeof(End)), end_stored_at(element.value.data())};
}

std::optional<HashField> find_field(const View& hash, std::string_view name) {
  if (Views::is_tree(hash)) {
    const std::optional<tree::Element> found = Views::tree_of(hash).find(name);
    return found ? std::optional(hash_field_of(*found)) : std::nullopt;
  }
  const std::string_view bytes = Views::inline_bytes(hash);
  const InlineRange found = find_inline(Kind::kHash, bytes, name);
  if (found.bytes() == 0) return std::nullopt;
  InlineReader reader(Kind::kHash, bytes, found.begin);
  return next_hash_field(reader, bytes);
}

void for_each_field(const View& hash, uint64_t first, FunctionRef<bool(const HashField&)> each) {
  if (first >= hash.size()) return;
  if (Views::is_tree(hash)) {
    return tree::walk_forward(Views::tree_of(hash), first, [&](const tree::Element& element) {
      return each(hash_field_of(element));
    });
  }
  const std::string_view bytes = Views::inline_bytes(hash);
  InlineReader reader(Kind::kHash, bytes);
  reader.skip(first);
  while (reader.more() && each(next_hash_field(reader, bytes))) {
  }
}

std::optional<ElapsedMs> earliest_field_deadline(const View& hash) {
  if (Views::is_tree(hash)) return tree::earliest_deadline(Views::tree_of(hash).root);
  if (!may_have_field_ttls(Views::inline_bytes(hash))) return std::nullopt;
  std::optional<ElapsedMs> earliest;
  for_each_field(hash, 0, [&](const HashField& field) {
    if (field.end && (!earliest || field.end->at < *earliest)) earliest = field.end->at;
    return true;
  });
  return earliest;
}

std::vector<uint64_t> due_ranks(const View& hash, ElapsedMs time, size_t limit) {
  if (Views::is_tree(hash)) return tree::due_positions(Views::tree_of(hash), time, limit);
  std::vector<uint64_t> due;
  uint64_t rank = 0;
  for_each_field(hash, 0, [&](const HashField& field) {
    if (due.size() == limit) return false;
    if (field.is_due(time)) due.push_back(rank);
    ++rank;
    return true;
  });
  return due;
}

std::string with_deadline(const End& end, std::string_view value) {
  std::string bytes;
  bytes.reserve(sizeof end + value.size());
  bytes.append(reinterpret_cast<const char*>(&end), sizeof end).append(value);
  return bytes;
}

}  // namespace ram::value
