// The commands that describe a stream and its groups: XINFO and XPENDING.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "api/detail.h"
#include "resp/data/streams.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/registry/stream.h"
#include "value/streams/stream.h"
#include "value/streams/stream_walk.h"

namespace ram::resp {
namespace {
namespace stream_info_family {

using std::string_view;
using value::capped_count;
using value::RowRange;
using value::StreamConsumer;
using value::StreamGroup;
using value::StreamId;
using value::StreamPending;
using value::StreamSummary;
using value::StreamView;
namespace stream_rows = value::stream_rows;

auto each_row(const StreamView& view, RowRange range) {
  return each_element(view.rows(), range.first, range.count);
}

// Requires: the command's row has Capture::kNothing.
ElapsedMs cluster_time(const ReadCall& call) {
  return ElapsedMs(Detail::cluster_time_ms(*call.moment));
}

// ---- XPENDING ----

void pending_summary(ReadCall& call, Reply& reply, const StreamView& view,
                     const StreamGroup& group) {
  const uint64_t count = view.pending_count(group);
  if (count == 0) {
    reply.array(4);
    reply.integer(count);
    reply.null();
    reply.null();
    return reply.null_array();
  }
  stream(
      call, reply, each_row(view, view.consumers(group)),
      [&](Reply& out, const Element& row) {
        const StreamConsumer consumer = stream_rows::consumer_in(row);
        const uint64_t own = view.pending_of(group, consumer.number).count;
        if (own == 0) return false;
        out.array(2);
        out.bulk(consumer.name);
        out.bulk(std::to_string(own));
        return true;
      },
      [&](Reply& out, uint64_t consumers) {
        const auto [lowest, highest] = view.pending_bounds(group);
        out.array(4);
        out.integer(count);
        write_stream_id(out, lowest);
        write_stream_id(out, highest);
        out.array(consumers);
      });
}

struct PendingQuery {
  uint64_t idle_min = 0;
  uint64_t count = 0;
  StreamId from;
  StreamId to;
  std::optional<string_view> consumer;
};

PendingQuery take_pending_query(Args& args) {
  constexpr size_t kWordsMax = 6;
  const auto not_negative = [](int64_t number) {
    return static_cast<uint64_t>(std::max<int64_t>(number, 0));
  };
  PendingQuery query;
  args.require(args.left() >= 3 && args.left() <= kWordsMax);
  if (args.flag("IDLE")) query.idle_min = not_negative(args.integer());
  const string_view from = args.next();
  const string_view to = args.next();
  query.count = not_negative(args.integer());
  query.from = to_range_start(args, from);
  query.to = to_range_end(args, to);
  if (args.more()) query.consumer = args.next();
  return query;
}

void pending_list(ReadCall& call, Reply& reply, const StreamView& view, const StreamGroup& group,
                  const PendingQuery& query) {
  RowRange range;
  if (!query.consumer) {
    range = view.pending_rows(group, query.from, query.to);
  } else if (const std::optional<StreamConsumer> consumer = view.consumer(group, *query.consumer)) {
    range = view.pending_of(group, consumer->number, query.from, query.to);
  }
  if (query.count == 0) return reply.array(0);

  const ElapsedMs now = cluster_time(call);
  uint64_t found = call.progress != nullptr ? call.progress->count : 0;
  const auto until_enough = [&](uint64_t cursor, size_t most, auto visit) {
    const uint64_t next = each_row(view, range)(
        cursor, most, [&](const Element& row) { return visit(row) && found < query.count; });
    return found < query.count ? next : 0;
  };
  stream(
      call, reply, until_enough,
      [&](Reply& out, const Element& row) {
        const StreamPending pending =
            query.consumer ? view.indexed_pending(group, row) : stream_rows::pending_in(row);
        const uint64_t idle = pending.delivered.idle_ms(now);
        if (idle < query.idle_min) return false;
        const std::optional<string_view> name = view.consumer_name(group, pending.consumer);
        if (!name) return false;
        out.array(4);
        write_stream_id(out, pending.id);
        out.bulk(*name);
        pending.consumer == value::kNoConsumer ? out.integer(int64_t{-1}) : out.integer(idle);
        out.integer(capped_count(pending.deliveries));
        ++found;
        return true;
      },
      array_of_count, "use a lower count");
}

void xpending(ReadCall& call, Reply& reply) {
  Args args(call.words, reply, 3);
  std::optional<PendingQuery> query;
  if (args.more()) query = take_pending_query(args);
  if (!args.ok()) return;
  const StreamView view(call.view(call.words[1], Kind::kStream));
  const std::optional<StreamGroup> group = view.group(call.words[2]);
  if (!group) return reply.error(no_such_key_or_group(call.words[1], call.words[2]));
  query ? pending_list(call, reply, view, *group, *query)
        : pending_summary(call, reply, view, *group);
}

// ---- XINFO ----

// On failure, writes the error and returns nullopt.
std::optional<StreamView> stream_of(ReadCall& call, Reply& reply) {
  const StreamView view(call.view(call.words[2], Kind::kStream));
  if (view.exists()) return view;
  reply.error("ERR no such key");
  return std::nullopt;
}

// Three fields.
void write_group_position(Reply& out, const StreamGroup& group, const StreamSummary& summary) {
  out.field("last-delivered-id", group.last_delivered.text());
  out.bulk("entries-read");
  group.entries_read ? out.integer(capped_count(*group.entries_read)) : out.null();
  out.bulk("lag");
  const std::optional<int64_t> lag = summary.lag(group);
  // The counter can be ahead of the stream, as after XSETID with a lower ENTRIESADDED.
  lag ? out.integer(std::max<int64_t>(*lag, 0)) : out.null();
}

// Writes seven fields. ram has no radix tree, but clients expect the two radix-tree fields, so
// those count batches of entries.
void write_summary(Reply& out, const StreamSummary& summary) {
  const uint64_t batches = (summary.length + value::kStreamTrimBatch - 1) / value::kStreamTrimBatch;
  out.field("length", summary.length);
  out.field("radix-tree-keys", batches);
  out.field("radix-tree-nodes", batches + 1);
  out.field("last-generated-id", summary.last.text());
  out.field("max-deleted-entry-id", summary.max_deleted.text());
  out.field("entries-added", capped_count(summary.entries_added));
  out.field("recorded-first-entry-id", summary.first.text());
}

void xinfo_groups(ReadCall& call, Reply& reply) {
  const std::optional<StreamView> view = stream_of(call, reply);
  if (!view) return;
  const StreamSummary summary = view->summary();
  stream(
      call, reply, each_row(*view, view->groups()),
      [&](Reply& out, const Element& row) {
        const StreamGroup group = stream_rows::group_in(row);
        out.map(6);
        out.field("name", group.name);
        out.field("consumers", view->consumers(group).count);
        out.field("pending", view->pending_count(group));
        write_group_position(out, group, summary);
        return true;
      },
      array_of_count);
}

void xinfo_consumers(ReadCall& call, Reply& reply) {
  const std::optional<StreamView> view = stream_of(call, reply);
  if (!view) return;
  const std::optional<StreamGroup> group = view->group(call.words[3]);
  if (!group) return reply.error(no_such_group(call.words[2], call.words[3]));
  const ElapsedMs now = cluster_time(call);
  stream(
      call, reply, each_row(*view, view->consumers(*group)),
      [&](Reply& out, const Element& row) {
        const StreamConsumer consumer = stream_rows::consumer_in(row);
        out.map(4);
        out.field("name", consumer.name);
        out.field("pending", view->pending_of(*group, consumer.number).count);
        out.field("idle", consumer.seen.idle_ms(now));
        out.bulk("inactive");
        out.integer(consumer.active ? static_cast<int64_t>(consumer.active->idle_ms(now)) : -1);
        return true;
      },
      array_of_count);
}

// Writes XINFO STREAM FULL from the first entry on. Each list has at most `most` items.
class FullInfo final : public value::StreamVisitor {
 public:
  FullInfo(const StreamView& view, uint64_t most)
      : view_(view), summary_(view.summary()), most_(most), walk_(view, {most, most, most}) {}

