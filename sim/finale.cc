#include "sim/finale.h"

#include <algorithm>
#include <optional>
#include <set>

#include "node/membership/pair.h"
#include "node/peer/member_description.h"
#include "sim/checkers/false_alarms.h"
#include "sim/checkers/votes.h"
#include "store/reading.h"
#include "value/transaction_codec.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

using Ending = StoreOperation::Ending;

// After healing everything is well within this time, or the run has failed.
constexpr Duration kHealMax = seconds(60);

// A standby has the vote of a dead voter within this time (docs/concepts/failure-modes.md).
constexpr Duration kTakeoverMax = seconds(10);

// The keys of an owner that has gone are gone within this time (docs/programming/locks.md). Where
// writes are slow, so many more of its node may follow, one after the other: a removal is one,
// which waits for another (node/ephemeral/ephemeral_keys.cc), and for those two of an owner that
// went before.
constexpr Duration kOwnedStayMax = seconds(1);
constexpr int kOwnedWritesMax = 4;

constexpr const char* kStates[] = {"joining", "ok", "no-quorum", "leaving"};
constexpr const char* kRoles[] = {"joining", "standby", "follower", "leader"};

size_t count_disks(const std::vector<Place*>& places) {
  return static_cast<size_t>(std::ranges::count_if(places, &Place::has_disk));
}

}  // namespace

// Whether some nodes have a disk and others have none.
bool Finale::is_mixed() const {
  return std::ranges::any_of(
      places_, [this](const auto& place) { return place->has_disk() != places_[0]->has_disk(); });
}

// A durable cluster promotes a node without a disk only from two voters to three.
bool Finale::has_enough_voters(const consensus::Configuration& members, size_t wanted) const {
  if (members.voters() == wanted) return true;
  // The second of two nodes gets its vote back if it had one.
  if (places_.size() == 2 && swarm_.parameters.voters_max > 1 && node::is_pair(members))
    return true;
  if (members.voters() == 2 || members.voters() > wanted) return false;
  size_t with_disk = 0;
  for (const consensus::Server& server : members.servers) {
    if (!node::has_disk(server.description) || !node::may_vote(server.description)) continue;
    if (server.role != consensus::Role::kVoter) return false;
    ++with_disk;
  }
  return with_disk >= members.majority();
}

// Nothing if all nodes are members and well; else what is amiss.
std::string Finale::amiss() {
  std::set<NodeId> living;
  for (const auto& place : places_) {
    if (!place->lives()) return place->name() + " is away";
    living.insert(place->member());
  }
  size_t voters =
      std::min<size_t>(places_.size() - swarm_.non_voting.size(), swarm_.parameters.voters_max);
  // One who joins a cluster of one gets no vote: the loss of either would stop both.
  const bool was_recovered = swarm_.losses && places_[0]->core().replica() != nullptr &&
                             places_[0]->core().reporter().digest().revision >= kRevisionsLostMax;
  if (places_.size() == 2 && (swarm_.founders == 1 || was_recovered)) voters = 1;
  for (const auto& place : places_) {
    const node::NodeCore& core = place->core();
    const NodeStatus status = core.status(place->clock().now());
    if (status.state != NodeState::kOk) {
      return place->name() + " is " + kStates[static_cast<size_t>(status.state)] + ": " +
             status.waiting_for;
    }
    const consensus::Replica& replica = *core.replica();
    if (replica.installing()) return place->name() + " waits for a state";
    if (replica.latest() != replica.committed()) return place->name() + " sees a change";
    std::set<NodeId> members;
    for (const consensus::Server& server : replica.committed().servers) {
      members.insert(server.id);
    }
    if (members != living) return place->name() + " has other members";
    if (place->has_disk() &&
        (place->disk_status().state != node::DiskStatus::State::kOk ||
         !node::has_disk(replica.committed().find(place->member())->description))) {
      return place->name() + " does not use its disk";
    }
    if (!has_enough_voters(replica.committed(), voters)) {
      return place->name() + " has " + std::to_string(replica.committed().voters()) + " voters";
    }
  }
  return {};
}

