#include "cli/follow/follower.h"

#include <algorithm>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "cli/common/interrupt.h"
#include "cli/common/output.h"
#include "cli/follow/hand_over.h"

namespace ram::cli {
namespace {
namespace following {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kReportEvery{1'000};
constexpr milliseconds kSampleEvery{250};
constexpr milliseconds kIdleWait{20};
constexpr milliseconds kReconnectEvery{1'000};
constexpr milliseconds kHoldEvery{500};
constexpr milliseconds kWritersSilence{1'000};  // --writers-stopped needs this long without writes
constexpr size_t kSamplesMax = 10'000;

milliseconds since(steady_clock::time_point time) {
  return std::chrono::duration_cast<milliseconds>(steady_clock::now() - time);
}

// The target has retried already, so its failures end the migration.
Status fatal(const Status& status) {
  return status.ok() ? status : with_reason(reason_of(status), Status::invalid(status.message()));
}

// Why a source with a new replication id cannot continue the copy.
std::string describe_fork(const Result<SourceState>& source, const ImportPosition& position) {
  if (!source.ok() || source->previous_id != position.id) {
    return "the source has restarted or failed over, and no longer has the copy's history";
  }
  if (source->fork_offset < position.offset) {
    return "the copy has " + std::to_string(position.offset - source->fork_offset) +
           " bytes of the old master's stream (writes or pings) that the new master lacks";
  }
  return position.writes > 0 ? "the new master may lack the transaction that was being loaded"
                             : "the new master's backlog does not reach back to the copy";
}

Status shutting_down() {
  return Status::unavailable("the source is shutting down");
}

}  // namespace following
}  // namespace

Status Follower::run(std::unique_ptr<ReplicaLink> link) {
  const ImportPosition& position = importer_.position();
  if (link != nullptr && (link->id() != position.id || link->offset() > position.offset)) {
    link.reset();
  }
  run_id_ = position.run_id;
  while (interrupt_signal() == 0) {
    const Time next_try = std::chrono::steady_clock::now() + following::kReconnectEvery;
    Status ended = follow(std::exchange(link, nullptr));
    if (is_in(MigrationState::kDone)) return {};
    if (ended.code() != Code::kUnavailable || is_in(MigrationState::kFencing)) return ended;
    if (Status committed = commit(); !committed.ok()) return committed;
    const Result<bool> is_taken = seems_taken_over(target_);
    if (!is_taken.ok()) return following::fatal(is_taken.status());
    if (Status held = *is_taken ? hold_position() : Status(); !held.ok()) return held;
    note("load", ended.message() + "; connecting again");
    std::this_thread::sleep_until(next_try);  // tidy: sleep: the source is unreachable
  }
  return Status::invalid("stopped");
}

// The source deletes the keys of a slot that it gives away, and the shard would go on serving it.
Result<SourceState> Follower::source_state() {
  Result<SourceState> state = source_.state();
  if (!state.ok()) return state;
  if (Status same = state->check_slots(importer_.slots()); !same.ok()) return same;
  return state;
}

Result<std::unique_ptr<ReplicaLink>> Follower::connect() {
  const ImportPosition& position = importer_.position();
  const Result<SourceState> state = source_state();
  if (state.status().code() == Code::kUnavailable || (state.ok() && state->id != position.id)) {
    if (Status same = successors_.check(state, position); !same.ok()) return same;
  }
  if (!state.ok()) return state.status();
  if (state->is_shutting_down) return following::shutting_down();
  if (state->is_loading) return Status::unavailable("the source is loading its data");
  const bool may_resume = state->id == position.id || (state->previous_id == position.id &&
                                                       state->fork_offset >= position.offset);
  if (!position.id.empty() && !may_resume) {
    // PSYNC would only make the source fork for a snapshot.
    if (Status allowed = may_replace_copy(state->id); !allowed.ok()) return allowed;
  }
  run_id_ = state->run_id;
  Result<Connection> connection = source_.connect_as_replica();
  if (!connection.ok()) return connection.status();
  return std::make_unique<ReplicaLink>(std::move(*connection), position.id, position.offset);
}

Status Follower::follow(std::unique_ptr<ReplicaLink> link) {
  const ImportPosition& position = importer_.position();
  phase_ = position.id.empty() ? Phase::kAwaitingSnapshot : Phase::kConnecting;
  samples_.clear();
  lag_.reset();
  has_searched_ = false;
  if (link == nullptr) {
    Result<std::unique_ptr<ReplicaLink>> connected = connect();
    if (!connected.ok()) return connected.status();
    link = std::move(*connected);
  }
  ReplicationReader reader([&](std::span<char> to) { return next_bytes(*link, to); });
  const Result<uint64_t> first_offset = synchronize(reader, link->offset());
  if (!first_offset.ok()) return first_offset.status();
  phase_ = Phase::kStreaming;
  while (!is_in(MigrationState::kDone)) {
    const Result<SourceCommand> command = reader.read_command();
    if (!command.ok()) return command.status();
    const uint64_t offset = *first_offset + reader.command_bytes();
    if (offset <= position.offset) continue;  // the previous loader has applied it
    const Status taken = importer_.take_from_stream(*command, offset);
    if (!taken.ok()) return following::fatal(taken);
    if (position.id.empty()) return Status::unavailable("SWAPDB needs a new snapshot");
    if (Status passed = pass_samples(); !passed.ok()) return passed;
  }
  return {};
}

// Returns the offset at which the stream begins.
Result<uint64_t> Follower::synchronize(ReplicationReader& reader, uint64_t asked_offset) {
  const Result<SyncReply> read = reader.read_reply();
  if (!read.ok()) return read.status();
  const SyncReply& reply = *read;
  const ImportPosition& position = importer_.position();
  const std::string id = reply.id.empty() ? position.id : reply.id;
  if (reply.snapshot_offset) {
    phase_ = Phase::kAwaitingSnapshot;
    if (Status begun = start_over(id); !begun.ok()) return begun;
    Status loaded = reader.read_snapshot([this](const SourceCommand& command) {
      phase_ = Phase::kLoadingSnapshot;
      return following::fatal(importer_.take_from_snapshot(command));
    });
    if (!loaded.ok()) return loaded;
  } else if (position.id.empty()) {
    return Status::invalid("the source sends no snapshot");
  } else if (position.writes > 0 && id != position.id) {
    if (Status begun = start_over(id); !begun.ok()) return begun;
    return Status::unavailable("the new master may lack the transaction that was being loaded");
  } else {
    note("load", "resuming at offset " + std::to_string(position.offset));
  }
  const Status begun =
      importer_.begin_stream(id, run_id_, reply.snapshot_offset.value_or(position.offset));
  if (!begun.ok()) return following::fatal(begun);
  return reply.snapshot_offset.value_or(asked_offset);
}

Status Follower::may_replace_copy(const std::string& new_id) {
  const ImportPosition& position = importer_.position();
  if (is_in(MigrationState::kFencing)) return Status::unavailable("the copy must start over");
  if (position.id.empty()) return {};
  const Result<SourceState> state = source_state();
  if (!state.ok()) return state.status();
  if (Status same = successors_.check(state, position); !same.ok()) return same;
  return position.id == new_id ? Status() : check_not_older(*state);
}

// A source that restarts has lost the writes after its last RDB file, or all without one. The copy
// may then be the only one that has them. A promoted replica may lack some too, but its clients
// have moved on.
Status Follower::check_not_older(const SourceState& state) {
  const ImportPosition& position = importer_.position();
  if (Status committed = commit(); !committed.ok()) return committed;
  Result<LoadTarget::Counts> sizes = target_.table_sizes();
  if (!sizes.ok()) return following::fatal(sizes.status());
  uint64_t theirs = 0;
  for (const auto& [database, keys] : state.keys) theirs += keys;
  uint64_t ours = 0;
  for (const std::string& table : position.tables) ours += (*sizes)[table];
  const bool has_restarted =
      !position.run_id.empty() && state.run_id != position.run_id && !state.was_replica;
  const bool has_all = state.previous_id == position.id && state.fork_offset >= position.offset;
  has_spared_copy_ = 2 * theirs < ours || (has_restarted && !state.has_aof && !has_all && ours > 0);
  if (!has_spared_copy_) return {};
  return Status::invalid("the source has " + std::to_string(theirs) +
                         " keys and a new replication id, but the copy has " +
                         std::to_string(ours) + " keys; the source may have lost " +
                         (2 * theirs < ours ? "its data" : "writes when it restarted"));
}

// It also begins import mode, so a source that refuses PSYNC leaves the tables writable.
Status Follower::start_over(const std::string& new_id) {
  if (Status allowed = may_replace_copy(new_id); !allowed.ok()) return allowed;
  const std::string& id = importer_.position().id;
  if (!id.empty()) {
    note("load",
         "starting over, because " +
             (id == new_id ? "the source's repl-backlog-size is too small"
                           : following::describe_fork(source_.state(), importer_.position())));
  }
  return following::fatal(importer_.begin_snapshot());
}

// Everything that depends on time happens here, between two pieces of the input.
Result<size_t> Follower::next_bytes(ReplicaLink& link, std::span<char> to) {
  for (std::chrono::milliseconds wait{0};; wait = following::kIdleWait) {
    if (interrupt_signal() != 0) return Status::invalid("stopped");
    if (Status complete = check_complete(); !complete.ok()) return complete;
    if (Status held = hold_position(); !held.ok()) return held;
    if (phase_ == Phase::kStreaming) {
      if (std::chrono::steady_clock::now() >= next_sample_) {
        // A failed INFO is no reason to give up the spooled stream.
        if (Status taken = take_sample(false); taken.code() == Code::kInvalid) return taken;
      }
      if (Status passed = pass_samples(); !passed.ok()) return passed;
      if (is_in(MigrationState::kDone)) return size_t{0};
    }
    report();
    Result<size_t> size = link.read(to, wait);
    if (size.ok() && *size > 0) return size;
    if (Status committed = commit(); !committed.ok()) return committed;
    if (!size.ok()) return size;
  }
}

Status Follower::commit() {
  if (importer_.is_in_transaction()) return {};
  if (Status flushed = target_.flush(); !flushed.ok()) return following::fatal(flushed);
  return check_complete();
}

// Rewrites the position even if the source is idle (hand_over.h).
Status Follower::hold_position() {
  const Time now = std::chrono::steady_clock::now();
  if (now < next_hold_) return {};
  next_hold_ = now + following::kHoldEvery;
  if (Status committed = commit(); !committed.ok()) return committed;
  return following::fatal(target_.transact({}, target_.position()));
}

Status Follower::check_complete() const {
  if (options_.partial || target_.not_taken().empty()) return {};
  return Status::invalid("not loaded: " + list_counts(target_.all_losses()) +
                         "; --partial goes on without that");
}

void Follower::report_damaged_keys() {
  std::vector<std::string> lines = target_.damaged_keys().describe();
  std::ranges::sort(lines);
  for (const std::string& line : lines) {
    if (!std::ranges::binary_search(reported_keys_, line)) note("load", line);
  }
  reported_keys_ = std::move(lines);
}

// Requires that the loader has caught up, because a later write can repair a damaged key.
Status Follower::check_damaged_keys() {
  if (options_.partial && !options_.cuts_over) report_damaged_keys();
  if (options_.partial || target_.damaged_keys().empty()) return {};
  return Status::invalid("not loaded: " + list_counts(target_.all_losses()) +
                         "; delete or overwrite the keys above in the source (SET and DEL one that "
                         "is gone already), or add --partial to go on without them");
}

Status Follower::take_sample(bool is_last) {
  Result<SourceState> state = source_state();
  const Time now = std::chrono::steady_clock::now();
  next_sample_ = now + following::kSampleEvery;
  if (state.ok() && state->id != importer_.position().id) {
    state = Status::unavailable("the source has a new replication id");
  }
  if (!state.ok()) {
    lag_.reset();
    return state.status();
  }
  if (Status seen = importer_.see_replicas(state->replicas); !seen.ok()) {
    return following::fatal(seen);
  }
  if (is_last) samples_.clear();
  if (samples_.size() < following::kSamplesMax) samples_.push_back({now, *state, is_last});
  return {};
}

Status Follower::pass_samples() {
  const ImportPosition& position = importer_.position();
  while (!samples_.empty() && samples_.front().state.offset <= position.offset &&
         !importer_.is_in_transaction()) {
    const Sample sample = std::move(samples_.front());
    samples_.pop_front();
    if (Status committed = commit(); !committed.ok()) return committed;
    // SHUTDOWN waits for each replica to acknowledge all writes, or to disconnect.
    if (sample.state.is_shutting_down) return following::shutting_down();
    if (Status whole = check_damaged_keys(); !whole.ok()) return whole;
    if (sample.is_last) return finish_cut_over();
    // Each unreachable replica may cost a timeout. Checked here, that adds to the lag and not to
    // the write pause.
    if (options_.cuts_over && following::since(sample.taken) <= options_.max_lag &&
        !std::exchange(has_searched_, true)) {
      if (Status same = successors_.check(sample.state, position); !same.ok()) return same;
    }
    const std::chrono::milliseconds lag = following::since(sample.taken);
    lag_ = lag;
    if (!options_.cuts_over || lag > options_.max_lag) continue;
    if (Status equal = compare_key_counts(sample.state); !equal.ok()) return equal;
    if (Status fenced = fence(); !fenced.ok()) return fenced;
    if (Status taken = take_sample(true); !taken.ok()) return taken;
  }
  return {};
}

Status Follower::compare_key_counts(const SourceState& state) {
  if (options_.partial || state.offset != importer_.position().offset) return {};
  Result<LoadTarget::Counts> sizes = target_.table_sizes();
  if (!sizes.ok()) return following::fatal(sizes.status());
  LoadTarget::Counts expected = state.keys;
  for (const std::string& table : importer_.position().tables) expected.try_emplace(table, 0);
  for (const auto& [table, keys] : expected) {
    if ((*sizes)[table] == keys) continue;
    return Status::invalid("database " + table + " has " + std::to_string(keys) +
                           " keys, but its copy has " + std::to_string((*sizes)[table]) +
                           "; --partial cuts over all the same");
  }
  return {};
}

Status Follower::fence() {
  std::vector<Fence> fences = importer_.position().fences;
  Status same = successors_.check_quickly(source_state(), importer_.position());
  if (!same.ok()) return same;
  if (!options_.writers_stopped) {
    Status probed = fence_.probe(importer_.position(), successors_.silent());
    if (!probed.ok()) return probed;
    fences = fence_.add_to(std::move(fences));
  }
  // Commit the state even if it is already stored, because the commit fails if the migration was
  // aborted meanwhile.
  const Status stored = importer_.set_state(MigrationState::kFencing, fences);
  if (!stored.ok()) return following::fatal(stored);
  if (options_.writers_stopped) {
    const Result<SourceState> state = source_state();
    if (!state.ok()) return state.status();
    unsaved_writes_ = state->unsaved_writes;
    fenced_at_ = std::chrono::steady_clock::now();
    std::this_thread::sleep_for(following::kWritersSilence);  // tidy: sleep: it looks for writers
    return {};
  }
  note("load",
       "blocking writes to the source" +
           (fences.empty() ? "" : "; to unblock them by hand, " + lifting_commands(fences)));
  // The replicas take no writes, so the pause begins only after them.
  if (Status fenced = fence_.block_replicas(); !fenced.ok()) return fenced;
  fenced_at_ = std::chrono::steady_clock::now();
  return fence_.fence_source();
}

Status Follower::check_fence() {
  if (!options_.writers_stopped) {
    const Result<WriteSettings> settings = source_.settings();
    if (!settings.ok()) return settings.status();
    if (!settings->is_fence()) return Status::invalid("writes were unblocked during the cut-over");
  }
  const Result<SourceState> state = source_state();
  if (!state.ok()) return state.status();
  if (state->id != importer_.position().id) {
    return Status::unavailable("the source has a new replication id");
  }
  if (Status same = successors_.check_again(*state); !same.ok()) return same;
  // Such a master still has its role and its slots, and no longer lists the promoted replica.
  if (!options_.partial && is_in_minority(state->cluster)) {
    return Status::invalid(
        "the source cannot reach a majority of its cluster's masters, so a replica may have "
        "replaced it and have newer writes; repair the Redis Cluster, or add --partial to cut over "
        "all the same");
  }
  if (!options_.writers_stopped || state->unsaved_writes == unsaved_writes_) return {};
  if (state->unsaved_writes < unsaved_writes_) {
    return Status::unavailable("a save of the source has reset its count of writes");
  }
  return Status::invalid(
      "the source still takes writes; stop its writers, or cut over without --writers-stopped");
}

Status Follower::finish_cut_over() {
  if (Status held = check_fence(); !held.ok()) return held;
  if (interrupt_signal() != 0) return Status::invalid("stopped");
  const Status finished = importer_.set_state(MigrationState::kDone, importer_.position().fences);
  pause_ = following::since(fenced_at_);
  return following::fatal(finished);
}

void Follower::report() {
  const Time now = std::chrono::steady_clock::now();
  if (now < next_report_) return;
  next_report_ = now + following::kReportEvery;
  std::string line = "lag unknown";
  if (phase_ == Phase::kConnecting) {
    line = "connecting";
  } else if (phase_ == Phase::kAwaitingSnapshot) {
    line = "waiting for the source's snapshot";
  } else if (phase_ == Phase::kLoadingSnapshot) {
    line = "loading the snapshot";
  } else if (lag_ || !samples_.empty()) {
    std::chrono::milliseconds lag = lag_.value_or(std::chrono::milliseconds(0));
    uint64_t bytes = 0;
    if (!samples_.empty()) {
      lag = std::max(lag, following::since(samples_.front().taken));
      const uint64_t newest = samples_.back().state.offset;
      bytes = newest - std::min(newest, importer_.position().offset);
    }
    line = "lag " + std::to_string(lag.count()) + " ms, " + std::to_string(bytes) + " bytes";
  }
  note("load", line + "; " + std::to_string(target_.taken()) + " writes loaded");
}

}  // namespace ram::cli
