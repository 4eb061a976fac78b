// Keys with a TTL, which clients at every node set, renew and read.
//
// The checkers treat an expiry as a write without a client, which may take effect at any time after
// the TTL has passed, or never. So linearizability fails if a key expires early, if a renewed key
// expires, or if another node does not know of the expiry.
#include <set>

#include "sim/workloads/workload.h"

namespace ram::sim {

using std::chrono::milliseconds;
using value::OperationKind;
using Kind = KeyOperation::Kind;
using Ending = StoreOperation::Ending;

namespace {

constexpr Duration kKeyGeneration = std::chrono::seconds(3);

class ExpiringKeys final : public Workload {
 public:
  explicit ExpiringKeys(const Scene& scene) : Workload(scene), deadlines_(make_deadlines(scene)) {}

  void act(Place& place, Random& random, Next next) override {
    if (random.one_in(8)) return deadlines_->act(place, random, std::move(next));
    const KeyName key = draw_key(random);
    if (random.one_in(2)) {
      read(place, key, std::move(next));
    } else if (random.one_in(2)) {
      put(place, key, milliseconds(random.between(5, kEndsAfterMaxMs)), std::move(next));
    } else {
      renew_late(place, key, random, std::move(next));
    }
  }
  void look(Place& place, Random& random, Next next) override {
    read(place, draw_key(random), std::move(next));
  }

  std::vector<KeyName> keys() const override { return {used_.begin(), used_.end()}; }
  bool tracked() const override { return false; }
  void saw_all(const StoreOperation& operation) override {
    for (size_t i = 0; i < operation.keys.size(); ++i) record_get(operation, i);
  }

 private:
  KeyName draw_key(Random& random) {
    const auto generation = scene_.world.now().time_since_epoch() / kKeyGeneration;
    KeyName key{"ends", "k" + std::to_string(random.below(3)) + "." + std::to_string(generation)};
    used_.insert(key);
    return key;
  }

  void record_get(const StoreOperation& operation, size_t i) {
    scene_.history.keys[operation.keys[i]].push_back({.kind = Kind::kGet,
                                                      .begun = operation.begun,
                                                      .ended = operation.ended,
                                                      .value = number_in(operation.seen[i].value),
                                                      .revision = operation.revision});
  }

  void read(Place& place, const KeyName& key, Next next) {
    scene_.calls.read(place, {key}, /*tracked=*/false, {},
                      [this, next = std::move(next)](const StoreOperation& operation) {
                        if (operation.ending == Ending::kDone) record_get(operation, 0);
                        next();
                      });
  }

  // Renews the key just when its TTL passes, so its removal may be under way.
  void renew_late(Place& place, const KeyName& key, Random& random, Next next) {
    const auto lasts = milliseconds(random.between(5, 200));
    Place& other = *scene_.places[random.below(scene_.places.size())];
    const auto late = std::chrono::microseconds(random.below(5'000));
    // The key must still be there just before that.
    scene_.world.after(lasts - milliseconds(4), [this, &other, key] {
      if (other.lives()) read(other, key, [] {});
    });
    scene_.world.after(lasts + late, [this, &other, key, next = std::move(next)] {
      if (other.lives()) {
        put(other, key, milliseconds(kEndsAfterMaxMs), next);
      } else {
        next();
      }
    });
    put(place, key, lasts, [] {});
  }

  void put(Place& place, const KeyName& key, milliseconds lasts, Next next) {
    const int64_t value = scene_.calls.unique_value();
    const Edit edit{.kind = OperationKind::kPutUntil,
                    .key = key,
                    .value = std::to_string(value),
                    .delta = lasts.count()};
    // Cluster time counts whole milliseconds.
    scene_.world.after(lasts - milliseconds(1), [this, key, value] { may_go(key, value); });
    scene_.calls.write(
        place, {{.edits = {edit}}, /*tracked=*/false}, {},
        [this, key, value, next = std::move(next)](const StoreOperation& operation) {
          if (operation.ending != Ending::kRefused) {
            scene_.history.keys[key].push_back({.kind = Kind::kPut,
                                                .argument = value,
                                                .unknown = operation.ending == Ending::kUnknown,
                                                .begun = operation.begun,
                                                .ended = operation.ended,
                                                .revision = operation.revision});
          }
          next();
        });
  }

  void may_go(const KeyName& key, int64_t value) {
    const Tick begun = scene_.world.tick();
    scene_.history.keys[key].push_back(
        {.kind = Kind::kExpire, .expected = value, .unknown = true, .begun = begun});
    StoreOperation removal;
    removal.is_write = true;
    removal.begun = begun;
    removal.transaction.edits = {{.kind = OperationKind::kExpire, .key = key}};
    scene_.history.operations.push_back(std::move(removal));
  }

  const std::unique_ptr<Workload> deadlines_;
  std::set<KeyName> used_;
};

}  // namespace

std::unique_ptr<Workload> make_expiring_keys(const Scene& scene) {
  return std::make_unique<ExpiringKeys>(scene);
}

}  // namespace ram::sim
