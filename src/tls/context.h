// Who is believed, and what is shown to others: what the TLS sessions of one kind have in common.
//
// No session is ever resumed, and nothing is sent before the handshake has ended: what was recorded
// once is of no use to anybody.
//
// Immutable; a value that is cheap to copy. Sessions may outlive it.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"
#include "tls/credentials.h"
#include "tls/validity.h"

struct ssl_ctx_st;

namespace ram::tls {

class Session;

class Context {
 public:
  // Between nodes, which dial each other. Both know one of the secrets, or both have a certificate
  // of the authorities that is good for a server (a client's is not, nor one that does not say what
  // it is good for). TLS 1.3.
  static Result<Context> for_peers(const Credentials& credentials);
  // For a client port. A client may present a certificate of the CA, and is then known by its
  // name; Files::requires_client_certificates makes that mandatory. TLS 1.2 and 1.3, unless the
  // system's OpenSSL configuration allows only 1.3.
  static Result<Context> for_clients(const Credentials& credentials);
  // Of a client: who answers has a certificate of the authorities, for the host that was dialled.
  static Result<Context> for_callers(const Credentials& credentials);

  std::unique_ptr<Session> accept() const;
  // Of the certificate that is shown, with those behind it.
  const Validity& validity() const { return shared_->validity; }

  // `name`: among peers our own, without spaces; of a caller the host that it dials.
  std::unique_ptr<Session> dial(const std::string& name) const;

 private:
  friend class Session;
  enum class Kind { kPeers, kClients, kCallers };
  // OpenSSL takes a pre-shared key for a session that is resumed, and wants to know whose.
  static constexpr std::string_view kSessionOwner = "ram";
  struct Shared {
    Kind kind;
    std::shared_ptr<ssl_ctx_st> ssl;
    std::vector<std::string> secrets;
    Validity validity;
  };

  explicit Context(std::shared_ptr<const Shared> shared) : shared_(std::move(shared)) {}
  static Result<Context> make(Kind kind, const Credentials& credentials);

  std::shared_ptr<const Shared> shared_;
};

}  // namespace ram::tls
