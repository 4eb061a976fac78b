#include "runtime/peer_links.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "net/testing/test_support.h"

namespace ram::node {
namespace {

using namespace std::chrono_literals;

constexpr NodeId kAlice{0xa};
constexpr NodeId kBob{0xb};
constexpr NodeId kBobAgain{0xb1};  // who starts again is another incarnation
constexpr NodeId kCarol{0xc};

// Links of one node, and what they brought.
struct End {
  End(net::Loop& loop, NodeId id, const std::string& listen, Duration unused_max = 1min)
      : links(
            loop, log, 1, 10s,
            {.on_frame = [this](const Peer& from, const SharedBytes&) { heard.push_back(from.id); },
             .on_link_up = [this](const std::string& address, Lane) { ups.push_back(address); }},
            unused_max) {
    const Status status = links.listen(*net::Address::parse(listen));
    EXPECT_TRUE(status.ok()) << status.message();
    become(id);
  }
  void become(NodeId id) { links.become(id, "127.0.0.1:" + std::to_string(links.port()), "node"); }
  std::string at(const std::string& host) const {
    return host + ":" + std::to_string(links.port());
  }

  net::TestLog log;
  std::vector<NodeId> heard;
  std::vector<std::string> ups;
  PeerLinks links;
};

void send(End& from, const std::string& address) {
  from.links.send(address, Lane::kControl, {SharedBytes(std::string("frame"))});
}

TEST(PeerLinks, TwoAddressesOfOnePeerShareALinkInsteadOfFightingForIt) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), bob(loop, kBob, "0.0.0.0:0");
  const std::vector<std::string> addresses = {bob.at("127.0.0.1"), bob.at("127.0.0.2"),
                                              bob.at("127.0.0.3")};
  const auto send_to_all = [&] {
    for (const std::string& address : addresses) send(alice, address);
  };
  ASSERT_TRUE(net::run_until(loop, [&] {
    send_to_all();
    return std::all_of(addresses.begin(), addresses.end(), [&](const std::string& address) {
      return std::count(alice.ups.begin(), alice.ups.end(), address) > 0;
    });
  }));
  // From now on no stream takes another's place: nothing is lost, and nobody dials.
  const size_t replaced = bob.log.count("replaced by a new connection");
  const size_t ups = alice.ups.size(), heard = bob.heard.size();
  EXPECT_LE(replaced, 2 * addresses.size());
  size_t rounds = 0;
  const Instant end = loop.now() + 2s;  // links that fight are dialled anew every second, at least
  ASSERT_TRUE(net::run_until(loop, [&] {
    send_to_all();
    ++rounds;
    return loop.now() >= end;
  }));
  ASSERT_TRUE(
      net::run_until(loop, [&] { return bob.heard.size() - heard >= rounds * addresses.size(); }));
  EXPECT_EQ(bob.log.count("replaced by a new connection"), replaced);
  EXPECT_EQ(alice.ups.size(), ups);
}

TEST(PeerLinks, FrequentAnswersUseTheLogConnectionAndStillProbeTheControlLink) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), bob(loop, kBob, "127.0.0.1:0");
  const Pieces frame = {SharedBytes(std::string("frame"))};
  size_t exchanges = 0;
  // True if the answer came on the control link.
  const auto exchange = [&] {
    ++exchanges;
    const std::optional<uint64_t> before = alice.links.bytes_received(kBob, Lane::kControl);
    alice.links.send(bob.at("127.0.0.1"), Lane::kLog, frame);
    EXPECT_TRUE(net::run_until(loop, [&] { return bob.heard.size() == exchanges; }));
    bob.links.answer(alice.at("127.0.0.1"), frame, 5ms);
    EXPECT_TRUE(net::run_until(loop, [&] { return alice.heard.size() == exchanges; }));
    return alice.links.bytes_received(kBob, Lane::kControl) != before;
  };
  EXPECT_TRUE(exchange());
  const Instant deadline = loop.now() + 30s;
  for (const bool on_control : {false, true, false}) {
    while (exchange() != on_control) ASSERT_LT(loop.now(), deadline);
  }
  EXPECT_EQ(alice.heard, std::vector(exchanges, kBob));
}

