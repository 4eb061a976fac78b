#include "cli/serve/environment.h"

#include <algorithm>
#include <string_view>

#include "base/ascii.h"
#include "options/spelling.h"

namespace ram::cli {
namespace {

constexpr std::string_view kPrefix = "RAM_";

// What the other verbs read, and no option is named like.
constexpr std::string_view kOfVerbs = "RAM_USER";

// Read by the build, and often still set in the shell that then starts a node.
bool is_build_setting(std::string_view name) {
  return name == "RAM_LIBRAFT_SOURCE" || name == "RAM_LUA_SOURCE" || name == "RAM_LIBRAFT_ROOT";
}

// Kubernetes tells every pod of a Service "ram-clients": RAM_CLIENTS_SERVICE_HOST=10.0.0.7,
// RAM_CLIENTS_PORT=tcp://10.0.0.7:6379, RAM_CLIENTS_PORT_6379_TCP_ADDR=10.0.0.7 and more.
bool is_of_kubernetes(std::string_view name, std::string_view value) {
  return name.ends_with("_SERVICE_HOST") || name.find("_SERVICE_PORT") != std::string_view::npos ||
         name.find("_PORT_") != std::string_view::npos ||
         (name.ends_with("_PORT") && value.find("://") != std::string_view::npos);
}

}  // namespace

std::string variable_of(const OptionRow& row) {
  std::string name = std::string(kPrefix) + to_upper(row.name);
  std::ranges::replace(name, '-', '_');
  return name;
}

Status read_environment(const char* const* variables, OptionSources& sources,
                        std::vector<std::string>& unknown) {
  for (; *variables != nullptr; ++variables) {
    const std::string_view variable = *variables;
    if (!variable.starts_with(kPrefix)) continue;
    const std::string name(variable.substr(0, variable.find('=')));
    const std::string value(variable.substr(std::min(name.size() + 1, variable.size())));
    const auto row = std::ranges::find(option_table(), name, variable_of);
    if (row != option_table().end()) {
      if (Status wrong = sources.set(*row, value, name); !wrong.ok()) return wrong;
      continue;
    }
    if (is_of_kubernetes(name, value) || name == kOfVerbs || is_build_setting(name)) continue;
    if (const auto secret = meant_by(name.substr(kPrefix.size()), value);
        secret && secret->value == "FILE" && find_option(secret->option) != nullptr) {
      return Status::invalid(name + ": secrets are read from files; set " +
                             variable_of(*find_option(secret->option)) + " to the file's path");
    }
    const std::string meant = nearest(name.substr(kPrefix.size()), option_names());
    if (!meant.empty()) {
      return Status::invalid(name + ": there is no such variable; write " +
                             variable_of(*find_option(meant)));
    }
    unknown.push_back(name);
  }
  return {};
}

}  // namespace ram::cli
