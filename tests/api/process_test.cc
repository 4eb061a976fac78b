// The rules of docs/reference/cpp/README.md for signals, fork(), exit() and exceptions; and limits.

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <latch>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>

#include "ram/ram.h"
#include "tests/api/test_cluster.h"

namespace ram::testing::process {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class HostProcess : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(directory_.data()), nullptr);
    options_.cluster_listen = "127.0.0.1:" + std::to_string(free_ports(1).front());
    options_.data_dir = directory_;
  }
  void TearDown() override {
    node_.reset();
    std::filesystem::remove_all(directory_);
  }

  // Empty if it has started.
  std::string start() {
    Result<std::unique_ptr<Node>> node = Node::start(options_);
    if (!node.ok()) return node.status().message();
    node_ = *std::move(node);
    return node_->wait_until_ok(kPatience).message();
  }

  std::string directory_ = ::testing::TempDir() + "ram-process-XXXXXX";
  NodeOptions options_;
  std::unique_ptr<Node> node_;
};

// ---- signals ----

uint64_t blocked_signals_of(const std::filesystem::path& task) {
  std::ifstream status(task / "status");
  std::string word;
  while (status >> word && word != "SigBlk:") continue;
  uint64_t mask = 0;
  status >> std::hex >> mask;
  return mask;
}

TEST_F(HostProcess, TheNodesThreadsLeaveSignalsToTheProgram) {
  ASSERT_EQ(start(), "");
  const Watch watch = *node_->watch([](const auto&) {});
  const auto has = [](uint64_t mask, int number) { return ((mask >> (number - 1)) & 1U) != 0; };
  const auto count_threads = [&] {
    size_t count = 0;
    for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
      std::string name;
      std::ifstream(task.path() / "comm") >> name;
      const uint64_t mask = blocked_signals_of(task.path());
      if (!name.starts_with("ram-") || mask == 0) continue;
      EXPECT_TRUE(has(mask, SIGTERM) && has(mask, SIGUSR1) && has(mask, SIGXFSZ)) << name;
      count += has(mask, SIGSEGV) || has(mask, SIGPROF) ? 0U : 1U;
    }
    return count;
  };
  // The node's own thread, two for the disk, and those for watches and the log.
  EXPECT_TRUE(eventually([&] { return count_threads() >= 5; }));
  EXPECT_FALSE(has(blocked_signals_of("/proc/thread-self"), SIGTERM));
}

// ---- fork() ----

// A child process that does not use ram, and lives as long as this object.
class IdleChild {
 public:
  IdleChild() : pid_(::fork()) {
    if (pid_ != 0) return;
    ::alarm(static_cast<unsigned>(2 * kPatience.count()));
    while (true) ::pause();
  }
  IdleChild(const IdleChild&) = delete;
  IdleChild& operator=(const IdleChild&) = delete;
  ~IdleChild() {
    if (pid_ < 0) return;
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }

  // Counts the child's descriptors whose target starts with `prefix`.
  size_t count_open(const std::string& prefix) const {
    size_t count = 0;
    for (const auto& link :
         std::filesystem::directory_iterator("/proc/" + std::to_string(pid_) + "/fd")) {
      count += std::filesystem::read_symlink(link).string().starts_with(prefix) ? 1U : 0U;
    }
    return count;
  }

 private:
  const pid_t pid_;
};

TEST_F(HostProcess, AChildKeepsNeitherThePortNorTheDirectory) {
  ASSERT_EQ(start(), "");
  const IdleChild child;
  EXPECT_EQ(child.count_open(std::filesystem::canonical(directory_) / "lock"), 0);
  node_.reset();
  EXPECT_EQ(start(), "");
}

TEST_F(HostProcess, AChildKeepsTheProgramsOwnDescriptors) {
  ASSERT_EQ(start(), "");
  node_.reset();
  // These take the numbers that the node had, and refer to one of its files.
  const std::string lock = std::filesystem::canonical(directory_) / "lock";
  std::array<int, 40> files{};
  for (int& file : files) file = ::open(lock.c_str(), O_RDONLY | O_CLOEXEC);
  EXPECT_EQ(IdleChild().count_open(lock), files.size());
  for (const int file : files) ::close(file);
}

// ---- exit() ----

// NOLINTBEGIN(concurrency-mt-unsafe): exit() is the subject

