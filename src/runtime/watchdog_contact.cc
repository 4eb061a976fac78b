#include "runtime/watchdog_contact.h"

#include <unistd.h>

#include <cstring>
#include <string>
#include <vector>

#include "base/level.h"
#include "base/watchdog.h"
#include "consensus/replica.h"
#include "net/address.h"
#include "node/peer/member_description.h"
#include "runtime/peer_links.h"

namespace ram::node {
namespace {

bool has_own_token_hash(const consensus::Replica& replica) {
  const consensus::Server* const self = replica.committed().find(replica.id());
  if (self == nullptr) return false;
  const auto described = decode_description(self->description);
  return described && !described->token_hash.empty();
}

}  // namespace

void WatchdogContact::turn(Instant now, const NodeCore& core, const PeerLinks& links, Log& log) {
  if (watchdog::revoked() == nullptr) return;
  if (watchdog::revoked()->load()) {
    log.error("the watchdog has reported this node as crashed; exiting");
    watchdog::abort_revoked();
  }
  const consensus::Replica* const replica = core.replica();
  const LogIndex configuration =
      replica == nullptr ? LogIndex() : replica->committed_configuration_index();
  if (now < next_update_ && configuration == configuration_) return;
  next_update_ = now + core.node().timeouts().heartbeat;
  configuration_ = configuration;

  if (watchdog::take_death()) {
    is_announced_ = true;
    log.warning(
        "the watchdog process has died: if this node crashes, writes pause until its lease ends. "
        "Restart the node to get a new watchdog");
  }
  std::vector<watchdog::Target> targets;
  if (replica != nullptr) {
    for (const net::Endpoint& endpoint : links.endpoints_of(replica->latest())) {
      std::memcpy(&targets.emplace_back(), &endpoint.raw(), endpoint.raw_size());
    }
  }
  watchdog::set_targets(targets);
  // NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): only a replica has targets
  if (!is_announced_ && !targets.empty() && has_own_token_hash(*replica)) {
    is_announced_ = true;
    log.info("the watchdog will report a crash of process " + std::to_string(::getpid()));
  }
}

}  // namespace ram::node
