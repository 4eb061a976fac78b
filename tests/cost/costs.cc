// What the hot paths cost, counted in instructions by valgrind's callgrind: the same on a busy
// machine as on an idle one. test_costs.py runs this and compares with budgets.txt.
//
// Each path runs some thousand times after it has warmed up; then callgrind is asked for what it
// counted, under the path's name and how often it ran. `ram-costs N`: among N keys, not 4096.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/batch_access.h"
#include "api/write_grouper.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/headroom_buffer.h"
#include "base/log.h"
#include "base/random.h"
#include "changes/watches.h"
#include "channels/subscriptions.h"
#include "machine/machine.h"
#include "machine/record.h"
#include "node/node_core.h"
#include "node/peer/peer_message.h"
#include "node/reads/read_gate.h"
#include "node/reads/read_path.h"
#include "ram/node.h"
#include "ram/table.h"
#include "resp/protocol/parser.h"
#include "store/reading.h"
#include "store/store.h"
#include "store/store_slot.h"
#include "tests/cost/counting.h"
#include "value/answer.h"

namespace {

using namespace ram;                   // NOLINT(google-build-using-namespace)
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using cost::count;
using cost::uncounted;

uint64_t keys = 4'096;
constexpr size_t kValueBytes = 100;

// The result is valid until the next call.
std::string_view key_of(uint64_t number) {
  static char key[17];
  std::snprintf(key, sizeof key, "%016llx",
                static_cast<unsigned long long>(mix64(number % keys) | 1));
  return key;
}

HeadroomBuffer transaction_of(uint64_t number) {
  static const std::string value(kValueBytes, 'v');
  std::string_view key;
  uncounted([&] { key = key_of(number); });
  return *BatchAccess::take(std::move(Batch().put("0", key, value)));
}

void parse() {
  std::string request = "*3\r\n$3\r\nSET\r\n$16\r\n" + std::string(key_of(1)) + "\r\n$100\r\n" +
                        std::string(kValueBytes, 'v') + "\r\n";
  resp::Parser parser;
  count("parse a SET", 2'000, 1, [&](uint64_t) {
    RAM_CHECK(parser.next(request) == resp::Parser::Progress::kRequest);
    parser.accept();
  });
}

void encode() {
  const std::string key(key_of(1));
  const std::string value(kValueBytes, 'v');
  count("encode a SET", 2'000, 1, [&](uint64_t) {
    const Result<HeadroomBuffer> taken = BatchAccess::take(std::move(Batch().put("0", key, value)));
    RAM_CHECK(taken.ok());
  });
}

void apply() {
  constexpr uint64_t kRecords = 600;
  constexpr uint64_t kEach = 16;
  constexpr NodeId kOrigin{7};
  const uint64_t filling = keys / kEach + 1;
  std::vector<SharedBytes> records;
  for (uint64_t i = 0; i < filling + 2 * kRecords; ++i) {
    const Sequence first(i * kEach + 1);
    machine::RecordWriter record(kOrigin, first, first.previous());
    for (uint64_t k = 0; k < kEach; ++k) record.add(transaction_of(i * kEach + k));
    records.push_back(record.finish());
  }
  store::Store store(1);
  machine::Machine machine(store, {.cluster = {1, 2}});
  auto next = records.begin();
  const auto apply_next = [&](uint64_t) {
    const LogIndex index = machine.applied().next();
    RAM_CHECK(machine.apply(index, (next++)->view(), nullptr, kOrigin));
    store.tick(2 * kEach);
  };
  for (uint64_t i = 0; i < filling; ++i) apply_next(i);
  count("apply a SET", kRecords, kEach, apply_next);
}

