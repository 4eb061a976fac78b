// Misuse of the API: each call returns, and says what to do instead.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <future>
#include <limits>
#include <optional>
#include <thread>
#include <utility>

#include "ram/lock.h"
#include "runtime/listening.h"
#include "tests/api/test_cluster.h"

namespace ram {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Optional;
using namespace ram::testing;

class Misuse : public ::testing::Test {
 protected:
  TestCluster cluster_{1};
  Node& node_ = cluster_[0];
  Table table_ = node_.table("t");
};

// ---- options ----

TEST(MisusedOptions, ACertificateWithoutACaGetsAWarning) {
  std::string log;
  NodeOptions options{.cluster_listen = "127.0.0.1:0"};
  options.tls_cert = "node.crt";
  options.tls_key = "node.key";
  options.log = [&log](Severity, std::string_view line) { log += line; };
  ASSERT_TRUE(Node::start(options).ok());
  EXPECT_THAT(log, HasSubstr("this node does not use TLS"));

  log.clear();
  options.server_status = [] { return ServerStatus(); };
  ASSERT_TRUE(Node::start(options).ok());
  EXPECT_THAT(log, ::testing::Not(HasSubstr("TLS")));
}

TEST(MisusedOptions, AdviceNamesFields) {
  NodeOptions options{.cluster_listen = "127.0.0.1:0"};
  options.cluster_tls_required = true;
  EXPECT_THAT(Node::start(options).status().message(),
              HasSubstr("set cluster_secret_file, or tls_cert, tls_key and tls_ca"));
  options.cluster_tls_required = false;
  options.non_voting = true;
  EXPECT_THAT(Node::start(options).status().message(),
              HasSubstr("set join to the address of a member"));
}

// ---- after fork() ----

// Runs `child` in a child of this process; its exit code, or -1 if it did not end by itself.
int in_a_child(const std::function<void()>& child) {
  const pid_t pid = fork();
  if (pid == 0) {
    alarm(static_cast<unsigned>(kPatience.count()));  // ends the child if a call hangs
    child();
    _exit(::testing::Test::HasFailure() ? 1 : 0);
  }
  int how = 0;
  EXPECT_EQ(waitpid(pid, &how, 0), pid);
  return WIFEXITED(how) ? WEXITSTATUS(how) : -1;
}

void expect_elsewhere(const char* call, const Status& status) {
  EXPECT_EQ(status.code(), Code::kUnavailable) << call;
  EXPECT_THAT(status.message(), HasSubstr("the node lives in the parent")) << call;
}

// For a callback that is to be called at once.
template <class T>
class Told {
 public:
  explicit Told(const char* call) : call_(call) {}
  ~Told() { EXPECT_TRUE(told_) << call_; }
  operator Callback<T>() {  // NOLINT: implicit, to stand where a callback does
    return [this](const T& ended) {
      told_ = true;
      if constexpr (std::is_same_v<T, Status>) {
        expect_elsewhere(call_, ended);
      } else {
        expect_elsewhere(call_, ended.status());
      }
    };
  }

