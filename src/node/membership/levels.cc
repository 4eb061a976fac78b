#include "node/membership/levels.h"

#include <algorithm>
#include <array>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// By level, from kLevelServedMin on.
constexpr std::array kFirstVersions = {"ram 0.6"};
constexpr size_t kFirstNamedLevel = static_cast<size_t>(kLevelServedMin);
static_assert(kFirstNamedLevel + kFirstVersions.size() == static_cast<size_t>(kLevelOfThis) + 1);

}  // namespace

Level level_of(const std::string& description) {
  const auto decoded = decode_description(description);
  return decoded ? decoded->level : kLevelZero;
}

Level common_level(const consensus::Configuration& members) {
  Level common = level_of(members.servers.front().description);
  for (const consensus::Server& server : members.servers) {
    common = std::min(common, level_of(server.description));
  }
  return common;
}

bool has_majority_at(Level level, const consensus::Configuration& members) {
  const auto supports = [level](const consensus::Server& server) {
    return server.role == consensus::Role::kVoter && level_of(server.description) >= level;
  };
  return static_cast<size_t>(std::ranges::count_if(members.servers, supports)) >=
         members.majority();
}

std::string number_of(Level level) {
  return std::to_string(static_cast<unsigned>(level));
}

std::string first_version_of(Level level) {
  const size_t index = static_cast<size_t>(level) - kFirstNamedLevel;
  return index < kFirstVersions.size() ? kFirstVersions[index]
                                       : "a version with level " + number_of(level);
}

std::string what_runs(const std::string& description) {
  const auto decoded = decode_description(description);
  if (!decoded) return "a node does not report its version";
  return decoded->name + (decoded->holds ? " holds level " + number_of(decoded->level)
                                         : " runs " + decoded->version);
}

std::string who_is_below(Level level, const consensus::Configuration& members) {
  std::string who;
  for (const consensus::Server& server : members.servers) {
    if (level_of(server.description) >= level) continue;
    who += (who.empty() ? "" : ", ") + what_runs(server.description);
  }
  return who;
}

Status too_old_to_upgrade(const std::string& cause) {
  return Status::invalid(
      cause +
      ", so this version cannot run beside it. Start this node with its previous version, upgrade "
      "node by node to ram 0.9.0, remove --hold-level, and run `ram raise`. Or, if the nodes have "
      "--data-dir, stop them all, and start them with this version. If the others are upgraded "
      "already, stop or upgrade that one (docs/operating/maintain.md#upgrade)");
}

}  // namespace ram::node
