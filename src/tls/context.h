// The configuration that TLS sessions of one kind share: what they trust, and the credentials that
// they present.
//
// Sessions are never resumed, and no data is sent before the handshake has ended, so recorded
// traffic cannot be replayed.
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
  // For connections between nodes, with TLS 1.3. Either both know one of the secrets, or both have
  // a server certificate from a trusted CA. A client certificate is refused, and so is one that
  // does not state its usage.
  static Result<Context> for_peers(const Credentials& credentials);
  // For a client port. A client may present a certificate of the CA, and is then known by its
  // name; Files::requires_client_certificates makes that mandatory. TLS 1.2 and 1.3, unless the
  // system's OpenSSL configuration allows only 1.3.
  static Result<Context> for_clients(const Credentials& credentials);
  // For a client. The server must present a certificate from a trusted CA for the host that was
  // dialled.
  static Result<Context> for_callers(const Credentials& credentials);

  std::unique_ptr<Session> accept() const;
  // As validity_of_chain() returns it.
  const std::vector<Validity>& chain() const { return shared_->chain; }
  // Of the certificate in the chain that expires first.
  Validity validity() const { return chain().empty() ? Validity() : chain().front(); }

  // Between peers, `name` is this node's name, without spaces. For a client, it is the host being
  // dialled.
  std::unique_ptr<Session> dial(const std::string& name) const;

 private:
  friend class Session;
  enum class Kind { kPeers, kClients, kCallers };
  // OpenSSL treats a pre-shared key as a resumed session, which needs a session ID context.
  static constexpr std::string_view kSessionOwner = "ram";
  struct Shared {
    Kind kind;
    std::shared_ptr<ssl_ctx_st> ssl;
    std::vector<std::string> secrets;
    std::vector<Validity> chain;
  };

  explicit Context(std::shared_ptr<const Shared> shared) : shared_(std::move(shared)) {}
  static Result<Context> make(Kind kind, const Credentials& credentials);

  std::shared_ptr<const Shared> shared_;
};

}  // namespace ram::tls
