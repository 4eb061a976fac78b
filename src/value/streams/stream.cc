// The operations on the entries of a stream.
#include "value/streams/stream.h"

#include <algorithm>
#include <optional>
#include <span>

#include "value/arguments.h"
#include "value/collections/editor.h"
#include "value/collections/view_walk.h"
#include "value/collections/views.h"
#include "value/key_work.h"
#include "value/operation_table.h"
#include "value/streams/packed_entry.h"
#include "value/streams/stream_editor.h"

namespace ram::value {
namespace {
namespace stream_family {

// Requires: `last` is not the highest id.
StreamId id_to_add(const Operation& operation, StreamId last, WallMs wall) {
  if (has_flag(operation, kStreamAutoId)) {
    const auto ms = static_cast<uint64_t>(std::max<int64_t>(static_cast<int64_t>(wall), 0));
    return std::max(StreamId{ms, 0}, last.next().value_or(last));
  }
  const auto ms = static_cast<uint64_t>(operation.delta);
  if (!has_flag(operation, kStreamAutoSequence)) {
    return {ms, static_cast<uint64_t>(operation.second)};
  }
  // After the highest sequence this wraps around, and the id is refused as too low.
  return {ms, ms == last.ms ? last.sequence + 1 : 0};
}

Outcome add(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  if (!stream.exists() && has_flag(operation, kStreamIfExists)) {
    answers.nothing();
    return Outcome::kApplied;
  }
  Work& work = editor.work();
  const StreamId last = stream.last_id();
  if (last == kHighestStreamId) return Outcome::kOverflow;
  const StreamId id = id_to_add(operation, last, work.now().wall);
  if (id <= last) return Outcome::kOutOfRange;
  if (!work.spend_parts(parts_of_element(Kind::kStream))) return Outcome::kTooLarge;

  const bool packs = Views::is_tree(stream.rows());
  const PackedEntry packed =
      packs ? pack_entry(operation.value, stream.name_lists()) : PackedEntry();
  if (!stream.exists()) put_header(editor, {});
  if (!packed.name_lists.empty()) {
    editor.put({.key = stream_rows::kNameListsKey, .value = packed.name_lists});
  }
  editor.put({.key = stream_rows::entry_key(id),
              .value = packed.stored.empty() ? operation.value : std::string_view(packed.stored)});
  answers.value(id_bytes(id));

  Operation with_id = operation;
  with_id.flags &= ~(kStreamAutoId | kStreamAutoSequence);
  with_id.delta = static_cast<int64_t>(id.ms);
  with_id.second = static_cast<int64_t>(id.sequence);
  work.send_instead(with_id);
  return Outcome::kApplied;
}

bool is_entry(const Operation& operation) {
  return operation.count > 0 && operation.value.size() <= kValueBytesMax;
}

// Whether a trim in batches may leave these entries, which are fewer than a batch.
bool is_small_remainder(const StreamView& stream, RowRange remainder) {
  if (remainder.count == 0) return true;
  uint64_t bytes = remainder.count * kStreamTrimEntryOverhead;
  walk_forward</*kMayBeSet=*/false>(stream.rows(), remainder.first, [&](const Element& row) {
    bytes += row.value.size();
    return bytes < kStreamTrimBatchBytes && --remainder.count > 0;
  });
  return bytes < kStreamTrimBatchBytes;
}

// On an attempt, logs a trim by its result. In the log, a trim in batches could remove other
// entries: the attempt's entries may be packed differently.
void send_exact_trim(Work& work, Operation trim, uint64_t length) {
  trim.flags &= ~kStreamTrimInBatches;
  trim.value = work.new_text().assign(ArgumentWriter().add(id_bytes({})).in({}).value);
  trim.delta = static_cast<int64_t>(length);
  work.send_instead(trim);
}

Outcome trim(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  const RowRange all = stream.entries();
  const auto length_max = static_cast<uint64_t>(operation.delta);
  uint64_t count = stream.excess_entries(all, length_max, id_in(ArgumentReader(operation).next()));
  if (has_flag(operation, kStreamTrimInBatches)) {
    count = std::min(count, static_cast<uint64_t>(operation.second));
    const uint64_t remainder = count < all.count ? count % kStreamTrimBatch : 0;
    Work& work = editor.work();
    if (!trims_large_partial_batches(work.now().level) ||
        is_small_remainder(stream, {all.first + count - remainder, remainder})) {
      count -= remainder;
    }
    if (work.on_attempt()) send_exact_trim(work, operation, all.count - count);
  }
  if (count > 0) {
    StreamHeader header = header_for_removal(stream);
    header.removed += count;
    editor.erase_range(all.first, count);
    put_header(editor, header);
  }
  answers.number(static_cast<int64_t>(count));
  return Outcome::kApplied;
}

Outcome erase(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  StreamHeader header = header_for_removal(StreamView(editor.view()));
  int64_t erased = 0;
  for (ArgumentReader in(operation); in.more();) {
    const StreamId id = id_in(in.next());
    if (!editor.erase(stream_rows::entry_key(id))) continue;
    header.max_deleted = std::max(header.max_deleted, id);
    ++header.removed;
    ++erased;
  }
  if (erased > 0) put_header(editor, header);
  answers.number(erased);
  return Outcome::kApplied;
}

Outcome set_last_id(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  if (!stream.exists()) return Outcome::kNoKey;
  ArgumentReader in(operation);
  StreamHeader header = stream.header();
  header.last = id_in(in.next());
  if (operation.second == kStreamNotBelowDeleted && header.last < header.max_deleted) {
    return Outcome::kExists;
  }
  if (stream.last_id(header) > header.last) return Outcome::kOutOfRange;
  if (const StreamId deleted = id_in(in.next()); !deleted.is_zero()) header.max_deleted = deleted;
  if (operation.delta >= 0) {
    const auto added = static_cast<uint64_t>(operation.delta);
    const uint64_t length = stream.entries().count;
    if (added < length) return Outcome::kConditionFailed;
    header.removed = added - length;
  }
  put_header(editor, header);
  editor.touch();
  answers.nothing();
  return Outcome::kApplied;
}

uint64_t add_work(KeyWork& key) {
  key.added = {1, key.operation.value.size()};
  return 0;
}

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kStreamAdd, "stream add", Effect::kGrows,
                     {add_work, kAddsArguments, adds_one}, edit<Kind::kStream, add>, "t xadd",
                     "value: the id; or nothing",
                     {.words = 2,
                      .flags = kStreamAutoId | kStreamAutoSequence | kStreamIfExists,
                      .is_valid = is_entry}),
    family_operation(kLevelTwo, kStreamTrim, "stream trim", Effect::kChanges,
                     {fixed_work, kNoGrowth, stream_trim_effect}, edit<Kind::kStream, trim>,
                     "t xtrim", "number: entries removed",
                     {.words = 1, .is_repeated = false, .flags = kStreamTrimInBatches}),
    family_operation(kLevelTwo, kStreamErase, "stream erase", Effect::kChanges, kPlainRemoval,
                     edit<Kind::kStream, erase>, "t xdel", "number: entries that existed",
                     {.words = 1, .parts = parts_of_element(Kind::kStream)}),
    family_operation(kLevelTwo, kStreamSetLastId, "stream set last id", Effect::kGrows,
                     kPlainAddition, edit<Kind::kStream, set_last_id>, "t xsetid", "nothing",
                     {.words = 2, .is_repeated = false}),
};

}  // namespace stream_family
}  // namespace

ElementEffect stream_trim_effect(const Operation& trim, const Operation& previous) {
  const bool has_lowest_id =
      ArgumentReader(trim).next().find_first_not_of('\0') != std::string_view::npos;
  // XADD with MINID and an automatic id sets a retention time, which spares recent entries.
  const bool is_retention = previous.kind == kStreamAdd && (previous.flags & kStreamAutoId) != 0;
  return {.keeps = has_lowest_id && !is_retention ? 0 : static_cast<uint64_t>(trim.delta)};
}

std::span<const OperationRow> stream_operations() {
  return stream_family::kRows;
}

}  // namespace ram::value
