#include "sim/raise/stored_cluster.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/check.h"
#include "consensus/configuration_codec.h"
#include "disk/testing/test_directory.h"
#include "machine/machine.h"
#include "machine/record.h"
#include "machine/snapshot_codec.h"
#include "node/peer/member_description.h"
#include "node/persistence/replay.h"
#include "node/persistence/stored_values.h"
#include "sim/checkers/collection_model.h"
#include "sim/workloads/calls.h"
#include "sim/workloads/collection_calls.h"
#include "value/arguments.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"

namespace ram::sim {
namespace stored {
namespace {

// `XTRIM ... MAXLEN ~ 10` of these entries removes none at level 3, because they are fewer than a
// batch. From level 4 on it removes 30, because they are too large to be spared.
constexpr size_t kAddedPerWrite = 10;
constexpr size_t kAddingWrites = 4;
constexpr size_t kEntryBytes = 200;
constexpr size_t kLengthMax = 10;

// The log begins with a barrier, and then the admission of a non-voting member, if there is one.
constexpr LogIndex kAdmission{3};
constexpr WallMs kWallTime{1'600'000'000'000};
constexpr size_t kPieceBytes = 2'000;

KeyName key_of(LogIndex index) {
  return {"stored", std::to_string(index.value)};
}

KeyName stream_key() {
  return {std::string(kCollectionTables), "stream"};
}

Edit on_stream(value::OperationKind kind, const value::ArgumentWriter& arguments, uint32_t flags) {
  return {.kind = kind,
          .key = stream_key(),
          .value = std::string(arguments.in({}).value),
          .flags = flags | value::kEmptiesHand,
          .count = arguments.count()};
}

Edit stream_add() {
  return on_stream(value::kStreamAdd,
                   value::ArgumentWriter().add("field").add(std::string(kEntryBytes, 'x')),
                   value::kStreamAutoId);
}

Edit approximate_trim() {
  Edit trim = on_stream(value::kStreamTrim, value::ArgumentWriter().add(value::id_bytes({})),
                        value::kStreamTrimInBatches);
  trim.delta = kLengthMax;
  trim.second = INT64_MAX;
  return trim;
}

LogIndex index_between(Random& random, LogIndex low, LogIndex high) {
  return LogIndex(random.between(low.value, high.value));
}

}  // namespace
}  // namespace stored

StoredCluster::StoredCluster(Random random, const Swarm& swarm, Places& places)
    : random_(random), parameters_(swarm.parameters) {
  parameters_.cluster = {random_.next(), random_.next() | 1U};
  parameters_.level = random_.one_in(2) ? kLevelThree : kLevelFour;
  parameters_.order = random_.next() | 1U;
  parameters_.keeps_long_pace = random_.one_in(8);
  draw_members(swarm, places);
  draw_log();
  size_t voters_behind = 0;
  for (const auto& place : places) {
    const bool votes = member_at(place->number()).role == consensus::Role::kVoter;
    const bool may_lag = !votes || founders_.voters() - voters_behind > founders_.majority();
    const bool lags = may_lag && random_.one_in(2);
    if (lags && votes) ++voters_behind;
    write_directory(*place, swarm.disk.sizes,
                    lags ? stored::index_between(random_, stored::kAdmission, committed_)
                         : stored::index_between(random_, committed_, last()));
  }
}

void StoredCluster::draw_members(const Swarm& swarm, const Places& places) {
  for (const auto& place : places) {
    node::MemberDescription description{.name = place->name(),
                                        .address = place->address(),
                                        .client = {},
                                        .version = level() == kLevelThree ? "0.4.0" : "0.5.0",
                                        .level = level(),
                                        .memory_bytes_max = swarm.memory_bytes_max,
                                        .non_voting = swarm.non_voting.contains(place->number()),
                                        .disk = true};
    // Some members ran 0.9.0 already, with or without --hold-level.
    if (random_.one_in(4)) {
      description.version = "0.9.0";
      description.holds = random_.one_in(2);
      if (!description.holds) description.level = kLevelFive;
    }
    members_.servers.push_back(
        {NodeId(random_.next() >> 1U | 1U), node::encode_description(description),
         description.non_voting ? consensus::Role::kStandby : consensus::Role::kVoter});
    if (!description.non_voting) founders_.servers.push_back(members_.servers.back());
  }
}

void StoredCluster::draw_log() {
  Term term(2);
  const auto elect = [&] { log_.push_back({term, consensus::EntryKind::kBarrier, {}}); };
  size_t length = 0;
  const auto put_some = [&](uint64_t most) {
    for (uint64_t count = random_.between(1, most); count > 0; --count) log_write(term, {}, length);
  };
  elect();
  if (members_ != founders_) {
    log_.push_back({term, consensus::EntryKind::kChange, consensus::encode(members_)});
    members_since_ = last();
  }
  put_some(10);
  for (size_t i = 0; i < stored::kAddingWrites; ++i) {
    length += stored::kAddedPerWrite;
    log_write(term, std::vector(stored::kAddedPerWrite, stored::stream_add()), length);
  }
  ++term;
  elect();
  const LogIndex barrier = last();
  put_some(20);
  if (level() != kLevelThree) length = stored::kLengthMax;
  log_write(term, {stored::approximate_trim()}, length);
  put_some(5);
  committed_ = random_.one_in(2) ? last() : stored::index_between(random_, barrier, last());
}

void StoredCluster::log_write(Term term, std::vector<Edit> edits, size_t stream_length) {
  const LogIndex index = last().next();
  const KeyName key = stored::key_of(index);
  edits.push_back({.kind = value::OperationKind::kPut, .key = key, .value = key.key});
  machine::RecordWriter writer(members_.servers.front().id, Sequence(writes_.size() + 1),
                               Sequence(writes_.size()), level());
  writer.add(encode(Transaction{.conditions = {}, .edits = std::move(edits)}));
  SharedBytes record = writer.finish();
  machine::stamp_record(record, stored::kWallTime, ElapsedMs{static_cast<int64_t>(index.value)});
  log_.push_back({term, consensus::EntryKind::kRecord, std::move(record)});
  writes_.push_back({index, stream_length});
}

void StoredCluster::write_directory(Place& place, const disk::Sizes& sizes, LogIndex last_index) {
  const consensus::Server& member = member_at(place.number());
  const bool has_snapshot = member.role != consensus::Role::kVoter || !random_.one_in(4);
  const LogIndex applied =
      stored::index_between(random_, stored::kAdmission, std::min(last_index, committed_));
  const LogIndex base =
      has_snapshot ? stored::index_between(random_, stored::kAdmission, applied) : LogIndex(1);
  DiskImage image = place.disk().copy();
  {
    disk::TestDirectory directory(image.files, sizes);
    directory.load_all();
    directory.begin_log({cluster(), member.id, place.name()});
    has_snapshot ? save_snapshot(directory, base) : save_bootstrap(directory);
    RAM_CHECK(directory.settle());
    directory.save_vote({at(last_index).term, members_.servers.front().id});
    for (LogIndex index = base.next(); index <= last_index; ++index) {
      const consensus::LogEntry& entry = at(index);
      directory.append({index, entry.term, static_cast<uint8_t>(entry.kind), entry.payload});
    }
    RAM_CHECK(directory.settle());
    directory.set_applied(applied);
    const disk::Ticket flushed = directory.flush();
    RAM_CHECK(directory.settle());
    RAM_CHECK(directory.synced() >= flushed);
  }
  place.disk().restore(std::move(image));
  place.disk().note_member(cluster(), member.id);
}

void StoredCluster::save_bootstrap(disk::Directory& directory) const {
  node::FoundingNote step{
      .phase = node::Phase::kMember, .proposal = {cluster(), {}, founders_}, .accepted = {}};
  Writer writer(step.proposal.parameters);
  machine::encode(writer, parameters_);
  for (const consensus::Server& founder : founders_.servers) step.accepted.push_back(founder.id);
  directory.save_bootstrap(node::encode_stored(step));
  directory.adopt_log();
}

void StoredCluster::save_snapshot(disk::Directory& directory, LogIndex index) const {
  store::Store store(parameters_.order);
  machine::Machine machine(store, parameters_);
  machine.apply_barrier(LogIndex(1));
  while (machine.applied() < index) node::replay_entry(machine, at(machine.applied().next()));
  const Term term = at(index).term;
  const node::SnapshotHead head{{index, term, members_, members_since_}, term};
  directory.begin_snapshot({index, term, node::encode_stored(head)});
  const std::unique_ptr<machine::FrozenState> frozen = machine.freeze(stored::kPieceBytes);
  for (std::string piece; frozen->next_piece(piece);) directory.add_piece(SharedBytes(piece));
  directory.commit_snapshot();
}

std::string StoredCluster::check(const store::Reading& reading) const {
  const auto find = [&](const KeyName& key) { return look_up(reading, key, ElapsedMs{}); };
  size_t expected = 0;
  bool has_ended = false;
  for (const Write& write : writes_) {
    const KeyName key = stored::key_of(write.index);
    const bool is_there = find(key).value == key.key;
    if (!is_there && write.index <= committed_) return "lacks the stored write " + key.key;
    if (is_there && has_ended) return "lacks a stored write before " + key.key;
    has_ended = !is_there;
    if (is_there) expected = write.stream_length;
  }
  const size_t length = find(stored::stream_key()).contents->items.size();
  if (length == expected) return {};
  return "has replayed a stored trim at another level: the stream has " + std::to_string(length) +
         " entries instead of " + std::to_string(expected);
}

}  // namespace ram::sim
