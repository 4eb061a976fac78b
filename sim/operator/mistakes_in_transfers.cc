// The operator's mistakes while a voter receives a snapshot over a slow link. That voter answers,
// but acknowledges nothing, so no claim, leave or eviction may count on it.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>

#include "sim/operator/operator.h"
#include "sim/receivers.h"

namespace ram::sim {
namespace {

// The transfer takes 25 election timeouts, and so outlasts the checks.
constexpr size_t kBallastKeys = 200;
constexpr size_t kBallastBytes = 1'500;
constexpr size_t kBytesPerElectionTimeout = 12'000;
constexpr int kElectionsToSettle = 10;

Edit ballast(value::OperationKind kind, size_t number) {
  const size_t bytes = kind == value::OperationKind::kPut ? kBallastBytes : 0;
  return {.kind = kind,
          .key = {"ballast", std::to_string(number % kBallastKeys)},
          .value = std::string(bytes, 'b')};
}

}  // namespace

void Operator::act_during_transfer() {
  // A copy would join under the name of a node that has left.
  if (!fleet_.all(Purpose::kCopy).empty()) return;
  if (random_.one_in(4)) {
    Place& spare = fleet_.take_spare(Purpose::kServer);
    spare.set_join(fleet_.server_list());
    fleet_.start(spare);
  }
  for (size_t i = 0; i < kBallastKeys && !world_.failed(); ++i) {
    (void)submit(any_server(), ballast(value::OperationKind::kPut, i));
  }
  if (!make_whole()) return;
  const Fleet::Group servers = fleet_.running_servers();
  Fleet::Group voters = servers_with(consensus::Role::kVoter);
  if (voters.size() < 3) return;
  const size_t survivable = (voters.size() - 1) / 2;
  std::erase(voters, fleet_.leader());
  Place& receiver = take_any(voters);
  voters.push_back(fleet_.leader());
  Fleet::Group dead;
  // Usually the cluster can just do without the receiver.
  const size_t deaths = random_.one_in(2) ? survivable - 1 : random_.below(survivable + 1);
  while (dead.size() < deaths) dead.push_back(&take_any(voters));
  if (!fleet_.is_durable() && !fleet_.may_lose(Faults::Victims(dead.begin(), dead.end()))) return;

  if (begin_slow_transfer(receiver)) {
    // If the firewall has cost the receiver its vote, these deaths could cost the quorum for good.
    const Place* const leader = fleet_.leader();
    const consensus::Server* const server =
        leader != nullptr ? leader->core().replica()->latest().find(receiver.member()) : nullptr;
    if (server == nullptr || server->role != consensus::Role::kVoter) dead.clear();
    for (Place* place : dead) fleet_.kill(*place);
    fleet_.wait(4 * fleet_.election());
    check_claims_beside(receiver);
    if (!dead.empty() && random_.one_in(2)) {
      evict_beside(receiver, *dead.front());
    } else {
      leave_beside(receiver, take_any(voters));
    }
  }
  fleet_.limit_links_to(receiver, 0);
  expect_writes("the snapshot can arrive, and writes do not resume");
  for (Place* place : servers) {
    place->set_join(fleet_.server_list());
    fleet_.start(*place);
  }
  if (!make_whole()) return;
  for (size_t i = 0; i < kBallastKeys && !world_.failed(); ++i) {
    (void)submit(any_server(), ballast(value::OperationKind::kErase, i));
  }
}

// False: it has caught up from the log.
bool Operator::begin_slow_transfer(Place& receiver) {
  // A paused node would find the entries in its sockets.
  fleet_.set_firewall(&receiver);
  for (size_t i = 0; i < 2 * kBallastKeys && !fell_behind(receiver, fleet_.places()); ++i) {
    if (Place* const leader = fleet_.leader()) {
      (void)submit(*leader, ballast(value::OperationKind::kPut, i));
    }
  }
  const auto election_ms = static_cast<size_t>(fleet_.election() / std::chrono::milliseconds(1));
  fleet_.limit_links_to(receiver, kBytesPerElectionTimeout / election_ms);
  fleet_.set_firewall(nullptr);
  if (!fleet_.wait_until([&] { return receives(receiver); }, 8 * fleet_.election())) return false;
  world_.line("TRANSFER to ", receiver.name());
  wait_up_to(2 * fleet_.election());
  return true;
}

int Operator::spare_voters(const Place& receiver) const {
  const Place* const leader = fleet_.leader();
  if (leader == nullptr) return -1;
  const consensus::Configuration& members = leader->core().replica()->latest();
  const auto is_other_voter = [&](const Place* place) {
    const consensus::Server* const server = members.find(place->member());
    return place != &receiver && server != nullptr && server->role == consensus::Role::kVoter;
  };
  return static_cast<int>(std::ranges::count_if(fleet_.running_servers(), is_other_voter)) -
         static_cast<int>(members.majority());
}

// A report takes a moment to arrive, so a wrong claim must last.
void Operator::check_claims_beside(const Place& receiver) {
  const auto is_right = [&](const Place* place) {
    return static_cast<int>(place->status().failures_survived) <=
           std::max(spare_voters(receiver), 0);
  };
  const auto find_wrong = [&]() -> const Place* {
    const Fleet::Group servers = fleet_.running_servers();
    const auto wrong = std::ranges::find_if_not(servers, is_right);
    return receives(receiver) && wrong != servers.end() ? *wrong : nullptr;
  };
  if (fleet_.wait_until([&] { return find_wrong() == nullptr; }, 2 * fleet_.election())) return;
  if (const Place* const wrong = find_wrong()) {
    fleet_.fail("failures_survived at " + wrong->name() +
                " counts on a voter that receives a snapshot");
  }
}

void Operator::leave_beside(const Place& receiver, Place& leaver) {
  if (!tell_to_leave(leaver)) return;
  const auto goes_on = [&] { return !leaver.lives() && spare_voters(receiver) >= 0; };
  fleet_.expect([&] { return !receives(receiver) || goes_on(); },
                kElectionsToSettle * fleet_.election(),
                "a node was allowed to leave, although writes then wait for a snapshot");
  fleet_.limit_links_to(receiver, 0);
  fleet_.wait_until([&] { return !leaver.lives(); }, std::chrono::seconds(20));
  fleet_.kill(leaver);  // as --leave-timeout does
}

// An eviction that waits for the receiver would go on blocking writes when the dead node is back.
void Operator::evict_beside(const Place& receiver, Place& dead) {
  Place* const leader = fleet_.leader();
  if (leader == nullptr) return;
  world_.line("EVICT ", dead.name(), " at ", leader->name());
  leader->deliver(
      [name = dead.name(), timeout = 2 * fleet_.election()](node::NodeCore& core, Instant now) {
        core.operate(now, node::AdminKind::kEvict, name, now + timeout, [](const Status&) {});
      });
  fleet_.wait(2 * fleet_.election());
  const auto is_pending = [&] {
    const Place* const leads = fleet_.leader();
    return leads != nullptr && leads->core().replica()->changing() && spare_voters(receiver) < 0;
  };
  fleet_.expect([&] { return !receives(receiver) || !is_pending(); }, 2 * fleet_.election(),
                "a node is being evicted, although that change waits for a snapshot");
}

}  // namespace ram::sim
