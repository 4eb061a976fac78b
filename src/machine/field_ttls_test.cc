// The TTLs of hash fields, compared with a map.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "machine/hash_view.h"
#include "machine/testing/testing.h"
#include "value/collections/field_ttl.h"
#include "value/collections/inline_collection.h"

namespace ram::machine {
namespace {
namespace field_ttls_test {

using value::ArgumentWriter;
constexpr int64_t kNoTtl = INT64_MAX;
using Fields = std::map<std::string, std::pair<std::string, int64_t>>;  // value and deadline

class FieldTtls : public ::testing::Test {
 protected:
  FieldTtls() { machine_ = std::make_unique<Machine>(*store_, testing::Node::parameters()); }

  void run(value::Operation operation, bool fails = false) {
    operation.table = "t";
    operation.key = "h";
    testing::Transaction transaction;
    transaction.step().operation(operation);
    if (fails) transaction.operation({.kind = value::OperationKind::kIfPresent, .table = "t"});
    ++sent_;
    const std::string record =
        testing::record_of(NodeId(7), sent_, sent_ - 1, {transaction.bytes()}, now_ + 256, now_);
    ASSERT_TRUE(machine_->apply(machine_->applied().next(), record, nullptr, NodeId()));
    store_->check_invariants();
  }

  View hash() const {
    const store::Table* const table = store_->find_table("t");
    const store::Entry* const entry =
        table == nullptr ? nullptr : store_->find(*table, store_->key("h"));
    return entry == nullptr ? View() : hash_view(*entry);
  }

  // The new store has another hash seed, and its trees have other shapes.
  void continue_from_snapshot() {
    auto store = std::make_unique<store::Store>(sent_);
    StateLoader loader(*store);
    for (const std::string& piece : testing::pieces_of(*machine_->freeze(2'000))) {
      ASSERT_TRUE(loader.add(piece).ok());
    }
    const uint64_t digest = machine_->digest();
    machine_ = loader.take();
    store_ = std::move(store);
    ASSERT_EQ(machine_->digest(), digest);
  }

  void expect_model() const {
    Fields found;
    int64_t earliest = kNoTtl;
    value::for_each_field(hash(), 0, [&](const value::HashField& field) {
      const int64_t deadline = field.end ? static_cast<int64_t>(field.end->at) : kNoTtl;
      found[std::string(field.name)] = {std::string(hash().find(field.name)->value), deadline};
      earliest = std::min(earliest, deadline);
      return true;
    });
    ASSERT_EQ(found, model_);
    EXPECT_EQ(store_->next_deadline(), ElapsedMs{earliest});
    EXPECT_EQ(store_->ending(), 0U);
    if (value::Views::is_tree(hash())) value::Views::tree_of(hash()).check_invariants();
  }

  void expire_some(int64_t limit) {
    int64_t left = limit;
    hash().for_each([&](const Element& field) {
      const auto known = model_.find(std::string(field.key));
      if (known->second.second >= now_) return true;
      model_.erase(known);
      return --left > 0;
    });
    run({.kind = value::kExpireFields, .delta = limit});
  }

  void edit_some(Random& random, uint64_t fields, size_t value_bytes) {
    const uint64_t action = random.below(8);
    const auto ttl = static_cast<int64_t>(random.below(12));
    const bool fails = random.one_in(8);
    const bool sets = action < 4;
    ArgumentWriter arguments;
    for (uint64_t count = random.between(1, fields / 4); count > 0; --count) {
      const std::string name = std::to_string(random.below(fields));
      const std::string text(random.below(3) * value_bytes, 'v');
      sets ? arguments.add(name).add(text) : arguments.add(name);
      if (fails || (!sets && !model_.contains(name))) continue;
      auto& [value, deadline] = model_[name];
      if (sets) value = text;
      if (action == 0 || action == 5) deadline = kNoTtl;
      const bool has_ttl = action >= 1 && action <= 4;
      if (has_ttl) deadline = now_ + ttl;
      if ((has_ttl && ttl == 0) || action == 6 || (action == 7 && deadline < now_)) {
        model_.erase(name);
      }
    }
    const value::Operation set{.kind = value::kHashSetUntil, .until = {.ms = ttl}};
    const value::Operation by_action[] = {
        {.kind = value::kHashSet},
        set,
        set,
        set,
        {.kind = value::kSetFieldTtls, .until = {.ms = ttl}},
        {.kind = value::kSetFieldTtls, .flags = value::kRemovesFieldTtls},
        {.kind = value::kHashErase},
        {.kind = value::kExpireFields}};
    run(arguments.in(by_action[action]), fails);
  }

  void check_against_model(uint64_t fields, size_t value_bytes, int steps) {
    Random random(fields);
    for (int step = 0; step < steps && !HasFailure(); ++step) {
      now_ += static_cast<int64_t>(random.below(2));
      edit_some(random, fields, value_bytes);
      if (random.one_in(3)) expire_some(static_cast<int64_t>(random.between(1, fields / 4)));
      if (random.one_in(20)) continue_from_snapshot();
      expect_model();
      if (!random.one_in(50)) continue;
      run({.kind = value::OperationKind::kClear});
      model_.clear();
    }
  }

  std::unique_ptr<store::Store> store_ = std::make_unique<store::Store>(1);
  std::unique_ptr<Machine> machine_;
  Fields model_;
  int64_t now_ = 1;
  uint64_t sent_ = 0;
};

TEST_F(FieldTtls, AnInlineHashFollowsTheModel) {
  check_against_model(4, 70, 1'000);
}

TEST_F(FieldTtls, AHashThatBecomesATreeFollowsTheModel) {
  check_against_model(40, 10, 500);
}

TEST_F(FieldTtls, ATreeOfThreeLevelsFollowsTheModel) {
  check_against_model(2'000, 120, 60);
}

TEST_F(FieldTtls, TheInlineFormatIsFixed) {
  run(ArgumentWriter().add("f").add("v").in({.kind = value::kHashSetUntil, .until = {.ms = 4}}));
  std::string bytes(value::Views::inline_bytes(hash()));
  EXPECT_EQ(bytes, testing::from_hex("01800305000000000000000501000000000000660176"));
  constexpr auto kType = static_cast<uint8_t>(Kind::kHash);
  EXPECT_TRUE(value::is_valid_inline(kType, bytes));
  EXPECT_FALSE(value::is_valid_inline(static_cast<uint8_t>(Kind::kStream), bytes));
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(value::is_valid_inline(kType, bytes.substr(0, size))) << size;
  }
  bytes[1] = 0;
  EXPECT_FALSE(value::is_valid_inline(kType, bytes)) << "its deadline would never be found";
}

}  // namespace field_ttls_test
}  // namespace
}  // namespace ram::machine
