// RAM.DUMP and RAM.IN.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "resp/admin/health.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/parser.h"
#include "resp/registry/bootstrap.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

using namespace std::chrono_literals;

class Dump : public FrontTest {
 protected:
  // The commands of a whole dump, a line each, and what the last reply was.
  std::vector<std::string> dump(TestClient& client) {
    EXPECT_EQ(ask(client, "RAM.DUMP START\r\n"), "+OK\r\n");
    std::string stream;
    for (;;) {
      last_ = ask(client, "RAM.DUMP NEXT\r\n");
      if (last_[0] != '$' || last_ == "$-1\r\n") break;
      const size_t line = last_.find("\r\n") + 2;
      stream.append(last_, line, last_.size() - line - 2);
    }
    std::vector<std::string> commands;
    Parser parser;
    for (std::span<char> rest = stream; !rest.empty();) {
      if (parser.next(rest) != Parser::Progress::kRequest) {
        ADD_FAILURE() << std::string_view(rest.data(), rest.size());
        break;
      }
      std::string command;
      for (const Span word : parser.words()) {
        command.append(command.empty() ? "" : " ").append(rest.data() + word.offset, word.size);
      }
      if (!command.starts_with("ECHO " + std::string(kDumpRevision))) commands.push_back(command);
      rest = rest.subspan(parser.size());
      parser.accept();
    }
    // Of the tail, only the number of keys is left.
    if (!commands.empty()) {
      commands.back() = commands.back().substr(0, commands.back().find(kDumpTailCommands));
    }
    return commands;
  }

  std::string last_;
};

TEST_F(Dump, LeavesOutWhatHasAnOwner) {
  ask("SET a 1");
  ask("RAM.OWN lock n1");
  ask("RAM.OWN b 1");
  ask("SET b 2");
  const std::vector<std::string> commands = dump(*clients_.front());
  const auto has = [&](const char* command) { return std::ranges::count(commands, command) == 1; };
  EXPECT_TRUE(has("SET a 1"));
  EXPECT_TRUE(has("SET b 2"));
  EXPECT_EQ(commands.back(), "ECHO ram dump whole, keys: 2") << "and no lock";
}

TEST_F(Dump, IsOneMomentOfAllTables) {
  ask("MSET a 1 b 2");
  ask("SET c 3 PXAT 1700000009000");
  ask("SELECT colors");
  ask("SET sky blue");
  ask("SET leaf green PXAT 1700000009000");
  ask("SELECT 16");
  ask("SET d 4");
  TestClient& client = connect();
  EXPECT_EQ(ask(client, "RAM.DUMP START\r\n"), "+OK\r\n");
  // The dump has no later writes, whatever happens to the tables.
  ask("FLUSHALL");
  ask("SET e 5");
  const std::string piece = ask(client, "RAM.DUMP NEXT\r\n");
  EXPECT_NE(piece.find("sky"), std::string::npos) << piece;
  EXPECT_EQ(ask(client, "RAM.DUMP NEXT\r\n"), "$-1\r\n");

  const std::vector<std::string> now = dump(client);
  EXPECT_EQ(now, (std::vector<std::string>{"ECHO ram dump 3 of 2023-11-14T22:13:20.123Z",
                                           "RAM.IN 16 SET e 5", "ECHO ram dump whole, keys: 1"}));
}

TEST_F(Dump, HasTheUsersLast) {
  EXPECT_EQ(ask("ACL SETUSER bob on nopass ~a* +get '(+set ~b*)'"), "+OK\r\n");
  ask("RAM.IN zebra SET k v");
  const std::vector<std::string> commands = dump(connect());
  ASSERT_GE(commands.size(), 3u);
  const std::string& user = commands[commands.size() - 2];
  EXPECT_TRUE(user.starts_with("RAM.IN 0 ACL SETUSER bob reset on nopass ")) << user;
  EXPECT_EQ(commands.back(), "ECHO ram dump whole, keys: 1");
  const std::string before = ask("ACL LIST");
  ask("ACL SETUSER bob reset");
  EXPECT_TRUE(ask(user).ends_with("ram load --users\r\n"));
  EXPECT_NE(ask("ACL LIST"), before);
  EXPECT_EQ(ask(user.substr(user.find("ACL"))), "+OK\r\n");
  EXPECT_EQ(ask("ACL LIST"), before);
}