std::string Finale::describe_nodes() const {
  std::string text;
  for (const auto& place : places_) {
    text += "\n  " + place->name() + ": ";
    if (!place->lives()) {
      text += "away";
      continue;
    }
    const node::NodeCore& core = place->core();
    const NodeStatus status = core.status(place->clock().now());
    text += "id " + std::to_string(status.id) + ", " + kStates[static_cast<size_t>(status.state)] +
            " " + kRoles[static_cast<size_t>(status.role)] + ", term " +
            std::to_string(status.term) + ", commit " + std::to_string(status.commit) +
            ", stable " + std::to_string(status.stable) + ", applied " +
            std::to_string(status.applied) + ", leader " + status.leader;
    if (!status.waiting_for.empty()) text += ", waits for: " + status.waiting_for;
    if (core.replica() == nullptr) continue;
    text += core.replica()->installing() ? ", installing" : "";
    text += ", members";
    for (const consensus::Server& server : core.replica()->latest().servers) {
      text += " " + std::to_string(server.id.value) +
              (server.role == consensus::Role::kVoter ? "v" : "s");
    }
    text += core.replica()->changing() ? " (changing)" : "";
  }
  return text;
}

void Finale::advance(Duration span) {
  if (!world_.failed()) world_.run_until(world_.now() + span);
}

Duration Finale::draw(Duration low, Duration high) {
  return Duration(static_cast<int64_t>(
      random_.between(static_cast<uint64_t>(low.count()), static_cast<uint64_t>(high.count()))));
}

void Finale::check_acknowledged() {
  if (world_.failed() || history_.counters.writes_done > 0) return;
  // An address behind a name that nobody lives at is waited for, by each new process: five seconds
  // by its own clock.
  const Duration founding = swarm_.doors_dead > 0 ? seconds(15) : seconds(5);
  const bool waits = std::ranges::any_of(places_, [](const auto& place) {
    return place->lives() && place->core().status(place->clock().now()).uptime_ms < 6'000;
  });
  if (swarm_.doors_dead > 0 && waits) return;
  if (faults_.quiet() > swarm_.length / 2 && swarm_.length > founding) {
    world_.fail("nothing was acknowledged in a time that was quiet mostly" + describe_nodes());
  }
}

void Finale::heal() {
  if (world_.failed()) return;
  world_.line("HEAL");
  faults_.stop();
  const WorldTime healed_at = world_.now();
  get_well();
  heal_time_ = world_.now() - healed_at;
}

void Finale::get_well() {
  const WorldTime since = world_.now();
  std::string wrong = "not looked";
  // Well, and still well a while later.
  for (int well = 0; well < 4;) {
    advance(milliseconds(100));
    if (world_.failed()) return;
    faults_.relieve();
    for (const auto& place : places_) {
      if (!place->lives()) place->start();
    }
    wrong = amiss();
    well = wrong.empty() ? well + 1 : 0;
    if (world_.now() - since > kHealMax) {
      world_.fail("not well a minute after healing: " + wrong + describe_nodes());
      return;
    }
  }
  world_.line("WELL");
}

// A leader that comes to an idle cluster serves reads, and lets its predecessor's successor in,
// without any write that would help it.
void Finale::last_election() {
  if (world_.failed() || places_.size() < 3 || random_.one_in(3)) return;
  for (const auto& place : places_) {
    if (!place->core().replica()->is_leader()) continue;
    world_.line("CRASH ", place->name(), ", the leader of an idle cluster");
    place->crash();
    break;
  }
  advance(draw(milliseconds(0), seconds(2)));
  for (const auto& place : places_) {
    if (!place->lives()) place->start();
  }
  get_well();
  for (const auto& place : places_) {
    if (world_.failed()) return;
    calls_.read(*place, workloads_[2]->keys(), /*tracked=*/true, swarm_.patience(),
                [this, &place](const StoreOperation& operation) {
                  if (operation.ending != Ending::kDone) {
                    world_.fail("all is idle and well, and a read at " + place->name() + " fails");
                  }
                });
    wait_for_calls();
  }
}

