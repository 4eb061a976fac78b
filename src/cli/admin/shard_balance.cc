// `ram shard balance`: evens out the shards' leaders over the machines.
//
// Each round surveys all shards, and plans from there. So the command succeeds only when a survey
// shows that nothing is left to move, whatever elections have happened meanwhile. If only a voter
// that cannot lead now would make the result more even, it waits for that voter.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/host.h"
#include "base/text.h"
#include "cli/admin/leader_plan.h"
#include "cli/admin/shard_attempts.h"
#include "cli/admin/shard_commands.h"
#include "cli/client/shard_walk.h"
#include "cli/common/output.h"
#include "ram/node.h"

namespace ram::cli {
namespace {
namespace balance {

constexpr const char* kVerb = "shard balance";
// A transfer that fails can pause the shard's writes.
constexpr std::chrono::seconds kRetryPause{5};
constexpr size_t kMovesOfShardMax = 4;

struct Voter {
  std::string name;
  std::string host;
  std::string obstacle;  // empty: it can lead now
};

struct Shard {
  std::string name;
  std::string address;  // of the leader
  Voter leader;
  std::vector<Voter> voters;  // that serve clients, and do not avoid leading
};

std::string host_in(const std::string& address) {
  return std::string(split_host_port(address).value_or(HostPort{.host = address}).host);
}

std::vector<std::string> plan_for(const std::vector<Shard>& shards, bool minds_obstacles) {
  std::vector<LeaderChoice> choices;
  for (const Shard& shard : shards) {
    choices.push_back({.host = shard.leader.host});
    for (const Voter& voter : shard.voters) {
      if (minds_obstacles && !voter.obstacle.empty()) continue;
      choices.back().candidates.push_back(voter.host);
    }
  }
  return plan_leaders(choices);
}

bool is_reached(const std::vector<std::string>& plan, const std::vector<Shard>& shards) {
  return std::ranges::equal(plan, shards, {}, {}, [](const Shard& s) { return s.leader.host; });
}

// Requires: `plan` is not reached, and only obstacles prevent that.
Status first_obstacle(const std::vector<std::string>& plan, const std::vector<Shard>& shards) {
  std::string why;
  for (size_t i = 0; i < shards.size() && why.empty(); ++i) {
    if (plan[i] == shards[i].leader.host) continue;
    const auto voter = std::ranges::find(shards[i].voters, plan[i], &Voter::host);
    if (voter->obstacle.empty()) continue;
    why = "shard " + shards[i].name + ": voter " + voter->name + " cannot lead: " + voter->obstacle;
  }
  return Status::unavailable(why + "; see ram shard status, and run this command again");
}

class Balancer {
 public:
  explicit Balancer(const ShardClient& client) : client_(client) {}

  Result<std::string> attempt(const ShardReport& typed) {
    if (!typed.table.self) {
      return Status::invalid("shard " + typed.own.name +
                             " has no slots; run this command at a shard that serves");
    }
    while (true) {
      const Result<std::vector<Shard>> shards = survey(typed);
      if (!shards.ok()) return shards.status();
      const std::vector<std::string> best = plan_for(*shards, /*minds_obstacles=*/false);
      if (is_reached(best, *shards)) return summary(*shards);
      const std::vector<std::string> plan = plan_for(*shards, /*minds_obstacles=*/true);
      if (is_reached(plan, *shards)) return first_obstacle(best, *shards);
      for (size_t i = 0; i < plan.size(); ++i) {
        if (Status moved = move_leader((*shards)[i], plan[i]); !moved.ok()) return moved;
      }
    }
  }

 private:
  struct Refusal {
    std::chrono::steady_clock::time_point until;
    std::string why;
  };

  Result<RespValue> call(const std::string& address,
                         const std::vector<std::string_view>& words) const {
    Result<RespClient> node = client_.connect(address);
    if (!node.ok()) return node.status();
    Result<RespValue> reply = node->call(words);
    if (reply.ok()) return reply;
    // Any other refusal may end, as when the chosen voter has caught up.
    const Status& why = reply.status();
    return Status(is_access_error(reason_of(why)) ? Code::kInvalid : Code::kUnavailable,
                  why.message());
  }

  std::string obstacle_of(const std::string& shard, const RespValue& member) {
    if (member.field("leader").integer != 0) return "";
    const std::string& state = member.field("state").text;
    if (state != member_state_name(MemberState::kUp)) return "it is " + state;
    if (member.field("disk").text == disk_state_name(DiskState::kFull)) return "its disk is full";
    const Refusal& last = refusals_[{shard, member.field("name").text}];
    return std::chrono::steady_clock::now() < last.until ? last.why : "";
  }

