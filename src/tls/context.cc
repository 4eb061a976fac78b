#include "tls/context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <utility>
#include <vector>

#include "base/check.h"
#include "tls/bundle.h"
#include "tls/openssl.h"
#include "tls/session.h"

namespace ram::tls {
namespace {

// Pre-shared keys work only with SHA-256, so every cipher suite must use it.
constexpr const char* kPeerCiphers = "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256";

Status use_certificate(SSL_CTX* ssl, const Credentials& credentials,
                       std::vector<Certificate>& chain) {
  const Files& from = credentials.from;
  const auto unusable = [&from] {
    const char* reason = ERR_reason_error_string(ERR_get_error());
    return file_trouble("tls-cert", from.certificate,
                        std::string("has a certificate that cannot be used: ") +
                            (reason != nullptr ? reason : "unknown"));
  };
  Result<Bundle> bundle = read_bundle(credentials.certificate, credentials.key_password);
  if (!bundle.ok()) return file_trouble("tls-cert", from.certificate, bundle.status().message());

  // One file may hold both the certificate and the key.
  const bool is_apart = !credentials.key.empty();
  const Result<PrivateKey> key = read_private_key(
      is_apart ? credentials.key : credentials.certificate, credentials.key_password);
  const auto wrong_key = [&](const std::string& what) {
    return is_apart
               ? file_trouble("tls-key", from.key, what)
               : file_trouble("tls-cert", from.certificate,
                              what + "; if the key is in another file, pass it with --tls-key");
  };
  if (!key.ok()) return wrong_key(key.status().message());
  chain = std::move(bundle->certificates);
  if (!order_chain(chain, key->get())) {
    return wrong_key("has a key that matches no certificate in " + from.certificate);
  }

  X509* const own = chain.front().get();
  if (SSL_CTX_use_certificate(ssl, own) != 1 || SSL_CTX_use_PrivateKey(ssl, key->get()) != 1) {
    return unusable();
  }
  for (size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(ssl, chain[i].get()) != 1) return unusable();
  }
  return {};
}

Status trust_authorities(SSL_CTX* ssl, const Credentials& credentials,
                         std::vector<Certificate>& trusted) {
  Result<Bundle> bundle = read_bundle(credentials.authorities, credentials.key_password);
  if (!bundle.ok()) {
    return file_trouble("tls-ca", credentials.from.authorities, bundle.status().message());
  }
  X509_STORE* store = SSL_CTX_get_cert_store(ssl);
  // Every certificate in the file is trusted, also an intermediate CA without its root.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& each : bundle->certificates) {
    RAM_CHECK(X509_STORE_add_cert(store, each.get()) == 1);
    RAM_CHECK(SSL_CTX_add_client_CA(ssl, each.get()) == 1);
  }
  for (const RevocationList& each : bundle->revocation_lists) {
    RAM_CHECK(X509_STORE_add_crl(store, each.get()) == 1);
  }
  trusted = std::move(bundle->certificates);
  return {};
}

// `issuer` is null at the end of a chain. Otherwise it tells apart two CAs of the same name.
bool is_revoked(X509_STORE_CTX* chain, X509* certificate, const X509* issuer) {
  ERR_set_mark();
  STACK_OF(X509_CRL)* lists = X509_STORE_CTX_get1_crls(chain, X509_get_issuer_name(certificate));
  bool revoked = false;
  for (int i = 0; !revoked && i < sk_X509_CRL_num(lists); ++i) {
    X509_CRL* const list = sk_X509_CRL_value(lists, i);
    X509_REVOKED* entry = nullptr;
    revoked = X509_CRL_get0_by_cert(list, &entry, certificate) == 1 &&
              (issuer == nullptr || X509_CRL_verify(list, X509_get0_pubkey(issuer)) == 1);
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  ERR_pop_to_mark();
  return revoked;
}

// Used instead of X509_V_FLAG_CRL_CHECK. That flag rejects every certificate of a CA whose list is
// missing or has expired, so a forgotten list would take the cluster down.
int check_revocation(int fine, X509_STORE_CTX* chain) {
  if (fine != 1 || X509_STORE_CTX_get_error_depth(chain) != 0) return fine;
  const STACK_OF(X509)* certificates = X509_STORE_CTX_get0_chain(chain);
  for (int i = 0; i < sk_X509_num(certificates); ++i) {
    if (is_revoked(chain, sk_X509_value(certificates, i), sk_X509_value(certificates, i + 1))) {
      X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REVOKED);
      return 0;
    }
  }
  return 1;
}

