#include "sim/operator/fleet.h"

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "node/peer/member_description.h"
#include "node/report/text.h"

namespace ram::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool reports(const Place& place, HealthCode code) {
  return place.lives() && std::ranges::count(place.status().reasons, code, &HealthReason::code) > 0;
}

bool serves(const Place& place) {
  return place.lives() && place.status().health != Health::kDown;
}

Fleet::Fleet(World& world, const Swarm& swarm, Stage& stage, Faults& faults)
    : world_(world),
      swarm_(swarm),
      places_(stage.places()),
      network_(stage.network()),
      faults_(faults),
      machines_(swarm.places()),
      next_spare_(swarm.founders),
      options_(swarm.parameters) {
  for (const auto& place : places_) {
    if (place->number() < swarm.founders) at(*place).purpose = Purpose::kServer;
    place->set_enabled(false);
    place->set_options([this, &place](node::CoreOptions& options) { configure(*place, options); });
  }
  stage.network().set_tap([this](size_t from, NodeId, size_t to, const SharedBytes&) {
    return firewalled_ == nullptr ||
           (from == firewalled_->number()) == (to == firewalled_->number());
  });
  faults.set_loss_rule([this](const Faults::Victims& victims) { return may_lose(victims); });
}

void Fleet::configure(const Place& place, node::CoreOptions& options) const {
  const Machine& machine = at(place);
  options.parameters = machine.options.value_or(options_);
  options.memory_bytes_max = machine.memory_limit.value_or(options.memory_bytes_max);
  options.when_full = machine.when_full.value_or(options.when_full);
  options.no_read_lease |= machine.no_read_lease;
  options.adopt_options = machine.adopts_options;
  options.no_bootstrap = no_bootstrap_ && machine.purpose == Purpose::kServer;
  if (configure_all_) configure_all_(options);
}

// ---- machines ----

Fleet::Group Fleet::all(Purpose purpose) const {
  Group group;
  for (const auto& place : places_) {
    if (at(*place).purpose == purpose) group.push_back(place.get());
  }
  return group;
}

Fleet::Group Fleet::running() const {
  Group group;
  for (const auto& place : places_) {
    if (place->lives()) group.push_back(place.get());
  }
  return group;
}

Fleet::Group Fleet::running_servers() const {
  Group group = servers();
  std::erase_if(group, [](const Place* place) { return !place->lives(); });
  return group;
}

Place& Fleet::take_spare(Purpose purpose) {
  RAM_CHECK(next_spare_ < places_.size());
  Place& spare = *places_[next_spare_++];
  at(spare).purpose = purpose;
  return spare;
}

std::string Fleet::new_address() {
  return "moved" + std::to_string(++addresses_made_) + ":7000";
}

std::vector<std::string> Fleet::server_list() const {
  std::vector<std::string> list;
  for (const Place* place : servers()) list.push_back(place->address());
  std::ranges::sort(list);
  return list;
}

void Fleet::limit_links_to(const Place& place, uint64_t bytes_per_ms) {
  for (const auto& other : places_) network_.limit(other->number(), place.number(), bytes_per_ms);
}

// ---- the real cluster ----

void Fleet::set_cluster(ClusterId cluster) {
  cluster_ = cluster;
  real_.insert(cluster);
}

Place* Fleet::leader() const {
  Place* found = nullptr;
  for (Place* place : running()) {
    const consensus::Replica* const replica = place->core().replica();
    if (replica == nullptr || !replica->is_leader() || place->core().cluster() != cluster_)
      continue;
    if (found == nullptr || found->core().replica()->term() < replica->term()) found = place;
  }
  return found;
}

bool Fleet::is_whole() const {
  const Place* const leads = leader();
  if (leads == nullptr) return false;
  const consensus::Configuration& members = leads->core().replica()->committed();
  size_t voters = 0;
  for (const Place* place : servers()) {
    if (!place->lives()) {
      if (place->is_enabled()) return false;
      continue;
    }
    const consensus::Replica* const replica = place->core().replica();
    const consensus::Server* const self = members.find(place->member());
    if (replica == nullptr || self == nullptr || replica->installing()) return false;
    if (replica->committed() != members || replica->latest() != members) return false;
    if (place->disk().is_small() &&
        (reports(*place, HealthCode::kDiskFull) || reports(*place, HealthCode::kDiskLow))) {
      return false;
    }
    if (!place->core().node().is_described() || place->status().state != NodeState::kOk)
      return false;
    if (is_durable() && (!place->disk().member() || !node::has_disk(self->description) ||
                         !place->disk().is_healthy())) {
      return false;
    }
    if (self->role == consensus::Role::kVoter) ++voters;
  }
  return voters == members.voters();
}

