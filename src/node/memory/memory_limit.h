// The memory limit of the cluster: the lowest limit of any member, since all hold the same data.
//
// A member announces its limit in its description when it joins. A limit that it sets later is in
// the replicated state (value/tables/memory_tables.h), so it survives a failover and reaches new
// members.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/ids.h"
#include "consensus/configuration.h"
#include "store/store.h"

namespace ram::node {

struct MemoryLimit {
  size_t bytes = 0;
  std::string whose;  // the name of the member; empty: our own

  // The part of it that the replies of RAM.ONCE may take.
  size_t replies_bytes() const { return bytes / 4; }
  bool operator==(const MemoryLimit&) const = default;
};

// The limit that `incarnation` has set at run time, if any. SIZE_MAX means no limit.
std::optional<size_t> limit_set_by(NodeId incarnation, const store::Store& store);
// The revision at which a member last set its limit.
Revision limits_changed_at(const store::Store& store);

// `own`: the limit of `self`, this incarnation. Members of level 0 do not announce a limit.
MemoryLimit least_memory(const consensus::Configuration& members, const store::Store& store,
                         NodeId self, size_t own);

}  // namespace ram::node
