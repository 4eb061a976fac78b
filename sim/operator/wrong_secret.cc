// The operator starts some nodes with a wrong cluster secret, and later corrects it. All nodes run
// meanwhile, so no advice may treat one as dead (docs/operating/secure.md, "A handshake fails").
#include <algorithm>
#include <string>
#include <string_view>

#include "base/timeouts.h"
#include "node/peer/member_description.h"
#include "sim/operator/operator.h"

namespace ram::sim {
namespace wrong_secret_checks {
namespace {

constexpr std::string_view kWarning = "running, but the handshake with";

bool says(const std::string& text, std::string_view words) {
  return text.find(words) != std::string::npos;
}

// Whether `other` is a voter in the configuration of `member`, and has another secret.
bool is_rejected_voter(const Fleet& fleet, const Place& member, const Place& other) {
  if (fleet.share_secret(member, other)) return false;
  const auto is_its_vote = [&](const consensus::Server& server) {
    const auto described = node::decode_description(server.description);
    return server.role == consensus::Role::kVoter && described &&
           described->address == other.address();
  };
  return std::ranges::any_of(member.core().replica()->latest().servers, is_its_vote);
}

// The summary names every unreachable voter. The running ones follow it, before the warning.
bool reports_as_running(const NodeStatus& status, const std::string& voter) {
  return std::ranges::any_of(status.reasons, [&](const HealthReason& reason) {
    return reason.code == HealthCode::kVoterUnreachable && says(reason.text, kWarning) &&
           reason.text.find(voter, reason.summary.size()) < reason.text.find(kWarning);
  });
}

// Completes a sentence about `place`. Empty: its report is right.
std::string fault_of(const Fleet& fleet, const Place& place) {
  if (!place.lives()) return "has exited";
  // Runtime, which is not simulated, adds the failed handshakes to the report of such a node.
  if (place.core().replica() == nullptr) return {};
  if (place.core().cluster() != fleet.cluster()) return "has bootstrapped a second cluster";
  const NodeStatus status = place.status();
  for (const Place* other : fleet.running_servers()) {
    if (place.core().node().is_member() && is_rejected_voter(fleet, place, *other) &&
        !reports_as_running(status, other->name())) {
      return "does not report that the voter " + other->name() + " is running";
    }
  }
  for (const HealthReason& reason : status.reasons) {
    if (says(reason.text, "`ram evict") || says(reason.text, "`ram recover")) {
      return "advises an eviction or a recovery, although all nodes run";
    }
    const bool misses_nodes =
        reason.code == HealthCode::kNoQuorum || reason.code == HealthCode::kFewVoters;
    if (misses_nodes && !says(reason.text, kWarning)) {
      return "misses nodes, and does not report the failed handshake";
    }
  }
  return {};
}

void check_reports(Fleet& fleet) {
  const Fleet::Group servers = fleet.running_servers();
  std::string fault;
  const auto are_right = [&] {
    return std::ranges::all_of(servers, [&](const Place* place) {
      const std::string found = fault_of(fleet, *place);
      fault = place->name() + " " + found;
      return found.empty();
    });
  };
  // A restarted node first waits for answers, and then for a leader.
  const Timeouts timeouts(fleet.election());
  fleet.wait(timeouts.dead_address + 2 * timeouts.no_quorum);
  if (!fleet.wait_until(are_right, std::chrono::seconds(30))) fleet.fail(fault);
}

// Without --others-are-dead, the command only says what a recovery would lose.
void check_recover(Fleet& fleet) {
  for (Place* place : fleet.running_servers()) {
    if (!reports(*place, HealthCode::kNoQuorum) || place->core().replica() == nullptr) continue;
    const Status answer = fleet.recover(*place, /*others_are_dead=*/false);
    if (answer.ok() || !says(answer.message(), kWarning)) {
      fleet.fail("`ram recover` at " + place->name() +
                 " does not warn of the running nodes: " + answer.message());
    }
    return;
  }
}

}  // namespace
}  // namespace wrong_secret_checks

Operator::Mistake Operator::wrong_secret() {
  return {"use a wrong secret", &Operator::use_wrong_secret, 1, /*needs_disks=*/false,
          /*needs_peers=*/true};
}

// Members restart with it, or a new node starts with it. With disks, a majority may have it.
void Operator::use_wrong_secret() {
  const size_t servers = fleet_.running_servers().size();
  Fleet::Group wrong = some_servers(fleet_.is_durable() ? servers - 1 : servers / 2);
  const bool may_restart =
      fleet_.is_durable() || fleet_.may_lose(Faults::Victims(wrong.begin(), wrong.end()));
  if (!may_restart || random_.one_in(5)) {
    wrong.assign(1, &fleet_.take_spare(Purpose::kServer));
    wrong.front()->set_join(fleet_.server_list());
  }
  fleet_.restart_with_secret(wrong, /*is_wrong=*/true, /*kills=*/random_.one_in(2));
  wrong_secret_checks::check_reports(fleet_);
  wrong_secret_checks::check_recover(fleet_);
  if (fleet_.leader() != nullptr) expect_writes("a majority shares a secret, and writes fail");
  if (world_.failed()) return;

  fleet_.restart_with_secret(wrong, /*is_wrong=*/false, /*kills=*/random_.one_in(2));
  fleet_.expect([this] { return fleet_.is_whole(); }, std::chrono::seconds(30),
                "the secret is corrected, and the cluster does not heal");
  expect_writes("the secret is corrected, and writes fail");
}

}  // namespace ram::sim
