// `ram shard restore`: fills the shards that have lost their data from a dump, and repairs them.
// node/shards/restore_plan.h decides which.

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "access/password.h"
#include "base/text.h"
#include "cli/admin/shard_commands.h"
#include "cli/admin/shard_repair.h"
#include "cli/admin/table_sizes.h"
#include "cli/client/shard_walk.h"
#include "cli/common/output.h"
#include "cli/common/progress.h"
#include "cli/load/dumped_shards.h"
#include "cli/load/load_feed.h"
#include "cli/load/load_losses.h"
#include "cli/load/load_positions.h"
#include "cli/load/load_shards.h"
#include "cli/load/load_target.h"

namespace ram::cli {
namespace {

constexpr const char* kRestoreVerb = "shard restore";

uint64_t first_hex_word(const std::string& digits) {
  uint64_t word = 0;
  std::from_chars(digits.data(), digits.data() + std::min<size_t>(16, digits.size()), word, 16);
  return word;
}

struct RestoreFile {
  LoadSource source;
  Survey survey;
  DumpedShards shards;

  // The key in kPositions at which a shard stores how much of this file it has.
  std::string position() const { return "restore-" + survey.fingerprint; }
};

Result<RestoreFile> check_restore_file(const std::string& path) {
  Result<LoadSource> source = LoadSource::open(path);
  if (!source.ok()) return source.status();
  if (!source->can_be_read_twice()) {
    return Status::invalid("it must be read once for each shard; save it to a file");
  }
  DumpedShards shards;
  CommandPlace position;
  Result<Survey> found = survey(*source, [&](const SourceCommand& command) {
    (void)shards.step(position.step(command.words));
    return Status();
  });
  if (!found.ok()) return found.status();
  std::string fault = found->damage;
  if (fault.empty() && !found->whole) fault = "this is not a complete dump of ram";
  if (fault.empty()) return RestoreFile{std::move(*source), std::move(*found), std::move(shards)};
  return Status::invalid(fault +
                         ", so nothing was restored; use another dump, or run ram shard "
                         "repair --accept-loss and then ram load");
}

// The plan knows only that a shard has no leader. Its nodes may have said why.
Status with_replies_of_silent(const Status& why, const std::vector<FoundShard>& shards) {
  if (reason_of(why) != Reason::kShardSilent) return why;
  std::string text = why.message();
  for (const FoundShard& shard : shards) {
    if (shard.report.ok()) continue;
    text.append(" (").append(shard.name).append(": ");
    text.append(shard.report.status().message()).append(")");
  }
  return reworded(why, text);
}

class ShardRestore {
 public:
  ShardRestore(const ShardClient& client, const ShardArguments& arguments, const RestoreFile& file)
      : client_(client),
        arguments_(arguments),
        file_(file),
        restore_{.all_lost = arguments.all_lost,
                 .dumped = file.shards.rows(),
                 .file = first_hex_word(file.survey.fingerprint),
                 .random = first_hex_word(access::random_digits(16)) | 1U,
                 .floor = file.survey.revision_floor()} {}

  Result<std::string> attempt(const ShardReport& typed) {
    if (typed.own.name.empty()) return Status::invalid("this cluster is not sharded; use ram load");
    if (!typed.table.self && typed.listened < kShardListenTime) {
      return Status::unavailable("the leader listens for other shards");
    }
    Result<std::vector<ShardReport>> known = ask_also(client_, arguments_.also);
    if (!known.ok()) return known.status();
    known->insert(known->begin(), typed);
    const std::vector<FoundShard> shards = walk_shards(client_, *known);
    std::vector<ShardReport> leaders = {typed};
    for (const FoundShard& shard : shards) {
      if (shard.report.ok() && shard.name != typed.own.name) leaders.push_back(*shard.report);
      // The command would wait for ever at a shard that refuses it.
      if (shard.report.status().code() == Code::kInvalid) {
        return about_shard(shard.name, shard.report.status());
      }
    }
    std::vector<std::string> filled;
    for (const ShardReport& leader : leaders) {
      const Result<bool> has = leader.table.self ? Result<bool>(false) : has_other_keys(leader);
      if (!has.ok()) return about_shard(leader.own.name, has.status());
      if (*has) filled.push_back(leader.own.name);
      if (leader.table.self && writes_.contains(leader.own.name)) restored_.insert(leader.own.name);
    }
    const Result<std::optional<size_t>> next = node::next_to_restore(restore_, leaders, filled);
    if (!next.ok()) return with_replies_of_silent(next.status(), shards);
    if (*next) return fill(leaders[**next]);
    return finish_restore(shards);
  }

