// How a subcommand authenticates to a node, and the node to it: the --tls flags, --user,
// --password-file, RAM_PASSWORD_FILE and REDISCLI_AUTH. A password is never on the command line,
// where every user of the machine can see it.
#pragma once

#include <string>
#include <vector>

#include "ram/status.h"
#include "tls/credentials.h"

namespace CLI {
class App;
}

namespace ram::cli {

struct Credentials {
  std::string user;  // empty: `default`
  // A password file has several during a rotation. The first one that the node accepts is used.
  std::vector<std::string> passwords;
  tls::Files tls;  // without a CA, the connection is plain
};

// Whether connecting to `address` would send a password over the network in clear. A user who
// `typed` a local address has not agreed to that.
bool exposes_password(const Credentials& credentials, const std::string& typed,
                      const std::string& address);

struct CredentialFlags {
  std::string user;
  std::string password_file;
  tls::Files tls;

  // Reads the password from the file, or from the environment. kInvalid: the file is not valid.
  Result<Credentials> read() const;
};

void add_credentials(CLI::App& app, CredentialFlags& flags);

// The flags for a client certificate: PREFIXcert, PREFIXkey and PREFIXkey-password-file.
void add_client_certificate(CLI::App& app, const std::string& prefix, const std::string& shown_to,
                            tls::Files& files);

}  // namespace ram::cli