  Result<Shard> survey_shard(const FoundShard& found) {
    if (!found.report.ok()) return found.report.status();
    Shard shard{.name = found.name, .address = leader_address(found.report->own)};
    const Result<RespValue> members = call(shard.address, {"RAM.MEMBERS"});
    if (!members.ok()) return members.status();
    const auto votes = [](const RespValue& member) { return member.field("role").text == "voter"; };
    // A restarted memory-only node has no vote until it has caught up.
    const auto voters = std::ranges::count_if(members->items, votes);
    const bool lacks_voter = voters < 3 || voters % 2 == 0;
    for (const RespValue& member : members->items) {
      const Voter voter{member.field("name").text, host_in(member.field("client").text),
                        obstacle_of(found.name, member)};
      if (member.field("leader").integer != 0) shard.leader = voter;
      if (voter.host.empty()) continue;
      const std::string& state = member.field("state").text;
      const bool is_coming = state == member_state_name(MemberState::kJoining) ||
                             state == member_state_name(MemberState::kCatchingUp);
      const bool is_candidate = (votes(member) || (lacks_voter && is_coming)) &&
                                member.field("avoids_leading").integer == 0;
      has_candidate_[voter.host] |= is_candidate;
      if (is_candidate) shard.voters.push_back(voter);
    }
    if (shard.leader.name.empty()) return Status::unavailable("it is electing a leader");
    return shard;
  }

  Result<std::vector<Shard>> survey(const ShardReport& typed) {
    const std::vector<FoundShard> found = walk_shards(client_, {typed});
    std::vector<Shard> shards;
    has_candidate_.clear();
    for (const FoundShard& each : found) {
      Result<Shard> shard = survey_shard(each);
      if (!shard.ok()) return about_shard(each.name, shard.status());
      shards.push_back(std::move(*shard));
    }
    // Otherwise a shard may be missing from the survey.
    if (const std::string fault = slot_coverage_fault(found); !fault.empty()) {
      return Status::unavailable(fault);
    }
    return shards;
  }

  Status move_leader(const Shard& shard, const std::string& host) {
    if (host == shard.leader.host) return {};
    if (moves_[shard.name] == kMovesOfShardMax) {
      return Status::invalid("the leader of shard " + shard.name +
                             " does not stay where it is moved; see ram status " + shard.address);
    }
    const Voter& to = *std::ranges::find_if(shard.voters, [&host](const Voter& voter) {
      return voter.host == host && voter.obstacle.empty();
    });
    if (const Result<RespValue> reply = call(shard.address, {"RAM.TRANSFER", to.name});
        !reply.ok()) {
      refusals_[{shard.name, to.name}] = {std::chrono::steady_clock::now() + kRetryPause,
                                          reply.status().message()};
      return about_shard(shard.name, reply.status());
    }
    ++moves_[shard.name];
    const std::string line = "shard " + shard.name + ": moved the leader from " +
                             shard.leader.name + " (" + shard.leader.host + ") to " + to.name +
                             " (" + host + ")";
    if (finish(kVerb, printable(line) + "\n") == kDone) return {};
    return Status::invalid("stopped, because the moves cannot be reported; run this command again");
  }

  std::string summary(const std::vector<Shard>& shards) const {
    std::vector<std::string> parts;
    for (const auto& [host, has_candidate] : has_candidate_) {
      const auto count =
          std::ranges::count(shards, host, [](const Shard& shard) { return shard.leader.host; });
      parts.push_back(std::to_string(count) + " on " + host);
      if (count > 0 || has_candidate) continue;
      note(kVerb, host + " cannot lead, because its nodes are standbys or have --avoid-leading");
    }
    return printable("the leaders are balanced: " + comma_list(parts)) + "\n";
  }

  const ShardClient& client_;
  std::map<std::string, bool> has_candidate_;                        // by host, in the last survey
  std::map<std::string, size_t> moves_;                              // by shard
  std::map<std::pair<std::string, std::string>, Refusal> refusals_;  // by shard and voter
};

}  // namespace balance
}  // namespace

int run_shard_balance(const ShardClient& client, const ShardArguments& arguments) {
  balance::Balancer balancer(client);
  return drive_shard(balance::kVerb, client, arguments.timeout,
                     [&balancer](const ShardReport& typed) { return balancer.attempt(typed); });
}

}  // namespace ram::cli
