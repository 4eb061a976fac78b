#include "node/reads/touched_keys.h"

#include <optional>
#include <string_view>

#include "machine/record.h"
#include "store/same_bytes.h"
#include "value/operation.h"
#include "value/operation_table.h"

namespace ram::node {

void TouchedKeys::note(const consensus::EntryLog& log, LogIndex from, const store::Store& store) {
  if (from != last_good_.next()) first_good_ = from;
  for (LogIndex index = from; index <= log.last(); ++index) {
    if (!note(index, log.at(index), store)) first_good_ = index.next();
  }
  last_ = last_good_ = log.last();
}

bool TouchedKeys::note(LogIndex index, const consensus::LogEntry& entry,
                       const store::Store& store) {
  if (entry.kind != consensus::EntryKind::kRecord) return true;
  std::optional<std::string_view> last_table;
  const bool good =
      machine::for_each_change(entry.payload.view(), [&](const value::Operation& operation) {
        if (value::names_key(operation.kind)) {
          gate_.touch(store.key(operation.key).hash, index);
          if (last_table && store::same_bytes(operation.table, *last_table)) return;
          last_table = operation.table;
          if (!faults_.notable) gate_.touch_table(operation.table, index);
        } else if (!faults_.noclear) {
          gate_.touch_all(index);
        }
      });
  if (!good) gate_.touch_all(index);
  return good;
}

}  // namespace ram::node
