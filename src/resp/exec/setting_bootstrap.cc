#include "resp/exec/setting_bootstrap.h"

#include "base/eviction_policy.h"
#include "value/keys/key_events.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {

bool add_cluster_setting(std::string_view name, std::string_view text, Batch& batch) {
  if (name == kEvictionPolicySetting && find_eviction_policy(text)) {
    batch.put(value::kLimitsTable, value::kLimitsChangedKey, "");  // each node then reads it
  } else if (name != value::kKeyEventsSetting || !value::KeyEvents::read(text)) {
    return false;
  }
  batch.put(value::kSettingsTable, name, text);
  return true;
}

}  // namespace ram::resp