 private:
  const char* const call_;
  bool told_ = false;
};

std::string same(std::string_view old) {
  return std::string(old);
}

TEST_F(Misuse, AfterAForkOnlyTheParentHoldsItsLock) {
  Result<Lock> lock = Lock::acquire(table_, "lock", "parent", {.timeout = kPatience});
  ASSERT_TRUE(lock.ok()) << lock.status().message();
  const int code = in_a_child([&lock] {
    ASSERT_FALSE(lock->holds());
    EXPECT_TRUE(lock->wait_until_lost({}));
  });
  EXPECT_EQ(code, 0);
  EXPECT_TRUE(lock->holds());
}

TEST_F(Misuse, AfterAForkNoBlockingCallWaitsForTheNodeThatStayedInTheParent) {
  ASSERT_TRUE(table_.put("a", "1").ok());
  const int code = in_a_child([this] {
    const WriteOptions soon{.timeout = 1s};
    const std::string_view keys[] = {"a", "b"};
    expect_elsewhere("put", table_.put("a", "2", soon).status());
    expect_elsewhere("insert", table_.insert("b", "2", soon).status());
    expect_elsewhere("compare_and_set", table_.compare_and_set("a", 1, "2", soon).status());
    expect_elsewhere("update", table_.update("a", "", same, soon).status());
    expect_elsewhere("erase", table_.erase("a", soon).status());
    expect_elsewhere("take", table_.take("a", soon).status());
    expect_elsewhere("clear", table_.clear(soon));
    expect_elsewhere("commit", node_.commit(Batch(), soon).status());
    expect_elsewhere("transact", node_.transact([](Attempt&) {}, soon).status());
    // The parent may have written since: under a lease or not, no read is current here.
    for (const Reads reads : {Reads::kLocal, Reads::kLeader, Reads::kQuorum, Reads::kStale}) {
      const ReadOptions options{.reads = reads, .timeout = 1s};
      expect_elsewhere("get", table_.get("a", options).status());
      expect_elsewhere("get of many", table_.get(keys, options).status());
      expect_elsewhere("fetch", table_.fetch("a", options).status());
      expect_elsewhere("contains", table_.contains("a", options).status());
      expect_elsewhere("size", table_.size(options).status());
      expect_elsewhere("fence", node_.fence(options));
      EXPECT_FALSE(node_.may_read("t", "a", options));
      EXPECT_FALSE(node_.may_read("t", keys, options));
      EXPECT_FALSE(node_.may_read_all(options));
    }
    expect_elsewhere("wait_until_ok", node_.wait_until_ok(1s));
    expect_elsewhere("status", node_.status().status());
    expect_elsewhere("members", node_.members().status());
    expect_elsewhere("digest", node_.digest().status());
    expect_elsewhere("tables", node_.tables().status());
    expect_elsewhere("evict", node_.evict("n2", soon));
    expect_elsewhere("transfer", node_.transfer("n2", soon));
    expect_elsewhere("recover", node_.recover(false).status());
    expect_elsewhere("on_event", node_.on_event([](const Event&) {}));
    expect_elsewhere("listen", node_.listen([](const Event&) {}).status());
    expect_elsewhere("watch", node_.watch([](const Result<Change>&) {}).status());
    expect_elsewhere("stop", node_.stop());
    cluster_.destroy(0);  // the destructor
  });
  EXPECT_EQ(code, 0);
  EXPECT_THAT(table_.get("a").value(), Optional(std::string("1")));
}

TEST_F(Misuse, AfterAForkEveryCallbackIsCalledAtOnce) {
  const int code = in_a_child([this] {
    table_.put("a", "2", {}, Told<Result<uint64_t>>("put"));
    table_.insert("a", "2", {}, Told<Result<bool>>("insert"));
    table_.compare_and_set("a", 1, "2", {},
                           Told<Result<std::optional<uint64_t>>>("compare_and_set"));
    table_.update("a", "", same, {}, Told<Result<std::string>>("update"));
    table_.erase("a", {}, Told<Result<bool>>("erase"));
    table_.take("a", {}, Told<Result<std::optional<std::string>>>("take"));
    table_.clear({}, Told<Status>("clear"));
    node_.commit(Batch(), {}, Told<Result<BatchResult>>("commit"));
    node_.transact([](Attempt&) {}, {}, Told<Result<uint64_t>>("transact"));
    Told<Result<BatchResult>> each("commit of many");
    std::vector<Node::Call> calls;
    calls.push_back({Batch(), each});
    node_.commit(std::move(calls), {});
    table_.get("a", {}, Told<Result<std::optional<std::string>>>("get"));
    table_.get(std::vector<std::string>{"a"}, {},
               Told<Result<std::vector<std::optional<std::string>>>>("get of many"));
    table_.fetch("a", {}, Told<Result<std::optional<Entry>>>("fetch"));
    table_.contains("a", {}, Told<Result<bool>>("contains"));
    table_.size({}, Told<Result<uint64_t>>("size"));
    node_.fence({}, Told<Status>("fence"));
    node_.status(Told<Result<NodeStatus>>("status"));
    node_.members(Told<Result<std::vector<Member>>>("members"));
    node_.digest(Told<Result<Digest>>("digest"));
    node_.tables(Told<Result<std::vector<TableInfo>>>("tables"));
    node_.wait_for_copies(0, 1s, Told<Result<size_t>>("wait_for_copies"));
    node_.evict("n2", {}, Told<Status>("evict"));
    node_.transfer("n2", {}, Told<Status>("transfer"));
    node_.recover(false, Told<Result<std::string>>("recover"));
  });
  EXPECT_EQ(code, 0);
}

// A listener that is being called when the process forks: in the child it never returns.
class Endless {
 public:
  void operator()() {
    called_.set_value();
    forked_.get_future().wait();
  }
  void expect_to_end(const std::function<void()>& child) {
    called_.get_future().wait();
    EXPECT_EQ(in_a_child(child), 0);
    forked_.set_value();
  }

