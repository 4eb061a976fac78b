#include "resp/exec/script_store.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/codec.h"
#include "base/table_name.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {
namespace {
namespace script_store {

using value::kScriptCacheTable;
using value::kScriptsFlushedKey;
using value::kScriptsTable;
using value::kScriptsUsageKey;

constexpr size_t kShaDigits = 40;

// The order of the cached scripts: their SHA-1 by a decimal serial number, and a usage row.
constexpr auto kQueueTableBytes = system_table_name("script queue");
constexpr std::string_view kQueueTable{kQueueTableBytes.data(), kQueueTableBytes.size()};

// The value of a usage row.
struct Usage {
  uint64_t count = 0;
  uint64_t bytes = 0;
  uint64_t oldest = 0;  // the serial number of the oldest cached script

  static Usage read(std::string_view encoded) {
    Reader reader(encoded);
    return {.count = reader.varint(), .bytes = reader.varint(), .oldest = reader.varint()};
  }
  void write(Attempt& attempt, std::string_view table) const {
    std::string encoded;
    Writer writer(encoded);
    for (const uint64_t number : {count, bytes, oldest}) writer.varint(number);
    attempt.put(table, kScriptsUsageKey, encoded);
  }
};

// Whether a row of the cache is older than the last SCRIPT FLUSH. Revision 0 is this attempt's.
bool is_flushed(const Moment& moment, const Found& row) {
  const std::optional<Found> flushed = moment.get(kScriptsTable, kScriptsFlushedKey);
  return flushed && row.revision != 0 && row.revision < flushed->revision;
}

Usage count_loaded(const Moment& moment) {
  constexpr size_t kAtOnce = 1'024;
  Usage usage;
  const auto count = [&usage](std::string_view key, const Found& found) {
    if (key.size() != kShaDigits) return;
    ++usage.count;
    usage.bytes += found.value.size();
  };
  uint64_t cursor = 0;
  do {
    cursor = moment.scan(kScriptsTable, cursor, kAtOnce, count);
  } while (cursor != 0);
  return usage;
}

Usage usage_of_loaded(Attempt& attempt) {
  const std::optional<Found> row = attempt.get(kScriptsTable, kScriptsUsageKey);
  if (!row) return count_loaded(attempt);
  const Usage usage = Usage::read(row->value);
  if (row->revision == 0) return usage;
  const uint64_t other_rows = attempt.get(kScriptsTable, kScriptsFlushedKey) ? 2 : 1;
  // Without a size the table has changed, and the attempt will conflict.
  const std::optional<uint64_t> rows = attempt.known_size(kScriptsTable);
  return !rows || *rows == usage.count + other_rows ? usage : count_loaded(attempt);
}

void clear_cache(Attempt& attempt) {
  (void)attempt.apply(Batch().clear(kScriptCacheTable).clear(kQueueTable));
}

Usage usage_of_cache(Attempt& attempt) {
  const std::optional<Found> row = attempt.get(kQueueTable, kScriptsUsageKey);
  if (!row) return {};
  if (!is_flushed(attempt, *row)) return Usage::read(row->value);
  clear_cache(attempt);
  return {};
}

void evict_oldest(Attempt& attempt, Usage& usage) {
  const std::string serial = std::to_string(usage.oldest++);
  const std::string sha(attempt.get(kQueueTable, serial).value_or(Found()).value);
  usage.bytes -= attempt.get(kScriptCacheTable, sha).value_or(Found()).value.size();
  --usage.count;
  attempt.erase(kScriptCacheTable, sha);
  attempt.erase(kQueueTable, serial);
}

}  // namespace script_store
}  // namespace

std::optional<std::string_view> stored_script(const Moment& moment, std::string_view sha) {
  if (sha.size() != script_store::kShaDigits) return std::nullopt;
  if (const std::optional<Found> loaded = moment.get(value::kScriptsTable, sha)) {
    return loaded->value;
  }
  const std::optional<Found> cached = moment.get(value::kScriptCacheTable, sha);
  if (!cached || script_store::is_flushed(moment, *cached)) return std::nullopt;
  return cached->value;
}

bool load_script(Attempt& attempt, std::string_view sha, std::string_view source) {
  if (attempt.get(value::kScriptsTable, sha)) return true;
  script_store::Usage usage = script_store::usage_of_loaded(attempt);
  ++usage.count;
  usage.bytes += source.size();
  if (usage.count > kScriptsMax || usage.bytes > kScriptsBytesMax) return false;
  attempt.put(value::kScriptsTable, sha, source);
  usage.write(attempt, value::kScriptsTable);
  return true;
}

bool cache_script(Attempt& attempt, std::string_view sha, std::string_view source,
                  size_t memory_limit) {
  const size_t bytes_max = memory_limit == 0 ? kCachedScriptsBytesMax
                                             : std::min(kCachedScriptsBytesMax, memory_limit / 16);
  if (source.size() > bytes_max) return false;
  script_store::Usage usage = script_store::usage_of_cache(attempt);
  while (usage.count >= kCachedScriptsMax ||
         (usage.count > 0 && usage.bytes + source.size() > bytes_max)) {
    script_store::evict_oldest(attempt, usage);
  }
  attempt.put(value::kScriptCacheTable, sha, source);
  attempt.put(script_store::kQueueTable, std::to_string(usage.oldest + usage.count), sha);
  ++usage.count;
  usage.bytes += source.size();
  usage.write(attempt, script_store::kQueueTable);
  return true;
}

void flush_scripts(Attempt& attempt) {
  (void)attempt.apply(Batch().clear(value::kScriptsTable));
  script_store::clear_cache(attempt);
  attempt.put(value::kScriptsTable, value::kScriptsFlushedKey, "");
}

}  // namespace ram::resp
