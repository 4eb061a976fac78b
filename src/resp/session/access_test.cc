// Access control through a front: unauthenticated clients, guests, and users with few rights.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "access/password.h"
#include "base/ascii.h"
#include "resp/registry/command_table.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"
#include "script/program.h"
#include "value/tables/once_table.h"

namespace ram::resp {
namespace {

constexpr std::string_view kNoAuthentication = "-NOAUTH Authentication required.\r\n";
constexpr std::string_view kWrongPassword =
    "-WRONGPASS invalid username-password pair or user is disabled.\r\n";

class AccessTest : public FrontTest {
 protected:
  AccessTest() { fake_node().lease = true; }

  // As --password-file does.
  void set_password(std::string_view password) {
    front_->acl().users().set_passwords({access::hash_of(password)});
  }
  // Runs ACL SETUSER as a user with all rights.
  void set_user(const std::string& rules) {
    TestClient& admin = connect();
    if (!front_->acl().users().lets_anybody_in()) ask(admin, "AUTH secret\r\n");
    EXPECT_EQ(ask(admin, "ACL SETUSER " + rules + "\r\n"), "+OK\r\n") << rules;
  }
  TestClient& connect_as(const std::string& user_and_password) {
    TestClient& client = connect();
    EXPECT_EQ(ask(client, "AUTH " + user_and_password + "\r\n"), "+OK\r\n");
    return client;
  }
};

TEST_F(AccessTest, ThePasswordOfTheNodeRulesOnlyWhereTheUsersAreKnown) {
  fake_node().lease = false;
  fake_node().fence_status = [] { return Status::joining("no state"); };
  EXPECT_EQ(ask("CONFIG RESETSTAT"), "+OK\r\n") << "no password, as where there are no users";
  set_password("secret");
  TestClient& client = connect_as("secret");
  EXPECT_EQ(ask(client, "CONFIG RESETSTAT\r\n"), "-LOADING no state\r\n");
  EXPECT_EQ(ask(client, "RAM.READS stale\r\nGET a\r\n"), "+OK\r\n-LOADING no state\r\n");
  EXPECT_EQ(ask(client, "ACL WHOAMI\r\n"), "$7\r\ndefault\r\n");
  fake_node().fence_status = [] { return Status::unavailable("no majority"); };
  EXPECT_EQ(ask(client, "CONFIG RESETSTAT\r\nGET a\r\n"), "+OK\r\n$-1\r\n") << "an empty cluster";

  fake_node().fence_status = nullptr;
  FrontOptions options;
  options.bootstraps_from_dump = true;
  make_front(options);
  set_password("secret");
  EXPECT_TRUE(ask(connect_as("secret"), "ACL SETUSER bob on\r\n").starts_with("-LOADING "));
}

TEST_F(AccessTest, ANodeThatMayLackTheUsersCallsNoPasswordWrong) {
  fake_node().lease = false;
  fake_node().fence_status = [] { return Status::joining("no state"); };
  for (const char* login : {"AUTH bob pw", "HELLO 3 AUTH bob pw", "AUTH pw"}) {
    EXPECT_EQ(ask(login), "-LOADING no state\r\n") << login;
  }
  EXPECT_EQ(ask("ACL LOG"), "*0\r\n");
  fake_node().fence_status = nullptr;
  EXPECT_TRUE(ask("AUTH bob pw").starts_with("-WRONGPASS "));
}

// Every command, with as many words as it needs.
std::vector<std::string> words_of(const Command& command) {
  std::vector<std::string> words;
  std::string_view name = command.name;
  const size_t bar = name.find('|');
  words.emplace_back(name.substr(0, bar));
  if (bar != std::string_view::npos) words.emplace_back(name.substr(bar + 1));
  const auto least = static_cast<size_t>(command.arity < 0 ? -command.arity : command.arity);
  if (name == "ram.range" || name == "ram.count") words.insert(words.end(), {"-", "+", "PREFIX"});
  while (words.size() < least || words.back() == "PREFIX") words.emplace_back("pub:1");
  return words;
}

template <class Each>
void for_each_command(Each each) {
  for (const Command& command : command_table()) {
    if (!std::holds_alternative<std::monostate>(command.handler)) each(command);
  }
}

TEST_F(AccessTest, OnlyLoginWorksBeforeAuth) {
  set_password("secret");
  for_each_command([&](const Command& command) {
    const std::string reply = ask(connect(), request(words_of(command)));
    const bool opens = command.name == "auth" || command.name == "hello" ||
                       command.name == "quit" || command.name == "reset";
    EXPECT_EQ(reply == kNoAuthentication, !opens) << command.name << ": " << reply;
  });
}

// The categories define the expected result: a guest may run the commands that read and are
// harmless.
TEST_F(AccessTest, AGuestCanDoWhatItsCategoriesSay) {
  set_password("secret");
  set_user("guest on nopass ~pub:* +@read -@dangerous -@admin");
  for_each_command([&](const Command& command) {
    const std::string reply = ask(connect_as("guest anything"), request(words_of(command)));
    bool reads = false;
    bool harms = false;
    for (const std::string_view category : categories_of(command)) {
      reads |= category == "read";
      harms |= category == "dangerous" || category == "admin";
    }
    const bool may = (reads && !harms) || command.has(kNoAuth);
    EXPECT_EQ(!reply.starts_with("-NOPERM"), may) << command.name << ": " << reply;
  });
}

TEST_F(AccessTest, AUserWithFewRightsHasThoseAlone) {
  set_user("app on >pw ~app:* db=0,jobs +get +set +select +client|id");
  for_each_command([&](const Command& command) {
    const std::string reply = ask(connect_as("app pw"), request(words_of(command)));
    const bool named = command.name == "get" || command.name == "set" || command.name == "select" ||
                       command.name == "client|id";
    const std::string line = "-NOPERM this user has no permissions to run the '" +
                             std::string(command.name) + "' command\r\n";
    EXPECT_EQ(reply == line, !named && !command.has(kNoAuth)) << command.name << ": " << reply;
  });
  TestClient& app = connect_as("app pw");
  EXPECT_EQ(ask(app, "SET app:1 x\r\nGET app:1\r\nCLIENT ID\r\n").substr(0, 12),
            "+OK\r\n$1\r\nx\r\n");
  EXPECT_EQ(ask(app, "GET other\r\n"),
            "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n");
  EXPECT_EQ(ask(app, "SELECT jobs\r\nSET app:1 y\r\n"), "+OK\r\n+OK\r\n");
  EXPECT_EQ(ask(app, "SELECT 1\r\n"),
            "-NOPERM this user has no permissions to access this table\r\n");
  EXPECT_EQ(ask(app, "GET app:1\r\n"), "$1\r\ny\r\n");  // it stayed where it was
}

TEST_F(AccessTest, NoWayRoundLeadsToATableOrAKey) {
  constexpr std::string_view kNoTable =
      "-NOPERM this user has no permissions to access this table\r\n";
  set_user("app on >pw ~* db=0 +ram.in +set");
  TestClient& app = connect_as("app pw");
  EXPECT_EQ(ask(app, "RAM.IN 0 SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(ask(app, "RAM.IN 1 SET a 1\r\n"), kNoTable);
  EXPECT_TRUE(ask(app, "RAM.IN 0 APPEND a 1\r\n").starts_with("-NOPERM"));
  std::vector<std::string> nested;
  for (int i = 0; i < 300'000; ++i) nested.insert(nested.end(), {"RAM.IN", "0"});
  nested.insert(nested.end(), {"SET", "a", "1"});
  EXPECT_TRUE(ask(app, request(nested)).starts_with("-ERR RAM.IN is for writes of one key"));
  set_user("few on >pw ~a* +@all");
  EXPECT_TRUE(ask(connect_as("few pw"), "RAM.DUMP START\r\n").starts_with("-NOPERM"));
  set_user("all on >pw ~* +@all");
  EXPECT_EQ(ask(connect_as("all pw"), "RAM.DUMP START\r\n"), "+OK\r\n");
}

TEST_F(AccessTest, AReadOnlyUserMayUseBitfieldGet) {
  set_user("app on >pw %R~a %W~b +@all");
  TestClient& app = connect_as("app pw");
  EXPECT_EQ(ask(app, "BITFIELD a GET u8 0 OVERFLOW SAT GET u8 8\r\n"), "*2\r\n:0\r\n:0\r\n");
  EXPECT_TRUE(ask(app, "BITFIELD a GET u8 0 SET u8 0 1\r\n").starts_with("-NOPERM"));
  EXPECT_TRUE(ask(app, "BITFIELD a INCRBY u8 0 1\r\n").starts_with("-NOPERM"));
  EXPECT_TRUE(ask(app, "BITFIELD b GET u8 0\r\n").starts_with("-NOPERM"));
}

TEST_F(AccessTest, AScriptMayNameNoKeyThatIsNotForItsUser) {
  set_user("app on >pw ~a %R~b +@all");
  EXPECT_EQ(ask(connect_as("app pw"), "EVAL 'return 1' 2 a c\r\n"),
            "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n");
  const auto may = [this](const std::string& words) {
    return ask("ACL DRYRUN app " + words) == "+OK\r\n";
  };
  EXPECT_TRUE(may("EVAL 'return 1' 1 a c"));
  EXPECT_FALSE(may("EVALSHA 0000000000000000000000000000000000000000 1 b"));
  EXPECT_TRUE(may("EVAL_RO 'return 1' 1 b"));
  EXPECT_FALSE(may("RAM.ONCE t EVAL 'return 1' 1 c"));
  EXPECT_TRUE(may("EVAL 'return 1' 9 c")) << "it is refused for what it is";
}

// The check must not read arguments that are missing.
TEST_F(AccessTest, OfACommandThatLacksWordsNothingIsAsked) {
  set_user("app on >pw ~a db=0 +@all");
  for (const char* words : {"SELECT", "EVAL", "BITFIELD", "RAM.WATCH", "COPY a", "PUBLISH"}) {
    EXPECT_EQ(ask("ACL DRYRUN app RAM.ONCE t " + std::string(words)), "+OK\r\n") << words;
  }
}

TEST_F(AccessTest, NobodyHearsOfTablesThatAreNotForHim) {
  EXPECT_EQ(ask(connect(), "SET a 1\r\nSELECT 1\r\nSET a 1\r\n"), "+OK\r\n+OK\r\n+OK\r\n");
  set_user("app on >pw ~* db=1 +info");
  const std::string told = ask(connect_as("app pw"), "INFO keyspace\r\n");
  EXPECT_NE(told.find("\r\ndb1:keys=1,"), std::string::npos) << told;
  EXPECT_EQ(told.find("db0"), std::string::npos) << told;
  EXPECT_NE(ask(connect(), "INFO keyspace\r\n").find("\r\ndb0:keys=1,"), std::string::npos);
}

// A queued command is checked against the table in which it will run.
TEST_F(AccessTest, ATransactionTakesNoRightsToAnotherTable) {
  set_user("app on >pw ~* db=0 +get +multi +exec +select (~* db=inbox +set +select)");
  TestClient& app = connect_as("app pw");
  EXPECT_EQ(ask(app, "MULTI\r\nSELECT inbox\r\nSET a 1\r\nEXEC\r\n"),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n");
  EXPECT_EQ(ask(app, "SELECT 0\r\nMULTI\r\nSELECT inbox\r\nGET a\r\n"),
            "+OK\r\n+OK\r\n+QUEUED\r\n"
            "-NOPERM this user has no permissions to access this table\r\n");
}

// During an upgrade, the first try and the retry may reach nodes of different versions.
TEST_F(AccessTest, OnceSharesTheRowOfATokenWithTheReleasedVersion) {
  const std::string hash = script::sha1_of("*1\r\n$1\r\n0\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n");
  set_user("ann on >pw ~* +@all");
  set_user("bob on >pw ~* +@all");
  EXPECT_EQ(ask(connect_as("ann pw"), "RAM.ONCE t INCR a\r\n"), ":1\r\n");
  {
    const Moment moment = node_->moment();
    EXPECT_EQ(moment.get(value::kOnceTable, "t").value_or(Found()).value, hash + ":1\r\n");
  }
  // As the released version stores a reply; ann's name outlives the first use of the token.
  ASSERT_TRUE(
      fake_node().cluster().commit(Batch().put(value::kOnceTable, "t", hash + ":7\r\n")).ok());
  EXPECT_EQ(ask(connect_as("bob pw"), "RAM.ONCE t INCR a\r\nGET a\r\n"), ":7\r\n$1\r\n1\r\n");
}

TEST_F(AccessTest, ACertificateNamesItsUser) {
  set_password("secret");
  set_user("bob on ~* +@all");
  TestClient& bob = connect();
  bob.connection.login().certify("bob");
  EXPECT_EQ(ask(bob, "ACL WHOAMI\r\nRESET\r\nACL WHOAMI\r\n"),
            "$3\r\nbob\r\n+RESET\r\n$3\r\nbob\r\n");
  TestClient& nobody = connect();
  nobody.connection.login().certify("nobody");
  EXPECT_EQ(ask(nobody, "GET a\r\n"), kNoAuthentication);
  EXPECT_EQ(ask(nobody, "AUTH secret\r\nACL WHOAMI\r\n"), "+OK\r\n$7\r\ndefault\r\n");
}

TEST_F(AccessTest, APasswordIsAskedForAsRedisAsksForIt) {
  TestClient& early = connect();
  EXPECT_EQ(ask(early, "SET a 1\r\n"), "+OK\r\n");
  EXPECT_EQ(ask(early, "AUTH default whatever\r\n"), "+OK\r\n");
  set_password("secret");
  TestClient& client = connect();
  EXPECT_EQ(ask(client, "HELLO 3\r\n").substr(0, 28), "-NOAUTH HELLO must be called");
  EXPECT_EQ(ask(client, "AUTH wrong\r\nAUTH nobody secret\r\n"),
            std::string(kWrongPassword) + std::string(kWrongPassword));
  EXPECT_EQ(ask(client, "HELLO 2 AUTH default wrong\r\n"), kWrongPassword);
  EXPECT_EQ(ask(client, "AUTH secret\r\nGET a\r\n"), "+OK\r\n$1\r\n1\r\n");
  EXPECT_EQ(ask(client, "RESET\r\nGET a\r\n"), "+RESET\r\n" + std::string(kNoAuthentication));
  EXPECT_EQ(ask(client, "HELLO 2 AUTH default secret SETNAME n\r\n").substr(0, 5), "*16\r\n");
  EXPECT_EQ(ask(client, "CLIENT GETNAME\r\n"), "$1\r\nn\r\n");
}

// Clients reconnect by themselves when their connection closes, and then authenticate again.
TEST_F(AccessTest, ARevokedClientGetsAnErrorAndIsDisconnected) {
  TestClient& anybody = connect();
  EXPECT_EQ(ask(anybody, "SET a 1\r\n"), "+OK\r\n");
  set_user("bob on >pw ~* +@all");
  TestClient& bob = connect_as("bob pw");
  EXPECT_EQ(ask(bob, "GET a\r\n"), "$1\r\n1\r\n");
  set_password("secret");
  EXPECT_EQ(ask(anybody, "GET a\r\nGET a\r\n"), kNoAuthentication);
  EXPECT_TRUE(anybody.wire.finished);
  EXPECT_EQ(ask(bob, "GET a\r\n"), "$1\r\n1\r\n");
  set_user("bob off");
  set_user("bob on");
  EXPECT_EQ(ask(bob, "GET a\r\n"), kNoAuthentication);
  EXPECT_TRUE(bob.wire.finished);
}

TEST_F(AccessTest, AUserOfTheSameNameIsAnotherOne) {
  set_user("bob on >pw +@all ~*");
  TestClient& bob = connect_as("bob pw");
  EXPECT_EQ(ask("ACL DELUSER bob nobody"), ":1\r\n");
  set_user("bob on >other +@all ~*");
  EXPECT_EQ(ask(bob, "GET a\r\n"), kNoAuthentication);
}

TEST_F(AccessTest, ARightIsGoneInTheMiddleOfAPipeline) {
  set_user("bob on >pw +@all ~*");
  TestClient& bob = connect_as("bob pw");
  EXPECT_EQ(ask(bob, "SET a 1\r\nACL SETUSER bob -get\r\nGET a\r\nSTRLEN a\r\n"),
            "+OK\r\n+OK\r\n-NOPERM this user has no permissions to run the 'get' command\r\n"
            ":1\r\n");
}

TEST_F(AccessTest, ARightThatIsGoneByExecAppliesNothing) {
  set_user("bob on >pw +@all ~*");
  TestClient& bob = connect_as("bob pw");
  EXPECT_EQ(ask(bob, "MULTI\r\nSET a 1\r\nSET b 1\r\n"), "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  set_user("bob resetkeys ~a");
  EXPECT_EQ(ask(bob, "EXEC\r\n").substr(0, 7), "-NOPERM");
  EXPECT_EQ(ask(bob, "EXISTS a\r\n"), ":0\r\n");
}

// Local data is not enough, because another node may have revoked a right.
TEST_F(AccessTest, WithoutALeaseAFenceIsAskedForFirst) {
  set_user("bob on >pw +@all ~*");
  TestClient& bob = connect_as("bob pw");
  fake_node().lease = false;
  bob.type("GET a\r\n");
  front_->turn();
  EXPECT_EQ(bob.replies(), "");
  EXPECT_EQ(fake_node().run_fences(), 1u);  // for the lookup of bob
  settle();
  EXPECT_EQ(bob.replies(), "$-1\r\n");
  fake_node().fence_status = [] { return Status::unavailable("no leader is known"); };
  EXPECT_EQ(ask(bob, "INCRBYFLOAT a 1\r\n"), "-CLUSTERDOWN no leader is known\r\n");
  // A command that concerns only this node does not wait for other nodes.
  const size_t fences = fake_node().fences;
  EXPECT_EQ(ask(bob, "CLIENT GETNAME\r\n"), "$-1\r\n");
  EXPECT_EQ(fake_node().fences, fences);
}

TEST_F(AccessTest, TheBarrierOfTheUserServesOnlyTheReadsThatArrivedBeforeIt) {
  set_user("bob on >pw +@all ~*");
  TestClient& bob = connect_as("bob pw");
  fake_node().lease = false;
  const auto barriers = [&](const std::string& before, const std::string& after = "") {
    const size_t fences = fake_node().fences;
    bob.type(before);
    front_->turn();
    if (!after.empty()) bob.type(after);
    settle();
    EXPECT_NE(bob.replies(), "");
    return fake_node().fences - fences;
  };
  EXPECT_EQ(barriers("GET a\r\nMGET a b\r\nGET b\r\n"), 1U);
  EXPECT_EQ(barriers("GET a\r\n", "GET b\r\n"), 2U) << "a read relied on an earlier barrier";
  barriers("GET a\r\nRAM.READS quorum\r\nGET b\r\n");
  EXPECT_EQ(fake_node().fenced_as, Reads::kQuorum);
}

TEST_F(AccessTest, AUserRemovedOnAnotherNodeCannotWrite) {
  constexpr std::pair<std::string_view, std::string_view> kSaid[] = {
      {"PING\r\n", "ACL SETUSER carol on\r\n"},
      {"RAM.READS stale\r\n", "SET a 1\r\n"},
      {"MULTI\r\nSET a 1\r\n", "EXEC\r\n"}};
  for (const auto& [before, then] : kSaid) {
    fake_node().lease = true;
    set_user("bob on >pw +@all ~*");
    TestClient& bob = connect_as("bob pw");
    ask(bob, before);
    fake_node().lease = false;
    bob.type(then);
    front_->turn();
    EXPECT_EQ(fake_node().fenced_as, Reads::kLocal) << then;
    ASSERT_TRUE(fake_node().cluster().commit(Batch().erase(access::kUsersTable, "bob")).ok());
    settle();
    EXPECT_EQ(bob.replies(), kNoAuthentication) << then;
  }
  fake_node().lease = true;
  EXPECT_EQ(ask(connect(), "EXISTS a\r\nACL USERS\r\n"), ":0\r\n*1\r\n$7\r\ndefault\r\n");
}

TEST_F(AccessTest, WithoutUsersNothingIsAskedFor) {
  fake_node().lease = false;
  EXPECT_EQ(ask("SET a 1"), "+OK\r\n");
  EXPECT_EQ(fake_node().fences, 0u);
}

TEST_F(AccessTest, WithoutAPasswordOnlyThisMachineIsServed) {
  Client far;
  far.id = server_->next_client_id();
  far.address = "192.0.2.1:1000";
  far.is_trusted = false;
  clients_.push_back(std::make_unique<TestClient>(*front_, std::move(far)));
  TestClient& client = *clients_.back();
  EXPECT_EQ(ask(client, "GET a\r\n").substr(0, 34), "-DENIED this node has no password,");
  EXPECT_EQ(ask(client, "HELLO 3\r\n").substr(0, 8), "-DENIED ");
  EXPECT_EQ(ask(client, "AUTH default x\r\n").substr(0, 8), "-DENIED ");
  set_user("bob on >pw +@all ~*");
  EXPECT_EQ(ask(client, "AUTH bob pw\r\nGET a\r\n"), "+OK\r\n$-1\r\n");
}

TEST_F(AccessTest, MemoryForAnUnauthenticatedClientIsBounded) {
  set_password("secret");
  EXPECT_EQ(ask(connect(), "*11\r\n"), "-ERR Protocol error: unauthenticated multibulk length\r\n");
  EXPECT_EQ(ask(connect(), "*1\r\n$16385\r\n"),
            "-ERR Protocol error: unauthenticated bulk length\r\n");
  TestClient& deaf = connect();
  deaf.wire.reads = false;
  std::string pings;
  for (int i = 0; i < 10'000; ++i) pings += "PING\r\n";
  deaf.type(pings);
  settle();
  EXPECT_LT(deaf.connection.output_bytes(), 20'000u);
  EXPECT_TRUE(deaf.wire.paused);
  // A client may pipeline a large request right behind its AUTH.
  EXPECT_EQ(ask(connect(), "AUTH secret\r\n" + request({"SET", "a", std::string(20'000, 'x')})),
            "+OK\r\n+OK\r\n");
}

TEST_F(AccessTest, WhatWasRefusedIsListed) {
  set_user("bob on >pw ~a +get");
  TestClient& bob = connect_as("bob pw");
  ask(bob, "GET b\r\nGET b\r\nSET a 1\r\n");
  ask(connect(), "AUTH bob guess\r\n");
  const std::string listed = ask("ACL LOG");
  EXPECT_EQ(listed.substr(0, 4), "*3\r\n");
  for (const std::string_view part :
       {"$5\r\ncount\r\n:2\r\n$6\r\nreason\r\n$3\r\nkey\r\n", "$6\r\nobject\r\n$3\r\nset\r\n",
        "$6\r\nreason\r\n$4\r\nauth\r\n", "user=bob "}) {
    EXPECT_NE(listed.find(part), std::string::npos) << part << listed;
  }
  EXPECT_EQ(log_.lines.size(), 1u);
  EXPECT_EQ(ask("ACL LOG RESET"), "+OK\r\n");
  EXPECT_EQ(ask("ACL LOG"), "*0\r\n");
}

TEST_F(AccessTest, UsersAreListedAsRedisListsThem) {
  EXPECT_EQ(ask("ACL LIST"), "*1\r\n$34\r\nuser default on nopass ~* &* +@all\r\n");
  set_user("bob on ~a db=jobs,0 +get");
  EXPECT_EQ(ask("ACL USERS"), "*2\r\n$3\r\nbob\r\n$7\r\ndefault\r\n");
  EXPECT_EQ(ask("ACL GETUSER nobody"), "$-1\r\n");
  EXPECT_EQ(ask("ACL GETUSER default"),
            "*12\r\n$5\r\nflags\r\n*2\r\n$2\r\non\r\n$6\r\nnopass\r\n$9\r\npasswords\r\n*0\r\n"
            "$8\r\ncommands\r\n$5\r\n+@all\r\n$4\r\nkeys\r\n$2\r\n~*\r\n$8\r\nchannels\r\n"
            "$2\r\n&*\r\n$9\r\nselectors\r\n*0\r\n");
  EXPECT_EQ(ask("ACL DRYRUN bob get a"), "+OK\r\n");
  EXPECT_EQ(ask("ACL DRYRUN bob get b"),
            "$50\r\nThis user has no permissions to access the 'b' key\r\n");
  EXPECT_EQ(ask("ACL WHOAMI"), "$7\r\ndefault\r\n");
  EXPECT_EQ(ask("ACL DELUSER default"), "-ERR The 'default' user cannot be removed\r\n");
  EXPECT_EQ(ask("ACL GENPASS 5").size(), 8u);
}

// Otherwise the only way to regain access would be to lose the data.
TEST_F(AccessTest, TheLastAdminCannotBeLockedOut) {
  const std::string nobody = "-ERR nobody would be left who may change users;";
  EXPECT_EQ(ask("ACL SETUSER default off").substr(0, nobody.size()), nobody);
  EXPECT_EQ(ask("ACL SETUSER default -@admin").substr(0, nobody.size()), nobody);
  set_user("admin on +@all");  // it has no password, so it cannot log in either
  EXPECT_EQ(ask("ACL SETUSER default off").substr(0, nobody.size()), nobody);
  set_user("admin >pw");
  TestClient& admin = connect_as("admin pw");
  EXPECT_EQ(ask(admin, "ACL SETUSER default off\r\n"), "+OK\r\n");
  EXPECT_EQ(ask(admin, "ACL DELUSER admin\r\n").substr(0, nobody.size()), nobody);
  EXPECT_EQ(ask(admin, "ACL SETUSER default on\r\nACL DELUSER admin\r\n"), "+OK\r\n:1\r\n");
}

TEST_F(AccessTest, OneOfTwoAdminsSurvivesAMutualLockout) {
  for (const auto& [change, rules] : {std::pair("SETUSER", " off"), std::pair("DELUSER", "")}) {
    set_user("ann on >pw ~* +@all");
    set_user("bob on >pw ~* +@all");
    set_user("default -acl");
    TestClient& ann = connect_as("ann pw");
    TestClient& bob = connect_as("bob pw");
    ann.type("ACL " + std::string(change) + " bob" + rules + "\r\n");
    bob.type("ACL " + std::string(change) + " ann" + rules + "\r\n");
    settle();
    const bool ann_is_refused = ann.replies().starts_with("-ERR nobody would be left");
    const bool bob_is_refused = bob.replies().starts_with("-ERR nobody would be left");
    EXPECT_NE(ann_is_refused, bob_is_refused) << change;
    TestClient& left = ann_is_refused ? bob : ann;
    ASSERT_EQ(ask(left, "ACL SETUSER default +@all\r\n"), "+OK\r\n") << change;
  }
}

// Clients cannot name the table of users, and clearing all tables does not clear it.
TEST_F(AccessTest, UsersAreInNoTableOfTheClients) {
  set_user("bob on >pw +@all ~*");
  EXPECT_EQ(ask("SET a 1"), "+OK\r\n");
  EXPECT_EQ(ask("RAM.TABLES").substr(0, 4), "*1\r\n");
  EXPECT_EQ(ask("FLUSHALL"), "+OK\r\n");
  EXPECT_EQ(ask("SELECT " + std::string(access::kUsersTable.size(), 'u')).substr(0, 4), "-ERR");
  EXPECT_EQ(ask(connect_as("bob pw"), "PING\r\n"), "+PONG\r\n");
}

}  // namespace
}  // namespace ram::resp