// One that comes while it and the leader, and nobody else, do not reach each other is let in
// through the others.
void Finale::last_detour() {
  // Of those that it knows there is one beside the leader.
  if (world_.failed() || swarm_.founders < 3 || swarm_.doors_dead > 0 || random_.one_in(2)) return;
  const auto leads = [](const auto& place) { return place->core().replica()->is_leader(); };
  const auto leader = std::find_if(places_.begin(), places_.end(), leads);
  Place& one = *places_[random_.below(places_.size())];
  if (leader == places_.end() || leader->get() == &one) return;
  const uint64_t ways = random_.between(1, 3);
  world_.line("CRASH ", one.name(), ", and cut between it and the leader ", (*leader)->name(),
              ways == 3   ? ""
              : ways == 1 ? " (from the leader)"
                          : " (to the leader)");
  one.crash();
  if ((ways & 1) != 0) network_.cut((*leader)->number(), one.number());
  if ((ways & 2) != 0) network_.cut(one.number(), (*leader)->number());
  one.start();
  get_well();
  network_.mend_all();
  get_well();
}

void Finale::end_calls() {
  // Writes wait beyond their timeouts for a long reservation whose client has frozen. Such a client
  // waits for up to six election timeouts, and then holds it for as long.
  const WorldTime held_at_most = world_.now() + 12 * swarm_.parameters.failover_after;
  const auto holds_writes = [](const auto& place) {
    return place->lives() && place->clock().now() < place->core().writes_wait_until();
  };
  WorldTime since = world_.now();
  // Each call has its own time, because a scan goes on with further calls. All must end too.
  const WorldTime give_up = world_.now() + 2 * kHealMax;
  while (calls_.open() > 0 && !world_.failed()) {
    advance(milliseconds(50));
    if (std::ranges::any_of(places_, holds_writes)) since = std::min(world_.now(), held_at_most);
    const WorldTime due =
        std::max(since, calls_.open_since()) + 2 * swarm_.request_timeout + seconds(2);
    if (world_.now() > std::min(due, give_up)) {
      world_.fail("calls never ended:" + calls_.describe_open());
    }
  }
  for (const auto& workload : dedicated_) workload->finish();
}

void Finale::wait_for_calls() {
  while (calls_.open() > 0 && !world_.failed()) advance(milliseconds(5));
}

// A write on every node, then on every node a read that sees them all.
void Finale::last_acts() {
  if (world_.failed()) return;
  std::vector<KeyName> keys;
  for (const auto& place : places_) {
    const KeyName key{"last", place->name()};
    keys.push_back(key);
    calls_.write(*place,
                 {{.edits = {{.kind = value::OperationKind::kPut, .key = key, .value = "1"}}},
                  /*tracked=*/true},
                 swarm_.patience(), [this, &place](const StoreOperation& operation) {
                   if (operation.ending != Ending::kDone) {
                     world_.fail("all is well, and a write at " + place->name() + " fails");
                   }
                 });
  }
  wait_for_calls();
  for (const auto& place : places_) {
    calls_.read(*place, keys, /*tracked=*/true, swarm_.patience(),
                [this, &place](const StoreOperation& operation) {
                  const bool whole =
                      std::all_of(operation.seen.begin(), operation.seen.end(),
                                  [](const Version& version) { return version.value == "1"; });
                  if (operation.ending != Ending::kDone || !whole) {
                    world_.fail("all is well, and a read at " + place->name() + " fails");
                  }
                });
    wait_for_calls();
  }
}

// Until all have applied the same entries: what comes back late, as a repeated record does, may
// still become one without effect.
void Finale::come_to_rest() {
  if (world_.failed()) return;
  const auto behind = [this](const auto& place) {
    return place->core().applied() != places_[0]->core().applied();
  };
  const WorldTime give_up = world_.now() + kHealMax;
  advance(seconds(1));
  while (std::any_of(places_.begin(), places_.end(), behind) && !world_.failed()) {
    if (world_.now() > give_up) world_.fail("the nodes never come to rest" + describe_nodes());
    advance(milliseconds(5));
  }
}

