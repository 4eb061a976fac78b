// The pools of worker threads (script_runner.h), and the choice among them.
//
// Pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ram::resp {

enum class ScriptPool : uint8_t {
  kWriting,    // with all jobs that may write
  kReading,    // with the read-only jobs, which never wait for writers
  kSlow,       // alone, for as long as it takes
  kContended,  // with other jobs that keep conflicting
};

// Whether the jobs of this pool may commit as one transaction.
inline bool writes_together(ScriptPool pool) {
  return pool == ScriptPool::kWriting || pool == ScriptPool::kContended;
}

// Each kind exists twice, so that scripts never delay the transactions that have none.
struct PoolId {
  bool has_scripts;
  ScriptPool kind;
};

inline std::string thread_name_of(PoolId pool) {
  constexpr std::array kKinds{"write", "read", "slow", "retry"};
  return std::string(pool.has_scripts ? "ram-lua-" : "ram-txn-") +
         kKinds.at(static_cast<size_t>(pool.kind));
}

// Why a job needs a pool.
enum class PoolReason : uint8_t {
  kWrites,
  kOnlyReads,  // it has only read so far, and its group is late, has stalled or has failed
  kIsSlow,     // it is slow, or must run alone for another reason
  kConflicts,
  kMustSplit,  // its commands were merely pipelined together, and must run separately
  kIsNew,
};

struct JobTraits {
  bool has_scripts = false;
  // Guesses from earlier jobs. The first matters only for a new job.
  bool only_reads = false;
  bool names_contended_key = false;
};

// Returns nullopt if the job must be split: each of its commands then becomes a new job.
constexpr std::optional<PoolId> choose_pool(JobTraits job, PoolReason reason) {
  const auto pool = [&job](ScriptPool kind) { return PoolId{job.has_scripts, kind}; };
  switch (reason) {
    case PoolReason::kIsNew:
      if (job.only_reads) return pool(ScriptPool::kReading);
      [[fallthrough]];
    case PoolReason::kWrites:
      return pool(job.names_contended_key ? ScriptPool::kContended : ScriptPool::kWriting);
    case PoolReason::kOnlyReads:
      return pool(ScriptPool::kReading);
    case PoolReason::kIsSlow:
      return pool(ScriptPool::kSlow);
    case PoolReason::kConflicts:
      return pool(ScriptPool::kContended);
    case PoolReason::kMustSplit:
      break;
  }
  return std::nullopt;
}

}  // namespace ram::resp
