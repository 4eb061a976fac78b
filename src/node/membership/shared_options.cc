#include "node/membership/shared_options.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/eviction_policy.h"
#include "base/level.h"
#include "node/memory/memory_limit.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {

// Default limits follow from the machines' memory, which differs a little even for one model.
constexpr size_t kLimitTolerancePercent = 5;

// "12 MiB" or "1.9 MiB"
std::string limit_in_mebibytes(size_t bytes) {
  const size_t tenths = ((bytes >> 10U) * 10 + 512) >> 10U;
  return std::to_string(tenths / 10) + (tenths % 10 == 0 ? "" : "." + std::to_string(tenths % 10)) +
         " MiB";
}

// An embedded node has neither flags nor CONFIG SET. It shows by its lack of a client address.
std::string how_to_raise_limits(const consensus::Configuration& members,
                                const std::vector<std::string>& names) {
  std::string servers;
  std::string embedded;
  for (const std::string& name : names) {
    const bool has_clients = std::ranges::any_of(members.servers, [&name](const auto& server) {
      const std::optional<MemberDescription> member = decode_description(server.description);
      return member && member->name == name && !member->client.empty();
    });
    std::string& list = has_clients ? servers : embedded;
    list.append(list.empty() ? "" : ", ").append(name);
  }
  std::string advice;
  if (!servers.empty()) {
    advice = "restart " + servers +
             " with a higher --max-memory, or run `CONFIG SET maxmemory` there, which lasts until "
             "its next restart";
  }
  if (!embedded.empty()) {
    advice += (advice.empty() ? "restart " : "; restart ") + embedded +
              " with a higher memory_bytes_max in C++, or max_memory in Erlang. A non-voting node "
              "without that option adopts the cluster's limit";
  }
  return advice;
}

}  // namespace

OwnOptions SharedOptions::own() const {
  const CoreOptions& options = node_.options();
  return {.when_full = options.when_full,
          .count_downtime = options.count_downtime,
          .keep_voters = options.keep_voters};
}

void SharedOptions::beat(Instant now) {
  if (!node_.has_replica() || now < next_report_) return;
  next_report_ = now + node_.timeouts().silence;
  const bool has_defaults = own() == OwnOptions();
  if (!node_.leads()) {
    heard_.clear();
    const bool is_asked = now < note_until_;
    if (node_.leader() && (is_asked || !has_defaults)) node_.peers().post_to(node_.leader(), own());
    return;
  }
  std::erase_if(heard_, [&](const auto& report) {
    return now - report.second.first > node_.timeouts().membership_request_lifetime;
  });
  const consensus::Configuration& members = node_.replica().latest();
  std::string text;
  for (const consensus::Server& server : members.servers) {
    const auto report = heard_.find(server.id);
    if (text.empty() && report != heard_.end()) text = difference(server, report->second.second);
  }
  // An empty text asks for the members' options, or ends the note.
  if (has_defaults && text.empty() && note_.empty()) return;
  take_note(now, text);
  for (const consensus::Server& server : members.servers) {
    if (server.id != node_.id()) node_.peers().post_to(server.id, OptionsNote{text});
  }
}

std::string SharedOptions::difference(const consensus::Server& server,
                                      const OwnOptions& options) const {
  const std::optional<MemberDescription> other = decode_description(server.description);
  if (!other) return {};
  const OwnOptions ours = own();
  const auto compare = [&](std::string_view option, std::string_view theirs,
                           std::string_view here) {
    return "the members differ in " + std::string(option) + ", which is " + std::string(theirs) +
           " at " + other->name + " and " + std::string(here) + " at " + node_.options().name +
           "; restart the nodes that have the wrong value";
  };
  if (options.when_full != ours.when_full && !memory_.has_cluster_policy()) {
    return compare("--when-full", kEvictionPolicies[static_cast<size_t>(options.when_full)],
                   kEvictionPolicies[static_cast<size_t>(ours.when_full)]) +
           ", or set one policy for all with `CONFIG SET maxmemory-policy`. Until then, writes "
           "through a node that evicts can remove keys from all nodes";
  }
  if (!other->disk || !node_.has_disk() || !may_vote(server.description)) return {};
  if (options.count_downtime != ours.count_downtime) {
    return compare("--count-downtime", options.count_downtime ? "on" : "off",
                   ours.count_downtime ? "on" : "off");
  }
  if (options.keep_voters == ours.keep_voters) return {};
  return compare("--keep-voters", std::to_string(options.keep_voters),
                 std::to_string(ours.keep_voters));
}

std::string SharedOptions::limit_note() const {
  const consensus::Configuration& members = node_.replica().latest();
  const store::Store& store = node_.slot().current();
  const MemoryLimit least = least_memory(members, store, NodeId(), SIZE_MAX);
  std::vector<MemoryLimit> others;
  for (const consensus::Server& server : members.servers) {
    const std::optional<MemberDescription> member = decode_description(server.description);
    // A copy is about to be another shard, which may be larger.
    if (!member || member->name == least.whose || member->is_copy) continue;
    const size_t bytes =
        limit_set_by(incarnation_of(server), store).value_or(member->memory_bytes_max);
    // A non-voting node without a limit adopts the cluster's.
    if (bytes != 0 || !member->non_voting)
      others.push_back({bytes == 0 ? SIZE_MAX : bytes, member->name});
  }
  if (others.empty()) return {};
  std::ranges::stable_sort(others, {}, &MemoryLimit::bytes);
  const size_t usual = others[(others.size() - 1) / 2].bytes;  // more than half have at least this
  const size_t enough = usual - usual / 100 * kLimitTolerancePercent;
  if (least.bytes >= enough) return {};
  std::vector<std::string> low = {least.whose};
  for (const MemoryLimit& other : others) {
    if (other.bytes < enough) low.push_back(other.whose);
  }
  return "the memory limit of " + least.whose + ", " + limit_in_mebibytes(least.bytes) +
         ", applies to the whole cluster, although most other members have " +
         (usual == SIZE_MAX ? "no limit" : limit_in_mebibytes(usual) + " or more") + "; " +
         how_to_raise_limits(members, low) +
         ". Until then, keys are evicted or writes are refused at the lower limit. If "
         "you want that, give the other members the same limit";
}

void SharedOptions::take_note(Instant now, const std::string& text) {
  if (!text.empty() && text != note(now)) node_.log().warning(text);
  note_ = text;
  note_until_ = now + node_.timeouts().membership_request_lifetime;
}

void SharedOptions::on_message(Instant now, const Peer& from, const Heading& heading,
                               const OwnOptions& options) {
  if (node_.accepts_from_member(from, heading) && node_.leads()) heard_[from.id] = {now, options};
}

void SharedOptions::on_message(Instant now, const Peer& from, const Heading& heading,
                               const OptionsNote& told) {
  if (node_.accepts(heading) && from.id == node_.leader()) take_note(now, told.text);
}

}  // namespace ram::node
