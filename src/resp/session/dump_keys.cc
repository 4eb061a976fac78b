#include "resp/session/dump_keys.h"

#include <algorithm>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "access/users.h"
#include "api/detail.h"
#include "base/table_name.h"
#include "resp/protocol/dump_format.h"
#include "value/keys/key_events.h"
#include "value/tables/function_tables.h"
#include "value/tables/ordered_tables.h"
#include "value/tables/owned_rows.h"

namespace ram::resp {
namespace {

// A batch ends at this many bytes, or after this many visits. A visit takes well under a
// millisecond.
constexpr size_t kDumpBatchBytes = size_t{512} << 10;
constexpr size_t kDumpVisitsMax = 8;
constexpr size_t kDumpStepsPerVisit = 64;
constexpr size_t kDumpKeysPerStep = 16;

// The order of tables in a dump: the lists of ephemeral keys and of ordered tables; "0" and the
// other databases that Redis has; the remaining tables; functions and settings; users.
auto place_in_dump(const std::string& table) {
  return std::tuple(!value::is_owned_table(table), table != value::kKeyOrdersTable,
                    table == access::kUsersTable, is_system_table(table), !is_redis_table(table),
                    std::string_view(table));
}

}  // namespace

void DumpKeys::choose_tables(value::FrozenKeys& frozen, bool with_users, Fetched& fetched) {
  std::vector<std::string> tables = frozen.tables();
  fetched.has_users = std::ranges::count(tables, access::kUsersTable) > 0;
  fetched.served = frozen.served_slots();
  fetched.shards = frozen.shard_table();
  fetched.has_bags = !fetched.shards.self && frozen.has_bags();
  std::erase_if(tables, [&](std::string_view name) {
    if (name == access::kUsersTable) return !with_users;
    return is_system_table(name) && name != value::kLibrariesTable &&
           name != value::kSettingsTable && name != value::kKeyOrdersTable &&
           !value::is_owned_table(name);
  });
  std::ranges::sort(tables, {}, place_in_dump);
  frozen.choose(tables);
}

struct DumpKeys::Shared {
  // A full mailbox only makes the batch shorter.
  void note(const Status& status) {
    if (fetched.status.ok() && status.code() != Code::kOverloaded) fetched.status = status;
  }

  // True: the batch is complete.
  bool read(value::FrozenKeys& frozen) {
    if (visits++ == 0) {
      for (const tree::Version& tree : std::exchange(trees, {})) frozen.release(tree);
    }
    std::vector<value::FrozenKey>& keys = fetched.keys;
    for (size_t step = 0; step < kDumpStepsPerVisit; ++step) {
      const size_t first = keys.size();
      fetched.is_last = !frozen.next(kDumpKeysPerStep, keys);
      for (size_t i = first; i < keys.size(); ++i) {
        bytes += keys[i].key.size() + keys[i].bytes().size() + keys[i].tree.bytes();
        if (!keys[i].tree.empty()) trees.push_back(keys[i].tree);
      }
      if (fetched.is_last || bytes >= kDumpBatchBytes) return true;
    }
    return visits == kDumpVisitsMax;
  }

  std::mutex mutex;  // for all of it
  Fetched fetched;
  std::vector<tree::Version> trees;  // of the last batch
  size_t visits = 0;
  size_t bytes = 0;
};

DumpKeys::DumpKeys(Node& node, bool with_users) : node_(node), shared_(std::make_shared<Shared>()) {
  Detail::with_frozen_keys(
      node, shared_,
      [shared = shared_, with_users](const Status& status, value::FrozenKeys* frozen) {
        const std::lock_guard lock(shared->mutex);
        if (status.ok()) {
          choose_tables(*frozen, with_users, shared->fetched);
        } else {
          shared->fetched.status = status;
        }
      });
}

void DumpKeys::fetch(std::function<void()> done) {
  {
    const std::lock_guard lock(shared_->mutex);
    shared_->visits = 0;
    shared_->bytes = 0;
  }
  visit(node_, shared_, std::move(done));
}

void DumpKeys::visit(Node& node, const std::shared_ptr<Shared>& shared,
                     std::function<void()> done) {
  Detail::with_frozen_keys(
      node, shared,
      [&node, shared, done = std::move(done)](const Status& status, value::FrozenKeys* frozen) {
        bool is_complete = true;
        {
          const std::lock_guard lock(shared->mutex);
          shared->note(status);
          if (shared->fetched.status.ok() && status.ok()) is_complete = shared->read(*frozen);
        }
        is_complete ? done() : visit(node, shared, done);
      });
}

Status DumpKeys::check() {
  Detail::with_frozen_keys(node_, shared_,
                           [shared = shared_](const Status& status, value::FrozenKeys* /*frozen*/) {
                             const std::lock_guard lock(shared->mutex);
                             shared->note(status);
                           });
  const std::lock_guard lock(shared_->mutex);
  return shared_->fetched.status;
}

DumpKeys::Fetched DumpKeys::take() {
  const std::lock_guard lock(shared_->mutex);
  std::vector<value::FrozenKey> keys = std::exchange(shared_->fetched.keys, {});
  Fetched fetched = shared_->fetched;
  fetched.keys = std::move(keys);
  return fetched;
}

}  // namespace ram::resp
