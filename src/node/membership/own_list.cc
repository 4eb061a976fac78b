#include "node/membership/own_list.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "node/peer/member_description.h"
#include "node/persistence/found.h"
#include "node/report/text.h"

namespace ram::node {
namespace {

// Any one stored address ends the bar, so the advice need not name a whole fleet.
constexpr size_t kAdvisedAddressesMax = 5;

std::vector<std::string> addresses_of_others(const Found& found) {
  std::vector<std::string> addresses;
  for (const consensus::Server& server : found.members.servers) {
    if (server.id == found.member) continue;
    if (const auto member = decode_description(server.description)) {
      addresses.push_back(member->address);
    }
  }
  return addresses;
}

}  // namespace

std::vector<std::string> stored_addresses(const Found& found) {
  std::vector<std::string> addresses = found.heir.members;
  for (std::string& address : addresses_of_others(found)) addresses.push_back(std::move(address));
  return addresses;
}

// ---- the bar begins and ends ----

void OwnList::on_loaded(const Found& found) {
  cluster_ = found.cluster;
  // An heir's addresses do not count, because they may be those of other copies.
  stored_ = addresses_of_others(found);
  former_ = found.address;
  // The list of a shard's copy never names the parent, whose member it is.
  if (found.is_copy || stored_.empty()) return;
  // A damaged directory may show only a snapshot from before this node's admission.
  if (former_.empty() && !found.has_state) return;
  const auto is_self = [this](const std::string& one) { return one == node_.options().address; };
  if (former_ == node_.options().address || std::ranges::all_of(list_.entries(), is_self) ||
      lists_stored_address()) {
    return;
  }
  node_.peers().begin_bar();
  allow_list();
  node_.log().info(cause() + "; it follows that list");
}

bool OwnList::is_stored(const std::string& address) const {
  return address == former_ || std::ranges::count(stored_, address) > 0;
}

// This node may have been given another member's stored address, which then proves nothing.
bool OwnList::lists_stored_address() const {
  const auto leads_back = [this](const std::string& one) {
    return one != node_.options().address && is_stored(one);
  };
  return std::ranges::any_of(list_.entries(), leads_back) ||
         std::ranges::any_of(list_.ip_addresses(), leads_back);
}

// An empty list does not end the bar, because discovery gives one until it has found a node.
void OwnList::on_list_change() {
  if (!has_bar()) return;
  if (lists_stored_address()) return end_bar();
  allow_list();
}

// Once every member is at an address that this node calls, the bar has nothing left to keep out.
void OwnList::beat() {
  if (!has_bar() || !node_.is_member() || !node_.is_described()) return;
  const auto is_called = [this](const consensus::Server& server) {
    return !node_.peers().address_of(server.id).empty();
  };
  if (std::ranges::all_of(node_.replica().latest().servers, is_called)) node_.peers().end_bar();
}

void OwnList::end_bar() {
  node_.log().info("--join leads to the stored members, so this node calls all of them");
  node_.peers().end_bar();
  node_.wake();
}

// ---- whom this node calls ----

void OwnList::allow_list() {
  node_.peers().allow(node_.options().address);
  for (const std::string& address : list_.addresses()) node_.peers().allow(address);
}

// Members that are forgotten here are allowed again by their next message.
void OwnList::allow(const std::string& address) {
  if (node_.peers().allow(address)) return;
  node_.peers().begin_bar();
  allow_list();
  node_.peers().allow(address);
}

void OwnList::on_named(const std::string& address) {
  if (address.empty() || node_.peers().may_call(address)) return;
  if (is_stored(address)) return end_bar();
  allow(address);
}

void OwnList::on_quorum_at(Instant now, const std::string& address) {
  answered_at_ = address;
  left_out_until_ = now + node_.timeouts().dead_address;
}

bool OwnList::admit(Instant now, const std::string& address, Frame& frame,
                    const std::string& asked) {
  const Heading& heading = frame.heading;
  auto* const standing = std::get_if<Standing>(&frame.message);
  if (standing != nullptr && !asked.empty() && !node_.peers().may_call(asked)) {
    if (!standing->leader.empty() && heading.cluster == cluster_) on_quorum_at(now, asked);
    standing->leader.clear();
    return true;
  }
  if (!node_.peers().may_call(address)) {
    // These may all be owed to the question of this start, or of an earlier one.
    if (heading.destination && heading.addressee() != node_.incarnation()) return false;
    if (std::holds_alternative<RecoveryQuestion>(frame.message)) return false;
    if (const auto* const heir = std::get_if<Refounded>(&frame.message)) {
      if (heir->ancestor == cluster_) on_quorum_at(now, address);
      return true;  // Meetings believes it only if the list leads there
    }
    // It calls by itself, or answers at an address that this node may call. A caller that names no
    // cluster may be a new node at a stored address.
    if ((standing != nullptr && standing->answer) || (cluster_ && heading.cluster == cluster_)) {
      on_named(address);
    } else {
      allow(address);
    }
  }
  if (standing != nullptr) {
    on_named(standing->leader);
  } else if (const auto* const answer = std::get_if<JoinAnswer>(&frame.message)) {
    on_named(answer->address);
  } else if (const auto* const told = std::get_if<MemberAddresses>(&frame.message)) {
    for (const std::string& one : told->addresses) on_named(one);
  }
  return true;
}

// ---- texts for operators ----

std::string OwnList::cause() const {
  return "this node has a new address, and its --join names none of the members that its data "
         "directory lists";
}

std::string OwnList::way_in() const {
  std::vector<std::string> addresses;
  for (const std::string& address : stored_) {
    const bool is_useful =
        address != node_.options().address && std::ranges::count(addresses, address) == 0;
    if (is_useful && addresses.size() < kAdvisedAddressesMax) addresses.push_back(address);
  }
  return "if it has moved, and is no copy, restart it with --join " + as_line(addresses);
}

}  // namespace ram::node