bool Fleet::may_lose(const Faults::Victims& victims) const {
  const auto is_server = [this](const Place* place) {
    return at(*place).purpose == Purpose::kServer;
  };
  return std::ranges::all_of(victims, is_server) && is_whole() &&
         faults_.goes_on_without(victims, /*strict=*/true, cluster_);
}

// ---- actions ----

void Fleet::calm() {
  faults_.hold(true);
  faults_.calm();
}

void Fleet::start(Place& place) {
  place.set_enabled(true);
  if (!place.lives()) place.start();
}

void Fleet::stop(const Group& group) {
  for (Place* place : group) {
    place->set_enabled(false);
    if (place->lives()) place->stop();
  }
  if (wait_until([&] { return std::ranges::none_of(group, &Place::lives); }, seconds(30))) return;
  for (Place* place : group) kill(*place);
}

void Fleet::kill(Place& place) {
  place.set_enabled(false);
  if (!place.lives()) return;
  world_.line("KILL ", place.name(), " at ", place.address());
  place.crash();
}

void Fleet::restart(Place& place) {
  stop({&place});
  start(place);
}

void Fleet::restart_with_secret(const Group& group, bool is_wrong, bool kills) {
  if (!kills) stop(group);
  for (Place* place : group) {
    kill(*place);
    world_.line(is_wrong ? "WRONG" : "RIGHT", " SECRET at ", place->name());
    network_.set_wrong_secret(place->number(), is_wrong);
  }
  for (Place* place : group) start(*place);
}

Status Fleet::recover(Place& place, bool others_are_dead) {
  if (!place.lives()) return Status::unavailable("the node is down");
  world_.line("RECOVER at ", place.name());
  const auto outcome = std::make_shared<std::optional<Status>>();
  place.deliver([this, outcome, others_are_dead](node::NodeCore& core, Instant now) {
    core.recovery().recover(now, others_are_dead,
                            [this, outcome](const Result<std::string>& report) {
                              world_.line("ram recover: ", report.status().message());
                              *outcome = report.status();
                            });
  });
  wait_until([&] { return outcome->has_value(); }, seconds(30));
  return outcome->value_or(Status::unavailable("the command has not ended"));
}

// ---- time ----

bool Fleet::wait_until(const std::function<bool()>& holds, Duration at_most) {
  const WorldTime end = world_.now() + at_most;
  while (!world_.failed()) {
    if (holds()) return true;
    if (world_.now() >= end) break;
    wait(milliseconds(25));
  }
  return false;
}

void Fleet::expect(const std::function<bool()>& holds, Duration at_most,
                   const std::string& otherwise) {
  if (!wait_until(holds, at_most)) fail(otherwise);
}

void Fleet::fail(const std::string& why) {
  constexpr const char* kPurposes[] = {"spare", "server", "copy", "stranger"};
  std::string text = why + "\n  the real cluster is " + node::text_of(cluster_);
  for (const auto& place : places_) {
    if (place->life() == 0) continue;
    text += std::string("\n  ") + kPurposes[static_cast<size_t>(at(*place).purpose)] + " " +
            place->name() + " at " + place->address() + ": ";
    if (!place->lives()) {
      text += "stopped";
      continue;
    }
    const NodeStatus status = place->status();
    text += "cluster " + status.cluster + ", leader " + status.leader + ", " +
            std::to_string(status.voters) + " voters of " + std::to_string(status.members) +
            ", list " + node::as_line(place->join());
    if (place->disk().is_small()) {
      text += "\n    " + std::to_string(status.disk.free_bytes) + " bytes are free, beside";
      for (const std::string& file : place->disk().files()) {
        text += " " + file + " " + std::to_string(place->disk().used_bytes(file)) + "/" +
                std::to_string(place->disk().size(file));
      }
    }
    for (const HealthReason& reason : status.reasons) {
      text += "\n    " + std::string(health_code_name(reason.code)) + ": " + reason.text;
    }
  }
  world_.fail(text);
}

}  // namespace ram::sim
