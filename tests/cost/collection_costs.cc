// What each node pays to apply a write to a collection, in instructions.
// collection_reply_costs.cc has the reads.
//
// RAM_COST_ELEMENTS=N in the environment: N elements in all keys together, not 8000.
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/headroom_buffer.h"
#include "base/random.h"
#include "machine/machine.h"
#include "machine/record.h"
#include "store/store.h"
#include "tests/cost/counting.h"
#include "value/arguments.h"
#include "value/collections/hash.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/transaction_codec.h"

namespace ram {
namespace {

class CollectionWriteCosts : public testing::Test {
 protected:
  static constexpr uint64_t kInOneKey = 0;

  // Counts `kind` on keys that have `size` elements each, or on one key that has all elements.
  // That one key grows. Smaller ones get a new value or score for an element that they have.
  void count(const std::string& command, value::OperationKind kind, uint64_t size) {
    const bool is_large = size == kInOneKey;
    if (is_large) size = elements_;
    const uint64_t keys = elements_ / size;
    for (uint64_t first = 0; first < elements_; first += kTogether) {
      apply(next_record(kind, [&](uint64_t i) { return Target{(first + i) % keys, first + i}; }));
    }
    const std::string path = ", " + (is_large ? "large" : std::to_string(size) + " elements");
    const uint64_t records = elements_ / kTogether / 20;
    // A record of pops follows each record of pushes, so that a list keeps its size.
    const auto next_kind = [&](uint64_t record) {
      return kind == value::kListPush && record % 2 == 1 ? value::kListPop : kind;
    };
    std::vector<SharedBytes> all;
    for (uint64_t record = 0; record < 2 * records; ++record) {
      const uint64_t first = (kind == value::kListPush ? record / 2 : record) * kTogether;
      all.push_back(next_record(next_kind(record), [&](uint64_t i) {
        const uint64_t element = is_large ? elements_ + first + i : mix64(first + i) % elements_;
        return Target{element % keys, element};
      }));
    }
    auto next = all.begin();
    cost::count(("apply " + command + path).c_str(), records, kTogether,
                [&](uint64_t) { apply(*next++); });
  }

 private:
  static constexpr uint64_t kTogether = 32;  // transactions in a record
  static constexpr NodeId kOrigin{7};

  struct Target {
    uint64_t key;
    uint64_t element;
  };

  // Of 16 bytes.
  static std::string name_of(uint64_t number) {
    return std::to_string(1'000'000'000'000'000 + number);
  }

  HeadroomBuffer transaction(value::OperationKind kind, const Target& target) {
    value::ArgumentWriter arguments;
    const uint64_t fresh = random_.below(uint64_t{1} << 32);
    if (kind == value::kSortedSetAdd) arguments.add_score(static_cast<double>(fresh));
    arguments.add(name_of(target.element));
    if (kind == value::kHashSet) arguments.add(name_of(fresh));
    const std::string key = name_of(target.key);
    value::Operation operation{.kind = kind, .table = "0", .key = key};
    if (kind == value::kListPop) {
      operation.flags = value::kListPopAnswersOne;
      operation.delta = 1;
    } else {
      operation = arguments.in(operation);
    }
    std::string section;
    const Level level = value::encode(section, operation);
    return HeadroomBuffer(value::encode_transaction(0, {}, 1, section, level));
  }

  template <class TargetOf>
  SharedBytes next_record(value::OperationKind kind, TargetOf target_of) {
    const Sequence first(sent_ + 1);
    machine::RecordWriter record(kOrigin, first, first.previous(), kLevelThree);
    for (uint64_t i = 0; i < kTogether; ++i) record.add(transaction(kind, target_of(i)));
    sent_ += kTogether;
    return record.finish();
  }

  void apply(const SharedBytes& record) {
    RAM_CHECK(machine_.apply(machine_.applied().next(), record.view(), nullptr, kOrigin));
    store_.tick(64, store::Seals::kNothing);
  }

  static uint64_t elements_wanted() {
    const char* const given = std::getenv("RAM_COST_ELEMENTS");  // NOLINT(concurrency-mt-unsafe)
    return given == nullptr ? 8'000 : std::stoull(given);
  }

  const uint64_t elements_ = elements_wanted();
  Random random_{1};
  uint64_t sent_ = 0;
  store::Store store_{1};
  machine::Machine machine_{store_, {.cluster = {1, 2}}};
};

TEST_F(CollectionWriteCosts, InlineHash) {
  count("HSET", value::kHashSet, 10);
}
TEST_F(CollectionWriteCosts, SmallHash) {
  count("HSET", value::kHashSet, 100);
}
TEST_F(CollectionWriteCosts, LargeHash) {
  count("HSET", value::kHashSet, kInOneKey);
}
TEST_F(CollectionWriteCosts, LargeSet) {
  count("SADD", value::kSetAdd, kInOneKey);
}
TEST_F(CollectionWriteCosts, InlineSortedSet) {
  count("ZADD", value::kSortedSetAdd, 10);
}
TEST_F(CollectionWriteCosts, SmallSortedSet) {
  count("ZADD", value::kSortedSetAdd, 100);
}
TEST_F(CollectionWriteCosts, LargeSortedSet) {
  count("ZADD", value::kSortedSetAdd, kInOneKey);
}
TEST_F(CollectionWriteCosts, InlineList) {
  count("LPUSH or LPOP", value::kListPush, 10);
}
TEST_F(CollectionWriteCosts, SmallList) {
  count("LPUSH or LPOP", value::kListPush, 100);
}
TEST_F(CollectionWriteCosts, LargeList) {
  count("LPUSH or LPOP", value::kListPush, kInOneKey);
}

}  // namespace
}  // namespace ram
