#include "sim/small/bootstrap_checker.h"

#include <algorithm>
#include <chrono>

namespace ram::sim::small {
namespace {

// In a longer wait, a member counts if it could reach the node for this long.
constexpr Duration kReachableLongEnough = std::chrono::seconds(3);

}  // namespace

bool BootstrapChecker::can_reach(const Process& member, const Process& fresh) const {
  if (!member.is_member() || !site_.are_connected(member, fresh)) return false;
  // A link to a DNS name stays with a frozen original, as cached DNS would. The member then does
  // not reach a namesake under that name; --check-before-bootstrap is for that.
  const auto hides_it = [&](const Process* original) {
    return original != &fresh && original->address == fresh.address && !original->runs();
  };
  if (std::ranges::any_of(site_.living(), hides_it)) return false;
  if (member.lists(fresh) || fresh.lists(member)) return true;
  return std::ranges::any_of(member.replica()->latest().servers, [&](const auto& server) {
    return site_.owner_of(server.id).address == fresh.address;
  });
}

const Process* BootstrapChecker::witness_since(const Process& fresh, WorldTime time) const {
  const auto members = reachable_since_.find(fresh.number());
  if (members == reachable_since_.end()) return nullptr;
  for (const Process* const member : site_.living()) {
    const auto since = members->second.find(member->number());
    if (since != members->second.end() && since->second <= time && can_reach(*member, fresh)) {
      return member;
    }
  }
  return nullptr;
}

void BootstrapChecker::on_tick() {
  for (const Process* const fresh : site_.living()) {
    if (!fresh->is_fresh()) {
      reachable_since_.erase(fresh->number());
      continue;
    }
    std::map<size_t, WorldTime>& since = reachable_since_[fresh->number()];
    for (const Process* const member : site_.living()) {
      if (can_reach(*member, *fresh)) {
        since.try_emplace(member->number(), site_.world().now());
      } else {
        since.erase(member->number());
      }
    }
    check_blocked(*fresh);
  }
}

// A node decides when it accepts the proposal, which may start much later.
void BootstrapChecker::on_pass(Process& process) {
  if (process.is_fresh()) return;
  const auto [witness, is_new] = witnesses_.try_emplace(process.place.id());
  if (is_new) {
    witness->second = witness_since(
        process, std::max(process.started, site_.world().now() - kReachableLongEnough));
  }
  if (witness->second != nullptr && process.place.core().membership().founding().started()) {
    site_.world().fail(process.label() + " bootstraps an empty cluster, although " +
                       witness->second->label() + " has data and could reach it");
  }
}

// Whether all nodes of its list are there and fresh, with the same list.
bool BootstrapChecker::would_bootstrap(const Process& fresh) const {
  const std::vector<std::string>& list = fresh.options.join;
  if (site_.setup().finding == Finding::kDiscovery || !fresh.may_vote()) return false;
  if (!list.empty() && !fresh.lists(fresh)) return false;
  return std::ranges::all_of(list, [&](const std::string& address) {
    return std::ranges::any_of(site_.living(), [&](const Process* other) {
      return other->address == address && other->is_fresh() && other->options.join == list &&
             site_.had_met(fresh, *other, site_.world().now() - kReachableLongEnough) ==
                 (other != &fresh);
    });
  });
}

void BootstrapChecker::check_blocked(const Process& fresh) {
  if (blocked_.contains(fresh.number()) || !fresh.place.lives() || fresh.stopped) return;
  const Process* const witness = witness_since(fresh, site_.world().now() - kReachableLongEnough);
  if (witness == nullptr || !would_bootstrap(fresh)) return;
  // A node that has known a member may still be joining it.
  if (fresh.place.life() > 1 || site_.calm_for() < kReachableLongEnough) return;
  blocked_.insert(fresh.number());
  ++counters_.blocked_bootstraps;
  const std::string text = fresh.place.status().waiting_for;
  const auto is_named = [&](const Process* other) {
    return other->replica() != nullptr && text.find(other->address) != std::string::npos;
  };
  if (std::ranges::none_of(site_.living(), is_named)) {
    site_.world().fail(fresh.label() + " does not name its obstacle, the data at " +
                       witness->label() + "; it waits for: " + text);
  }
}

}  // namespace ram::sim::small
