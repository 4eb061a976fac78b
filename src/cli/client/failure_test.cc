#include "cli/client/failure.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "resp/protocol/dump_part.h"

namespace ram::cli {
namespace {

// The initials of the tasks that retry: wait, shard, load, follow.
std::string tasks_that_retry(Reason reason) {
  std::string initials;
  if (is_worth_retry(reason, Task::kWaitForHealth)) initials += 'w';
  if (is_worth_retry(reason, Task::kAskShard)) initials += 's';
  if (is_worth_retry(reason, Task::kLoad)) initials += 'l';
  if (is_worth_retry(reason, Task::kFollowSource)) initials += 'f';
  return initials;
}

TEST(Failure, RepliesWithOneCodeWordAreToldApartByTheirText) {
  const std::pair<std::string, Reason> cases[] = {
      {"ERR max number of clients reached", Reason::kClientLimit},
      {"ERR this port speaks TLS", Reason::kTlsRequired},
      {"ERR unknown command 'RAM.SHARD', with args beginning with: ", Reason::kUnknownCommand},
      {"ERR AUTH <password> called without any password configured", Reason::kNoPasswordSet},
      {"ERR needs ram 9.9 on all nodes; see ram status", Reason::kNeedsUpgrade},
      {"ERR " + std::string(resp::kDumpNeedsShards), Reason::kOnlyOneShard},
      {"ERR Library not found", Reason::kNoSuchLibrary},
      {"ERR DB index is out of range", Reason::kOtherPlainError},
      {"NOPERM User u has no permissions to run the 'watch' command", Reason::kWatchDenied},
      {"NOPERM No permissions to access a key", Reason::kNoPermission},
      {"", Reason::kOtherRefusal}};
  for (const auto& [reply, reason] : cases) EXPECT_EQ(classify_reply(reply), reason) << reply;
}

TEST(Failure, TheCodeWordCountsMoreThanTheText) {
  EXPECT_EQ(classify_reply("OOM raise the limit on all nodes"), Reason::kMemoryFull);
  EXPECT_EQ(classify_reply("ERR there is no member NOAUTH"), Reason::kOtherPlainError);
  EXPECT_EQ(classify_reply("CLUSTERDOWN its certificate has expired"), Reason::kClusterDown);
}

TEST(Failure, ARejectedConnectionIsNotARefusedCommand) {
  for (const char* reply : {"NOAUTH x", "ERR max number of clients reached"}) {
    EXPECT_FALSE(is_refusal(classify_reply(reply))) << reply;
    EXPECT_FALSE(is_plain_error(classify_reply(reply))) << reply;
  }
  for (const char* reply : {"NOPERM x", "WRONGTYPE x", "LOADING x", "UNHEARDOF x"}) {
    EXPECT_TRUE(is_refusal(classify_reply(reply))) << reply;
    EXPECT_FALSE(is_plain_error(classify_reply(reply))) << reply;
  }
  for (const char* reply : {"ERR x", "ERR unknown command", "ERR syntax error"}) {
    EXPECT_TRUE(is_refusal(classify_reply(reply))) << reply;
    EXPECT_TRUE(is_plain_error(classify_reply(reply))) << reply;
  }
  EXPECT_FALSE(is_refusal(Reason::kNone));
}

TEST(Failure, EachTaskRetriesItsOwnReplies) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"LOADING x", "wslf"},
      {"CLUSTERDOWN x", "wsl"},
      {"NOQUORUM x", "wsl"},
      {"TRYAGAIN x", "wsl"},
      {"MOVED 1 a:1", "wsl"},
      {"INDOUBT x", "wsl"},
      {"MISCONF x", "wsl"},
      {"BUSY x", "wsf"},
      {"OOM x", "ws"},
      {"CROSSSLOT x", "ws"},
      {"READONLY x", "ws"},
      {"ERR max number of clients reached", "ws"},
      {"ERR x", "w"},
      {"ERR unknown command", "w"},
      {"DENIED x", "w"},
      {"NOAUTH x", ""},
      {"WRONGPASS x", ""},
      {"NOPERM x", ""},
      {"NOPERM 'watch' command", ""}};
  for (const auto& [reply, tasks] : cases) {
    EXPECT_EQ(tasks_that_retry(classify_reply(reply)), tasks) << reply;
  }
}

TEST(Failure, AShardCommandWaitsForANodeButNotForOtherTlsSettings) {
  EXPECT_EQ(tasks_that_retry(Reason::kNone), "ws");
  EXPECT_EQ(tasks_that_retry(Reason::kNobodyListens), "ws");
  for (const Reason reason : {Reason::kTlsRequired, Reason::kTlsHandshake, Reason::kTlsNotSpoken,
                              Reason::kCertificateRefused, Reason::kCertificateCaUnknown}) {
    EXPECT_EQ(tasks_that_retry(reason), "w");
  }
}

TEST(Failure, AdviceBeginsAtTheFirstSemicolonAndSpace) {
  EXPECT_EQ(without_advice("'a;b' is wrong; write this; or that"), "'a;b' is wrong");
  EXPECT_EQ(without_advice("it is wrong"), "it is wrong");
}

}  // namespace
}  // namespace ram::cli
