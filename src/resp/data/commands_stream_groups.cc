// The commands that change consumer groups: XGROUP, XACK, XCLAIM, XAUTOCLAIM and XNACK.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "api/detail.h"
#include "ram/attempt.h"
#include "resp/data/common_replies.h"
#include "resp/data/streams.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "value/arguments.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"
#include "value/tables/import_mode.h"

namespace ram::resp {
namespace {
namespace stream_group_commands_family {

using std::string_view;
using value::StreamId;

// ---- XGROUP ----

// Writes the error of a failed operation. Returns false if the operation has succeeded.
bool write_xgroup_error(const BatchResult& result, Reply& reply) {
  if (result.outcome != Outcome::kApplied) {
    reply.error(result.outcome == Outcome::kExists ? "BUSYGROUP Consumer Group name already exists"
                                                   : collection_is_full());
    return true;
  }
  const std::optional<StreamLack> lack = lack_in(result.answers[0]);
  if (!lack) return false;
  if (!lack->error.empty()) {
    reply.error(lack->error);
  } else if (lack->lacks_key) {
    reply.error(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
  } else {
    reply.error(no_such_group(lack->key, lack->group));
  }
  return true;
}

void answer_xgroup_ok(const BatchResult& result, Reply& reply) {
  if (!write_xgroup_error(result, reply)) reply.ok();
}

void answer_xgroup_number(const BatchResult& result, Reply& reply) {
  if (!write_xgroup_error(result, reply)) reply.integer(result.answers[0].number);
}

void answer_destroyed(const BatchResult& result, Reply& reply) {
  if (result.answers[0].number == value::kStreamLacksGroup) return reply.integer(int64_t{0});
  answer_xgroup_number(result, reply);
}

// As Redis 8, lowers ENTRIESREAD to the number of entries that were ever added. The log operation
// stores any count, so this takes an attempt. Returns false if the call needs one.
bool cap_entries_read(WriteCall& call, value::Operation& edit) {
  if (edit.delta <= 0) return true;
  if (call.update == nullptr) {
    // A migration's source sends a valid count after each XREADGROUP, too often for attempts.
    call.needs_attempt =
        call.node != nullptr && !call.node->moment().get(value::kImportsTable, edit.table);
    return !call.needs_attempt;
  }
  const View found = call.update->attempt.peek(edit.table, edit.key);
  const uint64_t added =
      found.kind() == Kind::kStream ? value::StreamView(found).summary().entries_added : 0;
  edit.delta = static_cast<int64_t>(std::min(static_cast<uint64_t>(edit.delta), added));
  return true;
}

// CREATE and SETID.
template <bool kCreates>
void position_group(WriteCall& call, Reply& error) {
  value::Operation edit{.kind = kCreates ? value::kStreamCreateGroup : value::kStreamSetGroup,
                        .table = call.table,
                        .key = call.words[2],
                        .delta = -1};
  Args args(call.words, error, 3);
  const string_view group = take_stream_name(args);
  const string_view id_word = args.next();
  while (args.more()) {
    if (kCreates && args.flag("MKSTREAM")) {
      edit.flags |= value::kStreamCreatesKey;
    } else if (args.option("ENTRIESREAD")) {
      edit.delta =
          args.integer_in(-1, INT64_MAX, "ERR value for ENTRIESREAD must be positive or -1");
    } else {
      args.fail(subcommand_syntax_error("XGROUP", call.words));
    }
  }
  if (!args.ok() || !cap_entries_read(call, edit)) return;
  call.answer = answer_xgroup_ok;

  LateError late;
  Args rest({}, late.reply(), 0);
  if (call.words.size() > (kCreates ? 8 : 7)) {
    rest.fail(subcommand_syntax_error("XGROUP", call.words));
  }
  StreamId id;
  if (id_word == "$") {
    edit.flags |= value::kStreamAtLastId;
  } else if (!kCreates && (id_word == "-" || id_word == "+")) {
    id = to_range_start(rest, id_word);
  } else {
    id = to_stream_id(rest, id_word);
  }
  if (!rest.ok()) {
    uint32_t needs = kCreates ? value::kStreamNeedsKey : value::kStreamNeedsGroup;
    if ((edit.flags & value::kStreamCreatesKey) != 0) needs = 0;
    return add_stream_check(call.batch, call.table, edit.key, group, value::kEmptiesHand | needs,
                            late.line());
  }
  value::ArgumentWriter arguments;
  arguments.add(group).add(value::id_bytes(id));
  Detail::add(call.batch, arguments.in(edit));
}

// The subcommands whose arguments after the key are those of their operation.
template <value::OperationKind kKind, AnswerWriter kAnswer>
void edit_group(WriteCall& call, Reply& error) {
  Args args(call.words, error, 3);
  value::ArgumentWriter names;
  while (args.more()) names.add(take_stream_name(args));
  if (!args.ok()) return;
  Detail::add(call.batch, names.in({.kind = kKind, .table = call.table, .key = call.words[2]}));
  call.answer = kAnswer;
}

// ---- XACK ----

void refuse_if_group_exists(WriteCall& call, string_view error) {
  add_stream_check(call.batch, call.table, call.words[1], call.words[2],
                   value::kEmptiesHand | value::kStreamNeedsGroup, error);
}

void xack(WriteCall& call, Reply&) {
  call.answer = answer_stream_count;
  value::ArgumentWriter arguments;
  arguments.add(call.words[2]);
  for (const string_view word : call.words.subspan(3)) {
    const std::optional<StreamId> id = parse_stream_id(word);
    if (!id) return refuse_if_group_exists(call, kInvalidStreamId);
    arguments.add(value::id_bytes(*id));
  }
  Detail::add(
      call.batch,
      arguments.in({.kind = value::kStreamAcknowledge, .table = call.table, .key = call.words[1]}));
}

// ---- XCLAIM and XAUTOCLAIM ----

// Writes the error of a failed operation. Returns false if the operation has succeeded.
bool write_claim_error(const BatchResult& result, Reply& reply) {
  const std::optional<StreamLack> lack = lack_in(result.answers[0]);
  if (!lack) return false;
  reply.error(lack->error.empty() ? no_such_key_or_group(lack->key, lack->group)
                                  : std::string(lack->error));
  return true;
}

// `answers_each`: 2 if each id is followed by its fields, which are skipped.
void write_ids(Reply& reply, value::AnswerReader list, uint32_t answers_each) {
  reply.array(list.left() / answers_each);
  value::Answer one;
  for (uint32_t i = 0; list.next(one); ++i) {
    if (i % answers_each == 0) write_stream_id(reply, value::id_in(one.value.value_or("")));
  }
}

template <bool kJustId>
void write_claimed(Reply& reply, value::AnswerReader list) {
  kJustId ? write_ids(reply, list, 2) : write_stream_entries(reply, list);
}

template <bool kJustId>
void answer_claimed(const BatchResult& result, Reply& reply) {
  if (write_claim_error(result, reply)) return;
  write_claimed<kJustId>(reply, value::AnswerReader::of_list(result.answers[0]));
}

template <bool kJustId>
void answer_auto_claimed(const BatchResult& result, Reply& reply) {
  if (write_claim_error(result, reply)) return;
  value::AnswerReader parts = value::AnswerReader::of_list(result.answers[0]);
  value::Answer part;
  reply.array(3);
  parts.next(part);
  write_stream_id(reply, value::id_in(part.value.value_or("")));
  parts.next(part);
  write_claimed<kJustId>(reply, value::AnswerReader::of_list(part));
  parts.next(part);
  write_ids(reply, value::AnswerReader::of_list(part), 1);
}

value::ArgumentWriter take_group_and_consumer(Args& args) {
  value::ArgumentWriter names;
  names.add(take_stream_name(args));
  names.add(take_stream_name(args));
  return names;
}

struct ClaimOptions {
  uint32_t flags = 0;
  int64_t time = 0;
  int64_t deliveries = -1;
  StreamId last_delivered;
};

ClaimOptions take_claim_options(Args& args) {
  ClaimOptions options;
  while (args.more()) {
    if (args.flag("FORCE")) {
      options.flags |= value::kStreamForce;
    } else if (args.flag("JUSTID")) {
      options.flags |= value::kStreamJustId;
    } else if (args.flag("DELETED")) {
      options.flags |= value::kStreamEvenDeleted;
    } else if (args.option("IDLE")) {
      options.time = args.integer("ERR Invalid IDLE option argument for XCLAIM");
      options.flags &= ~value::kStreamAtWallTime;
    } else if (args.option("TIME")) {
      options.time = args.integer("ERR Invalid TIME option argument for XCLAIM");
      options.flags |= value::kStreamAtWallTime;
    } else if (args.option("RETRYCOUNT")) {
      options.deliveries = args.integer("ERR Invalid RETRYCOUNT option argument for XCLAIM");
    } else if (args.option("LASTID")) {
      options.last_delivered = to_stream_id(args, args.next());
    } else {
      args.fail("ERR Unrecognized XCLAIM option '" + std::string(args.peek()) + "'");
    }
  }
  args.require((options.flags & value::kStreamEvenDeleted) == 0 ||
                   (options.flags & value::kStreamJustId) != 0,
               "ERR the XCLAIM option DELETED needs JUSTID, because a deleted entry has no fields");
  return options;
}

void xclaim(WriteCall& call, Reply&) {
  LateError late;
  Args args(call.words, late.reply(), 2);
  value::ArgumentWriter arguments = take_group_and_consumer(args);
  const int64_t idle_min = args.integer("ERR Invalid min-idle-time argument for XCLAIM");
  std::vector<StreamId> ids;
  while (const std::optional<StreamId> id = parse_stream_id(args.peek())) {
    ids.push_back(*id);
    args.next();
  }
  const ClaimOptions options = take_claim_options(args);
  call.answer =
      (options.flags & value::kStreamJustId) != 0 ? answer_claimed<true> : answer_claimed<false>;
  if (!args.ok()) return refuse_if_group_exists(call, late.line());

  arguments.add(value::id_bytes(options.last_delivered)).add(value::claim_time(options.time));
  for (const StreamId id : ids) arguments.add(value::id_bytes(id));
  Detail::add(call.batch, arguments.in({.kind = value::kStreamClaim,
                                        .flags = options.flags,
                                        .table = call.table,
                                        .key = call.words[1],
                                        .delta = std::max<int64_t>(idle_min, 0),
                                        .second = options.deliveries}));
}

void xautoclaim(WriteCall& call, Reply& error) {
  constexpr int64_t kDefaultCount = 100;
  constexpr int64_t kCountMax = INT64_MAX / 16;  // as in Redis
  constexpr string_view kBadCount = "ERR COUNT must be > 0";
  Args args(call.words, error, 2);
  value::ArgumentWriter arguments = take_group_and_consumer(args);
  const int64_t idle_min = args.integer("ERR Invalid min-idle-time argument for XAUTOCLAIM");
  const StreamId start = to_range_start(args, args.next());
  int64_t count = kDefaultCount;
  bool is_just_id = false;
  while (args.more()) {
    if (args.option("COUNT")) {
      count = args.integer(kBadCount);
      args.require(count >= 1 && count <= kCountMax, kBadCount);
    } else {
      args.require(args.flag("JUSTID"));
      is_just_id = true;
    }
  }
  if (!args.ok()) return;
  arguments.add(value::id_bytes(start));
  Detail::add(call.batch, arguments.in({.kind = value::kStreamAutoClaim,
                                        .flags = is_just_id ? value::kStreamJustId : 0,
                                        .table = call.table,
                                        .key = call.words[1],
                                        .delta = std::max<int64_t>(idle_min, 0),
                                        .second = count}));
  call.answer = is_just_id ? answer_auto_claimed<true> : answer_auto_claimed<false>;
}

// ---- XNACK ----

void answer_released(const BatchResult& result, Reply& reply) {
  if (!write_claim_error(result, reply)) reply.integer(result.answers[0].number);
}

void xnack(WriteCall& call, Reply&) {
  LateError late;
  Args args(call.words, late.reply(), 3);
  value::Operation release{
      .kind = value::kStreamRelease, .table = call.table, .key = call.words[1], .second = -1};
  if (args.flag("SILENT")) {
    release.flags = value::kStreamUndoesDelivery;
  } else if (args.flag("FATAL")) {
    release.second = INT64_MAX;
  } else {
    args.require(args.flag("FAIL"), "ERR mode must be SILENT, FAIL, or FATAL");
  }
  Words ids;
  while (args.more()) {
    if (args.option("IDS")) {
      ids = take_id_list(call.words, args, "ERR numids must be a positive integer",
                         "ERR number of IDs doesn't match numids");
    } else if (args.option("RETRYCOUNT")) {
      release.second = args.integer_in(0, INT64_MAX, "ERR Invalid RETRYCOUNT value, must be >= 0");
    } else if (args.flag("FORCE")) {
      release.flags |= value::kStreamForce;
    } else if (args.flag("DELETED")) {
      release.flags |= value::kStreamEvenDeleted;
    } else {
      args.fail("ERR Unrecognized XNACK option '" + std::string(args.peek()) + "'");
    }
  }
  args.require(!ids.empty(), "ERR syntax error, expected IDS keyword");
  value::ArgumentWriter arguments;
  arguments.add(call.words[2]);
  for (const string_view id : ids) arguments.add(value::id_bytes(to_stream_id(args, id)));
  call.answer = answer_released;
  if (!args.ok()) return refuse_if_group_exists(call, late.line());
  Detail::add(call.batch, arguments.in(release));
}

// ---- the rows ----

constexpr string_view kCostOfEach = "O(log n) for each entry, n: the stream's size";

constexpr Command xgroup_row(string_view name, string_view syntax, int arity, uint32_t flags,
                             KeyUse how, string_view summary, string_view reply,
                             WriteHandler handler) {
  return row(name, syntax, arity, kWrite | flags, {key_at(2, how)},
             "O(log n), n: the stream's size", summary, reply, handler, "0.3.0");
}

const Command kRows[] = {
    row("xack", "key group entry-id [entry-id ...]", -4, kWrite | kFast, one_key(use::kChange),
        kCostOfEach, "Acknowledges entries, which are then no longer pending in the group.",
        "integer: the entries that were pending", xack, "0.3.0"),
    row("xautoclaim", "key group consumer min-idle-time first-id [COUNT count] [JUSTID]", -6,
        kWrite | kFast, one_key(use::kRW | use::kDelete), kCostOfEach,
        "Scans the group's pending entries, and transfers those that have been idle for "
        "min-idle-time milliseconds to a consumer. COUNT is 100 by default.",
        "array: the id to continue at (0-0 at the end), the claimed entries, and the pending ids "
        "that were dropped because their entries are deleted",
        xautoclaim, "0.3.0"),
    row("xclaim",
        "key group consumer min-idle-time entry-id [entry-id ...] [IDLE milliseconds] "
        "[TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID last-id] "
        "[DELETED]",
        -6, kWrite | kFast, one_key(use::kChange), kCostOfEach,
        "Transfers pending entries that have been idle for min-idle-time milliseconds to a "
        "consumer. DELETED, which Redis lacks, also claims ids whose entries are gone.",
        "array: the claimed entries, or their ids with JUSTID", xclaim, "0.3.0"),
    row("xgroup", "subcommand ...", -2, kContainer, "", "Manages consumer groups.", "", {},
        "0.3.0"),
    xgroup_row("xgroup|create", "key group last-id [MKSTREAM] [ENTRIESREAD count]", -5, kDenyOom,
               use::kExtend,
               "Creates a group that reads the entries after last-id. `$` is the stream's last id.",
               "OK", position_group<true>),
    xgroup_row("xgroup|createconsumer", "key group consumer", 5, kDenyOom, use::kExtend,
               "Creates a consumer. Reading or claiming does that, too.",
               "integer: 1 if it is new, else 0",
               edit_group<value::kStreamCreateConsumer, answer_xgroup_number>),
    xgroup_row("xgroup|delconsumer", "key group consumer", 5, 0, use::kRW | use::kDelete,
               "Deletes a consumer. Its pending entries are never delivered again.",
               "integer: its pending entries",
               edit_group<value::kStreamEraseConsumer, answer_xgroup_number>),
    xgroup_row("xgroup|destroy", "key group", 4, 0, use::kRW | use::kDelete,
               "Deletes a group, with its consumers and pending entries.",
               "integer: 1 if it existed, else 0",
               edit_group<value::kStreamEraseGroup, answer_destroyed>),
    help_row("xgroup|help"),
    xgroup_row("xgroup|setid", "key group last-id [ENTRIESREAD count]", -5, 0, use::kChange,
               "Sets the id after which a group reads next.", "OK", position_group<false>),
    row("xnack",
        "key group SILENT|FAIL|FATAL IDS count entry-id [entry-id ...] [RETRYCOUNT count] [FORCE] "
        "[DELETED]",
        -7, kWrite | kFast, one_key(use::kChange), kCostOfEach,
        "Releases pending entries from their consumer, so that any claim takes them at once. "
        "SILENT "
        "lowers the delivery count by 1, FAIL keeps it, and FATAL sets it to the maximum. The "
        "options are those of XCLAIM.",
        "integer: the entries released", xnack, "0.4.0"),
};

}  // namespace stream_group_commands_family
}  // namespace

std::span<const Command> stream_group_commands() {
  return stream_group_commands_family::kRows;
}

}  // namespace ram::resp
