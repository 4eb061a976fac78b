// Fuzzes the file of secrets, and the pre-shared key identity that a peer presents.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/saved_text.h"
#include "tls/secrets.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ram;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  // The fuzzer does not know this secret, so no identity that it invents may match it.
  static const std::vector<std::string> unknown = {"3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b"};
  const std::optional<tls::Shown> shown = tls::find_shown(unknown, bytes);
  RAM_CHECK(!shown || tls::identity_of(unknown.front(), shown->name) == bytes);

  const Result<std::string> text = plain_text(bytes);
  if (!text.ok()) return 0;
  RAM_CHECK(text->find('\r') == std::string::npos && text->find('\0') == std::string::npos);
  RAM_CHECK(("\n" + *text).find("\n\uFEFF") == std::string::npos);
  (void)doubtful_comment(*text);
  const Result<std::vector<std::string>> secrets = tls::parse_secrets(*text);
  if (!secrets.ok()) return 0;
  RAM_CHECK(!secrets->empty() && secrets->size() <= tls::kSecretsMax);
  std::string again;
  for (const std::string& secret : *secrets) {
    RAM_CHECK(secret.size() >= tls::kSecretBytesMin && secret.size() <= tls::kSecretBytesMax);
    RAM_CHECK(tls::find_shown(*secrets, tls::identity_of(secret, "1"))->name == "1");
    again += " " + secret + "\r\n";  // after a space, a secret may begin with a byte order mark
  }
  RAM_CHECK(*tls::parse_secrets(*plain_text("\xEF\xBB\xBF" + again)) == *secrets);
  return 0;
}
