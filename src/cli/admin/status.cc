// `ram status`: asks one node for its status, and its leader for the list of members.

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/text.h"
#include "cli/admin/status_report.h"
#include "cli/client/client_address.h"
#include "cli/client/resp_client.h"
#include "cli/common/flags.h"
#include "cli/common/verb.h"
#include "options/units.h"

namespace ram::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

struct StatusFlags {
  std::string address;
  bool json = false;
  bool check = false;
  bool wait = false;
  bool allow_degraded = false;
  bool allow_full = false;
  std::vector<std::string> fail_on;
  std::string timeout = "1m";
  CredentialFlags credentials;
};

// Exit codes of --check and --wait, after those that all subcommands have.
constexpr int kExitDegraded = 3;
constexpr int kExitDown = 4;

constexpr milliseconds kPollInterval{100};
constexpr seconds kStatusTimeout{5};
constexpr seconds kLastAttemptTimeout{1};
// The leader is not what was asked for: programs (a probe, whose own time is short) hear of it if
// it is quick, and people, who can see that they wait, if it is there at all.
constexpr milliseconds kLeaderPatienceOfPrograms{250};
constexpr milliseconds kLeaderPatienceOfPeople{2000};

// Replaces the members in `report` with the leader's list.
Status ask_leader(const std::string& typed, const StatusReport::Leader& leader,
                  milliseconds patience, const Credentials& credentials, StatusReport& report) {
  if (leader.client.empty()) return Status::unavailable("it serves no clients");
  if (exposes_password(credentials, typed, leader.client)) {
    return Status::unavailable("a password goes to other machines only with --tls-ca");
  }
  const steady_clock::time_point until = steady_clock::now() + patience;
  Result<RespClient> client = RespClient::connect(leader.client, patience, credentials);
  if (reason_of(client.status()) == Reason::kTlsNotSpoken) {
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

bool fails_on(const StatusFlags& flags, std::string_view code) {
  return std::ranges::count(flags.fail_on, code) > 0;
}

Result<StatusReport> ask_node(const StatusFlags& flags, const Credentials& credentials,
                              milliseconds timeout) {
  Result<RespClient> client = RespClient::connect(flags.address, timeout, credentials);
  if (!client.ok()) return client.status();
  const Result<RespValue> status = client->call({"RAM.STATUS"});
  if (!status.ok()) return status.status();
  const Result<RespValue> members = client->call({"RAM.MEMBERS"});
  if (!members.ok()) return members.status();

  StatusReport report(*status, *members);
  const bool is_check = flags.check || flags.wait;
  // Counting keys takes the node's thread for each table, so health checks go without.
  // A node that has dropped its data would list no table.
  if (!is_check &&
      std::ranges::count(report.codes(), health_code_name(HealthCode::kDataDropped)) == 0) {
    const Result<RespValue> keyspace = client->call({"INFO", "keyspace", "tables"});
    if (keyspace.ok()) report.set_tables(TableSizes(keyspace->text));
  }
  if (const auto leader = report.leader()) {
    // In a fleet, only the leader has that note.
    const bool needs_leader = fails_on(flags, health_code_name(HealthCode::kWritesDelayed));
    const milliseconds patience = (flags.json || is_check) && !needs_leader
                                      ? kLeaderPatienceOfPrograms
                                      : kLeaderPatienceOfPeople;
    if (const Status asked = ask_leader(flags.address, *leader, patience, credentials, report);
        !asked.ok()) {
      report.set_trouble("the leader " + leader->name + " could not be asked (" + asked.message() +
                         ")");
    }
  }
  return report;
}

int health_exit_code(const StatusFlags& flags, const StatusReport& report) {
  // This includes a shard in doubt, which is down: scripts wait for it, and then repair it.
  const bool is_allowed =
      (flags.allow_degraded && report.serves()) || (flags.allow_full && report.allows_restart());
  const bool is_refused = std::ranges::any_of(
      report.codes(), [&flags](const std::string& code) { return fails_on(flags, code); });
  if ((report.health() == Health::kOk || is_allowed) && !is_refused) return kDone;
  return report.health() == Health::kDown ? kExitDown : kExitDegraded;
}

// Scripts compare the output with a line of health, so the advice goes to standard error.
int print_check(const StatusFlags& flags, const StatusReport& report) {
  const int code = health_exit_code(flags, report);
  std::string out = printable(report.health_line()) + "\n";
  std::vector<std::string> advice;
  for (const StatusReport::Advice& one : report.advice()) {
    const std::string line = one.code + ": " + one.text;
    if (!one.is_note) advice.push_back(line);
    advice.insert(advice.end(), one.steps.begin(), one.steps.end());
    if (one.is_note && fails_on(flags, one.code)) out += printable(line) + "\n";
  }
  const int written = finish("status", flags.json ? report.json() : out);
  if (code != kDone && !flags.json) {
    for (const std::string& line : advice) note("status", line);
  }
  return written == kDone ? code : written;
}

// Waiting cures neither a malformed address nor wrong credentials.
bool is_permanent(const Status& failure) {
  return failure.code() == Code::kInvalid ||
         !is_worth_retry(reason_of(failure), Task::kWaitForHealth);
}

bool may_need_other_ca(Reason reason) {
  return reason == Reason::kTlsRequired || reason == Reason::kTlsHandshake ||
         reason == Reason::kTlsNotSpoken || reason == Reason::kCertificateCaUnknown;
}

// Returns the first report that passes the check, or else the last answer.
Result<StatusReport> wait_for_health(const StatusFlags& flags, const Credentials& credentials) {
  const auto timeout = parse_duration(flags.timeout).value_or(seconds(0));
  const steady_clock::time_point start = steady_clock::now();
  const auto left = [&] {
    return std::chrono::ceil<milliseconds>(timeout - (steady_clock::now() - start));
  };
  bool has_hinted = false;
  while (true) {
    Result<StatusReport> report = ask_node(
        flags, credentials, std::clamp<milliseconds>(left(), kLastAttemptTimeout, kStatusTimeout));
    if (report.ok() ? health_exit_code(flags, *report) == kDone : is_permanent(report.status())) {
      return report;
    }
    // This is probably a missing flag, but a node that is stopping can look the same.
    if (!has_hinted && may_need_other_ca(reason_of(report.status()))) {
      has_hinted = true;
      note("status", "still waiting: " + report.status().message());
    }
    if (left() <= milliseconds(0)) {
      const bool is_explained = !report.ok() || (!flags.json && report->advice_explains_wait());
      const std::string waiting = is_explained ? "" : report->waiting_for();
      note("status", "timed out after " + flags.timeout + " (--timeout)" +
                         (waiting.empty() ? "" : "; the node is waiting: " + waiting));
      return report;
    }
    std::this_thread::sleep_for(std::min(kPollInterval, left()));  // tidy: sleep: polls a server
  }
}

int run_status(const StatusFlags& flags) {
  if (flags.allow_degraded && !flags.check && !flags.wait) {
    return fail(kWrongUsage, "status", "--allow-degraded needs --check or --wait");
  }
  if (flags.allow_full && !flags.check && !flags.wait) {
    return fail(kWrongUsage, "status", "--allow-full needs --check or --wait");
  }
  if (!flags.fail_on.empty() && !flags.check && !flags.wait) {
    return fail(kWrongUsage, "status", "--fail-on needs --check or --wait");
  }
  if (flags.wait && flags.address.find(':') == std::string::npos && parse_duration(flags.address)) {
    return fail(kWrongUsage, "status",
                "--wait takes no value; write --wait --timeout " + flags.address);
  }
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return fail("status", credentials.status());
  const Result<StatusReport> report = flags.wait ? wait_for_health(flags, *credentials)
                                                 : ask_node(flags, *credentials, kStatusTimeout);
  if (!report.ok()) return fail("status", report.status());
  if (!flags.check && !flags.wait) {
    return finish("status", flags.json ? report->json() : report->table());
  }
  return print_check(flags, *report);
}

std::string check_health_code(const std::string& word) {
  if (find_health_code(word)) return "";
  std::string all;
  for (const HealthCode code : health_codes()) {
    all.append(all.empty() ? "" : ", ").append(health_code_name(code));
  }
  return "'" + word + "' is not a health code; these are: " + all;
}

std::string check_timeout(const std::string& word) {
  const auto timeout = parse_duration(word);
  return timeout && *timeout >= seconds(0) ? ""
                                           : "'" + word + "' is not a duration; write 30s or 5m";
}

}  // namespace

Verb add_status(CLI::App& ram) {
  CLI::App* app =
      ram.add_subcommand("status", "Show the health and status of a node and its cluster");
  auto flags = std::make_shared<StatusFlags>();  // shared: with the function that reads it later
  add_address(*app, flags->address, "Client address (--listen) of any node of the cluster");
  app->add_flag("--json", flags->json,
                "Print one JSON object. The members are the leader's list\n"
                "if it answers within 250 ms; see \"members_from\"");
  app->add_flag("--check", flags->check, "Print only the health, and set the exit code by it");
  CLI::Option* const wait =
      app->add_flag("--wait", flags->wait,
                    "As --check, but retry until the health is ok, also while\n"
                    "the node does not listen yet");
  app->add_option("--timeout", flags->timeout, "How long --wait retries")
      ->type_name("DURATION")
      ->check(check_timeout)
      ->capture_default_str()
      ->needs(wait);
  app->add_flag("--allow-degraded", flags->allow_degraded,
                "With --check or --wait: succeed if this node's state is\n"
                "ok, even if the cluster is degraded");
  app->add_flag("--allow-full", flags->allow_full,
                "With --check or --wait: succeed if the only faults are full\n"
                "memory, an expired certificate, or that the cluster is not\n"
                "durable. Use it in a rolling restart");
  app->add_option("--fail-on", flags->fail_on,
                  "With --check or --wait: fail while the node reports one of\n"
                  "these health codes, even a note, whatever else is allowed")
      ->type_name("CODE,...")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(check_health_code);
  add_credentials(*app, flags->credentials);
  app->footer(
      "Examples:\n"
      "  ram status                      the node at RAM_ADDRESS, or at 127.0.0.1:6379\n"
      "  ram status 127.0.0.1:6371       another node\n"
      "  ram status --wait --timeout 5m  after a restart\n"
      "  ram status --json | jq .status.health\n\n"
      "Exit codes with --check or --wait: 0 ok, 1 the node could not be asked, 2 wrong usage,\n"
      "3 degraded or a code of --fail-on, 4 down. Without them the code is 0 whenever the node\n"
      "answers.");
  return {app, [flags] { return run_status(*flags); }};
}

}  // namespace ram::cli