// A user's certificate from the same CA must not authenticate a peer.
int check_peer(int fine, X509_STORE_CTX* chain) {
  if (fine != 1 || X509_STORE_CTX_get_error_depth(chain) != 0) return fine;
  X509* own = X509_STORE_CTX_get_current_cert(chain);
  const bool says = (X509_get_extension_flags(own) & EXFLAG_XKUSAGE) != 0;
  if (says && (X509_get_extended_key_usage(own) & XKU_SSL_SERVER) != 0) {
    return check_revocation(fine, chain);
  }
  X509_STORE_CTX_set_error(chain, X509_V_ERR_INVALID_PURPOSE);
  return 0;
}

}  // namespace

Result<Context> Context::for_peers(const Credentials& credentials) {
  return make(Kind::kPeers, credentials);
}

Result<Context> Context::for_clients(const Credentials& credentials) {
  return make(Kind::kClients, credentials);
}

Result<Context> Context::for_callers(const Credentials& credentials) {
  return make(Kind::kCallers, credentials);
}

Result<Context> Context::make(Kind kind, const Credentials& credentials) {
  const OpenSslUse use;
  if (Status status = start_openssl(); !status.ok()) return status;
  ERR_clear_error();
  const std::shared_ptr<SSL_CTX> ssl(SSL_CTX_new(TLS_method()), [](SSL_CTX* made) {
    if (const OpenSslUse last; last) SSL_CTX_free(made);
  });
  if (ssl == nullptr) {
    return Status::unavailable(
        "OpenSSL cannot be initialized; check its configuration (openssl.cnf)");
  }
  SSL_CTX_set_options(ssl.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(ssl.get(), SSL_SESS_CACHE_OFF);
  RAM_CHECK(SSL_CTX_set_session_id_context(
                ssl.get(), reinterpret_cast<const unsigned char*>(kSessionOwner.data()),
                static_cast<unsigned>(kSessionOwner.size())) == 1);
  SSL_CTX_set_num_tickets(ssl.get(), 0);
  SSL_CTX_set_mode(ssl.get(), SSL_MODE_RELEASE_BUFFERS);  // an idle client holds no buffers

  const bool peers = kind == Kind::kPeers;
  // The system's configuration may have set a higher minimum.
  const int oldest = peers ? TLS1_3_VERSION : TLS1_2_VERSION;
  if (SSL_CTX_get_min_proto_version(ssl.get()) < oldest) {
    SSL_CTX_set_min_proto_version(ssl.get(), oldest);
  }
  std::vector<Certificate> presented;
  std::vector<Certificate> trusted;
  if (!credentials.certificate.empty()) {
    if (Status status = use_certificate(ssl.get(), credentials, presented); !status.ok())
      return status;
  }
  const bool has_authorities = !credentials.authorities.empty();
  if (has_authorities) {
    if (Status status = trust_authorities(ssl.get(), credentials, trusted); !status.ok())
      return status;
  }
  if (peers) {
    RAM_CHECK(SSL_CTX_set_ciphersuites(ssl.get(), kPeerCiphers) == 1);
    RAM_CHECK(SSL_CTX_set_purpose(ssl.get(), X509_PURPOSE_SSL_SERVER) == 1);
    SSL_CTX_set_verify(ssl.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, check_peer);
    if (!credentials.secrets.empty()) Session::install_psk_callbacks(ssl.get());
  } else if (kind == Kind::kClients && credentials.from.requires_client_certificates) {
    SSL_CTX_set_verify(ssl.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                       check_revocation);
  } else if (kind == Kind::kCallers || has_authorities) {
    SSL_CTX_set_verify(ssl.get(), SSL_VERIFY_PEER, check_revocation);
  }
  return Context(std::make_shared<const Shared>(
      Shared{kind, ssl, credentials.secrets, validity_of_chain(presented, trusted)}));
}

std::unique_ptr<Session> Context::accept() const {
  return std::make_unique<Session>(shared_, /*dials=*/false, "");
}

std::unique_ptr<Session> Context::dial(const std::string& name) const {
  return std::make_unique<Session>(shared_, /*dials=*/true, name);
}

}  // namespace ram::tls
