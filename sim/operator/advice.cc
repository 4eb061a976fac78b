#include "sim/operator/advice.h"

#include <algorithm>

#include "node/peer/member_description.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// The operator acts on a reason that has lasted this long.
constexpr Duration kReactionTime = seconds(3);
constexpr Duration kRepairTimeMax = seconds(150);

ClusterId cluster_at(const Place& place) {
  const bool has_state = place.lives() && place.core().replica() != nullptr;
  return has_state ? place.core().cluster() : place.disk().cluster();
}

bool mentions(const std::string& text, std::string_view words) {
  return text.find(words) != std::string::npos;
}

}  // namespace

void Advice::follow() {
  World& world = fleet_.world();
  world.line("FOLLOW the advice");
  fleet_.calm();
  reported_since_.clear();
  const WorldTime give_up = world.now() + kRepairTimeMax;
  for (int times_well = 0; times_well < 4 && !world.failed(); fleet_.wait(milliseconds(250))) {
    follow_recovery();
    const std::string wrong = what_is_wrong();
    times_well = wrong.empty() ? times_well + 1 : 0;
    if (wrong.empty()) continue;
    if (world.now() > give_up) return fleet_.fail("the advice does not help: " + wrong);
    if (fleet_.running_servers().empty()) start_missing();
    act_on_lasting_reasons();
  }
  world.line("WELL");
}

std::string Advice::what_is_wrong() const {
  if (fleet_.running_servers().empty()) return "no server runs";
  for (const Place* place : fleet_.servers()) {
    if (!place->lives()) {
      if (place->is_enabled()) return place->name() + " is away";
      continue;
    }
    const NodeStatus status = place->status();
    if (!status.reasons.empty()) {
      return place->name() + " reports " + std::string(health_code_name(status.reasons[0].code));
    }
    if (place->core().cluster() != fleet_.cluster()) {
      return place->name() + " is in another cluster, and reports nothing";
    }
    const consensus::Server* const self =
        place->core().replica()->committed().find(place->member());
    const auto described = self != nullptr ? node::decode_description(self->description)
                                           : std::optional<node::MemberDescription>();
    if (!described || described->name != place->name()) {
      return place->name() + " is no member under that name, and reports nothing";
    }
    // A node learns of its removal within four election timeouts.
    const Place* const leader = fleet_.leader();
    if (leader != nullptr && leader->core().replica()->latest().find(place->member()) == nullptr) {
      return place->name() + " has been removed, and reports nothing";
    }
  }
  return {};
}

void Advice::follow_recovery() {
  for (const Place* place : fleet_.running()) {
    const node::LocalNode& node = place->core().node();
    if (fleet_.has_lost_majority() && fleet_.at(*place).purpose == Purpose::kServer &&
        node.has_replica() && node.machine().parameters().goes_on_from(fleet_.cluster())) {
      fleet_.set_cluster(node.cluster());
    }
  }
}

// Takes one step at most, and then gives it time to work.
void Advice::act_on_lasting_reasons() {
  const WorldTime now = fleet_.world().now();
  const auto before = std::exchange(reported_since_, {});
  for (Place* place : fleet_.running()) {
    const Purpose purpose = fleet_.at(*place).purpose;
    for (const HealthReason& reason : place->status().reasons) {
      const bool is_read = purpose == Purpose::kServer || reason.code == HealthCode::kCopy;
      const auto key = std::pair(place->number(), reason.code);
      const WorldTime since = before.contains(key) ? before.at(key) : now;
      reported_since_[key] = since;
      if (!is_read || now - since < kReactionTime || !act(*place, reason)) continue;
      fleet_.world().line("ADVISED by ", place->name(), ": ", reason.text);
      ++steps_;
      return reported_since_.clear();
    }
  }
}

