// The commands for the entries of a stream: adding, removing and ranges.
#include <algorithm>
#include <optional>
#include <string>

#include "api/detail.h"
#include "base/limits.h"
#include "resp/data/streams.h"
#include "resp/registry/command_table.h"
#include "resp/registry/missing_options.h"
#include "resp/registry/stream.h"
#include "value/arguments.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"

namespace ram::resp {
namespace {
namespace stream_entry_family {

using std::string_view;
using value::StreamId;

// The options KEEPREF, DELREF and ACKED, which say how a deletion treats consumer groups.
class GroupPolicy {
 public:
  // Returns false if the next argument is none of them, or if one was taken before.
  bool take_option(Args& args) {
    if (is_given_) return false;
    if (args.flag("DELREF")) {
      flags_ = value::kStreamDropsPending;
    } else if (args.flag("ACKED")) {
      flags_ = value::kStreamOnlyAcknowledged;
    }
    return is_given_ = flags_ != 0 || args.flag("KEEPREF");
  }
  uint32_t flags() const { return flags_; }

 private:
  bool is_given_ = false;
  uint32_t flags_ = 0;
};

// ---- trimming ----

// The options that XADD and XTRIM share.
class Trim {
 public:
  // Returns false if the next argument is none of them.
  bool take_option(Args& args) {
    if (args.option("MAXLEN")) {
      take_strategy(args);
      length_max_ = args.integer_in(0, INT64_MAX, "ERR The MAXLEN argument must be >= 0.");
    } else if (args.option("MINID")) {
      take_strategy(args);
      id_min_ = to_stream_id(args, args.next());
    } else if (args.option("LIMIT")) {
      limit_ = args.integer_in(0, INT64_MAX, "ERR The LIMIT argument must be >= 0.");
    } else {
      return policy_.take_option(args);
    }
    return true;
  }

  void check(Args& args, bool is_required) const {
    args.require(is_given_ || limit_.value_or(0) == 0,
                 "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    args.require(is_given_ || !is_required,
                 "ERR syntax error, XTRIM must be called with a trimming strategy");
    args.require(!limit_ || is_approximate_,
                 "ERR syntax error, LIMIT cannot be used without the special ~ option");
  }

  void add_to(WriteCall& call) const {
    constexpr int64_t kDefaultLimit = 10'000;
    if (!is_given_) return;
    value::ArgumentWriter arguments;
    arguments.add(value::id_bytes(id_min_));
    value::Operation trim =
        arguments.in({.kind = value::kStreamTrim,
                      .flags = is_approximate_ ? value::kStreamTrimInBatches : 0,
                      .table = call.table,
                      .key = call.words[1],
                      .delta = length_max_,
                      .second = limit_ == 0 ? INT64_MAX : limit_.value_or(kDefaultLimit)});
    if (policy_.flags() != 0) {
      trim.kind = value::kStreamTrimByGroups;
      trim.flags = policy_.flags();
      if (!is_approximate_) trim.second = INT64_MAX;
    }
    Detail::add(call.batch, trim);
  }

