#include "cli/load/load_file.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/password.h"
#include "base/ascii.h"
#include "cli/common/interrupt.h"
#include "cli/common/output.h"
#include "cli/load/dumped_shards.h"
#include "cli/load/load_acl_check.h"
#include "cli/load/load_feed.h"
#include "cli/load/load_losses.h"
#include "cli/load/load_outcome.h"
#include "cli/load/load_positions.h"
#include "cli/load/load_source.h"
#include "cli/load/load_survey.h"
#include "cli/load/load_transaction.h"
#include "cli/load/load_users.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

Status only_from_a_file(const std::string& why) {
  return Status::invalid(why + "; save it to a file, and load that");
}

// `ram dump > FILE` leaves an empty file if no node answers.
Status nothing_there() {
  return with_reason(Reason::kTruncated, Status::invalid("it contains no commands"));
}

// A shell does not report that the command before a pipe has failed.
Status with_pipe_advice(const LoadSource& source, const Status& why) {
  if (!source.is_pipe() || reason_of(why) != Reason::kTruncated) return why;
  return Status::invalid(
      why.message() +
      "; the command before the pipe has probably failed. Valkey aborts valkey-cli --rdb if a hash "
      "field has a TTL: in that case run SAVE, and load the server's RDB file");
}

// Fails if the file must not be loaded.
Status judge(const Survey& survey, const LoadFlags& flags) {
  if (survey.commands == 0 && !survey.source.is_cut) return nothing_there();
  if (resp::parse_u64(flags.from).value_or(0) > survey.commands) {
    return Status::invalid("--from: its last command is number " + std::to_string(survey.commands));
  }
  if (flags.partial) return {};
  if (!survey.damage.empty()) {
    return Status::invalid(survey.damage + ", so nothing was loaded; --partial loads it as it is");
  }
  if (survey.source.is_of_redis && survey.is_truncated()) {
    return Status::invalid(
        "this append-only file is truncated within its last command or transaction, so nothing "
        "was loaded; --partial loads what precedes that, as Redis does");
  }
  if (survey.time.empty() || survey.whole) return {};
  return Status::invalid("this dump is truncated after " + std::to_string(survey.commands) +
                         " commands, so nothing was loaded; --partial loads what there is");
}

// A pipe has no fingerprint, so its position is stored under a random name with this prefix.
constexpr std::string_view kStreamMark = "stream-";

// Begins the load in `target`, and sets `from` to its first command. `survey` may be null.
Status begin_pass(const LoadFlags& flags, const Survey* survey, LoadTarget& target, uint64_t& from,
                  std::string& stream, const std::string& shard) {
  const bool resumes = survey == nullptr && flags.from.starts_with(kStreamMark);
  std::string source = survey != nullptr ? survey->fingerprint : flags.from;
  if (survey == nullptr && !resumes) source = std::string(kStreamMark) + access::random_digits(16);
  if (survey == nullptr) stream = source;
  const auto no_position = [&flags] {
    return Status::invalid("--from: '" + flags.from + "' is not a position in this source");
  };
  if (!flags.from.empty() && !resumes && resp::parse_u64(flags.from).value_or(0) == 0) {
    return no_position();
  }
  Status begun = target.begin(source, resumes ? "" : flags.from, resumes ? "" : "1");
  if (!begun.ok()) return begun;
  from = resp::parse_u64(target.position()).value_or(0);
  if (from == 0) return no_position();
  if (from > 1 && flags.from.empty()) {
    note("load", "resuming at command " + std::to_string(from) +
                     (shard.empty() ? "" : " in shard " + shard) +
                     ", where an earlier load of this source stopped; --from 1 starts over");
  }
  return {};
}

// Empty if the source can be read only once.
Result<std::optional<Survey>> survey_source(const LoadFlags& flags, const LoadSource& source,
                                            Progress& progress) {
  if (!source.can_be_read_twice() || flags.from.starts_with(kStreamMark)) {
    return std::optional<Survey>();
  }
  AclCheck users;
  uint64_t commands = 0;
  Result<Survey> found = survey(source, [&](const SourceCommand& command) {
    if (Status valid = flags.users ? users.add(command) : Status(); !valid.ok()) return valid;
    ++commands;
    if (progress.due()) progress.show("checking: " + std::to_string(commands) + " commands");
    return asked_to_stop();
  });
  if (!found.ok()) return found.status();
  if (Status good = judge(*found, flags); !good.ok()) return good;
  return std::optional(std::move(*found));
}

