// What it costs that a read from a node's own memory is linearizable: three nodes in this process,
// 1 M entries of 16 + 100 bytes, reads at a follower; beside a bare lookup in a store of the same
// entries. The benchmarks named `maps/` compare Table::get with local maps, at 1,000 and 100,000
// keys. bench/reads installs Boost and LMDB for them, and makes tables. Those named `asking/`
// compare a read that asks the leader with a bare TCP round trip.
//
//   build/release/bench/bench_reads --benchmark_repetitions=9
//       --benchmark_enable_random_interleaving=true --benchmark_report_aggregates_only=true
//
// ENTRIES=10000000 in its environment: so many, which take 8 GB.
//
// Look at CPU time and compare only within one run. Every read copies the value out.
#include <arpa/inet.h>
#include <benchmark/benchmark.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#ifdef RAM_READ_PEERS
#include <lmdb.h>

#include <boost/unordered/concurrent_flat_map.hpp>
#include <filesystem>
#endif

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "ram/ram.h"
#include "ram/typed_table.h"
#include "store/reading.h"

namespace {

using namespace std::chrono_literals;

const char* const kAsked = std::getenv("ENTRIES");
const size_t kEntries = kAsked == nullptr ? 1'000'000 : std::stoull(kAsked);
constexpr uint64_t kSeed = 1;

struct Name {  // 16 bytes, spread over all of them
  uint64_t word[2];
  explicit Name(uint64_t i) : word{ram::mix64(i), i} {}
  std::string_view view() const { return {reinterpret_cast<const char*>(word), sizeof(word)}; }
};

void check(bool holds) {
  if (!holds) std::abort();
}

std::vector<uint32_t> shuffled() {
  ram::Random random(3);
  std::vector<uint32_t> order(kEntries);
  for (size_t i = 0; i < kEntries; ++i) order[i] = static_cast<uint32_t>(i);
  for (size_t i = kEntries - 1; i > 0; --i) std::swap(order[i], order[random.below(i + 1)]);
  return order;
}

// Nodes that all have every entry. `follower` is read at, and `other` is written at.
struct Cluster {
  struct Shape {
    size_t first_port;
    size_t voters = 3;
    bool has_standby = false;
    bool leases = false;
  };

  std::vector<std::unique_ptr<ram::Node>> nodes;
  ram::Node* follower = nullptr;
  ram::Node* other = nullptr;
  ram::Node* leader = nullptr;
  ram::Node* standby = nullptr;

