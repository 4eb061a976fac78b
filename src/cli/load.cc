// `ram load`: takes a stream of Redis commands, or copies from a running Redis.

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/password.h"
#include "base/ascii.h"
#include "base/text.h"
#include "cli/client_address.h"
#include "cli/credentials.h"
#include "cli/flags.h"
#include "cli/load_redis.h"
#include "cli/load_survey.h"
#include "cli/load_target.h"
#include "cli/load_users.h"
#include "cli/progress.h"
#include "cli/stop_wish.h"
#include "cli/verb.h"
#include "resp/command_table.h"
#include "resp/founding.h"
#include "resp/missing_commands.h"
#include "resp/numbers.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;

// Of one answer, and for a node or a majority that is away.
constexpr std::chrono::milliseconds kAnswerPatience = 1min;
constexpr std::chrono::milliseconds kPatience = 30s;

struct LoadFlags {
  std::string source;
  std::string address = "127.0.0.1:6379";
  std::string from;
  bool partial = false;
  bool users = false;
  std::string source_password_file;
  CredentialFlags credentials;
};

using Counts = std::map<std::string, uint64_t>;

// "3 HSET (why), 2 ZADD (why)", in the order of their names.
std::string listed(const Counts& counts) {
  constexpr size_t kShownMax = 20;
  std::string line;
  size_t shown = 0;
  for (const auto& [what, count] : counts) {
    if (shown == kShownMax) {
      return line + ", and " + std::to_string(counts.size() - shown) + " kinds more";
    }
    line += (shown++ == 0 ? "" : ", ") + std::to_string(count) + " " + what;
  }
  return line;
}

int end(const LoadFlags& flags, const LoadTarget& target, Counts left_out, uint64_t users = 0) {
  left_out.insert(target.refused().begin(), target.refused().end());
  const int told = finish(
      "load", std::to_string(target.taken()) + " writes of " + printable(flags.source) +
                  " are in the cluster of " + flags.address +
                  (users == 0 ? "" : "; --users takes its users, too: " + std::to_string(users)) +
                  "\n");
  if (left_out.empty()) return told;
  return fail(kFailed, "load", "not taken: " + listed(left_out));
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
  if (flags.partial) add("--partial");
  if (flags.users) add("--users");
  add_value("--source-password-file", flags.source_password_file);
  add_value("--user", flags.credentials.user);
  add_value("--password-file", flags.credentials.password_file);
  add_value("--tls-ca", flags.credentials.authorities);
  add(flags.source);
  add(flags.address);
  return line;
}

int stopped(const LoadFlags& flags, const LoadTarget& target, const Status& why,
            const std::string& stream = "") {
  (void)fail("load", Status(why.code(), why.message() + "; " + std::to_string(target.taken()) +
                                            " writes were taken; to go on where it stopped: " +
                                            same_again(flags, stream)));
  if (stop_wish() != 0) end_as_wished();
  return why.code() == Code::kInvalid ? kWrongUsage : kFailed;
}

Status asked_to_stop() {
  return stop_wish() == 0 ? Status() : Status::unavailable("stopped");
}

// ---- from a file ----

bool is_aside(std::string_view name) {
  for (const std::string_view aside :
       {"SELECT", "MULTI", "EXEC", "ECHO", "PING", "FLUSHALL", "FLUSHDB", "REPLCONF"}) {
    if (is_word(name, aside)) return true;
  }
  return false;
}

// Why `words` cannot be run in `table`; empty: they can.
std::string why_not(std::string_view table, resp::Words words, bool too_large) {
  const std::string name = to_upper(words[0].substr(0, 64));
  if (too_large) return name + " (larger than ram takes: docs/limits.md)";
  if (!resp::is_clients_table(table)) return name + " (no table's name)";
  const resp::Command* const command = resp::find_command(words);
  if (command == nullptr) {
    const std::string_view why = resp::why_missing(name);
    return name + (why.empty() ? " (unknown)" : " " + std::string(why));
  }
  if (!command->has(resp::kWrite) && !is_user(words)) return name + " (no write)";
  return resp::arity_fits(*command, words) ? "" : name + " (wrong number of arguments)";
}

// As `ram dump > FILE` leaves one where no node answered.
Status nothing_there() {
  return Status::invalid("there is no command in it");
}

// Ok, or why the file is not to be taken.
Status judge(const Survey& survey, const LoadFlags& flags) {
  if (survey.commands == 0 && !survey.cut) return nothing_there();
  if (resp::parse_u64(flags.from).value_or(0) > survey.commands) {
    return Status::invalid("--from: its last command is number " + std::to_string(survey.commands));
  }
  if (survey.time.empty() || survey.whole || flags.partial) return {};
  return Status::invalid("this dump is cut after " + std::to_string(survey.commands) +
                         " commands, and nothing was taken of it; --partial takes what there is");
}

