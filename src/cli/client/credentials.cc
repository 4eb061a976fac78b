#include "cli/client/credentials.h"

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <utility>

#include "access/password_file.h"
#include "base/saved_text.h"
#include "cli/client/client_address.h"
#include "cli/common/flags.h"

namespace ram::cli {

bool exposes_password(const Credentials& credentials, const std::string& typed,
                      const std::string& address) {
  return !credentials.passwords.empty() && credentials.tls.authorities.empty() && is_here(typed) &&
         !is_here(address);
}

Result<Credentials> CredentialFlags::read() const {
  Credentials credentials{.user = user, .passwords = {}, .tls = tls};
  if (!tls.certificate.empty() && tls.authorities.empty()) {
    return Status::invalid("--tls-cert: TLS also needs the nodes' CA; add --tls-ca FILE");
  }
  if (!password_file.empty()) {
    Result<std::vector<std::string>> passwords = access::read_passwords(password_file);
    if (!passwords.ok()) {
      return Status::invalid("--password-file: " + passwords.status().message());
    }
    credentials.passwords = std::move(*passwords);
    for (const std::string& password : credentials.passwords) {
      const std::string doubt = doubtful_encoding(password);
      if (!doubt.empty()) credentials.doubt = password_file + " " + doubt;
    }
  } else if (const char* password = std::getenv("REDISCLI_AUTH")) {
    if (*password != '\0') credentials.passwords.emplace_back(password);
  }
  // A user may need none.
  if (!user.empty() && credentials.passwords.empty()) credentials.passwords.emplace_back();
  return credentials;
}

// CLI11's envname() would count the variable as typed, also in subcommands that were not chosen.
void add_address(CLI::App& app, std::string& address, const std::string& about) {
  address = default_address();
  app.add_option("address", address, about + ".\nDefault: RAM_ADDRESS, or else 127.0.0.1:6379")
      ->type_name("HOST:PORT");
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
  app.add_option("--tls-ca", flags.tls.authorities,
                 "Connect with TLS (to a --tls-listen address), and trust\n"
                 "this CA")
      ->check(check_not_empty)
      ->envname(kCaVariable)
      ->type_name("FILE");
  add_client_certificate(app, "--tls-", "the node", flags.tls);
}

void add_client_certificate(CLI::App& app, const std::string& prefix, const std::string& shown_to,
                            tls::Files& files) {
  const auto add = [&](const char* name, std::string& path, const std::string& help) {
    return app.add_option(prefix + name, path, help)->check(check_not_empty)->type_name("FILE");
  };
  CLI::Option* const certificate =
      add("cert", files.certificate, "A client certificate to present to " + shown_to);
  add("key", files.key, "Its private key, if that is not in the same file")->needs(certificate);
  add("key-password-file", files.key_password, "A file with the password of that key")
      ->needs(certificate);
}

}  // namespace ram::cli
