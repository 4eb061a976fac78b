#include "resp/protocol/words.h"

#include "base/limits.h"

namespace ram::resp {

void answer_time(int64_t wall_us, Reply& reply) {
  constexpr int64_t kSecond = 1'000'000;
  reply.array(2);
  reply.bulk(std::to_string(wall_us / kSecond));
  reply.bulk(std::to_string(wall_us % kSecond));
}

std::string value_too_long() {
  return "ERR string exceeds maximum allowed size (" + std::to_string(kValueBytesMax) + " bytes)";
}

}  // namespace ram::resp
