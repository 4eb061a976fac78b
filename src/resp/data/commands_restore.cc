// DUMP and RESTORE: a value in Redis' own format.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/detail.h"
#include "resp/data/collections.h"
#include "resp/data/edits.h"
#include "resp/data/expiry_args.h"
#include "resp/data/result_memory.h"
#include "resp/data/staged_value.h"
#include "resp/data/streams.h"
#include "resp/protocol/words.h"
#include "resp/rdb/payload.h"
#include "resp/rdb/payload_writer.h"
#include "resp/rdb/rdb_format.h"
#include "resp/rdb/view_export.h"
#include "resp/rdb/word_list.h"
#include "resp/registry/command_table.h"
#include "value/collections/field_ttl.h"
#include "value/operation_table.h"
#include "value/staged_values.h"
#include "value/tables/staged_table.h"

namespace ram::resp {
namespace {
namespace restore_family {

// ---- DUMP ----

// The payload of a collection, which is written in several turns.
class CollectionPayload {
 public:
  // Returns true when the payload is complete.
  bool advance(const ReadCall& call, const View& view) {
    if (!is_exported_) {
      const size_t before = writer.bytes();
      size_t elements = 0;
      is_exported_ = export_.advance(view, writer, [&] {
        return ++elements < call.context.keys_per_turn &&
               writer.bytes() - before < call.context.turn_bytes_max;
      });
    }
    return is_exported_ && writer.seal_some(call.context.turn_bytes_max);
  }

  rdb::PayloadWriter writer;

