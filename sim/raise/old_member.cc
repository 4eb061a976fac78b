#include "sim/raise/old_member.h"

#include <chrono>
#include <optional>
#include <variant>

#include "base/check.h"
#include "node/peer/member_description.h"

namespace ram::sim {

OldMember::OldMember(World& world, Stage& stage, const StoredCluster& stored, Place& place)
    : world_(world),
      stage_(stage),
      place_(place),
      cluster_(stored.cluster()),
      id_(stored.member_at(place.number()).id) {
  auto description = node::decode_description(stored.member_at(place.number()).description);
  RAM_CHECK(description);
  description->holds |= description->level != stored.level();
  description->level = stored.level();
  description_ = node::encode_description(*description);
  stage_.network().set_tap([this](size_t from, NodeId, size_t to, const SharedBytes& frame) {
    if (to == place_.number() && !stage_.network().is_cut(from, to)) hear(from, frame);
    return true;
  });
  ask();
}

void OldMember::set_reachable(bool is_reachable) {
  world_.line("the OLD release at ", place_.name(), is_reachable ? " answers" : " is silent");
  is_reachable_ = is_reachable;
}

void OldMember::hear(size_t from, const SharedBytes& bytes) {
  if (!is_reachable_) return;
  const std::optional<node::Frame> frame = node::decode_frame(bytes);
  const auto* const standing = frame ? std::get_if<node::Standing>(&frame->message) : nullptr;
  if (standing == nullptr || !standing->question) return;
  const node::Heading back{.cluster = cluster_,
                           .source = id_,
                           .destination = frame->heading.source,
                           .destination_incarnation = frame->heading.source_incarnation};
  world_.after(
      stage_.network().weather().delay_min,
      [this, from, back, question = standing->question] { send(from, back, {}, question); });
}

void OldMember::ask() {
  world_.after(std::chrono::milliseconds(200), [this] { ask(); });
  for (size_t to = 0; to < stage_.places().size(); ++to) {
    if (to == place_.number()) continue;
    send(to, {.cluster = cluster_, .source = id_, .destination = {}}, Nonce(++questions_), {});
  }
}

void OldMember::send(size_t to, const node::Heading& heading, Nonce question, Nonce answer) {
  if (!is_reachable_) return;
  node::Standing standing;
  standing.question = question;
  standing.answer = answer;
  standing.phase = node::Phase::kMember;
  standing.description = description_;
  stage_.network().send(place_.number(), id_, stage_.places()[to]->address(), Lane::kControl,
                        node::encode_frame(heading, standing));
}

}  // namespace ram::sim
