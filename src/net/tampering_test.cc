// A peer behind a proxy that delays, cuts, corrupts and repeats traffic. The peer must receive what
// was sent, once and in order, and replaying a recording must not authenticate anyone.

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "net/inbound.h"
#include "net/link.h"
#include "net/peer_security.h"
#include "net/testing/test_support.h"

namespace ram::net {
namespace {
namespace tampering_test {

using namespace std::chrono_literals;

// Damage can leave both ends of a handshake waiting. The proxy cuts such a connection after this
// many idle turns, so the test needs no timeout that a slow machine's handshake could exceed.
constexpr size_t kIdleTurnsMax = 1000;

constexpr NodeId kAlice{0xa};
constexpr NodeId kBob{0xb};

// Forwards each connection to `to`, and may tamper with it.
class Proxy {
 public:
  Proxy(const Endpoint& to, Random& random) : to_(to), random_(random) {}

  Address address() const { return listener_.address(); }
  void behave() { honest_ = true; }
  size_t faults() const { return faults_; }
  // Everything received so far, one string for each connection.
  const std::vector<std::string>& recorded() const { return recorded_; }

  void turn() {
    // The analyzer loses sight of who owns it.
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks)
    while (std::unique_ptr<RawPeer> dialler = listener_.accept()) {
      recorded_.emplace_back();
      Pair& pair = pairs_.emplace_back();
      pair.dialler = std::move(dialler);
      pair.listener = std::make_unique<RawPeer>(to_);
      pair.number = recorded_.size() - 1;
    }
    std::erase_if(pairs_, [this](Pair& pair) {
      if (!honest_ && pair.damaged && ++pair.idle_turns > kIdleTurnsMax) return true;
      const bool whole = carry(pair, *pair.dialler, *pair.listener, &recorded_[pair.number]) &&
                         carry(pair, *pair.listener, *pair.dialler, nullptr);
      return !whole;
    });
  }

 private:
  struct Pair {
    std::unique_ptr<RawPeer> dialler, listener;
    size_t number = 0;
    bool damaged = false;
    size_t idle_turns = 0;
  };

  // False: the connection is over.
  bool carry(Pair& pair, RawPeer& from, RawPeer& to, std::string* record) {
    const size_t held_back = from.got.size();
    const bool open = from.receive();
    if (record != nullptr) record->append(from.got, held_back);
    if (from.got.empty()) return open;
    pair.idle_turns = 0;
    if (!honest_ && random_.one_in(3)) return open;  // later
    if (!honest_ && random_.one_in(20)) {
      ++faults_;
      pair.damaged = true;
      if (!tamper(from.got)) return false;
    }
    from.got.erase(0, to.send(from.got));
    return open || !from.got.empty();
  }

  // Returns false to cut the connection.
  bool tamper(std::string& bytes) {
    const size_t at = random_.below(bytes.size());
    switch (random_.below(5)) {
      case 0:
        return false;
      case 1:
        bytes[at] = static_cast<char>(bytes[at] ^ (1 << random_.below(8)));
        return true;
      case 2:
        bytes += bytes.substr(at);
        return true;
      case 3:
        bytes.erase(at, 1 + random_.below(100));
        return true;
      default: {
        const std::string& old = recorded_[random_.below(recorded_.size())];
        bytes.insert(at, old.substr(random_.below(old.size() + 1)));
        return true;
      }
    }
  }

  const Endpoint to_;
  Random& random_;
  RawListener listener_;
  std::list<Pair> pairs_;
  std::vector<std::string> recorded_;
  bool honest_ = false;
  size_t faults_ = 0;
};

class Tampering : public testing::TestWithParam<uint64_t> {
 protected:
  void SetUp() override { std::ofstream(path_) << "3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b"; }
  ~Tampering() override { std::filesystem::remove(path_); }

  std::unique_ptr<PeerSecurity> security() {
    return std::move(*PeerSecurity::open(loop, log, {.files = {.secrets = path_}}));
  }

  const std::string path_ = testing::TempDir() + "tampering_test_" + std::to_string(GetParam());
  Loop loop;
  TestLog log;
};

TEST_P(Tampering, LetsNobodyInAndCrashesNobody) {
  Random random(GetParam());
  const std::unique_ptr<PeerSecurity> alices = security();
  const std::unique_ptr<PeerSecurity> bobs = security();
  std::vector<uint64_t> heard;
  InboundEvents events;
  events.on_frame = [&heard](const PeerInfo& from, const SharedBytes& body) {
    EXPECT_EQ(from.source, kAlice);
    heard.push_back(std::stoull(std::string(body.view())));
  };
  Inbound inbound(loop, log, {.self = kBob, .security = bobs.get()}, std::move(events));
  ASSERT_TRUE(inbound.listen(*Address::parse("127.0.0.1:0"), "--cluster-listen").ok());
  const Endpoint bob = Endpoint::literal({"127.0.0.1", inbound.port()}).front();
  Proxy proxy(bob, random);

  LinkOptions options{.to = proxy.address(),
                      .self = {.source = kAlice, .address = "127.0.0.1:1", .name = "alice"},
                      .retry_min = 1ms,
                      .retry_max = 5ms,
                      .refused_retry = 5ms};
  options.security = alices.get();
  Link link(loop, random, log, options, {});
  uint64_t said = 0;
  const auto go_on = [&] {
    loop.wake();
    proxy.turn();
    if (!link.up()) return;
    const SharedBytes body(std::to_string(++said) + std::string(random.below(2000), ' '));
    (void)link.send({&body, 1});
  };
  ASSERT_TRUE(run_until(loop, [&] {
    go_on();
    return proxy.faults() >= 30 && heard.size() >= 100;
  })) << log.all();
  proxy.behave();
  const size_t before = heard.size();
  ASSERT_TRUE(run_until(loop, [&] {
    go_on();
    return heard.size() >= before + 100;
  })) << log.all();
  ASSERT_TRUE(run_until(loop, [&] {  // nothing is in flight any more
    loop.wake();
    proxy.turn();
    return heard.back() == said;
  }));
  for (size_t i = 1; i < heard.size(); ++i) ASSERT_LT(heard[i - 1], heard[i]);

  // An attacker replays the whole recording.
  const size_t links = inbound.links();
  const size_t told = heard.size();
  std::list<RawPeer> strangers;
  for (const std::string& record : proxy.recorded()) {
    RawPeer& stranger = strangers.emplace_back(bob);
    size_t sent = 0;
    ASSERT_TRUE(run_until(loop, [&] {
      loop.wake();
      sent += stranger.send(std::string_view(record).substr(sent));
      return !stranger.receive() || sent == record.size();
    }));
  }
  // Those that stopped within the handshake share one wait for the hello timeout.
  ASSERT_TRUE(run_until(loop, [&] {
    loop.wake();
    strangers.remove_if([](RawPeer& stranger) { return !stranger.receive(); });
    return strangers.empty();
  }));
  EXPECT_EQ(inbound.links(), links);
  EXPECT_EQ(heard.size(), told);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Tampering, testing::Range<uint64_t>(1, 4));

}  // namespace tampering_test
}  // namespace
}  // namespace ram::net
