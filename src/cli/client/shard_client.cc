#include "cli/client/shard_client.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>
#include <thread>

#include "access/users.h"
#include "base/named_thread.h"
#include "cli/common/interrupt.h"
#include "node/shards/repair_plan.h"
#include "resp/protocol/shard_messages.h"

namespace ram::cli {
namespace {

constexpr std::chrono::milliseconds kFirstRoundTimeout{500};

// `failure` with the code that says whether to retry, and with `message`.
Status shard_error(const Status& failure, std::string message) {
  const Reason reason = reason_of(failure);
  Code code = is_worth_retry(reason, Task::kAskShard) ? failure.code() : Code::kInvalid;
  if (reason == Reason::kLoading) code = Code::kJoining;
  if (reason == Reason::kTlsNotSpoken) {
    message += "; each node's --advertise-client must be its TLS address";
  }
  // The usual advice would start an unsharded node at that address.
  if (reason == Reason::kNobodyListens) {
    message = without_advice(message) + "; start the shard's nodes";
  }
  return with_reason(reason, {code, std::move(message)});
}

Result<ShardReport> report_of(RespClient& node) {
  const Result<RespValue> reply = node.call({"RAM.SHARD", "REPORT", "CALLS"});
  if (!reply.ok()) return classify_shard_error(node, reply.status());
  std::optional<ShardReport> report = resp::decode_shard_report(reply->text);
  if (report) return std::move(*report);
  return Status::invalid(node.address() + " runs another version; use its ram binary");
}

}  // namespace

Status classify_shard_error(const RespClient& node, const Status& failure) {
  const Reason reason = reason_of(failure);
  if (reason == Reason::kUnknownCommand) {
    return shard_error(failure, node.address() + std::string(kIsNoNode));
  }
  // These replies are written for the operator, and are shown without their first word.
  const bool is_quoted = is_plain_error(reason) || reason == Reason::kClusterDown;
  const std::string& reply = node.last_error();
  return shard_error(failure, is_quoted ? reply.substr(reply.find(' ') + 1) : failure.message());
}

Result<RespClient> ShardClient::connect(const std::string& address) const {
  if (exposes_password(credentials_, typed_, address)) {
    return Status::invalid("the password would go to " + address +
                           " unencrypted; use --tls-ca, or allow it by writing the node's network "
                           "address instead of " +
                           typed_);
  }
  Result<RespClient> client = RespClient::connect(address, timeout_, {.tls = credentials_.tls});
  if (!client.ok()) return shard_error(client.status(), client.status().message());
  const Status refused = client->log_in(credentials_);
  if (refused.ok()) return client;
  const Status why = classify_shard_error(*client, refused);
  // A node with a disk answers LOADING while it is in no cluster.
  const bool is_loading = reason_of(why) == Reason::kLoading;
  if ((!is_loading && reason_of(why) != Reason::kWrongPassword) || credentials_.user.empty() ||
      credentials_.user == access::kDefaultUser) {
    return why;
  }
  if (!client->log_in({.passwords = credentials_.passwords}).ok()) {
    if (is_loading) return why;
    return reworded(why, why.message() +
                             " If that shard has lost its data, it knows only the user default; "
                             "add that password as another line of --password-file");
  }
  const Result<ShardReport> report = report_of(*client);
  if (!report.ok()) return report.status().code() == Code::kInvalid ? why : report.status();
  const bool is_unsharded = report->cluster && report->own.name.empty();
  const bool has_no_data = is_loading ? report->has_no_data : !report->table.self && !is_unsharded;
  return has_no_data ? std::move(client) : why;
}

Result<ShardReport> ShardClient::ask_node(const std::string& address) const {
  Result<RespClient> node = connect(address);
  Result<ShardReport> report = node.ok() ? report_of(*node) : node.status();
  if (!report.ok()) return report;
  // This address is known to work, even behind a port mapping.
  for (ShardMember& member : report->own.members) {
    if (member.id == report->own.leader && report->listened > Duration()) member.client = address;
  }
  return report;
}

// The first round is short, so a frozen node costs little. Later rounds allow for a slow leader.
Result<ShardReport> ShardClient::ask_leader(const ShardRow& shard) const {
  using std::chrono::steady_clock;
  const auto until = steady_clock::now() + timeout_;
  std::vector<std::string> addresses = client_addresses(shard);
  ShardClient round(typed_, credentials_, kFirstRoundTimeout);
  while (true) {
    const auto began = steady_clock::now();
    const size_t asked = addresses.size();
    Result<ShardReport> report = round.ask_all(shard.name, addresses);
    if (report.ok()) return report;
    if (addresses.size() > asked) continue;
    const auto now = steady_clock::now();
    const bool was_late = now - began >= round.timeout_;
    const bool may_pass = was_late || reason_of(report.status()) == Reason::kNoShardLeader;
    if (!may_pass || now >= until || interrupt_signal() != 0) return report;
    if (was_late)
      round.timeout_ = std::max(round.timeout_, std::min(2 * round.timeout_, timeout_ / 2));
    std::this_thread::sleep_for(kShardPollInterval);  // tidy: sleep: polls a server
  }
}

// Adds the leaders that the nodes name to `addresses`.
Result<ShardReport> ShardClient::ask_all(const std::string& shard,
                                         std::vector<std::string>& addresses) const {
  Status failure = Status::unavailable("no node of shard " + shard + " is at its addresses");
  std::vector<Result<ShardReport>> reports(addresses.size(), failure);
  ask_in_parallel(reports.size(), [&](size_t i) { reports[i] = ask_node(addresses[i]); });
  std::string leaderless;
  size_t empty = 0;
  for (size_t i = 0; i < reports.size(); ++i) {
    const Result<ShardReport>& report = reports[i];
    if (!report.ok()) {
      if (failure.code() != Code::kInvalid) failure = report.status();
    } else if (shard.empty() || report->own.name == shard) {
      if (report->listened > Duration()) return report;
      leaderless = addresses[i];
      const std::string& name = report->own.name;
      if (!name.empty() && node::has_no_data(*report, name)) ++empty;
      const std::string leader = leader_address(report->own);
      if (!leader.empty() && std::ranges::count(addresses, leader) == 0)
        addresses.push_back(leader);
    }
  }
  if (leaderless.empty() || failure.code() == Code::kInvalid) return failure;
  if (empty == reports.size()) {
    return with_reason(Reason::kShardEmpty,
                       Status::unavailable("its nodes have no data, and are in no cluster; if the "
                                           "shard of their --split-from has lost its data too, "
                                           "repair or restore that first. If it has moved, restart "
                                           "them with the address of any running shard there; see "
                                           "ram status " +
                                           leaderless));
  }
  return with_reason(
      Reason::kNoShardLeader,
      Status::unavailable("a node runs, but no leader answers; see ram status " + leaderless));
}

Status ShardClient::send(const ShardRow& shard, const ShardRequest& request) const {
  Result<RespClient> node = connect(leader_address(shard));
  if (!node.ok()) return node.status();
  const Result<RespValue> reply =
      node->call({"RAM.SHARD", "REQUEST", resp::encode_shard_request(request)});
  return reply.ok() ? Status() : classify_shard_error(*node, reply.status());
}

Status about_shard(const std::string& name, const Status& why) {
  return why.ok() ? why : reworded(why, "shard " + name + ": " + why.message());
}

std::vector<std::string> client_addresses(const ShardRow& shard) {
  std::vector<std::string> addresses;
  for (const ShardMember& member : shard.members) {
    if (member.client.empty() || std::ranges::count(addresses, member.client) > 0) continue;
    addresses.insert(member.id == shard.leader ? addresses.begin() : addresses.end(),
                     member.client);
  }
  return addresses;
}

std::string leader_address(const ShardRow& shard) {
  const auto leader = std::ranges::find(shard.members, shard.leader, &ShardMember::id);
  return leader == shard.members.end() ? "" : leader->client;
}

std::string slot_range_text(SlotRange range) {
  return std::to_string(range.first) + "-" + std::to_string(range.end - 1);
}

void ask_in_parallel(size_t count, FunctionRef<void(size_t)> ask) {
  std::vector<SizedThread> threads(count);
  for (size_t i = 0; i < count; ++i) threads[i] = named_thread("ram-ask", [&ask, i] { ask(i); });
}

}  // namespace ram::cli