// Counts what a truncated source lacks at its end.
LoadTarget::Counts cut_off(const SourceInfo& source, const CommandPlace& position) {
  LoadTarget::Counts cut;
  if (source.is_cut) ++cut["truncated command at the end"];
  if (position.in_transaction()) ++cut["truncated transaction at the end"];
  return cut;
}

// Fails if the dump that was loaded is damaged or incomplete.
Status check_end(const CommandPlace& position, const DumpCheck& dump) {
  if (const Status intact = dump.end(); !intact.ok()) {
    return Status::invalid(intact.message() + "; it was loaded as it is");
  }
  if (!position.in_dump()) return {};
  return Status::invalid("this dump is incomplete: it is truncated after " +
                         std::to_string(position.number()) +
                         " commands; those were loaded, and an unknown number is missing");
}

// Fails if a table has fewer keys than the dump has for it without a TTL. That can happen after a
// resume, because the stored position survives a FLUSHDB.
Status check_kept(const DumpCheck& dump, LoadTarget& target) {
  if (!dump.is_whole() || !target.not_taken().empty()) return {};
  Result<LoadTarget::Counts> sizes = target.table_sizes();
  if (!sizes.ok()) return {};  // a loader need not have the right to ask
  uint64_t missing = 0;
  for (const auto& [table, keys] : dump.lasting_keys()) {
    missing += keys - std::min(keys, (*sizes)[table]);
  }
  if (missing == 0) return {};
  return Status::invalid("the cluster lacks at least " + std::to_string(missing) +
                         " of its keys, which were deleted since the load first began; to restore "
                         "them, load it again without --from");
}

// One pass over a file, into a cluster or into one shard.
struct FilePass {
  FilePass(const LoadFlags& flags, LoadTarget::Connect connect, LoadTarget::Tell tell)
      : target(std::move(connect), kLoadConnectTimeout, std::move(tell)),
        last_users(flags.credentials.user) {}

  Status named(const Status& why) const { return shard.empty() ? why : about_shard(shard, why); }
  // What this pass runs for a command of a dump; empty for nothing.
  resp::Words own_command(resp::Words words) {
    words = dumped.step(words, shard);
    if (!keeps_definitions || !definition_in(words)) return words;
    has_skipped_definitions = true;
    return {};
  }

  LoadTarget target;
  std::string shard;  // empty: the cluster is not sharded
  SlotRange slots = kAllSlots;
  bool keeps_definitions = false;  // the dump's may be older than those of its repair

  // What send_file() leaves for finish_file().
  LastUsers last_users;
  uint64_t from = 0;
  std::string stream;
  CommandPlace position;
  DumpCheck dump;
  DumpedShards dumped;
  SourceInfo read;
  KeyLosses losses;
  uint64_t skipped_users = 0;
  bool has_skipped_definitions = false;
};

int refuse_file(const LoadFlags& flags, Progress& progress, const Status& why) {
  progress.clear();
  if (interrupt_signal() != 0) exit_by_interrupt();
  return fail("load", Status(why.code(), flags.source + ": " + why.message()));
}

