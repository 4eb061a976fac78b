// The memory limit of the cluster: the lowest limit of any member, since all hold the same data.
//
// A member announces its limit in its description when it joins. A limit that it sets later is in
// the replicated state (value/tables/memory_tables.h), so it survives a failover and reaches new
// members.
//
// Starting a node never puts the limit below the size of the data. A joining node with such a limit
// is refused. A member that resumes keeps its previous limit, and its description names the option
// that was not applied. The leader applies those options once every member has been given a lower
// limit. An option that has not changed since CONFIG SET replaced it does not count as given.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/ids.h"
#include "consensus/configuration.h"
#include "node/peer/member_description.h"
#include "store/store.h"

namespace ram::node {

struct MemoryLimit {
  size_t bytes = 0;
  std::string whose;   // the member that sets the limit; empty for this node
  NodeId member = {};  // the same by id

  // The part of it that the replies of RAM.ONCE may take.
  size_t replies_bytes() const { return bytes / 4; }
  bool operator==(const MemoryLimit&) const = default;
};

// What to do about the limit of `name`, an unreachable member.
std::string advice_for_silent_limit(const std::string& name);

// The limit that `incarnation` has set at run time, if any. SIZE_MAX means no limit.
std::optional<size_t> limit_set_by(NodeId incarnation, const store::Store& store);
// The revision at which a member last set its limit.
Revision limits_changed_at(const store::Store& store);

// `own`: the limit of `self`, this incarnation.
MemoryLimit least_memory(const consensus::Configuration& members, const store::Store& store,
                         NodeId self, size_t own);

// The rule for a node that joins or resumes: its limit must be at least this. That is the size of
// the data, or the cluster's limit if the data exceeds it.
size_t least_acceptable_limit(const consensus::Configuration& members, const store::Store& store);

// Sets the limit in `wanted`, with which `incarnation` is to take the place of `member`. Does
// nothing if there is no such member.
void choose_limit(MemberDescription& wanted, NodeId incarnation, NodeId member,
                  const consensus::Configuration& members, const store::Store& store);
// The description of `server` with its own option applied, if the time for that has come.
std::optional<MemberDescription> lower_limit(const consensus::Server& server,
                                             const consensus::Configuration& members,
                                             const store::Store& store);

// Returns a message for the operator if the memory option of `server` is not applied, or else an
// empty string.
std::string unapplied_limit_note(const consensus::Server& server,
                                 const consensus::Configuration& members,
                                 const store::Store& store);
// The same, but only if the data also exceeds the `fitting_bytes` of its machine, so that it must
// not serve.
std::string why_no_room(const consensus::Server& server, size_t fitting_bytes,
                        const consensus::Configuration& members, const store::Store& store);

}  // namespace ram::node
