// Three Runtimes on loopback. The test's thread submits writes from a loop, as an I/O thread does.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "net/loop.h"
#include "node/node_core.h"
#include "node/writes/write_group.h"
#include "runtime/node_thread.h"
#include "runtime/runtime.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

constexpr Duration kVisitPatience = std::chrono::seconds(60);
constexpr uint64_t kServerRoomBytes = uint64_t{8} << 30U;

bool is_one_of_voters(Runtime& runtime, size_t voters) {
  const auto answer = std::make_shared<std::promise<bool>>();  // shared: with the runtime's thread
  runtime.look([answer, voters](const Status&, const NodeCore* core, Instant now) {
    answer->set_value(core != nullptr && core->status(now).state == NodeState::kOk &&
                      core->replica()->committed().voters() == voters);
  });
  return answer->get_future().get();
}

auto put_of(const std::string& value) {
  value::Operation set;
  set.kind = value::OperationKind::kPut;
  set.table = "table";
  set.key = "key";
  set.value = value;
  std::string section;
  (void)value::encode(section, set);
  return value::encode_transaction(0, "", 1, section);
}

// As VisitedCluster::write(), from a thread without a loop.
bool write_as_worker(Runtime& runtime) {
  const auto answer = std::make_shared<std::promise<bool>>();  // shared: with the runtime's thread
  Runtime::Write write{
      .transaction = put_of("value"),
      .deadline = runtime.after(kVisitPatience),
      .done = [answer, caller = std::this_thread::get_id()](const Status& status, auto) {
        EXPECT_FALSE(status.ok() && std::this_thread::get_id() == caller) << "the visitor applied";
        answer->set_value(status.ok());
      }};
  runtime.submit(std::span(&write, 1));
  return answer->get_future().get();
}

struct VisitedCluster {
  VisitedCluster(size_t size, uint64_t room, bool leases = true) {
    io_loop.make_visits();
    for (size_t i = 0; i < size; ++i) {
      NodeOptions options;
      options.cluster_listen = "127.0.0.1:0";
      options.log = [](Severity, std::string_view) {};
      options.leases = leases;
      options.leave_timeout = Duration::zero();
      if (i > 0) options.join = {runtimes.front()->address()};
      auto started = Runtime::start(options, ShardFlags(), {.room = room});
      EXPECT_TRUE(started.ok()) << started.status().message();
      runtimes.push_back(std::move(*started));
    }
    const Instant deadline = io_loop.now() + kVisitPatience;
    for (const auto& runtime : runtimes) {
      while (!is_one_of_voters(*runtime, size) && io_loop.now() < deadline) {
        std::this_thread::yield();
      }
      EXPECT_TRUE(is_one_of_voters(*runtime, size));
    }
  }

  // Returns whether the write was applied, which an election may prevent.
  bool write(Runtime& runtime, const std::string& value = "value") {
    bool is_applied = false;
    const auto done = [&, caller = std::this_thread::get_id()](const Status& status, auto) {
      is_applied = status.ok();
      EXPECT_FALSE(is_applied && std::this_thread::get_id() == caller) << "the visitor applied";
      io_loop.stop();
    };
    io_loop.post([&] {
      std::shared_ptr<WriteGroup> group =
          std::make_shared<SingleWrite>(put_of(value), runtime.after(kVisitPatience), done);
      runtime.submit(std::span(&group, 1));
      EXPECT_FALSE(runtime.on_own_thread());
    });
    io_loop.run();
    return is_applied;
  }

  // Expects that so many writes are applied, and that no visit takes one.
  void expect_no_visits(int writes, const std::string& value) {
    const Instant deadline = io_loop.now() + kVisitPatience;
    while (writes > 0 && io_loop.now() < deadline) writes -= write(*runtimes[0], value) ? 1 : 0;
    EXPECT_EQ(writes, 0);
    EXPECT_EQ(runtimes[0]->visits(), 0U) << "the node was visited";
  }

  net::Loop io_loop;  // outlives the callbacks
  std::vector<std::unique_ptr<Runtime>> runtimes;
};

TEST(RuntimeVisit, SendsAtTheLeaderAndAtFollowersButAppliesNothing) {
  VisitedCluster cluster(3, kServerRoomBytes);
  const Instant deadline = cluster.io_loop.now() + kVisitPatience;
  for (const auto& runtime : cluster.runtimes) {
    for (int applied = 0; applied < 50;) {
      ASSERT_LT(cluster.io_loop.now(), deadline);
      const uint64_t before = runtime->visits();
      if (cluster.write(*runtime) && runtime->visits() > before) ++applied;
    }
  }
}

TEST(RuntimeVisit, AWorkerSendsAtOnce) {
  const VisitedCluster cluster(3, kServerRoomBytes);
  const Instant deadline = cluster.io_loop.now() + kVisitPatience;
  for (const auto& runtime : cluster.runtimes) {
    for (int applied = 0; applied < 50;) {
      ASSERT_LT(cluster.io_loop.now(), deadline);
      const uint64_t before = runtime->visits();
      if (write_as_worker(*runtime) && runtime->visits() > before) ++applied;
    }
  }
}

// Two threads, so that visits also race with each other and with wake-ups.
TEST(RuntimeVisit, TheCallerOfAReadBarrierSendsItButRunsNoCallback) {
  const VisitedCluster cluster(3, /*room=*/0, /*leases=*/false);
  const Instant deadline = cluster.io_loop.now() + kVisitPatience;
  for (const auto& runtime : cluster.runtimes) {
    const auto read = [&] {
      while (runtime->visits() < 200 && runtime->now() < deadline) {
        const auto done = std::make_shared<std::promise<void>>();  // shared: with the node's thread
        runtime->fence(deadline, Trust::kLeader, [done](const Status&) {
          EXPECT_TRUE(is_node_thread);
          done->set_value();
        });
        done->get_future().get();
      }
    };
    std::thread other(read);
    read();
    other.join();
    EXPECT_GE(runtime->visits(), 200U);
  }
}

TEST(RuntimeVisit, AnEmbeddedNodeIsNeverVisitedForAWrite) {
  VisitedCluster cluster(3, /*room=*/0);
  for (int i = 0; i < 200; ++i) (void)write_as_worker(*cluster.runtimes[0]);
  cluster.expect_no_visits(1'000, "value");
}

TEST(RuntimeVisit, ASoleVoterWithoutADiskIsWokenToApply) {
  VisitedCluster(1, kServerRoomBytes).expect_no_visits(1'000, "value");
}

TEST(RuntimeVisit, ALongWriteIsLeftToTheNode) {
  VisitedCluster(3, kServerRoomBytes).expect_no_visits(200, std::string(size_t{32} << 10U, 'x'));
}

}  // namespace
}  // namespace ram::node