  void write_head(Reply& out) const {
    out.map(9);
    write_summary(out, summary_);
    out.bulk("entries");
    out.array(std::min(summary_.length, most_));
  }
  // Returns false at the end.
  bool write_next(Reply& out) {
    out_ = &out;
    return walk_.step(view_, *this);
  }

 private:
  void entry(const value::StreamEntry& entry) override { write_stream_entry(*out_, entry); }
  void end_of_entries() override {
    out_->bulk("groups");
    out_->array(view_.groups().count);
  }
  void group(const StreamGroup& group) override {
    // Clients from before XNACK, such as go-redis, fail on a field that they do not know.
    const uint64_t released = view_.pending_of(group, value::kNoConsumer).count;
    out_->map(released > 0 ? 8 : 7);
    out_->field("name", group.name);
    write_group_position(*out_, group, summary_);
    const uint64_t count = view_.pending_count(group);
    out_->field("pel-count", count);
    if (released > 0) out_->field("nacked-count", released);
    begin_pending(count);
  }
  void group_pending(const StreamGroup& group, const StreamPending& pending) override {
    out_->array(4);
    write_stream_id(*out_, pending.id);
    out_->bulk(view_.consumer_name(group, pending.consumer).value_or(""));
    write_delivery(pending);
  }
  void begin_consumers(const StreamGroup& group) override {
    out_->bulk("consumers");
    out_->array(view_.consumers(group).count);
  }
  void consumer(const StreamGroup& group, const StreamConsumer& consumer) override {
    out_->map(5);
    out_->field("name", consumer.name);
    out_->bulk("seen-time");
    out_->integer(static_cast<int64_t>(consumer.seen.wall));
    out_->bulk("active-time");
    out_->integer(consumer.active ? static_cast<int64_t>(consumer.active->wall) : -1);
    const uint64_t count = view_.pending_of(group, consumer.number).count;
    out_->field("pel-count", count);
    begin_pending(count);
  }
  void consumer_pending(const StreamPending& pending) override {
    out_->array(3);
    write_stream_id(*out_, pending.id);
    write_delivery(pending);
  }

