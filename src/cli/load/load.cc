// `ram load`: loads a dump or the files of a Redis, or copies or follows a running Redis.

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/password.h"
#include "base/ascii.h"
#include "base/text.h"
#include "cli/client/client_address.h"
#include "cli/client/credentials.h"
#include "cli/client/shard_client.h"
#include "cli/common/flags.h"
#include "cli/common/interrupt.h"
#include "cli/common/progress.h"
#include "cli/common/verb.h"
#include "cli/follow/follow.h"
#include "cli/load/dumped_shards.h"
#include "cli/load/load_acl_check.h"
#include "cli/load/load_feed.h"
#include "cli/load/load_places.h"
#include "cli/load/load_redis.h"
#include "cli/load/load_redis_check.h"
#include "cli/load/load_shards.h"
#include "cli/load/load_source.h"
#include "cli/load/load_survey.h"
#include "cli/load/load_target.h"
#include "cli/load/load_transaction.h"
#include "cli/load/load_users.h"
#include "options/units.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;

// Of one answer, and for a node or a majority that is away.
constexpr std::chrono::milliseconds kLoadReplyTimeout = 1min;
constexpr std::chrono::milliseconds kLoadConnectTimeout = 30s;
constexpr std::chrono::milliseconds kLoadProbeTimeout = 10s;

struct LoadFlags {
  std::string source;
  std::string address = "127.0.0.1:6379";
  std::string from;
  std::string shard;
  bool partial = false;
  bool users = false;
  bool follows = false;
  bool cuts_over = false;
  bool aborts = false;
  bool writers_stopped = false;
  std::string max_lag = "100ms";
  std::string fence_replicas;
  std::string source_password_file;
  tls::Files source_tls;
  CredentialFlags credentials;
};

using Counts = LoadTarget::Counts;

int end(const LoadFlags& flags, const LoadTarget& target, Counts left_out, uint64_t users = 0,
        const std::string& shard = "") {
  for (const auto& [what, count] : target.not_taken()) left_out[what] += count;
  const int told = finish(
      "load", std::to_string(target.taken()) + " writes of " + printable(flags.source) +
                  (shard.empty() ? " are in the cluster of " + flags.address
                                 : " were added to shard " + shard) +
                  (users == 0 ? "" : "; users skipped without --users: " + std::to_string(users)) +
                  "\n");
  if (left_out.empty()) return told;
  for (const std::string& example : target.examples()) note("load", example);
  return fail(kFailed, "load", "not loaded: " + list_counts(left_out));
}

// What is typed to go on. `stream`: the name of one, as nobody can tell that it is the same.
std::string same_again(const LoadFlags& flags, const std::string& stream) {
  std::string line = "ram load";
  const auto add = [&line](const std::string& word) { line += " " + shell_word(word); };
  const auto add_value = [&add](const std::string& flag, const std::string& value) {
    if (value.empty()) return;
    add(flag);
    add(value);
  };
  add_value("--from", stream);
  add_value("--shard", flags.shard);
  if (flags.follows && !flags.aborts && !flags.cuts_over) add("--follow");
  if (flags.aborts) add("--abort");
  if (flags.cuts_over) add("--cut-over");
  if (flags.writers_stopped) add("--writers-stopped");
  add_value("--fence-replicas", flags.fence_replicas);
  if (flags.partial) add("--partial");
  if (flags.users) add("--users");
  add_value("--source-password-file", flags.source_password_file);
  const auto add_tls = [&add_value](const std::string& prefix, const tls::Files& files) {
    add_value(prefix + "ca", files.authorities);
    add_value(prefix + "cert", files.certificate);
    add_value(prefix + "key", files.key);
    add_value(prefix + "key-password-file", files.key_password);
  };
  add_tls("--source-tls-", flags.source_tls);
  add_value("--user", flags.credentials.user);
  add_value("--password-file", flags.credentials.password_file);
  add_tls("--tls-", flags.credentials.tls);
  add(flags.source);
  add(flags.address);
  return line;
}

int stopped(const LoadFlags& flags, const LoadTarget& target, const Status& why,
            const std::string& stream = "") {
  (void)fail("load", Status(why.code(),
                            why.message() + "; " + std::to_string(target.taken()) +
                                " writes were loaded; to resume: " + same_again(flags, stream)));
  if (interrupt_signal() != 0) exit_by_interrupt();
  return why.code() == Code::kInvalid ? kWrongUsage : kFailed;
}

