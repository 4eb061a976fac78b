#include "ram/attempt.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/attempt_inside.h"
#include "api/batch_access.h"
#include "api/detail.h"
#include "api/server_port.h"
#include "base/level.h"
#include "base/limits.h"
#include "machine/hash_view.h"
#include "owners/owners.h"
#include "value/answer.h"
#include "value/collections/field_ttl.h"
#include "value/now.h"
#include "value/operation_table.h"

namespace ram {
namespace {

// Copying a transaction below this size is cheaper than allocating memory for the next one.
constexpr size_t kCopiedBytesMax = 512;

// Marks each of `edits` that puts a large value which a later edit replaces, with no edit between
// them that needs it. If a value is changed a hundred times, only the last version is sent. Returns
// an empty vector if there are none.
std::vector<bool> replaced_values(const std::vector<value::Operation>& edits) {
  using Does = value::OperationKind;
  const auto is_large = [](const value::Operation& edit) {
    return edit.value.size() >= kLargeValueBytes;
  };
  if (edits.size() < 2 || std::ranges::none_of(edits, is_large)) return {};
  std::vector<bool> replaced(edits.size());
  // The tables and keys that a later edit of the same portion puts.
  std::set<std::pair<std::string_view, std::string_view>> put_later;
  for (size_t i = edits.size(); i-- > 0;) {
    if (i + 1 < edits.size() && edits[i + 1].step == value::Step::kPortion) put_later.clear();
    const value::Operation& edit = edits[i];
    if (!value::names_key(edit.kind)) continue;
    const std::pair name(edit.table, edit.key);
    if (edit.kind == Does::kPut || edit.kind == Does::kPutUntil || edit.kind == Does::kPutKeeping) {
      replaced[i] = !put_later.insert(name).second && is_large(edit);
    } else if (edit.kind != Does::kSetEnd && edit.kind != Does::kDropEnd) {
      put_later.erase(name);
    }
  }
  return replaced;
}

// Adds a bounded amount of work. If that is not enough, the attempt's next run adds more.
void add_field_removals(const machine::Attempt& attempt, const store::Reading& reading,
                        ElapsedMs time, Batch& removals) {
  size_t budget = kExpiredPerRecordMax;
  attempt.for_each_overdue_hash(time, [&](std::string_view table, std::string_view key) {
    const store::Table* const stored = reading.table(table);
    if (budget == 0 || (stored != nullptr && stored->is_expiry_paused())) return;
    BatchAccess::edit(removals, value::removal_of_due_fields(table, key, budget));
    const store::Entry* const entry =
        stored == nullptr ? nullptr : reading.find(*stored, reading.store().key(key));
    if (entry == nullptr || !entry->has_field_ttls()) return;
    budget -= value::due_ranks(machine::hash_view(*entry), time, budget).size();
  });
}

}  // namespace

Attempt::Attempt(const void* slot, const channels::Subscriptions& audience,
                 std::optional<int64_t> wall_ms)
    : Moment(slot) {
  Moment::Inside& moment = Moment::Inside::of(*this);
  const ElapsedMs time = moment.slot.time_now();
  // Data below level 5 is raised before any transaction commits.
  const Level level = std::max(moment.reading->store().level(), kLevelServedMin);
  const value::Now now{
      .stamp = time, .wall = moment.slot.wall(time), .elapsed = time, .level = level};
  edits_ = std::make_unique<Edits>(*moment.reading, now, audience);
  moment.attempt = &edits_->attempt;
  moment.began = wall_ms ? WallMs(*wall_ms) : edits_->attempt.now().wall;
}

Attempt::~Attempt() = default;

uint64_t Attempt::size(std::string_view table) {
  return edits_->attempt.size(table);
}

std::optional<uint64_t> Attempt::known_size(std::string_view table) {
  return edits_->attempt.known_size(table);
}

void Attempt::put(std::string_view table, std::string_view key, std::string_view value) {
  if (edits_->attempt.wrong_kind) return;
  edits_->too_large |= !apply(Batch().put(table, key, value)).ok();
}
void Attempt::put(std::string_view table, std::string_view key, std::string_view value, Until end) {
  if (edits_->attempt.wrong_kind) return;
  const Result<BatchResult> done = apply(Batch().put(table, key, value, end));
  edits_->too_large |= !done.ok() || done->outcome != Outcome::kApplied;
}

bool Attempt::erase(std::string_view table, std::string_view key) {
  if (edits_->attempt.wrong_kind) return false;
  const Result<BatchResult> done = apply(Batch().erase(table, key));
  edits_->too_large |= !done.ok();
  return done.ok() && done->answers.at(0).number != 0;
}

[[gnu::always_inline]] inline Status Attempt::Edits::apply(Batch& batch, BatchResult& result) {
  if (attempt.wrong_kind) return attempt_met_collection();
  if (!BatchAccess::is_valid(batch)) return BatchAccess::why_invalid(batch);
  BatchAccess::expect(batch, audience, expected);
  value::Reply reply;
  const value::TransactionSections sections = BatchAccess::sections_of(batch);
  if (sections.size() <= kCopiedBytesMax) {
    attempt.run(sections, reply);
  } else {
    attempt.run(BatchAccess::take_valid(batch), reply);
  }
  return BatchAccess::read(reply, expected, result);
}

Result<BatchResult> Attempt::apply(Batch step) {
  BatchResult result;
  if (Status applied = edits_->apply(step, result); !applied.ok()) return applied;
  return result;
}

void Attempt::let_go() {
  edits_->attempt.close();
  Moment::Inside::of(*this).reading.reset();
}

void Attempt::undo() {
  edits_->attempt.undo();
  edits_->attempt.wrong_kind.reset();
  edits_->too_large = false;
  edits_->writers.clear();
  edits_->flushed_by.reset();
}

void Attempt::begin_portion() {
  edits_->attempt.begin_portion();
  if (!edits_->writers.empty()) edits_->writers[edits_->attempt.edits().size()] = 0;
}

bool AttemptPortions::withdraw_last(Attempt& attempt) {
  auto& edits = AttemptAccess::edits(attempt);
  if (edits.too_large || !edits.attempt.withdraw_portion()) return false;
  attempt.begin_portion();  // which forgets the writer of the withdrawn one
  return true;
}

void Attempt::written_by(const Owner& owner) {
  edits_->writers[edits_->attempt.portion_start()] = owners::Owners::number_of(owner);
}

std::optional<Batch> Attempt::prepare(CallTime& call) {
  machine::Attempt& attempt = edits_->attempt;
  const std::chrono::milliseconds now(static_cast<int64_t>(attempt.now().elapsed));
  call.began = std::min(call.began.value_or(now), now);
  const bool fixes_deadlines = attempt.sets_ttl_after_read();
  // Keys that expire during the call may stay, or an attempt that reads many would never finish.
  // But a key with no time left reads as having 1 ms, and that must not be written back.
  const ElapsedMs overdue_before{fixes_deadlines ? now.count() + 1 : call.began->count()};
  // StoreSlot::is_expiry_near() is no shortcut here: the snapshot can have an expired key that the
  // store has removed since.
  Batch removals;
  const store::Reading reading(Moment::Inside::of(*this).slot);
  attempt.for_each_overdue(overdue_before, [&](std::string_view table, std::string_view key) {
    const store::Table* const stored = reading.table(table);
    if (stored != nullptr && stored->is_expiry_paused()) return;
    BatchAccess::edit(removals,
                      {.kind = value::OperationKind::kExpire, .table = table, .key = key});
  });
  const ElapsedMs began{call.began->count()};
  add_field_removals(attempt, reading, attempt.has_read_due_field() ? overdue_before : began,
                     removals);
  if (removals.edits() > 0 || (fixes_deadlines && !call.is_current)) return removals;
  attempt.fix_deadlines();
  return std::nullopt;
}

bool Attempt::changes() const {
  const machine::Attempt& attempt = edits_->attempt;
  return !attempt.edits().empty() || edits_->too_large || attempt.is_broken() ||
         attempt.wrong_kind || edits_->overlooked_table() != nullptr;
}

Batch Attempt::batch() const {
  Batch batch;
  if (edits_->too_large || edits_->attempt.is_broken()) BatchAccess::refuse(batch);
  if (edits_->overlooked_table() != nullptr) BatchAccess::refuse_for_hidden_keys(batch);
  BatchAccess::flushed_by(batch) = edits_->flushed_by;
  edits_->attempt.for_each_guard(
      [&batch](const value::Condition& guard) { BatchAccess::condition(batch, guard); });
  const std::vector<value::Operation>& edits = edits_->attempt.edits();
  const std::vector<bool> replaced = replaced_values(edits);
  for (size_t i = 0; i < edits.size(); ++i) {
    value::Operation edit = edits[i];
    // The put itself stays, because it causes an event and determines the key's TTL.
    if (!replaced.empty() && replaced[i]) edit.value = {};
    BatchAccess::edit(batch, edit);
    if (!edits_->writers.empty() && (i == 0 || edit.step == value::Step::kPortion)) {
      const auto writer = edits_->writers.find(i);
      BatchAccess::writers_of(batch).push_back(writer == edits_->writers.end() ? 0
                                                                               : writer->second);
    }
  }
  // The snapshot may be stale, so the log decides: either a guard fails, or this does.
  if (const auto& wrong = edits_->attempt.wrong_kind) batch.get(wrong->table, wrong->key);
  // One guard for each table may fit where those of its keys do not. Any other write to the table
  // is then a conflict.
  if (!BatchAccess::is_valid(batch) && Moment::Inside::of(*this).reading &&
      edits_->attempt.guard_unchanged_tables(Revision(UINT64_MAX))) [[unlikely]] {
    batch = this->batch();
  }
  return batch;
}

void Detail::fail_for_kind(Attempt& attempt) {
  AttemptAccess::edits(attempt).attempt.wrong_kind = machine::Attempt::WrongKind();
}

bool Detail::take_wrong_kind(Attempt& attempt) {
  return std::exchange(AttemptAccess::edits(attempt).attempt.wrong_kind, std::nullopt).has_value();
}

Batch& Detail::begin_step(Attempt& attempt) {
  // A copy, unlike a move, leaves the memory in place.
  static const Batch kOneStep = std::move(Batch().step());
  return AttemptAccess::edits(attempt).step = kOneStep;
}

Status Detail::apply_step(Attempt& attempt, BatchResult*& result) {
  auto& edits = AttemptAccess::edits(attempt);
  Status applied = edits.apply(edits.step, edits.step_result);
  if (applied.ok()) result = &edits.step_result.steps.at(0);
  return applied;
}

void Detail::expect_edits(Attempt& attempt, size_t count) {
  AttemptAccess::edits(attempt).attempt.expect_edits(count);
}

bool Detail::is_spent(const Attempt& attempt) {
  const machine::Attempt& inside = AttemptAccess::edits(attempt).attempt;
  return inside.wrong_kind || inside.is_spent();
}

bool Detail::guard_unchanged_tables(Attempt& attempt, uint64_t revision) {
  return AttemptAccess::edits(attempt).attempt.guard_unchanged_tables(Revision(revision));
}

}  // namespace ram
