#include "resp/session/server_state.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>

#include "access/users.h"
#include "api/server_port.h"
#include "base/check.h"
#include "resp/exec/script_runner.h"
#include "resp/registry/access_request.h"
#include "resp/registry/bootstrap.h"
#include "resp/session/redirect.h"
#include "resp/stats/process_memory.h"
#include "tls/live_context.h"
#include "value/tables/import_mode.h"

namespace ram::resp {
namespace {

// Clients that come and go keep a node near its limit, but not always at it.
constexpr Duration kClientRefusalLasts = std::chrono::minutes(1);

std::string_view bootstrap_waits_for(const Node& node, bool has_dump, bool has_disk) {
  const Moment now = node.moment();
  const std::optional<Found> state = now.get(kBootstrapTable, kBootstrapKey);
  if (has_dump || !state) return kBootstrappingFromDump;
  if (asks_for_dumps(state->value)) return kDumpIsMissing;
  if (!has_disk) return kBootstrappingFromDump;
  return "the dump that the cluster is being bootstrapped from; if its load was interrupted, "
         "restart the nodes with --bootstrap-from";
}

void add_shard_reason(const ShardView& shard, NodeStatus& status) {
  const Status why = shard.why_unserved();
  if (why.ok()) return;
  if (!shard.table().self) {
    add_health_reason(status, HealthCode::kShardNew,
                      "this shard has no slots yet, and serves no keys",
                      "run `ram shard init` if it is new; if it has lost its data, run "
                      "`ram shard restore`, or `ram shard repair --accept-loss`");
  } else if (shard.is_in_doubt()) {
    add_health_reason(status, HealthCode::kShardUnserved,
                      "this shard is in doubt, and serves no keys", "run `ram shard repair`");
  } else {
    add_health_reason(status, HealthCode::kShardCopy, why.message(),
                      shard.is_copy()
                          ? "to copy another shard instead, run `ram leave`, and restart this node"
                          : "if this lasts, run `ram shard status`");
  }
}

// The node may follow the same file, and have noted it already.
void add_reload_failure(NodeStatus& status, const std::string& why) {
  if (why.empty() || std::ranges::count(status.reasons, why, &HealthReason::summary) > 0) return;
  add_health_reason(status, HealthCode::kReloadFailed, why, tls::kReloadAdvice);
}

void add_file_reasons(const FrontOptions& options, WallMs now, NodeStatus& status) {
  if (const std::string& trouble = options.certificate_trouble; !trouble.empty()) {
    const bool has_expired = options.certificate_until_ms <= static_cast<uint64_t>(now);
    const size_t advice = trouble.rfind("; ");
    add_health_reason(
        status, has_expired ? HealthCode::kCertificateExpired : HealthCode::kCertificateExpiring,
        "the certificate of " + status.name + " " + trouble.substr(0, advice),
        trouble.substr(advice + 2));
  }
  add_reload_failure(status, options.tls_reload_failure);
  if (options.password_reload_failure) {
    add_reload_failure(status, options.password_reload_failure());
  }
}

}  // namespace

ServerState::ServerState(Node& node, const Clock& clock, Log& log, FrontOptions options)
    : node_(node),
      clock_(clock),
      log_(log),
      users_(options.users != nullptr ? options.users
                                      : std::make_shared<access::Users>(node, catalogue())),
      bootstraps_from_dump_(options.bootstraps_from_dump),
      resident_at_start_(resident_bytes()),
      memory_(std::make_shared<MemoryFigures>(options.memory_bytes_max)),
      redirect_(std::make_shared<Redirect>()),
      acl_log_(log),
      refused_write_log_(log),
      import_log_(log),
      master_names_(options.master_name),
      next_client_id_(options.first_client_id),
      options_(std::make_shared<const FrontOptions>(std::move(options))),
      scripts_(std::make_unique<ScriptRunner>(node, clock, log)) {}

ServerState::~ServerState() {
  RAM_CHECK(front_count() == 0);
}

// ---- configuration ----

std::shared_ptr<const FrontOptions> ServerState::options() const {
  const std::lock_guard lock(mutex_);
  return options_;
}

void ServerState::publish_options(FunctionRef<void(FrontOptions&)> change) {
  const std::lock_guard lock(mutex_);
  auto next = std::make_shared<FrontOptions>(*options_);
  change(*next);
  options_ = std::move(next);
}

std::vector<std::pair<std::string, std::string>> ServerState::program_options() const {
  const std::lock_guard lock(mutex_);
  if (options_->program == nullptr) return {};
  return options_->program->all(node_);
}

// ---- fronts and clients ----

void ServerState::add_client(uint64_t id, FrontInbox& front) {
  const std::lock_guard lock(mutex_);
  clients_.emplace(id, &front);
}

void ServerState::remove_client(uint64_t id) {
  const std::lock_guard lock(mutex_);
  clients_.erase(id);
}

bool ServerState::has_client(uint64_t id) const {
  const std::lock_guard lock(mutex_);
  return clients_.contains(id);
}

size_t ServerState::client_count() const {
  const std::lock_guard lock(mutex_);
  return clients_.size();
}

void ServerState::on_client_refused(size_t clients_max) {
  const std::lock_guard lock(mutex_);
  refusal_noted_until_ = clock_.now() + kClientRefusalLasts;
  refused_at_limit_ = clients_max;
}

void ServerState::add_client_reason(size_t clients_max, NodeStatus& status) const {
  const std::lock_guard lock(mutex_);
  const bool has_refused = clients_max <= refused_at_limit_ && clock_.now() < refusal_noted_until_;
  if (!has_refused && clients_.size() < clients_max) return;
  add_health_reason(status, HealthCode::kClientsRefused,
                    "this node has reached its limit of " + std::to_string(clients_max) +
                        " clients within the last minute",
                    "from its own machine, close some with `CLIENT KILL`, or raise the limit with "
                    "`CONFIG SET maxclients`");
}

void ServerState::with_inbox_of(uint64_t id, FunctionRef<void(FrontInbox&)> post) {
  const std::lock_guard lock(mutex_);
  if (const auto found = clients_.find(id); found != clients_.end()) post(*found->second);
}

// ---- the node ----

bool ServerState::look_up_serves() const {
  const Moment now = node_.moment();
  if (now.get(kBootstrapTable, kBootstrapKey)) return false;
  if (now.revision() == new_at_.load(std::memory_order_relaxed)) return !bootstraps_from_dump_;
  if (is_new_cluster(now)) {
    new_at_.store(now.revision(), std::memory_order_relaxed);
    return !bootstraps_from_dump_;
  }
  is_bootstrapped_ = true;
  return true;
}

NodeStatus ServerState::as_served(NodeStatus status) const {
  if (status.health != Health::kDown) add_shard_reason(shard_view(), status);
  const std::shared_ptr<const FrontOptions> current = options();
  add_file_reasons(*current, clock_.wall(), status);
  add_client_reason(current->clients_max, status);
  if (known_table_size(node_.moment(), value::kImportsTable).value_or(0) > 0) {
    const ImportStatus import_state = ImportStatus::of(node_);
    const bool has_migration = !import_state.migration.empty() && import_state.migration != "done";
    add_health_reason(status, HealthCode::kImportMode,
                      "tables in import mode refuse writes, and eviction is off",
                      has_migration ? "end the migration with `ram load --cut-over` or `--abort`"
                                    : "no migration needs this, so run `RAM.IMPORT END`");
  }
  import_log_.add_health_reasons(status);
  if (const std::shared_ptr<ProgramOptions>& program = current->program) {
    const std::string ignored = program->ignored();
    if (!ignored.empty()) add_health_reason(status, HealthCode::kOptionsIgnored, ignored, "");
  }
  // A node that is down for another reason keeps that reason. The state alone does not tell: a node
  // is not down during an election or a leadership transfer, although its state is not kOk.
  const bool is_down_already = status.state != NodeState::kOk && status.health == Health::kDown;
  if (is_down_already || serves()) return status;
  if (status.state != NodeState::kLeaving) {
    status.state = NodeState::kJoining;
    status.role = NodeRole::kJoining;
  }
  status.waiting_for =
      bootstrap_waits_for(node_, bootstraps_from_dump_, status.disk.state != DiskState::kOff);
  add_health_reason(status, HealthCode::kJoining, "this node is joining",
                    "waiting: " + status.waiting_for);
  return status;
}

ServerState::DumpPermit ServerState::permit_dump(uint64_t client) {
  const std::lock_guard lock(mutex_);
  if (const DumpPermit held = dump_.lock()) return *held == client ? held : nullptr;
  DumpPermit permit = std::make_shared<const uint64_t>(client);
  dump_ = permit;
  return permit;
}

void ServerState::sweep(Instant now) {
  const std::shared_ptr<const FrontOptions> current = options();
  if (current->on_sweep) current->on_sweep(totals_.commands_per_second.get(), client_count());
  acl_log_.sweep(now);
  memory_->refresh(node_);
  import_log_.update(node_, now);
}

}  // namespace ram::resp
