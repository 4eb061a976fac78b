// Clients that give hash fields TTLs. They share a few hashes, and each action has its own field.
//
// - A field lasts at least its TTL from the start of the call that set or renewed it, whatever
//   removals are under way.
// - A write does not see a field that its node knows to be overdue.
// - A field that a write has missed does not come back.
// - A split of the shard changes none of this.
//
// The finale checks that all fields are gone in the end, and the digests that the nodes agree.
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "machine/hash_view.h"
#include "sim/workloads/applied_stamp.h"
#include "sim/workloads/workload.h"
#include "store/reading.h"
#include "value/answer.h"
#include "value/collections/field_ttl.h"
#include "value/transaction_codec.h"

namespace ram::sim {
namespace {
namespace field_ttls {

using std::chrono::milliseconds;

constexpr std::string_view kFieldsTable = "field ttls";
constexpr milliseconds kRenewedTtl{500};

struct Field {
  Place* place;
  NodeId node;
  std::string key;
  std::string name;

  bool is_reachable() const { return place->lives() && place->id() == node; }
  SlotRange served() const { return place->slot().current().served_slots().range; }
  std::optional<End> deadline() const {
    const store::Reading reading(place->slot());
    const store::Table* const table = reading.table(kFieldsTable);
    const store::Entry* const entry =
        table == nullptr ? nullptr : reading.find(*table, reading.store().key(key));
    if (entry == nullptr) return std::nullopt;
    return value::find_field(machine::hash_view(*entry), name).value_or(value::HashField()).end;
  }
};

class FieldTtls final : public Workload {
 public:
  explicit FieldTtls(const Scene& scene) : Workload(scene) {}

  void act(Place& place, Random& random, Next next) override {
    scene_.world.after(milliseconds(100), std::move(next));
    if (!place.has_machine()) return;
    const bool is_tree = random.one_in(2);
    const Field field{&place, place.id(), is_tree ? "tree" : "inline",
                      "f" + std::to_string(++fields_)};
    const milliseconds ttl(random.between(20, 400));
    const WorldTime due = scene_.world.now() + ttl;
    const bool renews = random.one_in(2);
    const Duration wait = ttl - milliseconds(renews ? random.below(10) : 10);
    // The others are more than a round of expiry removes, where the run makes rounds small.
    value::ArgumentWriter pairs;
    const std::string text(is_tree ? 200 : 1, 'v');
    for (const char* suffix : {"", "a", "b", "c", "d"}) pairs.add(field.name + suffix).add(text);
    write(field, pairs.in({.kind = value::kHashSetUntil, .until = {.ms = ttl.count()}}),
          [=, this](int64_t) {
            expect_until(field, due);
            later(field, wait,
                  [=, this] { renews ? renew(field, due) : replace_when_overdue(field, 30); });
          });
  }

  std::vector<KeyName> keys() const override { return {}; }

 private:
  void later(const Field& field, Duration wait, std::function<void()> step) {
    scene_.world.after(wait, [field, step = std::move(step)] {
      if (field.is_reachable()) step();
    });
  }

  // `applied` gets the answer, or the first of a list.
  void write(const Field& field, value::Operation edit,
             const std::function<void(int64_t)>& applied) {
    edit.table = kFieldsTable;
    edit.key = field.key;
    // For the checkers that count revisions: this write, and the removal of each field.
    for (uint32_t i = 0; i <= edit.count / 2; ++i) {
      scene_.history.operations.push_back(
          {.is_write = true,
           .begun = scene_.world.tick(),
           .transaction = {.edits = {{.kind = value::OperationKind::kExpire}}}});
    }
    std::string bytes;
    value::encode(bytes, edit);
    const auto done = [field, applied](const Status& status, const value::Reply* reply) {
      if (!status.ok() || !field.is_reachable()) return;
      value::Answer answer;
      if (!value::AnswerReader(*reply).next(answer)) return;
      if (answer.value) value::AnswerReader::of_list(answer).next(answer);
      applied(answer.number);
    };
    field.place->deliver_writes([this, bytes, done](node::NodeCore& core, Instant now) {
      core.submit(now, value::encode_transaction(0, {}, 1, bytes, kLevelThree),
                  now + scene_.swarm.request_timeout, done);
    });
  }

  void expect_until(const Field& field, WorldTime due) {
    const Duration left = due - scene_.world.now() - std::chrono::microseconds(1);
    if (left <= Duration::zero()) return;
    later(field, left, [this, field] {
      for (const Field& held : where_served(field)) {
        if (held.place->slot().has_data() && !held.deadline()) {
          fail("the field " + field.name + " expired before its TTL was over");
        }
      }
    });
  }

  // At its own node, or after a split at the nodes of the child.
  std::vector<Field> where_served(const Field& field) const {
    if (field.served().has_key(field.key)) return {field};
    std::vector<Field> found;
    for (Place* const place : scene_.places) {
      if (!place->lives() || place->core().replica() == nullptr) continue;
      const Field moved{place, place->id(), field.key, field.name};
      if (moved.served().first > field.served().first && moved.served().has_key(field.key))
        found.push_back(moved);
    }
    return found;
  }

  // It races with the removal. `due`: the field has to exist until then.
  void renew(const Field& field, WorldTime due) {
    const WorldTime renewed_due = scene_.world.now() + kRenewedTtl;
    const value::Operation renewal{.kind = value::kSetFieldTtls,
                                   .until = {.ms = kRenewedTtl.count()}};
    write(field, value::ArgumentWriter().add(field.name).in(renewal), [=, this](int64_t answer) {
      if (answer == value::kFieldIsChanged) return expect_until(field, renewed_due);
      if (scene_.world.now() < due) fail("the field " + field.name + " was gone before its time");
      later(field, kRenewedTtl / 2, [=, this] {
        for (const Field& held : where_served(field)) {
          if (held.deadline()) fail("the field " + field.name + " came back");
        }
      });
    });
  }

  // Checks at most `times` more times whether the field is overdue.
  void replace_when_overdue(const Field& field, int times) {
    const std::optional<End> end = field.deadline();
    if (!end || times == 0) return;
    if (applied_stamp(field.place->core()) <= end->at || !field.place->slot().is_expiry_near()) {
      return later(field, milliseconds(1), [=, this] { replace_when_overdue(field, times - 1); });
    }
    const WorldTime due = scene_.world.now() + kRenewedTtl;
    const value::Operation set{.kind = value::kHashSetUntil, .until = {.ms = kRenewedTtl.count()}};
    write(field, value::ArgumentWriter().add(field.name).add("new").in(set),
          [=, this](int64_t added) {
            if (added != 1) fail("a write saw the field " + field.name + ", which was overdue");
            expect_until(field, due);
          });
    // The node still has the old field, so a second removal follows the new one in the log.
    const value::Operation read{.kind = value::kSetFieldTtls, .flags = value::kKeepsFieldTtls};
    write(field, value::ArgumentWriter().add(field.name).in(read), [](int64_t) {});
  }

  uint64_t fields_ = 0;
};

}  // namespace field_ttls
}  // namespace

std::unique_ptr<Workload> make_field_ttls(const Scene& scene) {
  return std::make_unique<field_ttls::FieldTtls>(scene);
}

}  // namespace ram::sim
