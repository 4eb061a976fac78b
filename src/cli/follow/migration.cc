#include "cli/follow/migration.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/reason.h"
#include "base/text.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {

// After this, the next member is tried.
constexpr std::chrono::seconds kMemberTimeout{10};
constexpr std::chrono::minutes kClusterPatience{5};

}  // namespace

Migration::Migration(MigrationOptions migration_options)
    : options(std::move(migration_options)),
      source(options.source, options.connect_to_source),
      fence(options, source),
      successors(options),
      members(options.address, options.credentials),
      target([this] { return connect_to_target(); }, kClusterPatience,
             [](const std::string& why) { note("load", why + "; trying again"); }) {}

Result<RespClient> Migration::connect_to_target() {
  Result<RespClient> node = members.connect(kMemberTimeout);
  if (!members.shard().empty()) target.set_shard(members.slots());
  return node;
}

Status Migration::open() {
  source_state = source.state();
  if (Status read = target.begin_import(); !read.ok()) return with_rights(read);
  if (Status asked = inherit_position(); !asked.ok()) return with_rights(asked);
  const ImportPosition position = stored().value_or(ImportPosition());
  if (!options.replicas && position.replicas && is_of_source(position)) {
    options.replicas = position.replicas;
    std::erase(*options.replicas, options.source);  // a failover has promoted it
  }
  if (!source_state.ok() || !is_source_fenced().value_or(false)) return {};
  if (is_of_source(position) &&
      find_fence(position.fences, options.source, source_state->run_id) != nullptr) {
    return {};
  }
  note("load",
       "warning: the source refuses writes, because an earlier cut-over has blocked them; if no "
       "other cluster has its data now, run CONFIG SET min-replicas-to-write 0 on it and its "
       "replicas");
  return {};
}

Status Migration::take_over() {
  Status taken = stored() ? target.take_over() : Status();
  return taken.ok() ? inherit_position() : taken;
}

Status Migration::inherit_position() {
  inherited_position_ = target.position();
  if (inherited_position_.empty() || was_in_import_mode_) return {};
  RespValue reply;
  const std::string absent = target.key() + " is no such key";  // with the same hash tag
  const std::array<std::string_view, 2> write = {"DEL", absent};
  Status asked = target.run(kImportPositions, write, reply);
  was_in_import_mode_ = asked.ok() && reply.kind == RespValue::Kind::kError;
  return asked;
}

std::optional<ImportPosition> Migration::stored() const {
  std::optional<ImportPosition> position = ImportPosition::decode(target.position());
  if (!position || position->state == MigrationState::kDone) return position;
  if (position->source != options.source && !position->tables.empty()) {
    position->former_masters[position->source] = position->run_id;
  }
  if (!was_in_import_mode_ && target.position() == inherited_position_) {
    // The source's password would go to these addresses.
    std::erase_if(position->fences,
                  [&](const Fence& one) { return one.address != options.source; });
    if (position->replicas) position->replicas->clear();
    position->seen_replicas.clear();
    position->former_masters.clear();
  }
  return position;
}

Status Migration::forget(const std::vector<LoadTarget::TableCommand>& commands) {
  target.start_over();
  // Unlike the deletion, this fails if another process has taken over.
  const Status ended = target.transact(commands, "aborted");
  return ended.ok() ? target.end() : ended;
}

bool Migration::is_of_source(const ImportPosition& position) const {
  if (position.source == options.source) return true;
  if (!source_state.ok()) return false;
  // A master knows only its last two replication ids, and an incomplete copy has none.
  if (position.seen_replicas.contains(options.source) && source_state->was_replica) return true;
  if (std::ranges::count(source_state->replicas, position.source) > 0) return true;
  for (const Fence& one : position.fences) {
    if (!one.run_id.empty() && one.run_id == source_state->run_id) return true;
  }
  return !position.id.empty() && source_state->has_history(position.id);
}

Status Migration::check_source(const ImportPosition& position) const {
  if (position.tables.empty() || is_of_source(position)) return {};
  const std::string other = printable(position.source);
  return Status::invalid("the cluster is importing from " + other +
                         "; end that migration first: run --cut-over or --abort with redis://" +
                         other);
}

Status Migration::check_not_replaced(const ImportPosition& position) {
  ImportPosition known = position;
  // The migration may have moved on from this server to the one that has replaced it.
  if (known.seen_replicas.contains(options.source)) known.seen_replicas.insert(position.source);
  return successors.check(source_state, known);
}

const std::string& Migration::new_master() const {
  return source.master().empty() ? successors.found() : source.master();
}

Status Migration::check_slots() const {
  const Status same = source_state->check_slots(members.slots());
  if (same.ok()) return {};
  if (source_state->cluster.empty()) {
    return Status::invalid(same.message() +
                           "; migrate before the first split, or load the source's RDB file");
  }
  std::string masters;
  for (const ClusterNode& node : source_state->cluster) {
    if (node.slots.empty()) continue;
    masters += (masters.empty() ? "" : ", ") +
               printable(node.is_asked ? options.source : node.address) + " has " +
               list_slot_ranges(node.slots);
  }
  return Status::invalid(
      same.message() + ". Of the masters, " + masters +
      ". Each needs one range, no resharding in progress, and the address of a shard with exactly "
      "that range: see ram shard status, and ram shard split --at. Or load their RDB files");
}

std::optional<bool> Migration::is_source_fenced() {
  const Result<WriteSettings> settings = source.settings();
  if (!settings.ok() || !source.state().ok()) return std::nullopt;
  return settings->is_fence();
}

Status Migration::with_rights(const Status& why) {
  if (reason_of(why) != Reason::kNoPermission) return why;
  return reworded(
      why,
      why.message() +
          "; the loader's user in ram needs ~* +@read +@write +@transaction +select +ram.import "
          "+ram.members +ram.status +ram.tables +cluster|nodes +ram.shard|crossslot");
}

std::string Migration::flush_advice(const ImportPosition& position) {
  std::string list;
  for (const std::string& table : position.tables) list += (list.empty() ? "" : ", ") + table;
  return (position.tables.size() == 1 ? "run FLUSHDB in ram's table "
                                      : "run FLUSHDB in ram's tables ") +
         printable(list);
}

void Migration::report_losses() const {
  const LoadTarget::Counts losses = target.all_losses();
  uint64_t total = 0;
  for (const auto& [what, count] : losses) total += count;
  if (total == 0) return;
  note("load", std::to_string(total) + (target.not_taken().empty() ? " key" : " item") +
                   (total == 1 ? " was" : "s were") + " not loaded: " + list_counts(losses));
}

}  // namespace ram::cli