  explicit Cluster(const Shape& shape) {
    const auto address = [&](size_t i) {
      return "127.0.0.1:" + std::to_string(shape.first_port + i);
    };
    for (size_t i = 0; i < shape.voters + (shape.has_standby ? 1 : 0); ++i) {
      ram::NodeOptions options;
      options.name = "n" + std::to_string(i);
      options.cluster_listen = address(i);
      for (size_t voter = 0; voter < shape.voters; ++voter) options.join.push_back(address(voter));
      options.non_voting = i == shape.voters;
      options.leases = shape.leases;
      options.log_from = ram::Severity::kError;
      auto node = ram::Node::start(options);
      check(node.ok());
      nodes.push_back(std::move(*node));
    }
    for (auto& node : nodes) check(node->wait_until_ok(1min).ok());
    while (nodes[0]->status()->voters < shape.voters) std::this_thread::yield();
    fill();
    if (shape.has_standby) standby = nodes.back().get();
    for (size_t i = 0; i < shape.voters; ++i) {
      const ram::Result<ram::NodeStatus> status = nodes[i]->status();
      check(status.ok());
      const bool leads = status->role == ram::NodeRole::kLeader;
      (leads ? leader : follower == nullptr ? follower : other) = nodes[i].get();
    }
    check(leader != nullptr);
    while (shape.leases && !follower->may_read_all()) std::this_thread::yield();
  }
  void fill() {
    const std::string value(100, 'v');
    const std::vector<uint32_t> order = shuffled();
    std::atomic<size_t> under_way = 0;
    for (size_t i = 0; i < kEntries;) {
      ram::Batch batch;
      for (size_t end = std::min(kEntries, i + 500); i < end; ++i) {
        batch.put("0", Name(order[i]).view(), value);
      }
      while (under_way >= 16) std::this_thread::yield();
      ++under_way;
      nodes[0]->commit(std::move(batch), {.timeout = 1min}, [&](auto done) {
        check(done.ok());
        --under_way;
      });
    }
    while (under_way > 0) std::this_thread::yield();
  }
};

Cluster& cluster() {
  static Cluster* made = new Cluster({.first_port = 17'391, .leases = true});
  return *made;
}

Cluster& three_without_leases() {
  static Cluster* made = new Cluster({.first_port = 17'394, .has_standby = true});
  return *made;
}

Cluster& five_without_leases() {
  static Cluster* made = new Cluster({.first_port = 17'398, .voters = 5});
  return *made;
}

// The same entries, and nothing around them.
struct Bare {
  ram::store::StoreSlot slot{std::make_unique<ram::store::Store>(kSeed)};
  ram::store::Table* table = slot.current().make_table("0");

  Bare() {
    ram::store::Store& store = slot.current();
    const std::string value(100, 'v');
    uint64_t revision = 0;
    for (const uint32_t i : shuffled()) {
      const Name name(i);
      store.put(*table, store.key(name.view()), value, ram::Revision(++revision));
      store.publish(ram::Revision(revision), ram::LogIndex(revision));
    }
  }
};

Bare& bare() {
  static Bare* made = new Bare;
  return *made;
}

// Each thread draws keys of its own; `look` copies the value of one to `out` and returns its size.
// Chained: each key depends on the value before, as in a program that acts on what it reads; else
// the processor begins with the next lookup while it waits for memory.
template <bool kChained, class Look>
void loop(benchmark::State& state, Look look) {
  ram::Random random(static_cast<uint64_t>(state.thread_index()) + 7);
  char out[128] = "v";
  size_t bytes = 0;
  for (auto _ : state) {
    const Name name(random.below(kEntries) + (kChained ? static_cast<uint64_t>(out[0] - 'v') : 0));
    bytes += look(name.view(), out);
    benchmark::DoNotOptimize(out);
  }
  check(bytes == 100 * static_cast<size_t>(state.iterations()));
}

template <class Look>
void run(benchmark::State& state, Look look) {
  state.range(0) != 0 ? loop<true>(state, look) : loop<false>(state, look);
}

size_t copy(std::string_view value, char* out) {
  std::memcpy(out, value.data(), value.size());
  return value.size();
}

void bare_table(benchmark::State& state) {
  Bare& subject = bare();
  const ram::store::Store& store = subject.slot.current();
  run(state, [&](std::string_view key, char* out) {
    const ram::store::Reading reading(subject.slot);
    return copy(reading.find(*subject.table, store.key(key))->value(), out);
  });
}
BENCHMARK(bare_table)->ArgName("chained")->Arg(0)->Arg(1)->Threads(1)->Threads(2);

// A linearizable read at a follower. Now and then, in hundreds of millions, a lease may be late.
size_t linearizable(ram::Node& node, std::string_view key, char* out) {
  while (!node.may_read("0", key)) check(node.fence().ok());
  return copy(node.moment().get("0", key)->value, out);
}
void linearizable_get(benchmark::State& state) {
  ram::Node& node = *cluster().follower;
  run(state, [&](std::string_view key, char* out) { return linearizable(node, key, out); });
}
BENCHMARK(linearizable_get)->ArgName("chained")->Arg(0)->Arg(1)->Threads(1)->Threads(2);

// The same of 16 keys at once, for which the clock is read once.
void linearizable_get_of_16(benchmark::State& state) {
  ram::Node& node = *cluster().follower;
  ram::Random random(7);
  std::vector<Name> names(16, Name(0));
  std::vector<std::string_view> keys;
  for (const Name& name : names) keys.push_back(name.view());
  char out[128];
  while (state.KeepRunningBatch(16)) {
    for (Name& name : names) name = Name(random.below(kEntries));
    while (!node.may_read("0", keys)) check(node.fence().ok());
    const ram::Moment moment = node.moment();
    moment.prefetch("0", keys);
    for (const std::string_view key : keys) copy(moment.get("0", key)->value, out);
    benchmark::DoNotOptimize(out);
  }
}
BENCHMARK(linearizable_get_of_16);

// The same through Table, which returns a string.
void table_get(benchmark::State& state) {
  const ram::Table table = cluster().follower->table("0");
  run(state, [&](std::string_view key, char* out) { return copy(**table.get(key), out); });
}
BENCHMARK(table_get)->ArgName("chained")->Arg(0)->Arg(1)->Threads(1)->Threads(2);

// Table::get through a TypedTable of strings.
void typed_get(benchmark::State& state) {
  const ram::TypedTable<std::string, std::string> table(cluster().follower->table("0"));
  run(state, [&](std::string_view key, char* out) { return copy(**table.get(key), out); });
}
BENCHMARK(typed_get)->ArgName("chained")->Arg(0)->Arg(1)->Threads(1)->Threads(2);

// While another node writes other keys as fast as it can.
void linearizable_get_beside_a_writer(benchmark::State& state) {
  static std::atomic<bool> stop;
  static std::atomic<uint64_t> writes;
  static std::thread writer;
  ram::Node& node = *cluster().follower;
  if (state.thread_index() == 0) {
    stop = false;
    writes = 0;
    writer = std::thread([&other = *cluster().other] {
      const std::string value(100, 'w');
      std::atomic<size_t> under_way = 0;
      for (uint64_t i = 0; !stop; ++i) {
        while (under_way >= 256) std::this_thread::yield();
        ++under_way;
        other.table("1").put(Name(i % 10'000).view(), value, {}, [&](auto done) {
          check(done.ok());
          ++writes;
          --under_way;
        });
      }
      while (under_way > 0) std::this_thread::yield();
    });
    while (writes < 1'000) std::this_thread::yield();
  }
  run(state, [&](std::string_view key, char* out) { return linearizable(node, key, out); });
  if (state.thread_index() == 0) {
    stop = true;
    writer.join();
    state.counters["writes"] = static_cast<double>(writes);
  }
}
BENCHMARK(linearizable_get_beside_a_writer)->ArgName("chained")->Arg(0)->Arg(1);

// ---- reads that ask ----

// The CPU time is that of the whole process, and so of all nodes.
void get_at(benchmark::State& state, Cluster& (*made)(), ram::Node* Cluster::*node) {
  const ram::Table table = (made().*node)->table("0");
  loop<true>(state, [&](std::string_view key, char* out) { return copy(**table.get(key), out); });
}

// Two threads exchange as many bytes as a read barrier has, over blocking sockets on loopback.
void bare_round_trip(benchmark::State& state) {
  using Message = std::array<char, 50>;
  constexpr auto kBytes = static_cast<ssize_t>(sizeof(Message));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const name = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  check(bind(listener, name, size) == 0 && listen(listener, 1) == 0);
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  check(getsockname(listener, name, &size) == 0 && connect(client, name, size) == 0);
  const int server = accept(listener, nullptr, nullptr);
  const int on = 1;
  for (const int end : {client, server}) {
    check(setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
  }
  std::thread echo([server] {
    Message message{};
    while (recv(server, message.data(), message.size(), MSG_WAITALL) == kBytes) {
      check(send(server, message.data(), message.size(), 0) == kBytes);
    }
  });
  Message message{};
  while (state.KeepRunning()) {
    check(send(client, message.data(), message.size(), 0) == kBytes);
    check(recv(client, message.data(), message.size(), MSG_WAITALL) == kBytes);
  }
  close(client);
  echo.join();
  close(server);
  close(listener);
}

bool register_asking() {
  const auto add = [](const std::string& name, auto... arguments) {
    benchmark::RegisterBenchmark(("asking/" + name).c_str(), arguments...)
        ->ThreadRange(1, 2)
        ->MeasureProcessCPUTime()
        ->UseRealTime();
  };
  add("bare", bare_round_trip);
  add("local", get_at, cluster, &Cluster::follower);
  add("follower", get_at, three_without_leases, &Cluster::follower);
  add("leader", get_at, three_without_leases, &Cluster::leader);
  add("standby", get_at, three_without_leases, &Cluster::standby);
  add("follower_of_five", get_at, five_without_leases, &Cluster::follower);
  add("leader_of_five", get_at, five_without_leases, &Cluster::leader);
  return true;
}

[[maybe_unused]] const bool kAsking = register_asking();

// ---- beside local maps ----

// 15 bytes, which a std::string holds without an allocation. One store writes them all, because a
// load that spans two recent stores would stall.
struct ShortName {
  using Words [[gnu::vector_size(16)]] = uint64_t;
  Words words;
  explicit ShortName(uint64_t i, uint64_t zero = 0) : words{ram::mix64(i), i + zero} {}
  std::string_view view() const { return {reinterpret_cast<const char*>(&words), 15}; }
};

// Each map has put(), and a reader() for each thread. A reader copies the value of a key into a new
// string, and returns the first byte of that, or 0 if the key is absent.
char first_byte(const std::optional<std::string>& value) {
  benchmark::DoNotOptimize(value);
  return value ? value->front() : '\0';
}

// A named table, as programs use. The default table would be found without hashing its name.
template <ram::Reads kReads>
class RamMap {
 public:
  explicit RamMap(size_t keys)
      : name_(std::string(ram::reads_name(kReads)) + std::to_string(keys)),
        at_leader_(cluster().leader->table(name_)) {}

  void put(std::string_view key, std::string_view value) { check(at_leader_.put(key, value).ok()); }
  void fill(size_t keys, std::string_view value) {
    for (size_t i = 0; i < keys;) {
      ram::Batch batch;
      for (const size_t end = std::min(keys, i + 500); i < end; ++i) {
        batch.put(name_, ShortName(i).view(), value);
      }
      check(cluster().follower->commit(std::move(batch), {.timeout = 1min}).ok());
    }
  }
  auto reader() const {
    return [table = cluster().follower->table(name_)](std::string_view key) {
      return first_byte(*table.get(key, {.reads = kReads}));
    };
  }

 private:
  const std::string name_;
  ram::Table at_leader_;
};

// Transparent, so that a lookup does not copy its key.
template <class Hash>
struct Transparent {
  using is_transparent = void;
  // Without noexcept, libstdc++ stores the hash codes, as it does for the usual hash of strings.
  size_t operator()(std::string_view key) const { return Hash()(key); }
};

class LockedMap {
 public:
  explicit LockedMap(size_t /*keys*/) {}

  void put(std::string_view key, std::string_view value) {
    const std::unique_lock lock(mutex_);
    map_[std::string(key)] = value;
  }
  auto reader() const {
    return [this](std::string_view key) { return first_byte(get(key)); };
  }

 private:
  std::optional<std::string> get(std::string_view key) const {
    const std::shared_lock lock(mutex_);
    const auto found = map_.find(key);
    return found == map_.end() ? std::nullopt : std::optional(found->second);
  }

  using Hash = Transparent<std::hash<std::string_view>>;
  mutable std::shared_mutex mutex_;
  std::unordered_map<std::string, std::string, Hash, std::equal_to<>> map_;
};

#ifdef RAM_READ_PEERS
class BoostMap {
 public:
  explicit BoostMap(size_t /*keys*/) {}

  void put(std::string_view key, std::string_view value) {
    map_.insert_or_assign(std::string(key), value);
  }
  auto reader() const {
    return [this](std::string_view key) {
      std::optional<std::string> value;
      map_.cvisit(key, [&value](const auto& row) { value.emplace(row.second); });
      return first_byte(value);
    };
  }

 private:
  struct Hash : Transparent<boost::hash<std::string_view>> {
    using is_avalanching = std::true_type;  // as Boost declares its hash of strings
  };
  boost::concurrent_flat_map<std::string, std::string, Hash, std::equal_to<>> map_;
};

// It never syncs. Each read renews its thread's transaction, so that it sees the latest write.
class LmdbMap {
 public:
  explicit LmdbMap(size_t /*keys*/) {
    std::string path = std::filesystem::temp_directory_path() / "bench_reads.XXXXXX";
    check(close(mkstemp(path.data())) == 0);
    check(mdb_env_create(&environment_) == 0);
    check(mdb_env_set_mapsize(environment_, size_t{1} << 30) == 0);
    check(mdb_env_open(environment_, path.c_str(), MDB_NOSUBDIR | MDB_NOSYNC, 0600) == 0);
    std::filesystem::remove(path);
    std::filesystem::remove(path + "-lock");
    MDB_txn* const transaction = begin(0);
    check(mdb_dbi_open(transaction, nullptr, 0, &database_) == 0);
    check(mdb_txn_commit(transaction) == 0);
  }

  void put(std::string_view key, std::string_view value) {
    MDB_txn* const transaction = begin(0);
    MDB_val name = bytes_of(key);
    MDB_val bytes = bytes_of(value);
    check(mdb_put(transaction, database_, &name, &bytes, 0) == 0);
    check(mdb_txn_commit(transaction) == 0);
  }
  auto reader() const {
    std::unique_ptr<MDB_txn, void (*)(MDB_txn*)> owned(begin(MDB_RDONLY), mdb_txn_abort);
    mdb_txn_reset(owned.get());
    return [this, transaction = std::move(owned)](std::string_view key) {
      check(mdb_txn_renew(transaction.get()) == 0);
      MDB_val name = bytes_of(key);
      MDB_val bytes{};
      std::optional<std::string> value;
      if (mdb_get(transaction.get(), database_, &name, &bytes) == 0) {
        value.emplace(static_cast<const char*>(bytes.mv_data), bytes.mv_size);
      }
      mdb_txn_reset(transaction.get());
      return first_byte(value);
    };
  }

 private:
  static MDB_val bytes_of(std::string_view text) {
    return {text.size(), const_cast<char*>(text.data())};
  }
  MDB_txn* begin(unsigned flags) const {
    MDB_txn* transaction = nullptr;
    check(mdb_txn_begin(environment_, nullptr, flags, &transaction) == 0);
    return transaction;
  }

  MDB_env* environment_ = nullptr;
  MDB_dbi database_ = 0;
};
#endif

template <class Map, size_t kKeys>
Map& filled() {
  static Map* const made = [] {
    auto* const map = new Map(kKeys);
    const std::string value(100, 'v');
    if constexpr (requires { map->fill(kKeys, value); }) {
      map->fill(kKeys, value);
    } else {
      for (size_t i = 0; i < kKeys; ++i) map->put(ShortName(i).view(), value);
    }
    return map;
  }();
  return *made;
}

// Overwrites a random key each millisecond, so that all maps get the same load.
template <class Map>
void write_steadily(const std::stop_token& stop, Map& map, size_t keys) {
  ram::Random random(5);
  std::string value(100, 'v');
  for (auto due = std::chrono::steady_clock::now(); !stop.stop_requested(); due += 1ms) {
    std::this_thread::sleep_until(due);
    value.back() = static_cast<char>(random.next());
    map.put(ShortName(random.below(keys)).view(), value);
  }
}

enum class Load { kHits, kMisses, kHitsBesideWriter };

// Each key depends on the value before it, and each answer is checked.
template <class Map, size_t kKeys>
void read_map(benchmark::State& state, Load load) {
  Map& map = filled<Map, kKeys>();
  const auto read = map.reader();
  std::jthread writer;
  if (load == Load::kHitsBesideWriter) {
    writer = std::jthread(write_steadily<Map>, std::ref(map), kKeys);
  }
  const size_t first = load == Load::kMisses ? kKeys : 0;
  const char expected = load == Load::kMisses ? '\0' : 'v';
  // A new seed for each run, or short runs would find their keys in the cache.
  static std::atomic<uint64_t> runs;
  ram::Random random(++runs);
  uint64_t wrong = 0;
  for (auto _ : state) {
    wrong |=
        static_cast<uint8_t>(read(ShortName(first + random.below(kKeys), wrong).view()) ^ expected);
  }
  check(wrong == 0);
}

template <class Map, size_t kKeys>
void register_loads(const std::string& map) {
  const auto add = [&map](const char* name, Load load) {
    const std::string path = "maps/" + std::to_string(kKeys) + "/" + map + "/" + name;
    return benchmark::RegisterBenchmark(path.c_str(), read_map<Map, kKeys>, load)->UseRealTime();
  };
  add("hit", Load::kHits);
  add("miss", Load::kMisses);
  add("pair", Load::kHits)->Threads(2);
  add("writer", Load::kHitsBesideWriter);
}

template <class Map>
bool register_map(const std::string& name) {
  register_loads<Map, 1'000>(name);
  register_loads<Map, 100'000>(name);
  return true;
}

[[maybe_unused]] const bool kMaps[] = {
    register_map<RamMap<ram::Reads::kLocal>>("ram"),
    register_map<RamMap<ram::Reads::kStale>>("stale"),
    register_map<LockedMap>("locked"),
#ifdef RAM_READ_PEERS
    register_map<BoostMap>("boost"),
    register_map<LmdbMap>("lmdb"),
#endif
};

}  // namespace