TEST_F(Dump, NamesTablesAsRedisDoesWhereItCan) {
  for (const char* table : {"0", "9", "15", "16", "00", "a b"}) {
    const std::string select = "SELECT '" + std::string(table) + "'";
    ask(select);
    ask("SET k v PX 5000");
  }
  std::vector<std::string> commands = dump(connect());
  ASSERT_EQ(commands.size(), 11u);
  commands.erase(commands.begin());
  EXPECT_EQ(commands,
            (std::vector<std::string>{
                "SELECT 0", "SET k v PXAT 1700000005123", "SELECT 15", "SET k v PXAT 1700000005123",
                "SELECT 9", "SET k v PXAT 1700000005123", "RAM.IN 00 SET k v PXAT 1700000005123",
                "RAM.IN 16 SET k v PXAT 1700000005123", "RAM.IN a b SET k v PXAT 1700000005123",
                "ECHO ram dump whole, keys: 6"}));
}

TEST_F(Dump, ComesInPiecesHoweverLargeTheValues) {
  const std::string value(size_t{1} << 20, 'v');
  for (int i = 0; i < 20; ++i) {
    ask(connect(), request({"SET", "k" + std::to_string(i), value}));
  }
  TestClient& client = connect();
  ask(client, "RAM.DUMP START\r\n");
  size_t pieces = 0;
  std::string piece;
  while ((piece = ask(client, "RAM.DUMP NEXT\r\n")) != "$-1\r\n") {
    EXPECT_LT(piece.size(), 2 * value.size());
    ++pieces;
  }
  EXPECT_GE(pieces, 20u);
}

TEST_F(Dump, AnIdleDumpIsAbortedWithAReason) {
  ask("SET a 1");
  TestClient& client = connect();
  EXPECT_EQ(ask(client, "RAM.DUMP NEXT\r\n"),
            "-ERR no dump is under way; RAM.DUMP START begins one\r\n");
  ask(client, "RAM.DUMP START\r\n");
  EXPECT_TRUE(ask("RAM.DUMP START").starts_with("-TRYAGAIN another client"));
  clock_.pass(30s);
  front_->sweep();
  EXPECT_EQ(ask("RAM.DUMP START"), "+OK\r\n") << "its place is free";
  EXPECT_TRUE(ask(client, "RAM.DUMP NEXT\r\n").starts_with("-ERR the dump was given up: its"));
}

TEST_F(Dump, OfTwoThatBeginAtOnceOneDoes) {
  TestClient& one = connect();
  TestClient& two = connect();
  one.type("RAM.DUMP START\r\n");
  two.type("RAM.DUMP START\r\n");
  settle();
  const std::string both = one.replies() + two.replies();
  EXPECT_TRUE(both.starts_with("+OK\r\n-TRYAGAIN another client")) << both;
}

TEST_F(Dump, IsGivenUpWhereTheNodeKeepsTooMuchForIt) {
  ask("SET a 1");
  ask("RAM.DUMP START");
  fake_node().cluster().slot().end_views([](size_t) { return Status::unavailable("no room"); });
  for (int i = 0; i < 2; ++i) {
    front_->sweep();
    settle();
  }
  EXPECT_EQ(ask(connect(), "RAM.DUMP START\r\n"), "+OK\r\n") << "its place is free";
  EXPECT_EQ(ask("RAM.DUMP NEXT"), "-ERR the dump was given up: no room\r\n");
}

// A request may pass its read barrier just before the node drops its data.
TEST_F(Dump, NothingIsReadFromANodeThatHasDroppedItsData) {
  fake_node().lease = true;
  fake_node().cluster().slot().current().set_has_no_data();
  for (const char* read :
       {"GET a", "MGET a b", "EXISTS a", "HGETALL a", "SCAN 0", "KEYS *", "RAM.TABLES"}) {
    EXPECT_TRUE(ask(read).starts_with("-LOADING")) << read << ": " << ask(read);
  }
  ask("MULTI");
  ask("GET a");
  const std::string exec = ask("EXEC");
  EXPECT_NE(exec.find("-LOADING"), std::string::npos) << exec;
}

TEST_F(Dump, InWritesToATableByName) {
  EXPECT_EQ(ask("RAM.IN colors SET sky blue"), "+OK\r\n");
  EXPECT_EQ(ask("GET sky"), "$-1\r\n");
  EXPECT_EQ(ask("RAM.IN colors APPEND sky !"), ":5\r\n");
  EXPECT_EQ(ask("RAM.IN colors GET sky"),
            "-ERR RAM.IN is for writes of one key; SELECT the table for others\r\n");
  EXPECT_EQ(ask("RAM.IN colors DEL sky leaf"),
            "-ERR RAM.IN is for writes of one key; SELECT the table for others\r\n");
  EXPECT_EQ(ask("RAM.IN colors SET sky"), "-ERR wrong number of arguments for 'set' command\r\n");
  EXPECT_EQ(ask("RAM.IN colors SETEX sky 5"),
            "-ERR wrong number of arguments for 'setex' command\r\n");
  EXPECT_EQ(ask("RAM.IN other SET sky red NX GET"), "$-1\r\n");
  EXPECT_EQ(ask("RAM.IN other SET sky green NX GET"), "$3\r\nred\r\n");
  EXPECT_TRUE(ask("RAM.IN colors NOSUCH a").starts_with("-ERR unknown command 'NOSUCH'"));
  ask("SELECT colors");
  EXPECT_EQ(ask("GET sky"), "$5\r\nblue!\r\n");
}

