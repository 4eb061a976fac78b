#include "changes/page.h"

#include <optional>
#include <string>

#include "changes/index.h"

namespace ram::changes {

Status fill_page(const History& history, ChangePage& page, size_t skipped_max,
                 FunctionRef<void(const Change&)> add) {
  const Topic topic{.table = page.table, .key = page.key, .is_prefix = page.is_prefix};
  size_t skipped = 0;
  bool is_lost = false;
  const Result<Place> reached = history.replay(page.place, [&](const Change& change) {
    if (page.is_full()) return false;
    if (!topic.covers(change)) return skipped++ < skipped_max;
    Change whole = change;
    std::optional<std::string> value;
    if (const DeferredValue* const deferred = DeferredValue::of(change)) {
      value = deferred->read();
      is_lost = !value;
      if (is_lost) return false;
      whole.value = *value;
    }
    ++page.count;
    page.bytes += whole.key.size() + (whole.value ? whole.value->size() : 0);
    add(whole);
    return true;
  });
  if (!reached.ok()) return reached.status();
  page.place = *reached;
  return is_lost ? Status::invalid(std::string(kValueIsLost) + kStartOver) : Status();
}

}  // namespace ram::changes
