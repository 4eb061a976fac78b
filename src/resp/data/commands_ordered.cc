// RAM.CREATE RAM.DROP RAM.RANGE RAM.COUNT RAM.DELRANGE: ordered tables.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "api/detail.h"
#include "base/ascii.h"
#include "ram/attempt.h"
#include "resp/data/common_replies.h"
#include "resp/data/edits.h"
#include "resp/data/flushes.h"
#include "resp/data/row_source.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/tables/ordered_tables.h"

namespace ram::resp {
namespace {
namespace ordered_family {

constexpr std::string_view kNotOrdered =
    "ERR the selected table is not ordered; declare it with RAM.CREATE table ORDERED before its "
    "first write";

// ---- declarations ----

void answer_created(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kApplied) return reply.ok();
  reply.error(
      "ERR the table has keys and is not ordered; declare it before its first write, or copy its "
      "keys into a new ordered table");
}

void create(WriteCall& call, Reply& error) {
  if (!is_clients_table(call.words[1])) return error.error(kNoTable);
  if (!is_word(call.words[2], "ORDERED")) return error.error(kSyntaxError);
  Detail::add(call.batch, {.kind = value::kCreateOrdered, .table = call.words[1]});
  call.answer = answer_created;
}

void drop(WriteCall& call, Reply& error) {
  if (!is_clients_table(call.words[1])) return error.error(kNoTable);
  Detail::add(call.batch, {.kind = value::kDropTable, .table = call.words[1]});
  name_flusher(call, "RAM.DROP");
  call.answer = answer_ok;
}

// ---- arguments ----

// Takes `min` and `max`, in the syntax of ZRANGEBYLEX.
KeyRange take_bounds(Args& args) {
  KeyRange keys;
  for (const bool is_min : {true, false}) {
    const std::string_view bound = args.next();
    if (bound.starts_with('[')) {
      is_min ? keys.from(bound.substr(1)) : keys.up_to(bound.substr(1));
    } else if (bound.starts_with('(')) {
      is_min ? keys.after(bound.substr(1)) : keys.before(bound.substr(1));
    } else if (bound == (is_min ? "+" : "-")) {
      keys.before("");
    } else {
      args.require(bound == "+" || bound == "-",
                   "ERR min or max is not a valid bound: use [key, (key, - or +");
    }
  }
  return keys;
}

uint64_t take_limit(Args& args) {
  return static_cast<uint64_t>(args.integer_in(0, INT64_MAX, "ERR LIMIT must not be negative"));
}

// Each PREFIX narrows the range, so the right to the first prefix is enough. If that word is not
// really an option, the handler refuses the request.
template <KeyUse how>
AccessNeeds needs_prefix(Words words) {
  AccessNeeds needs{.key_use = how, .key_prefix = ""};
  for (size_t i = 3; i + 1 < words.size(); ++i) {
    if (!is_word(words[i], "PREFIX")) continue;
    needs.key_prefix = words[i + 1];
    break;
  }
  return needs;
}

// ---- ranges ----

// Takes the arguments of RAM.RANGE. Returns whether it has WITHREVISIONS.
bool take_range(Args& args, KeyRange& keys, RangeOptions& options) {
  keys = take_bounds(args);
  bool with_revisions = false;
  while (args.more()) {
    if (args.option("PREFIX")) {
      keys.with_prefix(args.next());
    } else if (args.option("LIMIT")) {
      options.limit = take_limit(args);
    } else if (args.flag("REV")) {
      options.direction = Direction::kBackward;
    } else if (args.flag("KEYSONLY")) {
      options.keys_only = true;
    } else {
      args.require(args.flag("WITHREVISIONS"));
      with_revisions = true;
    }
  }
  args.require(!(options.keys_only && with_revisions));
  return with_revisions;
}

// Also for RAM.COUNT, whose arguments are some of those of RAM.RANGE.
bool parse_range(Words words, KeyRange& keys, RangeOptions& options) {
  std::string ignored;
  Reply error(ignored, Version::k2);
  Args args(words, error);
  take_range(args, keys, options);
  return args.finish();
}

void range(ReadCall& call, Reply& reply) {
  Args args(call.words, reply);
  KeyRange keys;
  RangeOptions options;
  const bool with_revisions = take_range(args, keys, options);
  if (!args.finish()) return;
  if (!call.moment->is_ordered(call.table)) return reply.error(kNotOrdered);

  const auto write_row = [&](Reply& out, const RangeRow& row) {
    out.bulk(row.key);
    if (options.keys_only) return true;
    row.value.kind() == Kind::kString ? reply_with_string(row.value, out) : out.null();
    if (with_revisions) out.integer(row.value.revision());
    call.note_row(row.key, row.value.revision());
    return true;
  };
  const uint64_t fields = (options.keys_only ? 1U : 2U) + (with_revisions ? 1U : 0U);
  stream(
      call, reply, each_row(call, std::move(keys), options), write_row,
      [fields](Reply& out, uint64_t rows) { out.array(rows * fields); }, "use LIMIT");
}

void count(ReadCall& call, Reply& reply) {
  Args args(call.words, reply);
  KeyRange keys = take_bounds(args);
  while (args.option("PREFIX")) keys.with_prefix(args.next());
  if (!args.finish()) return;
  const Result<uint64_t> rows = call.moment->count(call.table, keys);
  rows.ok() ? reply.integer(*rows) : reply.error(kNotOrdered);
}

void delrange(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply);
  KeyRange keys = take_bounds(args);
  uint64_t limit = UINT64_MAX;
  while (args.more()) {
    if (args.option("PREFIX")) {
      keys.with_prefix(args.next());
    } else if (args.option("LIMIT")) {
      limit = take_limit(args);
    } else {
      args.fail();
    }
  }
  if (!args.finish()) return;
  RangeCursor rows =
      call.attempt.range(call.table, std::move(keys),
                         {.limit = std::min(limit, kErasedRowsMax + 1), .keys_only = true});
  if (!rows.status().ok()) return reply.error(kNotOrdered);
  Batch erases;
  for (const RangeRow& row : rows) {
    if (call.moves_to_worker(erases.erase(call.table, row.key).edits())) return;
  }
  const uint64_t erased = erases.edits();
  if (erased > kErasedRowsMax) {
    const std::string most = std::to_string(kErasedRowsMax);
    return reply.error("ERR the range has more than " + most +
                       " rows; nothing was deleted. Add LIMIT " + most +
                       ", and repeat the command until it returns 0");
  }
  if (apply_within_limits(call, std::move(erases), reply)) reply.integer(erased);
}

constexpr uint32_t kDeclares = kWrite | kSolo | kUnqueued | kNamesTable;

const Command kRows[] = {
    row("ram.count", "min max [PREFIX prefix]", -3, kReadonly | kSolo, {},
        "O(log n), n: keys of the table",
        "The number of keys in a range of the selected table, which must be ordered. The bounds "
        "are those of RAM.RANGE.",
        "integer", count, "0.3.0")
        .reading_range(parse_range)
        .inspected_by(needs_prefix<use::kRead>),
    row("ram.create", "table ORDERED", 3, kDeclares | kUnsharded, {}, "O(1)",
        "Makes an empty table ordered, so that its keys can be read by range. It does nothing if "
        "the table is ordered already. The table stays ordered until RAM.DROP. Not allowed in "
        "MULTI or scripts.",
        "OK", create, "0.3.0"),
    row("ram.delrange", "min max [PREFIX prefix] [LIMIT count]", -3, kWrite | kSolo, {},
        "O(m log n), m: keys deleted, n: keys of the table",
        "Deletes the keys in a range of the selected table atomically, or the first `count` of "
        "them. The table must be ordered. It fails if that would be more than 10,000 keys. The "
        "bounds are those of RAM.RANGE.",
        "integer: how many keys were deleted", delrange, "0.3.0")
        .inspected_by(needs_prefix<use::kRemove>),
    row("ram.drop", "table", 2, kDeclares, {}, "O(1)",
        "Deletes all keys of a table, which is no longer ordered afterwards. Not allowed in MULTI "
        "or scripts.",
        "OK", drop, "0.3.0")
        .also_in("dangerous"),
    row("ram.range", "min max [PREFIX prefix] [REV] [LIMIT count] [KEYSONLY | WITHREVISIONS]", -3,
        kReadonly | kSolo, {}, "O(log n + m), n: keys of the table, m: rows returned",
        "The rows in a range of the selected table, in the order of their keys and from one "
        "snapshot. The table must be ordered. A bound is `[key` (inclusive), `(key` (exclusive), "
        "`-` or `+`. The lower bound comes first, also with REV. PREFIX narrows the range.",
        "flat array: for each row its key, its value (null for a collection) unless KEYSONLY is "
        "given, and with WITHREVISIONS its revision",
        range, "0.3.0")
        .reading_range(parse_range)
        .inspected_by(needs_prefix<use::kRead>),
};

}  // namespace ordered_family
}  // namespace

std::span<const Command> ordered_table_commands() {
  return ordered_family::kRows;
}

}  // namespace ram::resp