TEST(PeerLinks, TheControlLinkOfEachPeerIsProbedOnceInTheInterval) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), bob(loop, kBob, "127.0.0.1:0");
  End carol(loop, kCarol, "127.0.0.1:0");
  const Pieces frame = {SharedBytes(std::string("frame"))};
  // True if Bob's answer came on the control link.
  const auto exchange = [&](End& asker) {
    const std::optional<uint64_t> before = asker.links.bytes_received(kBob, Lane::kControl);
    bob.heard.clear();
    asker.heard.clear();
    asker.links.send(bob.at("127.0.0.1"), Lane::kLog, frame);
    EXPECT_TRUE(net::run_until(loop, [&] { return !bob.heard.empty(); }));
    bob.links.answer(asker.at("127.0.0.1"), frame, 1h);
    EXPECT_TRUE(net::run_until(loop, [&] { return !asker.heard.empty(); }));
    return asker.links.bytes_received(kBob, Lane::kControl) != before;
  };
  EXPECT_TRUE(exchange(alice));
  EXPECT_TRUE(exchange(carol));
  EXPECT_FALSE(exchange(alice));
  EXPECT_FALSE(exchange(carol));
}

TEST(PeerLinks, AQuestionTakesTheLogLinkOnlyWhileItIsUpAndClear) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), bob(loop, kBob, "127.0.0.1:0");
  const std::string address = bob.at("127.0.0.1");
  size_t sent = 0;
  const auto asks_on_control = [&] {
    const std::optional<uint64_t> before = bob.links.bytes_received(kAlice, Lane::kControl);
    alice.links.ask(address, {SharedBytes(std::string("question"))});
    ++sent;
    EXPECT_TRUE(net::run_until(loop, [&] { return bob.heard.size() == sent; }));
    return bob.links.bytes_received(kAlice, Lane::kControl) != before;
  };
  EXPECT_TRUE(asks_on_control());
  ASSERT_TRUE(net::run_until(loop, [&] { return alice.ups.size() == 2; }));
  for (int i = 0; i < 500; ++i) ASSERT_FALSE(asks_on_control());
  alice.links.send(address, Lane::kLog, {SharedBytes(std::string(size_t{64} << 10U, 'x'))});
  ++sent;
  EXPECT_TRUE(asks_on_control());
  EXPECT_TRUE(net::run_until(loop, [&] { return !asks_on_control(); }));
}

// Bob's second address becomes Carol's.
TEST(PeerLinks, AnAddressThatBecomesAnothersIsDialledAnew) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0");
  auto bob = std::make_unique<End>(loop, kBob, "0.0.0.0:0");
  const std::string first = bob->at("127.0.0.1"), second = bob->at("127.0.0.2");
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, first);
    send(alice, second);
    return bob->log.count("replaced by a new connection") > 0 && bob->heard.size() > 100;
  }));
  bob.reset();
  End bob_again(loop, kBobAgain, first), carol(loop, kCarol, second);
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, first);
    send(alice, second);
    return bob_again.heard.size() > 100 && carol.heard.size() > 100;
  }));
}

// The same, while Bob lives on at his first.
TEST(PeerLinks, AnAddressThatBecomesAnothersIsDialledAnewWhileItsFormerOwnerLives) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), bob(loop, kBob, "127.0.0.1:0");
  auto bob_elsewhere = std::make_unique<End>(loop, kBob, "127.0.0.2:0");
  const std::string first = bob.at("127.0.0.1"), second = bob_elsewhere->at("127.0.0.2");
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, second);
    return !bob_elsewhere->heard.empty();
  }));
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, first);
    return !bob.heard.empty();
  }));
  bob_elsewhere.reset();  // his second address is not dialled: his first has the link
  End carol(loop, kCarol, second);
  carol.links.become(kCarol, second, "carol");
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(carol, alice.at("127.0.0.1"));
    return !alice.heard.empty();
  }));
  const size_t heard = bob.heard.size();
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, first);
    send(alice, second);
    return carol.heard.size() > 100 && bob.heard.size() > heard + 100;
  }));
}

// As where a name stands for another node than it did: the stream to the former one would stay up.
TEST(PeerLinks, AnAddressThatAnotherClaimsIsDialledAnewThoughItsLinkIsUp) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), bob(loop, kBob, "127.0.0.1:0");
  const std::string address = bob.at("127.0.0.1");
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, address);
    return !alice.ups.empty();
  }));
  End carol(loop, kCarol, "127.0.0.1:0");
  carol.links.become(kCarol, address, "carol");
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(carol, alice.at("127.0.0.1"));
    return alice.ups.size() > 1;
  }));
}

