#include "node/membership/voter_rules.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

bool is_disk_voter(const consensus::Server& server) {
  return server.role == consensus::Role::kVoter && has_disk(server.description);
}

size_t count_disk_voters(const consensus::Configuration& members) {
  return static_cast<size_t>(std::ranges::count_if(members.servers, is_disk_voter));
}

}  // namespace

bool is_durable(const consensus::Configuration& members) {
  return count_disk_voters(members) >= members.majority();
}

bool disks_allow_promotion(const consensus::Configuration& members,
                           const consensus::Server& standby, bool replaces_last_voter) {
  const std::optional<MemberDescription> described = decode_description(standby.description);
  if (!described || described->disk) return true;
  if (described->disk_pending) return false;
  return replaces_last_voter || members.voters() == 2 || !is_durable(members);
}

bool disks_allow_demotion(const consensus::Configuration& members, const consensus::Server& member,
                          bool has_successor, size_t kept) {
  if (!is_disk_voter(member) || !is_durable(members)) return true;
  const size_t disks = count_disk_voters(members) - 1;
  const bool stays_durable = 2 * disks > members.voters() - 1;
  // A successor restores the number, so it also helps a cluster that is below `kept`.
  return stays_durable && (has_successor ? disks + 1 >= kDiskVotersMin : disks >= kept);
}

}  // namespace ram::node
