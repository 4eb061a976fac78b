#include "node/membership/rivals.h"

#include <optional>

#include "base/limits.h"
#include "node/membership/description_changes.h"
#include "node/network.h"
#include "node/peer/member_description.h"

namespace ram::node {

void Rivals::on_claim(Instant now, const consensus::Server& member, NodeId rival,
                      const std::string& address) {
  const NodeId original = incarnation_of(member);
  const std::optional<MemberDescription> described = decode_description(member.description);
  if (!described || rival == original || is_copy(now, rival)) return;
  std::erase_if(claims_, [&](const auto& one) {
    return now >= one.second.until || (one.first == rival && one.second.original != original);
  });
  if (!claims_.contains(rival)) {
    if (claims_.size() >= kPeerLinksMax) return;
    claims_[rival] = {.original = original,
                      .nonce = Nonce(node_.draw_random() | 1U),
                      .until = now + kCopyRefusalTime,
                      .name = described->name};
  }
  Claim& claim = claims_.at(rival);
  claim.has_same_address = claim.has_same_address || address == described->address;
  if (original == node_.incarnation()) return on_proof(now, rival, claim);
  if (now < claim.next_question) return;
  claim.next_question = now + node_.timeouts().heartbeat_gap_min;
  node_.peers().post_as_stranger(described->address, question_of_member(node_, claim.nonce));
}

bool Rivals::consume(Instant now, const std::string& address, const Heading& heading,
                     const Standing& standing) {
  if (!node_.has_replica() || heading.cluster != node_.cluster()) return false;
  for (auto& [rival, claim] : claims_) {
    if (standing.answer != claim.nonce) continue;
    if (heading.sender() == claim.original && !claim.is_proved) on_proof(now, rival, claim);
    return true;
  }
  // Only a node that starts from its disk names the cluster when it asks. A clone hears no answer,
  // so it would wait for seconds before it uses its member id, and its original may fail meanwhile.
  const std::optional<MemberDescription> asker = decode_description(standing.description);
  if (!standing.question || !asker) return false;
  for (const consensus::Server& server : node_.replica().latest().servers) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    if (member && member->address == address && member->name == asker->name) {
      on_claim(now, server, heading.sender(), address);
    }
  }
  return false;
}

void Rivals::on_proof(Instant now, NodeId rival, Claim& claim) {
  claim.is_proved = true;
  claim.until = now + kCopyRefusalTime;
  // A message to that address would reach the original.
  if (!claim.has_same_address) return;
  node_.log().warning("a second process has the data directory and the address of " + claim.name +
                      ", which still runs; it is refused as a copy, so stop it");
  node_.peers().refuse_as_copy(rival);
}

}  // namespace ram::node