bool can_be_read_twice(const std::string& path) {
  struct stat kind {};
  return path != "-" && stat(path.c_str(), &kind) == 0 && S_ISREG(kind.st_mode);
}

// Of a stream that cannot be looked at before: the cluster knows how far it is by such a word.
constexpr std::string_view kStreamMark = "stream-";

// Has `target` begin, and says in `from` with which command. `survey`: null, if there was none.
Status begin(const LoadFlags& flags, const Survey* survey, LoadTarget& target, uint64_t& from,
             std::string& stream) {
  const bool goes_on = survey == nullptr && flags.from.starts_with(kStreamMark);
  std::string source = survey != nullptr ? survey->fingerprint : flags.from;
  if (survey == nullptr && !goes_on) source = std::string(kStreamMark) + access::random_digits(16);
  if (survey == nullptr) stream = source;
  const auto no_place = [&flags] {
    return Status::invalid("--from: '" + flags.from + "' is no place in it that is known");
  };
  if (!flags.from.empty() && !goes_on && resp::parse_u64(flags.from).value_or(0) == 0) {
    return no_place();
  }
  Status begun = target.begin(source, goes_on ? "" : flags.from, goes_on ? "" : "1");
  if (!begun.ok()) return begun;
  from = resp::parse_u64(target.place()).value_or(0);
  if (from == 0) return no_place();
  if (from > 1 && flags.from.empty()) {
    note("load", "goes on with command " + std::to_string(from) +
                     ", where a load of the same stopped; --from 1 begins again");
  }
  return {};
}

int load_file(const LoadFlags& flags, LoadTarget& target, Progress& progress) {
  const auto refuse = [&](const Status& why) {
    return fail("load", Status(why.code(), flags.source + ": " + why.message()));
  };
  Survey known;
  const bool surveyed = can_be_read_twice(flags.source);
  if (surveyed) {
    Result<CommandReader> first = open_commands(flags.source);
    if (!first.ok()) return refuse(first.status());
    Result<Survey> found = survey(*first);
    if (!found.ok()) return refuse(found.status());
    known = std::move(*found);
    if (Status good = judge(known, flags); !good.ok()) return refuse(good);
  }

  Result<CommandReader> commands = open_commands(flags.source);
  if (!commands.ok()) return refuse(commands.status());
  uint64_t from = 0;
  std::string stream;
  if (Status begun = begin(flags, surveyed ? &known : nullptr, target, from, stream); !begun.ok()) {
    return fail("load", begun);
  }
  using Next = CommandReader::Next;
  CommandPlace place;
  Counts left_out;
  uint64_t users = 0;  // that nobody asked for
  LastUsers last_users(flags.credentials.user);
  const uint64_t first = resp::parse_u64(flags.from).value_or(1);
  const auto stop = [&](const Status& why) {
    progress.clear();
    return stopped(flags, target, why, stream);
  };
  Next came;
  while ((came = commands->next()) == Next::kCommand || came == Next::kTooLarge) {
    if (Status wish = asked_to_stop(); !wish.ok()) return stop(wish);
    const resp::Words words = place.step(commands->words());
    const bool is_last = flags.users && last_users.has(words);
    if (place.number() < (is_last ? first : from) || !known.counts(place)) continue;
    if (!surveyed && (is_word(words[0], "FLUSHALL") || is_word(words[0], "FLUSHDB"))) {
      return refuse(Status::invalid(
          "it has a " + to_upper(words[0]) +
          ", which would erase what the cluster has; save it to a file, and load that"));
    }
    if (is_aside(words[0])) continue;
    if (is_user(words) && !flags.users) {
      ++users;
      continue;
    }
    if (std::string why = why_not(place.table(), words, came == Next::kTooLarge); !why.empty()) {
      ++left_out[why];
      continue;
    }
    if (is_last) {
      last_users.keep(words);
      continue;
    }
    const std::string next = std::to_string(place.number() + 1);
    if (Status written = target.write(place.table(), words, next); !written.ok()) {
      return stop(written);
    }
    if (progress.due()) {
      progress.show(std::to_string(place.number()) +
                    (surveyed ? " of " + std::to_string(known.commands) : "") + " commands");
    }
  }
  const bool malformed = came == Next::kMalformed;
  if (Status done = malformed ? target.flush() : target.end(); !done.ok()) return stop(done);
  if (!malformed) last_users.take(target, left_out);
  progress.clear();
  if (malformed) return refuse(Status::invalid(commands->error()));
  if (came == Next::kEnd && place.number() == 0) return refuse(nothing_there());
  if (came == Next::kCut) ++left_out["command at the end, which is cut"];
  if (came == Next::kEnd && place.in_dump()) ++left_out["end of the dump, which is cut"];
  if (known.until != Survey::kNone) ++left_out["transaction at the end, which is cut"];
  return end(flags, target, std::move(left_out), users);
}