Status asked_to_stop() {
  return interrupt_signal() == 0 ? Status() : Status::unavailable("stopped");
}

// ---- from a file ----

Status only_from_a_file(const std::string& why) {
  return Status::invalid(why + "; save it to a file, and load that");
}

// As `ram dump > FILE` leaves one where no node answered.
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

// Ok, or why the file is not to be taken.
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

// Of a stream that cannot be looked at before: the cluster knows how far it is by such a word.
constexpr std::string_view kStreamMark = "stream-";

// Has `target` begin, and says in `from` with which command. `survey`: null, if there was none.
Status begin(const LoadFlags& flags, const Survey* survey, LoadTarget& target, uint64_t& from,
             std::string& stream, const std::string& shard) {
  const bool goes_on = survey == nullptr && flags.from.starts_with(kStreamMark);
  std::string source = survey != nullptr ? survey->fingerprint : flags.from;
  if (survey == nullptr && !goes_on) source = std::string(kStreamMark) + access::random_digits(16);
  if (survey == nullptr) stream = source;
  const auto no_place = [&flags] {
    return Status::invalid("--from: '" + flags.from + "' is not a position in this source");
  };
  if (!flags.from.empty() && !goes_on && resp::parse_u64(flags.from).value_or(0) == 0) {
    return no_place();
  }
  Status begun = target.begin(source, goes_on ? "" : flags.from, goes_on ? "" : "1");
  if (!begun.ok()) return begun;
  from = resp::parse_u64(target.place()).value_or(0);
  if (from == 0) return no_place();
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

// What is missing where the commands end so.
Counts cut_off(const SourceInfo& source, const CommandPlace& place) {
  Counts cut;
  if (source.is_cut) ++cut["truncated command at the end"];
  if (place.in_transaction()) ++cut["truncated transaction at the end"];
  return cut;
}

// Ok, or why the dump that was taken is not all of one.
Status check_end(const CommandPlace& place, const DumpCheck& dump) {
  if (const Status intact = dump.end(); !intact.ok()) {
    return Status::invalid(intact.message() + "; it was loaded as it is");
  }
  if (!place.in_dump()) return {};
  return Status::invalid("this dump is incomplete: it is truncated after " +
                         std::to_string(place.number()) +
                         " commands; those were loaded, and an unknown number is missing");
}

// Ok, unless tables have fewer keys than the dump has for them without an end: the place of a load
// outlasts a FLUSHDB.
Status check_kept(const DumpCheck& dump, LoadTarget& target) {
  if (!dump.is_whole() || !target.not_taken().empty()) return {};
  Result<Counts> sizes = target.table_sizes();
  if (!sizes.ok()) return {};  // loading takes no right to ask that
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
  CommandPlace place;
  DumpCheck dump;
  DumpedShards dumped;
  SourceInfo read;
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
  if (Status begun = begin(flags, known, target, pass.from, pass.stream, pass.shard); !begun.ok()) {
    return fail("load", pass.named(begun));
  }
  const uint64_t from = pass.from;
  Feed feed(target, {.survey = known,
                     .first = resp::parse_u64(flags.from).value_or(1),
                     .from = from,
                     .takes_users = flags.users,
                     .last_users = &pass.last_users,
                     .slots = pass.slots});
  const auto stop = [&](const Status& why) {
    progress.clear();
    if (feed.postpones_deadlines())
      note("load", "its keys do not expire until the load is finished");
    return stopped(flags, target, pass.named(why), pass.stream);
  };
  // Why the input was not read to its end, if it is not damaged.
  enum class Halt : uint8_t { kNone, kTarget, kBadDump, kNeedsFile };
  Halt halt = Halt::kNone;
  const auto halted = [&halt](Halt by, Status why) {
    if (!why.ok()) halt = by;
    return why;
  };
  CommandPlace& place = pass.place;
  pass.dump.count_only(pass.slots);
  StreamedTransaction held;
  const auto take = [&](FileCommand command) {
    if (place.in_dump()) command.words = pass.own_command(command.words);
    return command.words.empty() ? Status() : feed.take(command, place.in_dump());
  };
  const Result<SourceInfo> read = source.read([&](const SourceCommand& next) {
    if (Status wish = asked_to_stop(); !wish.ok()) return halted(Halt::kTarget, wish);
    const FileCommand command = place.step(next);
    if (Status bad = pass.dump.step(place, next.words, command.words); !bad.ok()) {
      return halted(Halt::kBadDump, bad);
    }
    if (place.in_dump() && is_doubtful_nopass(next.words)) pass.last_users.doubt_nopass();
    if (progress.due()) {
      progress.show(std::to_string(place.number()) +
                    (known != nullptr ? " of " + std::to_string(known->commands) : "") +
                    " commands");
    }
    if (known != nullptr) {
      return known->counts(place) ? halted(Halt::kTarget, take(command)) : Status();
    }
    if (place.number() >= from && changes_whole_tables(command.words)) {
      return halted(Halt::kNeedsFile,
                    only_from_a_file("it has a " + to_upper(command.words[0]) +
                                     ", which would also affect the cluster's own keys"));
    }
    if (!place.in_transaction()) {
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
  pass.skipped_users = feed.skipped_users();
  return kDone;
}

int finish_file(const LoadFlags& flags, const LoadSource& source, FilePass& pass,
                Progress& progress) {
  LoadTarget& target = pass.target;
  const CommandPlace& place = pass.place;
  progress.clear();
  if (Status done = target.end(); !done.ok())
    return stopped(flags, target, pass.named(done), pass.stream);
  if (!pass.read.is_cut && place.number() == 0) {
    return refuse_file(flags, progress, with_pipe_advice(source, nothing_there()));
  }
  Counts left_out = cut_off(pass.read, place);
  Status all = check_end(place, pass.dump);
  const bool went_on = pass.from > 1 && !resp::parse_u64(flags.from);
  if (all.ok() && went_on) all = check_kept(pass.dump, target);
  if (place.number() > 0 && pass.skipped_users == place.number()) {
    all = Status::invalid("it has only users, so nothing was loaded; add --users");
  }
  pass.last_users.take(target, left_out);
  if (pass.has_skipped_definitions) {
    note("load", "the dump's users and functions were skipped, because shard " + pass.shard +
                     " was repaired, and they may be out of date; ram shard sync copies those of "
                     "another shard");
  }
  const int told = end(flags, target, std::move(left_out), pass.skipped_users, pass.shard);
  return all.ok() ? told : fail(kFailed, "load", flags.source + ": " + all.message());
}

// Makes sure that no shard starts a load over that it, or its parent, has begun.
Status prepare_shards(const LoadFlags& flags, const Survey* known, const ShardClient& client,
                      std::deque<FilePass>& passes) {
  if (known == nullptr && !flags.from.starts_with(kStreamMark)) return {};
  const std::string& source = known != nullptr ? known->fingerprint : flags.from;
  const bool has_start = resp::parse_u64(flags.from).value_or(0) > 0;
  // A dump or an RDB file only replaces keys. It must load into one shard while another is down.
  const bool may_start_over =
      has_start || (known != nullptr && (known->whole || !known->source.has_log));
  const Result<std::vector<std::string>> unfinished = inherit_places(client, source);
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

int load_file(const LoadFlags& flags, const ShardClient& client, std::deque<FilePass>& passes,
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

  // Every shard keeps its place until all have their data, so a second run writes nothing twice.
  for (FilePass& pass : passes) {
    if (const int sent = send_file(flags, *source, known, pass, progress); sent != kDone)
      return sent;
  }
  // A shard that has split off meanwhile would lack the last functions and users.
  for (FilePass& pass : passes) {
    const Status same = is_sharded ? pass.target.reconnect() : Status();
    if (!same.ok()) return stopped(flags, pass.target, pass.named(same), pass.stream);
  }
  int code = kDone;
  for (FilePass& pass : passes) code = std::max(code, finish_file(flags, *source, pass, progress));
  return flags.shard.empty() ? std::max(code, report_dropped_definitions(flags, passes)) : code;
}

// ---- from Redis ----

// The last step of a copy. Users that cannot be taken are counted in `left_out`.
void copy_users(const LoadFlags& flags, RespClient& redis, LoadTarget& target, Counts& left_out) {
  const auto users = users_of_redis(redis);
  if (!users.ok()) {
    ++left_out["list of users: " + users.status().message()];
    return;
  }
  LastUsers last(flags.credentials.user);
  for (const std::vector<std::string>& user : *users) {
    const std::vector<std::string_view> words(user.begin(), user.end());
    if (last.has(words)) {
      last.keep(words);
    } else if (const Status taken = target.write("0", words, "", ""); !taken.ok()) {
      ++left_out["user " + printable(words[2]) + ": " + taken.message()];
    }
  }
  last.take(target, left_out);
}

int load_redis(const LoadFlags& flags, LoadTarget& target, Progress& progress) {
  const Result<RedisUrl> url = parse_redis_url(flags.source);
  if (!url.ok()) return fail("load", url.status());
  Result<RespClient> redis =
      connect_to_redis(*url, flags.source_password_file, flags.source_tls, kLoadReplyTimeout);
  if (!redis.ok()) return fail("load", redis.status());
  const Result<RedisName> name = name_of_redis(*redis, flags.source);
  if (!name.ok()) return fail("load", name.status());
  std::set<std::string> gaps;
  if (Status usable = find_gaps(*redis, gaps); !usable.ok()) return fail("load", usable);
  const bool starts_over = flags.from.empty() && !name->names_process;
  const std::string from = starts_over ? std::string(kFirstRedisPlace) : flags.from;
  if (Status begun = target.begin(name->name, from, ""); !begun.ok()) return fail("load", begun);

  RedisCopy copy(*redis, target);
  Status copied = copy.run(url->table, [&] {
    if (progress.due()) {
      progress.show(std::to_string(copy.keys()) + " of " + std::to_string(copy.keys_all()) +
                    " keys");
    }
    return asked_to_stop();
  });
  if (copied.ok()) copied = find_gaps(*redis, gaps);  // a replica may have lost its link meanwhile
  if (copied.ok()) copied = target.end();
  progress.clear();
  if (!copied.ok()) return stopped(flags, target, copied);
  Counts left_out = copy.latest_left_out();
  if (flags.users) copy_users(flags, *redis, target, left_out);
  const int told = end(flags, target, std::move(left_out));
  for (const std::string& gap : gaps) note("load", flags.source + " may be incomplete: " + gap);
  return gaps.empty() || flags.partial ? told : kFailed;
}

bool is_redis_url(const std::string& source) {
  return source.starts_with(kRedisScheme) || source.starts_with(kRedisTlsScheme);
}

// The value of --fence-replicas. Not set: the option is missing.
Result<std::optional<std::vector<std::string>>> parse_replicas(const std::string& text,
                                                               const std::string& source) {
  if (text.empty()) return std::optional<std::vector<std::string>>();
  std::vector<std::string> addresses;
  for (size_t at = 0; text != "none" && at <= text.size();) {
    const std::string address = text.substr(at, text.find(',', at) - at);
    if (address == "none") {
      return Status::invalid("--fence-replicas takes either none or addresses, not both");
    }
    if (address == source) {
      return Status::invalid("--fence-replicas names the source, " + printable(source) +
                             ", which is always fenced; name only its replicas, or none");
    }
    if (!check_client_address(address).ok()) {
      return Status::invalid("--fence-replicas takes HOST:PORT,... or none, not '" +
                             printable(address) + "'");
    }
    addresses.push_back(address);
    at += address.size() + 1;
  }
  return std::optional(std::move(addresses));
}

// The same command with `master` as its source.
std::string again_after_failover(LoadFlags flags, const std::string& master) {
  const size_t user_end = flags.source.rfind('@');
  flags.source.resize(user_end == std::string::npos ? flags.source.find("//") + 2 : user_end + 1);
  flags.source += master;
  // The list may name the new master. The migration has stored it.
  if (flags.fence_replicas != "none") flags.fence_replicas.clear();
  return same_again(flags, "");
}

int migrate(const LoadFlags& flags, const Credentials& credentials) {
  if (!is_redis_url(flags.source)) {
    return fail(kWrongUsage, "load", "a live migration needs a running source: redis://HOST:PORT");
  }
  const Result<RedisUrl> url = parse_redis_url(flags.source);
  if (!url.ok()) return fail("load", url.status());
  if (!url->table.empty()) {
    return fail(kWrongUsage, "load",
                "a live migration moves all databases; remove /" + printable(url->table));
  }
  const auto max_lag = parse_duration(flags.max_lag);
  if (!max_lag) return fail(kWrongUsage, "load", "--max-lag takes a duration, such as 500ms");
  const auto replicas = parse_replicas(flags.fence_replicas, url->address);
  if (!replicas.ok()) return fail("load", replicas.status());
  const auto connect = [&](const std::string& address, std::chrono::milliseconds timeout) {
    RedisUrl server = *url;
    server.address = address;
    return connect_to_redis(server, flags.source_password_file, flags.source_tls, timeout);
  };
  LoadFlags cutting_over = flags;
  cutting_over.cuts_over = true;
  cutting_over.aborts = false;
  LoadFlags aborting = flags;
  aborting.aborts = true;
  aborting.cuts_over = aborting.writers_stopped = aborting.partial = false;
  const MigrationOptions migration{
      .source = url->address,
      .connect_to_source = connect,
      .has_plain_password = !flags.source_password_file.empty() && !url->uses_tls,
      .replicas = *replicas,
      .address = flags.address,
      .credentials = credentials,
      .cuts_over = flags.cuts_over,
      .writers_stopped = flags.writers_stopped,
      .partial = flags.partial,
      .max_lag = std::chrono::ceil<std::chrono::milliseconds>(*max_lag),
      .cut_over_command = same_again(cutting_over, ""),
      .abort_command = same_again(aborting, ""),
      .command_after_failover = [&](const std::string& master) {
        return again_after_failover(flags, master);
      }};
  return flags.aborts ? abort_migration(migration) : follow_source(migration);
}

void add_migration_flags(CLI::App& app, LoadFlags& flags) {
  CLI::Option* const follow = app.add_flag("--follow", flags.follows,
                                           "Replicate a running Redis until stopped. Its tables\n"
                                           "must be empty at first, and refuse other writes");
  CLI::Option* const cut_over =
      app.add_flag("--cut-over", flags.cuts_over,
                   "Follow until caught up, make the source refuse writes,\n"
                   "and open the tables for writes");
  CLI::Option* const undo =
      app.add_flag("--abort", flags.aborts, "End a live migration, and let the source take writes");
  undo->excludes(cut_over);
  for (CLI::Option* const step : {follow, cut_over, undo})
    step->excludes("--from", "--users", "--shard");
  app.add_option("--max-lag", flags.max_lag, "Start the cut-over once the lag is at most this")
      ->needs(cut_over)
      ->type_name("DURATION")
      ->capture_default_str();
  app.add_flag("--writers-stopped", flags.writers_stopped,
               "Cut over without CONFIG: nothing writes to the source")
      ->needs(cut_over);
  app.add_option("--fence-replicas", flags.fence_replicas,
                 "Log in to and fence only these replicas of the source,\n"
                 "or none. By default, all that the source lists")
      ->check(check_not_empty)
      ->type_name("HOST:PORT,...");
}

// Whether `source` was meant to be a Redis: there is no such file, and it looks like an address.
bool lacks_its_scheme(const std::string& source) {
  return ::access(source.c_str(), F_OK) != 0 && check_client_address(source).ok();
}

int run_load(const LoadFlags& flags) {
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return fail("load", credentials.status());
  catch_interrupts();
  if (flags.follows || flags.cuts_over || flags.aborts) return migrate(flags, *credentials);
  if (!flags.fence_replicas.empty()) {
    return fail(kWrongUsage, "load", "--fence-replicas requires --follow, --cut-over or --abort");
  }
  // A node that does not answer is reported later, after any fault of the source.
  Result<RespClient> probed = RespClient::connect(flags.address, kLoadProbeTimeout, *credentials);
  const Result<bool> is_shard = probed.ok() ? runs_as_shard(*probed) : probed.status();
  const bool is_denied = reason_of(is_shard.status()) == Reason::kWatchDenied;
  if (is_denied || (!is_shard.ok() && !flags.shard.empty())) return fail("load", is_shard.status());
  const bool is_sharded = is_shard.ok() && *is_shard;
  if (!is_sharded && !flags.shard.empty()) {
    return fail(kWrongUsage, "load", flags.address + " runs without --shard");
  }
  const ShardClient client(flags.address, *credentials, kLoadConnectTimeout);
  const Result<std::vector<LoadShard>> shards =
      is_sharded ? find_load_shards(client, flags.shard) : std::vector<LoadShard>();
  if (!shards.ok()) return fail("load", shards.status());
  if (!shards->empty() && is_redis_url(flags.source)) {
    return fail(kWrongUsage, "load",
                "shards cannot copy a running Redis; use --follow for each master of a Redis "
                "Cluster, or load RDB files");
  }
  bool is_probed_free = is_shard.ok();
  const auto connect = [&]() -> Result<RespClient> {
    if (!std::exchange(is_probed_free, false))
      return RespClient::connect(flags.address, kLoadReplyTimeout, *credentials);
    probed->set_timeout(kLoadReplyTimeout);
    return std::move(*probed);
  };
  Progress progress("ram load");
  const auto tell = [&progress](const std::string& why) {
    progress.clear();
    note("load", why + "; trying again");
  };
  if (is_redis_url(flags.source)) {
    LoadTarget target(connect, kLoadConnectTimeout, tell);
    return load_redis(flags, target, progress);
  }
  if (lacks_its_scheme(flags.source)) {
    return fail(kWrongUsage, "load",
                "there is no file " + printable(flags.source) +
                    "; to copy from the Redis there write " + std::string(kRedisScheme) +
                    printable(flags.source));
  }
  std::deque<FilePass> passes;
  if (shards->empty()) passes.emplace_back(flags, connect, tell);
  for (const LoadShard& shard : *shards) {
    FilePass& pass = passes.emplace_back(
        flags, [&] { return shard.connect(client); }, tell);
    pass.shard = shard.self.name;
    pass.slots = shard.self.range;
    pass.keeps_definitions = !flags.shard.empty() && shard.self.epoch > 0;
    pass.target.set_shard(pass.slots);
  }
  return load_file(flags, client, passes, progress);
}

}  // namespace

Verb add_load(CLI::App& ram) {
  CLI::App* app =
      ram.add_subcommand("load", "Load a dump, an RDB or append-only file, or the keys of a Redis");
  auto flags = std::make_shared<LoadFlags>();  // shared: with the function that reads it later
  app->add_option("source", flags->source,
                  "A dump, an RDB file, an append-only file or directory,\n"
                  "a directory of redis-cli --cluster backup,\n"
                  "a file of commands, - for standard input, or\n"
                  "redis://[USER@]HOST[:PORT][/TABLE], a running Redis\n"
                  "(rediss://... with TLS)")
      ->required()
      ->check(check_not_empty)
      ->type_name("SOURCE");
  app->add_option("address", flags->address, "Client address (--listen) of any node of the cluster")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  add_credentials(*app, flags->credentials);
  app->add_option("--from", flags->from,
                  "Start at this command number instead of resuming. To resume\n"
                  "from a pipe, give the value that the stopped load printed")
      ->check(check_not_empty)
      ->type_name("POSITION");
  app->add_flag("--partial", flags->partial,
                "Accept a truncated or damaged file, or a Redis\n"
                "that has only part of the data");
  app->add_flag("--users", flags->users, "Also load the users, replacing those of the same names");
  app->add_option("--shard", flags->shard, "Load only the keys of this shard")
      ->check(check_not_empty)
      ->type_name("NAME");
  add_migration_flags(*app, *flags);
  app->add_option("--source-password-file", flags->source_password_file,
                  "A file with the password of the source Redis")
      ->check(check_not_empty)
      ->type_name("FILE");
  app->add_option("--source-tls-ca", flags->source_tls.authorities,
                  "The CA of a rediss:// source. Default: the system's CAs")
      ->check(check_not_empty)
      ->type_name("FILE");
  add_client_certificate(*app, "--source-tls-", "the source", flags->source_tls);
  app->footer(
      "Loaded keys replace keys of the same names; other keys stay. Keys are loaded with their\n"
      "TTLs. Whatever cannot be loaded is counted at the end, and the exit code is then 1.\n\n"
      "To resume a load that was stopped or killed, run it again: nothing is written twice. A "
      "load\n"
      "from a pipe resumes only with the --from that it printed; without it, an INCR counts "
      "twice.\n"
      "From a pipe, a truncated or damaged dump is loaded, and then reported as a failure.\n\n"
      "Examples:\n"
      "  ram load backup.ram\n"
      "  ram load dump.rdb 10.0.0.1:6379\n"
      "  ram load appendonlydir 10.0.0.1:6379\n"
      "  ram load redis://10.0.0.9:6379 10.0.0.1:6379\n"
      "  ram load --follow redis://10.0.0.9:6379 10.0.0.1:6379");
  return {app, [flags] { return run_load(*flags); }};
}

}  // namespace ram::cli
