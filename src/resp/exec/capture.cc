#include "resp/exec/capture.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "api/detail.h"
#include "base/check.h"
#include "base/limits.h"
#include "resp/registry/key_words.h"
#include "value/collections/hash_fields.h"
#include "value/collections/inline_collection.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"

namespace ram::resp {
namespace {

// Every node copies a captured value. That is too much for one bit of a large bitmap.
constexpr size_t kSmallCaptureBytesMax = 4'096;
// Inline sets and sorted sets are copied too, and more of them could exceed a transaction's limit.
constexpr size_t kCommandsWithSetCapturesMax =
    kTransactionBytesMax / value::kInlineSortedSetBytesMax / 2;

Batch& add_capture(Batch& batch, std::string_view table, std::string_view key, uint32_t flags) {
  return Detail::add(batch, {.kind = value::kCapture, .flags = flags, .table = table, .key = key});
}

// For these reads the cheaper operation `get` is enough. It fails if the key holds a collection.
// Reads of a part or of the length are excluded, because `get` copies a paged string.
bool reads_one_string(const Deferred& read) {
  const Command& command = read.command();
  return (command.group == Group::kString || command.group == Group::kBitmap) &&
         command.capture != Capture::kSmallValue && command.keys.begin()->use != use::kMetadata &&
         count_keys(command, read.words()) == 1;
}

// Returns false if a tree was captured, but this node received a snapshot instead of the log entry.
bool is_readable(const BatchResult& step) {
  return step.outcome == Outcome::kApplied &&
         std::ranges::all_of(step.answers, [](const Answer& answer) {
           return !answer.value || value::Views::of_capture(answer.number, *answer.value);
         });
}

// Only one batch of expired fields is removed before a logged transaction. An attempt waits until
// all are removed.
[[gnu::noinline]] bool has_many_due_fields(const Deferred& read, const Node& node) {
  const Moment now = node.moment();
  bool has_many = false;
  for_each_key(read.command(), read.words(), [&](std::string_view key) {
    const View hash = now.peek(read.table(), key);
    if (hash.kind() != Kind::kHash || hash.size() <= kExpiredPerRecordMax) return;
    const ElapsedMs time{Detail::cluster_time_ms(now)};
    has_many |= value::due_ranks(hash, time, kExpiredPerRecordMax).size() == kExpiredPerRecordMax;
  });
  return has_many;
}

// Stands for the answer of a `get` that has failed.
const Answer& some_collection() {
  static const Answer answer{.value = std::string(), .number = static_cast<int64_t>(Kind::kHash)};
  return answer;
}

}  // namespace

bool may_capture_tree(const Deferred& read) {
  const Capture what = read.command().capture;
  return (what == Capture::kValue || what == Capture::kSmallValue) && !reads_one_string(read);
}

bool is_worth_capturing(const Deferred& read, const Node& node, size_t commands) {
  const Command& command = read.command();
  if (!command.keys.any() || command.capture == Capture::kNothing) return false;
  if (commands > kCommandsWithSetCapturesMax &&
      (command.group == Group::kSet || command.group == Group::kSortedSet ||
       command.group == Group::kGeo)) {
    return false;
  }
  const bool may_read_hash = command.group == Group::kHash || command.group == Group::kGeneric;
  if (may_read_hash && has_many_due_fields(read, node)) return false;
  if (command.capture != Capture::kSmallValue) return true;
  const Moment now = node.moment();
  size_t bytes = 0;
  for_each_key(command, read.words(), [&](std::string_view key) {
    const View found = now.peek(read.table(), key);
    if (found.kind() == Kind::kString && !value::Views::is_paged(found)) bytes += found.bytes();
  });
  return bytes <= kSmallCaptureBytesMax;
}

void capture(const Deferred& read, Batch& batch) {
  // `get` answers like the capture of a string.
  const bool is_get = reads_one_string(read);
  for_each_key(read.command(), read.words(), [&](std::string_view key) {
    switch (read.command().capture) {
      case Capture::kValue:
      case Capture::kSmallValue:
        is_get ? batch.get(read.table(), key) : add_capture(batch, read.table(), key, 0);
        break;
      case Capture::kKind:
        is_get ? batch.get(read.table(), key)
               : add_capture(batch, read.table(), key, value::kCaptureOnlyKind);
        break;
      case Capture::kTtl:
        batch.time_left(read.table(), key);
        break;
      case Capture::kExpireTime:
        batch.end_time(read.table(), key);
        break;
      case Capture::kNothing:
        RAM_CHECK(false);
    }
  });
}

bool reply_from_capture(const Deferred& read, const BatchResult& step,
                        const RequestContext& context, Progress& progress, Lookups& lookups,
                        Reply& reply) {
  if (progress.position == 0 && !reads_one_string(read) && !is_readable(step)) {
    reply.error(
        "ERR the transaction was applied, but this node could not keep the large value that this "
        "command reads, because it was catching up; read the key again");
    return true;
  }
  const Command& command = read.command();
  std::vector<std::string_view> storage;
  Captured captured{.what = command.capture,
                    .keys = keys_of(command, read.words(), storage),
                    .answers = step.answers};
  if (step.outcome == Outcome::kWrongKind) captured.answers = {&some_collection(), 1};
  RAM_CHECK(captured.answers.size() == captured.keys.size());
  ReadCall call{.context = context,
                .moment = nullptr,
                .captured = &captured,
                .table = read.table(),
                .words = read.words(),
                .lookups = lookups,
                .progress = &progress};
  run_read(command, call, reply);
  return !call.is_paused;
}

}  // namespace ram::resp
