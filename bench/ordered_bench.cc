// What an ordered table costs beside an ordinary one, with a million keys and values of 16 bytes:
// applying a write of a new or an existing key, the memory for a key, and reading 100 rows.
//
//   build/release/bench/bench_ordered
//
// Set ENTRIES=10000000 in the environment for ten million keys.
#include <benchmark/benchmark.h>

#include <array>
#include <bit>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "machine/testing/testing.h"
#include "ram/ram.h"
#include "value/tables/ordered_tables.h"

namespace {

using ram::machine::testing::Transaction;

constexpr std::string_view kValue = "0123456789abcdef";
constexpr uint64_t kWritesPerRecord = 64;

uint64_t entries() {
  const char* const asked = std::getenv("ENTRIES");  // NOLINT(concurrency-mt-unsafe)
  return asked == nullptr ? 1'000'000 : std::stoull(asked);
}

// Consecutive numbers give keys in random order.
std::string key_of(uint64_t number) {
  const auto bytes = std::bit_cast<std::array<char, 16>>(std::array{ram::mix64(number), number});
  return {bytes.data(), bytes.size()};
}

// A state machine with one full table.
class Replica {
 public:
  explicit Replica(bool is_ordered) {
    if (is_ordered) {
      apply(record_of(
          {Transaction().operation({.kind = ram::value::kCreateOrdered, .table = "t"}).bytes()}));
    }
    for (uint64_t first = 0; first < entries(); first += kWritesPerRecord) apply(puts_from(first));
  }

  // Each put is a transaction of its own.
  std::string puts_from(uint64_t first) {
    std::vector<std::string> puts;
    puts.reserve(kWritesPerRecord);
    for (uint64_t i = 0; i < kWritesPerRecord; ++i) {
      puts.push_back(Transaction().put(key_of(first + i), kValue).bytes());
    }
    return record_of(puts);
  }
  void apply(std::string_view record) {
    machine_.apply_checked(machine_.applied().next(), record, nullptr, ram::NodeId(), nullptr);
    store_.tick(kWritesPerRecord);
  }
  double bytes_per_key() const {
    return static_cast<double>(store_.memory_bytes() - store_.limbo_bytes()) /
           static_cast<double>(store_.entries());
  }

 private:
  std::string record_of(const std::vector<std::string>& transactions) {
    const uint64_t last = std::exchange(sent_, sent_ + transactions.size());
    return ram::machine::testing::record_of(ram::NodeId(7), last + 1, last, transactions);
  }

  ram::store::Store store_{1};
  ram::machine::Machine machine_{store_, ram::machine::testing::Node::parameters()};
  uint64_t sent_ = 0;
};

// Writes a tenth as many keys as the table has.
void apply_put(benchmark::State& state, bool is_ordered, bool is_new) {
  const auto replica = std::make_unique<Replica>(is_ordered);
  state.counters["bytes_per_key"] = replica->bytes_per_key();
  std::vector<std::string> records;
  for (uint64_t i = 0; i * kWritesPerRecord < entries() / 10; ++i) {
    records.push_back(replica->puts_from((is_new ? 2 * entries() : 0) + i * kWritesPerRecord));
  }
  const auto writes = static_cast<benchmark::IterationCount>(records.size() * kWritesPerRecord);
  while (state.KeepRunningBatch(writes)) {
    for (const std::string& record : records) replica->apply(record);
  }
}
// One batch each, whose time is reported for one write.
BENCHMARK_CAPTURE(apply_put, new_key_unordered, false, true)->Iterations(1);
BENCHMARK_CAPTURE(apply_put, new_key_ordered, true, true)->Iterations(1);
BENCHMARK_CAPTURE(apply_put, existing_key_unordered, false, false)->Iterations(1);
BENCHMARK_CAPTURE(apply_put, existing_key_ordered, true, false)->Iterations(1);

std::unique_ptr<ram::Node> start_full_node() {
  ram::NodeOptions options;
  options.cluster_listen = "127.0.0.1:17395";
  options.log_from = ram::Severity::kError;
  std::unique_ptr<ram::Node> node = *ram::Node::start(options);
  RAM_CHECK(node->wait_until_ok(std::chrono::minutes(1)).ok());
  RAM_CHECK(node->create_table("t", {.ordered = true}).ok());
  for (uint64_t number = 0; number < entries();) {
    ram::Batch batch;
    while (batch.edits() < 1'000) batch.put("t", key_of(number++), kValue);
    RAM_CHECK(node->commit(std::move(batch)).ok());
  }
  return node;
}

// A linearizable read from a random key on, which touches each key and value.
void read_100_rows(benchmark::State& state, bool keys_only) {
  static ram::Node* const node = start_full_node().release();
  ram::Random random(1);
  while (state.KeepRunning()) {
    if (!node->may_read_table("t")) RAM_CHECK(node->fence().ok());
    const ram::Moment moment = node->moment();
    const ram::KeyRange keys = ram::KeyRange().from(key_of(random.below(entries())));
    int sum = 0;
    for (const ram::RangeRow& row :
         moment.range("t", keys, {.limit = 100, .keys_only = keys_only})) {
      sum += row.key.back() + (keys_only ? 0 : row.value.string().back());
    }
    benchmark::DoNotOptimize(sum);
  }
}
BENCHMARK_CAPTURE(read_100_rows, with_values, false)->Unit(benchmark::kMicrosecond);
BENCHMARK_CAPTURE(read_100_rows, keys_only, true)->Unit(benchmark::kMicrosecond);

}  // namespace
