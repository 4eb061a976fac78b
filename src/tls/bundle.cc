#include "tls/bundle.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/pkcs7.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/saved_text.h"

namespace ram::tls {
namespace {

using Reader = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Pkcs7 = std::unique_ptr<PKCS7, decltype(&PKCS7_free)>;
using Pkcs12 = std::unique_ptr<PKCS12, decltype(&PKCS12_free)>;

// `bytes` must outlive the reader.
Reader reader_of(const std::string& bytes) {
  Reader reader(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), BIO_free);
  RAM_CHECK(reader != nullptr);
  return reader;
}

// Returns the text of a PEM file, or nullopt if the file is not PEM.
std::optional<std::string> pem_text(const std::string& bytes) {
  Result<std::string> text = plain_text(bytes);
  if (!text.ok() || text->find("-----BEGIN ") == std::string::npos) return std::nullopt;
  return std::move(*text);
}

// The error for a file in which nothing was found.
Status nothing_in(const std::string& bytes, const char* message) {
  return is_utf16(bytes) ? plain_text(bytes).status() : Status::invalid(message);
}

// Calls one of OpenSSL's d2i functions. Null: `der` is something else.
template <class T>
T* decode(T* (*from_der)(T**, const unsigned char**, long), const std::string& der) {
  const auto* begin = reinterpret_cast<const unsigned char*>(der.data());
  return from_der(nullptr, &begin, static_cast<long>(der.size()));
}

Status wrong_password(const std::string& password) {
  return Status::invalid(password.empty()
                             ? "is encrypted; pass its password with --tls-key-password-file FILE"
                             : "cannot be decrypted with the password in --tls-key-password-file");
}

// Each of these returns false, and adds nothing, if `der` is of another kind.

bool add_certificate(const std::string& der, Bundle& bundle) {
  Certificate certificate(decode(d2i_X509_AUX, der));
  if (certificate == nullptr) return false;
  bundle.certificates.push_back(std::move(certificate));
  return true;
}

bool add_revocation_list(const std::string& der, Bundle& bundle) {
  RevocationList list(decode(d2i_X509_CRL, der));
  if (list == nullptr) return false;
  bundle.revocation_lists.push_back(std::move(list));
  return true;
}

bool add_pkcs7(const std::string& der, Bundle& bundle) {
  const Pkcs7 message(decode(d2i_PKCS7, der), PKCS7_free);
  if (message == nullptr || !PKCS7_type_is_signed(message) || message->d.sign == nullptr) {
    return false;
  }
  while (X509* certificate = sk_X509_shift(message->d.sign->cert)) {
    bundle.certificates.emplace_back(certificate);
  }
  while (X509_CRL* list = sk_X509_CRL_shift(message->d.sign->crl)) {
    bundle.revocation_lists.emplace_back(list);
  }
  return true;
}

Status read_pkcs12(PKCS12* file, const std::string& password, Bundle& bundle, PrivateKey& key) {
  EVP_PKEY* found_key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  if (PKCS12_parse(file, password.c_str(), &found_key, &own, &others) != 1) {
    if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE) {
      return wrong_password(password);
    }
    return Status::invalid(
        "is a PKCS#12 file that OpenSSL cannot decrypt, perhaps because its cipher is obsolete; "
        "convert it with openssl pkcs12 -legacy -nodes -in FILE -out FILE.pem");
  }
  key.reset(found_key);
  if (own != nullptr) bundle.certificates.emplace_back(own);
  while (X509* other = sk_X509_shift(others)) bundle.certificates.emplace_back(other);
  sk_X509_free(others);
  return {};
}

struct PemBlock {
  std::string kind;
  std::string der;
};

std::optional<PemBlock> next_block(BIO* reader) {
  char* kind = nullptr;
  char* header = nullptr;
  unsigned char* der = nullptr;
  long size = 0;
  if (PEM_read_bio(reader, &kind, &header, &der, &size) != 1) return std::nullopt;
  PemBlock block{kind, std::string(reinterpret_cast<const char*>(der), static_cast<size_t>(size))};
  OPENSSL_free(kind);
  OPENSSL_free(header);
  OPENSSL_free(der);
  return block;
}

