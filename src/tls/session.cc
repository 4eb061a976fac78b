#include "tls/session.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "tls/openssl.h"
#include "tls/secrets.h"

namespace ram::tls {
namespace {

// An input buffer up to this size is reused. A larger one is freed.
constexpr size_t kInputBytesKept = 2048;
// Each key update request gets a response of about 30 bytes. This bounds the responses that wait to
// be sent.
constexpr size_t kAnswersBytesMax = size_t{16} << 10;

// Even the shortest record uses its key for two cipher blocks.
constexpr size_t kRecordCostBytes = 32;

// Empty unless the certificate has exactly one common name, which is text. With two, its holder
// could choose an identity.
std::string common_name(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return has_controls(name) ? std::string() : name;
}

// Null: OpenSSL is shutting down, or is out of memory.
SSL_SESSION* session_of(SSL* ssl, const std::string& key, std::string_view owner) {
  constexpr unsigned char kAes128GcmSha256[] = {0x13, 0x01};
  SSL_SESSION* session = SSL_SESSION_new();
  if (session == nullptr) return nullptr;
  RAM_CHECK(SSL_SESSION_set1_master_key(session, reinterpret_cast<const unsigned char*>(key.data()),
                                        key.size()) == 1);
  RAM_CHECK(SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, kAes128GcmSha256)) == 1);
  RAM_CHECK(SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
  RAM_CHECK(SSL_SESSION_set1_id_context(session,
                                        reinterpret_cast<const unsigned char*>(owner.data()),
                                        static_cast<unsigned>(owner.size())) == 1);
  return session;
}

bool lacks_dialled_name(const SSL* ssl) {
  const long refusal = SSL_get_verify_result(ssl);
  return refusal == X509_V_ERR_HOSTNAME_MISMATCH || refusal == X509_V_ERR_IP_ADDRESS_MISMATCH;
}

// Empty unless it is a DNS name or an IP address.
std::string host_of(const GENERAL_NAME* name) {
  if (name->type != GEN_DNS && name->type != GEN_IPADD) return {};
  const ASN1_STRING* const value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
  const std::string_view bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                               static_cast<size_t>(ASN1_STRING_length(value)));
  if (name->type == GEN_DNS) return std::string(bytes);
  if (bytes.size() != sizeof(in_addr) && bytes.size() != sizeof(in6_addr)) return {};
  std::array<char, INET6_ADDRSTRLEN> text{};
  (void)inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), text.data(),
                  text.size());
  return text.data();
}

// Returns " (it is for a.example, 10.0.0.1)" for the certificate that the server presented.
std::string certified_hosts(const SSL* ssl) {
  constexpr size_t kHostsBytesMax = 300;
  const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(ssl);
  if (chain == nullptr || sk_X509_num(chain) == 0) return {};
  const X509* const certificate = sk_X509_value(chain, 0);
  auto* const names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::string hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const std::string host = host_of(sk_GENERAL_NAME_value(names, i));
    if (!host.empty()) hosts.append(hosts.empty() ? "" : ", ").append(host);
  }
  GENERAL_NAMES_free(names);
  if (hosts.empty()) hosts = common_name(certificate);
  if (hosts.empty()) return " (it names no host)";
  return " (it is for " + printable(hosts.substr(0, kHostsBytesMax)) + ")";
}

Reason classify_failure(int error) {
  switch (error) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
      return Reason::kTlsNotSpoken;
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return Reason::kCertificateCaUnknown;
    default:
      const bool is_refused = error == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED ||
                              (error >= SSL_R_SSLV3_ALERT_BAD_CERTIFICATE &&
                               error <= SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN);
      return is_refused ? Reason::kCertificateRefused : Reason::kNone;
  }
}

