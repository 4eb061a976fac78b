#include "tls/testing/test_certificates.h"

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>

#include <functional>
#include <memory>

#include "base/check.h"

namespace ram::tls {
namespace {

std::string written(const std::function<int(BIO*)>& write) {
  const std::unique_ptr<BIO, int (*)(BIO*)> bio(BIO_new(BIO_s_mem()), BIO_free);
  RAM_CHECK(write(bio.get()) == 1);
  char* text = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &text);
  return {text, static_cast<size_t>(size)};
}

void extend(X509* certificate, int what, const std::string& value) {
  if (value.empty()) return;
  const std::unique_ptr<X509_EXTENSION, void (*)(X509_EXTENSION*)> extension(
      X509V3_EXT_conf_nid(nullptr, nullptr, what, value.c_str()), X509_EXTENSION_free);
  RAM_CHECK(extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1);
}

// Self-signed unless there is an `issuer`. It has a new key unless there is an `old_key`.
Issued make(const Subject& subject, bool authority, const Issued* issuer,
            const std::string& old_key = "") {
  const auto reader = [](const std::string& text) {
    return std::unique_ptr<BIO, int (*)(BIO*)>(
        BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free);
  };
  const std::unique_ptr<X509, void (*)(X509*)> made(X509_new(), X509_free);
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(
      !old_key.empty()  ? PEM_read_bio_PrivateKey(reader(old_key).get(), nullptr, nullptr, nullptr)
      : subject.is_weak ? EVP_RSA_gen(1024)
                        : EVP_EC_gen("P-256"),
      EVP_PKEY_free);
  RAM_CHECK(made != nullptr && key != nullptr);
  static long serial = 0;
  X509_set_version(made.get(), X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(made.get()), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(made.get()), -3600);
  X509_gmtime_adj(X509_getm_notAfter(made.get()), subject.seconds);
  X509_set_pubkey(made.get(), key.get());
  if (!subject.name.empty()) {
    RAM_CHECK(
        X509_NAME_add_entry_by_txt(X509_get_subject_name(made.get()), "CN", MBSTRING_UTF8,
                                   reinterpret_cast<const unsigned char*>(subject.name.data()),
                                   static_cast<int>(subject.name.size()), -1, 0) == 1);
  }
  if (authority) extend(made.get(), NID_basic_constraints, "critical,CA:TRUE");
  extend(made.get(), NID_ext_key_usage, subject.uses);
  if (!authority) extend(made.get(), NID_subject_alt_name, subject.hosts);

  if (issuer == nullptr) {
    X509_set_issuer_name(made.get(), X509_get_subject_name(made.get()));
    RAM_CHECK(X509_sign(made.get(), key.get(), EVP_sha256()) > 0);
  } else {
    const std::unique_ptr<X509, void (*)(X509*)> signer(
        PEM_read_bio_X509(reader(issuer->certificate).get(), nullptr, nullptr, nullptr), X509_free);
    const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> signing(
        PEM_read_bio_PrivateKey(reader(issuer->key).get(), nullptr, nullptr, nullptr),
        EVP_PKEY_free);
    X509_set_issuer_name(made.get(), X509_get_subject_name(signer.get()));
    RAM_CHECK(X509_sign(made.get(), signing.get(), EVP_sha256()) > 0);
  }
  return {written([&](BIO* bio) { return PEM_write_bio_X509(bio, made.get()); }),
          written([&](BIO* bio) {
            return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

}  // namespace

TestAuthority::TestAuthority(const std::string& name, long seconds, const TestAuthority* issuer)
    : name_(name),
      own_(make({.name = name, .seconds = seconds}, /*authority=*/true,
                issuer != nullptr ? &issuer->own_ : nullptr)) {}

TestAuthority TestAuthority::renewed(long seconds, const TestAuthority* issuer) const {
  TestAuthority next = *this;
  next.own_ = make({.name = name_, .seconds = seconds}, /*authority=*/true,
                   issuer != nullptr ? &issuer->own_ : nullptr, own_.key);
  return next;
}

Issued TestAuthority::issue(const Subject& subject) const {
  return make(subject, /*authority=*/false, &own_);
}

}  // namespace ram::tls
