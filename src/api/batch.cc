#include "ram/batch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/batch_access.h"
#include "api/detail.h"
#include "api/detail_pipeline.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/reason.h"
#include "base/served_slots.h"
#include "base/table_name.h"
#include "owners/owners.h"
#include "value/operation.h"
#include "value/operation_table.h"
#include "value/transaction_codec.h"

namespace ram {
namespace {

using value::Condition;
using value::ConditionKind;
using value::Operation;
using value::OperationKind;

template <class Part>
bool within_limits(const Part& part) {
  return is_table_name(part.table) && part.key.size() <= kKeyBytesMax;
}

// Checked before a part is added: a batch never grows much beyond what a transaction may be.
bool has_room(const std::string& section) {
  return section.size() <= HeadroomBuffer::kRoom + kTransactionBytesMax;
}

Status too_many_parts(bool has_elements) {
  std::string message = "the transaction has more than " + std::to_string(kTransactionParts) +
                        " conditions and edits";
  if (has_elements) {
    message +=
        ", where an element of a list counts as 1, of a hash or set as 2, and of a sorted set as "
        "6; nothing was applied. Split it";
  }
  return Status::invalid(std::move(message));
}

value::Until until(const Until& end) {
  if (end.same() && end.same()->cluster_time == kEndsAtWall) {
    return {.ms = end.same()->at.time_since_epoch().count(), .is_wall = true};
  }
  if (end.same() && end.same()->cluster_time != kEndsAfterLeft) {
    return {.ms = end.same()->cluster_time.count(),
            .is_same = true,
            .same_wall_ms = end.same()->at.time_since_epoch().count()};
  }
  return {.ms = end.time().count(), .is_wall = end.is_wall()};
}

value::EndRule rule_of(EndRule rule) {
  switch (rule) {
    case EndRule::kAlways:
      return value::EndRule::kAlways;
    case EndRule::kIfNone:
      return value::EndRule::kIfNone;
    case EndRule::kIfSome:
      return value::EndRule::kIfSome;
    case EndRule::kIfLater:
      return value::EndRule::kIfLater;
    case EndRule::kIfEarlier:
      return value::EndRule::kIfEarlier;
    case EndRule::kIfSomeEarlier:
      return value::EndRule::kIfSomeEarlier;
  }
  return value::EndRule::kAlways;
}

}  // namespace

// What is beyond a limit is not added, and remembered.

Batch& BatchAccess::condition(Batch& batch, const Condition& part) {
  if (!batch.steps_.empty()) return step_condition(batch, part);
  // The bounds of a range guard are an attempt's own, and may be longer than a key.
  const bool fits =
      part.kind == ConditionKind::kRangeIs ? is_table_name(part.table) : within_limits(part);
  if (fits && has_room(batch.condition_bytes_)) {
    require(batch, value::encode(batch.condition_bytes_, part));
    ++batch.conditions_;
  } else {
    batch.too_large_ = true;
  }
  return batch;
}

Batch& BatchAccess::edit(Batch& batch, const Operation& part) {
  if (batch.steps_.empty()) {
    add(batch, part);
  } else if (add_to_step(batch, part)) {
    ++batch.steps_.back().edits;
  }
  return batch;
}

bool BatchAccess::add_to_step(Batch& batch, Operation part) {
  const Batch::Step& step = batch.steps_.back();
  if (step.conditions + step.edits == 0) part.step = value::Step::kAlone;
  return add(batch, part);
}

bool BatchAccess::add(Batch& batch, const Operation& part) {
  const bool is_valid = value::is_of_family(part.kind) ? count_arguments(batch, part)
                                                       : part.value.size() <= kValueBytesMax;
  if (!within_limits(part) || !is_valid || !has_room(batch.edit_bytes_)) {
    require(batch, value::row_of(part.kind).since);  // for the message of why_invalid()
    batch.too_large_ = true;
    return false;
  }
  require(batch, value::encode(batch.edit_bytes_, part, HeadroomBuffer::kRoom));
  if (value::is_message(part.kind)) {
    batch.published_.push_back({.edit = static_cast<uint32_t>(batch.edits_),
                                .is_sharded = part.kind == OperationKind::kPublishSharded,
                                .channel = std::string(part.key)});
  }
  ++batch.edits_;
  return true;
}

bool BatchAccess::count_arguments(Batch& batch, const Operation& part) {
  const bool has_arguments = value::has_arguments(value::row_of(part.kind));
  if (part.value.size() > (has_arguments ? kTransactionBytesMax : kValueBytesMax)) return false;
  const uint64_t parts = batch.element_parts_ + value::argument_parts(part);
  batch.element_parts_ = static_cast<uint32_t>(std::min<uint64_t>(parts, UINT32_MAX));
  return value::has_valid_arguments(part);
}

value::Until BatchAccess::logged(const Until& end) {
  return until(end);
}
value::EndRule BatchAccess::logged(EndRule rule) {
  return rule_of(rule);
}

Batch& Detail::add(Batch& batch, const Operation& operation) {
  return BatchAccess::edit(batch, operation);
}

Batch& BatchAccess::step_condition(Batch& batch, const Condition& part) {
  Operation condition{.table = part.table, .key = part.key, .revision = part.revision};
  switch (part.kind) {
    case ConditionKind::kAbsent:
      condition.kind = OperationKind::kIfAbsent;
      break;
    case ConditionKind::kPresent:
      condition.kind = OperationKind::kIfPresent;
      break;
    case ConditionKind::kRevisionIs:
      condition.kind = OperationKind::kIfRevision;
      break;
    case ConditionKind::kUnchanged:
    case ConditionKind::kTableUnchanged:
    case ConditionKind::kRangeIs:
      batch.misuse_ = Batch::Misuse::kMisplaced;
      return batch;
  }
  if (add_to_step(batch, condition)) ++batch.steps_.back().conditions;
  return batch;
}

// A transaction whose level is below that of one of its parts does not decode.
void BatchAccess::require(Batch& batch, Level level) {
  batch.level_ = std::max(batch.level_, static_cast<uint8_t>(level));
}

// ---- conditions ----

Batch& Batch::if_absent(std::string_view table, std::string_view key) {
  return BatchAccess::condition(*this,
                                {.kind = ConditionKind::kAbsent, .table = table, .key = key});
}

Batch& Batch::if_present(std::string_view table, std::string_view key) {
  return BatchAccess::condition(*this,
                                {.kind = ConditionKind::kPresent, .table = table, .key = key});
}

Batch& Batch::if_revision(std::string_view table, std::string_view key, uint64_t revision) {
  return BatchAccess::condition(*this, {.kind = ConditionKind::kRevisionIs,
                                        .table = table,
                                        .key = key,
                                        .revision = Revision(revision)});
}

Batch& Batch::if_unchanged(std::string_view table, std::string_view key, uint64_t change) {
  return BatchAccess::condition(*this, {.kind = ConditionKind::kUnchanged,
                                        .table = table,
                                        .key = key,
                                        .revision = Revision(change)});
}
Batch& Batch::if_unchanged(std::string_view table, uint64_t change) {
  return BatchAccess::condition(
      *this,
      {.kind = ConditionKind::kTableUnchanged, .table = table, .revision = Revision(change)});
}

Batch& Batch::step() {
  steps_.emplace_back();
  return *this;
}

// ---- edits ----

Batch& Batch::put(std::string_view table, std::string_view key, std::string_view value) {
  return BatchAccess::edit(
      *this, {.kind = OperationKind::kPut, .table = table, .key = key, .value = value});
}

Batch& Batch::put(std::string_view table, std::string_view key, std::string_view value, Until end) {
  if (is_for_ever(end)) return put(table, key, value);
  return BatchAccess::edit(*this, {.kind = OperationKind::kPutUntil,
                                   .table = table,
                                   .key = key,
                                   .value = value,
                                   .until = until(end)});
}

Batch& Batch::put_keeping_end(std::string_view table, std::string_view key,
                              std::string_view value) {
  return BatchAccess::edit(
      *this, {.kind = OperationKind::kPutKeeping, .table = table, .key = key, .value = value});
}

Batch& Batch::exchange(std::string_view table, std::string_view key, std::string_view value) {
  return BatchAccess::edit(
      *this, {.kind = OperationKind::kExchange, .table = table, .key = key, .value = value});
}

Batch& Batch::erase(std::string_view table, std::string_view key) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kErase, .table = table, .key = key});
}

