// How often each command was called, and how long its callers waited: what INFO commandstats, INFO
// latencystats and /metrics show.
//
// A command takes from the moment its last byte was read until its reply went to the kernel. So
// that this costs next to nothing on its way, a reply only leaves a note, one for all alike in a
// row, and the clock is read once for all that a turn of the loop answered.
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

// How long things took: counts in four buckets to each power of two, so a time is known to a
// quarter of itself, between a microsecond and a quarter of a minute.
class Latencies {
 public:
  // What took no longer than a power of two of microseconds, up to this one, is counted exactly.
  static constexpr size_t kPowersMax = 24;

  void add(Duration each, uint64_t count);

  uint64_t count() const;
  Duration total() const { return total_; }
  // How many took at most 2^power microseconds. Requires: power <= kPowersMax.
  uint64_t within(size_t power) const;
  // What this share of them did not exceed; zero if there are none.
  Duration quantile(double share) const;
  // Calls `each` with the limit of every bucket that is not empty, the shortest first, and with
  // what it has.
  template <class Each>
  void for_each(Each each) const {
    for (size_t i = 0; i < kBuckets; ++i) {
      if (counts_[i] > 0) each(limit_of(i), counts_[i]);
    }
  }

  Latencies& operator+=(const Latencies& more);
  // Requires: these have all that `before` has.
  Latencies since(const Latencies& before) const;

 private:
  static constexpr size_t kBuckets = 4 * (kPowersMax + 2);
  static size_t bucket_of(Duration each);
  static Duration limit_of(size_t bucket);

  std::array<uint64_t, kBuckets> counts_{};
  Duration total_{};
};

struct CommandCounts {
  uint64_t failed = 0;    // of those that ran
  uint64_t rejected = 0;  // before they ran; they are not in `latencies`
  Latencies latencies;

  CommandCounts& operator+=(const CommandCounts& more);
  bool called() const { return rejected > 0 || latencies.count() > 0; }
};

class CommandStats {
 public:
  // The clock outlives this.
  explicit CommandStats(const Clock& clock);

  // Its reply is made, and leaves at the next settle().
  void answered(const Command& command, Instant asked, bool failed) {
    if (notes_.empty() || notes_.back().command != &command || notes_.back().asked != asked) {
      if (notes_.size() == kNotesMax) settle();
      notes_.push_back({&command, asked});
    }
    ++notes_.back().calls;
    notes_.back().failed += failed ? 1 : 0;
  }
  void rejected(const Command& command) { ++at(command).rejected; }
  void settle();

  // Of a row of the command table.
  const CommandCounts& of(const Command& command) const;
  // Of all of them.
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

// The lines of INFO, as Redis has them.
std::string commandstats_text(const CommandStats& stats);
std::string latencystats_text(const CommandStats& stats);

}  // namespace ram::resp
