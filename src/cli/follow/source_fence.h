// Makes the source refuse writes, and its replicas too, because any of them may be promoted. Each
// server gets its own settings back when the fence is lifted.
//
// Errors: kInvalid if trying again cannot help. Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/follow/follow.h"
#include "cli/follow/import_position.h"
#include "cli/follow/source_control.h"
#include "ram/status.h"

namespace ram::cli {

// For a server that may be gone. The backlog must outlast the wait, and Ctrl-C does not end it.
inline constexpr std::chrono::seconds kProbeTimeout{3};

// Fails unless the source's password may go to that address.
Status check_may_log_in(const MigrationOptions& options, const std::string& address);
// The entry for that server, or null.
const Fence* find_fence(const std::vector<Fence>& fences, const std::string& address,
                        const std::string& run_id);
// How to lift these fences by hand, as "on ADDRESS run COMMAND; on ...".
std::string lifting_commands(const std::vector<Fence>& fences);

class SourceFence {
 public:
  SourceFence(const MigrationOptions& options, SourceControl& source)
      : options_(options), source_(source) {}

  // Logs in to each server and reads its settings. Prints the replicas, unless it has done so
  // before. Changes nothing. The former masters of `position`, and its replicas that have
  // disconnected, are fenced if they answer; those of `silent` are not asked.
  Status probe(const ImportPosition& position, const std::set<std::string>& silent,
               std::chrono::milliseconds timeout = SourceControl::kTimeout);

  // These three require a successful probe().
  //
  // `fences` with an entry for each server that is about to be fenced.
  std::vector<Fence> add_to(std::vector<Fence> fences) const;
  Status block_replicas();
  Status fence_source();

  // Restores the settings of each server of `fences` that is fenced. Returns the entries of those
  // where that has failed, and prints why.
  std::vector<Fence> lift(std::vector<Fence> fences, const ImportPosition& position);

 private:
  struct Server {
    SourceControl control;
    SourceState state;
    WriteSettings settings;
  };

  Result<Server> inspect(const std::string& address, std::chrono::milliseconds timeout) const;
  Status probe_replicas(std::chrono::milliseconds timeout);
  void probe_disconnected(const std::set<std::string>& seen, const std::set<std::string>& silent);
  void probe_former_masters(const std::set<std::string>& silent);
  bool will_fence(const std::string& run_id) const;
  Result<std::string> lift_at(const std::string& address, const std::vector<Fence>& fences) const;
  void report_unfenced(const std::vector<std::string>& listed);
  void print_once(const std::string& line);

  const MigrationOptions& options_;
  SourceControl& source_;
  SourceState state_;  // of the source, at the last probe
  WriteSettings settings_;
  std::map<std::string, std::string> former_masters_;  // as in ImportPosition
  std::vector<Server> replicas_;                       // and former masters
  std::vector<std::string> printed_;
};

}  // namespace ram::cli
