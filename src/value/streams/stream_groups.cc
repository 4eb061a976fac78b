// The operations on the consumer groups of a stream (stream.h).
#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tree/draft.h"
#include "value/arguments.h"
#include "value/collections/editor.h"
#include "value/key_work.h"
#include "value/operation_table.h"
#include "value/streams/stream.h"
#include "value/streams/stream_editor.h"

namespace ram::value {
namespace {
namespace stream_group_family {

// A pending entry has two rows.
constexpr uint8_t kPendingParts = 2 * parts_of_element(Kind::kStream);

Outcome answer_lack(int64_t what, const Operation& operation, AnswerWriter& answers) {
  ArgumentWriter names;
  names.add(operation.key).add(ArgumentReader(operation).next());
  answers.number_and_value(what, names.in({}).value);
  return Outcome::kApplied;
}

// Runs `kFunction` on the group that the first argument names. `in` has the other arguments.
template <Outcome (*kFunction)(GroupEditor&, const Operation&, ArgumentReader& in, AnswerWriter&)>
Outcome on_group(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  if (!stream.exists()) return answer_lack(kStreamLacksKey, operation, answers);
  ArgumentReader in(operation);
  const std::string_view name = in.next();
  std::optional<StreamGroup> found = stream.group(name);
  if (!found) return answer_lack(kStreamLacksGroup, operation, answers);
  found->name = name;
  GroupEditor group(editor, *found);
  return kFunction(group, operation, in, answers);
}

template <Outcome (*kFunction)(Editor&, const Operation&, AnswerWriter&)>
Outcome if_hand_is_empty(Cell& cell, const Operation& operation, AnswerWriter& answers,
                         Work& work) {
  if (work.hand().is_empty()) return edit<Kind::kStream, kFunction>(cell, operation, answers, work);
  answers.nothing();
  return Outcome::kApplied;
}

Outcome check(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  ArgumentReader in(operation);
  const bool has_group = stream.group(in.next()).has_value();
  const std::string_view text = in.next();
  if (!stream.exists() && has_flag(operation, kStreamNeedsKey | kStreamNeedsGroup)) {
    answer_lack(kStreamLacksKey, operation, answers);
  } else if (!has_group && has_flag(operation, kStreamNeedsGroup)) {
    answer_lack(kStreamLacksGroup, operation, answers);
  } else if (!text.empty()) {
    answers.number_and_value(kStreamRefused, text);
  } else {
    answers.nothing();
    return Outcome::kApplied;
  }
  editor.work().hand().put(std::string_view());
  return Outcome::kApplied;
}

// ---- groups and consumers ----

Outcome set_group(GroupEditor& editor, const Operation& operation, ArgumentReader& in,
                  AnswerWriter& answers) {
  StreamGroup& group = editor.group();
  group.last_delivered =
      has_flag(operation, kStreamAtLastId) ? editor.stream().last_id() : id_in(in.next());
  group.entries_read.reset();
  if (operation.delta >= 0) group.entries_read = static_cast<uint64_t>(operation.delta);
  editor.save();
  editor.editor().touch();
  answers.nothing();
  return Outcome::kApplied;
}

Outcome create_group(Editor& editor, const Operation& operation, AnswerWriter& answers) {
  const StreamView stream(editor.view());
  if (!stream.exists() && !has_flag(operation, kStreamCreatesKey)) {
    return answer_lack(kStreamLacksKey, operation, answers);
  }
  ArgumentReader in(operation);
  const std::string_view name = in.next();
  if (stream.group(name)) return Outcome::kExists;
  StreamHeader header = stream.header();
  GroupEditor group(editor, {.name = name, .number = header.groups_created++});
  put_header(editor, header);
  return set_group(group, operation, in, answers);
}

Outcome erase_group(GroupEditor& editor, const Operation&, ArgumentReader&, AnswerWriter& answers) {
  const RowRange rows = editor.stream().rows_of(editor.group());
  editor.editor().erase_range(rows.first, rows.count);
  editor.editor().erase(stream_rows::group_key(editor.group().name));
  answers.number(1);
  return Outcome::kApplied;
}

Outcome create_consumer(GroupEditor& editor, const Operation&, ArgumentReader& in,
                        AnswerWriter& answers) {
  const std::string_view name = in.next();
  const bool is_new = !editor.stream().consumer(editor.group(), name);
  if (is_new) {
    editor.put_consumer(name, std::nullopt, /*is_active=*/false);
    editor.save();
  }
  answers.number(is_new ? 1 : 0);
  return Outcome::kApplied;
}

Outcome erase_consumer(GroupEditor& editor, const Operation&, ArgumentReader& in,
                       AnswerWriter& answers) {
  const std::string_view name = in.next();
  uint64_t pending = 0;
  if (const auto consumer = editor.stream().consumer(editor.group(), name)) {
    const bool had_orphans = editor.group().orphans > 0;
    pending = editor.erase_consumer(*consumer);
    if (had_orphans || editor.group().orphans > 0) editor.save();
  }
  answers.number(static_cast<int64_t>(pending));
  return Outcome::kApplied;
}

// ---- delivery ----

// The entries that an operation answers.
class Delivery {
 public:
  explicit Delivery(uint64_t bytes_max = kStreamDeliveryBytesMax) : bytes_max_(bytes_max) {}

