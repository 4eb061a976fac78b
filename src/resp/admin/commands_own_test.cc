// RAM.OWN: ephemeral keys, which are deleted when the connection that wrote them closes.
#include <gtest/gtest.h>

#include "resp/testing/fake_node.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class OwnTest : public FrontTest {
 protected:
  bool ended() { return fake_node().owners->take_ended(); }
};

TEST_F(OwnTest, AnswersTheRevisionUnlessItMayNot) {
  EXPECT_EQ(ask("RAM.OWN lock n1 XX"), "$-1\r\n");
  EXPECT_EQ(ask("RAM.OWN lock n1 NX"), ":1\r\n");
  EXPECT_EQ(ask("RAM.OWN lock n2 nx"), "$-1\r\n");
  EXPECT_EQ(ask("RAM.OWN lock n3 xx"), ":2\r\n");
  EXPECT_EQ(ask("RAM.OWN lock n4"), ":3\r\n");
  EXPECT_EQ(ask("GET lock"), "$2\r\nn4\r\n");
  EXPECT_EQ(ask("RAM.OWN lock n4 NX XX"), "-ERR syntax error\r\n");
  EXPECT_EQ(ask("RAM.OWN lock n4 EX 5"), "-ERR syntax error\r\n");
}

TEST_F(OwnTest, AConnectionThatOwnsIsToldOfWhenItGoes) {
  TestClient& other = connect();
  ask(other, "SET a 1\r\n");
  TestClient& one = connect();
  ask(one, "RAM.OWN lock n1\r\nRAM.OWN other n1\r\n");
  clients_.erase(clients_.begin());
  EXPECT_FALSE(ended()) << "who owns nothing leaves nothing";
  clients_.clear();
  EXPECT_TRUE(ended());
}

TEST_F(OwnTest, ResetGivesAllBack) {
  ask("RAM.OWN lock n1");
  EXPECT_EQ(ask("RESET"), "+RESET\r\n");
  EXPECT_TRUE(ended());
}

TEST_F(OwnTest, AConnectionThatMayHaveLostItsKeysIsClosed) {
  TestClient& other = connect();
  TestClient& one = connect();
  ask(one, "RAM.OWN lock n1\r\n");
  EXPECT_EQ(fake_node().owners->lose_all(), 1u);
  settle();
  EXPECT_TRUE(one.wire.closed);
  EXPECT_FALSE(other.wire.closed);
}

TEST_F(OwnTest, StandsInTransactions) {
  // Once with commands that all run as batch steps, and once with one that cannot.
  for (const char* other : {"SET a 1", "INCRBYFLOAT a 1"}) {
    ask("DEL lock");
    ask("MULTI");
    ask("RAM.OWN lock n1 NX");
    ask("RAM.OWN lock n2 NX");
    ask(other);
    const std::string replies = ask("EXEC");
    EXPECT_TRUE(replies.starts_with("*3\r\n:")) << replies;
    EXPECT_NE(replies.find("\r\n$-1\r\n"), std::string::npos) << replies;
  }
}

TEST_F(OwnTest, NeedsAConnection) {
  for (const char* line : {"RAM.ONCE token RAM.OWN lock n1", "RAM.IN table RAM.OWN lock n1"}) {
    EXPECT_NE(ask(line).find("RAM.OWN needs its connection"), std::string::npos) << line;
  }
  EXPECT_EQ(ask("EXISTS lock"), ":0\r\n");
}

}  // namespace
}  // namespace ram::resp
