// Keys with a TTL, compared with a model: the stored expiry times, and the order of expiry.
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/table_name.h"
#include "store/testing/test_support.h"

namespace ram::store {
namespace {

End end_at(int64_t at) {
  return {.at = ElapsedMs(at), .wall = WallMs(1'700'000'000'000 + at)};
}

struct Ends : Subject {
  void put(std::string_view key, std::string_view value, std::optional<int64_t> at) {
    put_in(*table, key, value, at);
    publish();
  }
  void put_in(Table& in, std::string_view key, std::string_view value, std::optional<int64_t> at) {
    store().put(in, store().key(key), value, next(), 0,
                at ? std::optional(end_at(*at)) : std::nullopt);
  }
  std::vector<std::string> due(int64_t until, size_t count = 1'000'000) {
    std::vector<std::string> keys;
    const size_t given =
        store().due(ElapsedMs(until), count, [&](const Table& in, const Entry& entry) {
          keys.push_back(std::string(in.name()) + std::string(entry.key()));
        });
    EXPECT_EQ(given, keys.size());
    return keys;
  }
};

using Keys = std::vector<std::string>;

TEST(StoreEnds, TheNearestIsDueFirst) {
  Ends s;
  s.put("c", "3", 30);
  s.put("a", "1", 10);
  s.put("b", "2", 20);
  s.put("never", "", std::nullopt);
  EXPECT_EQ(s.due(9), Keys());
  EXPECT_EQ(s.due(10), (Keys{"ta"}));
  EXPECT_EQ(s.due(100), (Keys{"ta", "tb", "tc"}));
  EXPECT_EQ(s.due(100, 2), (Keys{"ta", "tb"}));
  EXPECT_EQ(s.store().ending(), 3u);
}

TEST(StoreEnds, QueriesForClientKeysExcludeSystemTables) {
  Ends s;
  const auto name = system_table_name("once");
  Table& system = *s.store().make_table({name.data(), name.size()});
  for (int64_t at = 0; at < 100; ++at) s.put_in(system, std::to_string(at), "", at);
  s.publish();
  EXPECT_EQ(s.store().ending_bytes(), 0u);
  s.put("a", "1", 1000);
  EXPECT_EQ(s.store().ending_bytes(), s.store().find(*s.table, s.store().key("a"))->bytes());
  Keys keys;
  s.store().due(
      ElapsedMs(5000), 10,
      [&](const Table&, const Entry& entry) { keys.emplace_back(entry.key()); },
      Store::Whose::kClients);
  EXPECT_EQ(keys, (Keys{"a"}));
  s.store().check_invariants();
}

TEST(StoreEnds, AnotherEndLeavesALargeValueWhereItIs) {
  Ends s;
  const std::string value(1'000'000, 'x');
  s.put("a", value, std::nullopt);
  const Reading before(s.slot);
  const size_t bytes = s.store().memory_bytes();
  const char* const where = s.store().find(*s.table, s.store().key("a"))->value().data();
  for (int64_t at = 1; at <= 1'000; ++at) {
    s.put("a", s.store().find(*s.table, s.store().key("a"))->value(), at);
  }
  EXPECT_EQ(s.store().find(*s.table, s.store().key("a"))->value().data(), where);
  EXPECT_LT(s.store().memory_bytes() - bytes, value.size());
  EXPECT_EQ(s.due(999), Keys());
  EXPECT_EQ(s.due(1'000), (Keys{"ta"}));
  s.store().check_invariants();

  // A holder keeps the value, whatever happens to the key.
  const std::unique_ptr<FrozenView> view = s.store().freeze();
  s.put("a", "small", 5);
  s.drain();
  EXPECT_EQ(Subject::get(before, "a"), value);
  view->next(10, [&](const Table&, const Entry& entry) { EXPECT_EQ(entry.value(), value); });
  s.store().check_invariants();
}

TEST(StoreEnds, ARenewedKeyIsInTheExpiryIndexOnce) {
  Ends s;
  s.put("other", "", 500'000);
  for (int64_t i = 0; i < 10'000; ++i) s.put("a", "", i);
  EXPECT_EQ(s.store().ending(), 2u);
  EXPECT_EQ(s.due(1'000'000), (Keys{"ta", "tother"}));
  s.put("a", "", std::nullopt);
  EXPECT_EQ(s.due(1'000'000), (Keys{"tother"}));
  s.erase("other");
  EXPECT_EQ(s.due(1'000'000), Keys());
  EXPECT_EQ(s.store().ending(), 0u);
  s.store().check_invariants();
}

TEST(StoreEnds, AClearedTableIsOutOfTheOrderAtOnce) {
  Ends s;
  Table& other = *s.store().make_table("u");
  s.put_in(other, "x", "", 5);
  for (int i = 0; i < 5'000; ++i) s.put_in(*s.table, std::to_string(i), "", i);
  s.publish();
  s.clear();
  EXPECT_EQ(s.due(1'000'000), (Keys{"ux"}));
  s.put("again", "", 1);
  EXPECT_EQ(s.due(1'000'000), (Keys{"tagain", "ux"}));
  s.drain();
  EXPECT_EQ(s.due(1'000'000), (Keys{"tagain", "ux"}));
  s.store().check_invariants();
}

TEST(StoreEnds, EachVersionHasItsOwn) {
  Ends s;
  s.put("a", "old", 10);
  Holder before(s.slot);
  const std::unique_ptr<FrozenView> view = s.store().freeze();
  s.put("a", "new", std::nullopt);
  s.put("b", "", 7);
  before.read([&](const Reading& reading) {
    const Entry* entry = reading.find(*s.table, reading.store().key("a"));
    EXPECT_EQ(entry->value(), "old");
    EXPECT_EQ(entry->end(), end_at(10));
  });
  EXPECT_EQ(s.store().find(*s.table, s.store().key("a"))->end(), std::nullopt);
  Keys seen;
  while (view->next(10, [&](const Table&, const Entry& entry) {
    EXPECT_EQ(entry.end(), end_at(10));
    seen.push_back(std::string(entry.key()));
  })) {
  }
  EXPECT_EQ(seen, (Keys{"a"}));
}

TEST(StoreEnds, RandomWritesKeepTheOrderOfTheModel) {
  Ends s;
  Random random(7);
  std::vector<Table*> tables{s.table};
  for (const char* name : {"u", "v", "w", "x", "y", "z"}) {
    tables.push_back(s.store().make_table(name));
  }
  std::map<std::string, std::optional<int64_t>> model;
  for (int round = 0; round < 60'000; ++round) {
    // Many keys for a while, then few, so that heap chunks are allocated and freed.
    const uint64_t keys = round % 20'000 < 14'000 ? 9'000 : 10;
    Table& table = *tables[random.below(tables.size())];
    const std::string key = std::to_string(random.below(keys));
    const std::string name = std::string(table.name()) + key;
    if (random.one_in(3) || (keys == 10 && random.one_in(2))) {
      s.store().erase(table, s.store().key(key), s.next());
      model.erase(name);
    } else if (random.one_in(8'000)) {
      s.store().clear(table, s.next());
      std::erase_if(model, [&](const auto& item) { return item.first[0] == table.name()[0]; });
    } else {
      std::optional<int64_t> at;
      if (!random.one_in(4))
        at = static_cast<int64_t>(random.below(random.one_in(2) ? 100 : 9'000));
      s.put_in(table, key, std::string(random.below(20), 'v'), at);
      model[name] = at;
    }
    if (random.one_in(5)) s.publish();
    if (random.one_in(5)) s.slot.tick(10);
    if (!random.one_in(2'000)) continue;

    std::multimap<int64_t, std::string> ending;
    for (const auto& [each, at] : model) {
      if (at) ending.emplace(*at, each);
    }
    ASSERT_EQ(s.store().ending(), ending.size());
    const auto until = static_cast<int64_t>(random.below(10'000));
    const size_t count = random.one_in(2) ? random.below(300) : 1'000'000;
    std::vector<std::pair<int64_t, std::string>> given;
    s.store().due(ElapsedMs(until), count, [&](const Table& in, const Entry& entry) {
      given.emplace_back(static_cast<int64_t>(entry.end()->at),
                         std::string(in.name()) + std::string(entry.key()));
    });
    ASSERT_EQ(given.size(),
              std::min<size_t>(count, static_cast<size_t>(std::distance(
                                          ending.begin(), ending.upper_bound(until)))));
    auto expected = ending.begin();
    for (const auto& [at, each] : given) {
      ASSERT_EQ(at, (expected++)->first);
      ASSERT_EQ(model.at(each), at);
    }
    s.publish();
    s.store().check_invariants();
  }
}

}  // namespace
}  // namespace ram::store
