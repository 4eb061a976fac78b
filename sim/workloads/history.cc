#include "sim/workloads/history.h"

#include "base/limits.h"

namespace ram::sim {

namespace {

// What became of an operation, when all above `revision` may be lost.
enum class Fate : uint8_t { kLasts, kUnknown, kNeverWas };

// The first is what its writer was told; those that follow nobody was.
void keep_as_told(StoreOperation& operation) {
  if (operation.revision_told == 0) operation.revision_told = operation.revision;
}

}  // namespace

void History::lose(uint64_t revision, Tick until, uint64_t inherited, bool may_diverge) {
  const auto fate = [&](bool writes, uint64_t made, Tick ended) {
    if (made == 0 ? ended <= until : made <= revision) return Fate::kLasts;
    // A write whose condition failed can succeed only in a log with another order.
    return writes && (made != 0 || may_diverge) ? Fate::kUnknown : Fate::kNeverWas;
  };
  std::erase_if(operations, [&](StoreOperation& operation) {
    if (operation.ending != StoreOperation::Ending::kDone) return false;
    const Fate fate_of = fate(operation.is_write, operation.revision, operation.ended);
    if (fate_of == Fate::kUnknown) {
      ++counters.writes_lost;
      operation.ending = StoreOperation::Ending::kUnknown;
      keep_as_told(operation);
      operation.revision = 0;
    }
    return fate_of == Fate::kNeverWas;
  });
  for (auto& [key, history] : keys) {
    std::erase_if(history, [&](KeyOperation& operation) {
      if (operation.unknown) return false;
      const bool writes = operation.kind != KeyOperation::Kind::kGet;
      const Fate fate_of = fate(writes, operation.revision, operation.ended);
      if (fate_of == Fate::kUnknown) operation.unknown = true;
      return fate_of == Fate::kNeverWas;
    });
  }
  std::erase_if(lists, [&](ListTransaction& ran) {
    if (ran.unknown) return false;
    const Fate fate_of = fate(!ran.appended.empty(), ran.revision, ran.ended);
    if (fate_of == Fate::kUnknown) ran.unknown = true;
    return fate_of == Fate::kNeverWas;
  });
  std::erase_if(found_at, [&](const auto& found) { return found.second > revision; });
  rename_above(inherited);
}

void History::rename_above(uint64_t inherited) {
  const auto rename = [inherited](uint64_t& revision) {
    if (revision > inherited) revision += kRevisionsLostMax;
  };
  for (StoreOperation& operation : operations) {
    if (operation.is_write && operation.revision > inherited) keep_as_told(operation);
    rename(operation.revision);
    for (Condition& condition : operation.transaction.conditions) rename(condition.revision);
    for (Version& version : operation.seen) rename(version.revision);
  }
  for (auto& [key, history] : keys) {
    for (KeyOperation& operation : history) rename(operation.revision);
  }
  for (ListTransaction& ran : lists) rename(ran.revision);
  for (auto& [value, revision] : found_at) rename(revision);
}

}  // namespace ram::sim
