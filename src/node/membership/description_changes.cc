#include "node/membership/description_changes.h"

#include "base/level.h"
#include "node/peer/member_description.h"
#include "node/peer/peer_message.h"

namespace ram::node {
namespace {

// A member may add its token's hash, and nothing else. So a late request undoes nothing.
bool is_allowed_change(const std::string& current, const std::string& wanted) {
  std::optional<MemberDescription> described = decode_description(wanted);
  if (!described || described->token_hash.empty()) return false;
  described->token_hash.clear();
  return described == decode_description(current);
}

}  // namespace

void DescriptionChanges::ask() {
  const std::string& hash = node_.options().token_hash;
  if (hash.empty() || !node_.is_member() || node_.machine().level() < kLevelThree) return;
  const consensus::Server* const self = node_.replica().latest().find(node_.id());
  if (self == nullptr || !node_.leader()) return;
  std::optional<MemberDescription> wanted = decode_description(self->description);
  if (!wanted || wanted->token_hash == hash) return;
  wanted->token_hash = hash;
  if (node_.leads()) {
    on_request(node_.id(), encode_description(*wanted));
  } else {
    node_.peers().post_to(node_.leader(), DescriptionRequest{encode_description(*wanted)});
  }
}

void DescriptionChanges::on_request(NodeId member, const std::string& description) {
  if (node_.leads() && node_.machine().level() >= kLevelThree) requests_[member] = description;
}

std::optional<consensus::Configuration> DescriptionChanges::take_change() {
  const consensus::Replica& replica = node_.replica();
  if (replica.changing() || replica.handing_to() || !replica.barrier_committed()) return {};
  while (!requests_.empty()) {
    const auto request = requests_.extract(requests_.begin());
    consensus::Configuration next = replica.latest();
    for (consensus::Server& server : next.servers) {
      if (server.id == request.key() && is_allowed_change(server.description, request.mapped())) {
        server.description = request.mapped();
        return next;
      }
    }
  }
  return {};
}

}  // namespace ram::node