std::string reason_of(SSL* ssl, bool among_peers) {
  const unsigned long code = ERR_peek_last_error();  // what it meant for the handshake
  const long refusal = SSL_get_verify_result(ssl);
  switch (ERR_GET_REASON(code)) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
      return "it does not speak TLS on that port";
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      if (refusal == X509_V_ERR_INVALID_PURPOSE && among_peers) {
        return "its certificate is not a server certificate; issue it with "
               "extendedKeyUsage=serverAuth";
      }
      return std::string("its certificate was rejected: ") +
             X509_verify_cert_error_string(refusal) +
             (lacks_dialled_name(ssl) ? certified_hosts(ssl) : "");
    case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
      if (!among_peers) break;
      return "it presented no known cluster secret (--cluster-secret-file)";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      if (!among_peers) return "it presented no certificate (--tls-auth-clients is required)";
      return "it presented no known cluster secret and no certificate";
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
      if (!among_peers) break;
      return "it rejected this node's cluster secret (--cluster-secret-file)";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "it requires a certificate";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      return "it says that our certificate is revoked";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "it does not trust the CA of our certificate (see its --tls-ca)";
    default:
      break;
  }
  const char* reason = ERR_reason_error_string(code);
  return std::string("TLS failed: ") + (reason != nullptr ? reason : "it closed the connection");
}

}  // namespace

// OpenSSL's callbacks into a session.
struct Session::Callbacks {
  static Session& of(const SSL* ssl) { return *static_cast<Session*>(SSL_get_app_data(ssl)); }

  // ---- the wire ----

  static int read(BIO* bio, char* to, int size) {
    Session& session = *static_cast<Session*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    const size_t taken =
        std::min(static_cast<size_t>(size), session.input_.size() - session.input_at_);
    if (taken == 0) {
      BIO_set_retry_read(bio);
      return -1;
    }
    std::copy_n(session.input_.data() + session.input_at_, taken, to);
    session.input_at_ += taken;
    return static_cast<int>(taken);
  }
  static int write(BIO* bio, const char* from, int size) {
    static_cast<Session*>(BIO_get_data(bio))->output_.append(from, static_cast<size_t>(size));
    return size;
  }
  static long control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  // All sessions share this, and it is never freed.
  static const BIO_METHOD* wire() {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ram");
      RAM_CHECK(made != nullptr);
      BIO_meth_set_read(made, read);
      BIO_meth_set_write(made, write);
      BIO_meth_set_ctrl(made, control);
      return made;
    }();
    return method;
  }

  // ---- secrets ----

  static int show_secret(SSL* ssl, const EVP_MD*, const unsigned char** identity, size_t* size,
                         SSL_SESSION** shown) {
    Session& session = of(ssl);
    const std::string& secret = session.shared_->secrets.front();
    session.identity_ = identity_of(secret, session.name_);
    *identity = reinterpret_cast<const unsigned char*>(session.identity_.data());
    *size = session.identity_.size();
    *shown = session_of(ssl, key_of(secret, session.identity_), Context::kSessionOwner);
    return *shown != nullptr ? 1 : 0;
  }
  // With an unknown identity the handshake continues, using certificates if there are any.
  static int find_secret(SSL* ssl, const unsigned char* identity, size_t size,
                         SSL_SESSION** found) {
    Session& session = of(ssl);
    const std::optional<Shown> shown =
        find_shown(session.shared_->secrets, {reinterpret_cast<const char*>(identity), size});
    *found = shown ? session_of(ssl, shown->key, Context::kSessionOwner) : nullptr;
    if (shown) session.proof_.secret_name = shown->name;
    return 1;
  }
};

void Session::install_psk_callbacks(ssl_ctx_st* ssl) {
  SSL_CTX_set_psk_use_session_callback(ssl, Callbacks::show_secret);
  SSL_CTX_set_psk_find_session_callback(ssl, Callbacks::find_secret);
}

