// The operator's mistakes with data directories and volumes.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "disk/manifest.h"
#include "sim/operator/operator.h"
#include "store/reading.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// A running node has found and replaced a missing or damaged file within this time.
constexpr Duration kFileRepairMax = seconds(25);
constexpr size_t kFillerBytes = 2'000;

uint64_t snapshot_number(Place& place) {
  DiskImage image = place.disk().copy();
  const Result<disk::Manifest> manifest = disk::read_manifest(image.files);
  return manifest.ok() ? manifest->snapshot : 0;
}

Edit filler(value::OperationKind kind, size_t number) {
  const bool has_value = kind == value::OperationKind::kPut;
  return {.kind = kind,
          .key = {"filler", std::to_string(number)},
          .value = std::string(has_value ? kFillerBytes : 0, 'f')};
}

// Submits the edits as one transaction, and waits for the outcome.
Result<std::vector<Answer>> answers_to(Fleet& fleet, Place& place, std::vector<Edit> edits) {
  const auto outcome = std::make_shared<std::optional<Result<std::vector<Answer>>>>();
  const std::string bytes = encode({.conditions = {}, .edits = std::move(edits)});
  place.deliver([bytes, outcome](node::NodeCore& core, Instant now) {
    core.submit(now, bytes, now + seconds(5),
                [outcome](const Status& status, const value::Reply* reply) {
                  if (status.ok()) {
                    outcome->emplace(answers_of(*reply));
                  } else {
                    outcome->emplace(status);
                  }
                });
  });
  fleet.wait_until([&] { return outcome->has_value(); }, seconds(10));
  return outcome->value_or(Status::unavailable("no answer"));
}

Status submit_together(Fleet& fleet, Place& place, std::vector<Edit> edits) {
  return answers_to(fleet, place, std::move(edits)).status();
}

KeyName session_key(size_t number) {
  return {"sessions", std::to_string(number)};
}

// Whether `place` has the key, and knows that its deadline has passed by more than `margin`.
bool has_expired_key(const Place& place, const KeyName& name, milliseconds margin) {
  if (!place.lives()) return false;
  const store::Reading reading(place.slot());
  const store::Table* const table = reading.table(name.table);
  const store::Entry* const entry =
      table == nullptr ? nullptr : reading.find(*table, reading.store().key(name.key));
  const std::optional<End> end = entry == nullptr ? std::nullopt : entry->end();
  return end &&
         static_cast<int64_t>(end->at) + margin.count() < static_cast<int64_t>(place.slot().time());
}

// A node that keeps an expired key must show it to no write, and must warn its readers.
// `with`: edits that make the write large enough for a full disk.
void expect_no_expired_key(Fleet& fleet, Place& place, const KeyName& name,
                           std::vector<Edit> with) {
  if (!has_expired_key(place, name, seconds(1))) return;
  const bool were_readers_warned = place.slot().is_expiry_stalled();
  with.insert(with.begin(), {.kind = value::OperationKind::kGet, .key = name, .value = {}});
  const Result<std::vector<Answer>> answers = answers_to(fleet, place, std::move(with));
  if (answers.ok() && !answers->empty() && answers->front().value) {
    fleet.fail("on a full disk, a write at " + place.name() + " sees an expired key");
  } else if (reason_of(answers.status()) == Reason::kDisksFull && !were_readers_warned &&
             !place.slot().is_expiry_stalled()) {
    fleet.fail("on a full disk, a read at " + place.name() + " sees an expired key");
  }
}

}  // namespace

// ---- copies ----

// Copies the running or the stopped node. The copy has the original's join list, its own, or none.
Place& Operator::make_copy(Place& original) {
  safety_.allow_copy_of(original);
  const bool is_stopped = random_.one_in(2);
  if (is_stopped) fleet_.stop({&original});
  Place& copy = fleet_.take_spare(Purpose::kCopy);
  copy.disk().restore(original.disk().copy());
  const std::vector<std::string> lists[] = {original.join(), {copy.address()}, {}};
  copy.set_join(lists[random_.below(std::size(lists))]);
  fleet_.start(original);
  if (random_.one_in(2)) {
    fleet_.resume_faults();
    wait_up_to(seconds(4));
  }
  return copy;
}

