// The certificates, revocation lists and private key in one file, in the formats that CAs deliver:
// PEM (also with TRUSTED CERTIFICATE and PKCS7 blocks), DER, PKCS#7 and PKCS#12.
//
// Pure functions. Error messages continue a sentence that begins with the file's name.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "ram/status.h"

struct X509_crl_st;
struct evp_pkey_st;
struct x509_st;

namespace ram::tls {

struct OpenSslFree {
  void operator()(x509_st* certificate) const;
  void operator()(X509_crl_st* list) const;
  void operator()(evp_pkey_st* key) const;
};
using Certificate = std::unique_ptr<x509_st, OpenSslFree>;
using RevocationList = std::unique_ptr<X509_crl_st, OpenSslFree>;
using PrivateKey = std::unique_ptr<evp_pkey_st, OpenSslFree>;

struct Bundle {
  std::vector<Certificate> certificates;  // at least one
  std::vector<RevocationList> revocation_lists;
};

// `password` decrypts a PKCS#12 file or a key; empty: none was given. Errors: kInvalid.
Result<Bundle> read_bundle(const std::string& bytes, const std::string& password);
Result<PrivateKey> read_private_key(const std::string& bytes, const std::string& password);

// Moves the first certificate of `key` to the front, and puts each issuer after the certificate
// that it signed, as TLS 1.2 requires. Returns false if no certificate belongs to `key`.
bool order_chain(std::vector<Certificate>& certificates, const evp_pkey_st* key);

}  // namespace ram::tls
