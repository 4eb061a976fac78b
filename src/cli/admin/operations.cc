// `ram leave`, `ram evict`, `ram transfer`, `ram raise`, `ram recover`: what an operator wants of a
// member, asked of any node (leave: of the node that is to go).

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/host.h"
#include "base/text.h"
#include "base/timeouts.h"
#include "cli/admin/status_report.h"
#include "cli/client/client_address.h"
#include "cli/client/failure.h"
#include "cli/client/resp_client.h"
#include "cli/common/flags.h"
#include "cli/common/verb.h"
#include "options/units.h"
#include "resp/protocol/dump_format.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;

struct OperationFlags {
  std::string name;
  std::string address;
  CredentialFlags credentials;
};

// Longer than the nodes' own time-outs, unless those were set to more.
constexpr std::chrono::milliseconds kPatience = 1min;
// Of what a node answers at once.
constexpr std::chrono::milliseconds kAnswerPatience = 5s;

// Null, and the exit code in `code`: it cannot be asked.
std::unique_ptr<RespClient> connect_to_node(const std::string& verb, const OperationFlags& flags,
                                            std::chrono::milliseconds patience, int& code) {
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) {
    code = fail(verb, credentials.status());
    return nullptr;
  }
  Result<RespClient> client = RespClient::connect(flags.address, patience, *credentials);
  if (client.ok()) return std::make_unique<RespClient>(std::move(*client));
  code = fail(verb, client.status());
  return nullptr;
}

// `advice` follows a plain error.
int fail_with_reply(const std::string& verb, const Status& error, std::string_view advice = "") {
  const Reason reason = reason_of(error);
  if (reason == Reason::kUnknownCommand) {
    return fail(kFailed, verb, "the server" + std::string(kIsNoNode));
  }
  return fail(kFailed, verb,
              error.message() + std::string(reason == Reason::kOtherPlainError ? advice : ""));
}

// An operation takes longer in a cluster with a long --failover-after.
Status adopt_cluster_patience(RespClient& client) {
  std::string request;
  resp::append_command(request, {"CONFIG", "GET", "failover-after"});
  // An error reply does no harm, but a late one would be taken for the operation's result.
  const Result<std::vector<RespValue>> replies = client.call_all(request, 1);
  if (!replies.ok()) return replies.status();
  if (const auto setting = parse_duration(replies->front().field("failover-after").text)) {
    client.set_timeout(
        std::chrono::ceil<std::chrono::milliseconds>(Timeouts(*setting).operation_reply));
  }
  return {};
}

// `done`: what to say then; empty: what the node says. `prepare` runs before the request.
int ask(const std::string& verb, const OperationFlags& flags,
        const std::vector<std::string_view>& words, const std::string& done,
        void (*prepare)(RespClient&, const std::string& member) = nullptr) {
  int code = kDone;
  const auto client = connect_to_node(verb, flags, kPatience, code);
  if (client == nullptr) return code;
  if (Status bad = adopt_cluster_patience(*client); !bad.ok()) return fail_with_reply(verb, bad);
  if (prepare != nullptr) prepare(*client, flags.name);
  const Result<RespValue> reply = client->call(words);
  if (!reply.ok()) return fail_with_reply(verb, reply.status());
  return finish(verb, printable(done.empty() ? reply->text : done) + "\n");
}

// Whether the word that was typed as an address is more likely the name of a member.
bool is_like_member_name(const std::string& word) {
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  };
  return word != "localhost" && word != address_in_environment() &&
         std::ranges::all_of(word, is_plain) &&
         word.find_first_not_of("0123456789.") != std::string::npos;
}

// Asked first how long it may take, so that one that does not answer is not waited for so long.
int run_leave(const OperationFlags& flags, bool address_given) {
  // The variable usually names any node of the cluster, and not the one that should leave.
  if (!address_given && !address_in_environment().empty()) {
    return fail(kWrongUsage, "leave",
                "RAM_ADDRESS is set, but it does not choose the node that leaves; write ram leave "
                "HOST:PORT, with the client address of that node");
  }
  if (is_like_member_name(flags.address)) {
    return fail(kWrongUsage, "leave",
                "'" + flags.address +
                    "' is not HOST:PORT; write the node's client address, which ram status shows "
                    "under CLIENTS, or for a dead member write ram evict " +
                    shell_word(flags.address));
  }
  int code = kDone;
  const auto client = connect_to_node("leave", flags, kAnswerPatience, code);
  if (client == nullptr) return code;
  const Result<RespValue> status = client->call({"RAM.STATUS"});
  if (!status.ok()) return fail(kFailed, "leave", status.status().message());
  client->set_timeout(StatusReport(*status, {}).leave_timeout() + kPatience);
  if (const auto reply = client->call({"RAM.LEAVE"}); !reply.ok()) {
    return fail(kFailed, "leave", reply.status().message());
  }
  if (!client->wait_until_closed()) {
    return fail(kFailed, "leave", flags.address + " has left and still runs; its log may say why");
  }
  return finish("leave", flags.address + " has left the cluster and exited\n");
}

