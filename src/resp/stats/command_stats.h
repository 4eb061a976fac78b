// The call counts and latencies of each command, for INFO commandstats, INFO latencystats and
// /metrics.
//
// A command's latency runs from when its last byte was read until its reply is handed to the
// kernel. If it has blocked, as BLPOP or WAIT may, its latency starts when the wait is over, and so
// does that of the requests behind it.
//
// To keep this cheap, a reply only leaves a note, which consecutive similar replies share. The
// clock is read once for all replies of a turn of the loop.
//
// Loop thread of the front only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "resp/registry/command.h"

namespace ram::resp {

// A latency histogram with four buckets for each power of two. It is accurate to 25%, from a
// microsecond to about 15 seconds.
class Latencies {
 public:
  // within() is exact for each power of two of microseconds, up to this exponent.
  static constexpr size_t kPowersMax = 24;

  void add(Duration each, uint64_t count);

  uint64_t count() const;
  Duration total() const { return total_; }
  // How many took at most 2^power microseconds. Requires: power <= kPowersMax.
  uint64_t within(size_t power) const;
  // The latency that this share of the samples did not exceed; zero if there are none.
  Duration quantile(double share) const;
  // Calls `each` with the upper limit and the count of every non-empty bucket, in ascending order.
  template <class Each>
  void for_each(Each each) const {
    for (size_t i = 0; i < kBuckets; ++i) {
      if (counts_[i] > 0) each(limit_of(i), counts_[i]);
    }
  }

  Latencies& operator+=(const Latencies& more);
  // The samples added since `before`. Requires: this includes all samples of `before`.
  Latencies since(const Latencies& before) const;

 private:
  static constexpr size_t kBuckets = 4 * (kPowersMax + 2);
  static size_t bucket_of(Duration each);
  static Duration limit_of(size_t bucket);

  std::array<uint64_t, kBuckets> counts_{};
  Duration total_{};
};

struct CommandCounts {
  uint64_t failed = 0;      // of those that ran
  uint64_t rejected = 0;    // before they ran; they are not in `latencies`
  uint64_t redirected = 0;  // of those, with MOVED to another shard
  Latencies latencies;

  CommandCounts& operator+=(const CommandCounts& more);
  bool called() const { return rejected > 0 || latencies.count() > 0; }
};

class CommandStats {
 public:
  // The clock outlives this.
  explicit CommandStats(const Clock& clock);

  // Notes that a reply was written. Its latency ends at the next settle().
  void answered(const Command& command, Instant asked, bool failed) {
    if (notes_.empty() || notes_.back().command != &command || notes_.back().asked != asked) {
      if (notes_.size() == kNotesMax) settle();
      notes_.push_back({&command, asked});
    }
    ++notes_.back().calls;
    notes_.back().failed += failed ? 1 : 0;
  }
  void rejected(const Command& command) { ++at(command).rejected; }
  void redirected(const Command& command) { ++at(command).redirected; }
  void settle();

  // The counts for one row of the command table.
  const CommandCounts& of(const Command& command) const;
  // The sum over all commands.
  CommandCounts sum() const;
  // Adds what `more` has settled.
  CommandStats& operator+=(const CommandStats& more);
  // CONFIG RESETSTAT.
  void reset();

 private:
  struct Note {
    const Command* command;
    Instant asked;
    uint64_t calls = 0;
    uint64_t failed = 0;
  };
  static constexpr size_t kNotesMax = 1024;

  CommandCounts& at(const Command& command);

  const Clock& clock_;
  std::vector<CommandCounts> counts_;  // in the order of the command table
  std::vector<Note> notes_;
};

// The lines of INFO, in Redis' format.
std::string commandstats_text(const CommandStats& stats);
std::string latencystats_text(const CommandStats& stats);

}  // namespace ram::resp
