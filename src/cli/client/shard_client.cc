#include "cli/client/shard_client.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>

#include "cli/client/client_address.h"
#include "resp/protocol/shard_messages.h"

namespace ram::cli {
namespace {

constexpr std::chrono::seconds kShardCallTimeout{5};
constexpr std::chrono::seconds kShardElectionWait{2};
constexpr const char* kNoShardLeader = "a node runs, but no leader answers; see ram status ";

Status classify_shard_error(const Status& failure) {
  const std::string& said = failure.message();
  if (const size_t at = said.find(" answers: ERR unknown command"); at != std::string::npos) {
    return Status::invalid(said.substr(0, at) + " has no shards; upgrade all nodes to ram 0.4");
  }
  for (const std::string_view reply : {" answers: ERR ", " answers: CLUSTERDOWN "}) {
    if (const size_t at = said.find(reply); at != std::string::npos) {
      return {reply.ends_with("ERR ") ? Code::kInvalid : Code::kUnavailable,
              said.substr(at + reply.size())};
    }
  }
  if (said.find(" answers: LOADING") != std::string::npos) return Status::joining(said);
  // The usual advice would start an unsharded node at that address.
  if (said.starts_with("nobody listens")) {
    return Status::unavailable(said.substr(0, said.find(';')) + "; start the shard's nodes");
  }
  if (said.find("does not speak TLS") != std::string::npos) {
    return Status::invalid(said + "; each node's --advertise-client must be its TLS address");
  }
  for (const char* lasting :
       {"NOAUTH", "WRONGPASS", "NOPERM", "DENIED", "requires TLS", "certificate"}) {
    if (said.find(lasting) != std::string::npos) return Status::invalid(said);
  }
  return Status::unavailable(said);
}

}  // namespace

Result<RespClient> ShardClient::connect(const std::string& address) const {
  // A user who typed a local address has not agreed to send a password over the network in clear.
  if (is_here(typed_) && !is_here(address) && credentials_.tls.authorities.empty() &&
      !credentials_.passwords.empty()) {
    return Status::invalid("the password would go to " + address +
                           " unencrypted; use --tls-ca, or allow it by writing the node's network "
                           "address instead of " +
                           typed_);
  }
  Result<RespClient> client = RespClient::connect(address, kShardCallTimeout, credentials_);
  if (!client.ok()) return classify_shard_error(client.status());
  return client;
}

Result<RespValue> ShardClient::call(const std::string& address,
                                    const std::vector<std::string_view>& words) const {
  Result<RespClient> client = connect(address);
  if (!client.ok()) return client.status();
  Result<RespValue> reply = client->call(words);
  if (!reply.ok()) return classify_shard_error(reply.status());
  return reply;
}

Result<ShardReport> ShardClient::ask_node(const std::string& address) const {
  const Result<RespValue> reply = call(address, {"RAM.SHARD", "REPORT"});
  if (!reply.ok()) return reply.status();
  std::optional<ShardReport> report = resp::decode_shard_report(reply->text);
  if (!report) return Status::invalid(address + " runs another version; use its ram binary");
  // This address is known to work, even behind a port mapping.
  for (ShardMember& member : report->own.members) {
    if (member.id == report->own.leader && report->listened > Duration()) member.client = address;
  }
  return std::move(*report);
}

Result<ShardReport> ShardClient::ask_leader(const ShardRow& shard) const {
  const auto until = std::chrono::steady_clock::now() + kShardElectionWait;
  while (true) {
    Result<ShardReport> report = ask_members(shard);
    if (!report.status().message().starts_with(kNoShardLeader) ||
        std::chrono::steady_clock::now() >= until)
      return report;
    std::this_thread::sleep_for(kShardPollInterval);  // tidy: sleep: polls a server
  }
}

Result<ShardReport> ShardClient::ask_members(const ShardRow& shard) const {
  std::vector<std::string> untried;  // a stack
  untried.reserve(shard.members.size() + 1);
  for (const ShardMember& member : shard.members) untried.push_back(member.client);
  untried.push_back(leader_address(shard));
  std::vector<std::string> tried = {""};
  Status failure = Status::unavailable("no node of shard " + shard.name + " is at its addresses");
  std::string leaderless;
  while (!untried.empty()) {
    const std::string address = std::move(untried.back());
    untried.pop_back();
    if (std::ranges::count(tried, address) > 0) continue;
    tried.push_back(address);
    Result<ShardReport> report = ask_node(address);
    if (!report.ok()) {
      if (failure.code() != Code::kInvalid) failure = report.status();
    } else if (shard.name.empty() || report->own.name == shard.name) {
      if (report->listened > Duration()) return report;
      untried.push_back(leader_address(report->own));
      leaderless = address;
    }
  }
  if (leaderless.empty() || failure.code() == Code::kInvalid) return failure;
  return Status::unavailable(kNoShardLeader + leaderless);
}

Result<ShardReport> ShardClient::ask_leader(const std::string& address) const {
  return ask_leader(ShardRow{.members = {{.client = address}}});
}

Status ShardClient::send(const ShardRow& shard, const ShardRequest& request) const {
  return call(leader_address(shard), {"RAM.SHARD", "REQUEST", resp::encode_shard_request(request)})
      .status();
}

Result<RespClient> ShardClient::connect_to_leader(const ShardRow& shard) const {
  return connect(leader_address(shard));
}

std::string leader_address(const ShardRow& shard) {
  const auto leader = std::ranges::find(shard.members, shard.leader, &ShardMember::id);
  return leader == shard.members.end() ? "" : leader->client;
}

std::string slot_range_text(SlotRange range) {
  return std::to_string(range.first) + "-" + std::to_string(range.end - 1);
}

}  // namespace ram::cli
