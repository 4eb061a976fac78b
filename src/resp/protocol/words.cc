#include "resp/protocol/words.h"

#include "base/limits.h"

namespace ram::resp {

std::string value_too_long() {
  return "ERR string exceeds maximum allowed size (" + std::to_string(kValueBytesMax) + " bytes)";
}

}  // namespace ram::resp