  void add(StreamId id, std::optional<std::string_view> fields) {
    list.value(id_bytes(id));
    fields ? list.value(*fields) : list.nothing();
    bytes_ += fields ? fields->size() : 0;
  }
  bool is_full() const { return bytes_ > 0 && bytes_ >= bytes_max_; }

  AnswerList list;
  std::string buffer;  // for the fields of the next entry

 private:
  const uint64_t bytes_max_;
  uint64_t bytes_ = 0;
};

// These two answer the entries, and return the pending entries to write.

std::vector<StreamPending> next_entries(GroupEditor& editor, uint64_t most, Delivery& delivery) {
  const StreamView stream = editor.stream();
  StreamGroup& group = editor.group();
  const RowRange range = stream.entries_after(group.last_delivered).at_most(most);
  if (range.count == 0) return {};
  const StreamSummary summary = stream.summary();
  std::vector<StreamPending> delivered;
  stream.for_each(range, [&](const Element& row) {
    const StreamEntry entry = stream.entry_in(row, delivery.buffer);
    group.entries_read = summary.entries_read_after(group, entry.id);
    group.last_delivered = entry.id;
    delivery.add(entry.id, entry.fields);
    delivered.push_back({.id = entry.id});
    return !delivery.is_full();
  });
  return delivered;
}

std::vector<StreamPending> pending_entries(GroupEditor& editor, uint64_t consumer, StreamId after,
                                           uint64_t most, Delivery& delivery) {
  const std::optional<StreamId> from = after.next();
  if (!from) return {};
  const StreamView stream = editor.stream();
  const RowRange range = stream.pending_of(editor.group(), consumer, *from).at_most(most);
  std::vector<StreamPending> delivered;
  stream.for_each(range, [&](const Element& row) {
    StreamPending pending = stream.indexed_pending(editor.group(), row);
    const std::optional<StreamEntry> entry = stream.entry(pending.id, delivery.buffer);
    delivery.add(pending.id, entry ? std::optional(entry->fields) : std::nullopt);
    ++pending.deliveries;
    if (entry) delivered.push_back(pending);
    return !delivery.is_full();
  });
  return delivered;
}

Outcome deliver(GroupEditor& editor, const Operation& operation, ArgumentReader& in,
                AnswerWriter& answers) {
  const std::string_view name = in.next();
  const uint64_t most = std::min(static_cast<uint64_t>(operation.delta), kStreamDeliveryEntriesMax);
  Delivery delivery(static_cast<uint64_t>(operation.second));
  delivery.list.value(operation.key);

  uint64_t consumer = 0;
  std::vector<StreamPending> delivered;
  if (has_flag(operation, kStreamRedeliver)) {
    consumer = editor.see_consumer(name);
    delivered = pending_entries(editor, consumer, id_in(in.next()), most, delivery);
  } else {
    delivered = next_entries(editor, most, delivery);
    if (delivered.empty()) {
      editor.see_consumer(name);
      editor.save();
      answers.nothing();
      return Outcome::kApplied;
    }
    if (has_flag(operation, kStreamNoAck)) delivered.clear();
    consumer = editor.see_consumer(name, /*is_active=*/!delivered.empty());
  }
  if (!editor.work().examine(delivery.list.size() / 2) ||
      !editor.work().spend_parts(delivered.size() * kPendingParts)) {
    return Outcome::kTooLarge;
  }
  for (StreamPending& pending : delivered) {
    pending.consumer = consumer;
    pending.delivered = editor.now();
    editor.put_pending(pending);
  }
  editor.save(delivered.size());
  answers.list(delivery.list);
  return Outcome::kApplied;
}

Outcome acknowledge(GroupEditor& editor, const Operation&, ArgumentReader& in,
                    AnswerWriter& answers) {
  uint64_t acknowledged = 0;
  while (in.more()) {
    const std::optional<StreamPending> pending = editor.pending(id_in(in.next()));
    if (!pending) continue;
    editor.erase_pending(*pending);
    ++acknowledged;
  }
  // Without orphans, the group's own row stays as it is.
  if (editor.group().orphans > 0) editor.save(acknowledged);
  answers.number(static_cast<int64_t>(acknowledged));
  return Outcome::kApplied;
}

Outcome release(GroupEditor& editor, const Operation& operation, ArgumentReader& in,
                AnswerWriter& answers) {
  const bool has_orphans = editor.group().orphans > 0;
  uint64_t released = 0;
  while (in.more()) {
    const StreamId id = id_in(in.next());
    const std::optional<StreamPending> old = editor.pending(id);
    const bool is_forced =
        has_flag(operation, kStreamForce) &&
        (has_flag(operation, kStreamEvenDeleted) || editor.stream().has_entry(id));
    if (!old && !is_forced) continue;
    uint64_t deliveries = old ? capped_count(old->deliveries) : 0;
    if (deliveries > 0 && has_flag(operation, kStreamUndoesDelivery)) --deliveries;
    if (operation.second >= 0) deliveries = static_cast<uint64_t>(operation.second);
    editor.put_pending({id, kNoConsumer, kTimeOfReleased, deliveries}, old);
    ++released;
  }
  if (has_orphans) editor.save(released);
  answers.number(static_cast<int64_t>(released));
  return Outcome::kApplied;
}

// ---- claims ----

// Carries out a kStreamClaim, id by id. An attempt only estimates the cluster time, so it sends
// the ids that it has chosen, and the log checks that they are idle by the leader's clock, too.
class Claim {
 public:
  enum class Result : uint8_t { kClaimed, kDropped, kNotIdle, kNotPending };

