// Bugs that tests inject into the memory limit, to see that they are caught.
#pragma once

namespace ram::node {

struct MemoryFaults {
  bool ignores_writes_in_flight = false;  // admits by the applied data alone
  bool evicts_for_requests = false;       // makes room for the size of the waiting writes
  bool evicts_ephemeral_keys = false;
  bool evicts_for_staged_values = false;
  bool skips_dry_runs = false;  // admits every write that also removes elements
  bool ignores_remote_reads = false;  // for LRU and LFU
};

}  // namespace ram::node
