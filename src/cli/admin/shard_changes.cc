// `ram shard init` and `split`.

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/eviction_policy.h"
#include "base/limits.h"
#include "base/timeouts.h"
#include "cli/admin/shard_attempts.h"
#include "cli/admin/shard_commands.h"
#include "cli/common/output.h"
#include "cli/load/load_shards.h"
#include "options/units.h"

namespace ram::cli {
namespace {

// A copy that has just died is still listed as ready for a moment.
constexpr std::chrono::seconds kCopyPatience{3};
// DNS caches keep a missing or an old answer for the name of a copy that has just started.
constexpr std::chrono::seconds kCopyNamePatience{60};
constexpr std::chrono::seconds kCopyTimeout{5};

// Empty if the node does not say.
std::string setting_at(const ShardClient& client, const std::string& address,
                       std::string_view name) {
  Result<RespClient> node = client.connect(address);
  const Result<RespValue> reply = node.ok() ? node->call({"CONFIG", "GET", name}) : node.status();
  return reply.ok() ? reply->field(name).text : "";
}

// A split cannot be undone, so the addresses that clients will be sent to are tried before it.
class CopyCheck {
 public:
  CopyCheck(const std::string& verb, const ShardClient& client, std::vector<std::string> children)
      : client_(client), children_(std::move(children)), notes_(verb) {}

  Status check(const ShardReport& parent) {
    const auto of_parent = [&](std::string_view name) {
      return setting_at(client_.within(kCopyTimeout), leader_address(parent.own), name);
    };
    const std::string policy = of_parent(kEvictionPolicySetting);
    const Timeouts timeouts(parse_duration(of_parent("failover-after")).value_or(Duration()));
    const ShardClient client = client_.within(
        std::chrono::ceil<std::chrono::milliseconds>(timeouts.patience(kCopyTimeout)));
    for (const ShardCopy& copy : parent.copies) {
      if (!copy.waits_for.empty() || std::ranges::count(children_, copy.shard) == 0) continue;
      if (copy.client.empty()) {
        notes_.add(
            "warning: the client addresses of the copies cannot be tried before the split, "
            "because shard " +
            parent.own.name + " does not report them");
        continue;
      }
      if (const Status why = client.ask_node(copy.client).status(); !why.ok()) {
        const bool nothing_answers = reason_of(why) == Reason::kNone;
        return unreachable(copy, why,
                           timeouts.patience(nothing_answers ? kCopyNamePatience : kCopyPatience));
      }
      const std::string own = setting_at(client, copy.client, kEvictionPolicySetting);
      if (own.empty() || policy.empty() || own == policy) continue;
      std::string note = "warning: copy " + copy.name + " has the eviction policy " + own;
      note += ", but shard " + parent.own.name + " has " + policy;
      note += "; restart it with the same --when-full, or run ram shard sync " + parent.own.name;
      notes_.add(note + " " + client_.typed());
    }
    failing_since_.reset();
    return {};
  }

 private:
  Status unreachable(const ShardCopy& copy, const Status& why, Duration patience) {
    const auto now = std::chrono::steady_clock::now();
    if (!failing_since_ || failing_ != copy.name) {
      failing_since_ = now;
      patience_ = {};
    }
    failing_ = copy.name;
    // A name that did not resolve may next lead to an old address, which another pod has taken.
    patience_ = std::max(patience_, patience);
    const bool gives_up = why.code() == Code::kInvalid || now - *failing_since_ >= patience_;
    const bool is_silent = reason_of(why) == Reason::kNobodyListens;
    return {
        gives_up ? Code::kInvalid : Code::kUnavailable,
        "no slot has moved to shard " + copy.shard + ", because its copy " + copy.name +
            " cannot be reached at its --advertise-client address: " +
            (is_silent ? without_advice(why.message()) + "; correct that address" : why.message())};
  }

