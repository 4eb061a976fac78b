#include "resp/data/stream_reads.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/detail.h"
#include "resp/data/streams.h"
#include "resp/registry/missing_options.h"
#include "resp/registry/stream.h"
#include "value/arguments.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"

namespace ram::resp {
namespace {
namespace stream_reading {

int64_t take_block_ms(Args& args) {
  // Redis adds the current time, and refuses a sum that overflows. This allows for the year 2100.
  constexpr int64_t kMsMax = INT64_MAX - 4'102'444'800'000;
  const int64_t ms = args.integer("ERR timeout is not an integer or out of range");
  args.require(ms >= 0, "ERR timeout is negative");
  args.require(ms <= kMsMax, "ERR timeout is out of range");
  return ms;
}

std::string only_for_groups(std::string_view option) {
  return "ERR The " + std::string(option) +
         " option is only supported by XREADGROUP. You called XREAD instead.";
}

// The entries that XREAD returns of one key.
struct Part {
  std::string_view key;
  value::StreamView stream;
  value::RowRange range;
};

struct Item {
  const Part* begins;  // not null for the first entry of a part
  value::StreamEntry entry;
};

// A source for stream(). The cursor counts the entries of all parts.
auto each_item(const std::vector<Part>& parts) {
  return [&parts](uint64_t cursor, size_t most, auto visit) {
    uint64_t before = 0;  // entries in earlier parts
    bool goes_on = true;
    std::string buffer;
    for (const Part& part : parts) {
      const uint64_t end = before + part.range.count;
      if (goes_on && cursor < end) {
        part.stream.rows().for_each(part.range.first + cursor - before, Direction::kForward,
                                    [&](const Element& row) {
                                      const Item item{cursor == before ? &part : nullptr,
                                                      part.stream.entry_in(row, buffer)};
                                      goes_on = visit(item) && --most > 0;
                                      return ++cursor < end && goes_on;
                                    });
      }
      before = end;
    }
    return cursor == before ? 0 : cursor;
  };
}

// Why XREADGROUP cannot use this id. Empty if it can.
std::string group_id_error(std::string_view word) {
  if (word == "$" || word == "+") {
    const std::string id(word);
    return "ERR The " + id +
           " ID is meaningless in the context of XREADGROUP: you want to read the history of this "
           "consumer by specifying a proper ID, or use the > ID to get new messages. The " +
           id + " ID would just return an empty result set.";
  }
  return word == ">" || parse_stream_id(word) ? std::string() : std::string(kInvalidStreamId);
}

}  // namespace stream_reading
}  // namespace

std::optional<StreamRead> parse_stream_read(Words words, bool has_group, Reply& error) {
  Args args(words, error);
  StreamRead read;
  bool names_group = false;
  while (args.more() && read.keys.empty()) {
    if (args.option("BLOCK")) {
      read.block_ms = stream_reading::take_block_ms(args);
    } else if (args.option("COUNT")) {
      const int64_t count = args.integer();
      read.count = static_cast<uint64_t>(count > 0 ? count : INT64_MAX);
    } else if (args.option("STREAMS")) {
      const Words rest = args.rest();
      args.require(rest.size() % 2 == 0,
                   "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
                   "specified.");
      read.keys = rest.first(rest.size() / 2);
      read.ids = rest.last(rest.size() / 2);
    } else if (args.option("GROUP", 2)) {
      if (!has_group) args.fail(stream_reading::only_for_groups("GROUP"));
      read.group = take_stream_name(args);
      read.consumer = take_stream_name(args);
      names_group = true;
    } else if (args.flag("NOACK")) {
      if (!has_group) args.fail(stream_reading::only_for_groups("NOACK"));
      read.is_no_ack = true;
    } else if (args.option("CLAIM")) {
      args.fail(has_group ? kNoReadGroupClaim.error() : stream_reading::only_for_groups("CLAIM"));
    } else if (args.option("MAXCOUNT") || args.option("MAXSIZE")) {
      args.fail(kNoReadTotal.error());
    } else {
      args.fail();
    }
  }
  args.require(!read.keys.empty());
  args.require(names_group == has_group, "ERR Missing GROUP option for XREADGROUP");
  if (args.ok() && has_group) {
    // The key spec takes the first STREAMS from the fifth word on. With another one in front, ACL
    // checks and read barriers would apply to the wrong keys.
    const Words options = words.first(words.size() - 2 * read.keys.size() - 1);
    args.require(!has_word(options.subspan(4), "STREAMS"),
                 "ERR a group or consumer named STREAMS is ambiguous here: make GROUP the first "
                 "option");
  }
  return args.ok() ? std::optional(read) : std::nullopt;
}

DeliveryShare delivery_share(uint64_t count, size_t keys) {
  return {.entries = std::clamp<uint64_t>(value::kStreamDeliveryEntriesMax / keys, 1, count),
          .bytes = value::kStreamDeliveryBytesMax / keys};
}

void begin_streams(Reply& reply, uint64_t count) {
  if (count == 0) return reply.null_array();
  reply.version() == Version::k3 ? reply.map(count) : reply.array(count);
}

void begin_stream(Reply& reply, std::string_view key) {
  if (reply.version() == Version::k2) reply.array(2);
  reply.bulk(key);
}

// ---- XREAD ----

void xread(ReadCall& call, Reply& reply) {
  using stream_reading::Item;
  const std::optional<StreamRead> read = parse_stream_read(call.words, /*has_group=*/false, reply);
  if (!read) return;
  std::vector<stream_reading::Part> parts;
  for (size_t i = 0; i < read->keys.size(); ++i) {
    const View rows = call.view(read->keys[i], Kind::kStream);
    if (call.has_wrong_kind) return;
    if (read->ids[i] == "$") continue;
    if (read->ids[i] == ">") {
      return reply.error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    const std::optional<value::StreamId> after = parse_stream_id(read->ids[i]);
    if (!after && read->ids[i] != "+") return reply.error(kInvalidStreamId);
    const value::StreamView view(rows);
    const value::RowRange range = after ? view.entries_after(*after) : view.entries().last();
    if (range.count > 0) parts.push_back({read->keys[i], view, range.at_most(read->count)});
  }
  stream(
      call, reply, stream_reading::each_item(parts),
      [](Reply& out, const Item& item) {
        if (item.begins != nullptr) {
          begin_stream(out, item.begins->key);
          out.array(item.begins->range.count);
        }
        write_stream_entry(out, item.entry);
        return item.begins != nullptr;
      },
      begin_streams, "use COUNT");
}

// ---- XREADGROUP ----

void add_group_read(Batch& batch, std::string_view table, const StreamRead& read,
                    FunctionRef<bool(std::string_view key)> delivers) {
  uint32_t first = value::kEmptiesHand;
  for (size_t i = 0; i < read.keys.size(); ++i) {
    const std::string error = stream_reading::group_id_error(read.ids[i]);
    // A delivery checks its own key, which is enough if there is no other.
    if (error.empty() && read.keys.size() == 1) break;
    add_stream_check(batch, table, read.keys[i], read.group,
                     std::exchange(first, 0) | value::kStreamNeedsGroup, error);
    if (!error.empty()) return;
  }
  const DeliveryShare share = delivery_share(read.count, read.keys.size());
  for (size_t i = 0; i < read.keys.size(); ++i) {
    // Redis represents `>` by the highest id.
    const value::StreamId after = parse_stream_id(read.ids[i]).value_or(value::kHighestStreamId);
    uint32_t flags = std::exchange(first, 0);
    if (read.is_no_ack) flags |= value::kStreamNoAck;
    if (after != value::kHighestStreamId) flags |= value::kStreamRedeliver;
    value::ArgumentWriter arguments;
    arguments.add(read.group).add(read.consumer);
    arguments.add(after != value::kHighestStreamId ? value::id_bytes(after) : std::string());
    const uint64_t most = delivers(read.keys[i]) ? share.entries : 0;
    Detail::add(batch, arguments.in({.kind = value::kStreamDeliver,
                                     .flags = flags,
                                     .table = table,
                                     .key = read.keys[i],
                                     .delta = static_cast<int64_t>(most),
                                     .second = static_cast<int64_t>(share.bytes)}));
  }
}

void answer_group_read(const BatchResult& result, Reply& reply) {
  uint64_t streams = 0;
  for (const Answer& answer : result.answers) {
    if (const std::optional<StreamLack> lack = lack_in(answer)) {
      if (!lack->error.empty()) return reply.error(lack->error);
      return reply.error(no_such_key_or_group(lack->key, lack->group) +
                         " in XREADGROUP with GROUP option");
    }
    if (answer.value) ++streams;
  }
  begin_streams(reply, streams);
  for (const Answer& answer : result.answers) {
    value::AnswerReader list = value::AnswerReader::of_list(answer);
    if (value::Answer key; list.next(key)) {
      begin_stream(reply, key.value.value_or(""));
      write_stream_entries(reply, list);
    }
  }
}

void xreadgroup(WriteCall& call, Reply& error) {
  const std::optional<StreamRead> read = parse_stream_read(call.words, /*has_group=*/true, error);
  if (!read) return;
  add_group_read(call.batch, call.table, *read, [](std::string_view) { return true; });
  call.answer = answer_group_read;
}

}  // namespace ram::resp
