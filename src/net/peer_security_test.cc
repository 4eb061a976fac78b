#include "net/peer_security.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/platform.h"
#include "base/random.h"
#include "net/frame.h"
#include "net/inbound.h"
#include "net/link.h"
#include "net/testing/test_support.h"

namespace ram::net {
namespace {
namespace peer_security_test {

using namespace std::chrono_literals;

constexpr NodeId kAlice{0xa};
constexpr NodeId kBob{0xb};

const std::string kSecret = "3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b";
const std::string kOther = "0123456789abcdef01234567";

// Alice dials Bob.
class PeerSecurityTest : public testing::Test {
 protected:
  ~PeerSecurityTest() override {
    for (const std::string& path : files_) std::filesystem::remove(path);
  }

  std::string file(const std::string& name, const std::string& text) {
    std::string path = testing::TempDir() + "peer_security_" + name;
    std::ofstream(path) << text;
    files_.push_back(path);
    return path;
  }
  // `secrets`: of its file; empty: it has none.
  std::unique_ptr<PeerSecurity> knowing(const std::string& name, const std::string& secrets,
                                        bool optional = false) {
    PeerSecurityOptions options;
    if (!secrets.empty()) options.files.secrets = file(name, secrets);
    options.secret_optional = optional;
    return std::move(*PeerSecurity::open(loop, log, options));
  }

  void listen(std::unique_ptr<PeerSecurity> security) {
    link.reset();
    inbound.reset();
    bobs = std::move(security);
    InboundEvents events;
    events.on_frame = [this](const PeerInfo&, const SharedBytes& body) { heard += body.view(); };
    inbound = std::make_unique<Inbound>(
        loop, log, InboundOptions{.self = kBob, .security = bobs.get()}, std::move(events));
    ASSERT_TRUE(inbound->listen(*Address::parse("127.0.0.1:0"), "--cluster-listen").ok());
  }
  void dial(std::unique_ptr<PeerSecurity> security) {
    link.reset();
    alices = std::move(security);
    LinkOptions options{.to = {"127.0.0.1", inbound->port()},
                        .self = {.source = kAlice, .address = "127.0.0.1:1", .name = "alice"},
                        .retry_min = 1ms,
                        .retry_max = 20ms,
                        .refused_retry = 30ms};
    options.security = alices.get();
    link = std::make_unique<Link>(loop, random, log, options, LinkEvents{});
  }
  bool comes_up() {
    return run_until(loop, [this] { return link->up() && inbound->links() == 1; });
  }
  // Returns why the link does not come up.
  std::string trouble() {
    EXPECT_TRUE(run_until(loop, [this] { return link->up() || !link->trouble().empty(); }));
    EXPECT_FALSE(link->up());
    return link->trouble();
  }

  Loop loop;
  Random random{1};
  TestLog log;
  std::string heard;
  std::unique_ptr<PeerSecurity> alices, bobs;
  std::unique_ptr<Inbound> inbound;
  std::unique_ptr<Link> link;

