#include "http/site.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "access/password.h"
#include "http/authorization.h"
#include "http/connection_limiter.h"
#include "http/metrics.h"
#include "http/server.h"
#include "resp/registry/access_request.h"
#include "resp/registry/command_table.h"
#include "resp/testing/fake_node.h"

namespace ram::http {
namespace {

using testing::HasSubstr;
using testing::Not;

class SiteTest : public testing::Test {
 protected:
  SiteTest() {
    node_ = std::move(*Node::start({.name = "n1"}));
    fake_node().status.name = "n1";
    fake_node().status.state = NodeState::kOk;
    fake_node().status.role = NodeRole::kFollower;
    fake_node().serve();
    front_ = std::move(*resp::Server::start(*node_, {.listen = "127.0.0.1:0"}));
    users_ = std::make_shared<access::Users>(*node_, resp::catalogue());
    site_ = std::make_unique<Site>(
        *node_, *front_, SiteOptions{.hosts = {"Ram-0.ram:7379", "0.0.0.0:6379"}, .users = users_});
  }
  ~SiteTest() override {
    site_.reset();
    front_.reset();
  }

  Answer get(std::string_view path, std::string_view host = "127.0.0.1:8080") {
    return site_->answer({.method = "GET", .path = path, .host = host});
  }

  std::unique_ptr<Node> node_;
  std::unique_ptr<resp::Server> front_;
  std::shared_ptr<access::Users> users_;
  std::unique_ptr<Site> site_;
};

TEST_F(SiteTest, HasAPageMetricsAndProbes) {
  EXPECT_THAT(get("/").body, HasSubstr("<!doctype html>"));
  EXPECT_EQ(get("/metrics").type, kMetricsType);
  EXPECT_THAT(get("/metrics").body, HasSubstr("\nram_info{name=\"n1\","));
  EXPECT_THAT(get("/status.json").body, HasSubstr("\"status\":{\"name\":\"n1\","));
  EXPECT_EQ(get("/health").body, "ok\n");
  EXPECT_EQ(get("/ready").code, 200);
  EXPECT_EQ(get("/etc/passwd").code, 404);
  EXPECT_EQ(get("").code, 404);
}

TEST_F(SiteTest, ChangesNothing) {
  for (const std::string_view method : {"POST", "PUT", "DELETE", "OPTIONS", "get", ""}) {
    const Answer answer = site_->answer({.method = method, .path = "/", .host = ""});
    EXPECT_EQ(answer.code, 405) << method;
    EXPECT_EQ(answer.headers.at("Allow"), "GET, HEAD");
  }
  EXPECT_EQ(site_->answer({.method = "HEAD", .path = "/", .host = ""}).code, 200);
}

TEST_F(SiteTest, ProbesAnswerOptionsAndNeedNoTls) {
  for (const Site::Page& page : Site::pages()) {
    EXPECT_EQ(site_->answer({.method = "OPTIONS", .path = page.path}).code,
              page.is_for_anybody ? 200 : 405);
    const Answer plain =
        site_->answer({.method = "GET", .path = page.path, .is_near = false, .lacks_tls = true});
    EXPECT_EQ(plain.code, page.is_for_anybody ? 200 : 403);
    EXPECT_EQ(plain.body.find("https://") == std::string::npos, page.is_for_anybody);
  }
}

// Otherwise a foreign web page could read the site, under a host name that resolves to this node.
TEST_F(SiteTest, IsThereForHostsOfItsOwnAlone) {
  for (const std::string_view host :
       {"", "127.0.0.1", "10.0.0.1:8080", "[::1]:8080", "localhost", "LOCALHOST:8080",
        "a.localhost", "ram-0.ram", "RAM-0.ram:8080"}) {
    EXPECT_EQ(get("/status.json", host).code, 200) << host;
  }
  for (const std::string_view host : {"example.org", "example.org:8080", "ram-0.ram.example.org",
                                      "127.0.0.1.example.org", "a b", ":", "\xff"}) {
    for (const std::string_view path : {"/", "/status.json", "/metrics"}) {
      EXPECT_EQ(get(path, host).code, 421) << host;
    }
    EXPECT_EQ(get("/health", host).code, 200) << host;
  }
}

TEST_F(SiteTest, IsForThisMachineWhileThereIsNoPassword) {
  Request request{.method = "GET", .path = "/metrics", .host = "10.0.0.1", .is_near = false};
  EXPECT_EQ(site_->answer(request).code, 403);
  for (const std::string_view login : {"Basic ZGVmYXVsdDp3cm9uZw==", "Basic OnNlY3JldA=="}) {
    request.authorization = login;  // default:wrong, :secret
    EXPECT_EQ(site_->answer(request).code, 403);
  }
  request.authorization = "";
  request.path = "/ready";
  EXPECT_EQ(site_->answer(request).code, 200);
  request.path = "/";
  Site open(*node_, *front_, {.users = users_, .insecure = true});
  EXPECT_EQ(open.answer(request).code, 200);
}

TEST_F(SiteTest, ShowsDataToOtherMachinesOnlyIfAskedTo) {
  const Request request{.method = "GET", .path = "/data.json", .host = "", .is_near = false};
  Site upgraded(*node_, *front_, {.users = users_, .insecure = true});
  EXPECT_EQ(upgraded.answer(request).code, 403);
  EXPECT_THAT(upgraded.answer(request).body, HasSubstr("--http-data"));
  Site open(*node_, *front_, {.users = users_, .insecure = true, .shares_data = true});
  EXPECT_EQ(open.answer(request).code, 200);
  Site without_password(*node_, *front_, {.users = users_, .shares_data = true});
  EXPECT_EQ(without_password.answer(request).code, 403);
}

// Checks every endpoint. `guest` may read all data, and `friend` may run INFO.
TEST_F(SiteTest, ShowsUnprivilegedClientsOnlyTheState) {
  Batch users;
  users.put(access::kUsersTable, "guest", "s on nopass ~* +@read");
  users.put(access::kUsersTable, "friend", "s on nopass +info");
  std::promise<bool> done;
  std::vector<Node::Call> calls;
  calls.push_back({std::move(users),
                   [&done](const Result<BatchResult>& result) { done.set_value(result.ok()); }});
  node_->commit(std::move(calls), {});
  ASSERT_TRUE(done.get_future().get());
  users_->set_passwords({access::hash_of("secret")});
  for (const Site::Page& page : Site::pages()) {
    const auto code = [&](std::string_view login) {
      return site_->answer({.method = "GET", .path = page.path, .host = "", .authorization = login})
          .code;
    };
    const bool open = page.path == "/health" || page.path == "/ready";
    EXPECT_EQ(code(""), open ? 200 : 401) << page.path;
    EXPECT_EQ(code("Basic bm9ib2R5Og=="), open ? 200 : 401) << page.path;  // nobody:
    EXPECT_EQ(code("Basic Z3Vlc3Q6"), open ? 200 : 403) << page.path;      // guest:
    EXPECT_EQ(code("Basic ZnJpZW5kOg=="), 200) << page.path;               // friend:
  }
}

TEST_F(SiteTest, AsksForAPasswordOnceThereIsOne) {
  users_->set_passwords({access::hash_of("secret")});
  for (const std::string_view path : {"/", "/metrics", "/status.json"}) {
    Request request{.method = "GET", .path = path, .host = "ram.example.org", .is_near = false};
    const Answer answer = site_->answer(request);
    EXPECT_EQ(answer.code, 401);
    EXPECT_THAT(answer.headers.at("WWW-Authenticate"), HasSubstr("Basic "));
    request.authorization = "Basic ZGVmYXVsdDp3cm9uZw==";  // default:wrong
    EXPECT_EQ(site_->answer(request).code, 401);
    request.authorization = "Basic ZGVmYXVsdDpzZWNyZXQ=";  // default:secret
    EXPECT_EQ(site_->answer(request).code, 200);
    request.authorization = "basic OnNlY3JldA==";  // :secret
    EXPECT_EQ(site_->answer(request).code, 200);
  }
  EXPECT_EQ(get("/health").body, "ok\n");
}

TEST(ConnectionLimiter, LoseTheOldestOfTheHostThatHasTheMost) {
  ConnectionLimiter limiter(4);
  EXPECT_EQ(limiter.enter(1, "probe"), ConnectionLimiter::kNone);
  for (int socket = 2; socket <= 4; ++socket) {
    EXPECT_EQ(limiter.enter(socket, "crowd"), ConnectionLimiter::kNone);
  }
  EXPECT_EQ(limiter.enter(5, "crowd"), 2);
  EXPECT_EQ(limiter.enter(6, "other"), 3);
  EXPECT_EQ(limiter.enter(7, "third"), 4);
  EXPECT_EQ(limiter.enter(8, "fourth"), 1);  // all have one
  limiter.leave(6);
  limiter.leave(1);
  EXPECT_EQ(limiter.enter(9, "crowd"), ConnectionLimiter::kNone);
}

TEST(LinkAddress, IsOneThatOtherMachinesCanOpen) {
  EXPECT_EQ(link_address("10.0.0.1:80", "10.9.0.1:7379"), "10.0.0.1:80");
  EXPECT_EQ(link_address("0.0.0.0:80", "ram-0.ram:7379"), "ram-0.ram:80");
  EXPECT_EQ(link_address("[::]:80", "[fd00::1]:7379"), "[fd00::1]:80");
  EXPECT_EQ(link_address("[::1]:80", "127.0.0.1:7379"), "[::1]:80");
  EXPECT_EQ(link_address("127.0.0.1:80", "10.0.0.1:7379"), "");
  EXPECT_EQ(link_address("0.0.0.0:80", "[fd00::1]:7379"), "");
}

TEST(Authorization, IsReadOrNot) {
  const auto read = [](std::string_view header) {
    const std::optional<Login> login = read_authorization(header);
    return login ? login->name + "|" + login->password : "none";
  };
  EXPECT_EQ(read("Basic bjE6YTpi"), "n1|a:b");
  EXPECT_EQ(read("BASIC  bjE6YTpi "), "n1|a:b");
  EXPECT_EQ(read("Basic w7w6w7w="), "\u00fc|\u00fc");
  EXPECT_EQ(read("Basic YTpiYw"), "a|bc");  // without its padding
  for (const std::string_view header :
       {"", "Basic", "Basic ", "Basic bjE=", "Basic bj*6", "Basic YTpi=WFh", "Basic \t\t\t\tYTpi",
        "Basic YTpi----", "Bearer bjE6YTpi", "bjE6YTpi"}) {
    EXPECT_EQ(read(header), "none") << header;
  }
}

TEST_F(SiteTest, RunsNothingThatIsNotThePagesOwn) {
  const Answer page = get("/");
  const std::string& policy = page.headers.at("Content-Security-Policy");
  const size_t at = policy.find("'nonce-");
  ASSERT_NE(at, std::string::npos);
  const std::string nonce = policy.substr(at + 7, 32);
  EXPECT_THAT(page.body, HasSubstr("<script type=\"module\" nonce=\"" + nonce + "\">"));
  EXPECT_THAT(page.body, HasSubstr("<style nonce=\"" + nonce + "\">"));
  EXPECT_THAT(page.body, Not(HasSubstr("{nonce}")));
  EXPECT_THAT(policy, Not(HasSubstr("unsafe")));
  EXPECT_NE(get("/").headers, page.headers);
}

std::string metrics_of(const StatusSnapshot& snapshot) {
  return metrics_text(snapshot, access::Rights(access::Rules(), resp::catalogue()));
}

TEST(Metrics, KeepNamesInTheirQuotes) {
  StatusSnapshot snapshot;
  snapshot.node.name = "a\"b\\c\n\xff";
  const std::string text = metrics_of(snapshot);
  EXPECT_THAT(text, HasSubstr("\nram_info{name=\"a\\\"b\\\\c\\\\x0a\\\\xff\","));
}

TEST(Metrics, TellTimesToTheMillisecond) {
  StatusSnapshot snapshot;
  const auto metrics = resp::all_metrics();
  const auto metric = std::ranges::find(metrics, "certificate_until", &resp::Metric::name);
  ASSERT_NE(metric, metrics.end());
  snapshot.metrics.push_back({&*metric, uint64_t{1'797'894'123'456}});
  EXPECT_THAT(metrics_of(snapshot),
              HasSubstr("\nram_certificate_until_timestamp_seconds 1797894123.456\n"));
}

TEST(Metrics, CountCommandsUpToEachLimit) {
  StatusSnapshot snapshot;
  snapshot.commands.push_back({resp::find_command("get"), {}});
  snapshot.commands.back().counts.latencies.add(std::chrono::milliseconds(1), 3);
  const std::string text = metrics_of(snapshot);
  const std::string begin = "\nram_command_duration_seconds";
  EXPECT_THAT(text, HasSubstr(begin + "_bucket{command=\"get\",le=\"0.000512\"} 0\n"));
  EXPECT_THAT(text, HasSubstr(begin + "_bucket{command=\"get\",le=\"0.001024\"} 3\n"));
  EXPECT_THAT(text, HasSubstr(begin + "_bucket{command=\"get\",le=\"+Inf\"} 3\n"));
  EXPECT_THAT(text, HasSubstr(begin + "_sum{command=\"get\"} 0.003\n"));
  EXPECT_THAT(text, HasSubstr(begin + "_count{command=\"get\"} 3\n"));
}

}  // namespace
}  // namespace ram::http
