#include "cli/follow/follower.h"

#include <algorithm>
#include <string>
#include <thread>
#include <utility>

#include "cli/common/interrupt.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {
namespace following {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kReportEvery{1'000};
constexpr milliseconds kSampleEvery{250};
constexpr milliseconds kIdleWait{20};
constexpr milliseconds kReconnectEvery{1'000};
constexpr size_t kSamplesMax = 10'000;

milliseconds since(steady_clock::time_point time) {
  return std::chrono::duration_cast<milliseconds>(steady_clock::now() - time);
}

// The target has retried already, so its failures end the migration.
Status fatal(const Status& status) {
  return status.ok() ? status : Status::invalid(status.message());
}

Status cannot_fence(const Status& why) {
  if (why.code() != Code::kInvalid) return why;
  return Status::invalid("the source cannot be fenced: " + why.message() +
                         "; stop its writers, and add --writers-stopped");
}

}  // namespace following
}  // namespace

Status Follower::run() {
  while (interrupt_signal() == 0) {
    const Time next_try = std::chrono::steady_clock::now() + following::kReconnectEvery;
    Status ended = follow_one_connection();
    if (importer_.position().is_final) return {};
    if (ended.code() != Code::kUnavailable) return ended;
    note("load", ended.message() + "; connecting again");
    std::this_thread::sleep_until(next_try);  // tidy: sleep: the source is unreachable
  }
  return Status::invalid("stopped");
}

Status Follower::follow_one_connection() {
  phase_ = importer_.position().id.empty() ? Phase::kAwaitingSnapshot : Phase::kConnecting;
  samples_.clear();
  lag_.reset();
  if (Status usable = source_.state().status(); !usable.ok()) return usable;
  Result<Connection> connection = source_.connect_as_replica();
  if (!connection.ok()) return connection.status();
  const ImportPosition& position = importer_.position();
  ReplicaLink link(std::move(*connection), position.id, position.offset);
  ReplicationReader reader([&](std::span<char> to) { return next_bytes(link, to); });
  if (Status synchronized = synchronize(reader); !synchronized.ok()) return synchronized;
  phase_ = Phase::kStreaming;
  const uint64_t first_offset = position.offset;
  while (!position.is_final) {
    const Result<SourceCommand> command = reader.read_command();
    if (!command.ok()) return command.status();
    const Status taken =
        importer_.take_from_stream(*command, first_offset + reader.command_bytes());
    if (!taken.ok()) return following::fatal(taken);
    if (position.id.empty()) return Status::unavailable("SWAPDB needs a new snapshot");
    if (Status passed = pass_samples(); !passed.ok()) return passed;
  }
  return {};
}

Status Follower::synchronize(ReplicationReader& reader) {
  const Result<SyncReply> read = reader.read_reply();
  if (!read.ok()) return read.status();
  const SyncReply& reply = *read;
  const ImportPosition& position = importer_.position();
  if (!reply.snapshot_offset) {
    if (position.id.empty()) return Status::invalid("the source sends no snapshot");
    if (position.writes > 0 && !reply.id.empty() && reply.id != position.id) {
      if (Status begun = start_over(); !begun.ok()) return begun;
      return Status::unavailable("the new master may lack the transaction that was being loaded");
    }
    note("load", "resuming at offset " + std::to_string(position.offset));
    return following::fatal(
        importer_.begin_stream(reply.id.empty() ? position.id : reply.id, position.offset));
  }
  if (!position.id.empty()) {
    note("load",
         "starting over, because the source has restarted, or its repl-backlog-size is too small");
  }
  const uint64_t offset = *reply.snapshot_offset;
  phase_ = Phase::kAwaitingSnapshot;
  if (Status begun = start_over(); !begun.ok()) return begun;
  Status loaded = reader.read_snapshot([this](const SourceCommand& command) {
    phase_ = Phase::kLoadingSnapshot;
    return following::fatal(importer_.take_from_snapshot(command));
  });
  if (!loaded.ok()) return loaded;
  return following::fatal(importer_.begin_stream(reply.id, offset));
}

Status Follower::start_over() {
  if (Status begun = importer_.begin_snapshot(); !begun.ok()) return following::fatal(begun);
  const WriteSettings before{importer_.position().min_replicas, importer_.position().max_lag};
  if (before.min_replicas.empty() || options_.writers_stopped) return {};
  // Writes must not wait for a whole copy.
  fenced_at_.reset();
  return source_.lift_fence(before);
}

// Everything that depends on time happens here, between two pieces of the input.
Result<size_t> Follower::next_bytes(ReplicaLink& link, std::span<char> to) {
  for (std::chrono::milliseconds wait{0};; wait = following::kIdleWait) {
    if (interrupt_signal() != 0) return Status::invalid("stopped");
    if (Status complete = check_complete(); !complete.ok()) return complete;
    if (phase_ == Phase::kStreaming) {
      link.acknowledge(ImportPosition::decode(target_.place()).value_or(ImportPosition()).offset);
      if (std::chrono::steady_clock::now() >= next_sample_) {
        // A failed INFO is no reason to give up the spooled stream.
        if (Status taken = take_sample(false); taken.code() == Code::kInvalid) return taken;
      }
      if (Status passed = pass_samples(); !passed.ok()) return passed;
      if (importer_.position().is_final) return size_t{0};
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

Status Follower::check_complete() const {
  if (options_.partial || target_.not_taken().empty()) return {};
  return Status::invalid("not loaded: " + list_counts(target_.not_taken()) +
                         "; --partial goes on without that");
}

Status Follower::take_sample(bool is_last) {
  Result<SourceState> state = source_.state();
  const Time now = std::chrono::steady_clock::now();
  next_sample_ = now + following::kSampleEvery;
  if (state.ok() && state->id != importer_.position().id) {
    state = Status::unavailable("the source has a new replication id");
  }
  if (!state.ok()) {
    lag_.reset();
    return state.status();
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
    if (sample.is_last) return finish_cut_over();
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
  if (options_.writers_stopped) {
    fenced_at_ = std::chrono::steady_clock::now();
    return {};
  }
  const Result<WriteSettings> settings = source_.settings();
  if (!settings.ok()) return following::cannot_fence(settings.status());
  const ImportPosition& position = importer_.position();
  // Also if they are stored already: this commit fails if the migration was aborted meanwhile.
  const WriteSettings before = position.min_replicas.empty()
                                   ? *settings
                                   : WriteSettings{position.min_replicas, position.max_lag};
  const Status noted = importer_.note_settings(before.min_replicas, before.max_lag);
  if (!noted.ok()) return following::fatal(noted);
  note("load", "fencing the source; --abort lifts the fence with " + before.command());
  // The replicas take no writes, so the pause begins only after them.
  const Status replicas = source_.configure_replicas(settings->fence());
  if (!replicas.ok()) return following::cannot_fence(replicas);
  if (!fenced_at_) fenced_at_ = std::chrono::steady_clock::now();
  return following::cannot_fence(source_.configure(settings->fence()));
}

Status Follower::finish_cut_over() {
  if (!options_.writers_stopped) {
    const Result<WriteSettings> settings = source_.settings();
    if (!settings.ok()) return settings.status();
    if (!settings->is_fence()) return Status::invalid("the fence was lifted during the cut-over");
  }
  if (Status finished = importer_.finish(); !finished.ok()) return following::fatal(finished);
  if (fenced_at_) pause_ = following::since(*fenced_at_);
  return {};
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
