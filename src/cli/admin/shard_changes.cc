// `ram shard init`, `split` and `repair`. They keep no state: each attempt starts from the leader's
// report, so they can be killed and repeated.

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "base/function_ref.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/admin/shard_commands.h"
#include "cli/common/output.h"
#include "node/shards/repair_plan.h"
#include "options/units.h"

namespace ram::cli {
namespace {

constexpr std::chrono::seconds kShardNoteInterval{3};

// Repeats `attempt` with the report of the typed node's leader. It returns the text to print,
// kInvalid to give up, or what it waits for.
int drive_shard(const std::string& verb, const ShardClient& client,
                std::chrono::nanoseconds timeout,
                FunctionRef<Result<std::string>(const ShardReport&)> attempt) {
  const Result<ShardReport> first = client.ask_node(client.typed());
  if (!first.ok() && first.status().code() != Code::kJoining) {
    return fail(kFailed, verb, first.status().message());
  }
  ShardRow shard;  // its other members answer if the typed node dies
  if (first.ok() && first->cluster) shard = {.members = first->own.members};
  shard.members.push_back({.client = client.typed()});
  const auto began = std::chrono::steady_clock::now();
  auto noted_at = began;
  std::string noted;
  while (true) {
    const Result<ShardReport> report = client.ask_leader(shard);
    if (report.ok()) shard = report->own;
    const Result<std::string> done = report.ok() ? attempt(*report) : report.status();
    if (done.ok()) return finish(verb, *done);
    const std::string why = printable(done.status().message());
    if (done.status().code() == Code::kInvalid) return fail(kFailed, verb, why);
    const auto now = std::chrono::steady_clock::now();
    if (now - began >= timeout) {
      return fail(kFailed, verb, "timed out after " + typed_duration(timeout) + ": " + why);
    }
    if (why != noted && now - noted_at >= kShardNoteInterval) {
      note(verb, "waiting: " + why);
      noted = why;
      noted_at = now;
    }
    std::this_thread::sleep_for(kShardPollInterval);  // tidy: sleep: polls a server
  }
}

std::string shard_slots_line(const ShardSelf& self) {
  return "shard " + self.name + " serves slots " + slot_range_text(self.range) + "\n";
}

// Never OK, because only the next report shows the effect.
Status request_of_leader(const ShardClient& client, const ShardReport& report,
                         ShardRequest request) {
  request.cluster = report.cluster;
  request.change.expected = report.table.self_revision;
  const Status sent = client.send(report.own, request);
  return sent.ok() ? Status::unavailable("the request is under way") : sent;
}

Status check_has_slots(const ShardReport& report) {
  if (!report.table.self) {
    return Status::invalid(
        "this cluster has no slots; run ram shard init if it is new, or ram shard repair if it is "
        "a shard that has lost its data");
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
                                  const std::string& name, uint16_t at, size_t nodes) {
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
  Status sent = request_of_leader(
      client, parent,
      {.kind = ShardRequest::Kind::kSplit, .name = name, .first = first, .nodes = nodes});
  if (sent.code() == Code::kInvalid) return sent;
  std::string why = sent.message();
  if (!parent.why_cancelled.empty())
    why += "; the last split was cancelled: " + parent.why_cancelled;
  if (std::cmp_less(std::ranges::count(parent.copies, name, &ShardCopy::shard), nodes)) {
    why += "; start nodes with --shard " + name + " and a --split-from that leads to shard " +
           self.name + ", or ask them why they do not join (ram status)";
  }
  return Status::unavailable(why);
}

Result<std::string> attempt_init(const ShardClient& client, const ShardReport& report,
                                 const ShardArguments& arguments) {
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
        attempt_split(client, report, names[i], first_of(i), arguments.nodes);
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

Result<std::string> repair_outcome(const ShardSelf& self) {
  if (self.state == ShardState::kServing) return shard_slots_line(self);
  return "shard " + self.name + " is not in doubt, but a split is open; see ram shard status\n";
}

Result<std::string> attempt_repair(const ShardClient& client, const ShardReport& report,
                                   const ShardArguments& arguments) {
  using Step = node::RepairStep::Kind;
  if (report.own.name.empty()) return Status::invalid("this cluster is not sharded");
  node::RepairInput input{report, arguments.without, arguments.accept_loss};
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  input.time = static_cast<WallMs>(now / std::chrono::milliseconds(1));
  for (const std::string& address : arguments.also) {
    if (!report.in_doubt) break;
    Result<ShardReport> other = client.ask_leader({.members = {{.client = address}}});
    if (!other.ok()) return Status::invalid("--also: " + other.status().message());
    input.answers.push_back(std::move(*other));
  }
  std::string failures;
  while (true) {
    const Result<node::RepairStep> step = node::plan_repair(input);
    if (!step.ok()) {
      const bool is_silence = step.status().code() == Code::kUnavailable;
      return Status::invalid(step.status().message() + (is_silence ? failures : ""));
    }
    switch (step->kind) {
      case Step::kDone:
        return repair_outcome(*report.table.self);
      case Step::kListen:
        return Status::unavailable("the leader listens for other shards");
      case Step::kSend:
        return request_of_leader(client, report, step->request);
      case Step::kFence:
        if (Status sent = client.send(step->shard, step->request); !sent.ok()) return sent;
        input.fenced.push_back(step->request.cluster);
        break;
      case Step::kAsk:
        input.asked.push_back(step->shard);
        Result<ShardReport> other = client.ask_leader(step->shard);
        if (other.ok()) {
          input.answers.push_back(std::move(*other));
        } else if (step->shard.name != report.own.name &&
                   failures.find(other.status().message()) == std::string::npos) {
          failures += " (" + step->shard.name + ": " + other.status().message() + ")";
        }
    }
  }
}

}  // namespace

int run_shard_init(const ShardClient& client, const ShardArguments& arguments) {
  bool has_looked = false;
  return drive_shard("shard init", client, arguments.timeout, [&](const ShardReport& report) {
    if (!std::exchange(has_looked, true)) warn_of_embedded_members(report.own);
    return attempt_init(client, report, arguments);
  });
}

int run_shard_split(const ShardClient& client, const ShardArguments& arguments) {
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
    Result<std::string> line = attempt_split(client, report, name, arguments.at, arguments.nodes);
    if (!line.ok()) return line;
    return shard_slots_line(self) + *line;
  };
  return drive_shard("shard split", client, arguments.timeout, attempt);
}

int run_shard_repair(const ShardClient& client, const ShardArguments& arguments) {
  return drive_shard("shard repair", client, arguments.timeout, [&](const ShardReport& report) {
    return attempt_repair(client, report, arguments);
  });
}

}  // namespace ram::cli
