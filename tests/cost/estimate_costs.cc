// Applies every operation to values of several shapes, and names each path with its work estimate.
// test_estimates.py compares that with the instruction count.
#include <cstdint>
#include <cstdio>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "machine/testing/testing.h"
#include "node/writes/work_estimate.h"
#include "tests/cost/counting.h"
#include "value/collections/field_ttl.h"
#include "value/collections/hash.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/keys/generic.h"
#include "value/streams/stream.h"
#include "value/streams/stream_rows.h"
#include "value/strings/bit_operations.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/patch.h"
#include "value/strings/value_condition.h"
#include "value/tables/import_mode.h"
#include "value/tables/ordered_tables.h"

namespace ram::value {
namespace {

using testing::Transaction;
using enum OperationKind;

struct Shape {
  std::string_view name;
  int64_t elements;  // of a collection
  int64_t count;     // that one operation handles
  size_t element_bytes;
  size_t string_bytes;
};
constexpr Shape kShapes[] = {{"small", 16, 1, 8, 8},
                             {"one of many", 4'000, 1, 16, 12'000},
                             {"many of many", 4'000, 300, 16, 12'000},
                             {"long", 16, 1, 100'000, 100'000}};

std::set<OperationKind> measured;

class Scene {
 public:
  explicit Scene(const Shape& shape) : shape_(shape), count_(shape.count) {}

  void strings() {
    const std::string text(shape_.string_bytes, 's');
    const Until later{.ms = 1'000'000};
    const auto fresh = [&] { apply(one({.kind = kPutUntil, .value = text, .until = later})); };
    for (const OperationKind kind :
         {kPut, kExchange, kPutUntil, kPutKeeping, kPublish, kPublishSharded, kErase, kTake,
          kSetEnd, kDropEnd, kExpire, kTimeLeft, kEndTime, kIfPresent, kOwn}) {
      fresh();
      measure({.kind = kind, .value = text, .until = later, .owner = 1});
    }
    for (const OperationKind kind : {kIfRevision, kRemove}) {
      fresh();
      measure({.kind = kind, .revision = machine_.revision()});
    }
    measure({.kind = kIfAbsent});
    measure({.kind = kImport});
    measure({.kind = kAdd, .delta = 1});
    fresh();
    // The estimate is for a copy. A long first answer is copied only later, for a C++ caller.
    measure_all(one({.kind = kIfPresent}).get("k"));
    measure({.kind = kCapture});
    measure(words({"digest"}).in({.kind = kIfValue, .flags = kIfValueDiffers | kIfValueByDigest}));
    measure_all(
        one({.kind = kCombineBits})
            .operation(
                {.kind = kStoreBits, .table = "t", .key = "other", .delta = std::ssize(text)}));
    measure_all(one({.kind = kLift}).with(kPlace, "other"));
    fresh();
    measure({.kind = kAppend, .value = "x"}, "first ");
    measure({.kind = kAppend, .value = "x"});
    measure(words({"x"}).in({.kind = kPatch, .delta = 1}));
    measure(fields(BitField::Action::kAdd).in({.kind = kEditBits}));
    measure(fields(BitField::Action::kGet).in({.kind = kReadBits}));
    for (const OperationKind kind : {kClear, kClearAll, kDropTable}) {
      fresh();
      measure({.kind = kind});
    }
    measure({.kind = kCreateOrdered});
  }

