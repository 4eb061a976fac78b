// GETRANGE SUBSTR SETRANGE: parts of a value.
#include <string>

#include "api/detail.h"
#include "resp/data/common_replies.h"
#include "resp/data/edits.h"
#include "resp/data/ranges.h"
#include "resp/registry/command_table.h"
#include "value/strings/patch.h"

namespace ram::resp {
namespace {
namespace ranges_family {

void getrange(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const Range wanted{.first = args.integer(), .last = args.integer()};
  if (!args.finish()) return;
  const View found = call.view(call.words[1], Kind::kString);
  const Range range = wanted.in_order_within(static_cast<int64_t>(found.bytes()));
  if (range.is_empty()) return reply.bulk({});
  reply_with_part(found, static_cast<uint64_t>(range.first),
                  static_cast<uint64_t>(range.last - range.first + 1), reply);
}

void setrange(WriteCall& call, Reply& error) {
  Args args(call.words, error);
  const std::string_view key = args.next();
  const int64_t offset = args.integer_in(0, INT64_MAX, "ERR offset is out of range");
  const std::string_view part = args.next();
  if (!args.finish() || !fits(part.size(), error)) return;
  Detail::add(call.batch,
              value::ArgumentWriter().add(part).in(
                  {.kind = value::kPatch, .table = call.table, .key = key, .delta = offset}));
  call.answer = answer_new_length;
}

const Command kRows[] = {
    row("getrange", "key start end", 4, kReadonly, one_key(use::kRead),
        "O(n), n: the length of the reply",
        "The bytes of a value from `start` to `end`, inclusive. Offsets start at 0. Negative "
        "offsets count from the end, where -1 is the last byte.",
        "bulk; empty if the range is empty or the key is absent", getrange, "0.2.0")
        .capturing(Capture::kSmallValue),
    row("setrange", "key offset value", 4, kWrite | kDenyOom, one_key(use::kChange),
        "O(n), n: bytes written, with the padding",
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
