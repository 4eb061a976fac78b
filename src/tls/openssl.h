// Initialization and shutdown of OpenSSL, which ram shares with the application that embeds it.
//
// If the program has used OpenSSL first, exit() shuts it down while the node's threads still run.
// That waits for the calls under way, and later ones fail.
//
// Thread-safe.
#pragma once

#include <string_view>

#include "ram/status.h"

namespace ram::tls {

inline constexpr std::string_view kOpenSslHasShutDown = "OpenSSL has shut down";

// Initializes OpenSSL. kUnavailable: its configuration leaves it without algorithms.
Status start_openssl();

// OpenSSL may be called while this exists, if it is true. Requires: start_openssl() has succeeded.
class OpenSslUse {
 public:
  OpenSslUse();
  ~OpenSslUse();
  OpenSslUse(const OpenSslUse&) = delete;
  OpenSslUse& operator=(const OpenSslUse&) = delete;

  explicit operator bool() const { return is_allowed_; }

 private:
  bool is_allowed_ = false;
};

}  // namespace ram::tls
