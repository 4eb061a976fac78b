// The ordinary commands that a live migration sends to its source, or to one of its replicas: INFO,
// CLUSTER NODES, and CONFIG for the fence.
//
// Errors: kInvalid if trying again cannot help. Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/client/resp_client.h"
#include "cli/common/cluster_nodes.h"
#include "cli/follow/write_settings.h"
#include "ram/status.h"

namespace ram::cli {

// From one INFO, so the counts are exactly those at the offset.
struct SourceState {
  std::string run_id;  // of the process
  std::string id;
  std::string previous_id;   // before its promotion or restart; empty: it has none
  uint64_t fork_offset = 0;  // it has the history of `previous_id` up to here
  uint64_t offset = 0;
  uint64_t backlog_bytes = 0;
  uint64_t unsaved_writes = 0;  // of clients: expiry does not count
  bool is_replica = false;
  bool was_replica = false;  // this process has received data from a master
  bool has_aof = false;
  bool has_master_link = false;
  bool is_loading = false;  // so its id and its keys are not final
  bool is_shutting_down = false;
  std::string master;                    // HOST:PORT, if it is a replica
  std::vector<std::string> replicas;     // HOST:PORT, as each one announces itself
  size_t loaders = 0;                    // replicas without a port: ram load, or another tool
  std::map<std::string, uint64_t> keys;  // of each database that has some
  std::vector<ClusterNode> cluster;      // empty: the server is standalone

  // Fails unless the server has exactly these slots, and is moving none.
  Status check_slots(SlotRange expected) const;
  bool has_history(const std::string& other) const {
    return !other.empty() && (other == id || other == previous_id);
  }
};

class SourceControl {
 public:
  using Connect = std::function<Result<RespClient>(const std::string& address,
                                                   std::chrono::milliseconds timeout)>;
  static constexpr std::chrono::seconds kTimeout{30};

  SourceControl(std::string address, Connect connect, std::chrono::milliseconds timeout = kTimeout)
      : address_(std::move(address)), connect_(std::move(connect)), timeout_(timeout) {}

  const std::string& address() const { return address_; }
  // Fails unless the server is a master.
  Result<SourceState> state();
  // HOST:PORT, if the last state() has failed because the server is a replica. Otherwise empty.
  const std::string& master() const { return master_; }
  // As state(), for a server in any role, and without `cluster`.
  Result<SourceState> any_state();
  // A new connection, which is ready for PSYNC.
  Result<Connection> connect_as_replica() const;

  Result<WriteSettings> settings();
  Status configure(const WriteSettings& settings);
  // Requires: the command may be sent twice.
  Result<RespValue> call(const std::vector<std::string_view>& words);

 private:
  std::string address_;
  Connect connect_;
  std::chrono::milliseconds timeout_;
  std::unique_ptr<RespClient> client_;
  std::string master_;
};

}  // namespace ram::cli
