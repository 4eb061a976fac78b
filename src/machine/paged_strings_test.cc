// Edits of strings, paged or not, against std::string: in steps, on attempts and in snapshots.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/attempt.h"
#include "machine/snapshot_codec.h"
#include "machine/testing/testing.h"
#include "store/store_slot.h"
#include "tree/draft.h"
#include "value/keys/generic.h"
#include "value/strings/paged_string.h"
#include "value/strings/patch.h"

namespace ram::machine {
namespace {
namespace paged_strings_test {

using testing::Transaction;
using value::kPageBytes;
using Model = std::map<std::string, std::string>;

constexpr NodeId kOrigin{7};
constexpr const char* kKeys[] = {"a", "b"};

Model model_of(Attempt& attempt) {
  Model model;
  for (const char* key : kKeys) {
    std::string copy;
    const value::Cell& cell = attempt.look("t", key);
    if (cell.exists()) model[key] = value::whole_string(cell, copy);
  }
  return model;
}

struct Replica {
  void apply(const Transaction& transaction) {
    ++sent;
    const std::string record =
        testing::record_of(kOrigin, sent, sent - 1, {transaction.bytes()}, 1, 1);
    RAM_CHECK(machine.apply(machine.applied().next(), record, nullptr, NodeId()));
    machine.check_invariants();
    slot.tick(1'000);
  }
  bool is_paged(std::string_view key) {
    const store::Store& store = slot.current();
    return store.find(*store.find_table("t"), store.key(key))->is_tree();
  }

  store::StoreSlot slot{std::make_unique<store::Store>(1)};
  Machine machine{slot.current(), testing::Node::parameters()};
  uint64_t sent = 0;
};

void add_patch(Transaction& to, std::string_view key, size_t offset, std::string_view bytes) {
  to.operation(value::ArgumentWriter().add(bytes).in(
      {.kind = value::kPatch, .table = "t", .key = key, .delta = static_cast<int64_t>(offset)}));
}

void add_random_edit(Transaction& to, Model& model, Random& random) {
  const std::string key = kKeys[random.below(2)];
  const size_t at = kPageBytes * (1 + random.below(6)) - 3 + random.below(6);
  const std::string bytes(1 + random.below(random.one_in(4) ? 3 * kPageBytes : 8),
                          static_cast<char>(random.below(256)));
  const uint64_t choice = random.below(16);
  std::string& string = model[key];
  if (choice < 5) {
    add_patch(to, key, at, bytes);
    string.resize(std::max(string.size(), at + bytes.size()));
    string.replace(at, bytes.size(), bytes);
  } else if (choice < 10) {
    value::ArgumentWriter fields;
    string.resize(std::max(string.size(), at + 2));
    for (const size_t byte : {at + 1, at, random.below(at)}) {
      value::add_field(
          fields,
          {.action = value::BitField::Action::kAdd, .width = 8, .at = 8 * byte, .operand = 1});
      string[byte] = static_cast<char>(static_cast<uint8_t>(string[byte]) + 1);
    }
    to.operation(fields.in({.kind = value::kEditBits, .table = "t", .key = key}));
  } else if (choice < 13) {
    to.append(key, bytes);
    string += bytes;
  } else if (choice == 13) {
    to.put(key, string = std::string(at, 'p'));
  } else if (choice == 14) {
    to.erase(key);
    model.erase(key);
  } else {
    const std::string other = key == "a" ? "b" : "a";
    to.append(key, "").with(value::kLift, key).with(value::kPlace, other);
    model[other] = string;
    model.erase(key);
  }
}

TEST(PagedStrings, AgreeWithAModelInTheLogOnAttemptsAndInSnapshots) {
  Random random(1);
  Replica replica;
  Model model;
  for (int round = 0; round < 600; ++round) {
    const Model before = model;
    Transaction transaction;
    for (uint64_t steps = 1 + random.below(3); steps > 0; --steps) {
      transaction.step();
      Model after = model;
      for (uint64_t edits = 1 + random.below(3); edits > 0; --edits) {
        add_random_edit(transaction, after, random);
      }
      if (random.one_in(4)) {
        transaction.with(value::OperationKind::kIfPresent, "absent");
      } else {
        model = std::move(after);
      }
    }
    const store::Reading earlier(replica.slot);
    {
      Attempt attempt(earlier, {});
      value::Reply reply;
      attempt.run(HeadroomBuffer(transaction.bytes()), reply);
      ASSERT_TRUE(model_of(attempt) == model) << round;
    }
    replica.apply(transaction);
    const store::Reading later(replica.slot);
    Attempt old_state(earlier, {});
    Attempt new_state(later, {});
    ASSERT_TRUE(model_of(old_state) == before) << round;
    ASSERT_TRUE(model_of(new_state) == model) << round;
    if (round % 20 != 0) continue;

    store::Store store(2);
    StateLoader loader(store);
    for (const std::string& piece :
         testing::pieces_of(*replica.machine.freeze(/*piece_bytes=*/9'000))) {
      ASSERT_TRUE(loader.add(piece).ok()) << round;  // which compares the digests
    }
    ASSERT_TRUE(loader.complete());
  }
}

TEST(PagedStrings, AppendMakesThemOnlyAboveTheLimit) {
  Replica replica;
  replica.apply(Transaction().append("a", std::string(value::kContiguousBytesMax, 'x')));
  EXPECT_FALSE(replica.is_paged("a"));
  replica.apply(Transaction().append("a", "x"));
  EXPECT_TRUE(replica.is_paged("a"));
  replica.apply(Transaction().put("a", std::string(2 * value::kContiguousBytesMax, 'x')));
  EXPECT_FALSE(replica.is_paged("a"));
}

TEST(PagedStrings, OnlyTheLastPageMayBeShort) {
  tree::HeapAllocator heap;
  tree::Drafts drafts(heap);
  tree::Draft& draft = drafts.create(tree::Order::kPosition);
  for (uint64_t page = 0; page < 4; ++page) draft.insert(page, std::string(kPageBytes, 'x'));
  EXPECT_FALSE(value::is_valid_paged_string(draft.version()));
  draft.insert(4, "x");
  EXPECT_TRUE(value::is_valid_paged_string(draft.version()));
  draft.insert(5, "");
  EXPECT_FALSE(value::is_valid_paged_string(draft.version()));
  draft.replace(5, "x");
  EXPECT_FALSE(value::is_valid_paged_string(draft.version()));
}

}  // namespace paged_strings_test
}  // namespace
}  // namespace ram::machine