// As to a member that was removed, when no other is dialled any more.
TEST(PeerLinks, WhoIsGoneIsDialledNoMoreUnlessSomethingIsToBeSent) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0", /*unused_max=*/1s);
  auto bob = std::make_unique<End>(loop, kBob, "127.0.0.1:0");
  End carol(loop, kCarol, "127.0.0.1:0"), dave(loop, NodeId(9), "127.0.0.1:0");
  const std::string to_bob = bob->at("127.0.0.1"), to_carol = carol.at("127.0.0.1");
  const std::string to_dave = dave.at("127.0.0.1");
  const auto ups = [&](const std::string& to) {
    return std::count(alice.ups.begin(), alice.ups.end(), to);
  };
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, to_bob);
    send(alice, to_dave);
    return ups(to_bob) == 1 && ups(to_dave) == 1;
  }));
  bob.reset();
  const Instant end = loop.now() + 2100ms;
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(alice, to_carol);
    return loop.now() >= end;
  }));
  End back(loop, kBob, to_bob);
  const Instant later = loop.now() + 1500ms;
  ASSERT_TRUE(net::run_until(loop, [&] { return loop.now() >= later; }));
  EXPECT_EQ(ups(to_bob), 1) << "though he is back";
  EXPECT_EQ(ups(to_carol), 1);
  EXPECT_EQ(ups(to_dave), 1) << "one that is up stays";
  ASSERT_TRUE(net::run_until(
      loop,
      [&] {
        send(alice, to_bob);
        return ups(to_bob) == 2;
      },
      5s));
}

// Another of Alice's name takes her place at Bob on the control lane, as if that link were cut.
TEST(PeerLinks, WithTheControlLinkTheOthersAreDialledAnew) {
  net::Loop loop;
  End alice(loop, kAlice, "127.0.0.1:0"), twin(loop, kAlice, "127.0.0.1:0");
  End bob(loop, kBob, "127.0.0.1:0");
  const std::string to = bob.at("127.0.0.1");
  ASSERT_TRUE(net::run_until(loop, [&] {
    for (const Lane lane : {Lane::kControl, Lane::kLog, Lane::kBulk}) {
      alice.links.send(to, lane, {SharedBytes(std::string("frame"))});
    }
    return alice.ups.size() == 2 && alice.log.count("(bulk): up") == 1;
  }));
  ASSERT_TRUE(net::run_until(loop, [&] {
    send(twin, to);
    return alice.log.count("(log): down") > 0 && alice.log.count("(bulk): down") > 0;
  }));
}

// Nobody runs Bob's loop, so his kernel accepts the connection and he does not answer.
TEST(PeerLinks, AHandshakeMayTakeAsLongAsTheClustersSettingAllows) {
  net::Loop loop, stalled;
  End bob(stalled, kBob, "127.0.0.1:0");
  net::TestLog log;
  PeerLinks alice(loop, log, 1, 500ms,
                  {.on_frame = {}, .on_link_up = [](const std::string&, Lane) {}});
  ASSERT_TRUE(alice.listen(*net::Address::parse("127.0.0.1:0")).ok());
  alice.become(kAlice, "127.0.0.1:1", "alice");
  const std::string to = bob.at("127.0.0.1");
  alice.connect(to, Lane::kControl);
  ASSERT_TRUE(net::run_until(loop, [&] { return log.count("it does not answer") == 1; }));
  EXPECT_TRUE(alice.may_lead_here(to));
  EXPECT_EQ(alice.rejection(to), "");

  alice.adopt_failover_after(1min);
  alice.forget(to);
  alice.connect(to, Lane::kControl);
  EXPECT_FALSE(net::run_until(
      loop, [&] { return log.count("it does not answer") > 1; }, 1500ms));
  ASSERT_TRUE(net::run_until(loop, [&] {
    net::run_passes(stalled, 1);
    loop.wake();
    return log.count(": up") == 1;
  }));
  EXPECT_FALSE(alice.may_lead_here(to));
}

// Nodes that advertise names, and a DNS that leads each name to any of them. A name has its node's
// port, so a node's connection shows where it listens, as a pod's does.
class NamedNodes {
 public:
  explicit NamedNodes(size_t count) : nodes_(count) {
    for (size_t i = 0; i < count; ++i) start(i);
  }

