// What a client does at a node: transactions, and reads in steps, each of which ends exactly once.
//
// A read is the steps of node/reads/read_path.h, or a fence, and then lookups in one Reading on the
// node's own store; any other events happen between these steps, as they do in threads. Calls at a
// node that dies end as unknown.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "machine/attempt.h"
#include "node/reads/pending_range.h"
#include "node/reads/read_path.h"
#include "ram/status.h"
#include "sim/place.h"
#include "sim/swarm.h"
#include "sim/workloads/history.h"
#include "sim/world.h"
#include "store/reading.h"

namespace ram::sim {

class Calls {
 public:
  // What a call was and how it ended; valid while its `done` runs.
  using Done = std::function<void(const StoreOperation& operation)>;

  Calls(World& world, const Swarm& swarm, History& history);

  // `tracked`: nothing but tracked writes touch its keys, which have a token each.
  struct Write {
    Transaction transaction;
    bool tracked = false;
    node::InReservation in = {};
    std::shared_ptr<CollectionCall> collections = {};  // it gets a token, too
  };
  // Adds a token to a tracked transaction. `timeout` nothing: as the seed says.
  void write(Place& place, Write write, std::optional<Duration> timeout, Done done);
  // The same for writes that are submitted as one group, as those of a pipeline are. `done` is
  // called for each.
  void write_group(Place& place, std::vector<Write> writes, const Done& done);
  // For a write that the caller sends, and adds to the history.
  StoreOperation prepare(Write write);
  // All of `keys`, as of one revision. An operation that is not kDone saw nothing.
  void read(Place& place, std::vector<KeyName> keys, bool tracked, std::optional<Duration> timeout,
            Done done);
  // A tracked read that waits for a range. `see` sets the keys that it has covered, and what it saw
  // of them. The views in `range` must be valid as long as `see`.
  using See = std::function<void(const store::Reading& reading, StoreOperation& operation)>;
  void read_range(Place& place, const node::RangeRead& range, See see, Done done);

  // The process at `place` is about to go.
  void end_all_at(Place& place);
  size_t open() const { return calls_.size(); }
  // When the oldest open call began; now if there is none.
  WorldTime open_since() const;
  std::string describe_open() const;

  // A value that is written once.
  int64_t unique_value() { return ++unique_; }
  std::string token_of(uint64_t number) const { return "t" + std::to_string(number); }
  // Of the call that is made next, if it is a tracked write.
  std::string next_token() const { return token_of(numbers_ + 1); }
  const std::vector<std::string>& tokens() const { return tokens_; }

 private:
  class Group;
  struct Call {
    Place* place;
    StoreOperation operation;
    Done done;
    WorldTime opened;
    Instant deadline;  // on the clock of the place
    std::optional<node::LocalRead> local;
    size_t touched = 0;  // keys whose pending entries local knows of
    std::unique_ptr<store::Reading> reading;
    node::RangeRead range;  // of read_range()
    See see;
  };

  void open_call(uint64_t number, Place& place, StoreOperation operation, Done done);
  void start_read(uint64_t call, Duration span);
  Duration draw_timeout();
  void on_written(uint64_t call, const Status& status, const value::Reply* reply);
  // A reader's thread takes its next step, at once or after it lost the processor.
  void step(uint64_t call, void (Calls::*next)(uint64_t call));
  bool takes_time(const Call& call);
  void take_lease(uint64_t call);
  void look_at_clock(uint64_t call);
  void look_at_pending(uint64_t call);
  void take_lease_late(uint64_t call);  // for the mistake pendingfirst
  void look_at_applied(uint64_t call);
  void begin_reading(uint64_t call);
  void fence(uint64_t call, node::Trust trust);
  void on_fenced(uint64_t call, const Status& status);
  void look_up(uint64_t call);
  void check_in_time(const Call& call);
  void end(uint64_t call, StoreOperation::Ending ending);

  World& world_;
  const Swarm& swarm_;
  History& history_;
  Random random_;
  std::map<uint64_t, Call> calls_;
  uint64_t numbers_ = 0;
  int64_t unique_ = 0;
  std::vector<std::string> tokens_;
};

// The guards and edits of `attempt`.
Transaction transaction_of(const machine::Attempt& attempt);

// The version of `key` in `reading`.
// It counts as absent if it ends at `time` or before.
Version look_up(const store::Reading& reading, const KeyName& key, ElapsedMs time);

}  // namespace ram::sim
