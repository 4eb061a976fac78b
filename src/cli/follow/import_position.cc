#include "cli/follow/import_position.h"

#include <algorithm>
#include <cstddef>

#include "resp/protocol/numbers.h"

namespace ram::cli {

std::string ImportPosition::encode() const {
  std::string text;
  text.reserve(128);
  text = is_final ? "final" : "following";
  const auto add = [&text](const std::string& field) { (text += ',') += field; };
  add(source);
  add(id);
  add(std::to_string(offset));
  add(database);
  add(std::to_string(writes));
  add(min_replicas);
  add(max_lag);
  for (const std::string& table : tables) add(table);
  return text;
}

std::optional<ImportPosition> ImportPosition::decode(std::string_view text) {
  const auto next = [&text] {
    std::string field(text.substr(0, text.find(',')));
    text.remove_prefix(std::min(field.size() + 1, text.size()));
    return field;
  };
  ImportPosition position;
  const std::string state = next();
  position.is_final = state == "final";
  position.source = next();
  position.id = next();
  const std::optional<uint64_t> bytes = resp::parse_u64(next());
  position.database = next();
  const std::optional<uint64_t> count = resp::parse_u64(next());
  position.min_replicas = next();
  position.max_lag = next();
  while (!text.empty()) position.tables.insert(next());
  if (!bytes || !count || (state != "following" && !position.is_final)) return std::nullopt;
  position.offset = *bytes;
  position.writes = *count;
  return position;
}

}  // namespace ram::cli