// The last old nodes are replaced, one after the other. What they held back is used when somebody
// says so.
void Finale::last_upgrades() {
  if (places_.size() < 3) return;  // each of them may be all that there is
  for (const auto& place : places_) {
    if (world_.failed()) return;
    if (place->level() == kLevelOfThis) continue;
    world_.line("UPGRADE ", place->name());
    place->upgrade();
    place->crash();
    place->start();
    get_well();
  }
  places_[random_.below(places_.size())]->deliver([this](node::NodeCore& core, Instant now) {
    core.operate(now, node::AdminKind::kRaise, {}, now + swarm_.patience(),
                 [this](const Status& status) {
                   if (!status.ok()) world_.fail("all is new and well, and: " + status.message());
                 });
  });
  advance(seconds(1));
  const WorldTime give_up = world_.now() + kHealMax;
  const auto old = [](const auto& place) { return place->core().level() != kLevelOfThis; };
  while (std::any_of(places_.begin(), places_.end(), old) && !world_.failed()) {
    if (world_.now() > give_up) world_.fail("all are new, and the cluster is not");
    advance(milliseconds(5));
  }
  if (!swarm_.disks.empty()) get_well();
}

// A voter dies and stays away. Its vote moves, so the cluster survives the death of another one.
void Finale::last_takeover() {
  if (world_.failed() || swarm_.founders < 3) return;
  const auto voters = [this] {
    std::vector<Place*> found;
    for (const auto& place : places_) {
      if (place->lives() && place->core().status(place->clock().now()).role > NodeRole::kStandby) {
        found.push_back(place.get());
      }
    }
    return found;
  };
  const std::vector<Place*> before = voters();
  const bool has_standby = std::ranges::any_of(places_, [&](const auto& place) {
    return std::ranges::count(before, place.get()) == 0 &&
           !swarm_.non_voting.contains(place->number()) && (place->has_disk() || !is_mixed());
  });
  if (!has_standby && before.size() != 4) return;
  Random random = world_.stream("last takeover");
  Place& first = *before[random.below(before.size())];
  // In a mixed cluster a dead voter keeps its vote if durability needs it.
  const size_t disks = count_disks(before) - (first.has_disk() ? 1 : 0);
  if (is_mixed() && (2 * disks < before.size() || disks + (has_standby ? 1 : 0) < 3)) return;
  const NodeId dead = first.member();
  world_.line("CRASH ", first.name(), ", a voter that stays away");
  first.crash();
  const auto has_moved = [&](const auto& place) {
    if (!place->lives()) return true;
    if (place->core().replica() == nullptr) return false;
    const consensus::Configuration& members = place->core().replica()->committed();
    const consensus::Server* server = members.find(dead);
    return (server == nullptr || server->role == consensus::Role::kStandby) &&
           members.voters() == before.size() - (has_standby ? 0 : 1);
  };
  const WorldTime give_up = world_.now() + kTakeoverMax;
  while (!world_.failed() && !std::ranges::all_of(places_, has_moved)) {
    if (world_.now() > give_up) world_.fail("a dead voter keeps its vote" + describe_nodes());
    advance(milliseconds(20));
  }
  if (world_.failed()) return;
  const std::vector<Place*> after = voters();
  Place& second = *after[random.below(after.size())];
  world_.line("CRASH ", second.name(), ", another voter");
  second.crash();
  get_well();
}

// Two of five voters die and stay away. Soon no subset of the voters tolerates more failures.
void Finale::last_demotions() {
  Random random = world_.stream("last demotions");
  if (world_.failed() || swarm_.founders < 3 || !random.one_in(3)) return;
  const auto living_voters = [this](const consensus::Configuration& members) {
    std::vector<Place*> found;
    for (const auto& place : places_) {
      const consensus::Server* server = place->lives() ? members.find(place->member()) : nullptr;
      if (server != nullptr && server->role == consensus::Role::kVoter)
        found.push_back(place.get());
    }
    return found;
  };
  const consensus::Configuration before = places_[0]->core().replica()->committed();
  if (living_voters(before).size() < 5) return;
  for (int i = 0; i < 2; ++i) {
    const std::vector<Place*> voters = living_voters(before);
    Place& victim = *voters[random.below(voters.size())];
    world_.line("CRASH ", victim.name(), ", one of two voters that stay away");
    victim.crash();
  }
  // Unless the living voters with disks are a majority, durability may need the dead ones.
  if (is_mixed() && count_disks(living_voters(before)) < before.majority()) return get_well();
  const auto is_unsettled = [&](const auto& place) {
    if (!place->lives() || place->core().replica() == nullptr) return false;
    const consensus::Configuration& members = place->core().replica()->committed();
    return has_useless_votes(members.voters(), living_voters(members).size());
  };
  // An election that needs every survivor may take several rounds.
  const WorldTime give_up = world_.now() + 2 * kTakeoverMax;
  while (!world_.failed() && std::ranges::any_of(places_, is_unsettled)) {
    if (world_.now() > give_up) {
      world_.fail("fewer voters would tolerate more failures" + describe_nodes());
    }
    advance(milliseconds(20));
  }
  get_well();
}

