// The command line of `ram shard`.

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "base/limits.h"
#include "cli/admin/shard_commands.h"
#include "cli/client/client_address.h"
#include "cli/common/verb.h"
#include "options/units.h"

namespace ram::cli {
namespace {

struct ShardCommandLine {
  ShardArguments arguments;
  std::string address = "127.0.0.1:6379";
  std::string child;
  std::map<std::string, std::string> timeouts = {
      {"init", "1h"}, {"split", "1h"}, {"status", "5s"}, {"repair", "1m"}};
  CredentialFlags credentials;
};

std::string check_shard_name(const std::string& word) {
  if (is_shard_name(word)) return "";
  return "'" + word + "' is not a shard's name; use 1 to 64 of a-z, 0-9 and -";
}

Status complete_shard_arguments(const std::string& command, ShardCommandLine& line) {
  std::vector<std::string>& names = line.arguments.names;
  if (command == "split") names = {line.child};
  if (names.size() > 1 && names.back().find_first_of(":.") != std::string::npos) {
    line.address = names.back();
    names.pop_back();
  }
  for (const std::string& name : names) {
    if (!is_shard_name(name)) return Status::invalid(check_shard_name(name));
    if (std::ranges::count(names, name) > 1) return Status::invalid(name + " is named twice");
  }
  const std::string& typed = line.timeouts[command];
  const auto timeout = parse_duration(typed);
  if (!timeout || timeout->count() <= 0) {
    return Status::invalid("--timeout: '" + typed + "' is not a duration; write 30s or 5m");
  }
  line.arguments.timeout = *timeout;
  for (const std::string& address : line.arguments.also) {
    if (Status bad = check_client_address(address); !bad.ok()) return bad;
  }
  return check_client_address(line.address);
}

int run_shard_command(const CLI::App& shard, ShardCommandLine& line) {
  if (shard.get_subcommands().empty()) {
    return fail(kWrongUsage, "shard", "write ram shard init, split, status or repair");
  }
  const std::string command = shard.get_subcommands().front()->get_name();
  const Status parsed = complete_shard_arguments(command, line);
  const Result<Credentials> credentials = parsed.ok() ? line.credentials.read() : parsed;
  if (!credentials.ok()) return fail("shard " + command, credentials.status());
  // A subcommand that tries again must not spend all its time on one silent shard.
  using std::chrono::milliseconds;
  milliseconds wait = std::chrono::ceil<milliseconds>(line.arguments.timeout);
  if (command != "status") wait = std::clamp(wait / 6, milliseconds(5'000), milliseconds(30'000));
  const ShardClient client(line.address, *credentials, wait);
  if (command == "init") return run_shard_init(client, line.arguments);
  if (command == "split") return run_shard_split(client, line.arguments);
  if (command == "repair") return run_shard_repair(client, line.arguments);
  return run_shard_status(client, line.arguments);
}

void add_repair_flags(CLI::App& repair, ShardArguments& arguments) {
  repair.add_option("--also", arguments.also, "A node of a shard that this one may not know")
      ->type_name("HOST:PORT")
      ->allow_extra_args(false);
  repair
      .add_option("--without", arguments.without,
                  "Confirm that this shard is not running. If it is only\n"
                  "unreachable, two shards may serve the same keys")
      ->type_name("NAME")
      ->check(check_shard_name)
      ->allow_extra_args(false);
  repair.add_flag("--accept-loss", arguments.accept_loss,
                  "Let a shard that has lost all its data serve again");
}

}  // namespace

Verb add_shard(CLI::App& ram) {
  auto line = std::make_shared<ShardCommandLine>();  // shared: with the function that reads it
  CLI::App* app = ram.add_subcommand("shard", "Set up, split and repair shards");
  app->require_subcommand(0, 1)->footer(
      "Each subcommand can be repeated, and succeeds if its goal is already met.\n\n"
      "Examples:\n"
      "  ram shard init a b c 10.0.0.1:6379  once, at a node of a\n"
      "  ram shard split d 10.0.2.1:6379     at a node of the shard that the nodes of d copy\n"
      "  ram shard status 10.0.0.1:6379      exits with 1 unless every slot is served");
  CLI::App* init = app->add_subcommand("init", "Spread all slots evenly over new shards");
  CLI::App* split = app->add_subcommand("split", "Move a shard's upper slots to a new shard");
  CLI::App* status = app->add_subcommand("status", "Show all shards, and what they wait for");
  CLI::App* repair = app->add_subcommand("repair", "Make a shard that is in doubt serve again");

  init->add_option("names", line->arguments.names,
                   "The shards, and then the client address of a node of the\n"
                   "first. Default: 127.0.0.1:6379")
      ->type_name("NAME")
      ->required();
  split->add_option("name", line->child, "The new shard")->type_name("NAME")->required();
  split->add_option("--at", line->arguments.at, "Its first slot. Default: the middle of the range")
      ->type_name("SLOT")
      ->check(CLI::Range(1, kSlotCount - 1));
  status->add_flag("--json", line->arguments.json, "Print one JSON object");
  add_repair_flags(*repair, line->arguments);
  for (CLI::App* each : {init, split}) {
    each->add_option("--nodes", line->arguments.nodes, "How many nodes a new shard waits for")
        ->type_name("N")
        ->check(CLI::Range(size_t{1}, size_t{kMembersMax - 1}))
        ->capture_default_str();
  }
  for (CLI::App* each : {split, status, repair}) {
    each->add_option("address", line->address, "Client address (--listen) of a node of the shard")
        ->type_name("HOST:PORT")
        ->capture_default_str();
  }
  for (CLI::App* each : {init, split, status, repair}) {
    each->add_option("--timeout", line->timeouts[each->get_name()], "How long to keep trying")
        ->type_name("DURATION")
        ->capture_default_str();
    add_credentials(*each, line->credentials);
  }
  return {app, [app, line] { return run_shard_command(*app, *line); }};
}

}  // namespace ram::cli
