// What commands do with deadlines. Each action has keys of its own.
//
// - A TTL that a transaction reads and writes back leaves the deadline unchanged. It might as well
// be
//   a new TTL of the same length, so the key also has to last that long from the start of the call.
// - A write does not see a key that its node knows to be overdue, whatever else waits for removal.
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "machine/attempt.h"
#include "sim/mutants/injected.h"
#include "sim/workloads/applied_stamp.h"
#include "sim/workloads/workload.h"
#include "store/reading.h"
#include "value/answer.h"
#include "value/transaction_codec.h"

namespace ram::sim {
namespace {
namespace deadlines {

using std::chrono::milliseconds;
using value::Operation;
using value::OperationKind;

constexpr std::string_view kDeadlinesTable = "deadlines";
// More than a round of expiry removes, where the run makes rounds small.
constexpr int kBacklog = 8;

std::string transaction_of(const std::vector<Operation>& edits) {
  std::string bytes;
  for (const Operation& edit : edits) value::encode(bytes, edit);
  return value::encode_transaction(0, {}, edits.size(), bytes, kLevelOne);
}

Operation put_for(std::string_view key, int64_t ms) {
  return {
      .kind = OperationKind::kPutUntil, .table = kDeadlinesTable, .key = key, .until = {.ms = ms}};
}

std::optional<End> deadline_at(const Place& place, const std::string& key) {
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table(kDeadlinesTable);
  const store::Entry* const entry =
      table == nullptr ? nullptr : reading.find(*table, reading.store().key(key));
  return entry == nullptr ? std::nullopt : entry->end();
}

class Deadlines final : public Workload {
 public:
  explicit Deadlines(const Scene& scene) : Workload(scene) {}

  void act(Place& place, Random& random, Next next) override {
    const Key key{.place = &place, .node = place.id(), .name = "d" + std::to_string(++keys_)};
    const auto ttl = milliseconds(random.between(20, 400));
    if (random.one_in(2)) {
      const auto wait = milliseconds(random.below(static_cast<uint64_t>(ttl.count())));
      put(key, ttl, 0, [this, key, wait] { later(key, wait, [this, key] { write_back(key); }); });
    } else {
      put(key, ttl, kBacklog,
          [this, key, ttl] { later(key, ttl, [this, key] { probe(key, 20); }); });
    }
    scene_.world.after(milliseconds(20), std::move(next));
  }

  std::vector<KeyName> keys() const override { return {}; }

 private:
  struct Key {
    Place* place;
    NodeId node;
    std::string name;
    bool is_reachable() const { return place->lives() && place->id() == node; }
  };
  using Applied = std::function<void(const value::Reply& reply)>;

  void later(const Key& key, Duration wait, std::function<void()> step) {
    scene_.world.after(wait, [key, step = std::move(step)] {
      if (key.is_reachable()) step();
    });
  }

  // Tells the checkers that count revisions that `count` writes may take effect from now on.
  void note_writes(const Key& key, int count) {
    for (int i = 0; i < count; ++i) {
      StoreOperation write;
      write.is_write = true;
      write.begun = scene_.world.tick();
      write.transaction.edits = {
          {.kind = OperationKind::kExpire, .key = {std::string(kDeadlinesTable), key.name}}};
      scene_.history.operations.push_back(std::move(write));
    }
  }

  void submit(const Key& key, std::string transaction, Applied applied) {
    key.place->deliver_writes([this, key, transaction = std::move(transaction),
                               applied = std::move(applied)](node::NodeCore& core, Instant now) {
      core.submit(
          now, transaction, now + scene_.swarm.request_timeout,
          [key, applied](const Status& status, const value::Reply* reply) {
            if (status.ok() && key.is_reachable() && reply->outcome == value::Outcome::kApplied) {
              applied(*reply);
            }
          });
    });
  }

