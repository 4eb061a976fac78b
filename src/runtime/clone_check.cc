#include "runtime/clone_check.h"

#include <chrono>
#include <string_view>
#include <utility>

#include "net/address.h"

namespace ram::node {
namespace {

// Both wordings are part of the peer format.
constexpr std::string_view kCloneRefusal = "this node has the same name and address";
constexpr std::string_view kCopyRefusal = "this node still hears the original of that copy";
// After a refusal, or after an unrelated node has answered.
constexpr Duration kProbeInterval = std::chrono::seconds(2);

}  // namespace

void CloneCheck::become(const net::Hello& self) {
  previous_ = std::exchange(self_, self).source;
  is_refused_as_copy_ = false;
  end_probe();
}

void CloneCheck::refuse(NodeId incarnation) {
  std::erase_if(refused_until_, [this](const auto& one) { return loop_.now() >= one.second; });
  refused_until_[incarnation] = loop_.now() + kCopyRefusalTime;
}

void CloneCheck::on_refusal(std::string_view reason) {
  if (reason == kCopyRefusal) is_refused_as_copy_ = true;
}

Status CloneCheck::admit(const net::PeerInfo& peer) {
  const auto refused = refused_until_.find(peer.source);
  if (refused != refused_until_.end() && loop_.now() < refused->second) {
    return Status::invalid(std::string(kCopyRefusal));
  }
  if (peer.source == self_.source || peer.source == previous_ || peer.name != self_.name ||
      peer.address != self_.address) {
    return {};
  }
  clone_.note(loop_.now(), Duration::zero(), peer.from.host());
  return Status::invalid(std::string(kCloneRefusal));
}

OwnAddress CloneCheck::probe(Duration connect_timeout, const net::PeerSecurity* security) {
  const bool is_elsewhere = link_ != nullptr && link_->up() && link_->peer() != self_.source;
  if (link_ == nullptr || (is_elsewhere && loop_.now() >= dialled_ + kProbeInterval)) {
    const Result<net::Address> to = net::Address::parse(self_.address);
    if (!to.ok()) return OwnAddress::kNoAnswer;
    net::LinkOptions options{.to = *to, .self = self_};
    options.self.lane = Lane::kBulk;
    options.connect_timeout = connect_timeout;
    options.refused_retry = kProbeInterval;
    options.security = security;
    net::LinkEvents events;
    events.on_up = [this](NodeId /*peer*/) { on_answer_(); };
    link_ =
        std::make_unique<net::Link>(loop_, random_, no_log_, std::move(options), std::move(events));
    dialled_ = loop_.now();
  }
  if (link_->peer() == self_.source) return OwnAddress::kThisNode;
  if (link_->rejection().ends_with(kCloneRefusal)) return OwnAddress::kOriginal;
  has_tried_ |= link_->up() || !link_->trouble().empty();
  return has_tried_ ? OwnAddress::kNoAnswer : OwnAddress::kPending;
}

void CloneCheck::end_probe() {
  link_.reset();
  has_tried_ = false;
}

}  // namespace ram::node
