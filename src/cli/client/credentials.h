// How a subcommand authenticates to a node, and the node to it: the --tls flags, --user,
// --password-file, their variables and REDISCLI_AUTH. A password is never on the command line,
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

// Not RAM_TLS_CA, which is an option of `ram serve`. A node may have that for its peers and still
// serve clients without TLS.
inline constexpr const char* kCaVariable = "RAM_CA_FILE";

struct Credentials {
  std::string user;  // empty: `default`
  // A password file has several during a rotation. The first one that the node accepts is used.
  std::vector<std::string> passwords;
  tls::Files tls;  // without a CA, the connection is plain
  // Why the password file may be the cause of a refused login. Usually empty.
  std::string doubt = {};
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

// The optional argument `address`. Its help begins with `about`.
void add_address(CLI::App& app, std::string& address, const std::string& about);

void add_credentials(CLI::App& app, CredentialFlags& flags);

// The flags for a client certificate: PREFIXcert, PREFIXkey and PREFIXkey-password-file.
void add_client_certificate(CLI::App& app, const std::string& prefix, const std::string& shown_to,
                            tls::Files& files);

}  // namespace ram::cli