// A cluster that calls itself durable comes back from a power loss of all nodes, as soon as a
// majority of its voters runs.
void Finale::last_outage() {
  if (world_.failed() || swarm_.disks.empty()) return;
  if (!places_[0]->disk_status().is_durable) {
    if (!is_mixed()) {
      world_.fail("all nodes have a disk, and the cluster is not durable" + describe_nodes());
    }
    return;
  }
  const consensus::Configuration members = places_[0]->core().replica()->committed();
  std::vector<Place*> first;
  for (const auto& place : places_) {
    const consensus::Server* const server = members.find(place->member());
    if (place->has_disk() && server->role == consensus::Role::kVoter) first.push_back(place.get());
    place->lose_power(Unsynced::kTorn);
  }
  has_lost_power_ = true;
  Random random = world_.stream("last outage");
  if (random.one_in(3)) {
    while (first.size() > members.majority()) {
      first.erase(first.begin() + static_cast<ptrdiff_t>(random.below(first.size())));
    }
    for (Place* place : first) place->start();
    const auto serves = [](const Place* place) {
      return place->lives() && place->core().status(place->clock().now()).state == NodeState::kOk;
    };
    const WorldTime give_up = world_.now() + kHealMax;
    while (!world_.failed() && !std::ranges::all_of(first, serves)) {
      if (world_.now() > give_up) world_.fail("a bare majority does not resume" + describe_nodes());
      advance(milliseconds(100));
    }
  }
  get_well();
}

// Whatever its outcome.
void Finale::submit_and_wait(Place& place, const std::string& transaction) {
  const auto ended = std::make_shared<bool>(false);
  place.deliver([this, transaction, ended](node::NodeCore& core, Instant now) {
    core.submit(now, transaction, now + swarm_.patience(),
                [ended](const Status&, const value::Reply*) { *ended = true; });
  });
  const WorldTime give_up = world_.now() + kHealMax;
  while (!*ended && !world_.failed()) {
    if (world_.now() > give_up) world_.fail("a write at " + place.name() + " never ends");
    advance(milliseconds(5));
  }
}

// While all is well, a key outlives its owner by no more than is promised.
void Finale::last_owner() {
  if (world_.failed()) return;
  Place& place = *places_[world_.stream("last owner").below(places_.size())];
  const KeyName key{"last", "owned"};
  // For those who count revisions: the write and its removal.
  for (int i = 0; i < 2; ++i) {
    StoreOperation write;
    write.is_write = true;
    write.begun = world_.tick();
    write.transaction.edits = {{.kind = value::OperationKind::kExpire, .key = key}};
    history_.operations.push_back(std::move(write));
  }
  std::optional<Owner> owner = place.owners().begin(nullptr);
  std::string edits;
  value::encode(edits, {.kind = value::OperationKind::kPut, .table = key.table, .key = key.key});
  const Level level = value::encode(edits, {.kind = value::OperationKind::kOwn,
                                            .table = key.table,
                                            .key = key.key,
                                            .owner = owners::Owners::number_of(*owner)});
  submit_and_wait(place, value::encode_transaction(0, {}, 2, edits, level));
  const auto stays = [&] {
    if (world_.failed()) return false;
    const store::Reading reading(place.slot());
    const store::Table* const table = reading.table(key.table);
    return table != nullptr && reading.find(*table, reading.store().key(key.key)) != nullptr;
  };
  world_.line("OWNER goes at ", place.name());
  owner.reset();
  const WorldTime due = world_.now() + kOwnedStayMax;
  while (stays() && world_.now() < due) advance(milliseconds(5));
  for (int i = 0; i < kOwnedWritesMax && stays(); ++i) {
    submit_and_wait(place, value::encode_transaction(0, {}, 0, {}));
  }
  if (stays()) {
    world_.fail("all is well, and a key at " + place.name() + " outlives its owner by a second");
  }
}

