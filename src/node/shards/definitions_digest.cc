#include "node/shards/definitions_digest.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <string>
#include <string_view>

#include "base/eviction_policy.h"
#include "base/users_table.h"
#include "machine/attempt.h"
#include "machine/digest.h"
#include "store/reading.h"
#include "value/keys/key_events.h"
#include "value/tables/function_tables.h"

namespace ram::node {
namespace {

constexpr size_t kDefinitionsPerScan = 1'024;

uint64_t definition_hash(std::string_view kind, std::string_view name, std::string_view text) {
  return machine::digest_of(text, machine::digest_of(name, machine::digest_of(kind, 0)));
}

// The order in which passwords were added does not count.
uint64_t user_hash(std::string_view name, std::string_view rules) {
  uint64_t passwords = 0;
  std::string others;
  while (!rules.empty()) {
    const std::string_view word = rules.substr(0, rules.find(' '));
    rules.remove_prefix(std::min(word.size() + 1, rules.size()));
    if (word.starts_with('#')) {
      passwords += definition_hash("password", name, word);
    } else {
      others.append(others.empty() ? "" : " ").append(word);
    }
  }
  return passwords + definition_hash("user", name, others);
}

void for_each_definition(const store::Reading& reading, std::string_view name,
                         FunctionRef<void(const store::Entry&)> each) {
  const store::Table* const table = reading.table(name);
  if (table == nullptr) return;
  uint64_t cursor = 0;
  do {
    cursor = reading.scan(*table, cursor, kDefinitionsPerScan, each);
  } while (cursor != 0);
}

uint64_t users_and_libraries_hash(const store::Reading& reading) {
  std::set<uint64_t> hashes;  // a scan may repeat an entry
  for_each_definition(reading, kUsersTable, [&hashes](const store::Entry& user) {
    // The first word is the session, which each shard draws by itself.
    const std::string_view rules = user.value().substr(user.value().find(' ') + 1);
    if (user.key() == "default" && rules == kRulesOfAnybody) return;
    hashes.insert(user_hash(user.key(), rules));
  });
  for_each_definition(reading, value::kLibrariesTable, [&hashes](const store::Entry& library) {
    hashes.insert(definition_hash("library", library.key(), library.value()));
  });
  return std::accumulate(hashes.begin(), hashes.end(), uint64_t{0});
}

}  // namespace

uint64_t DefinitionsDigest::of(const LocalNode& node, WhenFull policy) {
  const store::Reading reading(node.slot());
  const std::pair changed(machine::last_change(reading, kUsersTable),
                          machine::last_change(reading, value::kLibrariesTable));
  if (std::exchange(changed_, changed) != changed) rows_ = users_and_libraries_hash(reading);
  return rows_ +
         definition_hash("setting", value::kKeyEventsSetting, node.machine().key_events().text()) +
         definition_hash("setting", kEvictionPolicySetting,
                         kRedisEvictionPolicies.at(static_cast<size_t>(policy)));
}

}  // namespace ram::node
