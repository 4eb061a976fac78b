#include "tls/openssl.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <poll.h>

#include <atomic>
#include <string>

#include "base/pin_library.h"

namespace ram::tls {
namespace {

// seq_cst: a user sees the flag, or the shutdown sees the user.
std::atomic<size_t> openssl_users{0};
std::atomic<bool> openssl_has_shut_down{false};

#if OPENSSL_VERSION_MAJOR < 4
// OpenSSL calls this before it frees anything. The wait is bounded, because in a child of fork() or
// in a signal handler a user never ends.
void await_openssl_users() {
  openssl_has_shut_down = true;
  for (int waited_ms = 0; openssl_users > 0 && waited_ms < 2'000; ++waited_ms) {
    (void)::poll(nullptr, 0, 1);
  }
}

bool init_openssl() {
  // Its atexit handler would run before the destructor of a global Node, which still needs TLS. The
  // flag has no effect if the program has used OpenSSL already.
  return OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1 &&
         OPENSSL_atexit(await_openssl_users) == 1;
}
#else
// OpenSSL 4 does not shut down at exit, and has no OPENSSL_atexit().
bool init_openssl() {
  return OPENSSL_init_ssl(0, nullptr) == 1;
}
#endif

}  // namespace

Status start_openssl() {
  const OpenSslUse use;
  if (!use) return Status::unavailable(std::string(kOpenSslHasShutDown));
  pin_library();  // OpenSSL cannot be made to forget await_openssl_users()
  static const bool is_started = init_openssl();
  EVP_MD* const sha256 = is_started ? EVP_MD_fetch(nullptr, "SHA256", nullptr) : nullptr;
  const bool is_offered = sha256 != nullptr;
  EVP_MD_free(sha256);
  if (is_offered) return {};
  ERR_clear_error();
  return Status::unavailable(
      "OpenSSL offers no SHA-256; check the providers in its configuration (openssl.cnf, or the "
      "file that OPENSSL_CONF names)");
}

OpenSslUse::OpenSslUse() {
  ++openssl_users;
  is_allowed_ = !openssl_has_shut_down;
}

OpenSslUse::~OpenSslUse() {
  --openssl_users;
}

}  // namespace ram::tls
