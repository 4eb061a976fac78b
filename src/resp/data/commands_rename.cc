// RENAME RENAMENX COPY MOVE: move or copy a value, with its TTL, to another key.
#include <optional>
#include <string>

#include "api/detail.h"
#include "base/ascii.h"
#include "base/limits.h"
#include "resp/data/collections.h"
#include "resp/data/edits.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "value/keys/generic.h"

namespace ram::resp {
namespace {
namespace rename_family {

constexpr std::string_view kSameKey = "ERR source and destination objects are the same";

bool exists(const UpdateCall& call, std::string_view table, std::string_view key) {
  return call.attempt.find(table, key).exists();
}

// A key in any table, and its keyspace event.
struct Target {
  std::string_view table;
  std::string_view key;
  std::string_view event;
};

// Requires: `from` holds a string.
void copy_string(UpdateCall& call, std::string_view from, const Target& to) {
  const std::string value(call.attempt.get(call.table, from).value_or(Found()).value);
  const std::optional<Ending> end = call.attempt.ending(call.table, from);
  call_it(call, to.event);
  end ? call.attempt.put(to.table, to.key, value, *end) : call.attempt.put(to.table, to.key, value);
}

// Only one batch of expired fields is removed before a write. An attempt waits until all are
// removed.
bool may_have_many_due_fields(const View& found) {
  return found.kind() == Kind::kHash && found.size() > kExpiredPerRecordMax &&
         value::earliest_field_deadline(found).has_value();
}

// Later commands of the pipeline or block cannot see what the new key will hold. Returns false if
// the call needs an attempt.
bool prepare_move(WriteCall& call, std::string_view table, std::string_view to, bool if_absent) {
  if (call.node == nullptr) return true;
  const Moment now = call.node->moment();
  const View source = now.peek(call.table, call.words[1]);
  if (source.kind() == Kind::kList) call.note_list_growth(source.size());
  call.needs_attempt = may_have_many_due_fields(source) ||
                       (if_absent && may_have_many_due_fields(now.peek(table, to)));
  return !call.needs_attempt;
}

void add(WriteCall& call, value::OperationKind kind, std::string_view table, std::string_view key) {
  Detail::add(call.batch, {.kind = kind, .table = table, .key = key});
}

// Returns false if the handler must not reply. Requires: the key `from` exists.
bool copy_value(UpdateCall& call, std::string_view from, const Target& to, Reply& error) {
  const View source = call.attempt.find(call.table, from);
  if (source.kind() == Kind::kString) {
    copy_string(call, from, to);
    return true;
  }
  if (call.moves_to_worker(source.size() + source.bytes() / 1024)) return false;
  Replacement copy(call, to.table, to.key, source.kind());
  if (source.kind() == Kind::kHash && value::earliest_field_deadline(source)) {
    note_field_ttls_read(call.attempt, call.table, from);
    value::for_each_field(source, 0, [&](const auto& field) { return copy.add_with_ttl(field); });
  } else {
    source.for_each([&copy](const Element& element) { return copy.add(element); });
  }
  return copy.store(to.event, error, call.attempt.ending(call.table, from));
}

// ---- RENAME, RENAMENX ----

constexpr std::string_view kAbsentSource = "ERR no such key";

void answer_moved(const BatchResult& result, Reply& reply) {
  reply.integer(int64_t{result.outcome == Outcome::kApplied});
}

template <bool kIfAbsent>
void answer_renamed(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kNoKey) return reply.error(kAbsentSource);
  kIfAbsent ? answer_moved(result, reply) : reply.ok();
}

template <bool kIfAbsent>
void answer_same_name(const BatchResult& result, Reply& reply) {
  if (result.outcome != Outcome::kApplied) return reply.error(kAbsentSource);
  kIfAbsent ? reply.integer(int64_t{0}) : reply.ok();
}

template <bool kIfAbsent>
void rename(WriteCall& call, Reply&) {
  const std::string_view from = call.words[1];
  const std::string_view to = call.words[2];
  if (!prepare_move(call, call.table, to, kIfAbsent)) return;
  call.answer = from == to ? answer_same_name<kIfAbsent> : answer_renamed<kIfAbsent>;
  if (from == to) return add(call, value::OperationKind::kIfPresent, call.table, from);
  // The condition comes second, because an absent source is an error in any case.
  add(call, value::kLift, call.table, from);
  if (kIfAbsent) add(call, value::OperationKind::kIfAbsent, call.table, to);
  add(call, value::kPlace, call.table, to);
}

// ---- COPY, MOVE ----

void copy(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply, 3);
  std::string_view table = call.table;
  bool replaces = false;
  while (args.more()) {
    if (args.flag("REPLACE")) {
      replaces = true;
    } else if (args.option("DB")) {
      table = args.next();
      args.require(is_clients_table(table), kNoTable);
    } else {
      args.fail();
    }
  }
  if (!args.finish()) return;
  const std::string_view from = call.words[1];
  const std::string_view to = call.words[2];
  if (from == to && table == call.table) return reply.error(kSameKey);
  const bool copies = exists(call, call.table, from) && (replaces || !exists(call, table, to));
  if (copies && !copy_value(call, from, {table, to, "g copy_to"}, reply)) return;
  reply.integer(int64_t{copies});
}

// Returns false if it wrote an error.
bool check_tables(std::string_view from, std::string_view to, Reply& error) {
  if (is_clients_table(to) && to != from) return true;
  error.error(to == from ? kSameKey : kNoTable);
  return false;
}

void move(WriteCall& call, Reply& error) {
  const std::string_view key = call.words[1];
  const std::string_view table = call.words[2];
  if (!check_tables(call.table, table, error) ||
      !prepare_move(call, table, key, /*if_absent=*/true))
    return;
  call_it(call, "g move_from");
  add(call, value::kLift, call.table, key);
  add(call, value::OperationKind::kIfAbsent, table, key);
  call_it(call, "g move_to");
  add(call, value::kPlace, table, key);
  call.answer = answer_moved;
}

// The last DB option counts.
AccessNeeds needs_of_copy(Words words) {
  AccessNeeds needs;
  for (size_t i = 3; i + 1 < words.size(); ++i) {
    if (is_word(words[i], "DB")) needs.destination_table = words[++i];
  }
  return needs;
}

AccessNeeds needs_of_move(Words words) {
  return {.destination_table = words[2]};
}

constexpr std::string_view kCost = "O(1) for a collection; O(n) for a string of length n";

const Command kRows[] = {
    row("copy", "source destination [DB table] [REPLACE]", -3, kWrite | kDenyOom,
        {key_at(1, use::kRead), key_at(2, use::kOverwrite)}, "O(n), n: the size of the value",
        "Copies a value and its TTL to another key. DB names the destination table. An existing "
        "key is overwritten only with REPLACE. A collection may have up to 256 MiB.",
        "integer: 1 if the key was copied, otherwise 0", copy, "0.2.0")
        .inspected_by(needs_of_copy),
    row("move", "key table", 3, kWrite | kFast, one_key(use::kModify), kCost,
        "Moves a key to another table, unless the key exists there.",
        "integer: 1 if the key was moved, otherwise 0", move, "0.2.0")
        .inspected_by(needs_of_move),
    row("rename", "key newkey", 3, kWrite, {key_at(1, use::kTake), key_at(2, use::kOverwrite)},
        kCost, "Renames a key. An existing `newkey` is overwritten.",
        "OK; an error if the key is absent", rename<false>, "0.2.0"),
    row("renamenx", "key newkey", 3, kWrite | kFast,
        {key_at(1, use::kTake), key_at(2, use::kCreate)}, kCost,
        "Renames a key, unless `newkey` exists.",
        "integer: 1 if the key was renamed, otherwise 0; an error if the key is absent",
        rename<true>, "0.2.0"),
};

}  // namespace rename_family
}  // namespace

std::span<const Command> rename_commands() {
  return rename_family::kRows;
}

}  // namespace ram::resp
