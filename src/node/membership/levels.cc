#include "node/membership/levels.h"

#include <algorithm>
#include <array>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// By level.
constexpr std::array<const char*, 6> kFirstVersions = {"ram 0.1", "ram 0.2", "ram 0.3",
                                                       "ram 0.4", "ram 0.5", "ram 0.6"};
static_assert(kFirstVersions.size() == static_cast<size_t>(kLevelOfThis) + 1);

std::string number_of(Level level) {
  return std::to_string(static_cast<unsigned>(level));
}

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

std::string first_version_of(Level level) {
  const auto number = static_cast<size_t>(level);
  return number < kFirstVersions.size() ? kFirstVersions[number]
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

}  // namespace ram::node
