#include <string>

#include "base/preview.h"
#include "cli/common/verb.h"
#include "ram/version.h"

namespace ram::cli {

Verb add_version(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("version", "Print the version");
  return {app, [] {
            return finish("version", name_and_version() + " (wire version " +
                                         std::to_string(kWireVersion) + ")\n");
          }};
}

}  // namespace ram::cli
