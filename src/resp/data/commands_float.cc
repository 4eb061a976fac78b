// INCRBYFLOAT.
#include <cmath>
#include <optional>
#include <string>

#include "resp/data/edits.h"
#include "resp/data/floats.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace float_family {

void incrbyfloat(UpdateCall& call, Reply& reply) {
  const std::string_view key = call.words[1];
  const std::optional<Found> before = call.attempt.get(call.table, key);
  const std::optional<long double> number =
      before ? parse_float(before->value) : std::optional<long double>(0);
  const std::optional<long double> increment = parse_float(call.words[2]);
  if (!number || !increment) return reply.error(kNotAFloat);
  const long double sum = *number + *increment;
  if (!std::isfinite(sum)) return reply.error(kSumIsNotFinite);
  const std::string value = float_text(sum);
  set_value(call, key, value, "$ incrbyfloat");
  reply.bulk(value);
}

const Command kRows[] = {
    row("incrbyfloat", "key increment", 3, kWrite | kDenyOom | kFast, one_key(use::kModify), "O(1)",
        "Adds to a floating-point number. An absent key counts as 0.", "bulk: the new value",
        incrbyfloat, "0.2.0"),
};

}  // namespace float_family
}  // namespace

std::span<const Command> float_commands() {
  return float_family::kRows;
}

}  // namespace ram::resp