// The handles in `provoke` are static too, so exit() destroys them inside their own listeners.
[[noreturn]] void run_with_global_node(const std::function<void(Node&)>& provoke) {
  ::alarm(static_cast<unsigned>(kPatience.count()));
  NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  static const std::unique_ptr<Node> node = *Node::start(options);
  if (node->wait_until_ok(kPatience).ok()) provoke(*node);
  while (true) ::pause();
}

// A listener's exit() leaves its node running. LeakSanitizer would report that node's entries,
// because it cannot follow the tagged pointers of the hash index.
std::atomic<bool> exits_from_listener = false;

// Holds a listener back until the main thread has let go of the globals.
void exit_after(std::latch& armed) {
  armed.wait();
  exits_from_listener = true;
  std::exit(7);
}

TEST(HostProcessDeathTest, AListenerMayExitWhileTheNodeIsGlobal) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  std::latch armed(1);
  const auto quit = [&armed](const auto&...) { exit_after(armed); };
  const auto ignore = [](const auto&) {};
  const auto write = [&armed](Node& node) {
    node.table("t").put("k", "v", {}, nullptr);
    armed.count_down();
  };
  const std::map<std::string, std::function<void(Node&)>> listeners{
      {"a lost lock",
       [&](Node& node) {
         static const Lock lock = *Lock::acquire(node.table("t"), "k", "me");
         static const std::stop_callback on_loss(lock.lost(), quit);
         write(node);
       }},
      {"a subscription",
       [&](Node& node) {
         static const Subscription subscription = *node.subscribe("news", quit);
         node.commit(Batch().publish("news", "text"), {}, nullptr);
         armed.count_down();
       }},
      {"a watch",
       [&](Node& node) {
         static const Watch watch = *node.watch(quit);
         write(node);
       }},
      {"on_change",
       [&](Node& node) {
         static const SnapshotWatch watch = *node.table("t").follow("", {ignore, quit});
         write(node);
       }},
      {"the first on_snapshot", [&](Node& node) {
         armed.count_down();
         (void)node.table("t").follow("", {quit, ignore});
       }}};
  for (const auto& [name, provoke] : listeners) {
    EXPECT_EXIT(run_with_global_node(provoke), ::testing::ExitedWithCode(7), "") << name;
  }
}

TEST(HostProcessDeathTest, AnExitOutsideOfListenersStopsAGlobalNode) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // It is older than the node, so it is destroyed later.
  struct Witness {
    ~Witness() { std::_Exit(table->size().status().code() == Code::kUnavailable ? 7 : 1); }
    std::optional<Table> table;
  };
  const auto run = [] {
    static Witness witness;
    run_with_global_node([](Node& node) {
      const auto ignore = [](const auto&) {};
      if (witness.table.emplace(node.table("t")).follow("", {ignore, ignore}).ok()) std::exit(0);
    });
  };
  EXPECT_EXIT(run(), ::testing::ExitedWithCode(7), "");
}

// NOLINTEND(concurrency-mt-unsafe)

// ---- exceptions ----

TEST_F(HostProcess, AnExceptionInAnAsynchronousTransactionBecomesItsResult) {
  ASSERT_EQ(start(), "");
  Table table = node_->table("t");
  const auto increment = [](std::string_view old) {
    return std::to_string(std::stoi(std::string(old)) + 1);
  };
  const Status updated = async(table).update("n", "none", increment).get().status();
  EXPECT_EQ(updated.code(), Code::kInvalid);
  EXPECT_THAT(updated.message(), StartsWith("the function threw an exception: stoi"));

  const auto edit_and_throw = [](Attempt& attempt) {
    attempt.put("t", "n", "1");
    throw 7;  // tidy: exception: the program's
  };
  EXPECT_EQ(async(*node_).transact(edit_and_throw).get().status().code(), Code::kInvalid);
  EXPECT_THROW((void)node_->transact(edit_and_throw), int);
  EXPECT_EQ(*async(table).update("n", "0", increment).get(), "1");
}

// ---- descriptors and threads ----

[[noreturn]] void run_node_as_daemon() {
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::close(standard);
  NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  const bool ran = (*Node::start(options))->wait_until_ok(kPatience).ok();
  std::_Exit(ran && std::filesystem::read_symlink("/proc/self/fd/2") == "/dev/null" ? 0 : 1);
}

TEST(HostProcessDeathTest, ADaemonMayCloseItsStandardDescriptors) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(run_node_as_daemon(), ::testing::ExitedWithCode(0), "");
}

