// The certificates, revocation lists and private key in one file, in the formats that CAs deliver:
// PEM (also with TRUSTED CERTIFICATE and PKCS7 blocks), DER, PKCS#7 and PKCS#12.
//
// Pure functions. Error messages continue a sentence that begins with the file's name.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <vector>

#include "ram/status.h"

namespace ram::tls {

struct OpenSslFree {
  void operator()(X509* certificate) const;
  void operator()(X509_CRL* list) const;
  void operator()(EVP_PKEY* key) const;
};
using Certificate = std::unique_ptr<X509, OpenSslFree>;
using RevocationList = std::unique_ptr<X509_CRL, OpenSslFree>;
using PrivateKey = std::unique_ptr<EVP_PKEY, OpenSslFree>;

struct Bundle {
  std::vector<Certificate> certificates;  // at least one
  std::vector<RevocationList> revocation_lists;
};

// `password` decrypts a PKCS#12 file or a key; empty: none was given. Errors: kInvalid.
Result<Bundle> read_bundle(const std::string& bytes, const std::string& password);
Result<PrivateKey> read_private_key(const std::string& bytes, const std::string& password);

// Moves the first certificate of `key` to the front, and puts each issuer after the certificate
// that it signed, as TLS 1.2 requires. Returns false if no certificate belongs to `key`.
bool order_chain(std::vector<Certificate>& certificates, const EVP_PKEY* key);

}  // namespace ram::tls
