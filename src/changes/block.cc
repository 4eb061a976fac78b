#include "changes/block.h"

#include <algorithm>

namespace ram::changes {

bool Block::for_each(const Place& after, FunctionRef<bool(const Change&)> each) const {
  const auto text = [this](uint32_t at, size_t bytes) -> std::string_view {
    if (at == kEmpty) return {};
    return {at < kApart ? record.view().data() + at : apart[at - kApart], bytes};
  };
  const auto revision_of = [this](const Row& row) { return first_revision + row.revision; };
  const auto first = std::ranges::lower_bound(rows, after.revision, {}, revision_of);
  auto end_of_revision = std::ranges::upper_bound(rows, after.revision, {}, revision_of);
  auto row = end_of_revision - std::min<ptrdiff_t>(after.left, end_of_revision - first);
  for (; row != rows.end(); ++row) {
    while (end_of_revision != rows.end() && end_of_revision->revision == row->revision) {
      ++end_of_revision;
    }
    Change change{.table = text(row->table_at, row->table_bytes),
                  .key = text(row->key_at, row->key_bytes),
                  .cause = row->cause,
                  .place = {.revision = revision_of(*row),
                            .left = static_cast<uint32_t>(end_of_revision - row - 1),
                            .cluster = cluster}};
    if (row->value_at != kNoValue) change.value = text(row->value_at, row->value_bytes);
    if (!each(change)) return false;
  }
  return true;
}

}  // namespace ram::changes
