// The command line of `ram shard`.

#include <algorithm>
#include <chrono>
#include <iostream>
#include <iterator>
#include <map>
#include <memory>
#include <string>

#include "base/limits.h"
#include "cli/admin/shard_commands.h"
#include "cli/admin/slot_keys.h"
#include "cli/client/client_address.h"
#include "cli/common/verb.h"
#include "options/units.h"

namespace ram::cli {
namespace {

struct ShardCommandLine {
  ShardArguments arguments;
  std::string address = default_address();
  std::string name;
  std::string first_word;  // of the command of `each`
  bool reads_last_word = false;
  std::map<std::string, std::string> timeouts = {
      {"init", "1h"}, {"split", "1h"}, {"status", "5s"}, {"repair", "1m"}, {"restore", "1h"},
      {"each", "1m"}, {"sync", "1m"},  {"slots", "1m"},  {"balance", "1m"}};
  // By subcommand, because CLI11 also applies the environment to those that were not chosen.
  std::map<std::string, CredentialFlags> credentials;
};

std::string check_shard_name(const std::string& word) {
  if (is_shard_name(word)) return "";
  return "'" + word + "' is not a shard's name; use 1 to 64 of a-z, 0-9 and -";
}

Status complete_shard_arguments(const std::string& command, ShardCommandLine& line) {
  std::vector<std::string>& names = line.arguments.names;
  if (command == "split" || command == "sync") names = {line.name};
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
  // Without an address, the first word of the command has taken its place.
  if (command == "each" && line.address.find_first_of(":.") == std::string::npos) {
    return Status::invalid(
        "the address is missing, or has no port; write ram shard each HOST:PORT -- COMMAND");
  }
  return check_client_address(line.address);
}

// CLI11 would split a word such as [a,b], so it leaves all but the first word unparsed.
Status read_each_command(const CLI::App& each, ShardCommandLine& line) {
  std::vector<std::string>& words = line.arguments.command;
  words = each.remaining();
  if (words.empty() || words.front() != "--") {
    return Status::invalid("write ram shard each [OPTIONS] ADDRESS -- COMMAND [ARGUMENT]...");
  }
  words.front() = line.first_word;
  if (line.reads_last_word) {
    words.emplace_back(std::istreambuf_iterator<char>(std::cin), std::istreambuf_iterator<char>());
    if (words.back().empty()) {
      return Status::invalid("-x: standard input is empty; pipe the last argument into it");
    }
  }
  return {};
}

int run_shard_command(const CLI::App& shard, ShardCommandLine& line) {
  if (shard.get_subcommands().empty()) {
    return fail(
        kWrongUsage, "shard",
        "write ram shard init, split, balance, status, slots, each, sync, repair or restore");
  }
  const CLI::App& chosen = *shard.get_subcommands().front();
  const std::string& command = chosen.get_name();
  Status parsed = complete_shard_arguments(command, line);
  if (parsed.ok() && command == "each") parsed = read_each_command(chosen, line);
  const Result<Credentials> credentials = parsed.ok() ? line.credentials[command].read() : parsed;
  if (!credentials.ok()) return fail("shard " + command, credentials.status());
  // A subcommand that tries again must not spend all its time on one unreachable shard.
  using std::chrono::milliseconds;
  milliseconds wait = std::chrono::ceil<milliseconds>(line.arguments.timeout);
  if (command != "status" && command != "slots") {
    wait = std::clamp(wait / 6, milliseconds(5'000), milliseconds(30'000));
  }
  const ShardClient client(line.address, *credentials, wait);
  if (command == "init") return run_shard_init(client, line.arguments);
  if (command == "split") return run_shard_split(client, line.arguments);
  if (command == "balance") return run_shard_balance(client, line.arguments);
  if (command == "repair") return run_shard_repair(client, line.arguments);
  if (command == "restore") return run_shard_restore(client, line.arguments);
  if (command == "each") return run_shard_each(client, line.arguments);
  if (command == "sync") return run_shard_sync(client, line.arguments);
  if (command == "slots") return run_shard_slots(client, line.arguments);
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
}

void add_restore_arguments(CLI::App& restore, ShardArguments& arguments) {
  restore.add_option("file", arguments.file, "A file of ram dump")->type_name("FILE")->required();
  restore.add_flag("--all-lost", arguments.all_lost,
                   "Confirm that no shard has its data. If one is only\n"
                   "unreachable, two shards may serve the same keys");
  restore.add_flag("--no-keys", arguments.no_keys, "Restore all but the keys, as for a cache");
  restore.footer(
      "Run it at a node of any shard, or with --all-lost at the first shard. It fills only\n"
      "shards that have no slots and no keys. They take their users, functions and settings from\n"
      "the other shards, or with --all-lost from the dump. To resume, run it again.");
}

void add_each_arguments(CLI::App& each, ShardCommandLine& line) {
  each.prefix_command();
  each.add_option("address", line.address, "Client address (--listen) of a node of any shard")
      ->type_name("HOST:PORT")
      ->required();
  each.add_option("command", line.first_word, "After --, a Redis command and its arguments")
      ->type_name("COMMAND")
      ->required();
  each.add_flag("-x", line.reads_last_word, "Read the last argument from standard input");
  each.footer(
      "The command goes to each leader. One that concerns a single node, such as CONFIG SET\n"
      "maxmemory, CLIENT KILL or SAVE, goes to every node. SHUTDOWN and RAM.LEAVE are refused.\n\n"
      "Exits with 0 only if every shard has replied without an error, and no slot has moved\n"
      "meanwhile. Otherwise it names the shards that have not confirmed.");
}

}  // namespace

Verb add_shard(CLI::App& ram) {
  auto line = std::make_shared<ShardCommandLine>();  // shared: with the function that reads it
  CLI::App* app = ram.add_subcommand("shard", "Set up, split, manage and restore shards");
  app->require_subcommand(0, 1)->footer(
      "Each subcommand can be repeated, and succeeds if its goal is already met.\n\n"
      "Examples:\n"
      "  ram shard init a b c 10.0.0.1:6379  once, at a node of a\n"
      "  ram shard split d 10.0.2.1:6379     at a node of the shard that the nodes of d copy\n"
      "  ram shard status 10.0.0.1:6379      exits with 1 unless every slot is served\n"
      "  ram shard each 10.0.0.1:6379 -- ACL DELUSER app\n"
      "  ram shard restore backup.ram 10.0.0.1:6379");
  CLI::App* init = app->add_subcommand("init", "Spread all slots evenly over new shards");
  CLI::App* split = app->add_subcommand("split", "Move a shard's upper slots to a new shard");
  CLI::App* balance = app->add_subcommand("balance", "Even out the leaders over the machines");
  CLI::App* status = app->add_subcommand("status", "Show all shards, and what they wait for");
  CLI::App* slots =
      app->add_subcommand("slots", "Show how a shard's keys are spread over its slots");
  CLI::App* each = app->add_subcommand("each", "Run one command in every shard");
  CLI::App* sync =
      app->add_subcommand("sync", "Give all shards the users, functions and settings of one");
  CLI::App* repair = app->add_subcommand("repair", "Make a shard that is in doubt serve again");
  CLI::App* restore = app->add_subcommand("restore", "Fill shards that have lost their data");

  init->add_option("names", line->arguments.names,
                   "The shards, and then the client address of a node of the\n"
                   "first. Default: RAM_ADDRESS, or else 127.0.0.1:6379")
      ->type_name("NAME")
      ->required();
  split->add_option("name", line->name, "The new shard")->type_name("NAME")->required();
  sync->add_option("name", line->name, "The shard to copy from; what it lacks is deleted elsewhere")
      ->type_name("NAME")
      ->required();
  split->add_option("--at", line->arguments.at, "Its first slot. Default: the middle of the range")
      ->type_name("SLOT")
      ->check(CLI::Range(1, kSlotCount - 1));
  balance->footer(
      "A machine is the host of a node's client address. The command moves as few leaders as it\n"
      "can, and only to voters that are up and do not have --avoid-leading. It waits for any "
      "other\n"
      "voter that would make the result more even, and exits with 1 after --timeout.");
  status->add_flag("--json", line->arguments.json, "Print one JSON object");
  add_each_arguments(*each, *line);
  add_restore_arguments(*restore, line->arguments);
  for (CLI::App* one : {repair, restore}) add_repair_flags(*one, line->arguments);
  repair->add_flag("--accept-loss", line->arguments.accept_loss,
                   "Let a shard that has lost all its data serve again");
  for (CLI::App* one : {init, split}) {
    one->add_option("--nodes", line->arguments.nodes, "How many nodes a new shard waits for")
        ->type_name("N")
        ->check(CLI::Range(size_t{1}, size_t{kMembersMax - 1}))
        ->capture_default_str();
  }
  for (CLI::App* one : {split, balance, status, slots, sync, repair, restore}) {
    add_address(*one, line->address, "Client address (--listen) of a node of the shard");
  }
  for (CLI::App* one : {init, split, balance, status, slots, each, sync, repair, restore}) {
    one->add_option("--timeout", line->timeouts[one->get_name()], "How long to keep trying")
        ->type_name("DURATION")
        ->capture_default_str();
    add_credentials(*one, line->credentials[one->get_name()]);
  }
  return {app, [app, line] { return run_shard_command(*app, *line); }};
}

}  // namespace ram::cli
