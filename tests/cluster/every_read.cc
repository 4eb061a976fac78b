// The ways of reading a key in C++, for test_every_read.py, which describes the protocol. It joins
// the cluster at its first argument; a second argument declines the read lease.

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/ram.h"

namespace {

constexpr std::string_view kTable = "cpp";

template <class T>
T must(ram::Result<T> result) {
  if (result.ok()) return *std::move(result);
  (void)std::fprintf(stderr, "%s\n", result.status().message().c_str());
  std::_Exit(1);
}

struct Key {
  ram::Node& node;
  ram::Table table;
  std::string name;
};

// What the last attempt has seen.
bool in_transaction(Key& key, const std::function<bool(ram::Attempt&)>& sees) {
  bool seen = false;
  must(key.node.transact([&](ram::Attempt& attempt) { seen = sees(attempt); }));
  return seen;
}

ram::ReadOptions with(ram::Reads reads) {
  ram::ReadOptions options;
  options.reads = reads;
  return options;
}

struct Way {
  std::string_view name;  // its first word is the kind of key
  bool (*sees)(Key& key);
};

const Way kWays[] = {
    {"string.get", [](Key& k) { return must(k.table.get(k.name)).has_value(); }},
    {"string.get.leader",
     [](Key& k) { return must(k.table.get(k.name, with(ram::Reads::kLeader))).has_value(); }},
    {"string.get.quorum",
     [](Key& k) { return must(k.table.get(k.name, with(ram::Reads::kQuorum))).has_value(); }},
    {"string.get.callback",
     [](Key& k) {
       std::promise<bool> seen;
       std::future<bool> later = seen.get_future();
       k.table.get(k.name, {}, [&seen](ram::Result<std::optional<std::string>> value) {
         std::promise<bool>(std::move(seen)).set_value(must(std::move(value)).has_value());
       });
       return later.get();
     }},
    {"string.get.many",
     [](Key& k) {
       const std::vector<std::string_view> keys{"other", k.name};
       return must(k.table.get(keys)).at(1).has_value();
     }},
    {"string.fetch", [](Key& k) { return must(k.table.fetch(k.name)).has_value(); }},
    {"string.contains", [](Key& k) { return must(k.table.contains(k.name)); }},
    {"string.time_to_live", [](Key& k) { return must(k.table.time_to_live(k.name)).has_value(); }},
    {"string.insert", [](Key& k) { return !must(k.table.insert(k.name, "2")); }},
    {"string.compare_and_set",
     [](Key& k) { return !must(k.table.compare_and_set(k.name, 0, "2")).has_value(); }},
    {"string.update",
     [](Key& k) {
       return must(k.table.update(k.name, "0",
                                  [](std::string_view old) { return std::string(old); })) == "1";
     }},
    {"string.add", [](Key& k) { return must(k.table.add(k.name, 1)) == 2; }},
    {"string.expire", [](Key& k) { return must(k.table.expire(k.name, std::chrono::hours(1))); }},
    {"string.persist", [](Key& k) { return must(k.table.persist(k.name)); }},
    {"string.erase", [](Key& k) { return must(k.table.erase(k.name)); }},
    {"string.take", [](Key& k) { return must(k.table.take(k.name)).has_value(); }},
    {"string.batch.get",
     [](Key& k) {
       return must(k.node.commit(ram::Batch().get(kTable, k.name))).answers.at(0).value.has_value();
     }},
    {"string.batch.if_present",
     [](Key& k) {
       return must(k.node.commit(ram::Batch().if_present(kTable, k.name).put(kTable, "other", "")))
                  .outcome == ram::Outcome::kApplied;
     }},
    {"string.transact.get",
     [](Key& k) {
       return in_transaction(k,
                             [&k](ram::Attempt& a) { return a.get(kTable, k.name).has_value(); });
     }},
    {"string.transact.ending",
     [](Key& k) {
       return in_transaction(
           k, [&k](ram::Attempt& a) { return a.ending(kTable, k.name).has_value(); });
     }},
    {"string.transact.erase",
     [](Key& k) {
       return in_transaction(k, [&k](ram::Attempt& a) { return a.erase(kTable, k.name); });
     }},
    {"hash.transact.find",
     [](Key& k) {
       return in_transaction(k, [&k](ram::Attempt& a) { return a.find(kTable, k.name).exists(); });
     }},
    {"hash.get", [](Key& k) { return must(k.table.hash(k.name).get("e")).has_value(); }},
    {"hash.get_all", [](Key& k) { return !must(k.table.hash(k.name).get_all()).empty(); }},
    {"hash.size", [](Key& k) { return must(k.table.hash(k.name).size()) > 0; }},
    {"hash.take", [](Key& k) { return must(k.table.hash(k.name).take("e")).has_value(); }},
    {"list.get", [](Key& k) { return must(k.table.list(k.name).get(0)).has_value(); }},
    {"list.range", [](Key& k) { return !must(k.table.list(k.name).range(0, -1)).empty(); }},
    {"list.pop",
     [](Key& k) { return must(k.table.list(k.name).pop(ram::ListEnd::kFront)).has_value(); }},
    {"set.contains", [](Key& k) { return must(k.table.set(k.name).contains("e")); }},
    {"set.members", [](Key& k) { return !must(k.table.set(k.name).members()).empty(); }},
    {"set.pop", [](Key& k) { return must(k.table.set(k.name).pop()).has_value(); }},
    {"sorted.score",
     [](Key& k) { return must(k.table.sorted_set(k.name).score("e")).has_value(); }},
    {"sorted.range", [](Key& k) { return !must(k.table.sorted_set(k.name).range(0, -1)).empty(); }},
};

bool create(Key& key, std::string_view way) {
  if (way.starts_with("hash.")) return must(key.table.hash(key.name).set("e", "1"));
  if (way.starts_with("list."))
    return must(key.table.list(key.name).push(ram::ListEnd::kBack, {"e"})) > 0;
  if (way.starts_with("set.")) return must(key.table.set(key.name).add("e"));
  if (way.starts_with("sorted.")) return must(key.table.sorted_set(key.name).add("e", 1));
  return must(key.table.insert(key.name, "1"));
}

}  // namespace

int main(int argc, char** argv) {
  ram::NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  options.join = {argv[1]};
  options.non_voting = true;
  options.no_read_lease = argc > 2;
  const auto node = must(ram::Node::start(options));
  if (!node->wait_until_ok(std::chrono::seconds(90)).ok()) return 1;

  for (std::string verb, prefix; std::cin >> verb >> prefix;) {
    if (!node->fence().ok()) return 1;
    std::vector<std::future<bool>> answers;
    for (const Way& way : kWays) {
      answers.push_back(std::async(std::launch::async, [&] {
        Key key{*node, node->table(kTable), prefix + std::string(way.name)};
        return verb == "write" ? create(key, way.name) : way.sees(key);
      }));
    }
    for (size_t i = 0; i < answers.size(); ++i) {
      if (answers[i].get()) std::cout << kWays[i].name << ' ';
    }
    std::cout << '\n' << std::flush;
  }
  return 0;
}