 private:
  std::vector<std::string> files_;
};

TEST_F(PeerSecurityTest, AShortcutAlsoReachesAPeerThatHasNoSecretYet) {
  listen(knowing("bob", ""));
  alices = knowing("alice", kSecret, /*optional=*/true);
  LinkOptions options{.to = {"no-such-host.invalid", 1},
                      .self = {.source = kAlice, .address = "127.0.0.1:1", .name = "alice"}};
  options.security = alices.get();
  options.shortcut = {Endpoint::literal({"127.0.0.1", inbound->port()}).front(), kBob};
  link = std::make_unique<Link>(loop, random, log, options, LinkEvents{});
  EXPECT_TRUE(comes_up());
}

TEST_F(PeerSecurityTest, ANodeWithTheSecretIsAPeer) {
  listen(knowing("bob", kOther + "\n" + kSecret));
  dial(knowing("alice", kSecret));
  ASSERT_TRUE(comes_up()) << log.all();
  const std::string body(3'000'000, 'x');
  const SharedBytes piece{std::string(body)};
  EXPECT_TRUE(link->send({&piece, 1}));
  ASSERT_TRUE(run_until(loop, [&] { return heard.size() == body.size(); }));
  EXPECT_TRUE(heard == body);
  EXPECT_EQ(log.count("without TLS"), 0) << log.all();
}

TEST_F(PeerSecurityTest, NobodyElseIs) {
  listen(knowing("bob", kSecret));
  dial(knowing("alice", kOther));
  EXPECT_EQ(trouble(), "it rejected this node's cluster secret (--cluster-secret-file)");
  dial(nullptr);
  EXPECT_NE(trouble().find("refused by it: this node requires peers to authenticate"),
            std::string::npos);
  EXPECT_EQ(inbound->links(), 0);
  EXPECT_EQ(heard, "");

  // Nor does a node with a secret talk to nodes without one.
  listen(nullptr);
  dial(knowing("alice2", kSecret));
  EXPECT_EQ(trouble(), "it does not speak TLS on that port");
  EXPECT_EQ(log.count("it speaks TLS, and this node has no cluster secret or certificate"), 1)
      << log.all();
}

// Covers every kind of message, both existing and future ones.
TEST_F(PeerSecurityTest, UnauthenticatedInputIsIgnored) {
  constexpr size_t kHeadBytes = 33;  // of a message, before its kind: docs/formats/peer.md
  listen(knowing("bob", kSecret));
  for (const bool says_hello : {false, true}) {
    std::string bytes(preamble());
    if (says_hello) {
      const Hello hello{kAlice, Lane::kControl, "127.0.0.1:1", "alice"};
      bytes += frame_bytes(FrameKind::kHello, encode(hello));
    }
    for (int kind = 0; kind < 256; ++kind) {
      const std::string body = std::string(kHeadBytes, '\0') + static_cast<char>(kind);
      bytes += frame_bytes(FrameKind::kMessage, body);
    }
    RawPeer stranger(Endpoint::literal({"127.0.0.1", inbound->port()}).front());
    ASSERT_EQ(stranger.send(bytes), bytes.size());
    ASSERT_TRUE(run_until(loop, [&] { return !stranger.receive(); }));
    EXPECT_EQ(heard, "");
    EXPECT_EQ(inbound->links(), 0);
  }
}

// The owner of a closed socket is unknown, so it stands for another user here.
TEST_F(PeerSecurityTest, OnlyARefusalOfTheSameUserIsHeeded) {
  const int table = platform::open_socket_table();
  if (table < 0) GTEST_SKIP() << "this system cannot tell who owns a socket";
  ::close(table);
  alices = knowing("alice", "");
  size_t heeded = 0;
  const auto dial_at = [&](uint16_t port) {
    LinkOptions options{.to = {"127.0.0.1", port},
                        .self = {.source = kAlice, .address = "127.0.0.1:1", .name = "alice"}};
    options.security = alices.get();
    LinkEvents events;
    events.on_refusal = [&heeded](std::string_view) { ++heeded; };
    link = std::make_unique<Link>(loop, random, log, options, std::move(events));
  };

  RawListener listener;
  dial_at(listener.address().port);
  std::unique_ptr<RawPeer> stranger;
  ASSERT_TRUE(run_until(loop, [&] {
    loop.wake();
    if (stranger == nullptr) stranger = listener.accept();
    return stranger != nullptr && stranger->receive() && stranger->got.ends_with("alice");
  }));
  stranger->send(std::string(preamble()) +
                 frame_bytes(FrameKind::kAnswer, encode(HelloAnswer{.reason = "no"})));
  stranger->close();
  EXPECT_EQ(trouble(), "refused by it: no");
  EXPECT_EQ(heeded, 0U);

  listen(knowing("bob", kSecret));
  dial_at(inbound->port());
  EXPECT_TRUE(trouble().starts_with("refused by it: "));
  EXPECT_EQ(heeded, 1U);
}

TEST_F(PeerSecurityTest, WhileTheSecretIsIntroducedAllTalk) {
  const std::string optional = kSecret;
  listen(nullptr);
  dial(knowing("1", optional, true));
  ASSERT_TRUE(comes_up()) << log.all();
  EXPECT_EQ(log.count("up, without TLS: it does not speak TLS on that port"), 1) << log.all();
  listen(knowing("2", optional, true));
  dial(nullptr);
  ASSERT_TRUE(comes_up()) << log.all();
  for (const bool dialler_demands : {false, true}) {
    for (const bool listener_demands : {false, true}) {
      listen(knowing("3", optional, !listener_demands));
      dial(knowing("4", optional, !dialler_demands));
      ASSERT_TRUE(comes_up()) << log.all();
      EXPECT_EQ(log.count("without TLS"), 1) << log.all();
    }
  }
}

// The peer may only be stalled, and require TLS. It would refuse an attempt without, and the link
// would then stay down for refused_retry.
TEST_F(PeerSecurityTest, ASilentPeerIsDialledWithTlsAgain) {
  constexpr char kTlsHandshake = 0x16;
  RawListener silent;
  alices = knowing("alice", kSecret, /*optional=*/true);
  const LinkOptions options{.to = silent.address(),
                            .self = {.source = kAlice, .address = "127.0.0.1:1", .name = "alice"},
                            .connect_timeout = 50ms,
                            .retry_min = 1ms,
                            .security = alices.get()};
  link = std::make_unique<Link>(loop, random, log, options, LinkEvents{});
  std::vector<std::unique_ptr<RawPeer>> attempts;
  std::string first_bytes;
  ASSERT_TRUE(run_until(loop, [&] {
    if (auto peer = silent.accept()) attempts.push_back(std::move(peer));
    first_bytes.clear();
    for (const auto& attempt : attempts) {
      attempt->receive();
      first_bytes += attempt->got.substr(0, 1);
    }
    return first_bytes.size() >= 3;
  }));
  EXPECT_EQ(first_bytes, std::string(first_bytes.size(), kTlsHandshake));
}

// The secret is shared, so any node could claim another's name. The handshake includes the name.
TEST_F(PeerSecurityTest, TheSecretIsShownInOnesOwnName) {
  listen(knowing("bob", kSecret));
  alices = knowing("alice", kSecret);
  End end;
  Result<std::unique_ptr<Stream>> dialled =
      Stream::dial(loop, Endpoint::literal({"127.0.0.1", inbound->port()}).front());
  ASSERT_TRUE(dialled.ok());
  end.stream = std::move(*dialled);
  end.stream->start(end.events(), {}, alices->dial(kAlice));
  end.stream->write(preamble());
  end.stream->write(frame_bytes(FrameKind::kHello,
                                encode(Hello{kBob, Lane::kControl, "127.0.0.1:1", "not alice"})));
  ASSERT_TRUE(run_until(loop, [&] { return !end.closed.empty(); }));
  EXPECT_EQ(log.count("it authenticated with the id of another node"), 1) << log.all();
  EXPECT_EQ(inbound->links(), 0);
}

TEST_F(PeerSecurityTest, SaysWhatIsMissing) {
  const auto trouble_of = [this](const PeerSecurityOptions& options) {
    return PeerSecurity::open(loop, log, options).status().message();
  };
  EXPECT_TRUE(trouble_of({.tls_required = true}).starts_with("cluster-tls: peers have no way"));
  EXPECT_TRUE(trouble_of({.files = {.certificate = "c", .key = "k"}, .tls_required = true})
                  .starts_with("cluster-tls: peers have no way"));
  EXPECT_EQ(trouble_of({.secret_optional = true}),
            "cluster-secret-optional: there is no cluster-secret-file");
  EXPECT_EQ(trouble_of({.files = {.secrets = "/none"}}),
            "cluster-secret-file: /none cannot be read: No such file or directory");
}

}  // namespace peer_security_test
}  // namespace
}  // namespace ram::net