Batch& Batch::take(std::string_view table, std::string_view key) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kTake, .table = table, .key = key});
}

Batch& Batch::append(std::string_view table, std::string_view key, std::string_view suffix) {
  return BatchAccess::edit(
      *this, {.kind = OperationKind::kAppend, .table = table, .key = key, .value = suffix});
}

Batch& Batch::add(std::string_view table, std::string_view key, int64_t delta) {
  return BatchAccess::edit(
      *this, {.kind = OperationKind::kAdd, .table = table, .key = key, .delta = delta});
}

Batch& Batch::expire(std::string_view table, std::string_view key, Until end, EndRule rule) {
  if (is_for_ever(end)) {
    if (rule == EndRule::kAlways || rule == EndRule::kIfSome || rule == EndRule::kIfLater) {
      return persist(table, key);
    }
    // By the other rules nothing changes: as if the latest end there is had to be earlier.
    end = Ending{.cluster_time = std::chrono::milliseconds::max()};
    rule = EndRule::kIfSomeEarlier;
  }
  return BatchAccess::edit(*this, {.kind = OperationKind::kSetEnd,
                                   .rule = rule_of(rule),
                                   .table = table,
                                   .key = key,
                                   .until = until(end)});
}

Batch& Batch::persist(std::string_view table, std::string_view key) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kDropEnd, .table = table, .key = key});
}

