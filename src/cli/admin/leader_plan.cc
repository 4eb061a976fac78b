#include "cli/admin/leader_plan.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

namespace ram::cli {
namespace {

// The cheapest way to give a host one more leader. It takes the leader of `shard`, which may leave
// room on another host, and so on back to the shard that is being placed.
struct LeaderRoute {
  int moves = 0;  // how many more leaders then have to move
  size_t shard = 0;
};

// The routes for the first shard that `plan` lacks, by Bellman and Ford.
std::map<std::string, LeaderRoute> leader_routes(std::span<const LeaderChoice> shards,
                                                 const std::vector<std::string>& plan) {
  std::map<std::string, LeaderRoute> routes;
  const auto offer = [&](size_t shard, int moves_before) {
    bool has_improved = false;
    const LeaderChoice& choice = shards[shard];
    const std::span<const std::string> present(&choice.host, 1);
    for (const std::string& host :
         choice.candidates.empty() ? present : std::span(choice.candidates)) {
      const LeaderRoute route{moves_before + (host == choice.host ? 0 : 1), shard};
      if (routes.contains(host) && routes[host].moves <= route.moves) continue;
      routes[host] = route;
      has_improved = true;
    }
    return has_improved;
  };
  for (bool has_improved = offer(plan.size(), 0); std::exchange(has_improved, false);) {
    for (size_t shard = 0; shard < plan.size(); ++shard) {
      const auto route = routes.find(plan[shard]);
      if (route == routes.end()) continue;
      const int moves_saved = plan[shard] == shards[shard].host ? 0 : 1;
      if (offer(shard, route->second.moves - moves_saved)) has_improved = true;
    }
  }
  return routes;
}

}  // namespace

std::vector<std::string> plan_leaders(std::span<const LeaderChoice> shards) {
  std::vector<std::string> plan;
  while (plan.size() < shards.size()) {
    const std::map<std::string, LeaderRoute> routes = leader_routes(shards, plan);
    const auto best = std::ranges::min_element(routes, {}, [&plan](const auto& route) {
      return std::pair(std::ranges::count(plan, route.first), route.second.moves);
    });
    std::string host = best->first;
    while (routes.at(host).shard < plan.size()) {
      std::swap(plan[routes.at(host).shard], host);
    }
    plan.push_back(std::move(host));
  }
  return plan;
}

}  // namespace ram::cli
