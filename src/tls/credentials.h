// The credentials that one side presents, and those that it accepts from others, read from files.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"
#include "ram/status.h"

namespace ram::tls {

// Paths; empty: none.
struct Files {
  std::string certificate;  // followed by its intermediate certificates, if any
  std::string key;
  std::string authorities;
  std::string secrets;
  std::string secrets_text;  // not a path: the secrets themselves, instead of a file
  std::string key_password;
  bool requires_client_certificates = false;  // no path either; only for Context::for_clients

  bool has_secrets() const { return !secrets.empty() || !secrets_text.empty(); }
};

// Whether nodes with these files authenticate each other by certificate. A certificate without a CA
// to verify it only serves clients. Peers also use no certificates if a secret is required.
inline bool peers_show_certificates(const Files& files, bool secret_optional) {
  return !files.certificate.empty() && !files.authorities.empty() &&
         (!files.has_secrets() || secret_optional);
}

struct Credentials {
  Files from;  // for messages
  // The bytes of the files, in any format of tls/bundle.h.
  std::string certificate;
  std::string key;
  std::string authorities;
  std::vector<std::string> secrets;  // the first is presented; all are accepted
  std::string key_password;
};

// Logs a warning if a secret is world-readable. Errors: kInvalid, "OPTION: FILE ...".
Result<Credentials> read_credentials(const Files& files, Log& log);

// What is wrong with the file of an option: "tls-key: /etc/ram/key.pem has no key in it".
Status file_trouble(std::string_view option, const std::string& path, const std::string& what);

}  // namespace ram::tls