 private:
  std::promise<void> called_;
  std::promise<void> forked_;
};

TEST_F(Misuse, AfterAForkASubscriptionGoesThoughItsListenerNeverReturns) {
  Endless listener;
  std::optional<Subscription> subscription =
      *node_.subscribe("a", [&](const Result<Message>& heard) {
        if (heard.ok()) listener();
      });
  node_.publish("a", "1", {}, nullptr);
  listener.expect_to_end([&] {
    subscription->count_as(2);
    subscription.reset();
  });
}

TEST_F(Misuse, AfterAForkAWatchGoesThoughItsListenerNeverReturns) {
  Endless listener;
  std::optional<Watch> watch = *table_.watch("a", [&](const Result<Change>& heard) {
    if (heard.ok()) listener();
  });
  ASSERT_TRUE(table_.put("a", "1").ok());
  listener.expect_to_end([&] {
    EXPECT_EQ(watch->place(), Place());
    watch.reset();
  });
}

TEST_F(Misuse, AfterAForkAnOwnerGoesThoughItsListenerNeverReturns) {
  Endless listener;
  std::optional<Owner> owner = *node_.owner([&] { listener(); });
  std::thread stopping([this] { EXPECT_TRUE(node_.stop().ok()); });
  listener.expect_to_end([&] { owner.reset(); });
  stopping.join();
}

TEST_F(Misuse, AfterAForkNobodyWaitsForAListenerToEvents) {
  Endless listener;
  const auto inside = std::make_shared<Listening::Inside>([&](const Event&) { listener(); });
  std::optional<Listening> listening(inside);
  std::thread telling([&] { inside->hear({}); });
  listener.expect_to_end([&] { listening.reset(); });
  telling.join();
}

// The thread sanitizer allows a child no threads.
#if !defined(__SANITIZE_THREAD__)
TEST_F(Misuse, AChildMayHaveANodeOfItsOwn) {
  EXPECT_EQ(in_a_child([] {
              NodeOptions options;
              options.cluster_listen = "127.0.0.1:0";
              const auto own = Node::start(options);
              ASSERT_TRUE(own.ok()) << own.status().message();
              EXPECT_TRUE((*own)->wait_until_ok(kPatience).ok());
              EXPECT_TRUE((*own)->table("t").put("a", "1").ok());
              EXPECT_TRUE((*own)->stop().ok());
            }),
            0);
}
#endif

// ---- from callbacks ----

TEST_F(Misuse, StoppingANodeFromItsOwnCallbackIsRefusedAndItGoesOn) {
  std::promise<Status> stopped;
  node_.fence({.reads = Reads::kQuorum}, [&](const Status&) { stopped.set_value(node_.stop()); });
  const Status status = stopped.get_future().get();
  EXPECT_EQ(status.code(), Code::kInvalid);
  EXPECT_THAT(status.message(), HasSubstr("in another thread"));
  EXPECT_TRUE(table_.put("a", "1").ok());
}

TEST(MisuseDeathTest, ANodeThatItsOwnCallbackDestroysEndsTheProcessWithItsReason) {
  EXPECT_DEATH(
      {
        NodeOptions options;
        options.cluster_listen = "127.0.0.1:0";
        std::unique_ptr<Node> node = std::move(*Node::start(options));
        std::promise<void> ended;
        node->status([&](const Result<NodeStatus>&) { node.reset(); });
        ended.get_future().wait();
      },
      "destroyed in one of its own callbacks.*capture a Table");
}

TEST_F(Misuse, TheCallbackIsOptional) {
  table_.put("a", "1", {}, nullptr);
  table_.update(
      "a", "", [](std::string_view old) { return std::string(old) + "2"; }, {}, nullptr);
  node_.commit(Batch().put("t", "b", "3"), {}, nullptr);
  std::vector<Node::Call> calls(1);
  calls[0].batch.put("t", "c", "4");
  node_.commit(std::move(calls), {});
  EXPECT_TRUE(eventually([this] { return *table_.size() == 3; }));
  EXPECT_TRUE(eventually([this] { return table_.get("a").value() == "12"; }));
}

TEST_F(Misuse, AFunctionThatIsNeededAndEmptyIsRefused) {
  EXPECT_EQ(table_.update("a", "", nullptr).status().code(), Code::kInvalid);
  EXPECT_EQ(node_.on_event(nullptr).code(), Code::kInvalid);
  EXPECT_EQ(node_.listen(nullptr).status().code(), Code::kInvalid);
  EXPECT_EQ(node_.watch(nullptr).status().code(), Code::kInvalid);
  EXPECT_EQ(table_.watch("a", nullptr).status().code(), Code::kInvalid);
}

// ---- invalid values ----

TEST_F(Misuse, AWayToReadThatThereIsNotIsRefusedAndNotTakenForAnother) {
  const ReadOptions nonsense{.reads = Reads(9)};
  EXPECT_FALSE(node_.may_read("t", "a", nonsense));
  const Status status = table_.get("a", nonsense).status();
  EXPECT_EQ(status.code(), Code::kInvalid);
  EXPECT_THAT(status.message(), HasSubstr("9 is none of kLocal"));
}

}  // namespace
}  // namespace ram