  void hyperloglogs() {
    apply(one(updates(0, shape_.elements / 4).in({.kind = kRaiseRegisters})));
    measure(updates(10'000, count_).in({.kind = kRaiseRegisters}), "sparse ");
    apply(Transaction().put("k", hll::encode({}, /*dense=*/true)));
    measure(updates(0, count_).in({.kind = kRaiseRegisters}), "dense ");
  }

  void hashes() {
    fill(Kind::kHash);
    measure(fresh_elements(Kind::kHash).in({.kind = kHashSet}));
    measure(names(0, 0).in({.kind = kHashErase}));
    measure(names(count_, 0).in({.kind = kHashTake}));
    measure(words({"n"}).in({.kind = kHashAdd, .delta = 1}));
    // These deadlines have passed when the removal is applied.
    const value::Until first_ms{.ms = 1, .is_same = true};
    measure(fresh_elements(Kind::kHash).in({.kind = kHashSetUntil, .until = first_ms}));
    measure(names(next_ - count_, 0).in({.kind = kSetFieldTtls, .until = first_ms}));
    ArgumentWriter copied;
    for (int64_t i = 0; i < count_; ++i)
      add_field(copied, HashField{name(i, 0), element(i), End{ElapsedMs{1}}});
    measure(copied.in({.kind = kFillHashWithTtls}));
    elapsed_ = 2;
    measure({.kind = kExpireFields, .delta = count_});
  }

  void sets() {
    fill(Kind::kSet);
    measure(fresh_elements(Kind::kSet).in({.kind = kSetAdd}));
    measure(names(0, shape_.element_bytes).in({.kind = kSetErase}));
    measure_all(one(words({element(count_)}).in({.kind = kSetMoveOut})).with(kSetMoveIn, "other"));
    measure({.kind = kSetPop, .delta = count_});
  }

  void sorted_sets() {
    fill(Kind::kSortedSet);
    measure(fresh_elements(Kind::kSortedSet).in({.kind = kSortedSetAdd}));
    measure(words({score_bytes(0.5), element(0)}).in({.kind = kSortedSetIncrement}));
    measure(names(0, shape_.element_bytes).in({.kind = kSortedSetErase}));
    measure({.kind = kSortedSetEraseByRank, .second = count_ - 1});
    measure(words({score_bytes(0), score_bytes(static_cast<double>(3 * count_))})
                .in({.kind = kSortedSetEraseByScore}));
    measure(words({"-", "[" + name(4 * count_ + 2, 0)}).in({.kind = kSortedSetEraseByMember}));
    measure({.kind = kSortedSetPop, .delta = count_});
  }

  void lists() {
    fill(Kind::kList);
    const int64_t middle = shape_.elements / 2;
    measure(fresh_elements(Kind::kList).in({.kind = kListPush}));
    measure({.kind = kListPop, .delta = count_});
    measure_all(one({.kind = kListPeek}).with(kListPushHand, "k"));
    measure(words({element(0)}).in({.kind = kListSet, .delta = middle}));
    measure(words({element(0)}).in({.kind = kListInsertAt, .delta = middle}));
    measure(words({element(shape_.elements - 1), "new"}).in({.kind = kListInsert}));
    measure(words({element(middle + 2)}).in({.kind = kListRemove}));
    measure({.kind = kListTrim, .delta = 2, .second = -2 - count_});
    std::string runs;
    for (int64_t run = count_; run > 0; --run) {
      Writer(runs).varint(static_cast<uint64_t>(run * middle / count_));
      Writer(runs).varint(1);
    }
    measure(words({runs}).in({.kind = kListRemoveAt}));
    ArgumentWriter alternating;
    for (int64_t i = 0; i < shape_.elements; ++i) alternating.add(i % 2 == 0 ? "a" : "b");
    apply(one(alternating.in({.kind = fill_operation(Kind::kList), .flags = kFillReplaces})));
    measure(words({"a"}).in({.kind = kListRemove}), "scattered ");
  }

  void streams() {
    apply(one(words({"g", id(0)}).in({.kind = kStreamCreateGroup, .flags = kStreamCreatesKey})));
    fill(Kind::kStream);
    measure(words({"f", element(0)}).in({.kind = kStreamAdd, .flags = kStreamAutoId}));
    measure(words({id(1'000'000), id(0)}).in({.kind = kStreamSetLastId, .delta = -1}));
    measure(words({"g", ""}).in({.kind = kStreamCheck}));
    measure(words({"h", id(0)}).in({.kind = kStreamCreateGroup}));
    measure(words({"h", id(1)}).in({.kind = kStreamSetGroup}));
    measure(words({"g", "c"}).in({.kind = kStreamCreateConsumer}));
    const ArgumentWriter reader = words({"g", "c", id(0)});
    Operation read = reader.in({.kind = kStreamDeliver, .delta = count_, .second = INT32_MAX});
    measure(read);
    read.flags = kStreamRedeliver;
    measure(read, "repeated ");
    read.flags = 0;
    read.delta = 10 * count_;
    apply(one(read));
    measure(with_ids(words({"g", "d", id(0), claim_time(0)})).in({.kind = kStreamClaim}));
    measure(reader.in({.kind = kStreamAutoClaim, .second = count_}));
    measure(reader.in({.kind = kStreamAutoClaim, .delta = 1'000, .second = count_}), "futile ");
    measure(with_ids(words({"g"})).in({.kind = kStreamAcknowledge}));
    apply(one(words({"g", "d", id(0)}).in({.kind = kStreamDeliver, .delta = 1})));
    measure(words({"g", "c"}).in({.kind = kStreamEraseConsumer}));
    measure(words({"g"}).in({.kind = kStreamEraseGroup}));
    measure(with_ids({}).in({.kind = kStreamErase}));
    measure(words({id(0)}).in({.kind = kStreamTrim, .delta = shape_.elements - count_}));
  }

  void stream_deletions() {
    apply(one(words({"g", id(0)}).in({.kind = kStreamCreateGroup, .flags = kStreamCreatesKey})));
    fill(Kind::kStream);
    const ArgumentWriter reader = words({"g", "c", id(0)});
    apply(one(reader.in({.kind = kStreamDeliver, .delta = 2 * count_, .second = INT32_MAX})));
    measure(with_ids(words({"g"})).in({.kind = kStreamRelease}));
    measure(
        with_ids(words({"g"}))
            .in({.kind = kStreamDelete, .flags = kStreamAcknowledges | kStreamOnlyAcknowledged}));
    const ArgumentWriter any_id = words({id(0)});
    Operation trim =
        any_id.in({.kind = kStreamTrimByGroups, .flags = kStreamOnlyAcknowledged, .second = 1});
    measure(trim, "futile ");
    trim.flags = kStreamDropsPending;
    trim.second = count_;
    measure(trim);
  }

 private:
  static constexpr NodeId kOrigin{7};

  // ---- arguments ----

  static ArgumentWriter words(const std::vector<std::string_view>& all) {
    return ArgumentWriter(all);
  }
  static std::string id(int64_t number) { return id_bytes({static_cast<uint64_t>(number), 0}); }
  static std::string name(int64_t number, size_t bytes) {
    const std::string digits = std::to_string(100'000 + number);
    return digits + std::string(std::max(bytes, digits.size()) - digits.size(), 'e');
  }
  std::string element(int64_t number) const { return name(number, shape_.element_bytes); }

  ArgumentWriter names(int64_t first, size_t bytes) const {
    ArgumentWriter all;
    for (int64_t i = 0; i < count_; ++i) all.add(name(first + i, bytes));
    return all;
  }
  ArgumentWriter with_ids(ArgumentWriter all) const {
    for (int64_t i = 1; i <= count_; ++i) all.add(id(i));
    return all;
  }
  ArgumentWriter fields(BitField::Action action) const {
    ArgumentWriter all;
    for (uint64_t i = 0; i < static_cast<uint64_t>(count_); ++i) {
      add_field(all, {.action = action, .width = 8, .at = 8 * i, .operand = 1});
    }
    return all;
  }
  static ArgumentWriter updates(int64_t first, int64_t count) {
    std::string all;
    for (int64_t i = 0; i < count; ++i)
      hll::append_update(hll::update_for(name(first + i, 0)), all);
    return words({all});
  }
  ArgumentWriter fresh_elements(Kind kind) { return fresh_elements(kind, count_); }
  ArgumentWriter fresh_elements(Kind kind, int64_t count) {
    ArgumentWriter all;
    for (const int64_t end = next_ + count; next_ < end; ++next_) {
      const std::string text = element(next_);
      std::string key = kind == Kind::kHash ? name(next_, 0) : text;
      if (kind == Kind::kStream) key = stream_rows::entry_key(id_in(id(next_ + 1)));
      add_element(all, kind, {.key = key, .value = text, .score = static_cast<double>(next_)});
    }
    return all;
  }

  // ---- applying ----

  static Transaction one(Operation operation) {
    if (names_table(operation.kind)) operation.table = "t";
    operation.key = "k";
    return Transaction().operation(operation);
  }

  void fill(Kind kind) {
    apply(one(fresh_elements(kind, shape_.elements).in({.kind = fill_operation(kind)})));
    measure(fresh_elements(kind).in({.kind = fill_operation(kind)}));
  }

  // With a `path`, callgrind counts it under that name.
  void apply(const Transaction& transaction, const std::string& path = {}) {
    ++sent_;
    const std::string record =
        machine::testing::record_of(kOrigin, sent_, sent_ - 1, {transaction.bytes()}, 1, elapsed_);
    CALLGRIND_ZERO_STATS;
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, nullptr, NodeId()));
    if (!path.empty()) CALLGRIND_DUMP_STATS_AT(path.c_str());
    const Reply& reply = *machine_.sessions().find(kOrigin)->reply(Sequence(sent_));
    RAM_CHECK(reply.outcome == Outcome::kApplied);
  }

  void measure(const Operation& operation, const std::string& variant = {}) {
    measure_all(one(operation), variant);
  }
  void measure_all(const Transaction& transaction, std::string path = {}) {
    const std::string bytes = transaction.bytes();
    TransactionReader reader(bytes);
    for (Operation operation; reader.next(operation);) {
      measured.insert(operation.kind);
      path.append(row_of(operation.kind).name).append(", ");
    }
    const size_t work = node::WorkEstimator().survey(store_, bytes).work;
    apply(transaction, path.append(shape_.name) + " = " + std::to_string(work) + " 1");
  }

  static machine::Parameters parameters() {
    machine::Parameters newest;
    newest.level = kLevelOfThis;
    return newest;
  }

  const Shape& shape_;
  const int64_t count_;
  store::Store store_{/*hash_seed=*/1};
  machine::Machine machine_{store_, parameters()};
  uint64_t sent_ = 0;
  int64_t elapsed_ = 1;
  int64_t next_ = 0;  // the number of the next new element
};

int measure_every_operation() {
  for (const Shape& shape : kShapes) {
    for (const auto family :
         {&Scene::strings, &Scene::hyperloglogs, &Scene::hashes, &Scene::sets, &Scene::sorted_sets,
          &Scene::lists, &Scene::streams, &Scene::stream_deletions}) {
      Scene scene(shape);
      (scene.*family)();
    }
  }
  int exit_code = 0;
  for (unsigned number = 0; number <= UINT8_MAX; ++number) {
    const auto kind = static_cast<OperationKind>(number);
    if (!is_known(kind) || measured.contains(kind)) continue;
    std::printf("operation %u has no case in estimate_costs.cc\n", number);
    exit_code = 1;
  }
  return exit_code;
}

}  // namespace
}  // namespace ram::value

int main() {
  return ram::value::measure_every_operation();
}
