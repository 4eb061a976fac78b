// The commands that read lists.
#include <algorithm>
#include <optional>

#include "resp/data/element_replies.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/collections/list.h"

namespace ram::resp {
namespace {
namespace list_read_family {

void llen(ReadCall& call, Reply& reply) {
  reply.integer(call.view(call.words[1], Kind::kList).size());
}

void lindex(ReadCall& call, Reply& reply) {
  const View list = call.view(call.words[1], Kind::kList);
  if (!list.exists()) return reply.null();
  const std::optional<int64_t> index = parse_i64(call.words[2]);
  if (!index) return reply.error(kNotAnInteger);
  const std::optional<uint64_t> position = value::list_position(*index, list.size());
  position ? reply.bulk(list.at(*position).value) : reply.null();
}

void lrange(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const int64_t first = args.integer();
  const int64_t last = args.integer();
  if (!args.finish()) return;
  const View list = call.view(call.words[1], Kind::kList);
  const value::ListRange range = value::list_range(first, last, list.size());
  reply_with_elements(call, reply, list, {.first = range.first, .count = range.count},
                      ElementParts::kValue, array_of_count, "ask for a smaller range");
}

struct PositionOptions {
  Direction direction = Direction::kForward;
  uint64_t skipped = 0;           // matches before the first one that is returned
  std::optional<uint64_t> count;  // of matches to return; empty: one, and not in an array
  uint64_t compared_max = UINT64_MAX;
};

// For COUNT and MAXLEN, where 0 means all.
uint64_t parse_limit(Args& args, std::string_view error) {
  const int64_t limit = args.integer(error);
  args.require(limit >= 0, error);
  return limit <= 0 ? uint64_t{INT64_MAX} : static_cast<uint64_t>(limit);
}

PositionOptions parse_position_options(Args& args) {
  PositionOptions options;
  while (args.more()) {
    if (args.option("RANK")) {
      const int64_t rank = args.integer_in(-INT64_MAX, INT64_MAX,
                                           "ERR value is out of range, value must between "
                                           "-9223372036854775807 and 9223372036854775807");
      args.require(rank != 0,
                   "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second "
                   "... or use negative to start from the end of the list");
      options.direction = rank < 0 ? Direction::kBackward : Direction::kForward;
      options.skipped = static_cast<uint64_t>(rank < 0 ? -rank : rank) - 1;
    } else if (args.option("COUNT")) {
      options.count = parse_limit(args, "ERR COUNT can't be negative");
    } else if (args.option("MAXLEN")) {
      options.compared_max = parse_limit(args, "ERR MAXLEN can't be negative");
    } else {
      args.fail();
    }
  }
  return options;
}

void lpos(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 3);
  const PositionOptions options = parse_position_options(args);
  if (!args.finish()) return;
  const View list = call.view(call.words[1], Kind::kList);
  const bool is_forward = options.direction == Direction::kForward;
  const uint64_t wanted = options.skipped + options.count.value_or(1);
  const auto elements =
      each_element(list, is_forward ? 0 : list.size() - 1,
                   std::min(list.size(), options.compared_max), options.direction);

  // The progress counts all matches so far, including those of earlier slices.
  uint64_t matches = call.progress != nullptr ? call.progress->count : 0;
  uint64_t position = 0;  // of the current element
  const auto source = [&](uint64_t cursor, size_t most, auto visit) {
    uint64_t compared = cursor;
    const uint64_t next = elements(cursor, most, [&](const Element& element) {
      position = is_forward ? compared : list.size() - 1 - compared;
      ++compared;
      return visit(element) && matches < wanted;
    });
    return matches < wanted ? next : 0;
  };
  const auto write_match = [&](Reply& out, const Element& element) {
    if (element.value != call.words[2]) return false;
    if (++matches > options.skipped && options.count) out.integer(position);
    return true;
  };
  stream(call, reply, source, write_match, [&](Reply& out, uint64_t all) {
    if (options.count) return out.array(all - std::min(all, options.skipped));
    all == wanted ? out.integer(position) : out.null();
  });
}

const Command kRows[] = {
    row("lindex", "key index", 3, kReadonly, one_key(use::kRead), "O(log n), n: the list's length",
        "The element at an index. A negative index counts from the end.",
        "bulk; null if there is no such element", lindex, "0.3.0"),
    row("llen", "key", 2, kReadonly | kFast, one_key(use::kMetadata), "O(1)",
        "The length of a list.", "integer; 0 if the key is absent", llen, "0.3.0"),
    row("lpos", "key element [RANK rank] [COUNT count] [MAXLEN length]", -3, kReadonly,
        one_key(use::kRead), "O(n), n: the list's length",
        "The indexes of the elements that equal a value.",
        "integer, or null if there is none; an array with COUNT", lpos, "0.3.0"),
    row("lrange", "key start stop", 4, kReadonly, one_key(use::kRead),
        "O(m + log n), m: elements returned, n: the list's length",
        "The elements from one index to another, both included.", "array", lrange, "0.3.0"),
};

}  // namespace list_read_family
}  // namespace

std::span<const Command> list_read_commands() {
  return list_read_family::kRows;
}

}  // namespace ram::resp
