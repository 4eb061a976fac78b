// Import mode begins and ends at random. Meanwhile loaders count in an imported key whose deadline
// is past, other clients try to write that key, and late removals arrive for it.
//
// - A loader also counts in an ordinary table. The two counts stay equal.
// - Another client's write is never applied while the mode is on, and never refused while it is
// off.
// - Each node pauses expiry exactly while the mode is on, also after a snapshot. The finale checks
//   that the key expires in the end.
//
// Each check looks at a single state, so it also holds after a recovery has lost writes.
#include "sim/workloads/imports.h"

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/store.h"
#include "value/answer.h"
#include "value/tables/import_mode.h"
#include "value/transaction_codec.h"

namespace ram::sim {
namespace {
namespace imports {

using std::chrono::milliseconds;
using value::Condition;
using value::ConditionKind;
using value::Operation;
using value::OperationKind;
using value::Outcome;

constexpr std::string_view kImported = "imported";
constexpr std::string_view kOrdinary = "not imported";
constexpr std::string_view kCount = "count";
constexpr Condition kIsOn{ConditionKind::kPresent, value::kImportsTable, kImported, {}};
constexpr Condition kIsOff{ConditionKind::kAbsent, value::kImportsTable, kImported, {}};
constexpr Condition kMayBegin{ConditionKind::kAbsent, kOrdinary, "finished", {}};
constexpr Operation kEnd{.kind = OperationKind::kClear, .table = value::kImportsTable};

Operation on_count(OperationKind kind, std::string_view table) {
  return {
      .kind = kind, .table = table, .key = kCount, .delta = 1, .until = {.ms = 1, .is_wall = true}};
}

class Imports final : public Workload {
 public:
  explicit Imports(const Scene& scene) : Workload(scene) {}

  void act(Place& place, Random& random, Next next) override {
    scene_.world.after(milliseconds(200), std::move(next));
    if (!place.has_machine()) return;
    check_paused(place);
    const uint64_t draw = random.below(32);
    if (draw == 0) {
      submit(place, {}, {value::kImportOperation, kEnd});
    } else if (draw < 6) {
      begin(place);
    } else if (draw < 10) {
      submit(place, {}, {on_count(OperationKind::kExpire, kImported)});
    } else if (draw < 16) {
      intrude(place, /*is_on=*/draw % 2 == 0);
    } else {
      load(place);
    }
  }

  void finish() override {
    Place& place = *scene_.places.front();
    for (int tries = 0; has_begun_ && !is_finished_ && !scene_.world.failed(); ++tries) {
      if (tries == 300) return fail("import mode could not be ended");
      const Operation close{.kind = OperationKind::kPut, .table = kOrdinary, .key = kMayBegin.key};
      submit(place, {}, {value::kImportOperation, kEnd, close}, [this](const value::Reply& reply) {
        is_finished_ |= reply.outcome == Outcome::kApplied;
      });
      scene_.world.run_until(scene_.world.now() + milliseconds(200));
    }
  }

  std::vector<KeyName> keys() const override { return {}; }

 private:
  using Check = std::function<void(const value::Reply& reply)>;

  void begin(Place& place) {
    has_begun_ = true;
    submit(place, {kIsOff, kMayBegin},
           {value::kImportOperation,
            on_count(OperationKind::kErase, kImported),
            on_count(OperationKind::kErase, kOrdinary),
            {.kind = OperationKind::kPut, .table = value::kImportsTable, .key = kImported}});
  }

  void load(Place& place) {
    submit(place, {kIsOn},
           {on_count(OperationKind::kAdd, kOrdinary), value::kImportOperation,
            on_count(OperationKind::kAdd, kImported), on_count(OperationKind::kSetEnd, kImported)},
           [this](const value::Reply& reply) {
             if (reply.outcome == Outcome::kReadOnly) fail("import mode refused a loader");
             std::vector<int64_t> numbers;
             value::AnswerReader answers(reply);
             for (value::Answer answer; answers.next(answer);) numbers.push_back(answer.number);
             if (numbers.empty() || numbers[0] == numbers[2]) return;
             fail("an imported key counts " + std::to_string(numbers[2]) + " of " +
                  std::to_string(numbers[0]) + " writes");
           });
  }

  void intrude(Place& place, bool is_on) {
    Operation add = on_count(OperationKind::kAdd, kImported);
    add.step = value::Step::kAlone;
    submit(place, {is_on ? kIsOn : kIsOff}, {add}, [this, is_on](const value::Reply& reply) {
      if (is_on && reply.outcome == Outcome::kApplied) fail("import mode took another's write");
      if (!is_on && reply.outcome == Outcome::kReadOnly) fail("import mode has outlasted its end");
    });
  }

  void check_paused(const Place& place) {
    const store::Store& store = place.slot().current();
    const store::Table* const table = store.find_table(kImported);
    const store::Table* const rows = store.find_table(value::kImportsTable);
    if (table == nullptr || store.size(*table) == 0) return;
    if (table->is_expiry_paused() != (rows != nullptr && store.size(*rows) > 0)) {
      fail("expiry at " + place.name() + " does not follow import mode");
    }
  }

  void submit(Place& place, const std::vector<Condition>& conditions,
              const std::vector<Operation>& edits, Check check = nullptr) {
    // For the checkers that count revisions: this write, and an expiry that it may lead to.
    for (int i = 0; i < 2; ++i) {
      StoreOperation write;
      write.is_write = true;
      write.begun = scene_.world.tick();
      write.transaction.edits = {
          {.kind = OperationKind::kExpire, .key = {std::string(kImported), std::string(kCount)}}};
      scene_.history.operations.push_back(std::move(write));
    }
    std::string guards;
    for (const Condition& condition : conditions) value::encode(guards, condition);
    std::string operations;
    for (const Operation& edit : edits) value::encode(operations, edit);
    place.deliver_writes([this, done = std::move(check),
                          transaction = value::encode_transaction(
                              conditions.size(), guards, edits.size(), operations, kLevelThree)](
                             node::NodeCore& core, Instant now) {
      core.submit(now, transaction, now + scene_.swarm.patience(),
                  [done](const Status& status, const value::Reply* reply) {
                    if (status.ok() && done) done(*reply);
                  });
    });
  }

  bool has_begun_ = false;
  bool is_finished_ = false;
};

}  // namespace imports
}  // namespace

std::unique_ptr<Workload> make_imports(const Scene& scene) {
  return std::make_unique<imports::Imports>(scene);
}

}  // namespace ram::sim