Batch& Batch::own(std::string_view table, std::string_view key, const Owner& owner) {
  if (table.size() + key.size() > value::kOwnedNamesBytesMax) {
    BatchAccess::refuse(*this);
    return *this;
  }
  return BatchAccess::edit(*this, {.kind = OperationKind::kOwn,
                                   .table = table,
                                   .key = key,
                                   .owner = owners::Owners::number_of(owner)});
}

Batch& Batch::written_by(const Owner& owner) {
  writers_ = {owners::Owners::number_of(owner)};
  return *this;
}

Batch& Batch::get(std::string_view table, std::string_view key) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kGet, .table = table, .key = key});
}

Batch& Batch::time_left(std::string_view table, std::string_view key) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kTimeLeft, .table = table, .key = key});
}
Batch& Batch::end_time(std::string_view table, std::string_view key) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kEndTime, .table = table, .key = key});
}

Batch& Batch::clear(std::string_view table) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kClear, .table = table});
}

Batch& Batch::clear_all() {
  return BatchAccess::edit(*this, {.kind = OperationKind::kClearAll});
}

Batch& Batch::publish(std::string_view channel, std::string_view text) {
  return BatchAccess::edit(*this, {.kind = OperationKind::kPublish, .key = channel, .value = text});
}
Batch& Batch::publish_sharded(std::string_view channel, std::string_view text) {
  return BatchAccess::edit(*this,
                           {.kind = OperationKind::kPublishSharded, .key = channel, .value = text});
}

// ---- on its way, and back ----

BatchAccess::Expected BatchAccess::expected_of(const Batch& batch,
                                               const channels::Subscriptions& audience) {
  Expected expected;
  if (!batch.steps_.empty() || !batch.published_.empty()) expect(batch, audience, expected);
  return expected;
}

void BatchAccess::expect(const Batch& batch, const channels::Subscriptions& audience,
                         Expected& expected) {
  expected.steps = batch.steps_;
  expected.reached.clear();
  for (const Batch::Published& message : batch.published_) {
    const ChannelKind kind = message.is_sharded ? ChannelKind::kSharded : ChannelKind::kPlain;
    expected.reached.emplace_back(message.edit, audience.reached_by({kind, message.channel}));
  }
}

Result<HeadroomBuffer> BatchAccess::take(Batch batch) {
  if (!is_valid(batch)) return why_invalid(batch);
  return take_valid(batch);
}

HeadroomBuffer BatchAccess::take_valid(Batch& batch) {
  value::TransactionSections front = sections_of(batch);
  const size_t room = batch.edit_bytes_.size() - std::exchange(front.operation_bytes, {}).size();
  HeadroomBuffer transaction(std::move(batch.edit_bytes_), room);
  RawWriter out(transaction.grow_front(front.size()));
  front.write(out);
  return transaction;
}

