#include "node/persistence/persistence.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/check.h"
#include "node/persistence/stored_values.h"

namespace ram::node {
namespace {

constexpr consensus::Ticket kNeverSynced = std::numeric_limits<consensus::Ticket>::max();

// The size of a volume that the manual asks for.
constexpr uint64_t kVolumeSnapshots = 5;
constexpr uint64_t kVolumeExtraBytes = uint64_t{200} << 20U;

// The last room of a log holds at least so many deletes, each of which takes a page or more.
constexpr uint64_t kLargeDeletes = 16;

std::string in_mebibytes(uint64_t bytes) {
  return std::to_string(bytes >> 20U) + " MiB";
}

}  // namespace

Persistence::Persistence(LocalNode& node, Remains& remains)
    : node_(node), directory_(*node.options().disk) {
  replay_ = std::make_unique<Replay>(node, remains, found_, snapshots_.schedule());
  found_.directory = directory_.path();
}

void Persistence::close() {
  stage_ = Stage::kClosed;
  is_recovering_ = false;
  replay_.reset();
  snapshots_.stop();
  snapshots_.fail_requests(Status::unavailable("the node stopped before the snapshot was saved"));
}

// ---- loading ----

void Persistence::load() {
  directory_.load();
}

void Persistence::resume() {
  RAM_CHECK(stage_ == Stage::kUnused);
  stage_ = Stage::kStarting;
  awaited_ = directory_.resume();
  node_.resume_as(found_.member, replay_->starts() + 1);
  node_.wake();
}

LoadedState Persistence::take_loaded() {
  RAM_CHECK(found_.has_state);
  stage_ = stage_ == Stage::kStarting ? Stage::kOk : Stage::kSurviving;
  snapshots_.on_loaded(replay_->snapshot_revision());
  LoadedState loaded = std::exchange(replay_, nullptr)->take();
  unlogged_ = loaded.machine->applied();
  return loaded;
}

// ---- the node's id ----

disk::Identity Persistence::identity(ClusterId cluster) const {
  disk::Identity own;
  own.cluster = cluster;
  own.member = node_.id();
  own.name = node_.options().name;
  return own;
}

bool Persistence::is_resumable() const {
  return stage_ == Stage::kStarting || stage_ == Stage::kOk || is_recovering_ ||
         snapshots_.is_committing();
}

void Persistence::mark_as_copy(bool is_copy) {
  awaited_ = std::max(awaited_, directory_.mark_as_copy(node_.options().address, is_copy));
}

void Persistence::save_bootstrap(const FoundingNote& note) {
  if (stage_ == Stage::kClosed) return;
  if (stage_ == Stage::kUnused)
    directory_.begin_log(identity(note.proposal.cluster), node_.starts());
  stage_ = Stage::kStarting;
  awaited_ = directory_.save_bootstrap(encode_stored(note));
  awaited_ = std::max(awaited_, directory_.adopt_log());
  node_.wake();
}

void Persistence::switch_cluster() {
  if (stage_ == Stage::kClosed) return;
  is_recovering_ = true;
  snapshots_.stop();
  open_log();
  node_.wake();
}

// A restart finds both or neither, because they are in one group of records.
void Persistence::save_fork(LogIndex index, const consensus::LogEntry& entry) {
  RAM_CHECK(is_logging());
  append(index, std::span(&entry, 1));
  directory_.set_applied(index);
}

void Persistence::give_up_id(const Former& heir) {
  // A node that has not used the directory yet may still join with it.
  if (stage_ != Stage::kUnused) close();
  awaited_ = directory_.give_up_id(encode_stored(heir));
  node_.wake();
}

void Persistence::remove_files() {
  close();
  awaited_ = directory_.remove_files();
  node_.wake();
}

void Persistence::set_files_aside() {
  close();
  awaited_ = directory_.set_files_aside();
  node_.wake();
}

void Persistence::flush() {
  if (!is_logging()) return;
  record_applied();
  // Whatever was acknowledged is synced, so a stop need not wait for room.
  if (!directory_.is_full() || directory_.unsynced_bytes() == 0) {
    directory_.flush();
    awaited_ = directory_.check_files();
  }
  is_stopping_ = true;
  snapshots_.hurry();
  node_.wake();
}

void Persistence::save_applied() {
  if (!is_logging()) return;
  record_applied();
  directory_.flush();
  node_.wake();
}

bool Persistence::is_synced() const {
  if (is_stopping_ && is_logging() && directory_.is_damaged()) return false;
  return directory_.synced() >= awaited_ && !snapshots_.is_committing() && !is_recovering_;
}

// ---- passes ----

void Persistence::poll(Instant now) {
  if (!directory_.failure().ok()) return;
  if (is_loading()) {
    replay_->turn(directory_);
    if (replay_->is_too_new()) node_.set_outdated();
    if (replay_->is_done()) stage_ = Stage::kUnused;
    return;
  }
  const bool has_synced = std::exchange(synced_, directory_.synced()) != directory_.synced();
  if (has_synced || synced_ >= queued_) last_progress_ = now;
  if (has_synced && is_logging()) {
    node_.replica().synced(now, synced_);
    node_.leases().follow(now, node_.replica());
  }
  if (is_logging() && snapshots_.poll(now) && stage_ == Stage::kPending) {
    stage_ = Stage::kOk;
    is_recovering_ = false;
    node_.set_has_disk(true);
    node_.log().info("this node can now restart from " + found_.directory);
    if (snapshots_.keeps_old_files()) {
      node_.log().warning(
          "this node's previous files may have writes that the cluster lacks, so they are kept "
          "as " +
          found_.directory + "/*.damaged; delete them when you no longer need them");
    }
  }
  if (refused_bytes_ > 0) ask_for_dropped_entries();
  log_space();
  log_damage();
}

void Persistence::log_space() {
  const disk::LogWriter::Summary& disk = directory_.summary();
  if (!has_judged_volume_ && disk.is_open) {
    has_judged_volume_ = true;
    const uint64_t advised = kVolumeSnapshots * disk.snapshot_bytes + kVolumeExtraBytes;
    if (disk.free_bytes + disk.file_bytes < advised) {
      node_.log().warning(
          "the disk has only " + in_mebibytes(disk.free_bytes + disk.file_bytes) + " for " +
          found_.directory +
          ", so it may fill up; allow five times the snapshot's size plus 200 MiB, which is now " +
          in_mebibytes(advised));
    }
  }
  if (snapshots_.is_low() && !was_low_) node_.log().warning(low_space());
  was_low_ = snapshots_.is_low();
  if (is_full() == was_full_) return;
  was_full_ = is_full();
  if (!was_full_) return node_.log().info("the disk has room again");
  node_.log().error("the disk of " + found_.directory + " is full; " + full_advice() +
                    ". This node then continues by itself");
}

void Persistence::log_damage() {
  const disk::LogWriter::Summary& disk = directory_.summary();
  if (disk.damaged_files != damaged_files_ && directory_.is_damaged()) {
    node_.log().warning("a data file is missing or damaged (" + disk.damage +
                        "), so this node saves everything again from memory; keep clean-up jobs "
                        "away from the directory, and check the disk");
  } else if (was_damaged_ && !directory_.is_damaged() && is_logging()) {
    node_.log().info("this node can now restart from " + found_.directory + " again");
  }
  damaged_files_ = disk.damaged_files;
  was_damaged_ = directory_.is_damaged();
}

void Persistence::connect_replica(Instant now) {
  if (stage_ == Stage::kStarting) {
    stage_ = Stage::kOk;  // its log has the start of the bootstrap
    attach(now);
  } else if (stage_ == Stage::kUnused) {
    open_log();
  } else if (stage_ == Stage::kOpening && synced_ >= opened_ && !node_.replica().installing()) {
    stage_ = Stage::kPending;
    attach(now);
  }
}

void Persistence::open_log() {
  stage_ = Stage::kOpening;
  // Only the cluster that wrote the files is sure to have every acknowledged write in them.
  snapshots_.set_keeps_old_files(found_.start != DiskStatus::Start::kEmpty && !node_.has_disk() &&
                                 found_.cluster != node_.cluster());
  opened_ = directory_.begin_log(identity(node_.cluster()), node_.starts());
}

// No snapshot will be older than what is applied and committed now.
void Persistence::attach(Instant now) {
  consensus::Replica& replica = node_.replica();
  const LogIndex covered = std::min(node_.applied(), replica.commit());
  // Entry 1 is not logged: the last step of the bootstrap implies it.
  replica.attach(now, this, std::max(covered, LogIndex(1)).next());
}

void Persistence::save_snapshots(Instant now) {
  if (is_logging()) snapshots_.turn(now, /*is_needed=*/stage_ == Stage::kPending);
}

// A full disk is tried again in the passes that the heartbeats cause.
void Persistence::start_jobs(Instant now) {
  record_applied();
  // The pass of a node that has stopped serving does not get as far as snapshots.
  if (is_stopping_ && directory_.is_damaged() && directory_.failure().ok()) save_snapshots(now);
  if (!is_loading() && stage_ != Stage::kClosed) directory_.watch_files(now, is_full());
  directory_.submit(now);
}

// Entries below a peer's snapshot may be those of a deposed leader.
void Persistence::record_applied() {
  if (!is_logging() || node_.replica().installing()) {
    unlogged_ = node_.applied();
  } else if (node_.applied() > unlogged_) {
    directory_.set_applied(node_.applied());
  }
}

// ---- the replica ----

void Persistence::save(FenceDone done) {
  if (is_logging() || (stage_ == Stage::kOpening && !is_full())) {
    snapshots_.request(std::move(done));
    node_.wake();
  } else {
    done(Status::unavailable("this node does not write to its disk yet; see `ram status`"));
  }
}

consensus::Ticket Persistence::save_vote(Term term, NodeId voted_for) {
  if (!is_logging()) return kNeverSynced;
  return queued_ = directory_.save_vote({term, voted_for});
}

consensus::Ticket Persistence::append(LogIndex from, std::span<const consensus::LogEntry> entries) {
  if (!is_logging()) return kNeverSynced;
  for (const consensus::LogEntry& entry : entries) {
    queued_ =
        directory_.append({from, entry.term, static_cast<uint8_t>(entry.kind), entry.payload});
    ++from;
  }
  return queued_;
}

bool Persistence::has_room(consensus::EntryKind kind, size_t entries, size_t bytes) const {
  if (kind != consensus::EntryKind::kRecord) return true;  // the reserve is for these
  if (!is_logging()) return true;
  const consensus::Replica& replica = node_.replica();
  const CoreLimits& limits = node_.options().limits;
  const bool is_slow = replica.last() > replica.synced_index() + limits.log_entries ||
                       directory_.unsynced_bytes() > limits.log_bytes || snapshots_.is_behind();
  if (!is_slow && directory_.has_room(bytes, entries)) return true;
  refused_entries_ = entries;
  refused_bytes_ = bytes;
  return false;
}

// Without this request, the leader would wait for as long as the entries take on the slowest link.
void Persistence::ask_for_dropped_entries() {
  if (!has_room(consensus::EntryKind::kRecord, refused_entries_, refused_bytes_)) return;
  refused_bytes_ = 0;
  if (node_.leader() && !node_.leads() && !is_full()) {
    node_.peers().post_to(node_.leader(), DiskReport());
  }
}

// ---- a full disk ----

// Of the preallocated segments, without the reserve.
uint64_t Persistence::usable_log_bytes() const {
  const uint64_t room = directory_.summary().room;
  return room - std::min(room, directory_.sizes().reserve_bytes + directory_.unsynced_bytes());
}

// While the last segment is half empty, a snapshot has time to free the older ones. A batch adds a
// few percent to its entries.
bool Persistence::is_full() const {
  if (snapshots_.lacks_room()) return true;
  const uint64_t wanted = std::max<uint64_t>(refused_bytes_, directory_.sizes().segment_bytes / 2);
  return directory_.is_full() && usable_log_bytes() < wanted + wanted / 16;
}

uint64_t Persistence::room_for_deletes() const {
  const uint64_t room = snapshots_.schedule().log_bytes_left();
  const bool can_grow =
      !directory_.is_full() && directory_.summary().free_bytes >= directory_.sizes().segment_bytes;
  return can_grow ? room : std::min(room, usable_log_bytes());
}

uint64_t Persistence::room_on_volume() const {
  return usable_log_bytes() + (directory_.is_full() ? 0 : directory_.summary().free_bytes);
}

bool Persistence::is_nearly_blocked() const {
  const disk::Sizes& sizes = directory_.sizes();
  return is_full() &&
         room_for_deletes() < std::max(sizes.segment_bytes / 8, kLargeDeletes * sizes.page_bytes);
}

std::string Persistence::full_advice() const {
  return snapshots_.advice_for(snapshots_.lacks_room() ? snapshots_.shortage()
                                                       : directory_.summary().shortage);
}

std::string Persistence::low_space() const {
  if (!snapshots_.is_low() || !is_logging()) return "";
  return "the disk of " + found_.directory + " has " +
         in_mebibytes(directory_.summary().free_bytes) +
         " free, which may not hold the next snapshot; free some space, enlarge the volume or "
         "delete keys. A snapshot now takes about " +
         std::to_string((snapshots_.schedule().expected_bytes() >> 20U) + 1) + " MiB";
}

// ---- state ----

bool Persistence::freezes_node() const {
  return is_recovering_ || is_loading() || node_.is_outdated() || !directory_.failure().ok() ||
         !found_.wrong_shard.empty();
}

Status Persistence::failure() const {
  if (!found_.wrong_shard.empty()) {
    return Status::invalid("cannot use " + found_.directory + ": " + found_.wrong_shard);
  }
  if (is_stopping_ && is_logging() && directory_.failure().ok() && directory_.is_damaged() &&
      !snapshots_.may_repair()) {
    return Status::unavailable("this node could not save its data again before it stopped (" +
                               directory_.summary().damage + ")");
  }
  if (!node_.is_outdated()) return directory_.failure();
  return Status::invalid(
      "the data in " + found_.directory +
      ", or that of its cluster, was written by a newer version; " +
      (node_.options().level < kLevelOfThis ? "start without --hold-level" : "upgrade ram"));
}

LogIndex Persistence::synced() const {
  const bool is_on_disk =
      stage_ == Stage::kOk && !node_.replica().installing() && !directory_.is_damaged();
  return is_on_disk ? node_.replica().synced_index() : LogIndex();
}

DiskStatus Persistence::status() const {
  DiskStatus status;
  const bool can_restart = stage_ == Stage::kOk && !directory_.is_damaged();
  status.state = can_restart ? DiskStatus::State::kOk : DiskStatus::State::kPending;
  if (is_full()) status.state = DiskStatus::State::kFull;
  status.start = found_.start;
  status.is_loading = is_loading();
  status.bytes = directory_.file_bytes();
  status.syncs = directory_.syncs();
  status.free_bytes = directory_.summary().free_bytes;
  status.damaged_files = directory_.summary().damaged_files;
  snapshots_.report(status);
  return status;
}

void Persistence::check_invariants() const {
  RAM_CHECK(!is_loading() || !node_.has_replica());
  RAM_CHECK(!is_logging() || node_.has_replica());
  // A recovered cluster starts a new log.
  RAM_CHECK(!is_recovering_ || stage_ == Stage::kOpening || stage_ == Stage::kPending);
  snapshots_.check_invariants();
}

}  // namespace ram::node