// A node answers OK once the cluster has the level that all members support, or its own highest.
// So the upgrade is finalized only if no member supports more than the cluster then has.
int run_raise(const OperationFlags& flags) {
  constexpr std::string_view kAdvice =
      "; restart each named node with the new version and without --hold-level, or remove a member "
      "that is gone for good (ram evict)";
  int code = kDone;
  const auto client = connect_to_node("raise", flags, kPatience, code);
  if (client == nullptr) return code;
  if (Status bad = adopt_cluster_patience(*client); !bad.ok()) return fail_with_reply("raise", bad);
  if (const auto reply = client->call({"RAM.RAISE"}); !reply.ok()) {
    return fail_with_reply("raise", reply.status(), kAdvice);
  }
  const Result<RespValue> status = client->call({"RAM.STATUS"});
  const Result<RespValue> members = status.ok() ? client->call({"RAM.MEMBERS"}) : status;
  if (!members.ok()) {
    return fail(kFailed, "raise", "cannot confirm the format level: " + members.status().message());
  }
  const int64_t level = status->field("level").integer;
  int64_t highest = level;
  for (const RespValue& member : members->items) {
    highest = std::max(highest, member.field("level").integer);
  }
  if (highest == level) {
    const std::string& shard = status->field("shard").text;
    return finish("raise", "the upgrade is finalized" +
                               (shard.empty() ? ""
                                              : " in shard " + printable(shard) +
                                                    "; repeat this in each other shard") +
                               "\n");
  }
  std::string behind;
  for (const RespValue& member : members->items) {
    if (member.field("level").integer == highest) continue;
    behind += ", " + member.field("name").text +
              (member.field("holds_level").integer != 0 ? " holds its level"
                                                        : " runs " + member.field("version").text);
  }
  return fail(kFailed, "raise",
              "the upgrade is not finalized: the format level is " + std::to_string(level) +
                  " of " + std::to_string(highest) + printable(behind) + std::string(kAdvice));
}

// A member that was given no name has that of its address; it is evicted by both arguments.
int run_evict(const OperationFlags& flags, bool address_given) {
  if (!address_given && split_host_port(flags.name)) {
    return fail(kWrongUsage, "evict",
                "'" + flags.name +
                    "' is an address, and the member's name is missing; write ram evict NAME " +
                    flags.name + " (or ram evict " + flags.name +
                    " HOST:PORT, if a member is named so)");
  }
  return ask("evict", flags, {"RAM.EVICT", flags.name}, flags.name + " is no longer a member");
}

// The reports do not tell an unguarded member from one with --no-read-lease.
void warn_if_target_may_yield(RespClient& client, const std::string& target) {
  const Result<RespValue> members = client.call({"RAM.MEMBERS"});
  if (!members.ok()) return;
  const auto wants_no_lease = [&target](const RespValue& member) {
    const std::string& reason = member.field("lease_reason").text;
    return member.field("name").text == target && (reason == "not-asked" || reason == "clock");
  };
  const auto could_take_over = [](const RespValue& member) {
    return member.field("lease").integer != 0 && member.field("role").text == "voter" &&
           member.field("avoids_leading").integer == 0;
  };
  if (std::ranges::none_of(members->items, wants_no_lease) ||
      std::ranges::none_of(members->items, could_take_over)) {
    return;
  }
  note("transfer", printable(target) +
                       " takes no read lease. If that is because it cannot rely on its clock, no "
                       "node reads locally while it leads, so it may hand leadership on. If it "
                       "does not, `ram transfer` without --to restores local reads");
}

