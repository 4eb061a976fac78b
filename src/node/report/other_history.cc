#include "node/report/other_history.h"

#include <optional>

#include "node/peer/member_description.h"

namespace ram::node {

bool hears_other_history(const LocalNode& node, Instant now) {
  // A leader on an old copy is refused before the replica sees it.
  return (node.replica().refused().id || node.no_quorum(now)) &&
         node.leader_watch().refused_leader_heard() > now - node.timeouts().no_quorum;
}

std::string other_history_reason(const LocalNode& node, Instant now, NodeId refused) {
  if (!hears_other_history(node, now)) return "";
  const consensus::Server* const server = node.replica().latest().find(refused);
  const std::optional<MemberDescription> leader =
      server != nullptr ? decode_description(server->description) : std::nullopt;
  return "the leader " + (leader ? leader->name + " " : "") +
         "lacks writes that this node has committed, probably because data directories were rolled "
         "back or restored; stop this node now, because an election can replace its data, and save "
         "that with `ram dump --data-dir`. To keep the leader's data, start this node with an "
         "empty data directory. To keep this node's, stop the other nodes, start this one, run "
         "`ram recover --others-are-dead` here, and start the others with empty data directories "
         "(docs/operating/recover.md)";
}

}  // namespace ram::node