void Operator::start_copy() {
  Place& original = any_server();
  Place& copy = make_copy(original);
  if (!make_whole() || !original.lives()) return;
  fleet_.at(copy).purpose = Purpose::kCopy;  // advice may have retired all copies meanwhile
  fleet_.start(copy);
  const uint64_t life = copy.life();
  fleet_.expect([&] { return copy.life() > life; }, seconds(20), "a copy keeps its member id");
  const auto is_server = [&](const std::string& address) { return address != copy.address(); };
  if (std::ranges::any_of(copy.join(), is_server) || random_.one_in(3)) return;
  fleet_.expect([&] { return reports(copy, HealthCode::kCopy); }, seconds(20),
                "a copy runs beside its original, and does not report that");
  // A restart of the original is the copy's chance.
  fleet_.kill(original);
  fleet_.resume_faults();
  wait_up_to(seconds(5));
  fleet_.start(original);
}

// Somebody tries a backup where it cannot reach the cluster, and runs the advised `ram recover`.
void Operator::recover_copy() {
  Place& copy = make_copy(any_server());
  fleet_.calm();
  fleet_.set_firewall(&copy);
  fleet_.at(copy).may_recover = true;
  fleet_.start(copy);
  // The backup may be from before its node was a member. It then gives that advice as a joiner.
  const auto advises_recovery = [](const HealthReason& reason) {
    return reason.code == HealthCode::kNoQuorum ||
           (reason.code == HealthCode::kJoining &&
            reason.text.find("run `ram recover`") != std::string::npos);
  };
  fleet_.expect(
      [&] { return copy.lives() && std::ranges::any_of(copy.status().reasons, advises_recovery); },
      seconds(30), "a copy without peers does not report no-quorum");
  if (!fleet_.recover(copy).ok()) return fleet_.fail("a copy without peers cannot be recovered");
  Fleet::Group stopped;
  if (random_.one_in(2) && make_whole()) stopped = fleet_.running_servers();
  fleet_.stop(stopped);
  fleet_.set_firewall(nullptr);
  fleet_.resume_faults();
  for (Place* place : stopped) {
    wait_up_to(seconds(2));
    fleet_.start(*place);
  }
}

// ---- volumes ----

// Two nodes get each other's volumes, and keep their names with --rename.
void Operator::trade_volumes() {
  Place& one = any_server();
  Place& other = any_server();
  if (&one == &other) return;
  fleet_.stop({&one, &other});
  const DiskImage first = one.disk().copy();
  const DiskImage second = other.disk().copy();
  one.disk().restore(second);
  one.set_name(first.node_name);
  other.disk().restore(first);
  other.set_name(second.node_name);
  fleet_.resume_faults();
  fleet_.start(one);
  wait_up_to(seconds(2));
  fleet_.start(other);
}

// Without --no-bootstrap, a start of all nodes without their volumes looks like a first start. With
// an unrelated cluster in their --join lists, it looks like new nodes of that cluster.
void Operator::omit_volumes() {
  const bool is_noticed = fleet_.has_no_bootstrap() && fleet_.all(Purpose::kStranger).empty();
  const size_t most = fleet_.running_servers().size() - (is_noticed ? 0 : 1);
  if (most == 0) return;
  const Fleet::Group group = some_servers(most);
  for (Place* place : group) {
    fleet_.kill(*place);
    fleet_.at(*place).left_volume = place->disk().copy();
    place->disk().wipe();
  }
  fleet_.resume_faults();
  for (Place* place : group) fleet_.start(*place);
}

// ---- files ----

// The nodes must repair their directories from memory, in time or before a clean stop.
void Operator::harm_files() {
  const Fleet::Group group = random_.one_in(2) ? fleet_.running_servers() : some_servers(SIZE_MAX);
  std::map<size_t, uint64_t> snapshots;  // by place
  for (Place* place : group) {
    snapshots[place->number()] = snapshot_number(*place);
    if (random_.one_in(3)) continue;
    place->deliver([](node::NodeCore& core, Instant) { core.save([](const Status&) {}); });
  }
  wait_up_to(seconds(2));
  const bool stops = random_.one_in(3);
  if (!fleet_.is_whole()) return;
  std::map<size_t, NodeId> members;  // by place
  for (Place* place : group) {
    members[place->number()] = place->member();
    place->disk().begin_repair();
  }
  for (Place* place : group) {
    // Only a new snapshot starts a scrub soon. The next one is an hour away.
    const bool scrubs_soon = !stops && snapshot_number(*place) > snapshots[place->number()];
    harm_file(*place, /*may_flip=*/scrubs_soon);
  }
  if (stops) {
    fleet_.stop(group);
  } else {
    fleet_.resume_faults();
    wait_up_to(seconds(4));
    fleet_.calm();
    fleet_.wait(kFileRepairMax);
  }
  for (Place* place : group) {
    place->disk().end_repair();
    place->disk().note_member(fleet_.cluster(), members[place->number()]);
    fleet_.start(*place);
  }
  cut_power();
  expect_writes("files were harmed while their nodes ran, and the cluster does not restart");
}

