#include "cli/admin/shard_repair.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "cli/admin/shard_commands.h"
#include "cli/admin/shard_definitions.h"
#include "cli/common/output.h"
#include "cli/common/wall_clock.h"
#include "cli/load/load_positions.h"
#include "cli/load/load_target.h"

namespace ram::cli {
namespace {

// Sets the target of `copy` to the definitions on which all surviving shards agree. So a user whose
// revocation reached only some of them does not come back.
Status want_common_definitions(const ShardClient& client, const node::RepairInput& input,
                               ShardMap sources, DefinitionsCopy& copy, ShardNotes& notes) {
  // A waiting child has the definitions of the time of its fork, so it is the last choice.
  const auto is_waiting = [&input](const ShardRow& row) {
    const auto report = std::ranges::find(input.answers, row.cluster, &ShardReport::cluster);
    return report->table.self && report->table.self->state == ShardState::kWaiting;
  };
  const bool has_started = !std::ranges::all_of(sources, is_waiting);
  if (has_started) std::erase_if(sources, is_waiting);
  if (!has_started) notes.add("no shard can list its functions; load them again");
  std::vector<Definitions> all;
  for (const ShardRow& source : sources) {
    const Result<ShardDefinitions> read = read_definitions(client, source, has_started);
    if (!read.ok()) return read.status();
    all.push_back(read->stored());
  }
  std::set<DefinitionName> differing;
  copy.wanted = common_definitions(all, differing);
  for (const DefinitionName& user : {default_user(), own_user(client)}) {
    if (!differing.contains(user)) continue;
    return Status::invalid("the other shards differ in " + user.text() +
                           "; make them equal with ram shard sync, although this shard cannot "
                           "confirm that, and run this command again");
  }
  for (const DefinitionName& name : differing) {
    notes.add(name.text() + " differs among the other shards, so shard " + copy.shard.name +
              " does not get it; see ram shard status, and ram shard sync");
  }
  return {};
}

Status define_lost_shard(const ShardClient& client, const node::RepairInput& input,
                         const ShardMap& sources, const Definitions& dumped, ShardNotes& notes) {
  Result<ShardDefinitions> current = read_definitions(client, input.own.own);
  if (!current.ok()) return current.status();
  DefinitionsCopy copy{
      .shard = input.own.own, .current = std::move(*current), .wanted = dumped, .is_lost = true};
  Status status;
  if (!sources.empty()) status = want_common_definitions(client, input, sources, copy, notes);
  if (status.ok()) status = copy.check_not_locked_out(client);
  std::vector<std::string> done;
  return status.ok() ? copy.apply(client, done) : status;
}

// Notes the answer of `row`, or why there is none, in `input`. Returns that reason.
Status ask_for_repair(const ShardClient& client, const ShardRow& row, node::RepairInput& input) {
  input.asked.push_back(row);
  Result<ShardReport> other = client.ask_leader(row);
  if (other.ok()) {
    input.answers.push_back(std::move(*other));
    return {};
  }
  const Reason reason = reason_of(other.status());
  const auto is_unasked = [](const ShardMember& member) { return member.client.empty(); };
  if (reason == Reason::kShardEmpty && std::ranges::none_of(row.members, is_unasked)) {
    input.empty.push_back(row);
    return {};
  }
  if (!is_worth_retry(reason, Task::kAskShard) && !is_plain_error(reason)) {
    input.refused.push_back(row);
  }
  return other.status();
}

// Tells the leader of `report` and the leader of each node in `also` about each other's shard.
Status introduce_shards(const ShardClient& client, const ShardReport& report,
                        const std::vector<std::string>& also) {
  const Result<std::vector<ShardReport>> others = ask_also(client, also);
  if (!others.ok()) return others.status();
  for (const ShardReport& other : *others) {
    const auto requests = node::plan_introduction(report, other);
    if (!requests.ok()) return requests.status();
    if (Status sent = client.send(report.own, requests->first); !sent.ok()) return sent;
    if (Status sent = client.send(other.own, requests->second); !sent.ok()) return sent;
  }
  return {};
}

// Names each --without that the last step of a repair in doubt does not need.
void note_needless_without(const node::RepairInput& input, ShardNotes& notes) {
  const std::optional<ShardSelf>& self = input.own.table.self;
  for (const std::string& name : input.without) {
    if (self && self->split && self->split->name == name) continue;  // it may have begun the doubt
    node::RepairInput other = input;
    std::erase(other.without, name);
    if (!node::plan_repair(other).ok()) continue;
    notes.add("--without " + name + " has changed nothing for shard " + input.own.own.name +
              ": it was not waiting for a shard of that name");
  }
}

// Deletes the stored restore positions. A restore cannot resume in a shard that serves, and each
// dump would warn of its position. Positions in other slots are deleted with the other foreign
// keys.
Status forget_restores(const ShardClient& client, const LoadShard& shard) {
  LoadTarget target([&] { return shard.connect(client); }, client.timeout(), [](const auto&) {});
  const std::array<std::string_view, 2> list = {"KEYS", "restore-*"};
  RespValue keys;
  Status done = target.run(kPositions, list, keys);
  for (const RespValue& key : keys.items) {
    if (!done.ok() || !shard.self.range.has_key(key.text)) continue;
    done = run_on_positions(client, shard, {"DEL", key.text}).status();
  }
  // A repair needs no right to keys.
  return is_access_error(reason_of(done)) ? Status() : done;
}

// Says which options have had no effect. `first` is the report with which the repair began.
void note_unused_options(const ShardArguments& arguments, const ShardReport& first,
                         const ShardReport& last, ShardNotes& notes) {
  const std::optional<ShardSelf>& self = first.table.self;
  for (const std::string& name : arguments.without) {
    if (name == last.own.name || find_shard(last.table.map, name) != nullptr) {
      notes.add("shard " + name +
                " keeps its slots, because it has started; if its data is lost, start its nodes, "
                "and run ram shard restore");
    } else if (!first.in_doubt && !(self && self->granted() && self->split->name == name)) {
      notes.add("--without " + name + " has changed nothing: no shard of that name has slots");
    }
  }
  if (arguments.accept_loss && !first.in_doubt) {
    notes.add("--accept-loss has changed nothing: shard " + last.own.name + " has its data");
  }
}

}  // namespace

Result<std::vector<ShardReport>> ask_also(const ShardClient& client,
                                          const std::vector<std::string>& addresses) {
  std::vector<ShardReport> reports;
  for (const std::string& address : addresses) {
    Result<ShardReport> other = client.ask_leader({.members = {{.client = address}}});
    if (!other.ok()) return Status::invalid("--also: " + other.status().message());
    reports.push_back(std::move(*other));
  }
  return reports;
}

Result<node::RepairStep> attempt_repair(const ShardClient& client, node::RepairInput input,
                                        const std::vector<std::string>& also, ShardNotes& notes,
                                        const Definitions& dumped) {
  using Step = node::RepairStep::Kind;
  input.time = static_cast<WallMs>(wall_ms());
  if (input.own.in_doubt) {
    Result<std::vector<ShardReport>> named = ask_also(client, also);
    if (!named.ok()) return named.status();
    input.answers = std::move(*named);
  }
  std::string failures;
  Status unasked;  // why this command cannot ask a shard, which may well run
  while (true) {
    Result<node::RepairStep> step = node::plan_repair(input);
    if (!step.ok()) {
      const Status& why = step.status();
      if (why.code() != Code::kUnavailable) return Status::invalid(why.message());
      if (reason_of(why) == Reason::kShardSilent && !unasked.ok()) return unasked;
      // A restore also waits for lost shards whose nodes are still starting.
      const bool waits = input.restore && reason_of(why) == Reason::kShardSilent;
      return Status(waits ? Code::kUnavailable : Code::kInvalid, why.message() + failures);
    }
    Status done;
    switch (step->kind) {
      case Step::kDone:
      case Step::kLoad:
        return step;
      case Step::kListen:
        return Status::unavailable("the leader listens for other shards");
      case Step::kSend:
        if (input.own.in_doubt) note_needless_without(input, notes);
        return request_of_leader(client, input.own, step->request);
      case Step::kFence:
        done = client.send(step->shard, step->request);
        input.fenced.push_back(step->request.cluster);
        break;
      case Step::kDefine:
        done = define_lost_shard(client, input, step->sources, dumped, notes);
        input.has_definitions = true;
        break;
      case Step::kAsk:
        if (const Status why = ask_for_repair(client, step->shard, input);
            !why.ok() && step->shard.name != input.own.own.name &&
            failures.find(why.message()) == std::string::npos) {
          failures += " (" + step->shard.name + ": " + why.message() + ")";
          if (why.code() == Code::kInvalid) unasked = about_shard(step->shard.name, why);
        }
    }
    if (!done.ok()) return done;
  }
}

int run_shard_repair(const ShardClient& client, const ShardArguments& arguments) {
  constexpr const char* kVerb = "shard repair";
  ShardNotes notes(kVerb);
  std::optional<ShardReport> first;
  bool was_in_doubt = false;
  const auto attempt = [&](const ShardReport& report) -> Result<std::string> {
    if (report.own.name.empty()) return Status::invalid("this cluster is not sharded");
    if (!first) first = report;
    was_in_doubt |= report.in_doubt;
    const Result<node::RepairStep> done = attempt_repair(
        client, {report, arguments.without, arguments.accept_loss}, arguments.also, notes);
    if (!done.ok()) return done.status();
    // In doubt, --also has served its purpose, and may name a shard that does not serve.
    const Status met = was_in_doubt ? Status() : introduce_shards(client, report, arguments.also);
    if (!met.ok()) return met;
    note_unused_options(arguments, *first, report, notes);
    const ShardSelf& self = *report.table.self;
    if (arguments.accept_loss && self.state == ShardState::kServing) {
      if (const Status why = forget_restores(client, {self, report.own}); !why.ok()) {
        notes.add("cannot delete the position of an unfinished restore, if there is one: " +
                  why.message() + "; if ram dump warns of an unfinished load, repeat this command");
      }
    }
    if (self.state == ShardState::kServing) return shard_slots_line(self);
    return "shard " + self.name + " is not in doubt, but a split is open; see ram shard status\n";
  };
  return drive_shard(kVerb, client, arguments.timeout, attempt);
}

}  // namespace ram::cli
