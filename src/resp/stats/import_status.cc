#include "resp/stats/import_status.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "api/server_port.h"
#include "base/load_table.h"
#include "base/text.h"
#include "ram/attempt.h"
#include "value/tables/import_mode.h"

namespace ram::resp {
namespace {
namespace import_status {

constexpr size_t kScannedTablesMax = 1'024;
constexpr size_t kListedTablesMax = 20;
constexpr size_t kSourceBytesMax = 300;
constexpr std::chrono::seconds kStallReported{5};

std::string_view next_field(std::string_view& text) {
  const std::string_view field = text.substr(0, text.find(','));
  text.remove_prefix(std::min(field.size() + 1, text.size()));
  return field;
}

// In a shard that lacks some slots, its key begins with a hash tag (cli/load/load_target.h).
View find_position(const Moment& now) {
  constexpr size_t kScannedKeysMax = 1'024;
  if (served_slots(now).range == kAllSlots) return now.peek(kFollowTable, "position");
  View position;
  (void)now.scan_all(kFollowTable, 0, kScannedKeysMax, [&](std::string_view key, const View& view) {
    if (key.ends_with("}position")) position = view;
  });
  return position;
}

// The loader writes the position (cli/follow/import_position.h), but so can any client.
void read_migration(const Moment& now, ImportStatus& status) {
  const View position = find_position(now);
  if (!position.exists() || position.kind() != Kind::kString) return;
  std::string_view fields = position.string();
  const std::string_view stored = next_field(fields);
  const std::string_view state = stored == "final" ? "done" : stored;  // as version 0.4 wrote it
  const auto* const known = std::ranges::find(kMigrationStates, state);
  if (known == std::ranges::end(kMigrationStates)) return;
  status.migration = *known;
  status.revision = position.revision();
  status.source = printable(next_field(fields).substr(0, kSourceBytesMax));
}

// Also escapes what would make one name look like two, or like the fields of a line of INFO.
std::string escaped_name(std::string_view name) {
  std::string text;
  for (const char c : printable(name)) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "\\x2c" : "\\x3d";
    } else {
      text += c;
    }
  }
  return text;
}

std::string list_tables(const Moment& now, uint64_t count) {
  std::set<std::pair<size_t, std::string>> names;  // shortest first, so that numbers are in order
  const auto add = [&names](std::string_view name, Found) { names.emplace(name.size(), name); };
  uint64_t cursor = 0;
  do {
    cursor = now.scan(value::kImportsTable, cursor, kScannedTablesMax, add);
  } while (cursor != 0 && names.size() < kScannedTablesMax);

  std::string list;
  size_t listed = 0;
  for (auto name = names.begin(); name != names.end() && listed < kListedTablesMax; ++name) {
    list += (listed++ == 0 ? "" : ", ") + escaped_name(name->second);
  }
  return count > listed ? list + " and " + std::to_string(count - listed) + " more" : list;
}

}  // namespace import_status
}  // namespace

ImportStatus ImportStatus::of(Node& node) {
  ImportStatus status;
  const Moment now = node.moment();
  import_status::read_migration(now, status);
  const std::optional<uint64_t> known = known_table_size(now, value::kImportsTable);
  status.table_count = known ? *known : node.attempt().size(value::kImportsTable);
  if (status.table_count > 0)
    status.table_names = import_status::list_tables(now, status.table_count);
  return status;
}

void ImportLog::update(Node& node, Instant time) {
  const std::lock_guard lock(mutex_);
  ImportStatus now = ImportStatus::of(node);
  if (now.migration != logged_.migration || now.source != logged_.source) {
    log_.info(now.migration.empty()
                  ? "the state of the migration from " + logged_.source + " was deleted"
                  : "the migration from " + now.source + " is " + std::string(now.migration));
  }
  if (now.table_names != logged_.table_names) {
    log_.info(now.table_count == 0
                  ? "import mode has ended"
                  : "import mode: eviction is off, and these tables refuse writes: " +
                        now.table_names);
  }
  const bool needs_loader = !now.migration.empty() && now.migration != "done";
  if (!needs_loader || now.revision != logged_.revision) advanced_at_ = time;
  stalled_for_ = std::chrono::floor<std::chrono::seconds>(time - advanced_at_);
  logged_ = std::move(now);
}

void ImportLog::add_health_reasons(NodeStatus& status) const {
  const std::chrono::seconds stalled = stalled_for_;
  // A node that is down may not see what the loader writes.
  if (stalled < import_status::kStallReported || status.health == Health::kDown) return;
  add_health_reason(status, HealthCode::kMigrationStalled,
                    "the migration's loader is gone, or has lost its source (last contact " +
                        std::to_string(stalled.count()) + " s ago)",
                    "the copy is aging, so run `ram load --follow` again (after a failover of "
                    "the source, it prints the command for the new master), or `ram load --abort`");
}

}  // namespace ram::resp