bool Advice::act(Place& place, const HealthReason& reason) {
  switch (reason.code) {
    case HealthCode::kCopy:
      // The node that was refused may be the original.
      if (fleet_.at(place).purpose == Purpose::kCopy) return stop_copies();
      stop_copies();
      return restart(place);
    case HealthCode::kJoining:
      return help_to_join(place, reason.text);
    case HealthCode::kNoQuorum:
      return start_missing() || empty_other_clusters() || correct_list(place) || recover(place);
    case HealthCode::kVoterUnreachable:
      return start_missing() || evict_dead_members(place);
    case HealthCode::kSameName:
      return stop_copies() || evict_dead_members(place);
    case HealthCode::kFewVoters:
      return start_missing() || correct_list(place);
    case HealthCode::kWrongCluster:
    case HealthCode::kOtherCluster:
      return separate_clusters();
    case HealthCode::kNoJoin:
      return correct_list(place);
    case HealthCode::kOptionsIgnored:
      return correct_options(place);
    case HealthCode::kLimitTooLow:
    case HealthCode::kOptionsDiffer:
      return correct_memory_options();
    case HealthCode::kWritesDelayed:
      return give_up_lease(reason.text);
    case HealthCode::kDiskFull:
    case HealthCode::kDiskLow:
      // Nothing can be freed on a frozen volume, so the attempt finds that fault too.
      return enlarge_disks() || (place.disk().is_hung() && repair_disks());
    case HealthCode::kDiskSlow:
      return repair_disks();
    case HealthCode::kLoading:
    case HealthCode::kLeaving:
    case HealthCode::kElecting:
      // No process can start or stop on a frozen volume.
      return place.disk().is_hung() && repair_disks();
    default:
      return false;  // it passes by itself
  }
}

// The text says what the node waits for.
bool Advice::help_to_join(Place& place, const std::string& text) {
  // A name or an address is in use, and not the survivor's data.
  if (mentions(text, "in use") && !mentions(text, "data that is in use")) {
    return stop_copies() || empty_other_clusters();
  }
  if (mentions(text, "--no-bootstrap") && mount_volume(place)) return true;
  if (mentions(text, "--max-memory")) return correct_memory_options();
  if (mentions(text, "room in")) return enlarge_disks();
  if (mentions(text, "a write to")) return repair_disks();
  if (start_missing() || correct_list(place)) return true;
  // The only survivor may be a joiner that has the data. It never reports no-quorum.
  return mentions(text, "run `ram recover`") && recover(place);
}

// ---- nodes ----

bool Advice::start_missing() {
  bool has_acted = false;
  for (Place* place : fleet_.servers()) {
    has_acted |= mount_volume(*place) || !place->is_enabled();
    fleet_.start(*place);
  }
  return has_acted;
}

// A node that has joined the real cluster meanwhile keeps its new directory.
bool Advice::mount_volume(Place& place) {
  std::optional<DiskImage>& volume = fleet_.at(place).left_volume;
  if (place.disk().member() && fleet_.is_real(place.disk().cluster())) volume.reset();
  if (!volume) return false;
  fleet_.kill(place);
  volume->node_name = place.name();
  volume->was_renamed = place.disk().was_renamed();
  place.disk().restore(*volume);
  volume.reset();
  fleet_.start(place);
  return true;
}

bool Advice::stop_copies() {
  const Fleet::Group copies = fleet_.all(Purpose::kCopy);
  fleet_.stop(copies);
  for (const Place* copy : copies) fleet_.at(*copy).purpose = Purpose::kNone;
  return !copies.empty();
}

// Only if the data of the missing nodes is really gone.
bool Advice::recover(Place& place) {
  if (!fleet_.has_lost_majority() || cluster_at(place) != fleet_.cluster()) return false;
  for (const Purpose purpose : {Purpose::kServer, Purpose::kCopy}) {
    for (const Place* other : fleet_.all(purpose)) fleet_.at(*other).may_recover = true;
  }
  const Status outcome = fleet_.recover(place);
  return outcome.ok() || (mentions(outcome.message(), "only runs on a backup") && stop_copies());
}

// Those that no machine will bring back.
bool Advice::evict_dead_members(Place& at) {
  if (!serves(at)) return false;
  for (const consensus::Server& server : at.core().replica()->committed().servers) {
    const auto runs_it = [&](const Place* place) { return place->member() == server.id; };
    const auto has_it = [&](const Place* place) { return place->disk().member() == server.id; };
    const auto described = node::decode_description(server.description);
    if (!described || std::ranges::any_of(fleet_.running(), runs_it) ||
        std::ranges::any_of(fleet_.servers(), has_it)) {
      continue;
    }
    fleet_.world().line("EVICT ", described->name, " at ", at.name());
    at.deliver([name = described->name](node::NodeCore& core, Instant now) {
      core.operate(now, node::AdminKind::kEvict, name, now + seconds(3), [](const Status&) {});
    });
    return true;
  }
  return false;
}