// A leader removes a limited number of keys and fields in each round trip, so a backlog takes time.
// This waits only for those that are due already, and only while their number falls.
void Finale::wait_for_expiry_backlog() {
  for (const auto& place : places_) {
    const auto removed = [&place] {
      const machine::Machine& machine = place->core().node().machine();
      return machine.expired_keys() + machine.expired_fields();
    };
    const ElapsedMs due = place->slot().time();
    while (!world_.failed() && place->slot().current().next_deadline() <= due) {
      const uint64_t before = removed();
      advance(seconds(1));
      if (removed() == before) return;
    }
  }
}

// What has ended is gone everywhere, though nobody does anything.
void Finale::last_ends() {
  advance(milliseconds(kEndsAfterMaxMs) + seconds(1));
  wait_for_expiry_backlog();
  for (const auto& place : places_) {
    if (world_.failed()) return;
    if (const size_t left = place->slot().current().ending(); left != 0) {
      world_.fail(std::to_string(left) + " keys are still at " + place->name() +
                  ", though their time is over");
    } else if (place->slot().current().has_deadlines()) {
      world_.fail("hash fields are still at " + place->name() + ", though their time is over");
    }
  }
}

// Everything there is, on every node.
void Finale::last_looks() {
  for (const auto& place : places_) {
    come_to_rest();
    if (world_.failed()) return;
    if (place->core().reporter().digest().digest != places_[0]->core().reporter().digest().digest) {
      world_.fail("at rest, and the nodes have not the same state" + describe_nodes());
      return;
    }
    for (const Workloads* const workloads : {&workloads_, &dedicated_}) {
      for (const auto& workload : *workloads) {
        calls_.read(*place, workload->keys(), workload->tracked(), swarm_.patience(),
                    [&](const StoreOperation& operation) {
                      if (operation.ending == Ending::kDone) workload->saw_all(operation);
                    });
        wait_for_calls();
      }
    }
    std::vector<KeyName> tokens;
    for (const std::string& token : calls_.tokens()) tokens.push_back({"tokens", token});
    calls_.read(*place, std::move(tokens), /*tracked=*/true, swarm_.patience(),
                [&](const StoreOperation& operation) {
                  if (operation.ending != Ending::kDone) {
                    world_.fail("all is well, and the last read at " + place->name() + " fails");
                  }
                  final_.revision = operation.revision;
                  for (size_t i = 0; i < operation.seen.size(); ++i) {
                    final_.tokens[operation.keys[i].key] = operation.seen[i];
                  }
                });
    wait_for_calls();
  }
}

void Finale::last_verdict() {
  expect_no_false_alarm(world_, places_);
}

void Finale::check_histories(RunCounters& counters) {
  if (world_.failed()) return;
  check_order_by_revision(world_, history_, final_);
  for (const auto& workload : dedicated_) workload->check_history(final_, counters);
  check_key_histories(world_, history_, counters);
}

void check_order_by_revision(World& world, History& history, const FinalState& final_state) {
  for (StoreOperation& operation : history.operations) {
    if (!operation.is_write || operation.ending != Ending::kUnknown) continue;
    if (!operation.token.empty()) continue;
    const KeyValue value = number_in(operation.transaction.edits[0].value);
    const auto found = value ? history.found_at.find(*value) : history.found_at.end();
    if (found != history.found_at.end()) operation.found_at = found->second;
  }
  const auto violations = check_revision_order(history.operations, final_state);
  if (!violations.empty()) {
    std::string text = "order by revision:";
    for (const std::string& line : violations) text += "\n  " + line;
    world.fail(text);
  }
}

void check_key_histories(World& world, const History& history, RunCounters& counters) {
  if (const std::string wrong = check_serializable(history.lists); !wrong.empty()) {
    world.fail("not serializable: " + wrong);
  }
  for (const auto& [key, operations] : history.keys) {
    const LinearizableResult result = check_linearizable(operations);
    ++counters.keys_searched;
    counters.states_searched += result.states;
    if (result.verdict == Verdict::kUndecided) ++counters.keys_undecided;
    if (result.verdict != Verdict::kNotLinearizable) continue;
    world.fail("not linearizable: " + key.table + "/" + key.key + "\n" + result.explanation);
  }
}

}  // namespace ram::sim
