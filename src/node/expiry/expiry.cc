#include "node/expiry/expiry.h"

#include <algorithm>
#include <chrono>
#include <limits>

#include "base/level.h"
#include "base/limits.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

using std::chrono::milliseconds;

constexpr ElapsedMs kEver{std::numeric_limits<int64_t>::max()};
// What the clocks of leader and loop may differ by in this time does not matter.
constexpr milliseconds kLookAgain = std::chrono::minutes(1);

// Of keys that end by `until`, nearest first: as many as one record holds, and `more`.
std::vector<std::string> removals_of(const store::Store& store, ElapsedMs until, size_t per_record,
                                     size_t more) {
  std::vector<std::string> removals;
  std::string operations;
  size_t count = 0;
  Level level{};
  const auto close = [&] {
    removals.push_back(value::encode_transaction(0, {}, count, operations, level));
    operations.clear();
    count = 0;
  };
  const auto add = [&](const store::Table& table, const store::Entry& entry) {
    if (!removals.empty()) {  // the first is full early if keys are long
      if (more == 0) return;
      --more;
    }
    level = value::encode(
        operations,
        {.kind = value::OperationKind::kExpire, .table = table.name(), .key = entry.key()});
    if (++count == per_record || operations.size() >= kRecordBytesWanted) close();
  };
  store.due(until, per_record + more, add);
  if (count > 0) close();
  return removals;
}

}  // namespace

std::vector<std::string> Expiry::next_round(const store::Store& store, uint64_t expired,
                                            Instant now, ElapsedMs time) {
  next_look_ = kNever;
  if (under_way_ > 0) return {};
  const uint64_t ends = store.ending() + expired;
  const uint64_t added = ends - std::min(ends, ends_at_round_.value_or(ends));
  ends_at_round_.reset();
  if (store.ending() == 0) return {};
  // Whole milliseconds: what began late in one lasts until that much into another.
  const ElapsedMs passed{static_cast<int64_t>(time) - 1};
  std::vector<std::string> removals = removals_of(store, passed, round_keys_, added);
  if (!removals.empty()) {
    under_way_ = removals.size();
    ends_at_round_ = ends;
    return removals;
  }
  store.due(kEver, 1, [&](const store::Table&, const store::Entry& entry) {
    const int64_t left = static_cast<int64_t>(entry.end()->at) - static_cast<int64_t>(passed);
    next_look_ = now + milliseconds(std::min<int64_t>(left, kLookAgain.count()));
  });
  return {};
}

}  // namespace ram::node