 private:
  rdb::ViewExport export_;
  bool is_exported_ = false;
};

void dump_collection(ReadCall& call, const View& view, Reply& reply) {
  Progress single;
  Progress& progress = call.progress != nullptr ? *call.progress : single;
  if (progress.position++ == 0) progress.state = std::make_shared<CollectionPayload>();
  auto& payload = *static_cast<CollectionPayload*>(progress.state.get());
  call.is_paused = !payload.advance(call, view);
  if (payload.writer.bytes() > call.context.reply_bytes_max) {
    call.is_paused = false;
    progress = {};
    return reply.error("ERR the reply would be larger than " +
                       std::to_string(call.context.reply_bytes_max) +
                       " bytes: use ram dump, or a scan");
  }
  if (call.is_paused) return;
  progress.pieces = payload.writer.take_pieces();
  for (const std::string& piece : progress.pieces) progress.bytes += piece.size();
  reply.raw("$" + std::to_string(progress.bytes) + "\r\n");
  progress.pieces.back() += "\r\n";
  progress.bytes += 2;
  progress.position = 0;
  progress.state.reset();
  for (const std::string& piece : single.pieces) reply.raw(piece);
}

void dump(ReadCall& call, Reply& reply) {
  const View view = call.find(call.words[1]);
  if (call.progress == nullptr || call.progress->position == 0) call.count_lookup(view.exists());
  if (!view.exists()) return reply.null();
  if (view.kind() == Kind::kString) return reply.bulk(rdb::string_payload(view.string()));
  if (call.attempt != nullptr) note_field_ttls_read(*call.attempt, call.table, call.words[1]);
  dump_collection(call, view, reply);
}

// ---- RESTORE ----

struct RestoreOptions {
  bool replaces = false;
  bool is_wall = false;  // ABSTTL
};

// IDLETIME and FREQ serve Redis' eviction. They are only validated.
RestoreOptions take_options(Args& args) {
  RestoreOptions options;
  bool idle = false;
  bool frequency = false;
  while (args.more()) {
    if (args.flag("REPLACE")) {
      options.replaces = true;
    } else if (args.flag("ABSTTL")) {
      options.is_wall = true;
    } else if (!frequency && args.option("IDLETIME")) {
      args.integer_in(0, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0");
      idle = true;
    } else if (!idle && args.option("FREQ")) {
      args.integer_in(0, 255, "ERR Invalid FREQ value, must be >= 0 and <= 255");
      frequency = true;
    } else {
      args.fail();
    }
  }
  return options;
}

constexpr std::string_view kNegativeTtl = "ERR Invalid TTL value, must be >= 0";
constexpr std::string_view kBadChecksum = "ERR DUMP payload version or checksum are wrong";
constexpr std::string_view kBadData = "ERR Bad data format";
constexpr std::string_view kBusyKey = "BUSYKEY Target key name already exists.";

// Decoding a longer payload of a collection on the loop would delay the other clients.
constexpr size_t kPayloadOnLoopBytesMax = size_t{1} << 20;
constexpr rdb::PayloadLimits kLimitsOnWorker{.words = 8 * kTransactionParts,
                                             .bytes = kStagedBytesMax};

// An upper bound for one of the commands below.
EditSize size_of_command(Words words) {
  const bool is_light = words[0] == "HSET" || words[0] == "RPUSH" || words[0] == "XADD";
  const uint64_t parts_of_word = words[0] == "ZADD" ? 3 : (is_light ? 1 : 2);
  EditSize size{.parts = words.size() * parts_of_word};
  if (words[0] == "HPEXPIREAT") size.parts = (words.size() - 4) * value::kPartsOfFieldTtl;
  for (const std::string_view word : words) size.bytes += word.size() + sizeof(double);
  return size;
}

// The bytes of one of them that the collection will hold. A stream keeps its field names only once.
size_t stored_bytes(Words words) {
  const size_t step = words[0] == "XADD" ? 2 : 1;
  size_t bytes = 0;
  for (size_t i = 2 * step; i < words.size(); i += step) bytes += words[i].size() + 1;
  return bytes;
}

// The commands that a payload stands for: one SET, or a DEL and what adds the elements.
class RestoreCommands final : public rdb::CommandSink {
 public:
  [[gnu::flatten]] void command(Words words) override {
    if (results != nullptr && !results->take(stored_bytes(words))) {
      has_memory = false;
      return;
    }
    has_field_ttls |= words[0] == "HPEXPIREAT";
    for (const std::string_view word : words) words_.add(word);
    ends_.push_back(words_.words().size());
    const EditSize more = size_of_command(words);
    size.add(more);
    if (more.bytes > kKeyBytesMax) check_stream_limits(words);
  }
  void left_out(std::string_view what) override {
    if (what == rdb::kTooLarge) return refuse(value_too_long());
    refuse("ERR ram cannot restore all of this payload: " + std::string(what));
  }

  size_t count() const { return ends_.size(); }
  Words operator[](size_t index) const {
    return words_.words().first(ends_[index]).subspan(index == 0 ? 0 : ends_[index - 1]);
  }

  ResultShare* results = nullptr;
  bool has_memory = true;  // as the ResultShare reports
  bool has_field_ttls = false;
  EditSize size;
  std::string refusal;  // empty: none

 private:
  void refuse(std::string_view why) {
    if (refusal.empty()) refusal = why;
  }

  // A command that fails later makes the payload count as malformed.
  [[gnu::noinline]] void check_stream_limits(Words words) {
    const auto is_long = [](std::string_view word) { return word.size() > kKeyBytesMax; };
    if (words[0] == "XADD") {
      if (value::ArgumentWriter(words.subspan(3)).bytes() > kValueBytesMax)
        refuse(stream_entry_too_long());
    } else if (words[0].starts_with('X') && std::ranges::any_of(words, is_long)) {
      refuse(stream_name_too_long());
    }
  }

  rdb::WordList words_;
  std::vector<size_t> ends_;  // of each command in those
};

bool add_command(WriteCall inner) {
  std::string error;
  Reply reply(error, Version::k2);
  run_write(*find_command(inner.words), inner, reply);
  return inner.answer != nullptr;
}

// Adds the commands to the call's batch, with one keyspace event for all. Returns false if one of
// them is refused.
bool add_collection(const RestoreCommands& restored, const RestoreOptions& options,
                    WriteCall& call) {
  // Without REPLACE the key is absent, and needs no DEL.
  for (size_t i = options.replaces ? 0 : 1; i < restored.count(); ++i) {
    call_it(call, i == 1 ? "g restore" : value::kNoEvent);
    if (!add_command(call.nested(restored[i], call.batch))) return false;
  }
  return restored.count() > 1;  // no collection is empty
}

// The same, but if it returns false, the batch is unchanged.
bool add_or_leave_unchanged(const RestoreCommands& restored, const RestoreOptions& options,
                            WriteCall& call) {
  Batch spare;
  if (call.batch.edits() == 0 && call.batch.steps() <= 1) {
    spare = call.batch;
  } else if (WriteCall trial = call.nested(call.words, spare);
             !add_collection(restored, options, trial)) {
    return false;  // a batch with other commands may be too long to copy
  }
  if (!options.replaces) call.batch.if_absent(call.table, call.words[1]);
  if (add_collection(restored, options, call)) return true;
  call.batch = std::move(spare);
  return false;
}

// As add_collection(), for commands that do not fit into a transaction. Requires: the call runs on
// a worker.
bool stage_collection(const RestoreCommands& restored, WriteCall& call) {
  // The commands for a stream can fail, and that must be known before the reply.
  const bool is_stream = restored[restored.count() - 1][0].starts_with('X');
  StagedValue staged(*call.update, /*is_computed=*/is_stream || !call.update->is_last);
  EditSize size;
  for (size_t i = 0; i < restored.count(); ++i) {
    const Words command = restored[i];
    if (size.fills_a_part()) {
      if (!staged.finish_part()) return false;
      size = {};
    }
    std::vector<std::string_view> words(command.begin(), command.end());
    words[words[0] == "XGROUP" ? 2 : 1] = staged.key();
    WriteCall inner = call.nested(words, staged.part());
    inner.table = value::kStagedTable;
    if (!add_command(inner)) return false;
    size.add(size_of_command(words));
    if (restored.has_field_ttls && words[0] == "DEL") {
      // This field keeps the hidden key alive even if all others so far have expired.
      Detail::add(
          staged.part(),
          value::ArgumentWriter()
              .add(staged.key())
              .add("")
              .in({.kind = value::kHashSet, .table = value::kStagedTable, .key = staged.key()}));
    }
  }
  if (!staged.finish_part()) return false;
  staged.move_to(call.batch, call.table, call.words[1], "g restore");
  if (!restored.has_field_ttls) return true;
  call_it(call, value::kNoEvent);
  const std::string_view removal[] = {"HDEL", call.words[1], staged.key()};
  return add_command(call.nested(removal, call.batch));
}

// Returns true if the handler is called again on a worker of its own.
bool moves_to_worker(WriteCall& call) {
  return call.needs_attempt = call.node != nullptr ||
                              (call.update != nullptr && call.update->moves_to_worker(UINT64_MAX));
}

// Returns false if the handler must return: it has written an error, or needs a worker.
bool decode(WriteCall& call, RestoreCommands& restored, Reply& error) {
  const std::string_view payload = call.words[3];
  const bool is_long = payload.size() > kPayloadOnLoopBytesMax && payload[0] != rdb::kString;
  if (is_long && moves_to_worker(call)) return false;
  const bool is_on_worker = call.update != nullptr && !call.update->is_on_loop;
  if (is_on_worker) restored.results = call.update->results;
  bool is_too_large = false;
  const Status read =
      rdb::read_payload(payload, call.words[1], restored,
                        is_on_worker ? kLimitsOnWorker : rdb::PayloadLimits(), &is_too_large);
  if (is_on_worker && !restored.has_memory) {
    call.update->over_limit = restored.results->refusal();
    error.error(call.update->over_limit);
    return false;
  }
  const Attempt* const attempt = call.update == nullptr ? nullptr : &call.update->attempt;
  if ((is_too_large || !restored.size.fits(attempt)) && moves_to_worker(call)) return false;
  if (!read.ok()) {
    error.error(read);
  } else if (!restored.refusal.empty()) {
    error.error(restored.refusal);
  }
  return read.ok() && restored.refusal.empty();
}

void answer_restored(const BatchResult& result, Reply& reply) {
  if (is_beyond(result, reply)) return;
  if (result.outcome == Outcome::kApplied) return reply.ok();
  reply.error(result.outcome == Outcome::kConditionFailed ? kBusyKey : kBadData);
}

void restore_with(const RestoreOptions& options, WriteCall& call, Reply& error) {
  Args args({}, error, 0);
  const int64_t time = args.to_integer(call.words[2]);
  args.require(time >= 0, kNegativeTtl);
  if (!args.finish()) return;
  const std::string_view key = call.words[1];
  RestoreCommands restored;
  if (!decode(call, restored, error)) return;
  std::optional<Until> end;
  if (time > 0) {
    end =
        until(time, {.in_seconds = false, .is_wall = options.is_wall}, call.context.clock->wall());
    if (!end) return refuse_time(call.words, error);
  }
  if (restored[0][0] == "SET") {
    if (!options.replaces) call.batch.if_absent(call.table, key);
    call.answer = answer_restored;
    call_it(call, "g restore");
    return put_until(call, key, restored[0][2], end, /*keeps=*/false);
  }
  if (call.update != nullptr && !restored.size.fits(&call.update->attempt)) {
    if (!options.replaces && call.update->attempt.find(call.table, key).exists()) {
      return error.error(kBusyKey);
    }
    if (!stage_collection(restored, call)) return error.error(kBadData);
  } else if (!add_or_leave_unchanged(restored, options, call)) {
    return error.error(kBadData);
  }
  call.answer = answer_restored;
  if (!end) return;
  call_it(call, value::kNoEvent);
  call.batch.expire(call.table, key, *end);
}

template <const std::string_view& kError>
void answer_busy_or(const BatchResult& result, Reply& reply) {
  if (result.outcome == Outcome::kConditionFailed) return answer_restored(result, reply);
  reply.error(kError);
}

// Null if the error is one of ram's own, which is reported at once.
AnswerWriter deferred_answer(std::string_view error) {
  if (error == kNotAnInteger) return answer_busy_or<kNotAnInteger>;
  if (error == kNegativeTtl) return answer_busy_or<kNegativeTtl>;
  if (error == kBadChecksum) return answer_busy_or<kBadChecksum>;
  if (error == kBadData) return answer_busy_or<kBadData>;
  return nullptr;
}

void restore(WriteCall& call, Reply& error) {
  Args args(call.words, error, 4);
  const RestoreOptions options = take_options(args);
  if (!args.finish()) return;
  if (options.replaces) return restore_with(options, call, error);
  // Redis reports an existing key before an invalid TTL or payload, and a write sees no data.
  LateError late;
  restore_with(options, call, late.reply());
  if (late.line().empty()) return;
  call.answer = deferred_answer(late.line());
  if (call.answer == nullptr) return error.error(late.line());
  call.batch.if_absent(call.table, call.words[1]);
}

const Command kRows[] = {
    row("dump", "key", 2, kReadonly, one_key(use::kRead), "O(n), n: the size of the value",
        "Serializes a value for RESTORE on ram, Valkey, or Redis from 6.2 on (7.0 for a stream). "
        "A hash with field TTLs needs ram or Redis 7.4. Strings above 1 MiB are not compressed.",
        "bulk; null if the key is absent", dump, "0.2.0"),
    row("restore",
        "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", -4,
        kWrite | kDenyOom, one_key(use::kOverwrite), "O(n), n: the size of the value",
        "Sets a key to a value that ram, Redis or Valkey has dumped. It may have up to 256 MiB. "
        "`ttl` is in milliseconds, or with ABSTTL a Unix time in milliseconds; 0 means no TTL.",
        "OK; `BUSYKEY` if the key exists and REPLACE is not given", restore, "0.2.0")
        .also_in("dangerous")
        .with_ttl(TtlForm::kMilliseconds),
};

}  // namespace restore_family
}  // namespace

std::span<const Command> restore_commands() {
  return restore_family::kRows;
}

}  // namespace ram::resp