void Operator::harm_file(Place& place, bool may_flip) {
  SimDisk& disk = place.disk();
  DiskImage image = disk.copy();
  const Result<disk::Manifest> manifest = disk::read_manifest(image.files);
  if (!manifest.ok()) return fleet_.fail(place.name() + " has no manifest");
  const std::vector<std::string> files = manifest->file_names();
  const std::string& file = files[random_.below(files.size())];
  switch (random_.below(may_flip ? 5 : 3)) {
    case 0:
      return disk.remove(file);
    case 1:
      return disk.replace_by_copy(file);
    case 2:
      // A clean-up job.
      for (const std::string& name : files) disk.remove(name);
      return;
    default:
      if (disk.used_bytes(file) > 0) disk.flip_bit(file, random_.below(disk.used_bytes(file)));
  }
}

// Scripts delete the directory and then restart the node, so it must not write its files again.
void Operator::wipe_running_node() {
  Place& place = any_server();
  if (!fleet_.may_lose({&place})) return;
  place.set_enabled(false);
  place.disk().remove_all();
  fleet_.expect([&] { return !place.lives(); }, seconds(20),
                "the directory of " + place.name() + " was deleted, and the node does not exit");
  const std::vector<std::string> files = place.disk().files();
  if (std::ranges::count(files, "manifest") > 0) {
    fleet_.fail("the directory of " + place.name() + " was deleted, and the node writes it again");
  }
  place.disk().wipe();
  fleet_.start(place);
}

// ---- slow disks ----

// Each sync takes longer than an election timeout.
void Operator::throttle_disks() {
  // The simulated throttle also slows the checks of a full disk, which sync nothing.
  const auto is_small = [](const Place* place) { return place->disk().is_small(); };
  if (std::ranges::any_of(fleet_.servers(), is_small)) return;
  const Duration slowdown = fleet_.election() + duration_up_to(random_, 2 * fleet_.election());
  for (Place* place : fleet_.servers()) place->disk().set_slowdown(slowdown);
  cut_power();
  // That takes a slow step for each file, so it has a limit of its own.
  const auto is_loading = [](const Place* place) { return reports(*place, HealthCode::kLoading); };
  fleet_.expect([&] { return std::ranges::none_of(fleet_.servers(), is_loading); }, 200 * slowdown,
                "with slow disks, a node does not load its directory");
  const WorldTime since = world_.now();
  const auto has_read = [&](const Place* place) { return tallies_.has_read(*place, since); };
  fleet_.expect([&] { return std::ranges::any_of(fleet_.servers(), has_read); }, 60 * slowdown,
                "with slow disks, no leader is elected");
  for (Place* place : fleet_.servers()) place->disk().set_slowdown({});
}

void Operator::hang_disk() {
  any_server().disk().set_hung(true);
  // Before that time, a slow disk is not reported as a health reason.
  fleet_.wait(seconds(7) + 2 * fleet_.election());
  test_failures_survived();
}

// ---- full disks ----

// Leaves them room for a few more segments. Returns them.
Fleet::Group Operator::shrink_volumes() {
  Fleet::Group group = random_.one_in(2) ? fleet_.running_servers() : some_servers(SIZE_MAX);
  const uint64_t segment = fleet_.swarm().disk.sizes.segment_bytes;
  const uint64_t room = segment + random_.below(3 * segment);
  for (Place* place : group) place->disk().set_volume_bytes(place->disk().used_bytes() + room);
  return group;
}

Status Operator::submit(Place& place, const Edit& edit) {
  return submit_together(fleet_, place, {edit});
}

// One key is overwritten until the log has filled the volumes several times. The nodes must make
// room by themselves.
void Operator::fill_with_log() {
  shrink_volumes();
  const size_t writes = 8 * fleet_.swarm().disk.sizes.segment_bytes / kFillerBytes;
  for (size_t i = 0; i < writes && !world_.failed(); ++i) {
    const auto is_written = [this] {
      return submit(any_server(), filler(value::OperationKind::kPut, 0)).ok();
    };
    fleet_.expect(is_written, seconds(30), "a disk that the log has filled stays full");
    if (random_.one_in(2 * writes) && fleet_.is_whole()) cut_power();
  }
}

