#include "node/listeners/delta_history.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/codec.h"
#include "store/large_value.h"
#include "value/strings/paged_string.h"

namespace ram::node {
namespace delta_history {

// What the history is charged for a delta, besides its bytes.
constexpr size_t kOverheadBytes = 160;
constexpr size_t kRunBytes = 8;
// Each step of the search compares parts that are this much shorter than those of the last.
constexpr size_t kFanOut = 16;

// Appends `offset:varint run:bytes` for the parts of `now` that differ from `old`. Both have the
// same length, and begin at `offset`. Stops once `runs` exceeds `bytes_max`.
void append_differences(std::string_view old, std::string_view now, size_t offset, size_t bytes_max,
                        std::string& runs) {
  const size_t step = std::max(now.size() / kFanOut, kRunBytes);
  for (size_t at = 0; at < now.size() && runs.size() <= bytes_max; at += step) {
    const std::string_view part = now.substr(at, step);
    if (part == old.substr(at, step)) continue;
    if (part.size() > kRunBytes) {
      append_differences(old.substr(at, step), part, offset + at, bytes_max, runs);
    } else {
      Writer(runs).varint(offset + at);
      Writer(runs).bytes(part);
    }
  }
}

// Returns nullopt if `now` is shorter than `old`, or if the runs exceed `bytes_max`.
std::optional<std::string> runs_between(std::string_view old, std::string_view now,
                                        size_t bytes_max) {
  if (now.size() < old.size() || now.size() - old.size() > bytes_max) return std::nullopt;
  std::string runs;
  if (now.size() > old.size()) {
    Writer(runs).varint(old.size());
    Writer(runs).bytes(now.substr(old.size()));
  }
  append_differences(old, now.substr(0, old.size()), 0, bytes_max, runs);
  if (runs.size() > bytes_max) return std::nullopt;
  return runs;
}

void apply_runs(std::string_view runs, std::string& bytes) {
  for (Reader reader(runs); !reader.rest().empty();) {
    const uint64_t offset = reader.varint();
    const std::string_view run = reader.bytes();
    bytes.replace(offset, run.size(), run);
  }
}

}  // namespace delta_history

struct DeltaHistory::Delta {
  std::string replay() const {
    std::string bytes = previous != nullptr ? previous->replay() : std::string(base.view());
    delta_history::apply_runs(runs, bytes);
    return bytes;
  }

  std::shared_ptr<const Delta> previous;
  SharedBytes base;  // only in the first delta of a chain
  std::string runs;
};

class DeltaHistory::Value final : public changes::DeferredValue {
 public:
  explicit Value(std::shared_ptr<const Delta> delta) : delta_(std::move(delta)) {}

  std::optional<std::string> read() const override { return delta_->replay(); }

 private:
  const std::shared_ptr<const Delta> delta_;
};

void DeltaHistory::note(Revision revision, std::string_view table, std::string_view key,
                        uint64_t key_hash, std::string_view value, const SharedBytes* stored) {
  if (!history_.keeps_any() || value.size() > value::kContiguousBytesMax) {
    if (value.size() <= store::LargeValue::kInSlabBytesMax) stored = nullptr;
    if (stored != nullptr) value = stored->view();
    return history_.note(revision, table, key, value, Cause::kPut, stored);
  }
  Chain& chain = chains_[key_hash % kChains];
  std::optional<std::string> runs;
  if (chain.key_hash == key_hash && chain.deltas < kDeltasPerChainMax) {
    const std::string_view old = chain.deltas == 0 ? chain.base.view() : chain.newest;
    runs = delta_history::runs_between(old, value, kDeltaBytesMax);
  }
  if (!runs) {
    chain = {.key_hash = key_hash,
             .base = stored != nullptr ? *stored : SharedBytes(std::string(value)),
             .newest = {},
             .last = nullptr,
             .is_base_stored = stored != nullptr};
    // That copies nothing if the value lies in the record, as that of a SET does.
    if (stored != nullptr) return history_.note(revision, table, key, value, Cause::kPut);
    return history_.note(revision, table, key, chain.base.view(), Cause::kPut, &chain.base);
  }
  history_.charge(delta_history::kOverheadBytes + runs->size());
  if (std::exchange(chain.is_base_stored, false)) {
    chain.base = SharedBytes(std::string(chain.base.view()));
    history_.charge(chain.base.size());
  }
  if (chain.deltas++ == 0) {
    chain.newest = value;
  } else {
    delta_history::apply_runs(*runs, chain.newest);
  }
  chain.last = std::make_shared<const Delta>(
      Delta{std::move(chain.last), std::exchange(chain.base, {}), *std::move(runs)});
  history_.note(revision, table, key, std::make_unique<Value>(chain.last));
}

void DeltaHistory::forget() {
  chains_.fill(Chain());
}

}  // namespace ram::node