  void begin_pending(uint64_t count) {
    out_->bulk("pending");
    out_->array(std::min(count, most_));
  }
  void write_delivery(const StreamPending& pending) {
    out_->integer(static_cast<int64_t>(pending.delivered.wall));
    out_->integer(capped_count(pending.deliveries));
  }

  const StreamView view_;
  const StreamSummary summary_;
  const uint64_t most_;
  value::StreamWalk walk_;
  Reply* out_ = nullptr;
};

void write_full_info(ReadCall& call, Reply& reply, const StreamView& view, uint64_t most) {
  std::shared_ptr<void> single;
  std::shared_ptr<void>& state = call.progress != nullptr ? call.progress->state : single;
  if (!state) state = std::make_shared<FullInfo>(view, most);
  const std::shared_ptr<FullInfo> info = std::static_pointer_cast<FullInfo>(state);
  bool has_more = true;
  stream(
      call, reply,
      [&](uint64_t, size_t steps, auto visit) {
        while (visit(0) && has_more && --steps > 0) {
        }
        return has_more ? uint64_t{1} : 0;
      },
      [&](Reply& out, int) { return has_more = info->write_next(out); },
      [&](Reply& out, uint64_t) { info->write_head(out); }, "use a lower COUNT");
}

void write_brief_info(Reply& reply, const StreamView& view) {
  const RowRange entries = view.entries();
  const auto write_entry = [&](string_view name, uint64_t rank) {
    reply.bulk(name);
    if (entries.count == 0) return reply.null();
    std::string buffer;
    write_stream_entry(reply, view.entry_in(view.rows().at(rank), buffer));
  };
  reply.map(10);
  write_summary(reply, view.summary());
  reply.field("groups", view.groups().count);
  write_entry("first-entry", entries.first);
  write_entry("last-entry", entries.end() - 1);
}

void xinfo_stream(ReadCall& call, Reply& reply) {
  constexpr int64_t kDefaultCount = 10;
  const std::optional<StreamView> view = stream_of(call, reply);
  if (!view) return;
  Args args(call.words, reply, 3);
  if (!args.more()) return write_brief_info(reply, *view);
  int64_t count = kDefaultCount;
  const bool is_full = args.flag("FULL");
  if (is_full && args.left() == 2 && args.option("COUNT")) count = args.integer();
  args.require(is_full && !args.more(), subcommand_syntax_error("XINFO", call.words));
  if (!args.ok()) return;
  if (count < 0) count = kDefaultCount;
  write_full_info(call, reply, *view, count == 0 ? UINT64_MAX : static_cast<uint64_t>(count));
}

// ---- the rows ----

constexpr Command xinfo_row(string_view name, string_view syntax, int arity, string_view summary,
                            string_view reply, ReadHandler handler) {
  return row(name, syntax, arity, kReadonly, {key_at(2, use::kRead)},
             "O(log n) for each item in the reply, n: the stream's size", summary, reply, handler,
             "0.3.0");
}

// Idle times need the cluster time, which a log entry does not capture.
const Command kRows[] = {
    row("xinfo", "subcommand ...", -2, kContainer, "", "Describes a stream and its groups.", "", {},
        "0.3.0"),
    xinfo_row("xinfo|consumers", "key group", 4, "The consumers of a group.",
              "array of maps: name, pending, idle (milliseconds since it last tried to read or "
              "claim), inactive (since an entry last became pending for it; -1: never)",
              xinfo_consumers)
        .capturing(Capture::kNothing),
    xinfo_row("xinfo|groups", "key", 3, "The groups of a stream.",
              "array of maps: name, consumers, pending, last-delivered-id, entries-read, lag",
              xinfo_groups),
    help_row("xinfo|help"),
    xinfo_row("xinfo|stream", "key [FULL [COUNT count]]", -3,
              "A stream's length, ids and counters. FULL adds its entries, groups, consumers and "
              "pending entries, at most COUNT entries of each list (default 10; 0: all).",
              "map", xinfo_stream),
    row("xpending", "key group [[IDLE min-idle-time] first-id last-id count [consumer]]", -3,
        kReadonly, one_key(use::kRead),
        "O(log n) for each consumer, or for each pending entry examined, n: the stream's size",
        "The entries that a group has delivered and that are not yet acknowledged.",
        "array: their number, lowest id, highest id, and number by consumer; with a range, for "
        "each entry its id, consumer, idle milliseconds and number of deliveries",
        xpending, "0.3.0")
        .capturing(Capture::kNothing),
};

}  // namespace stream_info_family
}  // namespace

std::span<const Command> stream_info_commands() {
  return stream_info_family::kRows;
}

}  // namespace ram::resp