// A cluster whose messages are delivered without delay.
class Village {
 public:
  explicit Village(size_t size) {
    for (size_t at = 0; at < size; ++at) houses_.push_back(std::make_unique<House>(*this, at));
    for (const auto& house : houses_) {
      CoreOptions options;
      options.id = NodeId(house->at + 1);
      options.name = options.address = house->address;
      for (const auto& each : houses_) options.join.push_back(each->address);
      options.seed = house->at + 1;
      house->gate.witness().attach({.evidence = lease::Evidence::kSteady});
      house->core =
          std::make_unique<node::NodeCore>(std::move(options), house->slot, house->gate,
                                           *house->audience, *house->watches, clock_, *house, log_);
      house->core->start(clock_.time);
    }
    while (!all_ok()) {
      clock_.time += 5ms;
      pass();
    }
    while (houses_[leader_]->core->status(clock_.time).role != NodeRole::kLeader) ++leader_;
  }

  ~Village() {
    for (const auto& house : houses_) house->core.reset();  // each may still send to the others
  }
  Village(const Village&) = delete;

  size_t leader() const { return leader_; }
  size_t follower() const { return leader_ == 0 ? 1 : 0; }

  // Submits `together` writes at once. The clock does not advance.
  void set(size_t at, uint64_t first, uint64_t together) {
    size_t left = together;
    for (uint64_t i = 0; i < together; ++i) {
      houses_[at]->core->submit(clock_.time, transaction_of(first + i), kNever,
                                [&left](const Status& status, const value::Reply*) {
                                  RAM_CHECK(status.ok());
                                  --left;
                                });
    }
    houses_[at]->has_news = true;
    while (left > 0 || !letters_.empty()) pass();
  }
  // Like set(), but groups the writes as the Redis server does.
  void set_in_groups(size_t at, uint64_t first, uint64_t together) {
    for (uint64_t i = 0; i < together; ++i) {
      std::string_view key;
      uncounted([&] { key = key_of(first + i); });
      grouper_.add(batch_.put("0", key, value_), 0);
    }
    sink_.left = together;
    WriteGrouper::Groups& groups = grouper_.finish();
    for (const auto& group : groups) houses_[at]->core->submit(clock_.time, group);
    groups.clear();
    houses_[at]->has_news = true;
    while (sink_.left > 0 || !letters_.empty()) pass();
  }

  // As a reader on any thread does under a lease.
  std::string get(size_t at, std::string_view key) {
    const House& house = *houses_[at];
    const store::Reading reading(house.slot);
    const store::Key hashed = reading.store().key(key);
    node::LocalRead local(house.gate);
    RAM_CHECK(local.holds(clock_.now()));
    local.touches(hashed.hash);
    RAM_CHECK(local.ready());
    return std::string(reading.find(*reading.table("0"), hashed)->value());
  }

 private:
  using CoreOptions = node::CoreOptions;
  struct House final : node::Network {
    House(Village& in, size_t number)
        : village(in), at(number), address("n" + std::to_string(number) + ":1") {}
    void send(const std::string& to, Lane, node::Pieces frame) override {
      uncounted([&] {
        // The frame is copied into one block, as the real receiver stores it.
        auto block = std::make_shared_for_overwrite<char[]>(node::bytes_of(frame));
        char* end = block.get();
        for (const SharedBytes& piece : frame) end = std::ranges::copy(piece.view(), end).out;
        const std::string_view bytes(block.get(), end);
        const auto house = std::ranges::find(village.houses_, to, &House::address);
        village.letters_.push_back({at, house->get(), SharedBytes(std::move(block), bytes)});
      });
    }
    void forget(const std::string&) override {}

