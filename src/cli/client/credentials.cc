#include "cli/client/credentials.h"

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <utility>

#include "access/password_file.h"
#include "cli/common/flags.h"

namespace ram::cli {

Result<Credentials> CredentialFlags::read() const {
  Credentials credentials{.user = user, .passwords = {}, .authorities = authorities};
  if (!password_file.empty()) {
    Result<std::vector<std::string>> passwords = access::read_passwords(password_file);
    if (!passwords.ok()) {
      return Status::invalid("--password-file: " + passwords.status().message());
    }
    credentials.passwords = std::move(*passwords);
  } else if (const char* password = std::getenv("REDISCLI_AUTH")) {
    if (*password != '\0') credentials.passwords.emplace_back(password);
  }
  // A user may need none.
  if (!user.empty() && credentials.passwords.empty()) credentials.passwords.emplace_back();
  return credentials;
}

void add_credentials(CLI::App& app, CredentialFlags& flags) {
  app.add_option("--user", flags.user, "The user to log in as. Default: `default`")
      ->check(check_not_empty)
      ->envname("RAM_USER")
      ->type_name("NAME");
  app.add_option("--password-file", flags.password_file,
                 "A file with the password; several lines are tried in turn.\n"
                 "Default: the password in REDISCLI_AUTH")
      ->check(check_not_empty)
      ->envname("RAM_PASSWORD_FILE")
      ->type_name("FILE");
  app.add_option("--tls-ca", flags.authorities,
                 "Connect with TLS (to a --tls-listen address), and trust\n"
                 "this CA")
      ->check(check_not_empty)
      ->type_name("FILE");
}

}  // namespace ram::cli
