// StreamWalk: visits everything in a stream, in small steps, so that the caller can pause.
//
// The order is: the entries; end_of_entries(); then each group, followed by its pending entries,
// begin_consumers() and its consumers. Each consumer is followed by its own pending entries.
// If the group has released entries, begin_released() and those entries come last.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <string>

#include "value/streams/stream_view.h"

namespace ram::value {

class StreamVisitor {
 public:
  virtual void entry(const StreamEntry& entry) = 0;
  virtual void end_of_entries() = 0;
  virtual void group(const StreamGroup& group) = 0;
  virtual void group_pending(const StreamGroup& /*group*/, const StreamPending& /*pending*/) {}
  virtual void begin_consumers(const StreamGroup& /*group*/) {}
  virtual void consumer(const StreamGroup& group, const StreamConsumer& consumer) = 0;
  // Returns whether to pass them to consumer_pending().
  virtual bool begin_released() { return false; }
  virtual void consumer_pending(const StreamPending& pending) = 0;

 protected:
  ~StreamVisitor() = default;
};

class StreamWalk {
 public:
  // The most that are visited of each list.
  struct Limits {
    uint64_t entries = UINT64_MAX;
    uint64_t group_pending = UINT64_MAX;
    uint64_t consumer_pending = UINT64_MAX;
  };

  StreamWalk(const StreamView& stream, const Limits& limits)
      : limits_(limits),
        rows_(stream.entries().at_most(limits.entries)),
        groups_(stream.groups()) {}

  // Makes at most one call of `visitor`, in O(log n). Returns false once the walk has ended.
  // Requires: `stream` shows the state that the constructor was given.
  bool step(const StreamView& stream, StreamVisitor& visitor);

 private:
  enum class Phase : uint8_t { kEntries, kGroupPending, kConsumers };

  Limits limits_;
  Phase phase_ = Phase::kEntries;
  // What is left to visit. `rows_` are entries or pending entries, depending on the phase.
  RowRange rows_;
  RowRange groups_;
  RowRange consumers_;
  RowRange released_;
  uint64_t group_pending_left_ = 0;
  StreamGroup group_;  // without its name
  std::string fields_;
};

}  // namespace ram::value