    Village& village;
    const size_t at;
    const std::string address;
    bool has_news = true;
    store::StoreSlot slot{std::make_unique<store::Store>(1)};
    node::ReadGate gate;
    std::shared_ptr<channels::Subscriptions> audience = std::make_shared<channels::Subscriptions>();
    std::shared_ptr<changes::Watches> watches =
        std::make_shared<changes::Watches>(size_t{64} << 20);
    std::unique_ptr<node::NodeCore> core;
  };
  struct Letter {
    size_t from;
    House* to;
    SharedBytes bytes;
  };
  struct CountingSink final : CommitSink {
    void push(uint32_t, Result<BatchResult>) override { RAM_CHECK(false); }
    void push(std::span<const ShortReply> replies, std::string_view) override {
      left -= replies.size();
    }
    size_t left = 0;
  };
  struct StandingClock final : Clock {
    Instant now() const override { return time; }
    WallMs wall() const override { return WallMs(1'000); }
    Instant time{1s};
  };

  bool all_ok() const {
    for (const auto& house : houses_) {
      if (house->core->status(clock_.time).state != NodeState::kOk) return false;
      if (!node::LocalRead(house->gate).holds(clock_.time)) return false;
    }
    return true;
  }

  // Each node receives its messages and then runs its pass, as in runtime.cc.
  void pass() {
    for (size_t left = letters_.size(); left > 0; --left) {
      Letter letter = std::move(letters_.front());
      letters_.pop_front();
      letter.to->core->receive(clock_.time,
                               {NodeId(letter.from + 1), houses_[letter.from]->address},
                               std::move(letter.bytes));
      letter.to->has_news = true;
    }
    for (const auto& house : houses_) {
      if (house->core->next_deadline() <= clock_.time) {
        house->core->on_time(clock_.time);
        house->has_news = true;
      }
      if (std::exchange(house->has_news, false)) house->core->turn(clock_.time);
    }
  }

  StandingClock clock_;
  NoLog log_;
  std::deque<Letter> letters_;
  std::vector<std::unique_ptr<House>> houses_;
  size_t leader_ = 0;
  const std::string value_ = std::string(kValueBytes, 'v');
  const channels::Subscriptions no_subscriptions_;
  CountingSink sink_;
  WriteGrouper grouper_{no_subscriptions_, sink_};
  Batch batch_;
};

void whole_way() {
  Village village(3);
  for (uint64_t key = 0; key < keys; key += 64) village.set(village.leader(), key, 64);
  const auto sets = [&](const char* path, size_t at, uint64_t together) {
    count(path, 1'024 / together, together,
          [&](uint64_t i) { village.set(at, i * together, together); });
  };
  sets("SET at the leader, three nodes", village.leader(), 1);
  sets("SET at a follower, three nodes", village.follower(), 1);
  sets("SET at the leader, 64 at once, three nodes", village.leader(), 64);
  count("SET at the leader, 64 in a group, three nodes", 16, 64,
        [&](uint64_t i) { village.set_in_groups(village.leader(), i * 64, 64); });
  sets("SET at a follower, 64 at once, three nodes", village.follower(), 64);
  std::string_view key;
  count("look up under a lease", 2'000, 1, [&](uint64_t i) {
    uncounted([&] { key = key_of(i); });
    const std::string found = village.get(village.follower(), key);
    RAM_CHECK(found.size() == kValueBytes);
  });
}

// The whole call, at a real node. Its thread is counted too, but has next to nothing to do.
void embedded_reads() {
  constexpr uint64_t kReads = 10'000;
  NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  options.failover_after = 10s;   // tidy: timing: the lease must outlast valgrind's pauses
  options.clock_device = "none";  // the same count on every machine
  options.log_from = Severity::kError;
  const Result<std::unique_ptr<Node>> started = Node::start(options);
  RAM_CHECK(started.ok());
  Node& node = **started;
  RAM_CHECK(node.wait_until_ok(1min).ok());
  std::vector<std::string> names;
  names.reserve(2 * keys);
  for (uint64_t i = 0; i < 2 * keys; ++i) names.push_back(std::to_string(100'000'000'000 + i));
  Batch batch;
  for (uint64_t i = 0; i < keys; ++i) batch.put("0", names[i], std::string(kValueBytes, 'v'));
  RAM_CHECK(node.commit(std::move(batch), {.timeout = 1min}).ok());
  // The cost of finding any other table depends on the random seed of the hash.
  const Table table = node.table("0");
  count("Table::get", kReads, 1,
        [&](uint64_t i) { RAM_CHECK(table.get(names[i % keys])->has_value()); });
  count("Table::get, a miss", kReads, 1,
        [&](uint64_t i) { RAM_CHECK(!table.get(names[keys + i % keys])->has_value()); });
}

}  // namespace

int main(int given, char** arguments) {
  if (given > 1) keys = std::stoull(arguments[1]);
  parse();
  encode();
  apply();
  whole_way();
  embedded_reads();
  return 0;
}