Session::Session(std::shared_ptr<const Context::Shared> shared, bool dials, std::string name)
    : shared_(std::move(shared)), name_(std::move(name)) {
  const OpenSslUse use;
  if (use) ssl_ = SSL_new(shared_->ssl.get());
  BIO* wire = ssl_ == nullptr ? nullptr : BIO_new(Callbacks::wire());
  if (wire == nullptr) {
    failure_ = "TLS failed: OpenSSL has shut down, or is out of memory";
    return;
  }
  BIO_set_data(wire, this);
  BIO_set_init(wire, 1);
  SSL_set_bio(ssl_, wire, wire);
  SSL_set_app_data(ssl_, this);
  if (!dials) {
    SSL_set_accept_state(ssl_);
    return;
  }
  SSL_set_connect_state(ssl_);
  // Certificates list IP addresses separately from DNS names.
  if (shared_->kind == Context::Kind::kCallers &&
      X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), name_.c_str()) != 1) {
    RAM_CHECK(X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl_), name_.c_str(), 0) == 1);
    SSL_ctrl(ssl_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name_.data());
  }
  shake_hands();
}

Session::~Session() {
  if (const OpenSslUse use; use) SSL_free(ssl_);
}

bool Session::may_go_on(const OpenSslUse& use) {
  if (!use && failure_.empty()) failure_ = "TLS failed: " + std::string(kOpenSslHasShutDown);
  return failure_.empty();
}

void Session::receive(std::string_view wire) {
  if (failure_.empty()) input_ += wire;
}

size_t Session::read(std::span<char> room) {
  const OpenSslUse use;
  if (ended_ || !may_go_on(use) || (!established_ && !shake_hands())) return 0;
  ERR_clear_error();
  size_t size = 0;
  const size_t output_before = output_.size();
  const int result = SSL_read_ex(ssl_, room.data(), room.size(), &size);
  answers_bytes_ += output_.size() - output_before;
  if (input_at_ == input_.size()) {
    input_at_ = 0;
    input_.clear();
    if (input_.capacity() > kInputBytesKept) input_.shrink_to_fit();
  }
  if (result != 1) note(result);
  if (failure_.empty() && answers_bytes_ > kAnswersBytesMax) {
    failure_ = "it requests key updates without reading the replies";
  }
  return size;
}

bool Session::shake_hands() {
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  if (result != 1) {
    note(result);
    return false;
  }
  established_ = true;
  const bool by_secret = SSL_session_reused(ssl_) == 1;
  if (!by_secret) proof_.secret_name.clear();
  const X509* certificate = by_secret ? nullptr : SSL_get0_peer_certificate(ssl_);
  if (certificate != nullptr) {
    proof_.certificate_name = common_name(certificate);
    proof_.certificate_until = validity_of(certificate).until;
  }
  return true;
}

void Session::write(std::string_view plain) {
  RAM_CHECK(established_);
  const OpenSslUse use;
  if (plain.empty() || !may_go_on(use)) return;
  ERR_clear_error();
  if (bytes_with_key_ >= bytes_per_key_ && SSL_version(ssl_) == TLS1_3_VERSION &&
      SSL_key_update(ssl_, SSL_KEY_UPDATE_NOT_REQUESTED) == 1) {
    bytes_with_key_ = 0;
  }
  bytes_with_key_ += plain.size() + kRecordCostBytes;
  size_t size = 0;
  const int result = SSL_write_ex(ssl_, plain.data(), plain.size(), &size);
  if (result != 1) note(result);
}

void Session::finish() {
  const OpenSslUse use;
  if (!established_ || !may_go_on(use)) return;
  if ((SSL_get_shutdown(ssl_) & SSL_SENT_SHUTDOWN) != 0) return;
  ERR_clear_error();
  (void)SSL_shutdown(ssl_);
}

std::string Session::take_output() {
  answers_bytes_ = 0;
  return std::exchange(output_, {});
}

void Session::note(int result) {
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_WANT_READ:
      break;  // more has to arrive
    case SSL_ERROR_ZERO_RETURN:
      ended_ = true;
      break;
    default:
      failure_reason_ = lacks_dialled_name(ssl_)
                            ? Reason::kCertificateName
                            : classify_failure(ERR_GET_REASON(ERR_peek_last_error()));
      failure_ = reason_of(ssl_, shared_->kind == Context::Kind::kPeers);
      ERR_clear_error();
  }
}

}  // namespace ram::tls
