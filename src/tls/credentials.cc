#include "tls/credentials.h"

#include <algorithm>
#include <utility>

#include "base/reason.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "tls/secrets.h"

namespace ram::tls {
namespace {

// A system's bundle of all trusted CAs has about 200 KiB.
constexpr size_t kFileBytesMax = size_t{4} << 20;

Status read(std::string_view option, const std::string& path, std::string& text) {
  if (path.empty()) return {};
  Result<std::string> read = read_text_file(path, kFileBytesMax);
  if (!read.ok()) return file_trouble(option, path, read.status().message());
  text = std::move(*read);
  return {};
}

Status read_bytes(std::string_view option, const std::string& path, std::string& bytes) {
  if (path.empty()) return {};
  Result<std::string> read = read_whole_file(path, kFileBytesMax);
  if (!read.ok()) return file_trouble(option, path, read.status().message());
  // A file is empty for a moment while another program writes it.
  if (read->empty()) return file_trouble(option, path, "is empty");
  bytes = std::move(*read);
  return {};
}

// The whole first line, as `openssl -passin file:` reads it.
Status read_key_password(const std::string& path, std::string& password) {
  constexpr std::string_view kOption = "tls-key-password-file";
  if (Status status = read(kOption, path, password); !status.ok()) return status;
  password.erase(std::min(password.find('\n'), password.size()));
  if (path.empty() || !password.empty()) return {};
  return file_trouble(kOption, path, "has no password on its first line");
}

void warn_if_open(std::string_view option, const std::string& path, Log& log) {
  const std::string open = open_to_everyone(path);
  if (!open.empty()) log.warning("--" + file_trouble(option, path, open).message());
}

}  // namespace

Status file_trouble(std::string_view option, const std::string& path, const std::string& what) {
  return with_reason(Reason::kTlsFile,
                     Status::invalid(std::string(option) + ": " + printable(path) + " " + what));
}

Result<Credentials> read_credentials(const Files& files, Log& log) {
  Credentials credentials{.from = files};
  if (Status status = read_bytes("tls-cert", files.certificate, credentials.certificate);
      !status.ok()) {
    return status;
  }
  if (Status status = read_bytes("tls-key", files.key, credentials.key); !status.ok())
    return status;
  if (Status status = read_bytes("tls-ca", files.authorities, credentials.authorities);
      !status.ok()) {
    return status;
  }
  if (Status status = read_key_password(files.key_password, credentials.key_password);
      !status.ok()) {
    return status;
  }
  constexpr std::string_view kSecretOption = "cluster-secret-file";
  std::string secrets;
  if (Status status = read(kSecretOption, files.secrets, secrets); !status.ok()) return status;
  if (!files.secrets.empty()) {
    Result<std::vector<std::string>> parsed = parse_secrets(secrets);
    if (!parsed.ok()) return file_trouble(kSecretOption, files.secrets, parsed.status().message());
    credentials.secrets = std::move(*parsed);
  }
  if (!files.secrets_text.empty()) {
    if (!files.secrets.empty()) {
      return Status::invalid("cluster_secret and cluster_secret_file are both set; set only one");
    }
    Result<std::vector<std::string>> parsed = parse_secrets(files.secrets_text);
    if (!parsed.ok()) return Status::invalid("cluster_secret: " + parsed.status().message());
    credentials.secrets = std::move(*parsed);
  }
  if (const std::string doubt = doubtful_comment(secrets); !doubt.empty()) {
    log.warning("--" + file_trouble(kSecretOption, files.secrets, doubt).message());
  }
  if (const std::string doubt = doubtful_encoding(credentials.key_password); !doubt.empty()) {
    log.warning("--" + file_trouble("tls-key-password-file", files.key_password, doubt).message());
  }
  warn_if_open("tls-key", files.key, log);
  warn_if_open("tls-key-password-file", files.key_password, log);
  warn_if_open(kSecretOption, files.secrets, log);
  return credentials;
}

}  // namespace ram::tls
