// RENAME RENAMENX COPY MOVE: a value, and the time it has left, goes to another key.
#include <optional>
#include <string>

#include "base/ascii.h"
#include "resp/data/edits.h"
#include "resp/protocol/words.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace rename_family {

constexpr std::string_view kSameKey = "ERR source and destination objects are the same";

bool exists(const AttemptCall& call, std::string_view table, std::string_view key) {
  return call.attempt.get(table, key).has_value();
}

struct Held {
  std::string value;
  std::optional<Ending> end;
};

Held held_by(const AttemptCall& call, std::string_view key) {
  return {std::string(value_of(call, key)), call.attempt.ending(call.table, key)};
}

Held take(AttemptCall& call, std::string_view key, std::string_view event) {
  Held held = held_by(call, key);
  call_it(call, event);
  call.attempt.erase(call.table, key);
  return held;
}

void put(AttemptCall& call, std::string_view table, std::string_view key, const Held& held,
         std::string_view event) {
  call_it(call, event);
  held.end ? call.attempt.put(table, key, held.value, *held.end)
           : call.attempt.put(table, key, held.value);
}

// ---- RENAME, RENAMENX ----

// Whether it was there, and so has its new name, unless that was taken; else the error is written.
bool rename_to_free(AttemptCall& call, bool only_if_free, Reply& reply) {
  const std::string_view from = call.words[1];
  const std::string_view to = call.words[2];
  if (!exists(call, call.table, from)) {
    reply.error("ERR no such key");
    return false;
  }
  if (only_if_free && exists(call, call.table, to)) {
    reply.integer(int64_t{0});
    return false;
  }
  if (from == to) return true;
  put(call, call.table, to, take(call, from, "g rename_from"), "g rename_to");
  return true;
}

void rename(AttemptCall& call, Reply& reply) {
  if (rename_to_free(call, /*only_if_free=*/false, reply)) reply.ok();
}

void renamenx(AttemptCall& call, Reply& reply) {
  if (rename_to_free(call, /*only_if_free=*/true, reply)) reply.integer(int64_t{1});
}

// ---- COPY, MOVE ----

void copy(AttemptCall& call, Reply& reply) {
  const Words options = call.words.subspan(3);
  std::string_view table = call.table;
  bool replaces = false;
  for (size_t i = 0; i < options.size(); ++i) {
    if (is_word(options[i], "REPLACE")) {
      replaces = true;
    } else if (is_word(options[i], "DB") && i + 1 < options.size()) {
      table = options[++i];
      if (!is_clients_table(table)) return reply.error(kNoTable);
    } else {
      return reply.error(kSyntaxError);
    }
  }
  const std::string_view from = call.words[1];
  const std::string_view to = call.words[2];
  if (from == to && table == call.table) return reply.error(kSameKey);
  const bool copies = exists(call, call.table, from) && (replaces || !exists(call, table, to));
  if (copies) put(call, table, to, held_by(call, from), "g copy_to");
  reply.integer(int64_t{copies});
}

void move(AttemptCall& call, Reply& reply) {
  const std::string_view key = call.words[1];
  const std::string_view table = call.words[2];
  if (!is_clients_table(table)) return reply.error(kNoTable);
  if (table == call.table) return reply.error(kSameKey);
  const bool moves = exists(call, call.table, key) && !exists(call, table, key);
  if (moves) put(call, table, key, take(call, key, "g move_from"), "g move_to");
  reply.integer(int64_t{moves});
}

constexpr KeyWords kTwoKeys{1, 2, 1};
constexpr std::string_view kCost = "O(n), n: the length of the value";

const Command kRows[] = {
    row("copy", "source destination [DB table] [REPLACE]", -3, kWrite | kDenyOom, kTwoKeys, kCost,
        "Copies a value, and the time it has left, to another key, of another table with DB; only "
        "with REPLACE over one that exists.",
        "integer: 1 if it did, else 0", copy, "0.2.0"),
    row("move", "key table", 3, kWrite | kFast, kOneKey, kCost,
        "Moves a key to another table, if it has none of that name.",
        "integer: 1 if it did, else 0", move, "0.2.0"),
    row("rename", "key newkey", 3, kWrite, kTwoKeys, kCost,
        "Gives a key another name; one that has that name is replaced.",
        "OK; an error if there is no such key", rename, "0.2.0"),
    row("renamenx", "key newkey", 3, kWrite | kFast, kTwoKeys, kCost,
        "Gives a key another name, if none has that.",
        "integer: 1 if it did, else 0; an error if there is no such key", renamenx, "0.2.0"),
};

}  // namespace rename_family
}  // namespace

std::span<const Command> rename_commands() {
  return rename_family::kRows;
}

}  // namespace ram::resp