  Claim(GroupEditor& editor, const Operation& operation, std::string_view consumer,
        StreamId last_delivered, int64_t time)
      : editor_(editor), operation_(operation), name_(consumer), delivered_(editor.now()) {
    StreamGroup& group = editor.group();
    group.last_delivered = std::max(group.last_delivered, last_delivered);
    // As in Redis, a time before 1970 or in the future means now.
    const auto wall = static_cast<int64_t>(delivered_.wall);
    if (time >= 0 && time <= wall) {
      const int64_t idle = has_flag(operation, kStreamAtWallTime) ? wall - time : time;
      delivered_ = {ElapsedMs(static_cast<int64_t>(delivered_.at) - idle), WallMs(wall - idle)};
    }
    if (editor.work().on_attempt()) {
      chosen_.add(group.name).add(consumer).add(id_bytes(last_delivered)).add(claim_time(time));
    }
  }

  Result take(StreamId id) {
    const std::optional<StreamPending> old = editor_.pending(id);
    if (!old && !has_flag(operation_, kStreamForce)) return Result::kNotPending;
    const std::optional<StreamEntry> entry = editor_.stream().entry(id, claimed.buffer);
    if (!entry && !has_flag(operation_, kStreamEvenDeleted)) {
      if (!old) return Result::kNotPending;
      editor_.erase_pending(*old);
      choose(id);
      return Result::kDropped;
    }
    const auto idle_min = static_cast<uint64_t>(operation_.delta);
    if (old && old->delivered.idle_ms(editor_.work().now().stamp) < idle_min) {
      return Result::kNotIdle;
    }
    const bool is_just_id = has_flag(operation_, kStreamJustId);
    claimed.add(id, entry && !is_just_id ? std::optional(entry->fields) : std::nullopt);
    if (!consumer_) consumer_ = editor_.see_consumer(name_, /*is_active=*/true);
    const uint64_t deliveries = operation_.second >= 0
                                    ? static_cast<uint64_t>(operation_.second)
                                    : (old ? old->deliveries : 1) + (is_just_id ? 0 : 1);
    editor_.put_pending({id, *consumer_, delivered_, deliveries}, old);
    choose(id);
    return Result::kClaimed;
  }

