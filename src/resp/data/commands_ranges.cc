// GETRANGE SUBSTR SETRANGE: parts of a value.
#include <algorithm>
#include <optional>
#include <string>

#include "resp/data/edits.h"
#include "resp/data/ranges.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace ranges_family {

bool getrange(ReadCall& call, Reply& reply) {
  const std::optional<int64_t> first = parse_i64(call.words[2]);
  const std::optional<int64_t> last = parse_i64(call.words[3]);
  if (!first || !last) {
    reply.error(kNotAnInteger);
    return true;
  }
  const std::optional<Found> found = call.get(call.words[1]);
  const std::string_view value = found ? found->value : std::string_view();
  const Range range =
      Range{.first = *first, .last = *last}.in_order_within(static_cast<int64_t>(value.size()));
  reply.bulk(range.is_empty() ? std::string_view()
                              : value.substr(static_cast<size_t>(range.first),
                                             static_cast<size_t>(range.last - range.first + 1)));
  return true;
}

void setrange(AttemptCall& call, Reply& reply) {
  const std::string_view key = call.words[1];
  const std::string_view part = call.words[3];
  const std::optional<int64_t> offset = parse_i64(call.words[2]);
  if (!offset) return reply.error(kNotAnInteger);
  if (*offset < 0) return reply.error("ERR offset is out of range");
  const std::string_view before = value_of(call, key);
  if (part.empty()) return reply.integer(uint64_t{before.size()});
  const uint64_t end = static_cast<uint64_t>(*offset) + part.size();
  if (!fits(end, reply)) return;
  std::string value(before);
  value.resize(std::max<size_t>(value.size(), end));
  std::ranges::copy(part, value.begin() + *offset);
  set_value(call, key, value, "$ setrange");
  reply.integer(uint64_t{value.size()});
}

const Command kRows[] = {
    row("getrange", "key start end", 4, kReadonly, kOneKey, "O(n), n: what is asked for",
        "A part of a value: the bytes from `start` to `end`, both included, counted from 0; "
        "negative ones from the end, where -1 is the last.",
        "bulk; empty if there is none", getrange, "0.2.0"),
    row("setrange", "key offset value", 4, kWrite | kDenyOom, kOneKey, "O(n), n: the new length",
        "Overwrites a part of a value, from `offset` on; what is missing before it becomes zero "
        "bytes.",
        "integer: the new length", setrange, "0.2.0"),
    row("substr", "key start end", 4, kReadonly, kOneKey, "O(n), n: what is asked for",
        "The same as GETRANGE.", "bulk; empty if there is none", getrange, "0.2.0"),
};

}  // namespace ranges_family
}  // namespace

std::span<const Command> range_commands() {
  return ranges_family::kRows;
}

}  // namespace ram::resp
