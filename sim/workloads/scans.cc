// Scans that continue at another node with each call, while keys and nodes come and go.
//
// Some keys are created together and never deleted, and a scan must return all of them.
#include <set>

#include "sim/workloads/workload.h"
#include "store/reading.h"

namespace ram::sim {

using value::ConditionKind;
using value::OperationKind;
using Ending = StoreOperation::Ending;

namespace {

constexpr const char* kScannedTable = "scans";
constexpr size_t kStaying = 24;
// The number of transient keys, which come and go together. The table then has between a few
// buckets and a few dozen.
constexpr size_t kPassing = 160;
constexpr size_t kStirred = 40;
// A client gives up after kFailedCallsMax failed calls. A scan with more than kCallsMax calls, far
// more than there are keys, counts as endless.
constexpr size_t kFailedCallsMax = 10;
constexpr size_t kCallsMax = 4 * (kStaying + kPassing);

class Scans final : public Workload {
 public:
  explicit Scans(const Scene& scene) : Workload(scene) {
    for (size_t i = 0; i < kStaying; ++i)
      keys_.push_back({kScannedTable, "stays" + std::to_string(i)});
  }

  std::vector<KeyName> keys() const override { return keys_; }

  void act(Place& place, Random& random, Next next) override {
    if (random.one_in(3)) {
      scene_.calls.write(place, {random.one_in(4) ? creation() : stir(random), /*tracked=*/true},
                         {}, [next = std::move(next)](const StoreOperation&) { next(); });
    } else {
      look(place, random, std::move(next));
    }
  }
  void look(Place& place, Random& random, Next next) override {
    call(place, random, {.cluster = place.core().cluster()}, std::move(next));
  }

 private:
  struct Scan {
    ClusterId cluster;
    uint64_t cursor = 0;
    std::set<std::string> seen;
    size_t calls = 0, in_vain = 0;
  };

  Transaction creation() const {
    Transaction transaction{.conditions = {{ConditionKind::kAbsent, keys_.front(), 0}}};
    for (const KeyName& key : keys_) {
      transaction.edits.push_back({.kind = OperationKind::kPut, .key = key, .value = "1"});
    }
    return transaction;
  }
  static Transaction stir(Random& random) {
    Transaction transaction;
    const auto kind = random.one_in(2) ? OperationKind::kPut : OperationKind::kErase;
    const size_t first = random.below(kPassing);
    for (size_t i = 0; i < kStirred; ++i) {
      const size_t number = (first + i) % kPassing;
      transaction.edits.push_back({.kind = kind, .key = {kScannedTable, std::to_string(number)}});
    }
    return transaction;
  }

  // One call of a scan: the node passes a read barrier, then returns some keys.
  void call(Place& place, Random& random, Scan scan, Next next) {
    scene_.calls.read(place, {keys_.front()}, /*tracked=*/true, {},
                      [this, &place, &random, scan = std::move(scan),
                       next = std::move(next)](const StoreOperation& operation) mutable {
                        if (operation.ending != Ending::kDone) {
                          if (++scan.in_vain > kFailedCallsMax) return next();
                        } else if (!operation.seen[0].value || !hand_out(place, random, scan)) {
                          return next();
                        }
                        go_on(random, std::move(scan), std::move(next));
                      });
  }

  // Returns false if the scan is over.
  bool hand_out(const Place& place, Random& random, Scan& scan) {
    // In another cluster, the keys may have been lost and created again.
    if (place.core().cluster() != scan.cluster || !place.slot().has_data()) return false;
    const store::Reading reading(place.slot());
    scan.cursor = reading.scan(
        *reading.table(kScannedTable), scan.cursor, random.between(1, 8),
        [&](const store::Entry& entry) { scan.seen.insert(std::string(entry.key())); });
    if (++scan.calls > kCallsMax) fail("a scan does not end");
    if (scan.cursor != 0) return !scene_.world.failed();
    for (const KeyName& key : keys_) {
      if (!scan.seen.contains(key.key)) fail("a scan left out " + key.key + ", which was there");
    }
    return false;
  }

  void go_on(Random& random, Scan scan, Next next) {
    Place& other = *scene_.places[random.below(scene_.places.size())];
    const Duration pause = std::chrono::microseconds(random.below(20'000));
    scene_.world.after(
        pause, [this, &other, &random, scan = std::move(scan), next = std::move(next)]() mutable {
          if (other.lives()) return call(other, random, std::move(scan), std::move(next));
          if (++scan.in_vain > kFailedCallsMax) return next();
          go_on(random, std::move(scan), std::move(next));
        });
  }

  std::vector<KeyName> keys_;
};

}  // namespace

std::unique_ptr<Workload> make_scans(const Scene& scene) {
  return std::make_unique<Scans>(scene);
}

}  // namespace ram::sim
