#include "node/memory/compactor.h"

#include <algorithm>
#include <chrono>

namespace ram::node {
namespace {
namespace compactor {

// A pass is worthwhile if it frees 1/kSpareOneIn of the data plus kSpareBytesMin. With the rounding
// of block sizes, the slabs then stay below 1.2 times the data.
constexpr size_t kSpareOneIn = 12;
constexpr size_t kSpareBytesMin = size_t{4} << 20;

// The delay before a pass, unless memory use grows meanwhile. It doubles while passes do not help.
constexpr Duration kDelay = std::chrono::seconds(1);
constexpr int kDoublingsMax = 3;

// The budget is in units of about 100 ns, so steps take a quarter of the time. A late step makes up
// for a few missed ones.
constexpr Duration kStepInterval = std::chrono::milliseconds(1);
constexpr size_t kStepBudget = 2'500;
constexpr int64_t kIntervalsPerStepMax = 3;

}  // namespace compactor
}  // namespace

// The statistics in the status are independent, so they are relaxed. Only `is_requested` orders
// another field: see start().
void Compactor::beat(Instant now) {
  store::Store& store = node_.slot().current();
  store::Compaction& compaction = store.compaction();
  const size_t spare = compaction.spare_bytes();
  status_.spare_bytes.store(spare, std::memory_order_relaxed);
  if (is_running()) return;
  status_.is_running.store(false, std::memory_order_relaxed);  // of an earlier incarnation

  if (const size_t budget = node_.options().limits.forced_compaction; budget > 0) {
    if (!compaction.is_running()) compaction.start(store::Compaction::Moves::kAll);
    return step(budget);
  }
  if (ceiling_.wants_pass(node_.slot().held_bytes(), compaction)) return start(now);
  const size_t allowed = store.memory_bytes() / compactor::kSpareOneIn + compactor::kSpareBytesMin;
  if (spare <= allowed) {
    worthwhile_since_ = kNever;
    passes_in_a_row_ = 0;
    return;
  }
  if (worthwhile_since_ == kNever) {
    worthwhile_since_ = now;
    held_bytes_then_ = store.held_bytes();
  }
  const bool grows = store.held_bytes() > held_bytes_then_ + compactor::kSpareBytesMin;
  if (grows || now - worthwhile_since_ >= compactor::kDelay * (1 << passes_in_a_row_)) {
    passes_in_a_row_ = std::min(passes_in_a_row_ + 1, compactor::kDoublingsMax);
    start(now);
  }
}

void Compactor::start(Instant now) {
  node_.slot().current().compaction().start();
  next_step_ = now;
  worthwhile_since_ = kNever;
  status_.is_running.store(true, std::memory_order_relaxed);
  // release: whoever sees the request gone sees the pass running, or over.
  status_.is_requested.store(false, std::memory_order_release);
}

void Compactor::on_time(Instant now) {
  if (!is_running()) start(now);
  const int64_t intervals = 1 + (now - next_step_) / compactor::kStepInterval;
  step(compactor::kStepBudget *
       static_cast<size_t>(std::min(intervals, compactor::kIntervalsPerStepMax)));
  next_step_ = now + compactor::kStepInterval;
  end_if_finished();
}

void Compactor::keep_below_ceiling(Instant now) {
  const size_t held = node_.slot().held_bytes();
  if (!ceiling_.is_short(held)) return;
  store::Compaction& compaction = node_.slot().current().compaction();
  if (!is_running() && ceiling_.wants_pass(held, compaction)) start(now);
  if (const size_t budget = ceiling_.charge(held, compaction); budget > 0) {
    step(budget);
    end_if_finished();
  }
}

// A snapshot may have replaced the store, which ends the pass too.
void Compactor::end_if_finished() {
  const store::Compaction& compaction = node_.slot().current().compaction();
  if (compaction.is_running()) return;
  next_step_ = kNever;
  status_.spare_bytes.store(compaction.spare_bytes(), std::memory_order_relaxed);
  status_.is_running.store(false, std::memory_order_relaxed);
}

void Compactor::step(size_t budget) {
  const auto& cpu_time = node_.options().cpu_time;
  const Duration before = cpu_time ? cpu_time() : Duration();
  const size_t moved = node_.slot().current().compaction().step(
      budget, [&](const store::Table& table, const store::Entry& old, const store::Entry& copy) {
        listeners_.on_tree_moved(table.name(), old.key(), old.tree(), copy.tree());
      });
  status_.moved_blocks.fetch_add(moved, std::memory_order_relaxed);
  if (!cpu_time) return;
  const auto took_us = static_cast<uint64_t>((cpu_time() - before) / std::chrono::microseconds(1));
  if (took_us > status_.longest_step_us.load(std::memory_order_relaxed)) {
    status_.longest_step_us.store(took_us, std::memory_order_relaxed);
  }
}

}  // namespace ram::node
