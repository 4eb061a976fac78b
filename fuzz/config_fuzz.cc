// Fuzzes the file of --config. Parsing must yield either an error message, or options whose printed
// values parse to the same values.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "cli/serve/config_file.h"
#include "options/option_text.h"

namespace {

using namespace ram;

// `text` is the printed form of a value.
void check(const OptionRow& row, const std::string& text) {
  ServeOptions again;
  if (!read_option(row, text, again).empty() || option_text(row, again) != text) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cli::OptionSources sources;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const Status status = cli::read_config(bytes, "ram.toml", sources);
  if (!status.ok() && !status.message().starts_with("ram.toml")) std::abort();
  for (const OptionRow& row : option_table()) {
    if (status.ok() && sources.is_set(row.name)) check(row, option_text(row, sources.options()));
  }
  return 0;
}