// No thread can start in this scope, because its stack would exceed the address space.
class NoMoreThreads {
 public:
  NoMoreThreads() {
    EXPECT_EQ(pthread_getattr_default_np(&before_), 0);
    pthread_attr_t huge;
    pthread_attr_init(&huge);
    pthread_attr_setstacksize(&huge, size_t{1} << 60U);
    EXPECT_EQ(pthread_setattr_default_np(&huge), 0);
    pthread_attr_destroy(&huge);
  }
  NoMoreThreads(const NoMoreThreads&) = delete;
  NoMoreThreads& operator=(const NoMoreThreads&) = delete;
  ~NoMoreThreads() {
    EXPECT_EQ(pthread_setattr_default_np(&before_), 0);
    pthread_attr_destroy(&before_);
  }

 private:
  pthread_attr_t before_{};
};

TEST_F(HostProcess, ACallThatGetsNoThreadFailsAndCanBeRepeated) {
  const auto names_the_limit = HasSubstr("raise the limit on threads");
  {
    const NoMoreThreads limit;
    EXPECT_THAT(start(), names_the_limit);
    options_.data_dir.clear();
    EXPECT_THAT(start(), names_the_limit);
  }
  ASSERT_EQ(start(), "");
  const auto watch = [this] { return node_->watch([](const auto&) {}).status().message(); };
  const auto observe = [this] {
    return Election(node_->table("t"), "e").observe([](const auto&) {}).status().message();
  };
  for (const auto& call : std::array<std::function<std::string()>, 2>{watch, observe}) {
    {
      const NoMoreThreads limit;
      EXPECT_THAT(call(), names_the_limit);
    }
    EXPECT_EQ(call(), "");
  }
}

// ---- timeouts ----

TEST_F(HostProcess, TheLongestTimeoutWaits) {
  constexpr auto kNoLimit = std::chrono::nanoseconds::max();
  options_.wait_for_join = true;
  node_ = *Node::start(options_);
  Table table = node_->table("t");
  const auto joins = std::async(std::launch::async, [&] {
    EXPECT_FALSE(node_->wait_until_ok(std::chrono::milliseconds(50)).ok());
    EXPECT_TRUE(node_->set_join({node_->address()}).ok());
  });
  ASSERT_TRUE(node_->wait_until_ok(kNoLimit).ok());
  EXPECT_TRUE(table.put("k", "1", {kNoLimit}).ok());
  EXPECT_TRUE(table.get("k", {Reads::kQuorum, kNoLimit}).ok());
  EXPECT_TRUE(node_->transact([](Attempt& a) { a.erase("t", "k"); }, {kNoLimit}).ok());
  EXPECT_TRUE(Lock::acquire(table, "lock", "me", {.timeout = kNoLimit}).ok());
}

// ---- messages ----

TEST_F(HostProcess, ErrorsNameTheFieldsOfTheOptions) {
  options_.memory_bytes_max = 1;
  EXPECT_THAT(start(), StartsWith("memory_bytes_max: "));
  options_.memory_bytes_max = size_t{1} << 20U;
  ASSERT_EQ(start(), "");
  EXPECT_THAT(node_->table("t").put("k", std::string(size_t{2} << 20U, 'x')).status().message(),
              ::testing::AllOf(HasSubstr("memory_bytes_max"), ::testing::Not(HasSubstr("--"))));
  EXPECT_THAT(start(), ::testing::AllOf(StartsWith("data_dir: "),
                                        HasSubstr("another node of this process")));
  options_.data_dir = "/dev/null/--max-memory";
  EXPECT_THAT(start(), HasSubstr(options_.data_dir));
  options_.data_dir.clear();
  EXPECT_THAT(start(), StartsWith("cluster_listen: "));
}

TEST_F(HostProcess, CallsAfterAnIoErrorReportIt) {
  std::promise<Status> failed;
  options_.on_failure = [&failed](const Status& failure) { failed.set_value(failure); };
  ASSERT_EQ(start(), "");
  ASSERT_TRUE(node_->save().ok());
  std::future<Status> failure = failed.get_future();
  ASSERT_TRUE(eventually([this] {
    std::error_code is_being_written;
    std::filesystem::remove_all(directory_, is_being_written);
    (void)node_->table("t").put("k", "v");
    return !node_->status().ok();
  }));
  EXPECT_THAT(node_->status().status().message(), HasSubstr(failure.get().message()));
  node_.reset();
}

}  // namespace
}  // namespace ram::testing::process

// NOLINTNEXTLINE(*-reserved-identifier,readability-identifier-naming): the sanitizer's hook
extern "C" [[gnu::visibility("default")]] int __lsan_is_turned_off() {
  return ram::testing::process::exits_from_listener ? 1 : 0;
}
