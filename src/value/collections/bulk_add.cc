#include "value/collections/bulk_add.h"

#include <span>
#include <vector>

#include "value/arguments.h"
#include "value/collections/tree_element.h"
#include "value/kind.h"

namespace ram::value {
namespace {
namespace bulk_add {

constexpr size_t kElementsAtOnce = 256;

Element next_element(ArgumentReader& in, Kind kind) {
  Element element;
  if (kind == Kind::kSortedSet) element.score = in.next_score();
  if (kind != Kind::kList) element.key = in.next();
  if (kind == Kind::kList || has_key_and_value(kind)) element.value = in.next();
  return element;
}

tree::Element in_tree(Kind kind, const Element& element) {
  uint64_t prefix = order_of(kind) == tree::Order::kHashed ? tree::hash_prefix(element.key) : 0;
  if (kind == Kind::kSortedSet) prefix = tree::score_prefix(element.score);
  return {.prefix = prefix, .key = element.key, .value = element.value};
}

// Returns 1 if it is new.
int64_t add_one(Editor& collection, Kind kind, const Element& element) {
  if (kind != Kind::kList) return collection.put(element) == Editor::Put::kAdded ? 1 : 0;
  collection.insert_at(collection.size(), element.value);
  return 1;
}

}  // namespace bulk_add
}  // namespace

int64_t add_all(Editor& collection, Kind kind, const Operation& operation) {
  int64_t added = 0;
  std::vector<tree::Element> some;
  for (ArgumentReader in(operation); in.more();) {
    // An element that is new has made the key count as written, which append() requires.
    const int64_t is_new = bulk_add::add_one(collection, kind, bulk_add::next_element(in, kind));
    added += is_new;
    if (is_new == 0 || !collection.is_tree()) continue;
    some.clear();
    // The more members come at once, the cheaper is the index of a sorted set.
    const size_t most = kind == Kind::kSortedSet ? operation.count / 2 : bulk_add::kElementsAtOnce;
    some.reserve(most);
    while (in.more() && some.size() < most) {
      some.push_back(bulk_add::in_tree(kind, bulk_add::next_element(in, kind)));
    }
    const size_t appended = collection.append(some);
    added += static_cast<int64_t>(appended);
    for (const tree::Element& other : std::span(some).subspan(appended)) {
      added += bulk_add::add_one(collection, kind, element_of(kind, other));
    }
  }
  return added;
}

}  // namespace ram::value
