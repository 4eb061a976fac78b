// Clients that add to counters inside one paged string, and at times delete it.
//
// Each transaction adds 1 to one counter in the string, to the total at its end, and to a plain
// key. The check: those three agree in every reply, in the store of every node, and in every value
// that a watch delivers.
//
// A transaction may also store a BITOP of the string, whose result must equal it.
//
// A second string gets bursts of single patches, which form series. Its total must equal its sum,
// and a watch must see it grow by 1 with each change.
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "changes/watches.h"
#include "sim/workloads/workload.h"
#include "value/collections/views.h"
#include "value/strings/bit_operations.h"
#include "value/strings/paged_string.h"
#include "value/strings/patch.h"

namespace ram::sim {
namespace {
namespace patches {

constexpr const char* kTable = "patches";
constexpr const char* kCount = "count";
constexpr const char* kString = "string";
constexpr const char* kCombined = "combined";
constexpr const char* kSeries = "series";
constexpr uint64_t kBurstMax = 4;
// Each lies across the end of a page. The last one is the total.
constexpr uint64_t kCounters = 5;
static_assert(kCounters * value::kPageBytes > value::kContiguousBytesMax);

value::BitField counter(uint64_t number, value::BitField::Action action) {
  return {
      .action = action, .width = 32, .at = 8 * value::kPageBytes * (number + 1) - 29, .operand = 1};
}

int64_t counter_in(const View& string, uint64_t number) {
  const value::BitField field = counter(number, value::BitField::Action::kGet);
  std::string bytes = field.bytes_in(string);
  return field.apply(bytes).value_or(0);
}

Edit edit_of(value::OperationKind kind, const char* key,
             const std::vector<value::BitField>& fields) {
  value::ArgumentWriter arguments;
  for (const value::BitField& field : fields) value::add_field(arguments, field);
  const value::Operation operation = arguments.in({});
  return {.kind = kind,
          .key = {kTable, key},
          .value = std::string(operation.value),
          .count = operation.count};
}

Edit increment(const char* key, Random& random) {
  return edit_of(value::kEditBits, key,
                 {counter(kCounters - 1, value::BitField::Action::kAdd),
                  counter(random.below(kCounters - 1), value::BitField::Action::kAdd)});
}

// Stores a combination of the string with itself that equals it, and reads the total of that.
void add_bitop(std::vector<Edit>& edits, Random& random) {
  using enum value::BitJoin;
  const std::vector<std::vector<value::BitJoin>> identities = {
      {kOr, kAnd}, {kOr, kXor, kXor}, {kOr, kAndNot, kXor}, {kNot, kXor, kAnd}};
  for (const value::BitJoin join : identities[random.below(identities.size())]) {
    edits.push_back({.kind = value::kCombineBits,
                     .key = {kTable, kString},
                     .delta = static_cast<int64_t>(join)});
  }
  const value::BitField total = counter(kCounters - 1, value::BitField::Action::kGet);
  edits.push_back({.kind = value::kStoreBits,
                   .key = {kTable, kCombined},
                   .delta = static_cast<int64_t>(total.end_byte())});
  edits.push_back(edit_of(value::kReadBits, kCombined, {total}));
}

class Patches final : public Workload {
 public:
  using Workload::Workload;

  std::vector<KeyName> keys() const override { return {{kTable, kCount}}; }
  bool tracked() const override { return false; }

  void finish() override {
    for (Place* const place : scene_.places) {
      if (!place->lives()) continue;
      check_store(*place);
      follow(*place);
    }
  }

  // It does not wait for the write, so that several are in one record.
  void act(Place& place, Random& random, Next next) override {
    if (random.one_in(8)) {
      write(place, random);
    } else if (random.one_in(32)) {
      place.run([this, &place] {
        check_store(place);
        follow(place);
      });
    } else if (random.one_in(64)) {
      for (uint64_t left = random.between(2, kBurstMax); left > 0; --left) {
        scene_.calls.write(place, {.transaction = {.edits = {increment(kSeries, random)}}}, {},
                           [](const StoreOperation&) {});
      }
    }
    next();
  }

