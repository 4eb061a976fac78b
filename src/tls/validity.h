// The validity period of certificates, by the wall clock, and the warning about one that expires
// soon.
//
// Pure functions.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "tls/bundle.h"

namespace ram::tls {

struct Validity {
  WallMs from{};
  WallMs until{};              // 0: there is no certificate
  std::string authority = {};  // the name of a CA; empty: this is the node's own certificate
  bool is_trusted = false;     // the CA is from --tls-ca, and not from --tls-cert
};

Validity validity_of(const x509_st* certificate);

// The certificates that the other side verifies if it has the same CAs, by their expiry: the first
// of `presented`, and its issuers up to the root. Of a CA that was renewed, the latest counts.
std::vector<Validity> validity_of_chain(std::span<const Certificate> presented,
                                        std::span<const Certificate> trusted);

// Returns text like "expires within 9 days, on 2026-12-30; ADVICE" about the first certificate that
// has less than a tenth of its validity period left. Empty if none has. ADVICE has no "; ".
std::string ending(std::span<const Validity> chain, WallMs now);

}  // namespace ram::tls
