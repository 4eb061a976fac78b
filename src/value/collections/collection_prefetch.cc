#include "value/collections/collection_prefetch.h"

#include <cstddef>

#include "value/arguments.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"
#include "value/collections/views.h"

namespace ram::value {
namespace {

// Its first line has come with its entry.
void prefetch_inline(std::string_view bytes) {
  constexpr size_t kLineBytes = 64;
  for (size_t end = bytes.size(); end > kLineBytes; end -= kLineBytes) {
    __builtin_prefetch(bytes.data() + end - 1);
  }
}

[[gnu::noinline]] void add_tree_write(tree::Prefetch& trees, const View& view,
                                      const Operation& operation) {
  tree::Target target{.at_back = (operation.flags & kListAtTail) != 0};
  ArgumentReader arguments(operation);
  if (operation.kind == kSortedSetEraseByScore) {
    target = {.score = arguments.next_score(), .removes = true};
  } else if (operation.kind == kSortedSetEraseByMember) {
    target = {.key = arguments.next().substr(1), .removes = true};
  } else {
    if (operation.kind == kSortedSetAdd) target.score = arguments.next_score();
    if (operation.kind == kSortedSetIncrement) (void)arguments.next_score();
    if (arguments.more()) target.key = arguments.next();
    target.removes = operation.kind == kSortedSetIncrement || operation.kind == kSortedSetErase;
  }
  const tree::Version tree = Views::tree_of(view);
  __builtin_prefetch(tree.owner);  // the commit counts a holder there
  trees.add(tree, target);
}

}  // namespace

void CollectionPrefetch::add_read(const View& view, const std::optional<std::string_view>& key) {
  if (view.kind() == Kind::kString) return;
  if (!Views::is_tree(view)) return prefetch_inline(Views::inline_bytes(view));
  trees_.add(Views::tree_of(view), {.key = key});
}

void CollectionPrefetch::add_write(const View& view, const Operation& operation) {
  if (view.kind() == Kind::kString) return;
  if (!Views::is_tree(view)) return prefetch_inline(Views::inline_bytes(view));
  add_tree_write(trees_, view, operation);
}

}  // namespace ram::value