// Clients must be able to delete the data, and then to write again.
void Operator::fill_with_data() {
  shrink_volumes();
  const size_t most = 16 * fleet_.swarm().disk.sizes.segment_bytes / kFillerBytes;
  size_t keys = 0;
  // A refused key is written again, so that the operator later deletes only keys that exist.
  for (int refusals = 0; refusals < 8 && keys < most && !world_.failed();) {
    if (submit(any_server(), filler(value::OperationKind::kPut, keys)).ok()) {
      ++keys;
    } else {
      ++refusals;
      fleet_.wait(milliseconds(300));
    }
  }
  if (random_.one_in(3)) return;  // it is left to the advice
  if (random_.one_in(3)) cut_power();
  // The last room in the log is kept for commands that free a sixteenth of the data. The operator
  // deletes key by key until a refusal advises larger commands.
  size_t keys_per_command = 1;
  for (size_t erased = 0; erased < keys && !world_.failed();) {
    const auto is_erased = [&] {
      const size_t end = std::min(keys, erased + keys_per_command);
      std::vector<Edit> edits;
      for (size_t key = erased; key < end; ++key) {
        edits.push_back(filler(value::OperationKind::kErase, key));
      }
      const Status status = submit_together(fleet_, any_server(), std::move(edits));
      if (status.ok()) erased = end;
      if (reason_of(status) == Reason::kDisksFull) keys_per_command = 1 + keys / 8;
      return status.ok();
    };
    fleet_.expect(is_erased, seconds(30), "data has filled the disks, and cannot be deleted");
  }
  expect_writes("the data that filled the disks is deleted, and writes do not resume");
}

// Keys expire one by one for a long time, on disks that the data or another program has filled.
// The operator comes late, and must still be able to cure them by deleting the data.
void Operator::expire_on_full_disks() {
  using value::OperationKind;
  constexpr size_t kSessions = 400;
  constexpr size_t kSessionsPerWrite = 20;
  const auto submit_until_ok = [this](const std::vector<Edit>& edits, const char* otherwise) {
    fleet_.expect([&] { return submit_together(fleet_, any_server(), edits).ok(); }, seconds(30),
                  otherwise);
  };
  for (Place* place : fleet_.servers()) {
    place->disk().set_volume_bytes(disk::SimulatedFileSystem::kUnlimited);
    place->disk().enable_holes();
  }
  // More data than the log could make room for.
  const size_t fillers = 2 * fleet_.swarm().disk.sizes.segment_bytes / kFillerBytes;
  for (size_t key = 0; key < fillers; ++key) {
    submit_until_ok({filler(OperationKind::kPut, key)}, "a write fails on disks with room");
  }
  const auto gap = static_cast<int64_t>(random_.between(20, 60));
  for (size_t first = 0; first < kSessions; first += kSessionsPerWrite) {
    std::vector<Edit> edits;
    for (size_t key = first; key < first + kSessionsPerWrite; ++key) {
      edits.push_back({.kind = OperationKind::kPutUntil,
                       .key = session_key(key),
                       .value = "user",
                       .delta = 5'000 + gap * static_cast<int64_t>(key)});
    }
    submit_until_ok(edits, "a write fails on disks with room");
  }
  if (!fleet_.wait_until([this] { return fleet_.is_whole(); }, seconds(5))) return;

  const uint64_t free_bytes = random_.one_in(2) ? 0 : random_.below(fillers * kFillerBytes);
  for (Place* place : fleet_.servers()) {
    place->disk().set_volume_bytes(place->disk().used_bytes() + free_bytes);
  }
  for (size_t key = fillers; key < 8 * fillers && !world_.failed(); ++key) {
    const Status status = submit(any_server(), filler(OperationKind::kPut, key));
    if (reason_of(status) == Reason::kDisksFull) break;
  }

  // Each probe deletes a quarter of the first fillers, if it finds an expired key.
  const milliseconds pause(gap * static_cast<int64_t>(kSessions) / 2);
  for (size_t probe = 0; probe < 3 && !world_.failed(); ++probe) {
    fleet_.wait(pause);
    std::vector<Edit> erases;
    for (size_t key = probe; key < fillers; key += 4) {
      erases.push_back(filler(OperationKind::kErase, key));
    }
    const KeyName name = session_key(probe * (kSessions - 1) / 2);
    expect_no_expired_key(fleet_, any_server(), name, {});
    expect_no_expired_key(fleet_, any_server(), name, std::move(erases));
  }

  std::vector<Edit> clears;
  for (const char* table : {"filler", "padding", "sessions"}) {
    clears.push_back({.kind = OperationKind::kClear, .key = {table, ""}, .value = {}});
  }
  submit_until_ok(clears, "keys have expired on full disks, and the data cannot be deleted");
  expect_writes("keys have expired on full disks, and deleting the data does not cure those");
}

}  // namespace ram::sim
