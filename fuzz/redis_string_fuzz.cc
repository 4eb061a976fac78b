// What RESTORE is given. Random bytes hardly ever have the right sum, so they get it here.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "resp/protocol/redis_string.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ram;
  std::string payload(reinterpret_cast<const char*>(data), size);
  (void)resp::from_redis(payload);
  resp::seal(payload);
  const Result<std::string> value = resp::from_redis(payload);
  if (!value.ok()) return 0;
  RAM_CHECK(*resp::from_redis(resp::to_redis(*value)) == *value);
  return 0;
}