 private:
  void take_strategy(Args& args) {
    args.require(!is_given_,
                 "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    is_given_ = true;
    is_approximate_ = args.option("~");
    if (!is_approximate_) args.option("=");
  }

  bool is_given_ = false;
  bool is_approximate_ = false;
  int64_t length_max_ = INT64_MAX;
  StreamId id_min_;
  std::optional<int64_t> limit_;
  GroupPolicy policy_;
};

void xtrim(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  Trim trim;
  while (args.more()) args.require(trim.take_option(args));
  trim.check(args, /*is_required=*/true);
  if (!args.ok()) return;
  trim.add_to(call);
  call.answer = answer_stream_count;
}

// ---- XADD ----

void answer_added(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kOutOfRange) {
    return reply.error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  if (result.outcome != Outcome::kApplied) {
    return reply.error(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const std::optional<std::string>& id = result.answers[0].value;
  id ? write_stream_id(reply, value::id_in(*id)) : reply.null();
}

// `*`, `ms-*`, `ms` or `ms-sequence`.
void take_new_id(Args& args, value::Operation& add) {
  string_view word = args.next();
  if (word == "*") {
    add.flags |= value::kStreamAutoId;
    return;
  }
  if (is_word(word, "IDMP") || is_word(word, "IDMPAUTO")) args.fail(kNoIdempotentAdd.error());
  if (word.ends_with("-*") && word.find('-') == word.size() - 2) {
    add.flags |= value::kStreamAutoSequence;
    word.remove_suffix(2);
  }
  const StreamId id = to_stream_id(args, word);
  add.delta = static_cast<int64_t>(id.ms);
  add.second = static_cast<int64_t>(id.sequence);
}

void xadd(WriteCall& call, Reply& error) {
  Args args(call.words, error, 2);
  value::Operation add{.kind = value::kStreamAdd, .table = call.table, .key = call.words[1]};
  Trim trim;
  while (args.more()) {
    if (args.flag("NOMKSTREAM")) {
      add.flags |= value::kStreamIfExists;
    } else if (!trim.take_option(args)) {
      take_new_id(args, add);
      break;
    }
  }
  trim.check(args, /*is_required=*/false);
  const Words words = args.rest();
  args.require(!words.empty() && words.size() % 2 == 0,
               "ERR wrong number of arguments for 'xadd' command");
  const bool is_generated = (add.flags & (value::kStreamAutoId | value::kStreamAutoSequence)) != 0;
  args.require(is_generated || add.delta != 0 || add.second != 0,
               "ERR The ID specified in XADD must be greater than 0-0");
  if (!args.ok()) return;
  const value::ArgumentWriter fields(words);
  if (fields.bytes() > kValueBytesMax) return error.error(stream_entry_too_long());
  Detail::add(call.batch, fields.in(add));
  trim.add_to(call);
  call.answer = answer_added;
}

// ---- XDEL, XDELEX, XACKDEL and XSETID ----

void xdel(WriteCall& call, Reply&) {
  const string_view key = call.words[1];
  call.answer = answer_stream_count;
  value::ArgumentWriter ids;
  for (const string_view word : call.words.subspan(2)) {
    const std::optional<StreamId> id = parse_stream_id(word);
    if (!id) {
      return add_stream_check(call.batch, call.table, key, {},
                              value::kEmptiesHand | value::kStreamNeedsKey, kInvalidStreamId);
    }
    ids.add(value::id_bytes(*id));
  }
  Detail::add(call.batch, ids.in({.kind = value::kStreamErase, .table = call.table, .key = key}));
}

void answer_deleted(const BatchResult& result, Reply& reply) {
  if (result.outcome != Outcome::kApplied) return reply.error(kInvalidStreamId);
  value::AnswerReader list = value::AnswerReader::of_list(result.answers[0]);
  reply.array(list.left());
  for (value::Answer one; list.next(one);) reply.integer(one.number);
}

template <bool kAcknowledges>
void delete_with_policy(WriteCall& call, Reply&) {
  const string_view key = call.words[1];
  LateError late;
  Args args(call.words, late.reply(), 2);
  value::ArgumentWriter arguments;
  arguments.add(kAcknowledges ? args.next() : string_view());
  GroupPolicy policy;
  Words ids;
  while (args.more()) {
    if (policy.take_option(args)) continue;
    args.require(args.option("IDS"));
    ids = take_id_list(call.words, args, "ERR Number of IDs must be a positive integer",
                       "ERR The `numids` parameter must match the number of arguments");
  }
  if (!args.ok()) {
    call.answer = answer_stream_count;
    return add_stream_check(call.batch, call.table, key, {}, value::kEmptiesHand, late.line());
  }
  for (const string_view word : ids) {
    const std::optional<StreamId> id = parse_stream_id(word);
    arguments.add(id ? value::id_bytes(*id) : std::string());
  }
  const uint32_t flags = policy.flags() | (kAcknowledges ? value::kStreamAcknowledges : 0);
  Detail::add(call.batch,
              arguments.in(
                  {.kind = value::kStreamDelete, .flags = flags, .table = call.table, .key = key}));
  call.answer = answer_deleted;
}

void answer_id_set(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kApplied) return reply.ok();
  if (result.outcome == Outcome::kNoKey) return reply.error("ERR no such key");
  if (result.outcome == Outcome::kExists) {
    return reply.error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  reply.error(
      result.outcome == Outcome::kOutOfRange
          ? "ERR The ID specified in XSETID is smaller than the target stream top item"
          : "ERR The entries_added specified in XSETID is smaller than the target stream length");
}

void xsetid(WriteCall& call, Reply& error) {
  Args args(call.words, error);
  const string_view key = args.next();
  const StreamId last = to_stream_id(args, args.next());
  StreamId max_deleted;
  int64_t added = -1;
  const bool is_forced = has_word(call.words.subspan(3), "FORCE");
  while (args.more()) {
    if (args.option("ENTRIESADDED")) {
      added = args.integer_in(0, INT64_MAX, "ERR entries_added must be positive");
    } else if (args.option("MAXDELETEDID")) {
      max_deleted = to_stream_id(args, args.next());
      args.require(
          max_deleted <= last || is_forced,
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      args.require(args.flag("FORCE"));
    }
  }
  if (!args.ok()) return;
  value::ArgumentWriter ids;
  ids.add(value::id_bytes(last)).add(value::id_bytes(max_deleted));
  Detail::add(call.batch, ids.in({.kind = value::kStreamSetLastId,
                                  .table = call.table,
                                  .key = key,
                                  .delta = added,
                                  .second = is_forced ? 0 : value::kStreamNotBelowDeleted}));
  call.answer = answer_id_set;
}

// ---- reads ----

void xlen(ReadCall& call, Reply& reply) {
  reply.integer(value::StreamView(call.view(call.words[1], Kind::kStream)).entries().count);
}

template <Direction kDirection>
void xrange(ReadCall& call, Reply& reply) {
  constexpr bool kIsForward = kDirection == Direction::kForward;
  Args args(call.words, reply, 4);
  const StreamId from = to_range_start(args, call.words[kIsForward ? 2 : 3]);
  const StreamId to = to_range_end(args, call.words[kIsForward ? 3 : 2]);
  int64_t most = INT64_MAX;
  while (args.option("COUNT")) most = args.integer();
  if (!args.finish()) return;

  const View rows = call.view(call.words[1], Kind::kStream);
  if (!rows.exists()) return reply.array(0);
  if (most <= 0) return reply.null_array();
  const value::StreamView view(rows);
  const value::RowRange range = view.entries(from, to);
  const uint64_t count = std::min(range.count, static_cast<uint64_t>(most));
  std::string buffer;
  stream(
      call, reply,
      each_element(rows, kIsForward ? range.first : range.end() - 1, count, kDirection),
      [&](Reply& out, const Element& row) {
        write_stream_entry(out, view.entry_in(row, buffer));
        return true;
      },
      array_of_count, "use COUNT");
}

constexpr string_view kRangeCost = "O(log n + m), n: the stream's size, m: entries returned";

constexpr string_view kPolicyCost = "O(log n) for each id, and with DELREF or ACKED for each group";

const Command kRows[] = {
    row("xackdel", "key group [KEEPREF|DELREF|ACKED] IDS count entry-id [entry-id ...]", -6,
        kWrite | kFast, one_key(use::kChange | use::kDelete), kPolicyCost,
        "Acknowledges pending entries, and then removes them as XDELEX does.",
        "array, for each id: 1 if removed, 2 if only acknowledged, -1 if it was not pending",
        delete_with_policy<true>, "0.4.0"),
    row("xadd",
        "key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [MAXLEN|MINID [=|~] threshold [LIMIT count]] "
        "entry-id field value [field value ...]",
        -5, kWrite | kDenyOom | kFast, one_key(use::kChange), "O(log n), n: the stream's size",
        "Appends an entry to a stream, and can trim it as XTRIM does. The id `*` is generated from "
        "the time, and `ms-*` gets the next sequence number.",
        "bulk: the id; null with NOMKSTREAM if the key is absent", xadd, "0.3.0"),
    row("xdel", "key entry-id [entry-id ...]", -3, kWrite | kFast, one_key(use::kRW | use::kDelete),
        "O(log n) for each id, n: the stream's size", "Removes entries from a stream.",
        "integer: the entries that existed", xdel, "0.3.0"),
    row("xdelex", "key [KEEPREF|DELREF|ACKED] IDS count entry-id [entry-id ...]", -5,
        kWrite | kFast, one_key(use::kRW | use::kDelete), kPolicyCost,
        "Removes entries. Their ids stay pending with KEEPREF (the default), but not with DELREF. "
        "ACKED keeps the entries that a group has yet to read or to acknowledge.",
        "array, for each id: 1 if removed, 2 if kept, -1 if absent", delete_with_policy<false>,
        "0.4.0"),
    row("xlen", "key", 2, kReadonly | kFast, one_key(use::kMetadata),
        "O(log n), n: the stream's size", "The number of entries in a stream.", "integer", xlen,
        "0.3.0"),
    row("xrange", "key first-id last-id [COUNT count]", -4, kReadonly, one_key(use::kRead),
        kRangeCost,
        "The entries in a range of ids, oldest first. `-` and `+` are the lowest and the highest "
        "id, and `(` in front excludes an id.",
        "array of entries, each an id and an array of fields and values",
        xrange<Direction::kForward>, "0.3.0"),
    row("xrevrange", "key last-id first-id [COUNT count]", -4, kReadonly, one_key(use::kRead),
        kRangeCost, "Like XRANGE, but newest first.", "as XRANGE", xrange<Direction::kBackward>,
        "0.3.0"),
    row("xsetid", "key last-id [ENTRIESADDED count] [MAXDELETEDID deleted-id] [FORCE]", -3,
        kWrite | kDenyOom | kFast, one_key(use::kChange), "O(log n), n: the stream's size",
        "Sets a stream's last id and its counters. Meant for restoring a backup. FORCE, which "
        "Redis lacks, allows a last id below that of a deleted entry.",
        "OK", xsetid, "0.3.0"),
    row("xtrim", "key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED]", -4,
        kWrite, one_key(use::kRW | use::kDelete), "O(log n), n: the stream's size",
        "Removes the oldest entries: all but the newest `threshold`, or those with a lower id. "
        "With `~` it removes at most LIMIT entries (default 10,000), and may keep up to 99 more "
        "if those take less than 4 KiB. DELREF and ACKED work as in XDELEX. They visit each "
        "pending entry on the way, and keep no extra entries.",
        "integer: the entries removed", xtrim, "0.3.0"),
};

}  // namespace stream_entry_family
}  // namespace

std::span<const Command> stream_commands() {
  return stream_entry_family::kRows;
}

}  // namespace ram::resp
