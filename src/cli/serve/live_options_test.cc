#include "cli/serve/live_options.h"

#include <gtest/gtest.h>

#include <memory>

#include "ram/node.h"
#include "resp/session/options.h"

namespace ram::cli {
namespace {

class LiveOptionsTest : public testing::Test {
 protected:
  std::string change(const std::map<std::string, std::string>& values) {
    return options_.change(values, front_).message();
  }
  std::string get(std::string_view wanted) const {
    for (const auto& [name, value] : options_.all(*node_)) {
      if (name == wanted) return value;
    }
    return "none";
  }

  const std::unique_ptr<Node> node_ =
      *Node::start({.cluster_listen = "127.0.0.1:0", .log_from = Severity::kError});
  LiveOptions options_{ServeOptions()};
  resp::FrontOptions front_;
};

TEST_F(LiveOptionsTest, ChangeWhatTheFrontDoes) {
  EXPECT_EQ(get("request-timeout"), "5s");
  EXPECT_EQ(change({{"request-timeout", "2 s"}, {"max-clients", "50"}}), "");
  EXPECT_EQ(front_.request_timeout, std::chrono::seconds(2));
  EXPECT_EQ(front_.clients_max, 50);
  EXPECT_EQ(get("request-timeout"), "2s");
}

TEST_F(LiveOptionsTest, ChangeAllOrNothing) {
  EXPECT_EQ(change({{"max-clients", "50"}, {"request-timeout", "5"}}),
            "request-timeout: '5' is not a duration; write for example 500ms, 5s or 2m");
  EXPECT_TRUE(change({{"request-timeout", "25h"}}).starts_with("request-timeout: out of range; "));
  EXPECT_TRUE(change({{"max-clients", "4000000000"}}).ends_with("(ulimit -Hn)"));
  EXPECT_EQ(change({{"join", "a:1"}}),
            "join: it cannot be changed at run time; restart the node with --join");
  EXPECT_EQ(front_.clients_max, resp::FrontOptions().clients_max);
  EXPECT_EQ(get("max-clients"), "10000");
}

TEST_F(LiveOptionsTest, PointToTheProcedureForFixedOptions) {
  for (const char* name :
       {"failover-after", "owner-timeout", "max-voters", "leases", "clock-drift"}) {
    EXPECT_TRUE(change({{name, "1"}}).ends_with("docs/operating/deploy.md")) << name;
  }
}

}  // namespace
}  // namespace ram::cli
