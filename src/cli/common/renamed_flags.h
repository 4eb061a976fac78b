// The former names of flags. They keep working, but the help and the messages use only the new
// ones.
//
// Immutable.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace ram::cli {

struct RenamedFlag {
  std::string_view subcommand;
  std::string_view former;  // both without their dashes
  std::string_view name;
};

inline constexpr std::array kRenamedFlags = {
    RenamedFlag{"serve", "found-from", "bootstrap-from"},
    RenamedFlag{"load", "fence-replicas", "block-replicas"}};

// Returns `name` itself unless it is a former name of a flag of `subcommand`.
inline std::string_view present_name(std::string_view subcommand, std::string_view name) {
  const auto* const found = std::ranges::find(kRenamedFlags, name, &RenamedFlag::former);
  return found != kRenamedFlags.end() && found->subcommand == subcommand ? found->name : name;
}

}  // namespace ram::cli
