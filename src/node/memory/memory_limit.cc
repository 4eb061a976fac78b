#include "node/memory/memory_limit.h"

#include <charconv>
#include <string_view>

#include "base/hex.h"
#include "node/peer/member_description.h"
#include "value/tables/memory_tables.h"

namespace ram::node {
namespace {

const store::Entry* limits_row(const store::Store& store, std::string_view key) {
  const store::Table* const table = store.find_table(value::kLimitsTable);
  return table == nullptr ? nullptr : store.find(*table, store.key(key));
}

}  // namespace

std::optional<size_t> limit_set_by(NodeId incarnation, const store::Store& store) {
  const store::Entry* const row = limits_row(store, hex_of(incarnation.value));
  if (row == nullptr) return std::nullopt;
  const std::string_view text = row->value();
  size_t bytes = 0;
  std::from_chars(text.data(), text.data() + text.size(), bytes);
  return bytes == 0 ? std::nullopt : std::optional(bytes);
}

Revision limits_changed_at(const store::Store& store) {
  const store::Entry* const row = limits_row(store, value::kLimitsChangedKey);
  return row == nullptr ? Revision() : row->revision();
}

MemoryLimit least_memory(const consensus::Configuration& members, const store::Store& store,
                         NodeId self, size_t own) {
  MemoryLimit least{.bytes = own, .whose = {}};
  for (const consensus::Server& server : members.servers) {
    const auto description = decode_description(server.description);
    if (!description || incarnation_of(server) == self) continue;
    const size_t bytes =
        limit_set_by(incarnation_of(server), store).value_or(description->memory_bytes_max);
    if (bytes != 0 && bytes < least.bytes) least = {.bytes = bytes, .whose = description->name};
  }
  return least;
}

}  // namespace ram::node