TEST_F(Dump, NobodyIsAnsweredWhileTheClusterIsFoundedFromOne) {
  FrontOptions options;
  options.bootstraps_from_dump = true;
  make_front(options);
  const std::string wait =
      "-LOADING waiting for the dump that the cluster is being bootstrapped from\r\n";
  EXPECT_EQ(ask("GET a"), wait);
  EXPECT_EQ(ask("PING"), wait);
  const auto commit = [this](Batch batch) {
    std::vector<Node::Call> calls;
    calls.push_back({std::move(batch), [](const Result<BatchResult>&) {}});
    node_->commit(std::move(calls), {});
    settle();
  };
  commit(Batch().put(kBootstrapTable, kBootstrapKey, "1"));
  // The same holds at a node that was started without a dump.
  make_front({});
  EXPECT_EQ(ask("GET a"), wait);
  EXPECT_NE(ask("RAM.STATUS").find("$7\r\njoining\r\n"), std::string::npos);
  EXPECT_EQ(ask("RAM.STATUS").find("--bootstrap-from"), std::string::npos);
  commit(Batch().put(kBootstrapTable, kBootstrapKey, "1 1 0 - 7 2026"));
  EXPECT_NE(ask("RAM.STATUS").find("--bootstrap-from"), std::string::npos);
  commit(Batch().put(kBootstrapTable, kBootstrapKey, "1 2 7 2026 7 2026"));
  EXPECT_EQ(ask("RAM.STATUS").find("--bootstrap-from"), std::string::npos)
      << "another one loads it";
  commit(Batch().put("0", "a", "1").erase(kBootstrapTable, kBootstrapKey));
  EXPECT_EQ(ask("GET a"), "$1\r\n1\r\n");
  EXPECT_EQ(ask("RAM.STATUS").find("joining"), std::string::npos);
  make_front(options);
  EXPECT_EQ(ask("GET a"), "$1\r\n1\r\n") << "the cluster is there";
  EXPECT_TRUE(ask(*clients_.front(), request({"SELECT", std::string(kBootstrapTable)}))
                  .starts_with("-ERR a table's name"));
}

// /ready answers with serves_keys(), which must agree with what clients get.
TEST_F(Dump, ABootstrappingNodeIsNotReadyDuringAnElection) {
  const auto is_ready = [this](NodeState state, NodeRole role) {
    fake_node().status.state = state;
    fake_node().status.role = role;
    fake_node().status.leader = "";
    Result<NodeStatus> status = Status::unavailable("no answer");
    node_->status([&status](const Result<NodeStatus>& answer) { status = answer; });
    settle();
    EXPECT_TRUE(status.ok());
    return status.ok() && serves_keys(server_->as_served(*status));
  };
  for (const bool bootstraps : {false, true}) {
    SCOPED_TRACE(bootstraps);
    FrontOptions options;
    options.bootstraps_from_dump = bootstraps;
    make_front(options);
    EXPECT_EQ(is_ready(NodeState::kJoining, NodeRole::kFollower), !bootstraps);
    EXPECT_EQ(is_ready(NodeState::kJoining, NodeRole::kLeader), !bootstraps);
    EXPECT_EQ(is_ready(NodeState::kLeaving, NodeRole::kLeader), !bootstraps);
    EXPECT_EQ(is_ready(NodeState::kOk, NodeRole::kLeader), !bootstraps);
    EXPECT_EQ(ask("PING").starts_with("-LOADING "), bootstraps);
  }
}

TEST(DumpFormat, KnowsItsHeadAndTail) {
  const auto head = parse_dump_head("ram dump 1 of 2026-12-21T09:15:03.123Z");
  ASSERT_TRUE(head);
  EXPECT_EQ(head->version, 1u);
  EXPECT_EQ(head->time, "2026-12-21T09:15:03.123Z");
  EXPECT_FALSE(parse_dump_head("ram dump whole, keys: 1"));
  EXPECT_FALSE(parse_dump_head("hello"));
  EXPECT_EQ(parse_dump_tail("ram dump whole, keys: 17")->keys, 17u);
  EXPECT_FALSE(parse_dump_tail("ram dump whole, keys: 17 "));
  EXPECT_FALSE(parse_dump_tail("ram dump 1 of "));
}

}  // namespace
}  // namespace ram::resp