// `known` is null if there was no survey.
int send_file(const LoadFlags& flags, const LoadSource& source, const Survey* known, FilePass& pass,
              Progress& progress) {
  const auto refuse = [&](const Status& why) { return refuse_file(flags, progress, why); };
  LoadTarget& target = pass.target;
  progress.clear();
  if (Status begun = begin_pass(flags, known, target, pass.from, pass.stream, pass.shard);
      !begun.ok()) {
    return fail("load", pass.named(begun));
  }
  const uint64_t from = pass.from;
  const Feed::Options fed{.survey = known,
                          .first = resp::parse_u64(flags.from).value_or(1),
                          .from = from,
                          .takes_users = flags.users,
                          .last_users = &pass.last_users,
                          .slots = pass.slots};
  Feed feed(target, fed);
  const EvictionWatch evictions(target);
  const auto stop = [&](const Status& why) {
    progress.clear();
    if (feed.postpones_deadlines())
      note("load", "its keys do not expire until the load is finished");
    return report_stop(flags, target, pass.named(why), pass.stream);
  };
  // Why the input was not read to its end, if it is not damaged.
  enum class Halt : uint8_t { kNone, kTarget, kBadDump, kNeedsFile };
  Halt halt = Halt::kNone;
  const auto halted = [&halt](Halt by, Status why) {
    if (!why.ok()) halt = by;
    return why;
  };
  CommandPlace& position = pass.position;
  pass.dump.count_only(pass.slots);
  StreamedTransaction held;
  const auto take = [&](FileCommand command) {
    if (position.in_dump()) command.words = pass.own_command(command.words);
    return command.words.empty() ? Status() : feed.take(command, position.in_dump());
  };
  const Result<SourceInfo> read = source.read([&](const SourceCommand& next) {
    if (Status stops = asked_to_stop(); !stops.ok()) return halted(Halt::kTarget, stops);
    const FileCommand command = position.step(next);
    if (Status bad = pass.dump.step(position, next.words, command.words); !bad.ok()) {
      return halted(Halt::kBadDump, bad);
    }
    if (position.in_dump() && is_doubtful_nopass(next.words)) pass.last_users.doubt_nopass();
    if (progress.due()) {
      progress.show(std::to_string(position.number()) +
                    (known != nullptr ? " of " + std::to_string(known->commands) : "") +
                    " commands");
    }
    if (known != nullptr) {
      return known->counts(position) ? halted(Halt::kTarget, take(command)) : Status();
    }
    if (position.number() >= from && changes_whole_tables(command.words)) {
      return halted(Halt::kNeedsFile,
                    only_from_a_file("it has a " + to_upper(command.words[0]) +
                                     ", which would also affect the cluster's own keys"));
    }
    if (!position.in_transaction()) {
      const Status taken = held.end(command.words, take);
      return halted(Halt::kTarget, taken.ok() ? take(command) : taken);
    }
    if (held.hold(command)) return Status();
    return halted(Halt::kNeedsFile,
                  only_from_a_file("it has a transaction that is too large to buffer"));
  });
  if (halt == Halt::kTarget) return stop(read.status());
  if (halt == Halt::kNeedsFile && target.taken() == 0 && from == 1) return refuse(read.status());
  // Also if the input cannot be loaded to its end: keys that are in the cluster must still expire.
  if (Status applied = feed.apply_deadlines([] { return asked_to_stop(); }); !applied.ok()) {
    return stop(applied);
  }
  if (halt == Halt::kNeedsFile) {
    return refuse(Status::invalid(read.status().message() +
                                  "; first remove the keys that this load has written so far"));
  }
  if (halt == Halt::kBadDump && from == 1) (void)target.end();  // there is nothing to resume
  if (!read.ok()) return refuse(read.status());
  if (Status done = target.flush(); !done.ok()) return stop(done);
  pass.read = *read;
  pass.losses = evictions.losses(source, fed);
  pass.losses.expired = feed.expired_keys();
  pass.skipped_users = feed.skipped_users();
  return kDone;
}

int finish_file(const LoadFlags& flags, const LoadSource& source, FilePass& pass,
                Progress& progress) {
  LoadTarget& target = pass.target;
  const CommandPlace& position = pass.position;
  progress.clear();
  if (Status done = target.end(); !done.ok())
    return report_stop(flags, target, pass.named(done), pass.stream);
  if (!pass.read.is_cut && position.number() == 0) {
    return refuse_file(flags, progress, with_pipe_advice(source, nothing_there()));
  }
  LoadTarget::Counts left_out = cut_off(pass.read, position);
  Status all = check_end(position, pass.dump);
  const bool has_resumed = pass.from > 1 && !resp::parse_u64(flags.from);
  if (all.ok() && has_resumed) all = check_kept(pass.dump, target);
  if (position.number() > 0 && pass.skipped_users == position.number()) {
    all = Status::invalid("it has only users, so nothing was loaded; add --users");
  }
  pass.last_users.take(target, left_out);
  if (pass.has_skipped_definitions) {
    note("load", "the dump's users and functions were skipped, because shard " + pass.shard +
                     " was repaired, and they may be out of date; ram shard sync copies those of "
                     "another shard");
  }
  const int told =
      report_load(flags, target, std::move(left_out), pass.losses, pass.skipped_users, pass.shard);
  return all.ok() ? told : fail(kFailed, "load", flags.source + ": " + all.message());
}

