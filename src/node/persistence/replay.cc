#include "node/persistence/replay.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/codec.h"
#include "consensus/configuration_codec.h"
#include "machine/record.h"
#include "machine/state_items.h"
#include "node/peer/member_description.h"
#include "node/persistence/logged_users.h"
#include "node/persistence/stored_values.h"
#include "node/shards/copies.h"

namespace ram::node {
namespace {

constexpr size_t kReplayedBytesPerTurn = size_t{256} << 10U;
constexpr size_t kReplayedEntryBytes = 64;   // what an entry counts, beside its payload
constexpr size_t kReplayedEntryWork = 2048;  // beside that of its transactions
constexpr size_t kReplayFreedPerTurn = 4096;
constexpr char kAnySegment[] = "log-*";

consensus::Configuration members_in(const consensus::LogEntry& change) {
  return consensus::decode_configuration(change.payload.view())
      .value_or(consensus::Configuration());
}

bool sets_shard(const consensus::LogEntry& entry) {
  return entry.kind == consensus::EntryKind::kRecord &&
         machine::RecordReader(entry.payload.view()).header().kind ==
             machine::RecordKind::kSetShard;
}

// No configuration of the parent equals that of the child, in which the founders are no copies.
bool is_fork_record(const consensus::LogEntry& entry, const machine::Machine& machine) {
  return entry.kind == consensus::EntryKind::kChange && members_in(entry) == founders_of(machine);
}

}  // namespace

std::unique_ptr<machine::Machine> bootstrap_machine(store::Store& store, const FoundingNote& step) {
  Reader reader(step.proposal.parameters);
  const machine::Parameters parameters = machine::decode_parameters(reader);
  if (!reader.finished()) return nullptr;
  auto machine = std::make_unique<machine::Machine>(store, parameters);
  machine->take_order();
  machine->apply_barrier(LogIndex(1));
  return machine;
}

bool is_of_later_version(std::string_view record, Level level) {
  return machine::RecordReader(record).header().level > level ||
         !machine::check_record(record).ok();
}

void replay_entry(machine::Machine& machine, const consensus::LogEntry& entry) {
  const LogIndex index = machine.applied().next();
  if (entry.kind == consensus::EntryKind::kRecord) {
    machine.apply_checked(index, entry.payload.view(), nullptr, NodeId(), nullptr);
  } else {
    if (is_fork_record(entry, machine)) machine.fork();
    machine.apply_barrier(index);
  }
}

Replay::Replay(LocalNode& node, Remains& remains, Found& found, SnapshotSchedule& schedule)
    : node_(node), remains_(remains), found_(found), schedule_(schedule) {
  state_.store = std::make_unique<store::Store>(node_.options().hash_seed);
  // Without a snapshot, the log follows entry 1, which the bootstrap's last step implies.
  state_.raft.log.restart_after(LogIndex(1));
}

Replay::~Replay() {
  if (snapshot_) remains_.add(snapshot_->give_up());
  snapshot_.reset();
  remains_.add(std::move(state_.machine));
  remains_.add(std::move(state_.raft.log));
  if (state_.store) node_.slot().discard(std::move(state_.store));
}

void Replay::turn(disk::Directory& directory) {
  size_t work = 0;
  while (const size_t more = work < kReplayedBytesPerTurn ? apply_next() : 0) work += more;
  if (work > 0) {
    state_.machine->give_back(kReplayFreedPerTurn);
    state_.raft.log.give_back(kReplayFreedPerTurn);
    state_.store->tick(kReplayFreedPerTurn);
  } else if (has_read_all_) {
    finish();
    check_shard();
  } else if (std::optional<disk::LoadStep> step = directory.take_loaded()) {
    read_step(*step);
  } else {
    return;
  }
  node_.wake();
}

void Replay::read_step(disk::LoadStep& step) {
  if (step.snapshot) {
    snapshot_file_ = step.snapshot_file;
    read_head(*step.snapshot);
  }
  for (const SharedBytes& piece : step.pieces) read_piece(piece.view());
  if (step.ends_snapshot && snapshot_ && !is_damaged()) {
    if (snapshot_->complete()) {
      set_machine(std::exchange(snapshot_, nullptr)->take());
    } else {
      on_damage(snapshot_file_, "it ends early");
    }
  }
  for (disk::Entry& entry : step.applied) read_entry(entry);
  committed_ = state_.raft.log.last();
  if (step.end) read_end(*step.end);
}

void Replay::on_damage(const std::string& file, const std::string& cause) {
  if (!is_damaged()) found_.damage = found_.directory + "/" + file + ": " + cause;
}

// ---- the base: a snapshot, or the start of a bootstrap ----

void Replay::read_head(const disk::SnapshotHead& head) {
  const std::optional<SnapshotHead> decoded = decode_snapshot_head(head.token);
  if (!decoded) return on_damage(snapshot_file_, "its log position is invalid");
  state_.raft.token = decoded->token;
  state_.raft.log.restart_after(decoded->token.index);
  state_.applied_term = decoded->applied_term;
  snapshot_ = std::make_unique<machine::StateLoader>(*state_.store);
}

void Replay::read_piece(std::string_view piece) {
  if (!snapshot_ || is_damaged()) return;
  is_too_new_ |= Reader(piece).u8() > machine::kStateVersion;
  if (const Status status = snapshot_->add(piece); !status.ok())
    on_damage(snapshot_file_, status.message());
}

void Replay::read_bootstrap(std::string_view note) {
  const std::optional<FoundingNote> step = decode_bootstrap_step(note);
  if (!step) return on_damage(kAnySegment, "a bootstrap step is invalid");
  found_.bootstrap = step;
  state_.raft.token = {LogIndex(1), Term(1), step->proposal.members, LogIndex(1)};
  if (step->phase != Phase::kMember || is_too_new_) return;

  std::unique_ptr<machine::Machine> machine = bootstrap_machine(*state_.store, *step);
  is_too_new_ = machine == nullptr;
  if (is_too_new_) return;
  state_.applied_term = Term(1);
  set_machine(std::move(machine));
}

void Replay::set_machine(std::unique_ptr<machine::Machine> machine) {
  if (machine->applied() < state_.raft.token.index) {
    remains_.add(std::move(machine));
    return on_damage(snapshot_file_, "it is older than its log position");
  }
  is_too_new_ |= machine->level() > node_.options().level;
  found_.level = std::max(found_.level, machine->level());
  // Without a snapshot, the machine is made after some entries have been read.
  found_.last_write = std::max(found_.last_write, machine->stamps().last);
  snapshot_revision_ = machine->revision();
  state_.machine = std::move(machine);
}

// ---- the log ----

void Replay::read_entry(disk::Entry& stored) {
  if (is_damaged()) return;
  const auto fail = [&](const char* cause) {
    on_damage(kAnySegment, "entry " + std::to_string(stored.index.value) + cause);
  };
  consensus::EntryLog& log = state_.raft.log;
  if (stored.index != log.last().next()) return fail(" follows a gap");
  consensus::LogEntry entry{stored.term, static_cast<consensus::EntryKind>(stored.kind),
                            std::move(stored.payload)};
  const Term previous = log.size() > 0 ? log.at(log.last()).term : state_.raft.token.term;
  if (entry.term < std::max(previous, Term(1))) return fail(" is of an earlier term");
  if (!check(entry)) return fail(" is invalid");
  if (sets_shard(entry)) last_shard_record_ = stored.index;
  log.push(std::move(entry));
}

bool Replay::check(const consensus::LogEntry& entry) {
  if (entry.kind == consensus::EntryKind::kChange) return !members_in(entry).servers.empty();
  if (entry.kind != consensus::EntryKind::kRecord)
    return entry.kind == consensus::EntryKind::kBarrier;
  const machine::RecordHeader header = machine::RecordReader(entry.payload.view()).header();
  is_too_new_ |= is_of_later_version(entry.payload.view(), node_.options().level);
  found_.level = std::max(found_.level, header.level);
  if (header.time != WallMs(0)) found_.last_write = header.time;
  return !is_too_new_;
}

// Returns the work done, in bytes.
size_t Replay::apply_next() {
  if (!state_.machine || state_.machine->applied() >= committed_) return 0;
  const CoreLimits& limits = node_.options().limits;
  consensus::EntryLog& log = state_.raft.log;
  const LogIndex index = state_.machine->applied().next();
  // The node must know its cluster before the core applies anything.
  const std::optional<ShardSelf>& self = state_.machine->shards().self;
  const bool may_precede_fork = last_shard_record_ && index <= last_shard_record_.next() &&
                                (!self || self->name != node_.options().shard);
  if (!may_precede_fork &&
      log.last() - index < std::min(limits.log_forgotten_entries, limits.log_entries) &&
      log.bytes_after(index.previous()) <= std::min(limits.log_forgotten_bytes, limits.log_bytes) &&
      estimated_work_ <= kWorkInFlightMax) {
    return estimate_next();
  }
  size_t estimate = 0;
  if (!estimates_.empty()) {
    estimate = estimates_.front();
    estimated_work_ -= estimate;
    estimates_.pop_front();
  }
  const consensus::LogEntry& entry = log.at(index);
  const size_t work = kReplayedEntryBytes + entry.payload.size();
  const Revision before = state_.machine->revision();
  replay_entry(*state_.machine, entry);
  // As in SnapshotSaver::skip_revisions().
  if (sets_shard(entry)) {
    snapshot_revision_ = snapshot_revision_ + (state_.machine->revision() - before);
  }
  for (const machine::Flush& flush : state_.machine->take_flushes()) {
    schedule_.on_replayed_flush(flush.time);
  }
  state_.applied_term = entry.term;
  state_.raft.advance_to(index);
  log.forget_up_to(std::min(index, log.start_of_newest(limits.log_entries, limits.log_bytes)));
  return std::max(work, estimate / (kWorkInFlightMax / kReplayedBytesPerTurn));
}

// Returns the work done, in bytes. Only the end of the log needs estimates.
size_t Replay::estimate_next() {
  const LogIndex index = state_.machine->applied().next() + estimates_.size();
  if (!has_read_all_ || index > committed_) return 0;
  const consensus::LogEntry& entry = state_.raft.log.at(index);
  size_t work = kReplayedEntryWork;
  if (entry.kind == consensus::EntryKind::kRecord) {
    machine::RecordReader record(entry.payload.view());
    for (std::string_view transaction; record.next(transaction);) {
      work += estimator_.survey(*state_.store, transaction).work;
    }
  }
  estimates_.push_back(work);
  estimated_work_ += work;
  return kReplayedEntryBytes + entry.payload.size();
}

// ---- the end ----

void Replay::read_end(disk::Contents& contents) {
  has_read_all_ = true;
  const bool has_snapshot = state_.raft.token.index || contents.is_snapshot_lost;
  if (!has_snapshot && !contents.bootstrap.empty()) read_bootstrap(contents.bootstrap);
  for (disk::Entry& entry : contents.unapplied) read_entry(entry);
  if (!state_.machine && state_.raft.log.size() > 0) on_damage(kAnySegment, "its start is missing");
  if (!contents.damage.empty()) found_.damage = std::move(contents.damage);
  found_.cluster = contents.identity.cluster;
  found_.member = contents.identity.member;
  if (found_.member) found_.start = DiskStatus::Start::kResumed;
  if (contents.given_up) {
    found_.start = DiskStatus::Start::kStale;
    found_.heir = decode_heir(*contents.given_up).value_or(Former());
  }
  if (is_damaged()) found_.start = DiskStatus::Start::kDamaged;
  starts_ = contents.starts;
  state_.raft.term = contents.vote.term;
  state_.raft.voted_for = contents.vote.voted_for;
}

void Replay::finish() {
  is_done_ = true;
  consensus::SavedState& raft = state_.raft;
  const auto take_members = [this](consensus::Configuration members) {
    found_.members = std::move(members);
    const consensus::Server* const stored = found_.members.find(found_.member);
    const auto self = stored != nullptr ? decode_description(stored->description) : std::nullopt;
    if (self) found_.address = self->address;
  };
  take_members(raft.token.configuration);
  if (!state_.machine) return;
  found_.has_state = true;
  found_.cluster = state_.machine->parameters().cluster;
  found_.ancestors = state_.machine->parameters().ancestors;
  for (LogIndex index = raft.token.index.next(); index <= raft.log.last(); ++index) {
    const consensus::LogEntry& entry = raft.log.at(index);
    if (entry.kind == consensus::EntryKind::kChange) take_members(members_in(entry));
  }
  note_logged_users(raft.log, *state_.machine, state_.store->logged_users());
  raft.advance_to(committed_);
}

void Replay::check_shard() {
  const CoreOptions& options = node_.options();
  if (state_.machine) {
    const ShardTable& table = state_.machine->shards();
    if (!is_copy_in(table, options)) {
      found_.wrong_shard = why_wrong_shard(table, options.shard);
      return;
    }
    found_.is_copy = true;
  }
  if (options.split_from.empty() || found_.start == DiskStatus::Start::kResumed) return;
  // The readable files name the parent, but the node may belong to the child.
  found_.has_state = false;
  found_.cluster = {};
  found_.members = {};
}

}  // namespace ram::node