  const std::set<std::string>& restored() const { return restored_; }

 private:
  // The target's writes fail once the shard has `self`, so they cannot overwrite a client's write.
  LoadTarget target_of(const ShardRow& row) {
    const auto connect = [this, row]() -> Result<RespClient> {
      const Result<ShardReport> report = client_.ask_leader(row);
      if (!report.ok()) return report.status();
      Result<RespClient> node = client_.connect(leader_address(report->own));
      if (!node.ok()) return node;
      const Status refused = node->call({"RAM.SHARD", "RESTORE"}).status();
      if (refused.ok()) return node;
      const Status why = classify_shard_error(*node, refused);
      return report->table.self ? Status::unavailable(why.message()) : why;
    };
    return {connect, client_.timeout(), [this](const std::string& why) { notes_.add(why); }};
  }

  Result<bool> has_keys(const ShardRow& row) const {
    Result<RespClient> leader = client_.connect(leader_address(row));
    if (!leader.ok()) return leader.status();
    const Result<RespValue> info = leader->call({"INFO", "keyspace"});
    if (!info.ok()) return classify_shard_error(*leader, info.status());
    return TableSizes(info->text).keys() > 0;
  }

  // Whether it has keys that an earlier restore of this file has not written.
  Result<bool> has_other_keys(const ShardReport& lost) {
    if (Result<bool> has = has_keys(lost.own); !has.ok() || !*has) return has;
    if (arguments_.no_keys) return true;
    LoadTarget target = target_of(lost.own);
    if (const Result<uint64_t> from = target.begin_restore(file_.position(), kAllSlots);
        !from.ok()) {
      return from.status();
    }
    return target.position().empty();
  }

  // Runs the next steps for one shard. It never returns OK, because only the next report shows the
  // effect.
  Status fill(const ShardReport& lost) {
    const std::string& name = lost.own.name;
    node::RepairInput input{.own = lost, .without = arguments_.without, .restore = restore_};
    const Result<node::RepairStep> step = attempt_repair(client_, std::move(input), arguments_.also,
                                                         notes_, file_.shards.definitions_of(name));
    if (!step.ok()) return step.status();
    if (step->kind == node::RepairStep::Kind::kLoad) {
      if (Status raised = raise_revision(lost.own, step->request); !raised.ok()) {
        return about_shard(name, raised);
      }
      const Result<uint64_t> writes = arguments_.no_keys ? 0 : load_keys(lost.own, step->slots);
      if (!writes.ok()) return about_shard(name, writes.status());
      restore_.loaded_into = lost.cluster;
      restore_.loaded = step->slots;
      writes_[name] += *writes;
    }
    return Status::unavailable("shard " + name + " is being restored");
  }

  Status raise_revision(const ShardRow& row, const ShardRequest& request) const {
    Result<RespClient> leader = client_.connect(leader_address(row));
    if (!leader.ok()) return leader.status();
    const Result<RespValue> status = leader->call({"RAM.STATUS"});
    if (!status.ok()) return classify_shard_error(*leader, status.status());
    // An earlier run may have raised it further, and the request then has no effect.
    const bool is_above = static_cast<uint64_t>(status->field("revision").integer) >
                          request.change.revision_floor.value;
    return is_above ? Status() : client_.send(row, request);
  }

