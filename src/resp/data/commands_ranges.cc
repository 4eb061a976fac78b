// GETRANGE SUBSTR SETRANGE: parts of a value.
#include <algorithm>
#include <optional>
#include <string>

#include "resp/data/edits.h"
#include "resp/data/ranges.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace ranges_family {

void getrange(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const Range wanted{.first = args.integer(), .last = args.integer()};
  if (!args.finish()) return;
  const std::optional<Found> found = call.get(call.words[1]);
  const std::string_view value = found ? found->value : std::string_view();
  const Range range = wanted.in_order_within(static_cast<int64_t>(value.size()));
  reply.bulk(range.is_empty() ? std::string_view()
                              : value.substr(static_cast<size_t>(range.first),
                                             static_cast<size_t>(range.last - range.first + 1)));
}

void setrange(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply);
  const std::string_view key = args.next();
  const int64_t offset = args.integer_in(0, INT64_MAX, "ERR offset is out of range");
  const std::string_view part = args.next();
  if (!args.finish()) return;
  const std::string_view before = value_of(call, key);
  if (part.empty()) return reply.integer(uint64_t{before.size()});
  const uint64_t end = static_cast<uint64_t>(offset) + part.size();
  if (!fits(end, reply)) return;
  std::string value(before);
  value.resize(std::max<size_t>(value.size(), end));
  std::ranges::copy(part, value.begin() + offset);
  set_value(call, key, value, "$ setrange");
  reply.integer(uint64_t{value.size()});
}

const Command kRows[] = {
    row("getrange", "key start end", 4, kReadonly, one_key(use::kRead),
        "O(n), n: the length of the reply",
        "The bytes of a value from `start` to `end`, inclusive. Offsets start at 0. Negative "
        "offsets count from the end, where -1 is the last byte.",
        "bulk; empty if the range is empty or the key is absent", getrange, "0.2.0")
        .capturing(Capture::kSmallValue),
    row("setrange", "key offset value", 4, kWrite | kDenyOom, one_key(use::kChange),
        "O(n), n: the new length",
        "Overwrites part of a value, starting at `offset`. A shorter value is padded with zero "
        "bytes.",
        "integer: the new length", setrange, "0.2.0"),
    row("substr", "key start end", 4, kReadonly, one_key(use::kRead),
        "O(n), n: the length of the reply", "The same as GETRANGE.",
        "bulk; empty if the range is empty or the key is absent", getrange, "0.2.0")
        .capturing(Capture::kSmallValue),
};

}  // namespace ranges_family
}  // namespace

std::span<const Command> range_commands() {
  return ranges_family::kRows;
}

}  // namespace ram::resp
