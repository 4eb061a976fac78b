// The validity period of certificates, by the wall clock, and the warning about one that expires
// soon.
//
// Pure functions.
#pragma once

#include <string>

#include "base/clock.h"

struct x509_st;

namespace ram::tls {

struct Validity {
  WallMs from{};
  WallMs until{};  // 0: there is no certificate
};

Validity validity_of(const x509_st* certificate);

// Returns text like "ends within 9 days, on 2026-12-30" once less than a tenth of the validity
// period is left, and an empty string before that.
std::string ending(const Validity& validity, WallMs now);

}  // namespace ram::tls
