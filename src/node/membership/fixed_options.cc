#include "node/membership/fixed_options.h"

#include <algorithm>
#include <string_view>

#include "machine/record.h"
#include "node/ephemeral/sweep.h"

namespace ram::node {
namespace {

using machine::Parameters;

// The flags of the options in which `a` and `b` differ.
std::string differing_flags(const Parameters& a, const Parameters& b) {
  std::string flags;
  const auto compare = [&](std::string_view flag, auto field) {
    if (a.*field != b.*field) flags.append(flags.empty() ? "" : ", ").append(flag);
  };
  compare("--failover-after", &Parameters::failover_after);
  compare("--owner-timeout", &Parameters::owner_timeout);
  compare("--max-voters", &Parameters::voters_max);
  compare("--leases", &Parameters::leases);
  compare("--clock-drift", &Parameters::clock_drift_permille);
  return flags;
}

// `cluster` with the options that the user has given.
Parameters with_given_options(Parameters cluster, const CoreOptions& options) {
  const Parameters& own = options.parameters;
  const GivenOptions& given = options.given;
  if (given.failover_after) cluster.failover_after = own.failover_after;
  if (given.owner_timeout) cluster.owner_timeout = own.owner_timeout;
  if (given.voters_max) cluster.voters_max = own.voters_max;
  if (given.leases) cluster.leases = own.leases;
  if (given.clock_drift) cluster.clock_drift_permille = own.clock_drift_permille;
  return cluster;
}

// The state machine's parameters once all of `log` is applied.
Parameters parameters_after(const machine::Machine& machine, const consensus::EntryLog& log) {
  Parameters parameters = machine.parameters();
  for (LogIndex index = machine.applied().next(); log.has(index); ++index) {
    const consensus::LogEntry& entry = log.at(index);
    if (entry.kind != consensus::EntryKind::kRecord) continue;
    const machine::RecordHeader header = machine::RecordReader(entry.payload.view()).header();
    parameters.level = std::max(parameters.level, header.level);
    if (header.kind == machine::RecordKind::kSetOptions) {
      parameters.take_options_of(machine::decode_set_options(entry.payload.view()));
    }
  }
  return parameters;
}

bool is_only_member(const LocalNode& node) {
  const consensus::Configuration& members = node.replica().latest();
  return members.servers.size() == 1 && members.find(node.id()) != nullptr;
}

// Owners of earlier processes count on the old owner timeout. So a shorter one is logged only when
// their keys are gone, which holds through any further restart.
bool waits_for_former_owners(const LocalNode& node) {
  if (node.parameters().owner_timeout >= node.machine().parameters().owner_timeout) return false;
  const auto has_keys = [&node](const auto& session) {
    return session.first != node.incarnation() && rows_of(node.slot().current(), session.first) > 0;
  };
  return !node.replica().barrier_committed() || node.applied_term() != node.replica().term() ||
         std::ranges::any_of(node.machine().sessions().all(), has_keys);
}

}  // namespace

Parameters parameters_to_resume_with(const LocalNode& node, const consensus::SavedState& saved,
                                     bool is_alone) {
  Parameters parameters = parameters_after(node.machine(), saved.log);
  if (!node.options().adopt_options || !is_alone) return parameters;
  Parameters adopted = with_given_options(parameters, node.options());
  adopted.owner_timeout =
      std::max(adopted.owner_timeout, Timeouts(adopted.failover_after).owner_timeout_min);
  if (!adopted.has_options_of(parameters)) {
    node.log().info("the cluster adopts this node's " + differing_flags(adopted, parameters));
  }
  return adopted;
}

std::optional<std::string> adoption_record(const LocalNode& node) {
  if (!is_adopting(node) || node.awaits_raise() || !is_only_member(node) ||
      waits_for_former_owners(node) ||
      parameters_after(node.machine(), node.replica().log()).has_options_of(node.parameters())) {
    return std::nullopt;
  }
  return machine::encode_set_options(node.id(), node.parameters());
}

bool has_outdated_options(const LocalNode& node) {
  return is_adopting(node) && !is_only_member(node) &&
         !parameters_after(node.machine(), node.replica().log()).has_options_of(node.parameters());
}

std::string ignored_options_note(const LocalNode& node) {
  const std::string flags =
      differing_flags(with_given_options(node.parameters(), node.options()), node.parameters());
  if (flags.empty()) return "";
  const std::string what =
      "ignoring " + flags + ": the cluster was bootstrapped with other settings, and those apply; ";
  if (node.options().disk == nullptr) {
    return what +
           "start this node with the cluster's values, or bootstrap a new cluster from a dump";
  }
  const char* const no_effect =
      node.options().adopt_options
          ? "--adopt-options had no effect, because this node did not restart as the only member; "
          : "";
  return what + no_effect +
         "start this node with the cluster's values, or to change them, "
         "make it the only member (`ram leave` at the others) and restart it with --adopt-options";
}

void log_fixed_options(const LocalNode& node) {
  const std::string ignored = ignored_options_note(node);
  if (!ignored.empty()) node.log().warning(ignored);
  const Parameters& own = node.options().parameters;
  const std::string taken =
      differing_flags(with_given_options(node.parameters(), node.options()), own);
  if (!taken.empty()) node.log().info("using the cluster's " + taken + " instead of the default");
}

}  // namespace ram::node
