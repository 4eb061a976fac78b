// Clients that pipeline pushes, pops and moves at the tail of one large list, so that the nodes
// apply them as a series (machine/staging_series.cc). Some transactions fail after an edit.
//
// The check: as long as the revisions of a pipeline are consecutive, nobody else has written, and
// the list behaves as a stack that the failed transactions have not touched.
//
// A guarded pop follows. It must fail if its list is absent or has a TTL.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/mutants/injected.h"
#include "sim/workloads/workload.h"
#include "value/arguments.h"
#include "value/collections/guarded_pop.h"
#include "value/collections/list.h"
#include "value/collections/set.h"

namespace ram::sim {
namespace {
namespace series {

constexpr const char* kTable = "series";
constexpr const char* kSource = "source";
constexpr const char* kDestination = "destination";
constexpr const char* kString = "string";
constexpr size_t kElementBytes = 200;  // a few of them make a tree

Edit at_tail(value::OperationKind kind, const char* key = kSource) {
  return {.kind = kind, .key = {kTable, key}, .flags = value::kListAtTail};
}

Edit with_argument(Edit edit, std::string_view argument) {
  edit.value = value::ArgumentWriter().add(argument).in({}).value;
  edit.count = 1;
  return edit;
}

Edit pop() {
  Edit edit = at_tail(value::kListPop);
  edit.flags |= value::kListPopAnswersOne;
  edit.delta = 1;
  return edit;
}

// It removes the first element, and then fails on an empty run.
Edit failing_removal() {
  return with_argument({.kind = value::kListRemoveAt, .key = {kTable, kSource}}, {"\0\1\0\0", 4});
}

class Series final : public Workload {
 public:
  using Workload::Workload;

  std::vector<KeyName> keys() const override { return {{kTable, kString}}; }
  bool tracked() const override { return false; }

  void act(Place& place, Random& random, Next next) override {
    if (random.one_in(64)) {
      std::vector<Calls::Write> writes(random.between(4, 12));
      for (Calls::Write& write : writes) write.transaction.edits = draw_edits(random);
      writes.front().transaction.edits = {
          {.kind = value::kListTrim, .key = {kTable, kSource}, .second = 15},
          {.kind = value::OperationKind::kPut, .key = {kTable, kString}},
          {.kind = value::OperationKind::kErase, .key = {kTable, kDestination}}};
      scene_.calls.write_group(place, std::move(writes),
                               [this, known = std::make_shared<Known>()](
                                   const StoreOperation& operation) { check(operation, *known); });
      if (place.has_machine()) send_guarded_pop(place, random);
    }
    next();
  }

 private:
  // What the replies of a pipeline have shown of the list, as of `revision`.
  struct Known {
    uint64_t revision = 0;
    std::optional<int64_t> length;
    std::vector<std::string> tail;  // as encoded arguments
  };

  void send_guarded_pop(Place& place, Random& random) {
    const KeyName key{kTable, kDestination};
    std::vector<Edit> edits = {{.kind = value::OperationKind::kEndTime, .key = key}, pop()};
    edits.back().key = key;
    edits.back().second = injected::bug("pop-unguarded") ? 0 : value::kPopIsGuarded;
    const bool sets_ttl = random.one_in(4);
    if (sets_ttl)
      edits.front() = {.kind = value::OperationKind::kSetEnd, .key = key, .delta = 9'000};
    scene_.calls.write(place, {.transaction = {.edits = std::move(edits)}}, {},
                       [this, sets_ttl](const StoreOperation& operation) {
                         constexpr int64_t kHasNoTtl = -1;
                         if (operation.answers.empty()) return;
                         if (sets_ttl || operation.answers.front().number != kHasNoTtl) {
                           fail("a guarded pop was applied to a list that was absent or had a TTL");
                         }
                       });
  }

  std::vector<Edit> draw_edits(Random& random) {
    switch (random.below(8)) {
      case 0:
        return {pop()};
      case 1:
        return {at_tail(value::kListPeek), at_tail(value::kListPushHand, kDestination), pop()};
      case 2:
        return {failing_removal()};
      case 3:
        return {pop(), {.kind = value::kSetMoveIn, .key = {kTable, kString}}};
      default:
        std::string element = std::to_string(scene_.calls.unique_value());
        element.resize(kElementBytes, '.');
        return {with_argument(at_tail(value::kListPush), element)};
    }
  }

  void check(const StoreOperation& operation, Known& known) {
    if (operation.ending != StoreOperation::Ending::kDone || operation.revision == 0) return;
    if (operation.revision != known.revision + 1) known = {};
    known.revision = operation.revision;
    const Edit& edit = operation.transaction.edits.back();
    const Answer& answer = operation.answers.back();
    if (edit.kind == value::kListPush) {
      if (known.length && answer.number != *known.length + 1) {
        fail("a push in a series answered the length " + std::to_string(answer.number) + " after " +
             std::to_string(*known.length));
      }
      known.length = answer.number;
      known.tail.push_back(edit.value);
    } else if (edit.kind == value::kListPop) {
      if (known.length) --*known.length;
      if (known.tail.empty()) return;
      if (with_argument({}, answer.value.value_or("")).value != known.tail.back()) {
        fail("a pop in a series did not answer the element that was pushed last");
      }
      known.tail.pop_back();
    } else {
      known = {};
    }
  }
};

}  // namespace series
}  // namespace

std::unique_ptr<Workload> make_series(const Scene& scene) {
  return std::make_unique<series::Series>(scene);
}

}  // namespace ram::sim
