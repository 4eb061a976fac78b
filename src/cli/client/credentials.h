// As whom the verbs ask a node, and how they know it: --tls-ca; --user and --password-file,
// RAM_PASSWORD_FILE, and REDISCLI_AUTH as redis-cli has it. A password is never on the command
// line, where all who are on the machine see it.
#pragma once

#include <string>
#include <vector>

#include "ram/status.h"

namespace CLI {
class App;
}

namespace ram::cli {

struct Credentials {
  std::string user;  // empty: `default`
  // Of a file that is being changed: the first that the node takes.
  std::vector<std::string> passwords;
  // Who issues the nodes' certificates, a PEM file; empty: TLS is not spoken.
  std::string authorities;
};

struct CredentialFlags {
  std::string user;
  std::string password_file;
  std::string authorities;

  // Reads the file, or what the environment has. kInvalid: the file is not as it should be.
  Result<Credentials> read() const;
};

void add_credentials(CLI::App& app, CredentialFlags& flags);

}  // namespace ram::cli
