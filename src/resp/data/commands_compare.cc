// DELEX DELIFEQ DIGEST: deleting a key only if it has an expected value.
#include <optional>

#include "resp/data/common_replies.h"
#include "resp/data/value_condition_args.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace compare_family {

void erase_if(WriteCall& call, const std::optional<ValueCondition>& condition) {
  if (condition) condition->add_to(call);
  call.batch.erase(call.table, call.words[1]);
  call.answer = answer_count;
}

void delex(WriteCall& call, Reply& error) {
  if (call.words.size() == 2) return erase_if(call, std::nullopt);
  if (call.words.size() != 4) return error.error(wrong_arity(*find_command(call.words)));
  std::optional<ValueCondition> condition = ValueCondition::named(call.words[2]);
  if (!condition) return error.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  condition->operand = call.words[3];
  if (condition->check(error)) erase_if(call, condition);
}

AccessNeeds needs_of_delex(Words words) {
  return {.key_use = words.size() == 2 ? use::kRemove : KeyUse{use::kRW | use::kDelete}};
}

void delifeq(WriteCall& call, Reply&) {
  erase_if(call, ValueCondition{.operand = call.words[2]});
}

void digest(ReadCall& call, Reply& reply) {
  const std::optional<Found> found = call.get(call.words[1]);
  found ? reply.bulk(value::value_digest(found->value)) : reply.null();
}

constexpr std::string_view kCost = "O(n), n: the length of the value";
constexpr std::string_view kDeleted = "integer: 1 if the key was deleted, else 0";

const Command kRows[] = {
    row("delex", "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]", -2, kWrite | kFast,
        one_key(use::kRW | use::kDelete | use::kVariable), kCost,
        "Deletes a key, if its value or its DIGEST is equal (EQ) or not equal (NE) to the given "
        "one. With a condition, a key that is not a string fails with `WRONGTYPE`.",
        kDeleted, delex, "0.3.0")
        .inspected_by(needs_of_delex),
    row("delifeq", "key value", 3, kWrite | kFast, one_key(use::kRemove), kCost,
        "Deletes a key if it has the given value. It is Valkey's name for DELEX with IFEQ.",
        kDeleted, delifeq, "0.3.0"),
    row("digest", "key", 2, kReadonly | kFast, one_key(use::kRead), kCost,
        "The XXH3 hash of a value, for the options IFDEQ and IFDNE of SET and DELEX.",
        "bulk: 16 hexadecimal digits; null if the key is absent", digest, "0.3.0")
        .capturing(Capture::kSmallValue),
};

}  // namespace compare_family
}  // namespace

std::span<const Command> compare_commands() {
  return compare_family::kRows;
}

}  // namespace ram::resp
