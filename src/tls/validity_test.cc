#include "tls/validity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "tls/context.h"
#include "tls/testing/test_certificates.h"

namespace ram::tls {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// Each certificate has been valid for an hour.
constexpr long kExpired = -60;
constexpr long kExpiring = 300;
constexpr long kLasting = 86'400;

// What a node reports that has a certificate of `issuer`, followed by `sent`, and trusts `trusted`.
std::string chain_trouble(const TestAuthority& issuer, const std::string& sent,
                          const std::string& trusted) {
  const Issued own = issuer.issue({.name = "n1", .uses = "serverAuth", .seconds = kLasting});
  Credentials credentials;
  credentials.certificate = own.certificate + sent;
  credentials.key = own.key;
  credentials.authorities = trusted;
  const Result<Context> context = Context::for_peers(credentials);
  if (!context.ok()) return context.status().message();
  const auto hour = std::chrono::milliseconds(std::chrono::hours(1)).count();
  return ending(context->chain(), WallMs{static_cast<int64_t>(context->validity().from) + hour});
}

TEST(CertificateChain, NamesTheCaThatExpires) {
  const TestAuthority root("root", kExpiring);
  EXPECT_THAT(chain_trouble(root, "", root.certificate()),
              StartsWith("depends on the CA /CN=root, which expires within 1 h"));
  EXPECT_THAT(chain_trouble(root, "", root.certificate()), HasSubstr("renewed CA to --tls-ca"));
  EXPECT_THAT(chain_trouble(root, "", root.renewed(kExpired).certificate()),
              StartsWith("depends on the CA /CN=root, which expired on"));
}

TEST(CertificateChain, FollowsIntermediatesThroughBothFiles) {
  const TestAuthority root("root", kExpired);
  const TestAuthority middle("middle", kLasting, &root);
  EXPECT_THAT(chain_trouble(middle, middle.certificate(), root.certificate()),
              HasSubstr("/CN=root, which expired"));
  EXPECT_THAT(chain_trouble(middle, "", root.certificate() + middle.certificate()),
              HasSubstr("/CN=root, which expired"));
  EXPECT_EQ(chain_trouble(middle, "", middle.certificate()), "");

  const std::string trusted = root.renewed(kLasting).certificate();
  const std::string old = middle.renewed(kExpired, &root).certificate();
  EXPECT_THAT(chain_trouble(middle, old, trusted), HasSubstr("/CN=middle, which expired"));
  EXPECT_THAT(chain_trouble(middle, old, trusted), HasSubstr("; replace the file of --tls-cert"));
  // Peers prefer the one that they trust, and clients that have only the root use the one sent.
  EXPECT_THAT(chain_trouble(middle, middle.certificate(), trusted + old), HasSubstr("--tls-ca"));
  EXPECT_THAT(chain_trouble(middle, old, trusted + middle.certificate()), HasSubstr("/CN=middle"));
}

TEST(CertificateChain, ARenewedCaReplacesTheOldOneOnlyWithTheSameKey) {
  const TestAuthority old("root", kExpired);
  const std::string renewed = old.renewed(kLasting).certificate();
  EXPECT_EQ(chain_trouble(old, "", old.certificate() + renewed), "");
  EXPECT_EQ(chain_trouble(old, "", renewed + old.certificate()), "");
  EXPECT_EQ(chain_trouble(old, old.certificate(), renewed), "");

  const TestAuthority namesake("root", kLasting);
  const std::string both = namesake.certificate() + old.certificate();
  EXPECT_THAT(chain_trouble(old, "", both), HasSubstr("which expired"));
  EXPECT_EQ(chain_trouble(namesake, "", both), "");
}

TEST(CertificateChain, IgnoresAnUnrelatedCa) {
  const TestAuthority root("root", kLasting);
  const std::string both = TestAuthority("other", kExpired).certificate() + root.certificate();
  EXPECT_EQ(chain_trouble(root, both, both), "");
}

TEST(CertificateChain, EndsAtCasThatSignedEachOther) {
  const TestAuthority one("one", kLasting);
  const TestAuthority other("other", kLasting, &one);
  EXPECT_EQ(
      chain_trouble(one, "", one.renewed(kLasting, &other).certificate() + other.certificate()),
      "");
}

TEST(CertificateChain, AShortLivedCertificateDoesNotHideAnExpiringCa) {
  constexpr int64_t kDay = 86'400'000;
  const Validity chain[] = {
      {.from = WallMs{3'620 * kDay}, .until = WallMs{3'622 * kDay}},
      {.from = WallMs{0}, .until = WallMs{3'650 * kDay}, .authority = "root"}};
  EXPECT_THAT(ending(chain, WallMs{3'620 * kDay}), HasSubstr("root, which expires within 30 days"));
}

}  // namespace
}  // namespace ram::tls