void BatchAccess::clear(Batch& batch, size_t kept_max) {
  const size_t capacity = batch.condition_bytes_.capacity() + batch.edit_bytes_.capacity() +
                          batch.steps_.capacity() * sizeof(Batch::Step);
  if (capacity > kept_max || !batch.published_.empty()) {
    // An assignment alone would leave the strings their memory.
    std::exchange(batch, Batch());
    return;
  }
  // The binding stops compiling when Batch gets another member.
  auto& [condition_bytes, edit_bytes, conditions, edits, steps, published, writers, element_parts,
         level, too_large, misuse, allows_oom, flushed_by] = batch;
  condition_bytes.clear();
  edit_bytes.clear();
  steps.clear();
  writers.clear();
  if (flushed_by != nullptr) flushed_by.reset();
  conditions = edits = element_parts = level = 0;
  too_large = allows_oom = false;
  misuse = Batch::Misuse::kNone;
}

[[gnu::noinline]] Status BatchAccess::why_invalid(const Batch& batch) {
  if (batch.misuse_ == Batch::Misuse::kHiddenKeys) return range_hid_keys("a table");
  if (batch.misuse_ == Batch::Misuse::kMisplaced) {
    return Status::invalid(
        "if_unchanged() applies to the whole batch: it has to be called before the first step()");
  }
  if (batch.too_large_) {
    return Status::invalid("the transaction exceeds a limit: a table's name has at most " +
                           std::to_string(kTableNameBytesMax) + " bytes, a key " +
                           std::to_string(kKeyBytesMax) + " (if it is ephemeral, " +
                           std::to_string(value::kOwnedNamesBytesMax) +
                           " with that name), a value " + std::to_string(kValueBytesMax) +
                           ", all of it " + std::to_string(kTransactionBytesMax) +
                           (Level{batch.level_} < kLevelTwo ? "" : "; or a score is NaN"));
  }
  if (parts_of(batch) > kTransactionParts) {
    return too_many_parts(/*has_elements=*/batch.element_parts_ > 0);
  }
  return Status::invalid("the batch takes more than " + std::to_string(kTransactionBytesMax) +
                         " bytes; split it into several batches, each a separate transaction");
}

namespace {

Outcome public_outcome(value::Outcome outcome) {
  switch (outcome) {
    case value::Outcome::kConditionFailed:
      return Outcome::kConditionFailed;
    case value::Outcome::kNotANumber:
      return Outcome::kNotANumber;
    case value::Outcome::kOverflow:
      return Outcome::kOverflow;
    case value::Outcome::kWrongKind:
      return Outcome::kWrongKind;
    case value::Outcome::kNoKey:
      return Outcome::kNoKey;
    case value::Outcome::kOutOfRange:
      return Outcome::kOutOfRange;
    case value::Outcome::kNoGroup:
      return Outcome::kNoGroup;
    case value::Outcome::kExists:
      return Outcome::kExists;
    case value::Outcome::kApplied:
      return Outcome::kApplied;
    case value::Outcome::kTooManyTables:
    case value::Outcome::kTooLarge:
    case value::Outcome::kOverloaded:
    case value::Outcome::kReadOnly:
    case value::Outcome::kNotServed:
      break;  // these fail the whole batch (failure_of), and never one step
  }
  return Outcome::kConditionFailed;  // whatever it is, it had no effect
}

// Outcomes that no caller asked about are failures.
Status failure_of(value::Outcome outcome) {
  switch (outcome) {
    case value::Outcome::kTooManyTables:
      return Status::invalid("the cluster has " + std::to_string(kTablesMax) +
                             " tables with keys, or as many ordered tables, which is the limit; "
                             "put the data into existing ones");
    case value::Outcome::kTooLarge:
      return Status::invalid(
          "the transaction returns or copies more than " + std::to_string(kTransactionBytesMax) +
          " bytes, or handles more than " +
          std::to_string(kTransactionBytesMax / value::Work::kElementBytes) +
          " elements of collections; nothing was applied. Split it, or use a smaller count");
    case value::Outcome::kOverloaded:
      return Status::overloaded(
          "other transactions used up the shared budget for replies and rewritten values, " +
          std::to_string(kRecordWorkBytesMax >> 20U) +
          " MiB for each log entry; try again after a pause");
    case value::Outcome::kReadOnly:
      return with_reason(
          Reason::kImportMode,
          Status::invalid("the table is in import mode, so nothing was applied; write to the "
                          "source, or end the migration with ram load --cut-over or --abort"));
    case value::Outcome::kNotServed:
      return not_served();
    case value::Outcome::kApplied:
    case value::Outcome::kConditionFailed:
    case value::Outcome::kNotANumber:
    case value::Outcome::kOverflow:
    case value::Outcome::kWrongKind:
    case value::Outcome::kNoKey:
    case value::Outcome::kOutOfRange:
    case value::Outcome::kNoGroup:
    case value::Outcome::kExists:
      break;
  }
  return {};
}

}  // namespace

