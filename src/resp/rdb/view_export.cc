#include "resp/rdb/view_export.h"

namespace ram::resp::rdb {

bool ViewExport::advance(const View& view, ElementSink& sink, FunctionRef<bool()> proceed) {
  const Kind kind = view.kind();
  view.for_each(rank_, Direction::kForward, [&](const Element& element) {
    if (kind == Kind::kHash) {
      sink.hash_field(element.key, element.value);
    } else if (kind == Kind::kSet) {
      sink.set_member(element.key);
    } else if (kind == Kind::kSortedSet) {
      sink.scored_member(element.key, element.score);
    } else {
      sink.list_element(element.value);
    }
    ++rank_;
    return proceed();
  });
  return rank_ == view.size();
}

}  // namespace ram::resp::rdb
