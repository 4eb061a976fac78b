// Fuzzes a TLS peer port. An unauthenticated sender must never be accepted, or cause a crash.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/check.h"
#include "tls/context.h"
#include "tls/session.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ram::tls;
  if (size == 0) return 0;
  static const Context context =
      *Context::for_peers({.from = {},
                           .certificate = {},
                           .key = {},
                           .authorities = {},
                           .secrets = {"3f9c01b2a7d44e5f8a6b7c8d9e0f1a2b"}});
  std::string_view rest(reinterpret_cast<const char*>(data) + 1, size - 1);
  const size_t portion = size_t{1} + data[0];
  const std::unique_ptr<Session> listener = context.accept();
  std::array<char, 100> room;
  while (!rest.empty()) {
    listener->receive(rest.substr(0, portion));
    rest.remove_prefix(std::min(portion, rest.size()));
    RAM_CHECK(listener->read(room) == 0);
    RAM_CHECK(!listener->established());
  }
  return 0;
}