  const ShardClient client_;
  const std::vector<std::string> children_;
  ShardNotes notes_;
  std::string failing_;
  std::optional<std::chrono::steady_clock::time_point> failing_since_;
  Duration patience_{};
};

Status check_has_slots(const ShardReport& report) {
  if (!report.table.self) {
    return Status::invalid(
        "this cluster has no slots; run ram shard init if it is new, or ram shard restore or "
        "repair if "
        "it is a shard that has lost its data");
  }
  if (!report.in_doubt) return {};
  return Status::invalid("shard " + report.own.name + " is in doubt; run ram shard repair first");
}

// `at` is 0 for any slot.
Status check_split_point(const ShardReport& parent, const std::string& name, uint16_t at) {
  const ShardSelf& self = *parent.table.self;
  if (name == self.name) {
    return Status::invalid("this is a node of shard " + name + "; name the new shard instead");
  }
  if (const ShardRow* const child = find_shard(parent.table.map, name)) {
    if (child->first > self.range.first && (at == 0 || at == child->first)) return {};
    return Status::invalid("shard " + name + " exists already, and begins at slot " +
                           std::to_string(child->first) +
                           "; add a shard with ram shard split and a new name");
  }
  if (at == 0 || (at > self.range.first && at < self.range.end)) return {};
  return Status::invalid("shard " + self.name + " has slots " + slot_range_text(self.range) +
                         ", and cannot split at " + std::to_string(at) +
                         "; ram shard status shows all ranges");
}

// Returns the child's line, once both shards have deleted the other's keys.
Result<std::string> attempt_split(const ShardClient& client, const ShardReport& parent,
                                  const std::string& name, uint16_t at, size_t nodes,
                                  CopyCheck& copies) {
  const ShardSelf& self = *parent.table.self;
  if (const ShardRow* const row = find_shard(parent.table.map, name)) {
    Result<ShardReport> child = client.ask_leader(*row);
    if (!child.ok()) return about_shard(name, child.status());
    if (child->in_doubt) {
      return Status::invalid("shard " + name + " is in doubt; run ram shard repair " +
                             leader_address(child->own));
    }
    if (!self.unswept && !child->table.self->unswept) return shard_slots_line(*child->table.self);
    return Status::unavailable("shard " + name + " serves; each side deletes the other's keys");
  }
  if (self.split) {
    return Status::unavailable("shard " + self.split->name +
                               " has not started yet; see ram shard status");
  }
  const auto first = static_cast<uint16_t>(at != 0 ? at : self.range.first + self.range.size() / 2);
  size_t ready = 0;
  std::string missing;
  for (const ShardCopy& copy : parent.copies) {
    if (copy.shard != name) continue;
    if (copy.waits_for.empty()) ++ready;
    if (!copy.waits_for.empty()) missing += "; " + copy.name + " waits for " + copy.waits_for;
  }
  if (Status bad = ready >= nodes ? copies.check(parent) : Status(); !bad.ok()) return bad;
  // Until the copies are checked, the request cannot succeed. It only shows what else is wrong.
  Status sent = request_of_leader(client, parent,
                                  {.kind = ShardRequest::Kind::kSplit,
                                   .name = name,
                                   .first = first,
                                   .nodes = ready >= nodes ? nodes : kMembersMax});
  if (sent.code() == Code::kInvalid) return sent;
  std::string why = ready >= nodes ? sent.message()
                                   : std::to_string(ready) + " of " + std::to_string(nodes) +
                                         " copies for shard " + name + " are ready" + missing;
  if (!parent.why_cancelled.empty())
    why += "; the last split was cancelled: " + parent.why_cancelled;
  if (std::cmp_less(std::ranges::count(parent.copies, name, &ShardCopy::shard), nodes)) {
    why += "; start nodes with --shard " + name + " and a --split-from that leads to shard " +
           self.name +
           ", or ask them why they do not join (ram status). A copy of another shard stays one "
           "until you run ram leave on it, and restart it";
    if (nodes > 1) why += ". For a shard of fewer nodes, set --nodes";
  }
  return Status::unavailable(why);
}

Result<std::string> attempt_init(const ShardClient& client, const ShardReport& report,
                                 const ShardArguments& arguments, CopyCheck& copies) {
  const std::vector<std::string>& names = arguments.names;
  if (!report.own.name.empty() && report.own.name != names.front()) {
    return Status::invalid("this is a node of shard " + report.own.name +
                           ", but the first name is " + names.front());
  }
  if (!report.table.self) {
    if (report.own.members.size() + (names.size() - 1) * arguments.nodes > kMembersMax) {
      return Status::invalid("at most " + std::to_string(kMembersMax) +
                             " nodes can take part; add the other shards with ram shard split");
    }
    return request_of_leader(client, report,
                             {.kind = ShardRequest::Kind::kInit, .name = names.front()});
  }
  if (Status bad = check_has_slots(report); !bad.ok()) return bad;
  const auto first_of = [&names](size_t i) {
    return static_cast<uint16_t>(kSlotCount * i / names.size());
  };
  for (size_t i = 1; i < names.size(); ++i) {
    if (Status bad = check_split_point(report, names[i], first_of(i)); !bad.ok()) return bad;
  }
  std::string lines;
  for (size_t i = names.size() - 1; i > 0; --i) {
    Result<std::string> line =
        attempt_split(client, report, names[i], first_of(i), arguments.nodes, copies);
    if (!line.ok()) return line;
    lines.insert(0, *line);
  }
  return shard_slots_line(*report.table.self) + lines;
}

void warn_of_embedded_members(const ShardRow& cluster) {
  for (const auto& member : cluster.members) {
    if (!member.client.empty()) continue;
    note("shard init",
         "warning: the member at " + member.address +
             " has no client port, so it seems to be part of a program. A program cannot embed a "
             "node of a shard: stop it before a split, and let it use a Redis client");
  }
}

void advise_cluster_mode(const ShardClient& client, const std::string& shard) {
  Result<RespClient> node = client.connect(client.typed());
  const Result<bool> is_on = node.ok() ? is_in_cluster_mode(*node) : node.status();
  if (!is_on.ok() || *is_on) return;
  note("shard init", client.typed() +
                         " does not serve cluster clients yet; restart node by node with "
                         "--redis-cluster, move the clients to cluster mode, and then restart "
                         "with --shard " +
                         shard);
}

}  // namespace

int run_shard_init(const ShardClient& client, const ShardArguments& arguments) {
  bool has_looked = false;
  CopyCheck copies("shard init", client, arguments.names);
  const auto attempt = [&](const ShardReport& report) {
    if (!std::exchange(has_looked, true)) warn_of_embedded_members(report.own);
    return attempt_init(client, report, arguments, copies);
  };
  const int code = drive_shard("shard init", client, arguments.timeout, attempt);
  if (code == kDone) advise_cluster_mode(client, arguments.names.front());
  return code;
}

int run_shard_split(const ShardClient& client, const ShardArguments& arguments) {
  CopyCheck copies("shard split", client, arguments.names);
  const auto attempt = [&](const ShardReport& report) -> Result<std::string> {
    const std::string& name = arguments.names.front();
    if (Status bad = check_has_slots(report); !bad.ok()) return bad;
    const ShardSelf& self = *report.table.self;
    // The command is repeated at a node that was a copy the first time.
    if (self.name == name && self.range.first > 0 && self.state == ShardState::kServing &&
        (arguments.at == 0 || arguments.at == self.range.first)) {
      return shard_slots_line(self);
    }
    if (Status bad = check_split_point(report, name, arguments.at); !bad.ok()) return bad;
    Result<std::string> line =
        attempt_split(client, report, name, arguments.at, arguments.nodes, copies);
    if (!line.ok()) return line;
    return shard_slots_line(self) + *line;
  };
  return drive_shard("shard split", client, arguments.timeout, attempt);
}

}  // namespace ram::cli
