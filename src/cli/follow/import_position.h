// How far a live migration is. The cluster stores it with each batch, as the place of a LoadTarget.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace ram::cli {

struct ImportPosition {
  bool is_final = false;       // the cut-over is complete
  std::string source;          // HOST:PORT
  std::string id;              // the replication id; empty until a snapshot is loaded completely
  uint64_t offset = 0;         // after the last complete command or transaction
  std::string database = "0";  // selected at `offset`: a partial resync does not repeat SELECT
  uint64_t writes = 0;         // that were made for the command or transaction after `offset`
  // The source's min-replicas-to-write and min-replicas-max-lag; empty until it is to be fenced.
  std::string min_replicas;
  std::string max_lag;
  std::set<std::string> tables;  // in import mode

  // One word: the fields above, between commas.
  std::string encode() const;
  static std::optional<ImportPosition> decode(std::string_view text);
};

}  // namespace ram::cli
