// What Membership does about this node's name, and what it reports about its identity
// (docs/internals/identity.md).

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>

#include "base/limits.h"
#include "node/membership/membership.h"
#include "node/peer/member_description.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

// The address at which a leader's refusal says that `name` is in use; empty for other refusals.
// The wording is part of the peer format.
std::string holder_of(const std::string& name, const std::string& refusal) {
  constexpr std::string_view kAt = " at ";
  const size_t at = refusal.rfind(kAt);
  const bool is_in_use = refusal.starts_with("name " + name + " is in use by ");
  return is_in_use && at != std::string::npos ? refusal.substr(at + kAt.size()) : "";
}

std::string same_name_note(const consensus::Configuration& members) {
  std::map<std::string, std::string> address_by_name;
  for (const consensus::Server& server : members.servers) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    if (!member) continue;
    const auto [first, is_new] = address_by_name.emplace(member->name, member->address);
    if (is_new) continue;
    return "two members are named " + member->name + ", at " + first->second + " and " +
           member->address +
           "; restart one of them with --rename and another --name, or if one is gone for good, "
           "remove it with `ram evict " +
           member->name + "`";
  }
  return "";
}

}  // namespace

// A member may refuse a described node because it has not yet learnt of that description.
// While a node is starting, Restart heeds the refusal.
void Membership::heed_refusal_as_copy() {
  if (spent() || departure_.begun()) return;
  if (restart_.is_over() ? node_.is_described() : !restart_.seeks_leader()) return;
  restart_.store_refusal();
  has_closed_disk_ = true;
  departure_.expel();
}

void Membership::on_join_refusal(Instant now, const std::string& refusal) {
  constexpr std::string_view kSuffix = "-2";
  const CoreOptions& options = node_.options();
  const std::string holder = holder_of(options.name, refusal);
  if (holder.empty() || holder == options.address || snapshots_.is_fetching()) return;
  // The holder of a stored name may be this node's previous process, which has just died.
  const Duration lasted = joining_.on_name_in_use(now, node_.timeouts());
  if (!restart_.is_over() && lasted < node_.timeouts().no_quorum) return;
  if (restart_.may_be_copy(now)) return restart_.withhold_copy(holder);
  std::string name = node_.wanted_name();
  if (node_.has_default_name()) name += kSuffix;
  if (name == options.name || name.size() > kNodeNameBytesMax) return;
  node_.log().info("the name " + options.name + " is in use at " + holder + "; joining as " + name);
  node_.set_name(std::move(name));
}

std::string Membership::no_join_note(const consensus::Configuration& members) const {
  const CoreOptions& options = node_.options();
  // A list that is discovered, or given while the node runs, may be empty for now.
  if (options.expect != 0 || list_.is_replaced()) return "";
  if (!options.check_before_bootstrap.empty()) return "";  // that name leads to the cluster
  const auto is_other = [&](const std::string& entry) { return entry != options.address; };
  if (std::ranges::any_of(list_.entries(), is_other)) return "";
  std::vector<std::string> addresses;
  for (const consensus::Server& server : members.servers) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    if (!member || (member->is_copy && server.id != node_.id())) continue;
    if (member->is_copy) return "";
    addresses.push_back(server.id == node_.id() ? options.address : member->address);
  }
  if (addresses.size() < 2) return "";
  return "this node's --join names no other node, so without its data it could not find its "
         "cluster again; start it with --join " +
         as_line(addresses);
}

std::vector<std::pair<HealthCode, std::string>> Membership::identity_reasons(Instant now) const {
  if (restart_.is_withheld()) return {restart_.why_withheld()};
  std::vector<std::pair<HealthCode, std::string>> reasons;
  const auto add = [&](HealthCode code, std::string text) {
    if (!text.empty()) reasons.emplace_back(code, std::move(text));
  };
  for (std::string& note : meetings_.notes(now)) add(HealthCode::kOtherCluster, std::move(note));
  if (const std::string host = node_.peers().clone_host(); !host.empty()) {
    add(HealthCode::kSameName,
        "another process with this node's name and advertised address has connected from " + host +
            ", and was refused; it is probably a copy of this node, so stop it");
  }
  if (own_list_.has_bar() && (node_.no_quorum(now) || restart_.lacks_quorum(now))) {
    add(HealthCode::kNoJoin,
        own_list_.cause() + ", so it does not call them; " + own_list_.way_in());
    return reasons;
  }
  // A copy must not be advised to list the cluster of its original.
  if (node_.is_member() && node_.is_described()) {
    add(HealthCode::kNoJoin, no_join_note(node_.replica().latest()));
    add(HealthCode::kSameName, same_name_note(node_.replica().latest()));
  }
  return reasons;
}

}  // namespace ram::node
