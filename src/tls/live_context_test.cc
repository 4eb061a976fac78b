#include "tls/live_context.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "tls/session.h"
#include "tls/testing/test_certificates.h"

namespace ram::tls {
namespace {

const std::string kSecret = "3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b";
const std::string kOther = "0123456789abcdef01234567";

class Lines final : public Log {
 public:
  void write(Severity, std::string_view line) override { lines.emplace_back(line); }
  bool enabled(Severity) const override { return true; }
  std::vector<std::string> lines;
};

class LiveContextTest : public testing::Test {
 protected:
  void SetUp() override { save(kSecret); }
  ~LiveContextTest() override { std::filesystem::remove(path_); }

  void save(const std::string& text) {
    std::ofstream(path_) << text;
    ASSERT_EQ(chmod(path_.c_str(), 0600), 0);
  }
  // Whether a peer that presents `secret` is accepted.
  static bool takes(const LiveContext& live, const std::string& secret) {
    const Context other = *Context::for_peers(
        {.from = {}, .certificate = {}, .key = {}, .authorities = {}, .secrets = {secret}});
    const std::unique_ptr<Session> dialler = other.dial("n1");
    const std::unique_ptr<Session> listener = live.now().accept();
    char room[10];
    listener->receive(dialler->take_output());
    EXPECT_EQ(listener->read(room), 0);
    return listener->failure().empty();
  }

  const std::string path_ = testing::TempDir() + "live_context_test";
  Lines log_;
};

TEST_F(LiveContextTest, FollowsItsFileOnceThatHasSettled) {
  Result<LiveContext> live = LiveContext::open({.secrets = path_}, Context::for_peers, log_);
  ASSERT_TRUE(live.ok()) << live.status().message();
  EXPECT_TRUE(takes(*live, kSecret));
  live->look({});
  save(kOther + "\r\n" + kSecret);
  live->look({});
  EXPECT_FALSE(takes(*live, kOther));
  live->look({});
  EXPECT_TRUE(takes(*live, kOther));
  EXPECT_TRUE(takes(*live, kSecret));
  live->look({});
  EXPECT_EQ(log_.lines, std::vector{"reloaded: " + path_});
}

TEST_F(LiveContextTest, ReadsAgainWhatItMayReadByNowOrIsToldTo) {
  Result<LiveContext> live = LiveContext::open({.secrets = path_}, Context::for_peers, log_);
  ASSERT_TRUE(live.ok());
  // Like correcting a file's owner, this changes neither size nor content. File times are coarse.
  const auto changed_at = [this] {
    struct stat found {};
    EXPECT_EQ(stat(path_.c_str(), &found), 0);
    return std::pair(found.st_ctim.tv_sec, found.st_ctim.tv_nsec);
  };
  for (const auto before = changed_at(); changed_at() == before;) {
    ASSERT_EQ(chmod(path_.c_str(), 0640), 0);
  }
  for (int i = 0; i < 3; ++i) live->look({});
  EXPECT_EQ(log_.lines.size(), 1);
  FollowedFiles::read_again();
  for (int i = 0; i < 3; ++i) live->look({});
  EXPECT_EQ(log_.lines.size(), 2);
}

TEST_F(LiveContextTest, KeepsWhatItHasWhenTheFileIsNoUse) {
  Result<LiveContext> live = LiveContext::open({.secrets = path_}, Context::for_peers, log_);
  ASSERT_TRUE(live.ok());
  save("short");
  for (int i = 0; i < 3; ++i) live->look({});
  EXPECT_TRUE(takes(*live, kSecret));
  ASSERT_EQ(log_.lines.size(), 1);
  EXPECT_TRUE(log_.lines.front().ends_with("; the previous files stay in use"));
  EXPECT_TRUE(log_.lines.front().starts_with("--cluster-secret-file: " + path_ + " line 1 has 5 "));
}

TEST_F(LiveContextTest, WarnsOfSecretsThatEverybodyMayRead) {
  ASSERT_EQ(chmod(path_.c_str(), 0644), 0);
  ASSERT_TRUE(LiveContext::open({.secrets = path_}, Context::for_peers, log_).ok());
  EXPECT_EQ(log_.lines, std::vector{"--cluster-secret-file: " + path_ +
                                    " can be read by everyone on this machine; chmod o-r it"});
}

TEST_F(LiveContextTest, SaysWhichFileIsMissing) {
  EXPECT_EQ(LiveContext::open({.certificate = "/none/c.pem"}, Context::for_clients, log_)
                .status()
                .message(),
            "tls-cert: /none/c.pem cannot be read: No such file or directory");
}

TEST_F(LiveContextTest, TellsOfACertificateBeforeItEnds) {
  const Issued issued = TestAuthority().issue({.name = "n1"});
  save(issued.certificate + issued.key);
  Result<LiveContext> live = LiveContext::open({.certificate = path_}, Context::for_clients, log_);
  ASSERT_TRUE(live.ok()) << live.status().message();
  const auto end = static_cast<int64_t>(live->now().validity().until);
  live->look(WallMs{end - 1'000'000});
  EXPECT_TRUE(log_.lines.empty());
  for (int i = 0; i < 3; ++i) live->look(WallMs{end - 100'000});
  ASSERT_EQ(log_.lines.size(), 1);
  EXPECT_TRUE(log_.lines[0].starts_with("--tls-cert: " + path_ + " expires within 1 h, on 20"));
  live->look(WallMs{end});
  ASSERT_EQ(log_.lines.size(), 2);
  EXPECT_TRUE(live->trouble().starts_with("expired on 20")) << live->trouble();
}

}  // namespace
}  // namespace ram::tls
