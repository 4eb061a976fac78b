// DEL UNLINK EXISTS TOUCH TYPE KEYS SCAN RANDOMKEY DBSIZE FLUSHDB FLUSHALL.
#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <random>

#include "api/server_port.h"
#include "base/ascii.h"
#include "base/glob.h"
#include "base/random.h"
#include "ram/attempt.h"
#include "resp/data/common_replies.h"
#include "resp/data/flushes.h"
#include "resp/data/key_type.h"
#include "resp/data/row_source.h"
#include "resp/data/scan_args.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"

namespace ram::resp {
namespace {
namespace keys_family {

// ---- writes ----

void del(WriteCall& call, Reply&) {
  for (const std::string_view key : call.words.subspan(1)) call.batch.erase(call.table, key);
  call.answer = answer_count;
}

template <bool all_tables>
void flush(WriteCall& call, Reply& error) {
  Args args(call.words, error);
  // Both modes take the same time.
  if (!args.flag("ASYNC")) args.flag("SYNC");
  if (!args.finish()) return;
  all_tables ? call.batch.clear_all() : call.batch.clear(call.table);
  name_flusher(call, all_tables ? "FLUSHALL" : "FLUSHDB");
  call.answer = answer_ok;
}

// ---- reads ----

void exists(ReadCall& call, Reply& reply) {
  const auto is_there = [&call](Reply&, std::string_view key) {
    const bool found = call.contains(key);
    call.count_lookup(found);
    return found;
  };
  stream(call, reply, each_of(call.words.subspan(1)), is_there, count_alone);
}

// As in Redis, it overrides CLIENT NO-TOUCH.
void touch(ReadCall& call, Reply& reply) {
  const auto is_there = [&call](Reply&, std::string_view key) {
    const bool found = call.contains(key);
    call.count_lookup(found);
    if (found && call.context.node != nullptr) call.context.node->moment().touch(call.table, key);
    return found;
  };
  stream(call, reply, each_of(call.words.subspan(1)), is_there, count_alone);
}

void type(ReadCall& call, Reply& reply) {
  reply.simple(type_name(call.peek(call.words[1])));
}

// The range of the keys that can match `pattern`. Nothing: all keys have to be examined.
std::optional<KeyRange> range_of_pattern(const ReadCall& call, std::string_view pattern) {
  const std::string_view prefix = pattern.substr(0, pattern.find_first_of("*?[\\"));
  if (prefix.empty() || !call.moment->is_ordered(call.table)) return std::nullopt;
  return KeyRange().with_prefix(prefix);
}

void keys(ReadCall& call, Reply& reply) {
  const auto if_matching = [pattern = call.words[1]](Reply& out, std::string_view key) {
    if (!glob_match(pattern, key)) return false;
    out.bulk(key);
    return true;
  };
  const std::optional<KeyRange> range = range_of_pattern(call, call.words[1]);
  if (!range) {
    return stream(call, reply, each_key_in_table(call), if_matching, array_of_count, "use SCAN");
  }
  stream(
      call, reply, each_row(call, *range, {.keys_only = true}),
      [&](Reply& out, const RangeRow& row) { return if_matching(out, row.key); }, array_of_count,
      "use RAM.RANGE with LIMIT");
}

// A snapshot has no count of its own. If the table has changed since, the keys are counted.
void dbsize(ReadCall& call, Reply& reply) {
  if (call.attempt != nullptr && call.progress->position == 0) {
    const std::optional<uint64_t> size = call.attempt->known_size(call.table);
    if (size) return reply.integer(*size);
  }
  stream(
      call, reply, each_key_in_table(call), [](Reply&, std::string_view) { return true; },
      count_alone);
}

void dbsize_from_node(ControlCall& call, Reply& reply) {
  if (call.node().may_read_table(call.table, call.barrier_options())) {
    const std::optional<uint64_t> known = known_table_size(call.node().moment(), call.table);
    if (known) return reply.integer(*known);
  }
  call.node()
      .table(call.table)
      .size(call.barrier_options(),
            answer_with(call.later(), [](uint64_t size, Reply& out) { out.integer(size); }));
}

void scan(ReadCall& call, Reply& reply) {
  const std::optional<uint64_t> cursor = parse_cursor(call.words[1]);
  if (!cursor) return reply.error(kInvalidCursor);
  Args args(call.words, reply, 2);
  ScanArgs options;
  std::optional<std::string_view> type;
  while (args.more()) {
    if (args.option("TYPE")) {
      type = args.next();
    } else {
      options.take(args);
    }
  }
  if (!args.finish()) return;
  std::string encoded;
  Reply found(encoded, reply.version());
  size_t count = 0;
  const auto add = [&](std::string_view key, const View& view) {
    if (type && !is_word(*type, type_name(view))) return;
    if (options.match && !glob_match(*options.match, key)) return;
    found.bulk(key);
    ++count;
  };
  // A cursor cannot name a key, so a range helps only if one call returns all of it.
  constexpr uint64_t kRowsInOneCallMax = 1'000;
  const std::optional<KeyRange> range =
      *cursor == 0 ? range_of_pattern(call, options.match.value_or("")) : std::nullopt;
  uint64_t next = 0;
  if (range && *call.moment->count(call.table, *range) <= kRowsInOneCallMax) {
    for (const RangeRow& row : call.moment->range(call.table, *range, {.keys_only = !type})) {
      add(row.key, row.value);
    }
  } else {
    const size_t most = std::min(options.count, call.context.keys_per_turn);
    next = call.moment->scan_all(call.table, *cursor, most, add);
  }
  reply.array(2);
  reply.bulk(std::to_string(next));
  reply.array(count);
  reply.raw(encoded);
}

// Picks one of the few keys that follow a random cursor, and wraps around at the table's end.
void scan_for_random_key(ReadCall& call, Random& random, Reply& reply) {
  constexpr uint64_t kEnough = 5;
  std::array<std::string_view, kEnough> first;
  std::string_view chosen;
  uint64_t seen = 0;
  uint64_t seen_before_wrap = 0;
  const auto see = [&](std::string_view key, const View&) {
    if (std::count(first.data(), first.data() + seen_before_wrap, key) > 0) return;
    if (seen < kEnough) first[seen] = key;
    if (random.below(++seen) == 0) chosen = key;
  };
  for (uint64_t cursor : {random.next(), uint64_t{0}}) {
    do {
      cursor = call.moment->scan_all(call.table, cursor, kEnough - seen, std::ref(see));
    } while (cursor != 0 && seen < kEnough);
    if (seen >= kEnough) break;
    seen_before_wrap = seen;
  }
  seen == 0 ? reply.null() : reply.bulk(chosen);
}

void randomkey(ReadCall& call, Reply& reply) {
  thread_local Random random(std::random_device{}());  // tidy: chance: any key will do
  const std::optional<std::string_view> key = sample_key(*call.moment, call.table, random.next());
  key ? reply.bulk(*key) : scan_for_random_key(call, random, reply);
}

const Command kRows[] = {
    row("dbsize", "", 1, kReadonly | kFast | kAsksOthers | kSolo, {}, "O(1)",
        "The number of keys in the table.", "integer", dbsize)
        .with_shortcut(dbsize_from_node),
    row("del", "key [key ...]", -2, kWrite, all_keys(use::kRemove), "O(n), n: keys",
        "Deletes keys atomically.", "integer: how many keys existed", del),
    row("exists", "key [key ...]", -2, kReadonly | kFast, all_keys(use::kMetadata), "O(n), n: keys",
        "Counts the keys that exist, in one snapshot. A key that is named twice counts twice.",
        "integer", exists)
        .capturing(Capture::kTtl),
    row("flushall", "[ASYNC|SYNC]", -1, kWrite | kSolo | kAllTables, {}, "O(1)",
        "Deletes all keys of all tables.", "OK", flush<true>)
        .also_in("dangerous"),
    row("flushdb", "[ASYNC|SYNC]", -1, kWrite | kSolo, {}, "O(1)", "Deletes all keys of the table.",
        "OK", flush<false>)
        .also_in("dangerous"),
    row("keys", "pattern", 2, kReadonly | kSolo, {}, "O(n), n: keys of the table",
        "All keys that match a pattern, from one snapshot. Use SCAN for large tables. In an "
        "ordered "
        "table, a pattern that begins with plain characters costs only the keys with that prefix.",
        "array of bulks", keys)
        .also_in("dangerous"),
    row("randomkey", "", 1, kReadonly | kSolo, {}, "O(1)", "A random key of the table.",
        "bulk; null if the table is empty", randomkey, "0.2.0"),
    row("scan", "cursor [MATCH pattern] [COUNT count] [TYPE type]", -2, kReadonly | kSolo, {},
        "O(count)",
        "Returns some keys of the table and the next cursor. Start with cursor 0, and stop when "
        "the cursor is 0 again. A key that exists during the whole scan is returned at least once. "
        "COUNT is a hint, and is capped at a few thousand. In an ordered table, the first call "
        "returns all matches if the pattern begins with a prefix that at most 1,000 keys have.",
        "array: the cursor as a bulk, an array of bulks", scan),
    row("touch", "key [key ...]", -2, kReadonly | kFast, all_keys(use::kMetadata), "O(n), n: keys",
        "Counts as a read of the keys for LRU and LFU eviction, and returns how many exist.",
        "integer", touch, "0.2.0")
        .capturing(Capture::kTtl),
    row("type", "key", 2, kReadonly | kFast, one_key(use::kMetadata), "O(1)",
        "The type of a key's value.",
        "`string`, `hash`, `list`, `set`, `zset` or `stream`; `none` if the key is absent", type)
        .capturing(Capture::kKind),
    row("unlink", "key [key ...]", -2, kWrite | kFast, all_keys(use::kRemove), "O(n), n: keys",
        "The same as DEL.", "integer: how many keys existed", del),
};

}  // namespace keys_family
}  // namespace

std::span<const Command> key_commands() {
  return keys_family::kRows;
}

}  // namespace ram::resp
