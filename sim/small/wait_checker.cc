#include "sim/small/wait_checker.h"

#include <algorithm>
#include <chrono>

#include "sim/small/datasets.h"

namespace ram::sim::small {
namespace {

// For a late discovery and the bootstrap delay, or a heal, and the changes after it.
constexpr Duration kSettlingTimeMin = std::chrono::seconds(15);

bool mentions(const std::string& text, const std::string& word) {
  return text.find(word) != std::string::npos;
}

}  // namespace

Duration settling_time(const Site& site) {
  const uint64_t rate = site.setup().copy_bytes_per_ms;
  size_t bytes = 0;
  for (const Process* const process : site.living()) {
    if (process->replica() != nullptr) bytes = std::max(bytes, snapshot_bytes(*process));
  }
  // A copy may have to start again after a heal.
  return kSettlingTimeMin + std::chrono::milliseconds(rate == 0 ? 0 : 2 * bytes / rate);
}

const Process* WaitChecker::way_in(const Process& process) const {
  for (const Process* const member : site_.living()) {
    if (!member->is_member() || !Site::has_quorum(site_.living(), member->cluster())) continue;
    if (process.cluster() ? process.cluster() == member->cluster() : process.lists(*member)) {
      return member;
    }
  }
  return nullptr;
}

std::string WaitChecker::what_is_missing(const Process& process, const std::string& text) const {
  const Processes& living = site_.living();
  if (const Process* const member = way_in(process)) {
    const bool has_namesake = std::ranges::any_of(living, [&](const Process* other) {
      return other != &process && other->options.name == process.options.name;
    });
    const bool sees_two = std::ranges::any_of(living, [&](const Process* other) {
      return other->cluster() && other->cluster() != member->cluster();
    });
    if (process.options.lacks_memory && mentions(text, "--max-memory")) return {};
    if (has_namesake && mentions(text, process.options.name)) return {};
    if (sees_two && !process.cluster() && mentions(text, "cluster")) return {};
    return "why it does not serve beside " + member->label() + ", which has a quorum";
  }
  if (process.is_member()) {
    for (const consensus::Server& server : process.replica()->latest().servers) {
      const std::string& name = site_.owner_of(server.id).options.name;
      const bool is_dead_voter =
          server.role == consensus::Role::kVoter && site_.find(server.id) == nullptr;
      if (is_dead_voter && !mentions(text, name)) return "the dead voter " + name;
    }
  }
  return text.empty() || text == "joining" ? "anything" : "";
}

void WaitChecker::check() {
  for (const Process* const process : site_.living()) {
    if (process->serves()) continue;
    const std::string text = process->place.status().waiting_for;
    site_.world().line("WAITING ", process->label(), ": ", text);
    if (const std::string missing = what_is_missing(*process, text); !missing.empty()) {
      std::string why = process->label() + " does not name its obstacle: " + missing;
      site_.world().fail(why.append("; it waits for: ").append(text));
    }
    ++counters_.named_obstacles;
  }
}

}  // namespace ram::sim::small