  // Returns the number of writes.
  Result<uint64_t> load_keys(const ShardRow& row, SlotRange slots) {
    if (!file_.shards.has_slots(slots)) {
      return Status::invalid("the dump lacks some of its slots, " + slot_range_text(slots) +
                             "; use a dump of all shards");
    }
    LoadTarget target = target_of(row);
    const Result<uint64_t> from = target.begin_restore(file_.position(), slots);
    if (!from.ok()) return from.status();
    if (*from > 1) notes_.add("resuming at command " + std::to_string(*from) + " in " + row.name);
    const Feed::Options fed{.survey = &file_.survey, .from = *from, .slots = slots};
    Feed feed(target, fed);
    const EvictionWatch evictions(target);
    Progress progress("ram shard restore");
    CommandPlace position;
    const Result<SourceInfo> read = file_.source.read([&](const SourceCommand& next) {
      const FileCommand command = position.step(next);
      if (progress.due()) {
        progress.show("shard " + row.name + ": " + std::to_string(position.number()) + " of " +
                      std::to_string(file_.survey.commands) + " commands");
      }
      return definition_in(command.words) ? Status() : feed.take(command, position.in_dump());
    });
    const Status done = read.ok() ? target.flush() : read.status();
    progress.clear();
    if (!done.ok()) return Status::invalid(done.message() + "; to resume, run this command again");
    KeyLosses& losses = losses_[row.name] = evictions.losses(file_.source, fed);
    losses.expired = feed.expired_keys();
    if (target.not_taken().empty()) return target.taken();
    return Status::invalid("not loaded: " + list_counts(target.not_taken()) +
                           "; to serve it without these, run ram shard repair --accept-loss " +
                           leader_address(row));
  }

  void advise_load_if_empty(const ShardRow& row) {
    if (arguments_.no_keys) return;
    if (const Result<bool> has = has_keys(row); !has.ok() || *has) return;
    notes_.add("shard " + row.name +
               " is empty, but was repaired earlier; to fill it, run ram load " + arguments_.file +
               " " + client_.typed() + " --shard " + row.name);
  }

  // Returns the lines to print.
  Result<std::string> finish_restore(const std::vector<FoundShard>& shards) {
    std::string lines;
    for (const FoundShard& shard : shards) {
      if (shard.served().range.empty()) continue;
      const ShardSelf& self = *shard.report->table.self;
      // The other shards delete the position with the keys that are not theirs.
      if (!arguments_.no_keys && self.epoch > 0 && self.range.has_key(file_.position())) {
        const LoadShard owner{self, shard.report->own};
        const Status deleted = run_on_positions(client_, owner, {"DEL", file_.position()}).status();
        if (!deleted.ok()) return deleted;
      }
      const auto writes = writes_.find(shard.name);
      if (writes == writes_.end() && self.epoch > 0) advise_load_if_empty(shard.report->own);
      lines +=
          "shard " + shard.name + " serves slots " + slot_range_text(self.range) +
          (writes == writes_.end() ? ", and was left alone\n"
                                   : ", and was restored with " + std::to_string(writes->second) +
                                         " writes" + losses_[shard.name].text() + "\n");
    }
    if (writes_.empty() && !arguments_.without.empty()) {
      notes_.add("--without has changed nothing: no shard had to be restored");
    }
    if (arguments_.all_lost && !writes_.empty()) {
      notes_.add(
          "users and passwords are now those of the dump; repeat any later change with "
          "ram shard each");
    }
    if (arguments_.all_lost && file_.shards.lacks_users()) {
      notes_.add(
          "the dump was written without some users, so 'default' may have all rights; "
          "create them again with ram shard each");
    }
    return lines;
  }

  const ShardClient& client_;
  const ShardArguments& arguments_;
  const RestoreFile& file_;
  node::Restore restore_;
  ShardNotes notes_{kRestoreVerb};
  std::map<std::string, uint64_t> writes_;  // by shard
  std::set<std::string> restored_;          // those of them that have their slots again
  std::map<std::string, KeyLosses> losses_;
};

}  // namespace

int run_shard_restore(const ShardClient& client, const ShardArguments& arguments) {
  const Result<RestoreFile> file = check_restore_file(arguments.file);
  if (const Status& why = file.status(); !why.ok()) {
    return fail(kRestoreVerb, reworded(why, arguments.file + ": " + why.message()));
  }
  ShardRestore restore(client, arguments, *file);
  const auto attempt = [&restore](const ShardReport& typed) -> Result<std::string> {
    Result<std::string> done = restore.attempt(typed);
    if (!is_access_error(reason_of(done.status()))) return done;
    return Status::invalid(done.status().message() + "; a restore needs all rights, and all keys");
  };
  const int code = drive_shard(kRestoreVerb, client, arguments.timeout, attempt);
  if (code != kDone && !restore.restored().empty()) {
    note(kRestoreVerb, "this run has restored these shards: " + comma_list(restore.restored()));
  }
  return code;
}

}  // namespace ram::cli
