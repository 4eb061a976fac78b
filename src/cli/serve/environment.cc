#include "cli/serve/environment.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "base/ascii.h"
#include "cli/client/client_address.h"
#include "cli/client/credentials.h"
#include "cli/common/renamed_flags.h"
#include "options/spelling.h"

namespace ram::cli {
namespace {

constexpr std::string_view kPrefix = "RAM_";

// Read by the other subcommands, and often set in the shell that starts a node.
bool is_client_setting(std::string_view name) {
  return name == "RAM_USER" || name == kAddressVariable || name == kCaVariable;
}

// Read by the build, and often still set in the shell that then starts a node.
bool is_build_setting(std::string_view name) {
  return name == "RAM_LIBRAFT_SOURCE" || name == "RAM_LUA_SOURCE" || name == "RAM_LIBRAFT_ROOT";
}

// For a Service "ram-clients", Kubernetes sets in every pod: RAM_CLIENTS_SERVICE_HOST=10.0.0.7,
// RAM_CLIENTS_PORT=tcp://10.0.0.7:6379, RAM_CLIENTS_PORT_6379_TCP_ADDR=10.0.0.7 and more.
bool is_of_kubernetes(std::string_view name, std::string_view value) {
  return name.ends_with("_SERVICE_HOST") || name.find("_SERVICE_PORT") != std::string_view::npos ||
         name.find("_PORT_") != std::string_view::npos ||
         (name.ends_with("_PORT") && value.find("://") != std::string_view::npos);
}

std::string variable_of_flag(std::string_view flag) {
  std::string name = std::string(kPrefix) + to_upper(flag);
  std::ranges::replace(name, '-', '_');
  return name;
}

// The option that the variable sets, by its present or its former name. Null if there is none.
const OptionRow* option_of_variable(const std::string& name) {
  for (const RenamedFlag& flag : kRenamedFlags) {
    if (name == variable_of_flag(flag.former)) return find_option(flag.name);
  }
  const auto row = std::ranges::find(option_table(), name, variable_of);
  return row == option_table().end() ? nullptr : &*row;
}

}  // namespace

std::string variable_of(const OptionRow& row) {
  return variable_of_flag(row.name);
}

Status read_environment(const char* const* variables, OptionSources& sources,
                        std::vector<std::string>& unknown) {
  std::map<const OptionRow*, std::string> set_by;
  for (; *variables != nullptr; ++variables) {
    const std::string_view variable = *variables;
    if (!variable.starts_with(kPrefix)) continue;
    const std::string name(variable.substr(0, variable.find('=')));
    const std::string value(variable.substr(std::min(name.size() + 1, variable.size())));
    if (const OptionRow* const row = option_of_variable(name)) {
      if (const std::string& first = set_by.try_emplace(row, name).first->second; first != name) {
        return Status::invalid(std::string(name).append(": ").append(first).append(
            " sets the same option; unset one of them"));
      }
      if (Status wrong = sources.set(*row, value, name); !wrong.ok()) return wrong;
      continue;
    }
    if (is_of_kubernetes(name, value) || is_client_setting(name) || is_build_setting(name))
      continue;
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

Status check_unknown_variables(const std::vector<std::string>& unknown,
                               const OptionSources& sources) {
  for (const std::string& name : unknown) {
    if ((name == "RAM_DIR" || name.starts_with("RAM_DATA_")) && !sources.is_set("data-dir")) {
      return Status::invalid(name +
                             ": there is no such variable, so this node would keep its data in "
                             "memory only; write RAM_DATA_DIR, or unset it");
    }
    if (name.starts_with("RAM_PASSWORD_") && !sources.is_set("password-file")) {
      return Status::invalid(name +
                             ": there is no such variable, so this node would have no password; "
                             "write RAM_PASSWORD_FILE, or unset it");
    }
  }
  return {};
}

}  // namespace ram::cli
