#include "node/membership/bootstrap_check.h"

#include <algorithm>
#include <chrono>
#include <set>

#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// Tells these questions from those of the bootstrap, which count up from 1.
constexpr uint64_t kCheckQuestionBit = uint64_t{1} << 60U;
// A frozen member's kernel still accepts connections. So does a service mesh's proxy in front of a
// dead address, and therefore the wait for such an address is limited.
constexpr std::chrono::seconds kFrozenMemberWait(60);

}  // namespace

void BootstrapCheck::on_resolved(Instant now, const std::string& name,
                                 const std::vector<std::string>& addresses) {
  if (name != options_.name) return;
  std::erase_if(targets_,
                [&](const auto& entry) { return std::ranges::count(addresses, entry.first) == 0; });
  for (const std::string& address : addresses) {
    targets_.try_emplace(address, Target{Nonce(kCheckQuestionBit | ++questions_), now});
  }
}

void BootstrapCheck::ask(Instant now, bool is_list_resolved,
                         FunctionRef<void(const std::string& address, Nonce question)> post) {
  if (!is_list_resolved || resolve_until_ == kNever) resolve_until_ = now + options_.dead_after;
  for (const auto& [address, target] : targets_) post(address, target.question);
}

bool BootstrapCheck::on_answer(Instant now, NodeId source, ClusterId cluster,
                               const Standing& standing) {
  // The address may have left the name since.
  if (standing.answer.value / kCheckQuestionBit != 1) return false;
  const std::optional<MemberDescription> other = decode_description(standing.description);
  const auto target = std::ranges::find(targets_, standing.answer,
                                        [](const auto& entry) { return entry.second.question; });
  if (target == targets_.end() || !other) return true;
  const bool is_foreign = is_of_other_shard(*other, options_.shard);
  const bool is_member = !is_foreign && standing.phase == Phase::kMember;
  const bool has_files =
      !is_foreign && standing.phase == Phase::kWithdrawn && has_disk(standing.description);
  target->second.heard = now;
  target->second.answer = {.id = source,
                           .cluster = is_member ? cluster : ClusterId(),
                           .address = other->address,
                           .has_leader = is_member && !standing.leader.empty(),
                           .has_data = is_member || has_files};
  return true;
}

const BootstrapCheck::Answer* BootstrapCheck::answer_of(Instant now, const Target& target) const {
  return target.answer && now - target.heard < options_.answer_lifetime ? &*target.answer : nullptr;
}

std::vector<std::string> BootstrapCheck::members(Instant now) const {
  std::vector<std::string> all;
  std::vector<std::string> led;
  std::set<ClusterId> led_clusters;
  for (const auto& [address, target] : targets_) {
    const Answer* const answer = answer_of(now, target);
    if (answer == nullptr || !answer->cluster) continue;
    all.push_back(answer->address);
    if (!answer->has_leader) continue;
    led.push_back(answer->address);
    led_clusters.insert(answer->cluster);
  }
  if (led_clusters.size() > 1) return {};
  return led.empty() ? all : led;
}

std::string BootstrapCheck::objection(Instant now, const consensus::Configuration& founders) const {
  if (!is_on()) return {};
  const std::string name = options_.name + " (--check-before-bootstrap)";
  if (targets_.empty()) return now < resolve_until_ ? "the addresses of " + name : "";
  std::string silent;
  for (const auto& [address, target] : targets_) {
    if (const Answer* const answer = answer_of(now, target)) {
      // The bootstrap itself deals with a founder that has withdrawn or started.
      if (!answer->has_data || founders.find(answer->id) != nullptr) continue;
      return "the node at " + answer->address + ", behind " + name +
             ", which has the data of a cluster; `ram status` there says what it needs. If that "
             "name stands for two clusters, stop the nodes of one";
    }
    if (options_.is_listening(address) && now - target.heard < kFrozenMemberWait) {
      std::string text = "an answer from " + address;
      text += ", behind " + name + ", which accepts connections and may be a frozen member";
      return text + "; this node waits for it up to " + std::to_string(kFrozenMemberWait.count()) +
             " s";
    }
    // A member may be unable to answer because its own DNS cache is stale.
    if (options_.is_running(address) || now - target.heard < options_.dead_after) silent = address;
  }
  if (silent.empty()) return {};
  return "an answer from " + silent + ", behind " + name + ", which may be a member of a cluster";
}

}  // namespace ram::node
