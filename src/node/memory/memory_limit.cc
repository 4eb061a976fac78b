#include "node/memory/memory_limit.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/hex.h"
#include "node/memory/growth.h"
#include "value/tables/memory_tables.h"

namespace ram::node {
namespace {

const store::Entry* limits_row(const store::Store& store, std::string_view key) {
  const store::Table* const table = store.find_table(value::kLimitsTable);
  return table == nullptr ? nullptr : store.find(*table, store.key(key));
}

size_t cluster_limit(const consensus::Configuration& members, const store::Store& store) {
  return least_memory(members, store, NodeId(), SIZE_MAX).bytes;
}

// Returns 0 if the member has no limit.
size_t memory_option_of(const MemberDescription& member) {
  return member.unapplied_limit != 0 ? member.unapplied_limit : member.memory_bytes_max;
}

// Returns nullopt if the member's option applies, or if CONFIG SET has replaced it.
std::optional<MemberDescription> with_unapplied_limit(const consensus::Server& server,
                                                      const store::Store& store) {
  std::optional<MemberDescription> member = decode_description(server.description);
  if (!member || member->unapplied_limit == 0) return std::nullopt;
  if (limit_set_by(incarnation_of(server), store)) return std::nullopt;
  return member;
}

void apply_memory_option(MemberDescription& member) {
  member.memory_bytes_max = memory_option_of(member);
  member.unapplied_limit = 0;
  member.is_limit_new = false;
}

// Whether all but `member` have been given a lower limit, and none is below `bytes`. A non-voting
// node without a limit adopts the cluster's.
bool others_agree_to(size_t bytes, NodeId member, const consensus::Configuration& members,
                     const store::Store& store) {
  return std::ranges::all_of(members.servers, [&](const consensus::Server& server) {
    if (server.id == member) return true;
    if (const auto other = with_unapplied_limit(server, store)) {
      return other->is_limit_new && other->unapplied_limit >= bytes;
    }
    const auto other = decode_description(server.description);
    return other && other->non_voting && other->memory_bytes_max == 0;
  });
}

std::string limit_text(size_t bytes) {
  return std::to_string(bytes >> 20U) + " MiB";
}

}  // namespace

std::string advice_for_silent_limit(const std::string& name) {
  return name + " is unreachable, and its limit applies as long as it is a member: if it is gone " +
         "for good, remove it with `ram evict " + name + "`";
}

std::optional<size_t> limit_set_by(NodeId incarnation, const store::Store& store) {
  const store::Entry* const row = limits_row(store, hex_of(incarnation.value));
  if (row == nullptr) return std::nullopt;
  const std::string_view text = row->value();
  size_t bytes = 0;
  std::from_chars(text.data(), text.data() + text.size(), bytes);
  return bytes == 0 ? std::nullopt : std::optional(bytes);
}

Revision limits_changed_at(const store::Store& store) {
  const store::Entry* const row = limits_row(store, value::kLimitsChangedKey);
  return row == nullptr ? Revision() : row->revision();
}

MemoryLimit least_memory(const consensus::Configuration& members, const store::Store& store,
                         NodeId self, size_t own) {
  MemoryLimit least{.bytes = own, .whose = {}};
  for (const consensus::Server& server : members.servers) {
    if (incarnation_of(server) == self) continue;
    const std::optional<size_t> set = limit_set_by(incarnation_of(server), store);
    // Each node runs this with each heartbeat, so it decodes only what can lower the limit.
    const size_t likely = set.value_or(memory_limit_in(server.description));
    if (likely == 0 || likely >= least.bytes) continue;
    const auto description = decode_description(server.description);
    if (!description) continue;
    const size_t bytes = set.value_or(description->memory_bytes_max);
    if (bytes != 0 && bytes < least.bytes) {
      least = {.bytes = bytes, .whose = description->name, .member = server.id};
    }
  }
  return least;
}

size_t least_acceptable_limit(const consensus::Configuration& members, const store::Store& store) {
  return std::min(data_bytes(store), cluster_limit(members, store));
}

void choose_limit(MemberDescription& wanted, NodeId incarnation, NodeId member,
                  const consensus::Configuration& members, const store::Store& store) {
  const consensus::Server* const server = members.find(member);
  const auto before = server != nullptr ? decode_description(server->description) : std::nullopt;
  if (!before) return;
  apply_memory_option(wanted);
  const size_t option = wanted.memory_bytes_max;
  if (incarnation_of(*server) == incarnation) {
    // The limit of this incarnation has already been decided.
    if (before->memory_bytes_max != option) {
      wanted.memory_bytes_max = before->memory_bytes_max;
      wanted.unapplied_limit = before->unapplied_limit;
      wanted.is_limit_new = before->is_limit_new;
    }
    return;
  }
  if (option == 0 || option >= least_acceptable_limit(members, store)) return;
  const std::optional<size_t> set = limit_set_by(incarnation_of(*server), store);
  const bool is_new = option != memory_option_of(*before) || (before->is_limit_new && !set);
  if (is_new && others_agree_to(option, member, members, store)) return;
  const size_t kept = set.value_or(before->memory_bytes_max);
  wanted.memory_bytes_max = kept == SIZE_MAX ? 0 : kept;
  wanted.unapplied_limit = option;
  wanted.is_limit_new = is_new;
}

// The lowest option is applied first. The others then lower nothing, and follow.
std::optional<MemberDescription> lower_limit(const consensus::Server& server,
                                             const consensus::Configuration& members,
                                             const store::Store& store) {
  std::optional<MemberDescription> member = with_unapplied_limit(server, store);
  if (!member || !member->is_limit_new) return std::nullopt;
  const size_t option = member->unapplied_limit;
  if (option < cluster_limit(members, store) &&
      !others_agree_to(option, server.id, members, store)) {
    return std::nullopt;
  }
  apply_memory_option(*member);
  return member;
}

std::string unapplied_limit_note(const consensus::Server& server,
                                 const consensus::Configuration& members,
                                 const store::Store& store) {
  const std::optional<MemberDescription> member = with_unapplied_limit(server, store);
  if (!member) return {};
  const size_t limit = cluster_limit(members, store);
  if (member->unapplied_limit >= limit) return {};
  return "the --max-memory of " + member->name + ", " + limit_text(member->unapplied_limit) +
         ", was below the data at its restart, so the cluster keeps " +
         (limit == SIZE_MAX ? "no limit" : "its limit of " + limit_text(limit)) + "; restart " +
         member->name + " with a higher --max-memory. To lower the limit instead, " +
         (member->is_limit_new ? "restart all other members with a lower one too, or " : "") +
         "run `CONFIG SET maxmemory`; the keys above it are then evicted, or writes are refused";
}

std::string why_no_room(const consensus::Server& server, size_t fitting_bytes,
                        const consensus::Configuration& members, const store::Store& store) {
  const std::optional<MemberDescription> member = with_unapplied_limit(server, store);
  if (!member) return {};
  const size_t most = std::max(member->unapplied_limit, fitting_bytes);
  if (most >= least_acceptable_limit(members, store)) return {};
  return "the data takes " + limit_text(data_bytes(store)) +
         ", more than --max-memory of this node allows (" + limit_text(member->unapplied_limit) +
         ") and than fits into its memory (" + limit_text(fitting_bytes) +
         "): lower the cluster's limit with `CONFIG SET maxmemory` at a node that serves, or "
         "restart this one with more memory and a higher --max-memory";
}

}  // namespace ram::node