// ---- other clusters ----

bool Advice::separate_clusters() {
  if (empty_other_clusters() || correct_any_list() || stop_copies() || start_missing()) return true;
  for (Place* stranger : fleet_.all(Purpose::kStranger)) {
    if (evict_dead_members(*stranger)) return true;
  }
  Place* const leader = fleet_.leader();
  return (leader != nullptr && evict_dead_members(*leader)) || stop_strangers_without_quorum();
}

// Such a cluster cannot evict the servers that it has had as members, so the real one is kept.
bool Advice::stop_strangers_without_quorum() {
  Fleet::Group stuck = fleet_.all(Purpose::kStranger);
  std::erase_if(stuck, [](const Place* place) {
    return !place->lives() || place->status().state != NodeState::kNoQuorum;
  });
  for (Place* stranger : stuck) fleet_.kill(*stranger);
  return !stuck.empty();
}

// The unrelated cluster goes too, if a server has joined it.
bool Advice::empty_other_clusters() {
  Fleet::Group strays = fleet_.servers();
  std::erase_if(strays, [this](const Place* place) {
    return !cluster_at(*place) || fleet_.is_real(cluster_at(*place));
  });
  for (Place* place : strays) {
    for (Place* stranger : fleet_.all(Purpose::kStranger)) {
      if (cluster_at(*stranger) == cluster_at(*place)) fleet_.kill(*stranger);
    }
    fleet_.kill(*place);
    place->disk().wipe();
    place->set_join(fleet_.server_list());
  }
  for (Place* place : strays) fleet_.start(*place);
  return !strays.empty();
}

// ---- flags ----

bool Advice::correct_list(Place& place) {
  if (!place.lives() || place.join() == fleet_.server_list()) return false;
  place.set_join(fleet_.server_list());
  return restart(place);
}

bool Advice::correct_any_list() {
  for (Place* place : fleet_.servers()) {
    if (correct_list(*place)) return true;
  }
  return false;
}

bool Advice::correct_options(Place& place) {
  fleet_.at(place).options.reset();
  return restart(place);
}

bool Advice::correct_memory_options() {
  for (Place* place : fleet_.running_servers()) {
    const node::CoreOptions& options = place->core().node().options();
    if (options.memory_bytes_max == fleet_.swarm().memory_bytes_max &&
        options.when_full == fleet_.swarm().when_full) {
      continue;
    }
    fleet_.at(*place).memory_limit.reset();
    fleet_.at(*place).when_full.reset();
    return restart(*place);
  }
  return false;
}

// The text names the members that writes wait for. A slow simulated network is enough for that.
bool Advice::give_up_lease(const std::string& text) {
  if (!mentions(text, "--no-read-lease")) return false;
  for (Place* place : fleet_.running_servers()) {
    const std::string name = " " + place->name();
    const bool is_named = mentions(text, name + ",") || mentions(text, name + " ");
    if (!is_named || place->core().node().options().no_read_lease) continue;
    fleet_.at(*place).no_read_lease = true;
    return restart(*place);
  }
  return false;
}

// A member without a disk is restarted only while others have the data.
bool Advice::restart(Place& place) {
  const bool has_data = !fleet_.is_durable() && fleet_.is_real(cluster_at(place));
  if (has_data && (!fleet_.is_whole() || fleet_.running_servers().size() < 3)) {
    return start_missing();
  }
  fleet_.restart(place);
  return true;
}

// ---- disks ----

bool Advice::enlarge_disks() {
  bool has_acted = false;
  for (Place* place : fleet_.servers()) {
    has_acted |= place->disk().is_small();
    place->disk().set_volume_bytes(disk::SimulatedFileSystem::kUnlimited);
  }
  return has_acted;
}

bool Advice::repair_disks() {
  bool has_acted = false;
  for (Place* place : fleet_.servers()) {
    has_acted |= place->disk().is_hung();
    place->disk().set_hung(false);
  }
  return has_acted;
}

}  // namespace ram::sim
