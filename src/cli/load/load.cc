// The command line of `ram load`. It starts a load from a file, a copy of a running Redis, or a
// live migration.

#include <unistd.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cli/client/client_address.h"
#include "cli/client/credentials.h"
#include "cli/client/failure.h"
#include "cli/client/shard_client.h"
#include "cli/common/flags.h"
#include "cli/common/interrupt.h"
#include "cli/common/progress.h"
#include "cli/common/verb.h"
#include "cli/follow/follow.h"
#include "cli/load/load_copy.h"
#include "cli/load/load_file.h"
#include "cli/load/load_flags.h"
#include "cli/load/load_redis.h"
#include "cli/load/load_shards.h"
#include "cli/load/load_target.h"
#include "options/units.h"

namespace ram::cli {
namespace {

constexpr std::chrono::seconds kLoadProbeTimeout{10};

bool is_redis_url(const std::string& source) {
  return source.starts_with(kRedisScheme) || source.starts_with(kRedisTlsScheme);
}

// The value of --block-replicas. Not set: the option is missing.
Result<std::optional<std::vector<std::string>>> parse_replicas(const std::string& text,
                                                               const std::string& source) {
  if (text.empty()) return std::optional<std::vector<std::string>>();
  std::vector<std::string> addresses;
  for (size_t at = 0; text != "none" && at <= text.size();) {
    const std::string address = text.substr(at, text.find(',', at) - at);
    if (address == "none") {
      return Status::invalid("--block-replicas takes either none or addresses, not both");
    }
    if (address == source) {
      return Status::invalid("--block-replicas names the source, " + printable(source) +
                             ", which is always blocked; name only its replicas, or none");
    }
    if (!check_client_address(address).ok()) {
      return Status::invalid("--block-replicas takes HOST:PORT,... or none, not '" +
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
  if (flags.block_replicas != "none") flags.block_replicas.clear();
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
  const auto replicas = parse_replicas(flags.block_replicas, url->address);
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
  LoadFlags copying = aborting;
  copying.follows = copying.aborts = false;
  copying.block_replicas.clear();
  LoadFlags loading_users;
  loading_users.source = "FILE";
  loading_users.address = flags.address;
  loading_users.users = true;
  // The loader's own user may not create users.
  if (flags.credentials.user.empty()) loading_users.credentials = flags.credentials;
  loading_users.credentials.tls = flags.credentials.tls;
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
      .copy_command = same_again(copying, ""),
      .users_command = same_again(loading_users, ""),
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
  app.add_option("--block-replicas", flags.block_replicas,
                 "Log in to only these replicas of the source, and block\n"
                 "their writes; or none. Default: all that the source lists")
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
  if (!flags.block_replicas.empty()) {
    return fail(kWrongUsage, "load", "--block-replicas requires --follow, --cut-over or --abort");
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
  return load_file(flags, client, *shards, connect, tell, progress);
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
  add_address(*app, flags->address, "Client address (--listen) of any node of the cluster");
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