Status read_pem_blocks(const std::string& text, Bundle& bundle) {
  const Reader reader = reader_of(text);
  size_t number = 1;
  const auto damaged = [&number] {
    return Status::invalid("is damaged: its PEM block " + std::to_string(number) +
                           " cannot be read; copy the file again");
  };
  while (const std::optional<PemBlock> block = next_block(reader.get())) {
    const auto& [kind, der] = *block;
    if ((kind.ends_with("CERTIFICATE") && !add_certificate(der, bundle) &&
         !add_pkcs7(der, bundle)) ||  // Windows labels PKCS#7 as a certificate
        (kind == "X509 CRL" && !add_revocation_list(der, bundle)) ||
        (kind.starts_with("PKCS") && !add_pkcs7(der, bundle))) {
      return damaged();
    }
    ++number;
  }
  return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE ? Status() : damaged();
}

// Keeps OpenSSL from prompting on the terminal, and records that the key is encrypted.
struct PasswordSource {
  std::string_view password;
  bool was_asked = false;

  static int supply(char* to, int size, int /*encrypts*/, void* self) {
    auto& source = *static_cast<PasswordSource*>(self);
    source.was_asked = true;
    if (source.password.empty()) return -1;
    return static_cast<int>(source.password.copy(to, static_cast<size_t>(size)));
  }
};

}  // namespace

void OpenSslFree::operator()(X509* certificate) const {
  X509_free(certificate);
}

void OpenSslFree::operator()(X509_CRL* list) const {
  X509_CRL_free(list);
}

void OpenSslFree::operator()(EVP_PKEY* key) const {
  EVP_PKEY_free(key);
}

Result<Bundle> read_bundle(const std::string& bytes, const std::string& password) {
  Bundle bundle;
  Status status;
  if (const std::optional<std::string> text = pem_text(bytes)) {
    status = read_pem_blocks(*text, bundle);
  } else if (const Pkcs12 file{decode(d2i_PKCS12, bytes), PKCS12_free}) {
    PrivateKey unused;
    status = read_pkcs12(file.get(), password, bundle, unused);
  } else if (!add_certificate(bytes, bundle)) {
    add_pkcs7(bytes, bundle);
  }
  ERR_clear_error();
  if (!status.ok()) return status;
  if (bundle.certificates.empty()) {
    return nothing_in(bytes, "contains no certificate (PEM, DER, PKCS#7 or PKCS#12)");
  }
  return bundle;
}

Result<PrivateKey> read_private_key(const std::string& bytes, const std::string& password) {
  PasswordSource source{.password = password};
  PrivateKey key;
  Status status;
  if (const std::optional<std::string> text = pem_text(bytes)) {
    key.reset(
        PEM_read_bio_PrivateKey(reader_of(*text).get(), nullptr, PasswordSource::supply, &source));
  } else if (const Pkcs12 file{decode(d2i_PKCS12, bytes), PKCS12_free}) {
    Bundle unused;
    status = read_pkcs12(file.get(), password, unused, key);
  } else {
    key.reset(
        d2i_PKCS8PrivateKey_bio(reader_of(bytes).get(), nullptr, PasswordSource::supply, &source));
    if (key == nullptr) key.reset(decode(d2i_AutoPrivateKey, bytes));
  }
  ERR_clear_error();
  if (!status.ok()) return status;
  if (key != nullptr) return key;
  return source.was_asked ? wrong_password(password)
                          : nothing_in(bytes, "contains no private key (PEM, DER or PKCS#12)");
}

bool order_chain(std::vector<Certificate>& certificates, const EVP_PKEY* key) {
  auto next = certificates.begin();
  // Moves the first of the remaining certificates that fits to `next`.
  const auto append = [&](const auto& fits) {
    const auto found = std::find_if(next, certificates.end(), fits);
    if (found == certificates.end()) return false;
    std::rotate(next, found, found + 1);
    ++next;
    return true;
  };
  const bool has_own = append(
      [key](const Certificate& each) { return X509_check_private_key(each.get(), key) == 1; });
  const auto issued_last = [&next](const Certificate& each) {
    return X509_check_issued(each.get(), (next - 1)->get()) == X509_V_OK;
  };
  while (has_own && append(issued_last)) {
  }
  ERR_clear_error();
  return has_own;
}

}  // namespace ram::tls
