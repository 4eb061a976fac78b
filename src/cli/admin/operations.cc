// `ram leave`, `ram evict`, `ram transfer`, `ram raise`, `ram recover`: what an operator wants of a
// member, asked of any node (leave: of the node that is to go).

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/host.h"
#include "base/text.h"
#include "cli/admin/status_report.h"
#include "cli/client/resp_client.h"
#include "cli/common/flags.h"
#include "cli/common/verb.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;

struct OperationFlags {
  std::string name;
  std::string address = "127.0.0.1:6379";
  CredentialFlags credentials;
};

// Longer than the nodes' own time-outs, unless those were set to more.
constexpr std::chrono::milliseconds kPatience = 1min;
// Of what a node answers at once, and of how much longer than its own time-out an answer may take.
constexpr std::chrono::milliseconds kAnswerPatience = 5s;

// Null, and the exit code in `code`: it cannot be asked.
std::unique_ptr<RespClient> connect(const std::string& verb, const OperationFlags& flags,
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

// `done`: what to say then; empty: what the node says. `advice` follows a plain error.
int ask(const std::string& verb, const OperationFlags& flags,
        const std::vector<std::string_view>& words, const std::string& done,
        const std::string& advice = "") {
  int code = kDone;
  const auto client = connect(verb, flags, kPatience, code);
  if (client == nullptr) return code;
  const Result<RespValue> reply = client->call(words);
  if (!reply.ok()) {
    const Reason reason = reason_of(reply.status());
    if (reason == Reason::kUnknownCommand) {
      return fail(kFailed, verb,
                  "the node that was asked is of an older version and cannot do this; ask one of a "
                  "newer version");
    }
    return fail(kFailed, verb,
                reply.status().message() + (reason == Reason::kOtherPlainError ? advice : ""));
  }
  return finish(verb, printable(done.empty() ? reply->text : done) + "\n");
}

// Asked first how long it may take, so that one that does not answer is not waited for so long.
int run_leave(const OperationFlags& flags) {
  int code = kDone;
  const auto client = connect("leave", flags, kAnswerPatience, code);
  if (client == nullptr) return code;
  const Result<RespValue> status = client->call({"RAM.STATUS"});
  if (!status.ok()) return fail(kFailed, "leave", status.status().message());
  client->set_timeout(StatusReport(*status, {}).leave_timeout() + kAnswerPatience);
  if (const auto reply = client->call({"RAM.LEAVE"}); !reply.ok()) {
    return fail(kFailed, "leave", "told to leave, " + reply.status().message());
  }
  if (!client->wait_until_closed()) {
    return fail(kFailed, "leave", flags.address + " has left and still runs; its log may say why");
  }
  return finish("leave", flags.address + " has left the cluster and exited\n");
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

void add_node_address(CLI::App& app, OperationFlags& flags) {
  app.add_option("address", flags.address, "Client address (--listen) of any node of the cluster")
      ->type_name("HOST:PORT")
      ->capture_default_str();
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
  app->add_option("address", flags->address,
                  named ? "Client address (--listen) of any node of the cluster"
                        : "Client address (--listen) of the node that should leave")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  add_credentials(*app, flags->credentials);
  return app;
}

}  // namespace

Verb add_leave(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();  // shared: with the function that reads it later
  CLI::App* app = add_verb(ram, "leave", "Make a node leave its cluster and exit", flags,
                           /*named=*/false, /*required=*/false);
  app->footer(
      "Like SIGTERM: the others take over first, so no write waits for the node. If restarted, it\n"
      "rejoins. The command fails if the node exited without leaving within its --leave-timeout,\n"
      "or if it does not answer (5 s at first, then --leave-timeout plus 5 s).\n"
      "With --data-dir, SIGTERM keeps the node a member, while this command removes it and\n"
      "deletes its files. The last voter keeps them.");
  return {app, [flags] { return run_leave(*flags); }};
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
  return {app, [flags] {
            std::vector<std::string_view> words = {"RAM.TRANSFER"};
            if (!flags->name.empty()) words.push_back(flags->name);
            return ask("transfer", *flags, words,
                       flags->name.empty() ? "leadership has moved" : flags->name + " leads");
          }};
}

Verb add_raise(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();
  CLI::App* app =
      ram.add_subcommand("raise", "Finalize an upgrade, once all nodes run the new version");
  add_node_address(*app, *flags);
  app->footer(
      "After a rolling upgrade this happens automatically, once no older node has been a member\n"
      "for --evict-after. From then on no older version can join. If a node blocks the upgrade,\n"
      "the error names it. A dead node blocks it until it is removed (ram evict).");
  return {app, [flags] {
            return ask("raise", *flags, {"RAM.RAISE"}, "the upgrade is finalized",
                       "; restart each named node with the new version and without --hold-level, "
                       "or evict a member that is gone for good");
          }};
}

Verb add_recover(CLI::App& ram) {
  auto flags = std::make_shared<OperationFlags>();
  auto dead = std::make_shared<bool>(false);
  CLI::App* app = ram.add_subcommand("recover", "Recover from a loss of quorum");
  app->add_option("address", flags->address, "Client address (--listen) of any survivor")
      ->type_name("HOST:PORT")
      ->capture_default_str();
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
