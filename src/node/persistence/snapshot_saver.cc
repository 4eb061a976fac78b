#include "node/persistence/snapshot_saver.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "disk/io_errors.h"
#include "disk/segment.h"
#include "node/memory/bounds.h"
#include "node/persistence/stored_values.h"

namespace ram::node {
namespace {

constexpr size_t kSavedPiecesQueuedMax = 32;
constexpr size_t kReceivedPiecesQueuedMax = 256;
// The pause before a repair doubles while files keep getting lost.
constexpr Duration kRepairPauseMin = std::chrono::seconds(1);
constexpr Duration kRepairPauseMax = std::chrono::minutes(5);
constexpr uint64_t kPieceFrameBytes = 16;
constexpr uint64_t kTightSegments = 4;

// A member whose log is full cannot take the entries that delete data. If the leader forgets the
// next entry that the member needs, it sends its snapshot instead, which replaces that log.
void send_snapshot_to_full_members(LocalNode& node, Instant now, LogIndex index) {
  if (!node.leads()) return;
  LogIndex forgotten;
  for (const auto& [member, until] : node.full_until()) {
    const LogIndex needed = node.replica().match(member).next();
    if (needed < index) forgotten = std::max(forgotten, needed.next());
  }
  if (forgotten) node.replica().compact(now, index, index - forgotten);
}

// The entries after a snapshot would keep a damaged segment in use, so copies supersede them.
// The copies must be one group, which no crash can tear.
void rewrite_log_from(const LocalNode& node, disk::Directory& directory, LogIndex first) {
  const consensus::EntryLog& log = node.replica().log();
  uint64_t bytes = 0;
  for (LogIndex index = first; log.has(index); ++index) {
    bytes += disk::kRecordOverheadMax + log.at(index).payload.size();
  }
  if (bytes == 0 || bytes > directory.sizes().batch_bytes) return;
  if (directory.unsynced_bytes() > 0 || !directory.has_room(bytes)) return;
  for (LogIndex index = first; log.has(index); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    directory.append({index, entry.term, static_cast<uint8_t>(entry.kind), entry.payload});
  }
}

}  // namespace

void SnapshotSaver::request(FenceDone done) {
  if (requested_.size() >= kMailboxCallsMax) {
    return done(Status::overloaded("too many calls wait for a snapshot (at most " +
                                   std::to_string(kMailboxCallsMax) +
                                   "); try again after a pause"));
  }
  requested_.push_back(std::move(done));
}

void SnapshotSaver::fail_requests(const Status& why) {
  answers_ = 0;
  goal_.reset();
  for (const FenceDone& done : std::exchange(requested_, {})) done(why);
}

void SnapshotSaver::stop() {
  stage_ = Stage::kIdle;
  view_.reset();
  install_.reset();
  goal_.reset();
}

void SnapshotSaver::on_loaded(Revision revision) {
  saved_revision_ = revision;
  schedule_.on_loaded();
}

void SnapshotSaver::abort() {
  directory_.abort_snapshot();
  stage_ = Stage::kIdle;
  view_.reset();
}

// ---- a peer's snapshot ----

void SnapshotSaver::on_install(const consensus::SnapshotToken& token) {
  install_ = token;
  is_for_install_ = false;
  if (stage_ != Stage::kIdle && !is_committing()) abort();
}

void SnapshotSaver::on_piece(const StatePiece& piece) {
  if (!install_ || node_.applied() >= install_->index || is_committing()) return;
  if (piece.number == 0) begin(Stage::kReceiving, *install_, piece.origin.term);
  if (stage_ != Stage::kReceiving) return;
  const size_t queued_max = kReceivedPiecesQueuedMax * node_.options().limits.state_piece_bytes;
  // The pieces may also take the place of the log, which a receiver does not have.
  const MemoryShares& shares = node_.shares();
  const size_t room = shares.is_tight() ? shares.disk_queue + shares.log : MemoryShares::kAny;
  if (directory_.unwritten_snapshot_bytes() > std::min(queued_max, room)) return abort();
  piece_bytes_ += piece.bytes.size();
  directory_.add_piece(piece.bytes);
}

bool SnapshotSaver::is_crowded() const {
  return stage_ == Stage::kReceiving &&
         directory_.unwritten_snapshot_bytes() > node_.shares().disk_queue;
}

// ---- the node's own state ----

bool SnapshotSaver::is_behind() const {
  if (schedule_.log_bytes_left() == 0) return true;
  // Meanwhile fast writers would take the room of this snapshot, and that of later deletes.
  const bool needs_room =
      stage_ == Stage::kReading || (stage_ == Stage::kMeasuring && is_measured_one_due_);
  if (needs_room && !lacks_room() &&
      directory_.summary().free_bytes < kTightSegments * directory_.sizes().segment_bytes) {
    return true;
  }
  if (!view_) return false;
  const size_t kept = view_->kept_bytes() + view_->kept_reply_bytes();
  return kept > old_versions_max(node_, kept);
}

void SnapshotSaver::turn(Instant now, bool is_needed) {
  if (install_ && node_.applied() < install_->index) return;
  schedule_.note_data_size();
  if (stage_ == Stage::kReceiving) {
    revision_ = node_.machine().revision();
    schedule_.on_begun();  // only now is the state in memory
    commit();
  } else if (stage_ == Stage::kReading) {
    read_piece();
  } else if (stage_ == Stage::kMeasuring) {
    measure_piece();
  } else if (stage_ == Stage::kIdle) {
    if (!goal_) set_goal(now);
    if (!goal_ || install_ || has_reached(*goal_, now)) begin_if_due(now, is_needed);
  }
}

void SnapshotSaver::set_goal(Instant now) {
  if (now > repaired_at_ + 2 * kRepairPauseMax) repair_pause_ = kRepairPauseMin;
  if (!directory_.is_damaged()) {
    repair_at_ = now + repair_pause_;
    if (requested_.empty()) return;
  } else if (repairs_left_ ? *repairs_left_ > 0 : now >= repair_at_) {
    if (repairs_left_) --*repairs_left_;
    repair_pause_ = std::min(2 * repair_pause_, kRepairPauseMax);
    repaired_at_ = now;
    repair_at_ = now + repair_pause_;
  } else if (requested_.empty()) {
    return;
  }
  goal_ = {node_.replica().last(), directory_.check_files(), now + node_.timeouts().no_quorum,
           requested_.size()};
}

bool SnapshotSaver::has_reached(const Goal& goal, Instant now) const {
  const consensus::Replica& replica = node_.replica();
  const bool covers_log =
      std::min(node_.applied(), replica.commit()) >= std::min(goal.index, replica.last());
  // The check may be queued behind entries that wait for room.
  if (now >= goal.deadline) return true;
  const bool has_stopped = repairs_left_.has_value();  // so it applies nothing more
  const bool can_rewrite =
      has_stopped && directory_.summary().room > 0 && directory_.unsynced_bytes() == 0;
  return (covers_log || can_rewrite) && directory_.synced() >= goal.checked;
}

void SnapshotSaver::begin_if_due(Instant now, bool is_needed) {
  if (directory_.is_releasing()) return;
  // The free space may still read as none, as when root has used the file system's reserve.
  if (std::exchange(has_room_from_log_, false)) return begin_reading();
  // The caller may have freed space a moment ago, or know that the file system compresses.
  if (goal_ && goal_->requests > 0) {
    if (!take_room_from_log(now)) begin_reading();
    return;
  }
  if (!directory_.is_measured()) return;
  const bool is_due = goal_ || is_needed || install_ || lacks_room() || schedule_.is_due(now);
  const bool is_low = schedule_.is_low();
  if (!is_low || !schedule_.is_estimate_old()) is_low_ = is_low;
  schedule_.review_flush(now);
  const bool is_wanted = is_due || (schedule_.is_worthwhile() && !schedule_.keeps_flushed_data());
  if (is_wanted && schedule_.fits() && schedule_.may_try(now)) {
    begin_reading();
  } else if ((is_due && !lacks_room()) || (is_low && schedule_.is_estimate_old())) {
    begin_measuring(is_due);
  } else if (!lacks_room() || !take_room_from_log(now)) {
    goal_.reset();
  }
}

bool SnapshotSaver::take_room_from_log(Instant now) {
  const uint64_t missing = schedule_.missing_bytes();
  const uint64_t most = directory_.releasable_bytes();
  if (missing == 0 || missing > most || !schedule_.may_release_room(now)) return false;
  // File systems need some space of their own to create a file.
  directory_.release_room(std::min(most, missing + directory_.sizes().reserve_bytes));
  schedule_.on_room_released(now);
  has_room_from_log_ = true;
  node_.wake();
  return true;
}

void SnapshotSaver::begin_measuring(bool is_due) {
  view_ = node_.machine().freeze(node_.options().limits.state_piece_bytes);
  if (!view_) return;
  stage_ = Stage::kMeasuring;
  piece_bytes_ = 0;
  is_measured_one_due_ = is_due;
  schedule_.on_begun();
  node_.wake();
}

void SnapshotSaver::measure_piece() {
  node_.wake();
  std::string piece;
  const bool is_done = !view_->next_piece(piece);
  piece_bytes_ += kPieceFrameBytes + piece.size();
  if (is_done) {
    view_.reset();
    stage_ = Stage::kIdle;
    schedule_.on_measured(piece_bytes_);
    is_low_ = schedule_.is_low();
  }
  const bool is_too_large =
      is_done ? !schedule_.fits() : piece_bytes_ > directory_.summary().free_bytes;
  if (is_measured_one_due_ && is_too_large) {
    shortage_ = std::make_error_code(std::errc::no_space_on_device);
  }
}

std::optional<consensus::SnapshotToken> SnapshotSaver::own_token() const {
  const consensus::Replica& replica = node_.replica();
  const LogIndex index = std::min(node_.applied(), replica.commit());
  const std::optional<consensus::Replica::Members> members = replica.members_at(index);
  if (!members || !replica.term_at(index)) return std::nullopt;
  return {{index, replica.term_at(index), members->configuration, members->since}};
}

void SnapshotSaver::begin_reading() {
  const std::optional<consensus::SnapshotToken> token = install_ ? install_ : own_token();
  if (!token) return;
  view_ = node_.machine().freeze(node_.options().limits.state_piece_bytes);
  if (!view_) return;
  if (goal_) view_->omit_replies();
  if (goal_ && !install_ && directory_.is_damaged()) {
    rewrite_log_from(node_, directory_, token->index.next());
  }
  revision_ = view_->revision();
  schedule_.on_begun();
  begin(Stage::kReading, *token, node_.applied_term());
  node_.wake();
}

void SnapshotSaver::read_piece() {
  const size_t queued_max = kSavedPiecesQueuedMax * node_.options().limits.state_piece_bytes;
  if (directory_.unwritten_snapshot_bytes() >= std::min(queued_max, node_.shares().disk_queue))
    return;
  std::string piece;
  if (!view_->next_piece(piece)) return commit();
  piece_bytes_ += piece.size();
  directory_.add_piece(SharedBytes(std::move(piece)));
  node_.wake();
}

// ---- both ----

void SnapshotSaver::begin(Stage stage, const consensus::SnapshotToken& token, Term applied_term) {
  directory_.begin_snapshot(
      {token.index, token.term, encode_stored(SnapshotHead{token, applied_term})});
  stage_ = stage;
  has_room_from_log_ = false;
  index_ = token.index;
  is_for_install_ = install_.has_value();
  piece_bytes_ = 0;
  answers_ = goal_ && stage == Stage::kReading ? goal_->requests : 0;
  goal_.reset();
}

void SnapshotSaver::commit() {
  view_.reset();
  stage_ = Stage::kCommitting;
  // The tail of the old log may conflict with a peer's snapshot.
  directory_.commit_snapshot({.drops_log = is_for_install_, .keeps_old_files = keeps_old_files_});
}

bool SnapshotSaver::poll(Instant now) {
  const disk::SnapshotState state = directory_.snapshot_state();
  if (stage_ == Stage::kIdle || stage_ == Stage::kMeasuring) return false;
  if (state == disk::SnapshotState::kWriting) return false;
  if (state == disk::SnapshotState::kLost) {
    node_.log().warning("a snapshot was deleted from " + directory_.path() +
                        " while this node wrote it; keep clean-up jobs away from that directory");
    abort();
    return false;
  }
  if (state != disk::SnapshotState::kSaved) {
    shortage_ = directory_.snapshot_shortage();
    if (!shortage_) shortage_ = std::make_error_code(std::errc::no_space_on_device);
    abort();
    schedule_.on_no_room(now, piece_bytes_);
    fail_requests(Status::unavailable("the disk has no room for a snapshot in " +
                                      directory_.path() + "; " + advice_for(shortage_)));
    return false;
  }
  stage_ = Stage::kIdle;
  shortage_ = {};
  // A larger one might not fit there either.
  if (schedule_.is_worthwhile() && directory_.snapshot_bytes() < directory_.sizes().segment_bytes) {
    send_snapshot_to_full_members(node_, now, index_);
  }
  schedule_.on_saved(now);
  saved_at_ = node_.clock().wall();
  saved_revision_ = revision_;
  node_.log().info("saved a snapshot as of log index " + std::to_string(index_.value));
  if (is_for_install_) {
    RAM_CHECK(install_);
    install_.reset();
    node_.replica().installed(now);
    node_.leases().follow(now, node_.replica());
  }
  const auto end = requested_.begin() + static_cast<ptrdiff_t>(std::exchange(answers_, 0));
  const std::vector<FenceDone> answered(requested_.begin(), end);
  requested_.erase(requested_.begin(), end);
  Status result;
  if (directory_.summary().keeps_replaced_entries) {
    result = Status::unavailable(
        "the snapshot is saved, but the disk has no room to erase the older log in " +
        directory_.path() + "; free some space, and save again");
  }
  for (const FenceDone& done : answered) done(result);
  return true;
}

std::string SnapshotSaver::advice_for(std::error_code cause) const {
  const disk::Sizes& sizes = directory_.sizes();
  uint64_t needed = sizes.segment_bytes + sizes.reserve_bytes;
  if (lacks_room() && node_.has_machine()) needed = schedule_.expected_bytes();
  const std::string mebibytes = std::to_string((needed >> 20U) + 1) + " MiB";
  if (disk::is_out_of_descriptors(cause)) {
    return "raise the limit of open files (ulimit -n): " + cause.message();
  }
  if (cause == std::errc::file_too_large) {
    return "raise the limit on the size of files (ulimit -f) to " + mebibytes +
           " or more: " + cause.message();
  }
  // The log takes a segment of the freed space before the snapshot can.
  const uint64_t missing = node_.has_machine() ? schedule_.missing_bytes() : 0;
  std::string advice =
      "free some space, " +
      std::to_string(((missing + sizes.segment_bytes + sizes.reserve_bytes) >> 20U) + 1) +
      " MiB or more";
  if (!node_.has_replica()) return advice;
  advice += ", or delete keys, many with each command";
  // A snapshot may take the log's unused room, but the deletes use up to half of that.
  const uint64_t room = directory_.summary().free_bytes + directory_.releasable_bytes() / 2;
  const uint64_t expected = schedule_.expected_bytes();
  if (expected <= room) return advice;
  const uint64_t data = node_.state_bytes();
  const double share = static_cast<double>(room) / static_cast<double>(expected);
  const uint64_t kept = static_cast<uint64_t>(static_cast<double>(data) * share) >> 20U;
  return advice + ", until " +
         (kept == 0 ? "almost none" : "at most " + std::to_string(kept) + " MiB") + " of the " +
         std::to_string((data >> 20U) + 1) + " MiB of data are left";
}

void SnapshotSaver::report(DiskStatus& status) const {
  status.is_saving = (stage_ != Stage::kIdle && stage_ != Stage::kMeasuring) || !requested_.empty();
  status.has_last_save_failed = lacks_room();
  status.last_save = saved_at_;
  if (node_.has_machine()) status.changes_since_save = node_.machine().revision() - saved_revision_;
}

void SnapshotSaver::check_invariants() const {
  RAM_CHECK((view_ != nullptr) == (stage_ == Stage::kReading || stage_ == Stage::kMeasuring));
  RAM_CHECK(stage_ != Stage::kReceiving || install_);
  // A peer's snapshot is committed only after it is installed in memory.
  RAM_CHECK(!is_committing() || index_ <= node_.applied());
  RAM_CHECK(answers_ <= requested_.size());
}

}  // namespace ram::node
