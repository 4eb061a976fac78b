// SENTINEL, and what its clients subscribe to.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "resp/push/sentinel_events.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class Sentinel : public FrontTest {};

TEST_F(Sentinel, NamesTheNodeThatLeadsByWhateverName) {
  EXPECT_EQ(ask("SENTINEL get-master-addr-by-name mymaster"),
            "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6379\r\n");
  EXPECT_EQ(ask("sentinel GET-MASTER-ADDR-BY-NAME other"),
            "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6379\r\n");
  const std::string masters = ask("SENTINEL MASTERS");
  EXPECT_TRUE(masters.starts_with("*1\r\n*18\r\n$4\r\nname\r\n$8\r\nmymaster\r\n$2\r\nip\r\n"))
      << masters;
  EXPECT_NE(ask("SENTINEL MASTER other").find("$5\r\nother\r\n"), std::string::npos);
  EXPECT_TRUE(ask("SENTINEL CKQUORUM mymaster").starts_with("+OK 1 usable Sentinels. "));
  EXPECT_EQ(ask("SENTINEL MYID"), "$16\r\n0000000000000abc\r\n");
}

TEST_F(Sentinel, LeavesOutWhomClientsCannotReach) {
  // The other member is still joining, and serves no clients.
  EXPECT_EQ(ask("SENTINEL REPLICAS mymaster"), "*0\r\n");
  EXPECT_EQ(ask("SENTINEL SLAVES mymaster"), "*0\r\n");
  EXPECT_EQ(ask("SENTINEL SENTINELS mymaster"), "*0\r\n");
}

// Members advertise an address without TLS, and this client needs one with TLS.
TEST_F(Sentinel, AnUnadvertisedAddressReportsOnlyThisNode) {
  for (const auto& [way, host] :
       {std::pair("10.0.0.1:6380", "10.0.0.1"), std::pair("0.0.0.0:6380", "127.0.0.1")}) {
    Client client;
    client.id = server_->next_client_id();
    client.unadvertised_address = way;
    clients_.push_back(std::make_unique<TestClient>(*front_, std::move(client)));
    EXPECT_EQ(ask(*clients_.back(), "SENTINEL get-master-addr-by-name mymaster\r\n"),
              "*2\r\n$" + std::to_string(std::string(host).size()) + "\r\n" + host +
                  "\r\n$4\r\n6380\r\n");
    EXPECT_EQ(ask(*clients_.back(), "SENTINEL REPLICAS mymaster\r\n"), "*0\r\n");
  }
}

TEST_F(Sentinel, ANodeThatDoesNotServeSendsClientsToTheNext) {
  fake_node().status.state = NodeState::kNoQuorum;
  EXPECT_EQ(ask("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), "*-1\r\n");
  EXPECT_EQ(ask("SENTINEL MASTERS"), "*0\r\n");
  EXPECT_EQ(ask("SENTINEL MASTER mymaster"), "-ERR No such master with that name\r\n");
  EXPECT_TRUE(ask("SENTINEL CKQUORUM mymaster").starts_with("-NOQUORUM "));
}

TEST_F(Sentinel, ClientsHearOfAnotherMasterOnceForEachSubscription) {
  TestClient& client = connect();
  EXPECT_EQ(ask(client, "SUBSCRIBE +switch-master\r\nPSUBSCRIBE [-+]sdown [-+]switch-master\r\n"),
            "*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:1\r\n"
            "*3\r\n$10\r\npsubscribe\r\n$9\r\n[-+]sdown\r\n:2\r\n"
            "*3\r\n$10\r\npsubscribe\r\n$17\r\n[-+]switch-master\r\n:3\r\n");
  const auto look = [&] {
    front_->sweep();
    settle();
    return client.replies();
  };
  TestClient& all = connect();  // as Lettuce does
  ask(all, "PSUBSCRIBE *\r\n");
  EXPECT_EQ(look() + look(), "");
  fake_node().client = "[::1]:2";
  const std::string down = "master mymaster 127.0.0.1 6379";
  const std::string moved = "mymaster 127.0.0.1 6379 ::1 2";
  EXPECT_EQ(look(), request({"message", "+switch-master", moved}) +
                        request({"pmessage", "[-+]sdown", "+sdown", down}) +
                        request({"pmessage", "[-+]switch-master", "+switch-master", moved}));
  EXPECT_EQ(all.replies(), request({"pmessage", "*", "+sdown", down}) +
                               request({"pmessage", "*", "+odown", down}) +
                               request({"pmessage", "*", "+switch-master", moved}));
  EXPECT_EQ(look(), "");
}

TEST_F(Sentinel, OnlyAClientThatMayBeIoredisWaitsForTheProbe) {
  front_->channels().held_switches().start([](const auto&, const auto&) {});
  for (const auto& [first, waits] :
       {std::pair("PING", true), std::pair("CLIENT SETINFO LIB-NAME ioredis", true),
        std::pair("CLIENT SETINFO LIB-NAME go-redis", false),
        std::pair("SENTINEL MASTER mymaster", false)}) {
    TestClient& client = connect();
    ask(client, std::string(first) + "\r\nSUBSCRIBE +switch-master\r\n");
    fake_node().client = "[::1]:" + std::to_string(clients_.size());
    front_->sweep();
    settle();
    EXPECT_EQ(client.replies().empty(), waits) << first;
  }
}

TEST_F(Sentinel, ASubscriptionIsConfirmedOnlyWhenTheMasterIsKnown) {
  TestClient& client = connect();
  client.type("SUBSCRIBE +switch-master\r\n");
  front_->turn();
  EXPECT_EQ(client.replies(), "");
  settle();
  EXPECT_NE(client.replies().find("subscribe"), std::string::npos);
}

TEST_F(Sentinel, AFailoverIsAnnouncedUnderTheNamesInUse) {
  FrontOptions options;
  options.master_name = "orders";
  make_front(options);
  EXPECT_NE(ask("SENTINEL MASTERS").find("$6\r\norders\r\n"), std::string::npos);
  std::string expected = request({"message", "+switch-master", "orders 127.0.0.1 6379 ::1 2"});
  for (int i = 0; i < 20; ++i) {
    const std::string name = "m" + std::to_string(i);
    ask("SENTINEL GET-MASTER-ADDR-BY-NAME " + name);
    if (i >= 4) expected += request({"message", "+switch-master", name + " 127.0.0.1 6379 ::1 2"});
  }
  ask("SENTINEL GET-MASTER-ADDR-BY-NAME \"orders 10.0.0.1 1 10.0.0.2\"");
  TestClient& client = connect();
  ask(client, "SUBSCRIBE +switch-master\r\n");
  fake_node().client = "[::1]:2";
  front_->sweep();
  settle();
  EXPECT_EQ(client.replies(), expected);
}

}  // namespace
}  // namespace ram::resp
