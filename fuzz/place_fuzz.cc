// Fuzzes the position from which RAM.WATCH resumes, with raw bytes and with a valid prefix before
// them. An accepted position must print as text that parses to the same position.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "ram/change.h"

namespace {

void read(std::string_view text) {
  const std::optional<ram::Place> place = ram::Place::of(text);
  if (place) RAM_CHECK(ram::Place::of(place->text()) == place);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  read(text);
  read("18446744073709551615-3@5e1" + text);
  return 0;
}
