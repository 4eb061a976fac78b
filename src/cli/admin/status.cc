// `ram status`: asks one node how it and its cluster are, and its leader, if that is quick, for
// what it cannot know.

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

#include "cli/admin/status_report.h"
#include "cli/client/client_address.h"
#include "cli/client/resp_client.h"
#include "cli/common/flags.h"
#include "cli/common/verb.h"

namespace ram::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

struct StatusFlags {
  std::string address = "127.0.0.1:6379";
  bool json = false;
  CredentialFlags credentials;
};

constexpr seconds kStatusTimeout{5};
// The leader is not what was asked for: programs (a probe, whose own time is short) hear of it if
// it is quick, and people, who can see that they wait, if it is there at all.
constexpr milliseconds kLeaderPatienceOfPrograms{250};
constexpr milliseconds kLeaderPatienceOfPeople{2000};

// The members as the leader knows them, if it can be asked: the other nodes hear from it alone.
Status ask_leader(const std::string& typed, const StatusReport::Leader& leader,
                  milliseconds patience, const Credentials& credentials, StatusReport& report) {
  if (leader.client.empty()) return Status::unavailable("it serves no clients");
  // Whoever typed an address of this machine has not agreed to have a password in clear on a wire.
  const bool is_sealed = !credentials.tls.authorities.empty();
  if (is_here(typed) && !is_here(leader.client) && !is_sealed && !credentials.passwords.empty()) {
    return Status::unavailable("a password goes to other machines only with --tls-ca");
  }
  const steady_clock::time_point until = steady_clock::now() + patience;
  Result<RespClient> client = RespClient::connect(leader.client, patience, credentials);
  if (client.status().message().find("does not speak TLS") != std::string::npos) {
    return Status::unavailable("it is known by " + leader.client +
                               ", which has no TLS; start each node with --advertise-client and "
                               "the address of its --tls-listen");
  }
  if (!client.ok()) return client.status();
  const auto ask = [&client, until](std::string_view command) {
    const auto left = std::chrono::ceil<milliseconds>(until - steady_clock::now());
    client->set_timeout(std::max(left, milliseconds(1)));
    return client->call({command});
  };
  const Result<RespValue> status = ask("RAM.STATUS");
  if (!status.ok()) return status.status();
  const Result<RespValue> members = ask("RAM.MEMBERS");
  if (!members.ok()) return members.status();
  return report.set_leaders_answer(*status, *members);
}

int run_status(const StatusFlags& flags) {
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return fail("status", credentials.status());
  Result<RespClient> client = RespClient::connect(flags.address, kStatusTimeout, *credentials);
  if (!client.ok()) return fail("status", client.status());
  const Result<RespValue> status = client->call({"RAM.STATUS"});
  if (!status.ok()) return fail("status", status.status());
  const Result<RespValue> members = client->call({"RAM.MEMBERS"});
  if (!members.ok()) return fail("status", members.status());

  StatusReport report(*status, *members);
  if (const auto leader = report.leader()) {
    const milliseconds patience = flags.json ? kLeaderPatienceOfPrograms : kLeaderPatienceOfPeople;
    if (const Status asked = ask_leader(flags.address, *leader, patience, *credentials, report);
        !asked.ok()) {
      report.set_trouble("the leader " + leader->name + " could not be asked (" + asked.message() +
                         ")");
    }
  }
  return finish("status", flags.json ? report.json() : report.table());
}

}  // namespace

Verb add_status(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("status", "How a node and its cluster are");
  auto flags = std::make_shared<StatusFlags>();  // shared: with the function that reads it later
  app->add_option("address", flags->address, "Client address (--listen) of any node of the cluster")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  app->add_flag("--json", flags->json,
                "For programs: one object with \"status\", \"members\" and\n"
                "\"members_from\", who knows them so: the leader, if it\n"
                "answers within 250 ms, or else the node that is asked");
  add_credentials(*app, flags->credentials);
  app->footer(
      "Examples:\n"
      "  ram status                      the node that serves clients on 127.0.0.1:6379\n"
      "  ram status 127.0.0.1:6371       another\n"
      "  ram status --json | jq .status.state");
  return {app, [flags] { return run_status(*flags); }};
}

}  // namespace ram::cli