// Ensures that no shard restarts a load that it, or its parent, has already begun.
Status prepare_shards(const LoadFlags& flags, const Survey* known, const ShardClient& client,
                      std::deque<FilePass>& passes) {
  if (known == nullptr && !flags.from.starts_with(kStreamMark)) return {};
  const std::string& source = known != nullptr ? known->fingerprint : flags.from;
  const bool has_start = resp::parse_u64(flags.from).value_or(0) > 0;
  // A dump or an RDB file only replaces keys. It must load into one shard while another is down.
  const bool may_start_over = has_start || (known != nullptr && known->has_each_key_once());
  const Result<std::vector<std::string>> unfinished = inherit_positions(client, source);
  if (!unfinished.ok()) {
    if (flags.shard.empty()) return unfinished.status();
    const std::string why = "cannot check whether this load began before a split (" +
                            unfinished.status().message() + ")";
    if (!may_start_over) return Status::unavailable(why + "; --from 1 starts it over");
    note("load", why);
    return {};
  }
  if (!flags.shard.empty() || (!may_start_over && unfinished->size() < passes.size())) {
    for (const std::string& name : *unfinished) {
      if (name != flags.shard)
        note("load", "this load is unfinished elsewhere; resume it with --shard " + name);
    }
    if (!flags.shard.empty()) return {};
    if (!unfinished->empty()) {
      return Status::unavailable(
          "the other shards may have all of it already; --from 1 starts over in all shards");
    }
  }
  if (!has_start && !flags.from.empty()) return {};
  // From now on, a shard without a position has finished.
  for (FilePass& pass : passes) {
    if (Status begun = pass.target.begin(source, flags.from, "1"); !begun.ok())
      return pass.named(begun);
  }
  return {};
}

int report_dropped_definitions(const LoadFlags& flags, const std::deque<FilePass>& passes) {
  std::vector<std::string> shards(passes.size());
  std::ranges::transform(passes, shards.begin(), &FilePass::shard);
  const std::vector<std::string> dropped = passes.front().dumped.dropped_by(shards, flags.users);
  if (dropped.empty()) return kDone;
  return fail(kFailed, "load",
              "not loaded, because they differ from the first shard's and there is no shard of "
              "that name: " +
                  comma_list(dropped) +
                  "; define them again, or run ram shard sync "
                  "before the dump");
}

int run_passes(const LoadFlags& flags, const ShardClient& client, std::deque<FilePass>& passes,
               Progress& progress) {
  const auto refuse = [&](const Status& why) { return refuse_file(flags, progress, why); };
  const Result<LoadSource> source = LoadSource::open(flags.source, /*copies_text=*/flags.users);
  if (!source.ok()) return refuse(source.status());
  if (passes.size() > 1 && !source->can_be_read_twice()) {
    return refuse(only_from_a_file("it must be read once for each shard"));
  }
  const Result<std::optional<Survey>> surveyed = survey_source(flags, *source, progress);
  if (!surveyed.ok()) return refuse(with_pipe_advice(*source, surveyed.status()));
  const Survey* const known = surveyed->has_value() ? &surveyed->value() : nullptr;
  const bool is_sharded = !passes.front().shard.empty();
  progress.clear();
  const Status prepared = is_sharded ? prepare_shards(flags, known, client, passes) : Status();
  if (!prepared.ok()) return fail("load", prepared);

  // Every shard keeps its position until all have their data, so a second run writes nothing twice.
  for (FilePass& pass : passes) {
    if (const int sent = send_file(flags, *source, known, pass, progress); sent != kDone)
      return sent;
  }
  // A shard that has split off meanwhile would lack the last functions and users.
  for (FilePass& pass : passes) {
    const Status same = is_sharded ? pass.target.reconnect() : Status();
    if (!same.ok()) return report_stop(flags, pass.target, pass.named(same), pass.stream);
  }
  int code = kDone;
  for (FilePass& pass : passes) code = std::max(code, finish_file(flags, *source, pass, progress));
  return flags.shard.empty() ? std::max(code, report_dropped_definitions(flags, passes)) : code;
}

}  // namespace

int load_file(const LoadFlags& flags, const ShardClient& client,
              const std::vector<LoadShard>& shards, const LoadTarget::Connect& connect,
              const LoadTarget::Tell& tell, Progress& progress) {
  std::deque<FilePass> passes;
  if (shards.empty()) passes.emplace_back(flags, connect, tell);
  for (const LoadShard& shard : shards) {
    FilePass& pass = passes.emplace_back(
        flags, [&] { return shard.connect(client); }, tell);
    pass.shard = shard.self.name;
    pass.slots = shard.self.range;
    pass.keeps_definitions = !flags.shard.empty() && shard.self.epoch > 0;
    pass.target.set_shard(pass.slots);
  }
  return run_passes(flags, client, passes, progress);
}

}  // namespace ram::cli
