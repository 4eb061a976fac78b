// The ordinary commands that a live migration sends to its source: INFO, and CONFIG for the fence.
//
// A primary with min-replicas-to-write 1000 refuses every write. CLIENT PAUSE would be no fence:
// when it ends, the server runs and acknowledges the writes that have waited.
//
// Errors: kInvalid if trying again cannot help. Blocking; not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/client/resp_client.h"
#include "ram/status.h"

namespace ram::cli {

// From one INFO, so the counts are exactly those at the offset.
struct SourceState {
  std::string id;
  std::string previous_id;  // before its promotion
  uint64_t offset = 0;
  std::map<std::string, uint64_t> keys;  // of each database that has some
};

struct WriteSettings {
  std::string min_replicas;  // min-replicas-to-write
  std::string max_lag;       // min-replicas-max-lag; 0 turns the other setting off

  bool is_fence() const { return min_replicas == "1000" && max_lag != "0"; }
  WriteSettings fence() const { return {"1000", max_lag == "0" ? "10" : max_lag}; }
  std::string command() const {
    return "CONFIG SET min-replicas-to-write " + min_replicas + " min-replicas-max-lag " + max_lag;
  }
};

class SourceControl {
 public:
  using Connect = std::function<Result<RespClient>(const std::string& address)>;

  SourceControl(std::string address, Connect connect)
      : address_(std::move(address)), connect_(std::move(connect)) {}

  // Fails unless the source is a standalone primary.
  Result<SourceState> state();
  // A new connection, which is ready for PSYNC.
  Result<Connection> connect_as_replica() const;

  Result<WriteSettings> settings();
  Status configure(const WriteSettings& settings);
  // Also the replicas of replicas: any of them may be promoted.
  Status configure_replicas(const WriteSettings& settings, int depth_left = 4);
  Status lift_fence(const WriteSettings& before);

 private:
  Result<RespValue> call(const std::vector<std::string_view>& words);

  const std::string address_;
  const Connect connect_;
  std::unique_ptr<RespClient> client_;
};

}  // namespace ram::cli