std::vector<Answer> elements_of(const Answer& list) {
  std::vector<Answer> elements;
  value::AnswerReader reader = value::AnswerReader::of_list(list);
  for (value::Answer one; reader.next(one);) {
    elements.push_back({.value = std::optional<std::string>(one.value), .number = one.number});
  }
  return elements;
}

namespace {

// Replaces `result`. Requires: the outcome is no failure.
void read_result(const value::Reply& reply, const BatchAccess::Expected& expected,
                 BatchResult& result) {
  result.outcome = public_outcome(reply.outcome);
  result.revision = reply.revision.value;
  result.answers.clear();
  result.steps.resize(reply.outcome == value::Outcome::kApplied ? expected.steps.size() : 0);
  value::AnswerReader reader(reply);
  uint32_t number = 0;  // of the edit
  auto reached = expected.reached.begin();
  const auto read = [&](uint32_t conditions, uint32_t edits, BatchResult& into) {
    into.answers.reserve(edits);
    for (uint32_t i = 0; i < conditions + edits; ++i, ++number) {
      value::Answer answer;
      if (!reader.next(answer)) return;
      if (reached != expected.reached.end() && reached->first == number) {
        answer.number = static_cast<int64_t>(reached++->second);
      }
      if (answer.outcome != value::Outcome::kApplied) into.outcome = public_outcome(answer.outcome);
      if (i < conditions) continue;
      Answer& mine = into.answers.emplace_back();
      mine.number = answer.number;
      if (answer.value) mine.value.emplace(*answer.value);
    }
    if (into.outcome == Outcome::kApplied) return;
    into.revision = 0;
    into.answers.clear();
  };
  uint32_t in_steps = 0;
  for (const auto& step : expected.steps) in_steps += step.conditions + step.edits;
  read(0, reply.answers - std::min(reply.answers, in_steps), result);
  for (size_t i = 0; i < result.steps.size(); ++i) {
    BatchResult& step = result.steps[i];
    step.outcome = Outcome::kApplied;
    step.revision = result.revision;
    step.answers.clear();
    read(expected.steps[i].conditions, expected.steps[i].edits, step);
  }
}

}  // namespace

Result<BatchResult> BatchAccess::result_of(const value::Reply& reply, const Expected& expected) {
  BatchResult result;
  if (Status failure = read(reply, expected, result); !failure.ok()) return failure;
  return result;
}

Status BatchAccess::read(const value::Reply& reply, const Expected& expected, BatchResult& result) {
  Status failure = failure_of(reply.outcome);
  if (failure.ok()) read_result(reply, expected, result);
  return failure;
}

void CommitQueue::decode(const ShortReply& reply, std::string_view answer_bytes,
                         BatchResult& result) {
  result.outcome = Outcome::kApplied;
  result.revision = reply.revision;
  result.answers.resize(reply.answers);
  result.steps.clear();
  value::AnswerReader reader(reply.answers, answer_bytes);
  value::Answer answer;
  for (Answer& mine : result.answers) {
    RAM_CHECK(reader.next(answer));
    if (answer.outcome != value::Outcome::kApplied) result.outcome = public_outcome(answer.outcome);
    mine.number = answer.number;
    if (answer.value) {
      mine.value = *answer.value;
    } else {
      mine.value.reset();
    }
  }
  if (result.outcome == Outcome::kApplied) return;
  result.revision = 0;
  result.answers.clear();
}

}  // namespace ram
