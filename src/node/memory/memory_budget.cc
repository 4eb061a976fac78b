#include "node/memory/memory_budget.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/level.h"
#include "base/limits.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

constexpr ElapsedMs kWheneverItEnds{INT64_MAX};

// How many keys an eviction found as it had seen them.
uint64_t removed_by(const value::Reply& reply) {
  uint64_t removed = 0;
  value::AnswerReader reader(reply);
  for (value::Answer answer; reader.next(answer);) removed += answer.number == 1 ? 1 : 0;
  return removed;
}

// A removal of the keys that end next, as many as take `bytes` and fit a record; empty: there are
// none. Mostly a few do, and a walk costs by what it hands out: each asks for twice as many as the
// one before, and passes over what that had.
std::string eviction_of(const store::Store& store, size_t bytes) {
  std::string operations;
  size_t count = 0, given_back = 0;
  Level level{};
  const auto is_enough = [&] {
    return given_back >= bytes || count == kExpiredPerRecordMax ||
           operations.size() >= kRecordBytesWanted;
  };
  for (size_t asked = 4; !is_enough(); asked = std::min(2 * asked, kExpiredPerRecordMax)) {
    size_t seen = 0;
    const auto add = [&](const store::Table& table, const store::Entry& entry) {
      if (seen++ < count || is_enough()) return;
      level = value::encode(operations, {.kind = value::OperationKind::kRemove,
                                         .why = value::Gone::kEvicted,
                                         .table = table.name(),
                                         .key = entry.key(),
                                         .revision = entry.revision()});
      ++count;
      given_back += entry.bytes();
    };
    if (store.due(kWheneverItEnds, asked, add, store::Store::Whose::kClients) < asked) break;
  }
  if (count == 0) return {};
  return value::encode_transaction(0, {}, count, operations, level);
}

}  // namespace

void MemoryBudget::look(const consensus::Configuration& members, size_t bytes, Log& log) {
  const MemoryLimit limit = least_memory(members, bytes_max_);
  if (limit != limit_ && !limit.whose.empty()) {
    log.info("the data may take " + std::to_string(limit.bytes >> 20) + " MiB at most, as " +
             limit.whose + " allows no more (--max-memory): all nodes hold the same");
  }
  limit_ = limit;
  warn(bytes, log);
}

// Once, and again only if there was room in between. Caches are full as a rule.
void MemoryBudget::warn(size_t bytes, Log& log) {
  const size_t hundredth = limit_.bytes / 100;
  const bool was = std::exchange(nearly_full_, bytes > (nearly_full_ ? 80U : 90U) * hundredth);
  if (!nearly_full_ || was || when_full_ == WhenFull::kExpireFirst) return;
  log.warning("the data takes " + std::to_string(bytes / hundredth) +
              " % of the memory that it may have; when that is full, writes are refused: erase "
              "something, or start all nodes with a higher --max-memory");
}

bool MemoryBudget::admits(const store::Store& store, std::string_view transaction) {
  // Old versions wait until there is a batch of them: so much is as good as free.
  const size_t taken = store.memory_bytes() - std::min(store.limbo_bytes(), kLimboBatchBytes);
  const size_t wanted = taken + transaction.size();
  if (wanted <= limit_.bytes || !value::may_grow(transaction)) return true;
  if (when_full_ != WhenFull::kExpireFirst) return false;
  if (wanted > limit_.bytes + store.ending_bytes()) return false;
  if (need_ == Need::kNone) need_ = Need::kRoom;
  return true;
}

std::string MemoryBudget::next_eviction(const store::Store& store, size_t bytes) {
  RAM_CHECK(!evicts());
  if (need_ == Need::kNone) return {};
  need_ = Need::kNone;
  if (bytes <= limit_.bytes) return {};
  std::string eviction = eviction_of(store, bytes - limit_.bytes);
  if (!eviction.empty()) need_ = Need::kUnderWay;
  return eviction;
}

void MemoryBudget::on_evicted(const value::Reply* reply) {
  need_ = Need::kRoom;  // as far as is known
  if (reply != nullptr) evicted_keys_ += removed_by(*reply);
}

}  // namespace ram::node
