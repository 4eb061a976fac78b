// What one side shows to prove who it is, and what it takes from others: read from files.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"
#include "ram/status.h"

namespace ram::tls {

// Paths; empty: none.
struct Files {
  std::string certificate;  // with what stands between it and its authority, if anything, behind it
  std::string key;
  std::string authorities;
  std::string secrets;
  std::string secrets_text;  // no path: the contents, instead of a file of secrets
  std::string key_password;
  bool requires_client_certificates = false;  // no path either; only for Context::for_clients

  bool has_secrets() const { return !secrets.empty() || !secrets_text.empty(); }
};

// Whether nodes that have these show each other certificates. Those that clients want to see, and
// nobody vouches for among peers, are of no use there; nor are any where a secret is demanded.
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
  std::vector<std::string> secrets;  // the first is shown, all are taken
  std::string key_password;
};

// A secret that everybody on this machine may read is worth a warning.
// Errors: kInvalid, "OPTION: FILE ...".
Result<Credentials> read_credentials(const Files& files, Log& log);

// What is wrong with the file of an option: "tls-key: /etc/ram/key.pem has no key in it".
Status file_trouble(std::string_view option, const std::string& path, const std::string& what);

}  // namespace ram::tls
