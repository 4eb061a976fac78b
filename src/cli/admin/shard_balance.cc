// `ram shard balance`: evens out the shards' leaders over the machines.
//
// Each attempt surveys all shards, and plans from there. So the command succeeds only when a survey
// shows that nothing is left to move, whatever elections have happened meanwhile.

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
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

struct Leadership {
  std::string shard;
  std::string leader;
  std::string address;  // of the leader
  LeaderChoice choice;
  std::vector<std::string> candidate_names;  // in the order of `choice.candidates`
};

std::string host_in(const std::string& address) {
  return std::string(split_host_port(address).value_or(HostPort{.host = address}).host);
}

Result<RespValue> call_node(const ShardClient& client, const std::string& address,
                            const std::vector<std::string_view>& words) {
  Result<RespClient> node = client.connect(address);
  if (!node.ok()) return node.status();
  Result<RespValue> reply = node->call(words);
  if (reply.ok()) return reply;
  // Any other refusal may end, as when the chosen voter has caught up.
  const Status& why = reply.status();
  return Status(is_access_error(reason_of(why)) ? Code::kInvalid : Code::kUnavailable,
                why.message());
}

Result<Leadership> survey(const ShardClient& client, const FoundShard& found, ShardNotes& notes) {
  if (!found.report.ok()) return found.report.status();
  Leadership shard{.shard = found.name, .address = leader_address(found.report->own)};
  const Result<RespValue> members = call_node(client, shard.address, {"RAM.MEMBERS"});
  if (!members.ok()) return members.status();
  for (const RespValue& member : members->items) {
    const std::string& name = member.field("name").text;
    const std::string& address = member.field("client").text;
    const std::string& state = member.field("state").text;
    if (member.field("leader").integer != 0) {
      shard.leader = name;
      shard.choice.host = host_in(address);
    }
    if (member.field("role").text != "voter" || address.empty() ||
        member.field("avoids_leading").integer != 0) {
      continue;
    }
    if (state != member_state_name(MemberState::kUp)) {
      notes.add(printable("shard " + found.name + ": voter " + name +
                          " cannot lead, because it is " + state +
                          "; run this command again when ram status shows it as up"));
      continue;
    }
    shard.choice.candidates.push_back(host_in(address));
    shard.candidate_names.push_back(name);
  }
  if (shard.leader.empty()) return Status::unavailable("it is electing a leader");
  return shard;
}

Status move_leader(const ShardClient& client, const Leadership& shard, const std::string& host) {
  const std::vector<std::string>& hosts = shard.choice.candidates;
  const auto index = static_cast<size_t>(std::ranges::find(hosts, host) - hosts.begin());
  const std::string& name = shard.candidate_names[index];
  const Result<RespValue> reply = call_node(client, shard.address, {"RAM.TRANSFER", name});
  if (!reply.ok()) return about_shard(shard.shard, reply.status());
  const std::string line = "shard " + shard.shard + ": moved the leader from " + shard.leader +
                           " (" + shard.choice.host + ") to " + name + " (" + host + ")";
  if (finish(kVerb, printable(line) + "\n") == kDone) return {};
  return Status::invalid("stopped, because the moves cannot be reported; run this command again");
}

// Also lists the hosts that could lead, and do not.
std::string leaders_by_host(const std::vector<LeaderChoice>& choices) {
  std::map<std::string, size_t> counts;
  for (const LeaderChoice& choice : choices) {
    for (const std::string& host : choice.candidates) counts.try_emplace(host);
    ++counts[choice.host];
  }
  std::vector<std::string> parts;
  parts.reserve(counts.size());
  for (const auto& [host, count] : counts) parts.push_back(std::to_string(count) + " on " + host);
  return printable("the leaders are balanced: " + comma_list(parts)) + "\n";
}

Result<std::string> attempt(const ShardClient& client, const ShardReport& typed,
                            ShardNotes& notes) {
  if (!typed.table.self) {
    return Status::invalid("shard " + typed.own.name +
                           " has no slots; run this command at a shard that serves");
  }
  const std::vector<FoundShard> found = walk_shards(client, {typed});
  std::vector<Leadership> shards;
  std::vector<LeaderChoice> choices;
  for (const FoundShard& each : found) {
    Result<Leadership> shard = survey(client, each, notes);
    if (!shard.ok()) return about_shard(each.name, shard.status());
    choices.push_back(shard->choice);
    shards.push_back(std::move(*shard));
  }
  // Otherwise a shard may be missing from the survey.
  if (const std::string fault = slot_coverage_fault(found); !fault.empty()) {
    return Status::unavailable(fault);
  }
  const std::vector<std::string> plan = plan_leaders(choices);
  if (std::ranges::equal(plan, choices, {}, {}, &LeaderChoice::host)) {
    return leaders_by_host(choices);
  }
  Status outcome = Status::unavailable("leaders keep changing; see ram shard status");
  for (size_t i = 0; i < shards.size() && outcome.code() != Code::kInvalid; ++i) {
    if (plan[i] == choices[i].host) continue;
    if (Status moved = move_leader(client, shards[i], plan[i]); !moved.ok()) {
      outcome = std::move(moved);
    }
  }
  return outcome;
}

}  // namespace balance
}  // namespace

int run_shard_balance(const ShardClient& client, const ShardArguments& arguments) {
  ShardNotes notes(balance::kVerb);
  return drive_shard(balance::kVerb, client, arguments.timeout, [&](const ShardReport& typed) {
    return balance::attempt(client, typed, notes);
  });
}

}  // namespace ram::cli