  // Starts a new process for node `i`.
  void start(size_t i) {
    const std::string listen = "127.0.0.1:" + std::to_string(nodes_[i] ? port(i) : 0);
    nodes_[i].reset();
    nodes_[i] = std::make_unique<Process>(*this, NodeId(++last_id_));
    const Status status = links(i).listen(*net::Address::parse(listen));
    ASSERT_TRUE(status.ok()) << status.message();
    links(i).set_lookup([dns = dns_](const net::Address& name) {
      const std::lock_guard lock(dns->mutex);
      return Result<std::vector<net::Endpoint>>(dns->answers.at(name.host));
    });
    links(i).become(id(i), address(i), host(i));
  }
  // The name of node `i` leads to node `owners[i]`.
  void publish(const std::vector<size_t>& owners) {
    const std::lock_guard lock(dns_->mutex);
    for (size_t i = 0; i < owners.size(); ++i) {
      dns_->answers[host(i)] = net::Endpoint::literal({"127.0.0.1", port(owners[i])});
    }
  }
  void send(size_t from, size_t to, Lane lane) {
    links(from).send(address(to), lane, {SharedBytes(label(from, to, lane))});
  }
  // Sends on all lanes, and calls `beat`, until the frames have arrived where they should for
  // `rounds` rounds in a row.
  bool settles(const std::function<void()>& beat, int rounds = 3) {
    const Instant deadline = loop.now() + 8s;  // before a link's own retry, after 10 s
    for (int good = 0; good < rounds;) {
      if (loop.now() >= deadline) return false;
      beat();
      ++round_;
      for_pairs([&](size_t from, size_t to) {
        for (const Lane lane : kLanes) send(from, to, lane);
      });
      const auto has_all_arrived = [&] { return missing().empty(); };
      good = net::run_until(loop, has_all_arrived, 50ms) ? good + 1 : 0;
    }
    return true;
  }
  // The frames of the last round that have not reached their nodes.
  std::string missing() {
    std::string all;
    for_pairs([&](size_t from, size_t to) {
      for (const Lane lane : kLanes) {
        const std::string one = label(from, to, lane);
        if (reached_[one] != id(to)) all += one + "\n";
      }
    });
    return all;
  }
  void for_pairs(const std::function<void(size_t from, size_t to)>& step) {
    for (size_t from = 0; from < nodes_.size(); ++from) {
      for (size_t to = 0; to < nodes_.size(); ++to) {
        if (from != to) step(from, to);
      }
    }
  }

  PeerLinks& links(size_t i) { return nodes_[i]->links; }
  NodeId id(size_t i) const { return nodes_[i]->id; }
  std::string address(size_t i) { return host(i) + ":" + std::to_string(port(i)); }

  net::Loop loop;
  net::TestLog log;

 private:
  struct Process {
    Process(NamedNodes& all, NodeId its_id)
        : id(its_id),
          links(all.loop, all.log, its_id.value, 10s,
                {.on_frame =
                     [&all, its_id](const Peer&, const SharedBytes& frame) {
                       all.reached_[std::string(frame.view())] = its_id;
                     },
                 .on_link_up = [](const std::string&, Lane) {}}) {}
    NodeId id;
    PeerLinks links;
  };
  struct Dns {
    std::mutex mutex;
    std::map<std::string, std::vector<net::Endpoint>> answers;
  };

  static std::string host(size_t i) { return "n" + std::to_string(i) + ".test"; }
  uint16_t port(size_t i) { return links(i).port(); }
  std::string label(size_t from, size_t to, Lane lane) const {
    return std::to_string(round_) + ": " + host(from) + " to " + host(to) + ", " +
           std::string(net::lane_name(lane));
  }

  // shared_ptr: a lookup can outlive the test.
  const std::shared_ptr<Dns> dns_ = std::make_shared<Dns>();
  std::vector<std::unique_ptr<Process>> nodes_;
  std::map<std::string, NodeId> reached_;  // by label
  uint64_t last_id_ = 0;
  int round_ = 0;
};

TEST(PeerLinks, AMemberThatHasNotConnectedIsReachedWhenDnsCatchesUp) {
  NamedNodes all(3);
  all.publish({0, 2, 2});
  const auto reaches = [&](size_t node) {
    return net::run_until(
        all.loop,
        [&] {
          all.send(0, 1, Lane::kLog);
          all.send(0, 1, Lane::kControl);
          all.links(0).locate(all.address(1), all.id(1));
          return all.links(0).is_running(all.address(1)) &&
                 all.links(node).bytes_received(all.id(0), Lane::kLog) > 0U;
        },
        8s);
  };
  ASSERT_TRUE(reaches(2));
  all.publish({0, 1, 2});
  EXPECT_TRUE(reaches(1));
}

TEST(PeerLinks, AMemberThatResumesIsReachedBeforeItsNewIdIsKnown) {
  NamedNodes all(2);
  all.publish({0, 1});
  const NodeId before = all.id(1);
  const auto beat = [&] { all.links(0).locate(all.address(1), before); };
  ASSERT_TRUE(all.settles(beat)) << all.missing();
  all.publish({0, 0});
  all.start(1);
  const auto hear_question = [&] {
    all.links(0).locate(all.address(1), NodeId());
    beat();
  };
  EXPECT_TRUE(all.settles(hear_question)) << all.missing();
}

}  // namespace
}  // namespace ram::node
