// Redis' keyspace notifications: how clients enable and receive them.
#include <gtest/gtest.h>

#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class KeyEventsTest : public FrontTest {
 protected:
  // The events that a command causes, such as "set a, expire a".
  std::string told(std::string_view line) {
    ask(asking, std::string(line) + "\r\n");
    return new_events();
  }
  std::string new_events() {
    std::string all;
    std::string_view bytes = heard = listening.replies();
    constexpr std::string_view kChannel = "\r\n__keyevent@0__:";
    for (size_t at = bytes.find(kChannel); at != std::string_view::npos;
         at = bytes.find(kChannel)) {
      bytes.remove_prefix(at + kChannel.size());
      const std::string_view event = bytes.substr(0, bytes.find("\r\n"));
      bytes.remove_prefix(event.size() + 2);
      bytes.remove_prefix(bytes.find("\r\n") + 2);
      all.append(all.empty() ? "" : ", ").append(event).append(" ");
      all.append(bytes.substr(0, bytes.find("\r\n")));
    }
    return all;
  }
  void set(const std::string& letters) {
    EXPECT_EQ(ask(asking, request({"CONFIG", "SET", "notify-keyspace-events", letters})),
              "+OK\r\n");
  }
  void SetUp() override {
    set("EAnm");
    ask(listening, "PSUBSCRIBE __key*__:*\r\n");
  }

  TestClient& asking = connect();
  TestClient& listening = connect();
  std::string heard;
};

TEST_F(KeyEventsTest, EachCommandHasItsOwn) {
  const std::pair<std::string_view, std::string_view> kSaid[] = {
      {"SET a 1", "new a, set a"},
      {"SET a 1 EX 100", "set a, expire a"},
      {"SET a 1 NX", ""},
      {"SET a 1 KEEPTTL", "set a"},
      {"MSET a 1 b 2", "set a, new b, set b"},
      {"MSETNX a 1 c 2", ""},
      {"GETSET a 2", "set a"},
      {"APPEND a 1", "append a"},
      {"DECRBY a 4", "incrby a"},
      {"INCRBYFLOAT a 1.5", "incrbyfloat a"},
      {"SETRANGE a 1 xx", "setrange a"},
      {"SETRANGE z 1 xx", "new z, setrange z"},
      {"SETBIT a 3 1", ""},
      {"SETBIT a 3 0", "setbit a"},
      {"BITFIELD a SET u8 0 1", "setbit a"},
      {"BITOP AND d a b", "new d, set d"},
      {"RENAME a a2", "rename_from a, new a2, rename_to a2"},
      {"RENAME a2 a2", ""},
      {"RENAMENX a2 b", ""},
      {"COPY b c", "new c, copy_to c"},
      {"COPY b c", ""},
      {"MOVE c 1", "move_from c"},
      {"EXPIRE b 100", "expire b"},
      {"EXPIRE b 100 NX", ""},
      {"GETEX b PERSIST", "persist b"},
      {"PERSIST b", ""},
      {"GETEX b PX 90000", "expire b"},
      {"EXPIRE b 0", "del b"},
      {"GETDEL b", ""},
      {"GETDEL d", "del d"},
      {"DEL a2 b z", "del a2, del z"},
      {"FLUSHALL", ""},
  };
  for (const auto& [line, events] : kSaid) EXPECT_EQ(told(line), events) << line;
}

TEST_F(KeyEventsTest, TransactionsAndScriptsTellTheSame) {
  EXPECT_EQ(told("MULTI\r\nSET a 1\r\nSETRANGE a 0 x\r\nSET a 2\r\nRENAME a b\r\nEXEC"),
            "new a, set a, setrange a, set a, rename_from a, new b, rename_to b");
  EXPECT_EQ(told("MULTI\r\nSET a 1\r\nINCR a\r\nDEL a\r\nEXEC"), "new a, set a, incrby a, del a");
  EXPECT_EQ(told("RAM.ONCE token SETRANGE b 0 y"), "setrange b");
}

// A collection is restored by several commands, and a TTL by one more.
TEST_F(KeyEventsTest, RestoringIsOneEvent) {
  set("EA");
  for (const std::string_view line : {"SET a 1", "RPUSH a x y", "XADD a 1-1 f v"}) {
    SCOPED_TRACE(line);
    told("FLUSHALL");
    told(line);
    std::string dumped = ask(asking, "DUMP a\r\n");
    dumped = dumped.substr(dumped.find("\r\n") + 2);
    dumped.resize(dumped.size() - 2);
    EXPECT_EQ(ask(asking, request({"RESTORE", "r", "90000", dumped})), "+OK\r\n");
    EXPECT_EQ(new_events(), "restore r");
    EXPECT_EQ(ask(asking, request({"RAM.IN", "0", "RESTORE", "r", "0", dumped, "REPLACE"})),
              "+OK\r\n");
    EXPECT_EQ(new_events(), "restore r");
  }
}

TEST_F(KeyEventsTest, ExpiryIsPublished) {
  ask(asking, "SET a 1 PX 20\r\n");
  settle();
  listening.replies();
  pass(std::chrono::milliseconds(30));
  EXPECT_EQ(told("PING"), "expired a");
}

TEST_F(KeyEventsTest, AKeyMissIsPublishedLocally) {
  told("SET a 1");
  EXPECT_EQ(told("MGET a x y"), "keymiss x, keymiss y");
  EXPECT_EQ(told("MULTI\r\nGET x\r\nSET x 1\r\nGET x\r\nDEL x\r\nEXEC"),
            "new x, set x, del x, keymiss x");
  EXPECT_EQ(told("TTL x"), "keymiss x");
  EXPECT_EQ(told("GET a"), "");
  EXPECT_EQ(told("OBJECT ENCODING x"), "");
}

TEST_F(KeyEventsTest, OneSettingIsTheClusters) {
  set("Kx");
  EXPECT_EQ(ask("CONFIG GET notify-keyspace-events"),
            "*2\r\n$22\r\nnotify-keyspace-events\r\n$2\r\nxK\r\n");
  told("SET a 1");
  EXPECT_EQ(heard, "");
  set("K$");
  told("SET a 1");
  EXPECT_EQ(
      heard,
      "*4\r\n$8\r\npmessage\r\n$10\r\n__key*__:*\r\n$16\r\n__keyspace@0__:a\r\n$3\r\nset\r\n");
  set("");
  told("SET a 1");
  EXPECT_EQ(heard, "");
  EXPECT_NE(ask("CONFIG SET notify-keyspace-events q").find("Invalid event class character"),
            std::string::npos);
  fake_node().write_status = [] { return Status::unavailable("no majority"); };
  EXPECT_EQ(ask("CONFIG SET notify-keyspace-events K"), "-CLUSTERDOWN no majority\r\n");
}

}  // namespace
}  // namespace ram::resp