  void finish() {
    if (!consumer_) editor_.see_consumer(name_);
    editor_.save(handled_);
    Work& work = editor_.work();
    if (!work.on_attempt()) return;
    Operation instead = chosen_.in(operation_);
    instead.value = work.new_text().assign(instead.value);
    instead.flags |= kStreamAllAreIdle;
    work.send_instead(instead);
  }

  uint64_t handled() const { return handled_; }

  Delivery claimed;

 private:
  void choose(StreamId id) {
    ++handled_;
    if (editor_.work().on_attempt()) chosen_.add(id_bytes(id));
  }

  GroupEditor& editor_;
  const Operation operation_;
  const std::string_view name_;
  StreamTime delivered_;
  std::optional<uint64_t> consumer_;  // empty until it has claimed an entry
  uint64_t handled_ = 0;
  ArgumentWriter chosen_;
};

Outcome claim(GroupEditor& editor, const Operation& operation, ArgumentReader& in,
              AnswerWriter& answers) {
  const std::string_view consumer = in.next();
  const StreamId last_delivered = id_in(in.next());
  Claim taker(editor, operation, consumer, last_delivered, Reader(in.next()).i64());
  while (in.more()) {
    const Claim::Result result = taker.take(id_in(in.next()));
    if (result == Claim::Result::kNotIdle && has_flag(operation, kStreamAllAreIdle)) {
      return Outcome::kConditionFailed;
    }
    if (taker.claimed.list.is_too_large()) return Outcome::kTooLarge;
  }
  taker.finish();
  answers.list(taker.claimed.list);
  return Outcome::kApplied;
}

// The id of the first pending row from `from` on, which may be an orphan.
std::optional<StreamId> first_pending(GroupEditor& editor, std::optional<StreamId> from) {
  if (!from) return std::nullopt;
  const StreamView stream = editor.stream();
  const RowRange rest = stream.pending_rows(editor.group(), *from);
  if (rest.count == 0) return std::nullopt;
  return stream_rows::pending_in(stream.rows().at(rest.first)).id;
}

Outcome auto_claim(GroupEditor& editor, const Operation& operation, ArgumentReader& in,
                   AnswerWriter& answers) {
  constexpr uint64_t kExaminedPerClaim = 10;  // as in Redis
  Operation as_claim = operation;
  as_claim.kind = kStreamClaim;
  as_claim.second = -1;
  Claim taker(editor, as_claim, in.next(), {}, 0);
  const uint64_t most =
      std::min(static_cast<uint64_t>(operation.second), kStreamDeliveryEntriesMax);
  const uint64_t examined_max = std::min(most * kExaminedPerClaim, kStreamDeliveryEntriesMax);

  AnswerList dropped;
  uint64_t examined = 0;
  std::optional<StreamId> id = first_pending(editor, id_in(in.next()));
  while (id && examined < examined_max && taker.handled() < most && !taker.claimed.is_full()) {
    if (taker.take(*id) == Claim::Result::kDropped) dropped.value(id_bytes(*id));
    ++examined;
    id = first_pending(editor, id->next());
  }
  if (!editor.work().examine(examined) ||
      !editor.work().spend_parts(taker.handled() * kPendingParts)) {
    return Outcome::kTooLarge;
  }
  taker.finish();
  AnswerList all;
  all.value(id_bytes(id.value_or(StreamId())));
  all.list(taker.claimed.list);
  all.list(dropped);
  answers.list(all);
  return Outcome::kApplied;
}

// ---- rows ----

template <Outcome (*kFunction)(GroupEditor&, const Operation&, ArgumentReader&, AnswerWriter&)>
constexpr auto kOnGroup = edit<Kind::kStream, on_group<kFunction>>;

// It has at least `kWords` arguments, and the first `kNames` of them are no longer than a key.
template <uint32_t kWords, int kNames>
bool has_names(const Operation& operation) {
  ArgumentReader in(operation);
  for (int i = 0; i < kNames; ++i) {
    if (in.next().size() > kKeyBytesMax) return false;
  }
  return operation.count >= kWords;
}

template <uint8_t kWords, int kNames>
constexpr ArgumentRules exactly(uint32_t flags = 0) {
  return {
      .words = kWords, .is_repeated = false, .flags = flags, .is_valid = has_names<kWords, kNames>};
}

// ---- forecasts ----

// It can make all entries new to the group.
uint64_t set_group_work(KeyWork& key) {
  key.added.elements = key.stored_elements();
  return 0;
}

// It erases the consumer's pending entries, and those that deleted consumers have left behind.
uint64_t erase_consumer_work(KeyWork& key) {
  uint64_t erasable = key.unapplied.pending + key.unapplied.elements;
  if (key.view().kind() == Kind::kStream) {
    const StreamView stream(key.view());
    ArgumentReader names(key.operation);
    if (const auto group = stream.group(names.next())) {
      const auto consumer = stream.consumer(*group, names.next());
      const uint64_t own = consumer ? stream.pending_of(*group, consumer->number).count : 0;
      // What one deletion leaves is erased by the next.
      key.added.pending = own - std::min(own, tree::Draft::kEagerCutMax);
      erasable += group->orphans + own;
    }
  }
  return std::min(erasable, tree::Draft::kEagerCutMax) * cost::kErasedMember;
}

uint64_t delivery_work(KeyWork& key, uint64_t entries) {
  key.added.pending = entries;
  return key.of_answer(entries) + entries * cost::kPendingEntry;
}

// Consumers often ask for all new entries of a long stream, and get a few.
uint64_t deliver_work(KeyWork& key) {
  uint64_t entries = key.unapplied.elements;
  if (key.view().kind() == Kind::kStream) {
    const StreamView stream(key.view());
    if (const auto group = stream.group(ArgumentReader(key.operation).next())) {
      entries += stream.entries_after(group->last_delivered).count;
      if ((key.operation.flags & kStreamRedeliver) != 0)
        entries += stream.pending_rows(*group).count;
    }
  }
  return delivery_work(key,
                       at_most(key.operation.delta, std::min(entries, kStreamDeliveryEntriesMax)));
}

uint64_t claim_work(KeyWork& key) {
  return delivery_work(key, key.operation.count);
}

uint64_t auto_claim_work(KeyWork& key) {
  const uint64_t pending = std::min(key.elements(), kStreamDeliveryEntriesMax);
  const uint64_t claimed = at_most(key.operation.second, pending);
  return delivery_work(key, claimed) + std::min(10 * claimed, pending) * cost::kExaminedEntry;
}

// Other claims are limited by the stream's entries, and must work when memory is full.
constexpr GrowthRule kAddsAnyId{Resize::kAdds, kStreamForce | kStreamEvenDeleted};

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kStreamCheck, "stream check", Effect::kReads, kPlainRead,
                     if_hand_is_empty<check>, kNoEvent, "what is lacking, the text, or nothing",
                     exactly<2, 0>(kStreamNeedsKey | kStreamNeedsGroup)),
    family_operation(kLevelTwo, kStreamCreateGroup, "stream create group", Effect::kGrows,
                     {set_group_work, kAddsArguments, leaves_elements},
                     edit<Kind::kStream, create_group>, "t xgroup-create", "nothing",
                     exactly<2, 1>(kStreamAtLastId | kStreamCreatesKey)),
    family_operation(kLevelTwo, kStreamSetGroup, "stream set group", Effect::kChanges,
                     {set_group_work, kNoGrowth, may_do_anything}, kOnGroup<set_group>,
                     "t xgroup-setid", "nothing", exactly<2, 0>(kStreamAtLastId)),
    family_operation(kLevelTwo, kStreamEraseGroup, "stream erase group", Effect::kChanges,
                     kPlainChange, kOnGroup<erase_group>, "t xgroup-destroy", "number: 1",
                     exactly<1, 0>()),
    family_operation(kLevelTwo, kStreamCreateConsumer, "stream create consumer", Effect::kGrows,
                     {fixed_work, kAddsArguments, leaves_elements}, kOnGroup<create_consumer>,
                     "t xgroup-createconsumer", "number: 1 if it is new, else 0", exactly<2, 2>()),
    family_operation(kLevelTwo, kStreamEraseConsumer, "stream erase consumer", Effect::kChanges,
                     {erase_consumer_work, kNoGrowth, leaves_elements}, kOnGroup<erase_consumer>,
                     "t xgroup-delconsumer", "number: its pending entries", exactly<2, 0>()),
    // The remaining ones count as no growth, so that a full cluster can be drained.
    family_operation(kLevelTwo, kStreamDeliver, "stream deliver", Effect::kChanges,
                     {deliver_work, kNoGrowth, only_removes}, if_hand_is_empty<on_group<deliver>>,
                     kNoEvent, "list: the key, then ids and fields; or nothing",
                     exactly<3, 2>(kStreamNoAck | kStreamRedeliver)),
    family_operation(kLevelTwo, kStreamAcknowledge, "stream acknowledge", Effect::kChanges,
                     {fixed_work, kNoGrowth, leaves_elements}, kOnGroup<acknowledge>, kNoEvent,
                     "number: entries that were pending",
                     {.words = 1, .parts = kPendingParts, .is_valid = has_names<1, 0>}),
    family_operation(kLevelTwo, kStreamClaim, "stream claim", Effect::kChanges,
                     {claim_work, kAddsAnyId, leaves_elements}, kOnGroup<claim>, kNoEvent,
                     "list: ids and fields",
                     {.words = 1,
                      .parts = kPendingParts,
                      .flags = kStreamJustId | kStreamForce | kStreamEvenDeleted |
                               kStreamAtWallTime | kStreamAllAreIdle,
                      .is_valid = has_names<4, 2>}),
    family_operation(kLevelTwo, kStreamAutoClaim, "stream auto claim", Effect::kChanges,
                     {auto_claim_work, kNoGrowth, leaves_elements}, kOnGroup<auto_claim>, kNoEvent,
                     "list: the next id, claimed entries, dropped ids",
                     exactly<3, 2>(kStreamJustId)),
    family_operation(kLevelThree, kStreamRelease, "stream release", Effect::kChanges,
                     {fixed_work, kAddsAnyId, leaves_elements}, kOnGroup<release>, kNoEvent,
                     "number: entries released",
                     {.words = 1,
                      .parts = 2 * kPendingParts,
                      .flags = kStreamUndoesDelivery | kStreamForce | kStreamEvenDeleted,
                      .is_valid = has_names<1, 0>}),
};

}  // namespace stream_group_family
}  // namespace

std::span<const OperationRow> stream_group_operations() {
  return stream_group_family::kRows;
}

}  // namespace ram::value