// ---- from Redis ----

int load_redis(const LoadFlags& flags, LoadTarget& target, Progress& progress) {
  const Result<RedisUrl> url = parse_redis_url(flags.source);
  if (!url.ok()) return fail("load", url.status());
  Result<RespClient> redis = connect_to_redis(*url, flags.source_password_file, kAnswerPatience);
  if (!redis.ok()) return fail("load", redis.status());
  const Result<std::string> name = name_of_redis(*redis, flags.source);
  if (!name.ok()) return fail("load", name.status());
  if (Status begun = target.begin(*name, flags.from, ""); !begun.ok()) return fail("load", begun);

  RedisCopy copy(std::move(*redis), target);
  Status copied = copy.run(url->table, [&] {
    if (progress.due()) {
      progress.show(std::to_string(copy.keys()) + " of " + std::to_string(copy.keys_all()) +
                    " keys");
    }
    return asked_to_stop();
  });
  if (copied.ok()) copied = target.end();
  progress.clear();
  return copied.ok() ? end(flags, target, copy.left_out()) : stopped(flags, target, copied);
}

// Whether `source` was meant to be a Redis: there is no such file, and it looks like an address.
bool lacks_its_scheme(const std::string& source) {
  return ::access(source.c_str(), F_OK) != 0 && check_client_address(source).ok();
}

int run_load(const LoadFlags& flags) {
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return fail("load", credentials.status());
  hear_stop_wish();
  const auto connect = [&] {
    return RespClient::connect(flags.address, kAnswerPatience, *credentials);
  };
  Progress progress("ram load");
  LoadTarget target(connect, kPatience, [&progress](const std::string& why) {
    progress.clear();
    note("load", why + "; trying again");
  });
  if (flags.source.starts_with("rediss://")) {
    return fail(kWrongUsage, "load", "TLS to a Redis is not there yet; write redis://HOST:PORT");
  }
  if (lacks_its_scheme(flags.source)) {
    return fail(kWrongUsage, "load",
                "there is no file " + printable(flags.source) +
                    "; to copy from the Redis there write " + std::string(kRedisScheme) +
                    printable(flags.source));
  }
  return flags.source.starts_with(kRedisScheme) ? load_redis(flags, target, progress)
                                                : load_file(flags, target, progress);
}

}  // namespace

Verb add_load(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("load", "Take a dump, an append-only file, or a Redis' keys");
  auto flags = std::make_shared<LoadFlags>();  // shared: with the function that reads it later
  app->add_option("source", flags->source,
                  "A file of Redis commands, - for standard input, or\n"
                  "redis://[USER@]HOST[:PORT][/TABLE], a running Redis")
      ->required()
      ->check(check_not_empty)
      ->type_name("SOURCE");
  app->add_option("address", flags->address, "Client address (--listen) of any node of the cluster")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  add_credentials(*app, flags->credentials);
  app->add_option("--from", flags->from,
                  "Begin there, and not where a load of the same stopped: the\n"
                  "number of a command; of standard input what the line said\n"
                  "with which it stopped")
      ->check(check_not_empty)
      ->type_name("PLACE");
  app->add_flag("--partial", flags->partial, "Take a dump of which the end is missing");
  app->add_flag("--users", flags->users,
                "Take the users in it, too, in the place of those of the\nsame names");
  app->add_option("--source-password-file", flags->source_password_file,
                  "A file with the password of that Redis")
      ->check(check_not_empty)
      ->type_name("FILE");
  app->footer(
      "What the cluster has stays, but for keys of the same names. Redis' strings are taken, with\n"
      "their ends; how much else there is, is said at the end, and the exit code is 1 then. If it\n"
      "was stopped or killed, type it again: it goes on where it was, and writes nothing twice.\n\n"
      "Examples:\n"
      "  ram load backup.ram\n"
      "  ram load appendonly.aof 10.0.0.1:6379\n"
      "  ram load redis://10.0.0.9:6379 10.0.0.1:6379");
  return {app, [flags] { return run_load(*flags); }};
}

}  // namespace ram::cli
