#include "ram/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "server/plan.h"
#include "server/port_check.h"

namespace ram::server {
namespace {

using namespace std::chrono_literals;

ServerOptions on_free_ports() {
  ServerOptions options;
  options.cluster_listen = options.listen = options.http_listen = "127.0.0.1:0";
  options.log_from = Severity::kError;
  return options;
}

bool is_free(const std::string& address) {
  return check_port_is_free({"listen", address}).ok();
}

TEST(EmbeddedServer, DefaultsToLoopbackAndNoWebServer) {
  const ServerOptions options;
  EXPECT_EQ(options.listen, "127.0.0.1:6379");
  EXPECT_EQ(options.http_listen, "");
  EXPECT_FALSE(options.insecure);
  EXPECT_EQ(options.clients_max, kClientsDefault);
}

TEST(EmbeddedServer, StopClosesAllPortsAndKeepsTheNodeCallable) {
  const auto started = Server::start(on_free_ports());
  ASSERT_TRUE(started.ok()) << started.status().message();
  Server& running = **started;
  ASSERT_TRUE(running.node().wait_until_ok(30s).ok());
  const std::vector<std::string> addresses = {running.address(), running.http_address(),
                                              running.node().address()};
  EXPECT_THAT(addresses, testing::Each(testing::Not(testing::Truly(is_free))));
  EXPECT_TRUE(running.stop().ok());
  EXPECT_THAT(addresses, testing::Each(testing::Truly(is_free)));
  EXPECT_TRUE(running.stop().ok());
  EXPECT_EQ(running.node().table("t").put("k", "v").status().code(), Code::kUnavailable);
}

TEST(EmbeddedServer, RefusesToStopFromACallback) {
  const auto started = Server::start(on_free_ports());
  ASSERT_TRUE(started.ok());
  std::promise<Status> stopped;
  (*started)->node().status(
      [&](const Result<NodeStatus>&) { stopped.set_value((*started)->stop()); });
  EXPECT_EQ(stopped.get_future().get().code(), Code::kInvalid);
  EXPECT_FALSE(is_free((*started)->address()));
  EXPECT_TRUE((*started)->stop().ok());
}

TEST(EmbeddedServerDeathTest, ACallbackMayExitWhileItIsGlobal) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto run = [] {
    alarm(30);
    static const std::unique_ptr<Server> global = *Server::start(on_free_ports());
    std::promise<void> returned;
    global->node().status([&returned](const Result<NodeStatus>&) {
      returned.get_future().wait();
      std::exit(7);  // NOLINT(concurrency-mt-unsafe): it is the subject
    });
    returned.set_value();
    while (true) pause();
  };
  EXPECT_EXIT(run(), testing::ExitedWithCode(7), "");
}

TEST(EmbeddedServer, StopsAfterItsNodeHasFailed) {
  std::promise<Status> told;
  std::future<Status> failure = told.get_future();
  ServerOptions options = on_free_ports();
  options.data_dir = testing::TempDir() + "ram-server-XXXXXX";
  ASSERT_NE(mkdtemp(options.data_dir.data()), nullptr);
  options.on_failure = [&told](const Status& why) { told.set_value(why); };
  const auto started = Server::start(options);
  ASSERT_TRUE(started.ok());
  Node& node = (*started)->node();
  ASSERT_TRUE(node.wait_until_ok(30s).ok());
  ASSERT_TRUE(node.table("t").put("k", "v").ok());

  std::error_code raced;  // with the node, which may be creating a file
  do {
    std::filesystem::remove_all(options.data_dir, raced);
  } while (raced == std::errc::directory_not_empty);
  EXPECT_EQ(node.save().code(), Code::kUnavailable);
  ASSERT_EQ(failure.wait_for(30s), std::future_status::ready);
  const Status stopped = (*started)->stop();
  EXPECT_EQ(stopped.code(), Code::kUnavailable);
  EXPECT_THAT(stopped.message(), testing::HasSubstr(failure.get().message()));
}

TEST(EmbeddedServer, AChildOfForkCanDestroyIt) {
  auto started = Server::start(on_free_ports());
  ASSERT_TRUE(started.ok());
  ASSERT_TRUE((*started)->node().wait_until_ok(30s).ok());
  const pid_t child = fork();
  if (child == 0) {
    alarm(30);
    started->reset();
    _exit(0);
  }
  int outcome = -1;
  ASSERT_EQ(waitpid(child, &outcome, 0), child);
  EXPECT_EQ(outcome, 0);
  EXPECT_TRUE((*started)->node().table("t").put("k", "v").ok());
}

TEST(EmbeddedServer, ReportsMistakesBeforeTheNodeStarts) {
  const auto other = Server::start(on_free_ports());
  ASSERT_TRUE(other.ok());
  const std::pair<const char*, std::function<void(ServerOptions&)>> mistakes[] = {
      {"listen", [&](ServerOptions& asked) { asked.listen = (*other)->address(); }},
      {"http_listen", [](ServerOptions& asked) { asked.http_listen = "nonsense"; }},
      {"tls_listen", [](ServerOptions& asked) { asked.tls_listen = "127.0.0.1:0"; }},
      {"tls_auth_clients", [](ServerOptions& asked) { asked.tls_auth_clients = true; }},
      {"password_file", [](ServerOptions& asked) { asked.password_file = "/no/such/file"; }},
      {"clients_max", [](ServerOptions& asked) { asked.clients_max = 0; }},
      {"client_timeout", [](ServerOptions& asked) { asked.client_timeout = 0s; }},
      {"client_output", [](ServerOptions& asked) { asked.client_output_buffer_limit = "x"; }},
  };
  for (const auto& [option, make] : mistakes) {
    ServerOptions options = on_free_ports();
    options.log_from = Severity::kDebug;
    options.log = [](Severity, std::string_view line) { ADD_FAILURE() << line; };
    make(options);
    EXPECT_THAT(Server::start(options).status().message(), testing::StartsWith(option));
  }
}

TEST(EmbeddedServer, LogsThroughTheProgramsFunctionFromItsLevel) {
  for (const Severity least : {Severity::kInfo, Severity::kWarning}) {
    std::string lines;
    ServerOptions options = on_free_ports();
    options.log_from = least;
    options.log = [&lines](Severity, std::string_view line) { lines += line; };
    ASSERT_TRUE(Server::start(options).ok());
    EXPECT_EQ(lines.find("http://") != std::string::npos, least == Severity::kInfo) << lines;
  }
}

TEST(EmbeddedServer, LeavesSignalsAndLimitsToTheProgram) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit low{.rlim_cur = 512, .rlim_max = before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  const auto started = Server::start(on_free_ports());
  const Result<Plan> plan = make_plan(on_free_ports());
  rlimit during{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &during), 0);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);

  ASSERT_TRUE(started.ok());
  ASSERT_TRUE(plan.ok());
  EXPECT_EQ(during.rlim_cur, low.rlim_cur);
  EXPECT_LT(plan->front.limits.clients_max, low.rlim_cur);
  sigset_t blocked;
  ASSERT_EQ(pthread_sigmask(SIG_BLOCK, nullptr, &blocked), 0);
  for (const int number : {SIGTERM, SIGUSR1}) {
    struct sigaction action {};
    ASSERT_EQ(sigaction(number, nullptr, &action), 0);
    EXPECT_EQ(action.sa_handler, SIG_DFL);
    EXPECT_EQ(sigismember(&blocked, number), 0);
  }
}

}  // namespace
}  // namespace ram::server
