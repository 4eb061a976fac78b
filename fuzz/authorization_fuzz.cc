// Fuzzes the HTTP Authorization header. Any input must yield either a login or none.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "http/authorization.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view header(reinterpret_cast<const char*>(data), size);
  const auto login = ram::http::read_authorization(header);
  if (login) RAM_CHECK(login->name.size() + login->password.size() < size);
  return 0;
}
