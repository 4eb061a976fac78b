#include "cli/admin/table_sizes.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <utility>

#include "options/units.h"
#include "resp/admin/metrics.h"

namespace ram::cli {
namespace {

constexpr size_t kTablesInLine = 5;

// The number after `label` in "keys=9,expires=2"; 0 if there is none.
uint64_t labelled_count(std::string_view counts, std::string_view label) {
  const size_t at = counts.find(label);
  if (at == std::string_view::npos) return 0;
  counts.remove_prefix(at + label.size());
  uint64_t count = 0;
  std::from_chars(counts.data(), counts.data() + counts.size(), count);
  return count;
}

std::string percent_decoded(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool escaped =
        text.size() >= 3 && text.front() == '%' &&
        std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr == text.data() + 3;
    bytes += escaped ? static_cast<char>(byte) : text.front();
    text.remove_prefix(escaped ? 3 : 1);
  }
  return bytes;
}

std::string key_count_text(uint64_t keys) {
  return std::to_string(keys) + (keys == 1 ? " key" : " keys");
}

}  // namespace

TableSizes::TableSizes(std::string_view info) {
  while (!info.empty()) {
    const std::string_view line = info.substr(0, info.find('\n'));
    info.remove_prefix(std::min(line.size() + 1, info.size()));
    const std::string_view field = line.substr(0, line.find(':'));
    const std::string_view counts = line.substr(field.size());
    const uint64_t keys = labelled_count(counts, "keys=");
    if (field == resp::kOtherTablesField) unlisted_keys_ = keys;
    if (field.starts_with(resp::kTableMemoryPrefix)) {
      add_memory(percent_decoded(field.substr(resp::kTableMemoryPrefix.size())), counts);
    }
    for (const std::string_view prefix : {std::string_view("db"), resp::kNamedTablePrefix}) {
      if (!field.starts_with(prefix)) continue;
      tables_.push_back(
          {percent_decoded(field.substr(prefix.size())), keys, labelled_count(counts, "expires=")});
    }
  }
  std::ranges::stable_sort(tables_, std::greater<>(),
                           [](const Table& table) { return std::pair(table.bytes, table.keys); });
}

// The keyspace comes first, and may have left out a large table that has few keys.
void TableSizes::add_memory(const std::string& name, std::string_view counts) {
  auto table = std::ranges::find(tables_, name, &Table::name);
  if (table == tables_.end()) {
    table = tables_.insert(
        table, {name, labelled_count(counts, "entries="), labelled_count(counts, "expires=")});
    unlisted_keys_ -= std::min(unlisted_keys_, table->keys);
  }
  table->bytes = labelled_count(counts, "bytes=");
}

uint64_t TableSizes::keys() const {
  uint64_t sum = unlisted_keys_;
  for (const Table& table : tables_) sum += table.keys;
  return sum;
}

std::string TableSizes::line() const {
  if (tables_.empty()) return "none";
  std::string line;
  uint64_t other_keys = unlisted_keys_;
  for (size_t i = 0; i < tables_.size(); ++i) {
    if (i >= kTablesInLine) {
      other_keys += tables_[i].keys;
      continue;
    }
    line += (i == 0 ? "" : ", ") + tables_[i].name + " (" + key_count_text(tables_[i].keys) +
            (tables_[i].bytes > 0 ? ", " + format_size(tables_[i].bytes) : "") + ")";
  }
  if (other_keys == 0) return line;
  return line + ", and " + key_count_text(other_keys) + " in other tables (RAM.TABLES)";
}

void TableSizes::write(JsonWriter& json) const {
  const auto tables = [&] {
    for (const Table& table : tables_) {
      const auto fields = [&] {
        json.key("name").value(table.name);
        json.key("keys").value(table.keys).key("expires").value(table.expires);
        if (table.bytes > 0) json.key("bytes").value(table.bytes);
      };
      json.object(fields, JsonWriter::Layout::kSpaced);
    }
  };
  json.array(tables, JsonWriter::Layout::kLines);
}

}  // namespace ram::cli