int run_transfer(const OperationFlags& flags) {
  if (flags.name.empty() && is_like_member_name(flags.address)) {
    return fail(kWrongUsage, "transfer",
                "'" + flags.address +
                    "' is not HOST:PORT; to make the member of that name the leader, write ram "
                    "transfer --to " +
                    shell_word(flags.address));
  }
  std::vector<std::string_view> words = {"RAM.TRANSFER"};
  if (flags.name.empty()) return ask("transfer", flags, words, "leadership has moved");
  words.push_back(flags.name);
  return ask("transfer", flags, words, flags.name + " leads", warn_if_target_may_yield);
}

void add_node_address(CLI::App& app, OperationFlags& flags) {
  add_address(app, flags.address, "Client address (--listen) of any node of the cluster");
  add_credentials(app, flags.credentials);
}

CLI::App* add_verb(CLI::App& ram, const char* name, const char* about,
                   const std::shared_ptr<OperationFlags>& flags, bool named, bool required) {
  CLI::App* app = ram.add_subcommand(name, about);
  if (named) {
    CLI::Option* who = app->add_option(required ? "name" : "--to", flags->name,
                                       "A member, as `ram status` names it")
                           ->check(check_not_empty)
                           ->type_name("NAME");
    if (required) who->required();
  }
  add_address(*app, flags->address, "Client address (--listen) of any node of the cluster");
  add_credentials(*app, flags->credentials);
  return app;
}

}  // namespace

Verb add_leave(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();  // shared: with the function that reads it later
  CLI::App* app = add_verb(ram, "leave", "Make a node leave its cluster and exit", flags,
                           /*named=*/false, /*required=*/false);
  app->get_option("address")->description(
      "Client address (--listen) of the node that should leave.\n"
      "Default: 127.0.0.1:6379, and none if RAM_ADDRESS is set");
  app->footer(
      "Like SIGTERM: the others take over first, so no write waits for the node. If restarted, it\n"
      "rejoins. The command fails if the node exited without leaving within its --leave-timeout,\n"
      "or if it does not answer. It is refused if the others would lose their quorum.\n"
      "With --data-dir, SIGTERM keeps the node a member, while this command removes it and\n"
      "deletes its files. The last voter keeps them.");
  return {app, [flags, app] { return run_leave(*flags, app->count("address") > 0); }};
}

Verb add_evict(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();
  CLI::App* app = add_verb(ram, "evict", "Remove a dead member from its cluster", flags,
                           /*named=*/true, /*required=*/true);
  app->footer(
      "This happens automatically after --evict-after. For a running node, use ram leave.\n"
      "A removed node that comes back rejoins automatically.");
  return {app, [flags, app] { return run_evict(*flags, app->count("address") > 0); }};
}

Verb add_transfer(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();
  CLI::App* app = add_verb(ram, "transfer", "Move leadership to another node", flags,
                           /*named=*/true, /*required=*/false);
  app->footer(
      "Without --to, any voter that is ready takes over. Writes pause for a few round trips.");
  return {app, [flags] { return run_transfer(*flags); }};
}

Verb add_raise(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();
  CLI::App* app = ram.add_subcommand("raise", "Raise the format level, which finalizes an upgrade");
  add_node_address(*app, *flags);
  app->footer(
      "After a rolling upgrade this happens automatically, once no older node has been a member\n"
      "for --evict-after. From then on no older version can join. If a node blocks the upgrade,\n"
      "the error names it. A dead older node blocks it until it is removed (ram evict).");
  return {app, [flags] { return run_raise(*flags); }};
}

Verb add_recover(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();
  auto dead = std::make_shared<bool>(false);
  CLI::App* app = ram.add_subcommand("recover", "Recover from a loss of quorum");
  add_address(*app, flags->address, "Client address (--listen) of any survivor");
  app->add_flag("--others-are-dead", *dead,
                "Confirm that the missing nodes are not running, rather\n"
                "than just unreachable");
  add_credentials(*app, flags->credentials);
  app->footer(
      "Without the flag, it lists the missing nodes and the survivors, and changes nothing.\n"
      "With it, the survivor with the most data continues as a cluster of one, whichever\n"
      "survivor you ask. The other nodes join it.");
  return {app, [flags, dead] {
            std::vector<std::string_view> words = {"RAM.RECOVER"};
            if (*dead) words.push_back("OTHERS-ARE-DEAD");
            return ask("recover", *flags, words, "");
          }};
}

}  // namespace ram::cli
