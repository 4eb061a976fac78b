#include "tls/session.h"

#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "tls/testing/test_certificates.h"

namespace ram::tls {
namespace {
namespace session_test {

const std::string kSecret = "3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b";
const std::string kOther = "0123456789abcdef01234567";

// Two sessions and what goes between them.
struct Pair {
  Pair(const Context& here, const Context& there, const std::string& name)
      : dialler(here.dial(name)), listener(there.accept()) {
    exchange();
  }

  // Runs until neither side has output.
  void exchange() {
    while (carry(*dialler, *listener, heard) || carry(*listener, *dialler, answered)) {
    }
  }
  static bool carry(Session& from, Session& to, std::string& got) {
    const std::string wire = from.take_output();
    to.receive(wire);
    std::array<char, 1000> room;
    while (const size_t size = to.read(room)) got.append(room.data(), size);
    return !wire.empty();
  }
  bool up() const { return dialler->established() && listener->established() && works(); }
  bool works() const { return dialler->failure().empty() && listener->failure().empty(); }
  std::string why() const { return dialler->failure() + "; " + listener->failure(); }

  std::unique_ptr<Session> dialler, listener;
  std::string heard, answered;
};

Credentials knowing(std::vector<std::string> secrets) {
  return {
      .from = {}, .certificate = {}, .key = {}, .authorities = {}, .secrets = std::move(secrets)};
}

Credentials having(const Issued& issued, const std::string& authorities) {
  return {.from = {},
          .certificate = issued.certificate,
          .key = issued.key,
          .authorities = authorities,
          .secrets = {}};
}

Context peers(const Credentials& credentials) {
  return *Context::for_peers(credentials);
}

// ---- secrets ----

TEST(Session, PeersThatKnowOneSecretTalk) {
  Pair pair(peers(knowing({kSecret, kOther})), peers(knowing({kOther, kSecret})), "n1");
  ASSERT_TRUE(pair.up()) << pair.why();
  EXPECT_EQ(pair.listener->proof().secret_name, "n1");
  EXPECT_EQ(pair.listener->proof().certificate_name, "");
  const std::string long_text(100'000, 'x');
  pair.dialler->write("hello ");
  pair.dialler->write(long_text);
  pair.exchange();
  EXPECT_EQ(pair.heard, "hello " + long_text);
  pair.listener->write("welcome");
  pair.exchange();
  EXPECT_EQ(pair.answered, "welcome");
  pair.dialler->finish();
  pair.exchange();
  EXPECT_TRUE(pair.listener->ended());
  EXPECT_TRUE(pair.works()) << pair.why();
}

TEST(Session, APeerWithNoSharedSecretIsRejected) {
  Pair pair(peers(knowing({kSecret})), peers(knowing({kOther})), "n1");
  EXPECT_FALSE(pair.listener->established());
  EXPECT_EQ(pair.dialler->failure(),
            "it rejected this node's cluster secret (--cluster-secret-file)");
  EXPECT_EQ(pair.listener->failure(),
            "it presented no known cluster secret (--cluster-secret-file)");
}

// A node presents its first secret, whatever others it knows.
TEST(Session, TheFirstSecretIsShown) {
  Pair pair(peers(knowing({kSecret, kOther})), peers(knowing({kOther})), "n1");
  EXPECT_FALSE(pair.listener->established());
}

TEST(Session, LeavesNothingToComeBackWith) {
  const Context context = peers(knowing({kSecret}));
  const std::unique_ptr<Session> dialler = context.dial("n1");
  const std::unique_ptr<Session> listener = context.accept();
  std::array<char, 100> room;
  const std::string first = dialler->take_output();
  listener->receive(first);
  EXPECT_EQ(listener->read(room), 0);
  dialler->receive(listener->take_output());
  EXPECT_EQ(dialler->read(room), 0);
  dialler->write("once");
  const std::string rest = dialler->take_output();
  listener->receive(rest);
  EXPECT_EQ(listener->read(room), 4);
  EXPECT_EQ(listener->take_output(), "") << "a ticket to resume the session";

  // A replay of the recording fails.
  const std::unique_ptr<Session> another = context.accept();
  another->receive(first);
  EXPECT_EQ(another->read(room), 0);
  another->receive(rest);
  EXPECT_EQ(another->read(room), 0);
  EXPECT_FALSE(another->established());
  EXPECT_NE(another->failure(), "");
}

// ---- certificates ----

TEST(Session, PeersWithCertificatesForServersTalk) {
  const TestAuthority authority;
  const Context one = peers(having(authority.issue({"n1", "serverAuth"}), authority.certificate()));
  const Context two = peers(having(authority.issue({"n2", "serverAuth"}), authority.certificate()));
  Pair pair(one, two, "id");
  ASSERT_TRUE(pair.up()) << pair.why();
  EXPECT_EQ(pair.listener->proof().certificate_name, "n1");
  EXPECT_EQ(pair.dialler->proof().certificate_name, "n2");
  EXPECT_EQ(pair.listener->proof().secret_name, "");
}

TEST(Session, NoOtherCertificateMakesAPeer) {
  const TestAuthority authority;
  const TestAuthority stranger;
  const Context node =
      peers(having(authority.issue({"n1", "serverAuth"}), authority.certificate()));
  const std::string not_for_servers =
      "not a server certificate; issue it with extendedKeyUsage=serverAuth";
  const std::pair<Credentials, std::string> others[] = {
      {having(authority.issue({"alice", "clientAuth"}), authority.certificate()), not_for_servers},
      {having(authority.issue({"alice", ""}), authority.certificate()), not_for_servers},
      {having(stranger.issue({"n2", "serverAuth"}), authority.certificate()),
       "its certificate was rejected: "},
      {having(authority.issue({.name = "n2", .uses = "serverAuth", .seconds = -1}),
              authority.certificate()),
       "certificate has expired"},
      {knowing({kSecret}), "it does not trust the CA of our certificate"},
  };
  for (const auto& [credentials, why] : others) {
    Pair dials(peers(credentials), node, "id");
    EXPECT_FALSE(dials.listener->established());
    EXPECT_NE(dials.listener->failure().find(why), std::string::npos) << dials.why();
    Pair dialled(node, peers(credentials), "id");
    EXPECT_FALSE(dialled.listener->established());
    EXPECT_NE(dialled.dialler->failure(), "");
  }
}

TEST(Session, EitherProofWillDoWhereBothAreTaken) {
  const TestAuthority authority;
  const Issued issued = authority.issue({"n1", "serverAuth"});
  Credentials both = having(issued, authority.certificate());
  both.secrets = {kSecret};
  const Context certified = peers(having(issued, authority.certificate()));
  for (const Context& other : {peers(both), certified}) {
    Pair dials(other, peers(both), "id");
    EXPECT_TRUE(dials.up()) << dials.why();
    Pair dialled(peers(both), other, "id");
    EXPECT_TRUE(dialled.up()) << dialled.why();
  }
  Credentials wrong = both;
  wrong.secrets = {kOther};
  Pair by_certificate(peers(wrong), peers(both), "id");
  ASSERT_TRUE(by_certificate.up()) << by_certificate.why();
  EXPECT_EQ(by_certificate.listener->proof().secret_name, "");
}

// ---- clients ----

TEST(Session, AClientKnowsTheHostThatItDialled) {
  const TestAuthority authority;
  const Context server = *Context::for_clients(
      having(authority.issue({"n1", "serverAuth", "DNS:n1.example,IP:10.0.0.1"}), ""));
  const Context client = *Context::for_callers(having({}, authority.certificate()));
  for (const char* host : {"n1.example", "10.0.0.1"}) {
    Pair pair(client, server, host);
    EXPECT_TRUE(pair.up()) << pair.why();
  }
  EXPECT_EQ(Pair(client, server, "n2.example").dialler->failure(),
            "its certificate was rejected: hostname mismatch (it is for n1.example, 10.0.0.1)");
  EXPECT_EQ(Pair(client, server, "10.0.0.2").dialler->failure(),
            "its certificate was rejected: IP address mismatch (it is for n1.example, 10.0.0.1)");
}

TEST(Session, AClientMayHaveACertificateWithItsName) {
  const TestAuthority authority;
  const Context server =
      *Context::for_clients(having(authority.issue({"n1", "serverAuth"}), authority.certificate()));
  const auto client = [&](const Issued& issued) {
    return *Context::for_callers(having(issued, authority.certificate()));
  };
  Pair named(client(authority.issue({"alice", "clientAuth"})), server, "n1");
  ASSERT_TRUE(named.up()) << named.why();
  EXPECT_EQ(named.listener->proof().certificate_name, "alice");
  Pair unnamed(client({}), server, "n1");
  ASSERT_TRUE(unnamed.up()) << unnamed.why();
  EXPECT_EQ(unnamed.listener->proof().certificate_name, "");
  const TestAuthority stranger;
  Pair false_name(client(stranger.issue({"alice", "clientAuth"})), server, "n1");
  EXPECT_FALSE(false_name.listener->established());
  Pair ended(client(authority.issue({.name = "alice", .uses = "clientAuth", .seconds = -1})),
             server, "n1");
  EXPECT_FALSE(ended.listener->established());
}

// Even an unauthenticated client gets a response to each key update request, and may never read it.
TEST(Session, WhoAsksAndTakesNothingIsGivenUp) {
  const TestAuthority authority;
  const Context server = *Context::for_clients(having(authority.issue({"n1", "serverAuth"}), ""));
  const std::unique_ptr<Session> listener = server.accept();
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()),
                                                             SSL_CTX_free);
  const std::unique_ptr<SSL, void (*)(SSL*)> client(SSL_new(context.get()), SSL_free);
  BIO* const heard = BIO_new(BIO_s_mem());
  BIO* const said = BIO_new(BIO_s_mem());
  SSL_set_bio(client.get(), heard, said);
  SSL_set_connect_state(client.get());
  const auto carry = [&] {
    std::array<char, 5000> wire;
    const int size = BIO_read(said, wire.data(), static_cast<int>(wire.size()));
    ASSERT_GT(size, 0);
    listener->receive({wire.data(), static_cast<size_t>(size)});
    EXPECT_EQ(listener->read(wire), 0);
  };
  EXPECT_EQ(SSL_do_handshake(client.get()), -1);
  carry();
  const std::string answer = listener->take_output();
  BIO_write(heard, answer.data(), static_cast<int>(answer.size()));
  ASSERT_EQ(SSL_do_handshake(client.get()), 1);
  carry();
  ASSERT_TRUE(listener->established()) << listener->failure();
  for (int i = 0; i < 10'000 && listener->failure().empty(); ++i) {
    ASSERT_EQ(SSL_key_update(client.get(), SSL_KEY_UPDATE_REQUESTED), 1);
    ASSERT_EQ(SSL_do_handshake(client.get()), 1);
    carry();
  }
  EXPECT_EQ(listener->failure(), "it requests key updates without reading the replies");
  EXPECT_LT(listener->take_output().size(), 20'000);
}

TEST(Session, SaysWhenTheOtherSideSpeaksNoTls) {
  const Context context = peers(knowing({kSecret}));
  std::array<char, 100> room;
  const std::unique_ptr<Session> dialler = context.dial("n1");
  dialler->receive("-ERR nodes of a ram cluster talk to each other on this port\r\n");
  EXPECT_EQ(dialler->read(room), 0);
  EXPECT_EQ(dialler->failure(), "it does not speak TLS on that port");
  EXPECT_TRUE(Session::begins(context.dial("n1")->take_output()));
  EXPECT_FALSE(Session::begins("RAMP"));
}

TEST(Session, ReplacesItsKeyAfterSoManyBytes) {
  Pair pair(peers(knowing({kSecret})), peers(knowing({kSecret})), "n1");
  pair.dialler->set_bytes_per_key(10'000);
  const std::string text(1000, 'x');
  std::string wire;
  size_t plain_record = 0;
  int updates = 0;
  for (int i = 0; i < 55; ++i) {
    pair.dialler->write(text);
    const std::string records = pair.dialler->take_output();
    if (i == 0) plain_record = records.size();
    updates += records.size() > plain_record ? 1 : 0;
    wire += records;
  }
  EXPECT_EQ(updates, 5);
  pair.listener->receive(wire);
  pair.exchange();
  EXPECT_EQ(pair.heard.size(), 55 * text.size());
  EXPECT_TRUE(pair.works()) << pair.why();
}

// ---- the end of the process ----

// As the destructor of a global Node does: it is registered before OpenSSL is first used.
[[noreturn]] void shake_hands_at_exit() {
  static const Context* context = nullptr;
  (void)std::atexit([] { std::_Exit(Pair(*context, *context, "n1").up() ? 0 : 1); });
  const Context made = peers(knowing({kSecret}));
  context = &made;
  std::exit(2);
}

[[noreturn]] void accept_after_cleanup() {
  const Context context = peers(knowing({kSecret}));
  OPENSSL_cleanup();
  const std::unique_ptr<Session> session = context.accept();
  std::array<char, 10> room{};
  session->receive("\x16");
  const size_t size = session->read(room);
  session->finish();
  std::_Exit(size == 0 && !session->failure().empty() ? 0 : 1);
}

// The program has used OpenSSL first, so exit() shuts it down under a thread that shakes hands.
[[noreturn]] void exit_during_handshakes() {
  static std::atomic<int> succeeded = 0;
  static std::atomic<int> failed = 0;
  (void)std::atexit([] {
    while (failed < 10) std::this_thread::yield();
    std::_Exit(0);
  });
  (void)OPENSSL_init_ssl(0, nullptr);
  const Context context = peers(knowing({kSecret}));
  const std::jthread node([&context] {
    while (true) ++(Pair(context, context, "n1").up() ? succeeded : failed);
  });
  while (succeeded < 3) std::this_thread::yield();
  std::exit(2);
}

TEST(SessionDeathTest, FailsWithoutACrashWhileExitShutsOpenSslDown) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(exit_during_handshakes(), testing::ExitedWithCode(0), "");
}

TEST(SessionDeathTest, WorksWhileTheProcessExits) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, which has not used OpenSSL
  EXPECT_EXIT(shake_hands_at_exit(), testing::ExitedWithCode(0), "");
}

TEST(SessionDeathTest, FailsOnceTheProgramHasShutOpenSslDown) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(accept_after_cleanup(), testing::ExitedWithCode(0), "");
}

// ---- files ----

TEST(Context, SaysWhatIsWrongWithAFile) {
  const TestAuthority authority;
  const Issued one = authority.issue({"n1", "serverAuth"});
  const Issued two = authority.issue({"n2", "serverAuth"});
  const auto trouble = [](const std::string& certificate, const std::string& key,
                          const std::string& authorities) {
    return Context::for_clients({.from = {"c.pem", "k.pem", "a.pem", ""},
                                 .certificate = certificate,
                                 .key = key,
                                 .authorities = authorities,
                                 .secrets = {}})
        .status()
        .message();
  };
  EXPECT_EQ(trouble(one.certificate, one.key, authority.certificate()), "");
  EXPECT_EQ(trouble(one.key, one.key, ""),
            "tls-cert: c.pem contains no certificate (PEM, DER, PKCS#7 or PKCS#12)");
  EXPECT_EQ(trouble(one.certificate, one.certificate, ""),
            "tls-key: k.pem contains no private key (PEM, DER or PKCS#12)");
  EXPECT_EQ(trouble(one.certificate, two.key, ""),
            "tls-key: k.pem has a key that matches no certificate in c.pem");
  EXPECT_EQ(trouble(one.certificate, one.key, one.key),
            "tls-ca: a.pem contains no certificate (PEM, DER, PKCS#7 or PKCS#12)");
  const Issued weak = authority.issue({.name = "old", .uses = "", .is_weak = true});
  EXPECT_EQ(trouble(one.certificate, weak.key, ""),
            "tls-key: k.pem has a key that matches no certificate in c.pem");
  EXPECT_EQ(trouble(one.certificate + weak.certificate, one.key, ""),
            "tls-cert: c.pem has a certificate that cannot be used: ca key too small");
  const std::string cut = two.certificate.substr(0, two.certificate.size() / 2);
  EXPECT_EQ(trouble(one.certificate, one.key, authority.certificate() + cut),
            "tls-ca: a.pem is damaged: its PEM block 2 cannot be read; copy the file again");
}

}  // namespace session_test
}  // namespace
}  // namespace ram::tls