  // With `others` keys that expire just before it.
  void put(const Key& key, milliseconds ttl, int others, std::function<void()> then) {
    std::vector<std::string> names;
    names.reserve(static_cast<size_t>(others));
    std::vector<Operation> edits{put_for(key.name, ttl.count())};
    for (int i = 0; i < others; ++i) {
      edits.push_back(
          put_for(names.emplace_back(key.name + "." + std::to_string(i)), ttl.count() - 1));
    }
    note_writes(key, 2 + others);
    submit(key, transaction_of(edits), [then = std::move(then)](const value::Reply&) { then(); });
  }

  // As Node::transact does it: an empty write brings the current time.
  void write_back(const Key& key) {
    const WorldTime began = scene_.world.now();
    if (injected::bug("ttl-old-time")) return attempt_write_back(key, began);
    submit(key, transaction_of({}), [this, key, began](const value::Reply&) {
      later(key, Duration(0), [this, key, began] { attempt_write_back(key, began); });
    });
  }

  void attempt_write_back(const Key& key, WorldTime began) {
    const store::StoreSlot& slot = key.place->slot();
    const bool is_old = injected::bug("ttl-old-time");
    const ElapsedMs time = is_old ? slot.time() : slot.time_now();
    const store::Reading reading(slot);
    machine::Attempt attempt(reading, {.stamp = time, .wall = slot.wall(time), .elapsed = time});
    const std::optional<End> end = attempt.look(kDeadlinesTable, key.name).end();
    if (!end || end->at <= time) return;
    attempt.note_ttl_read(kDeadlinesTable, key.name);
    const milliseconds ttl(static_cast<int64_t>(end->at) - static_cast<int64_t>(time));
    value::Reply reply;
    attempt.run(transaction_of({put_for(key.name, ttl.count())}), reply);
    attempt.fix_deadlines();

    std::string guards;
    attempt.for_each_guard([&](const value::Condition& guard) { value::encode(guards, guard); });
    std::string edits;
    value::encode(edits, attempt.edits().at(0));
    note_writes(key, 1);
    submit(key, value::encode_transaction(1, guards, 1, edits, kLevelOne),
           [this, key, end, due = began + ttl](const value::Reply&) {
             check_written_back(key, *end, due);
           });
  }

  void check_written_back(const Key& key, const End& before, WorldTime due) {
    if (deadline_at(*key.place, key.name).value_or(before) != before) {
      fail("the deadline of " + key.name + " moved when its TTL was written back");
    }
    const Duration left = due - scene_.world.now() - std::chrono::microseconds(1);
    if (left <= Duration::zero()) return;
    later(key, left, [this, key] {
      if (key.place->slot().has_data() && !deadline_at(*key.place, key.name))
        fail(key.name + " expired before its new TTL was over");
    });
  }

  // Reads the key in a write as soon as it is overdue. Checks for that at most `times` more times.
  void probe(const Key& key, int times) {
    const std::optional<End> end = deadline_at(*key.place, key.name);
    const node::NodeCore& core = key.place->core();
    if (!end) return;
    if (applied_stamp(core) <= end->at || !key.place->slot().is_expiry_near()) {
      if (times > 0) later(key, milliseconds(1), [this, key, times] { probe(key, times - 1); });
      return;
    }
    const Operation get{.kind = OperationKind::kGet, .table = kDeadlinesTable, .key = key.name};
    submit(key, transaction_of({get}), [this, key](const value::Reply& reply) {
      value::AnswerReader answers(reply);
      if (value::Answer answer; answers.next(answer) && answer.value) {
        fail("a write at " + key.place->name() + " saw " + key.name + ", which was overdue");
      }
    });
  }

  uint64_t keys_ = 0;
};

}  // namespace deadlines
}  // namespace

std::unique_ptr<Workload> make_deadlines(const Scene& scene) {
  return std::make_unique<deadlines::Deadlines>(scene);
}

}  // namespace ram::sim