 private:
  struct Follower {
    ram::Watch watch;
    uint64_t life = 0;
    bool is_open = false;
    int64_t count = 0;  // as last delivered, which is before the string of the same transaction
    int64_t series_total = 0;  // 0: none was delivered
  };

  void write(Place& place, Random& random) {
    using value::OperationKind;
    Transaction transaction;
    const bool erases = random.one_in(40);
    if (erases) {
      transaction.edits = {{.kind = OperationKind::kErase, .key = {kTable, kCount}},
                           {.kind = OperationKind::kErase, .key = {kTable, kString}}};
    } else {
      transaction.edits = {{.kind = OperationKind::kAdd, .key = {kTable, kCount}, .delta = 1},
                           increment(kString, random)};
      if (random.one_in(16) && place.has_machine()) {
        add_bitop(transaction.edits, random);
      }
    }
    scene_.calls.write(place, {.transaction = std::move(transaction)}, {},
                       [this, erases](const StoreOperation& operation) {
                         if (operation.ending == StoreOperation::Ending::kDone && !erases)
                           check_reply(operation.answers);
                       });
  }

  void check_reply(const std::vector<Answer>& answers) {
    const auto has_total = [&](const Answer& list) {
      value::Answer total;
      return value::AnswerReader::of_list(list).next(total) && total.number == answers[0].number;
    };
    if (answers.size() < 2 || !has_total(answers[1]) || !has_total(answers.back())) {
      fail("a patch or a BITOP failed, or answered a wrong total");
    }
  }

  void check(const View& string, int64_t count, const std::string& where) {
    int64_t sum = 0;
    for (uint64_t number = 0; number + 1 < kCounters; ++number) sum += counter_in(string, number);
    const int64_t total = counter_in(string, kCounters - 1);
    if (sum == count && total == count) return;
    fail(where + " has a paged string with the sum " + std::to_string(sum) + " and the total " +
         std::to_string(total) + " after " + std::to_string(count) + " patches");
  }

  void check_store(Place& place) {
    const store::Reading reading(place.slot());
    const store::Table* const table = reading.table(kTable);
    if (table == nullptr) return;
    const store::Entry* const string = reading.find(*table, reading.store().key(kString));
    const Version count = look_up(reading, {kTable, kCount}, ElapsedMs{});
    check(string == nullptr ? View() : value::Views::of(ram::Kind::kString, string->tree()),
          number_in(count.value).value_or(0), "the store of " + place.name());
  }

  void follow(Place& place) {
    Follower& follower = followers_[place.number()];
    if (!follower.is_open || follower.life != place.life()) {
      Result<ram::Watch> watch = place.watches().watch(
          {.table = kTable, .key = {}}, {},
          [this, &follower](const Result<Change>& change) { hear(follower, change); });
      if (!watch.ok()) return;
      follower = {.watch = *std::move(watch), .life = place.life(), .is_open = true};
    }
    while (place.watches().tell()) {
    }
  }

  void hear(Follower& follower, const Result<Change>& change) {
    follower.is_open = change.ok();
    if (!change.ok()) return;
    const std::string_view bytes = change->value.value_or("");
    if (change->key == kCount) {
      follower.count = number_in(std::string(bytes.empty() ? "0" : bytes)).value_or(0);
    } else if (change->key == kSeries) {
      const View string = value::Views::of(ram::Kind::kString, bytes);
      const bool follows = follower.series_total > 0 && change->value.has_value();
      follower.series_total =
          follows ? follower.series_total + 1 : counter_in(string, kCounters - 1);
      check(string, follower.series_total, "a watch of a series");
    } else if (change->key == kString || change->key == kCombined) {
      check(value::Views::of(ram::Kind::kString, bytes), follower.count, "a watch");
    }
  }

  std::map<size_t, Follower> followers_;  // by place
};

}  // namespace patches
}  // namespace

std::unique_ptr<Workload> make_patches(const Scene& scene) {
  return std::make_unique<patches::Patches>(scene);
}

}  // namespace ram::sim
