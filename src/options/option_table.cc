#include "options/option_table.h"

#include <algorithm>
#include <array>

#include "base/limits.h"

namespace ram {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kAddresses = "Addresses";
constexpr std::string_view kSecurity = "Security";
constexpr std::string_view kCluster = "Cluster";
constexpr std::string_view kLimits = "Limits";
constexpr std::string_view kAddress = "HOST:PORT";
constexpr std::string_view kFile = "FILE";

constexpr std::array<std::string_view, 4> kSeverities = {"debug", "info", "warning", "error"};
constexpr std::array<std::string_view, 3> kReads = {"local", "leader", "quorum"};
constexpr std::array<std::string_view, 2> kLeases = {"on", "off"};
constexpr std::array<std::string_view, 2> kWhenFull = {"refuse", "expire-first"};
constexpr std::array<std::string_view, 2> kClusterTls = {"optional", "required"};

// An enumeration whose words stand in its own order.
template <auto kField>
constexpr ChoiceField choice(std::span<const std::string_view> words) {
  return {words, [](const ServeOptions& options) { return static_cast<size_t>(options.*kField); },
          [](ServeOptions& options, size_t which) {
            using Enumeration = std::remove_reference_t<decltype(options.*kField)>;
            options.*kField = static_cast<Enumeration>(which);
          }};
}

constexpr ChoiceField kLeasesField = {
    kLeases, [](const ServeOptions& options) { return options.leases ? size_t{0} : size_t{1}; },
    [](ServeOptions& options, size_t which) { options.leases = which == 0; }};

constexpr ChoiceField kClusterTlsField = {
    kClusterTls,
    [](const ServeOptions& options) {
      return options.cluster_tls_required ? size_t{1} : size_t{0};
    },
    [](ServeOptions& options, size_t which) { options.cluster_tls_required = which == 1; }};

constexpr OptionRow kRows[] = {
    {"config", "", &ServeOptions::config, kFile,
     "Read more options from this file, in TOML:\n"
     "max-memory = \"4GiB\". A flag wins over a variable\n"
     "(RAM_MAX_MEMORY), and that over the file",
     ""},
    {"name", "", &NodeOptions::name, "NAME",
     "What people call this node; a restarted node of the same\n"
     "name takes the old one's place. Default: its address",
     "of 1 to 255 bytes, without spaces"},
    {"log-level", "", choice<&NodeOptions::log_from>(kSeverities), "LEVEL",
     "Log lines of this level and above", ""},

    {"listen", kAddresses, ListenField{&ServeOptions::listen}, "",
     "Where clients reach this node, with the Redis protocol", ""},
    {"tls-listen", kAddresses, ListenField{&ServeOptions::tls_listen}, "",
     "The same with TLS; needs --tls-cert", ""},
    {"http-listen", kAddresses, ListenField{&ServeOptions::http_listen}, "",
     "Where browsers see how this node is, Prometheus reads\n"
     "/metrics, and probes ask /health and /ready. Default: none",
     ""},
    {"cluster-listen", kAddresses, &NodeOptions::cluster_listen, kAddress,
     "Where other nodes reach this node", ""},
    {"advertise", kAddresses, &NodeOptions::advertise, kAddress,
     "What other nodes are told to dial, where that is not\n"
     "--cluster-listen (behind NAT, or listening at 0.0.0.0)",
     ""},
    {"advertise-client", kAddresses, &NodeOptions::advertise_client, kAddress,
     "What is shown as this node's client address, where that\n"
     "is not --listen",
     ""},

    {"password-file", kSecurity, &ServeOptions::password_file, kFile,
     "Has the password that clients need, in a line; of several\n"
     "each is accepted, so it can be changed while they run.\n"
     "Lines that begin with # are comments.\n"
     "Without it only clients of this machine are served, or\n"
     "those of ACL SETUSER",
     ""},
    {"cluster-secret-file", kSecurity, &NodeOptions::cluster_secret_file, kFile,
     "A secret that all nodes know (openssl rand -hex 32), by\n"
     "which they know each other, and which encrypts what they\n"
     "say. Of several, a line each, the first is shown and all\n"
     "are taken",
     ""},
    {"cluster-secret-optional", kSecurity, &NodeOptions::cluster_secret_optional, "",
     "While the nodes of a running cluster are given the secret:\n"
     "take those that have none yet, too",
     ""},
    {"tls-cert", kSecurity, &NodeOptions::tls_cert, kFile,
     "This node's certificate, and the chain behind it (PEM)", ""},
    {"tls-key", kSecurity, &NodeOptions::tls_key, kFile,
     "Its key, if that is not in the same file (PEM)", ""},
    {"tls-ca", kSecurity, &NodeOptions::tls_ca, kFile,
     "Who issues the certificates of nodes and clients (PEM).\n"
     "Nodes without a secret know each other by theirs",
     ""},
    {"cluster-tls", kSecurity, kClusterTlsField, "HOW",
     "required: refuse nodes that prove nothing, as a secret does\n"
     "by itself",
     ""},
    {"insecure", kSecurity, &NodeOptions::insecure, "",
     "Trust everyone who reaches this node: peers beyond loopback\n"
     "need no secret, and clients there no password",
     ""},

    {"join", kCluster, &NodeOptions::join, "HOST:PORT,...",
     "Peer addresses of nodes to form a cluster with. With our\n"
     "own among them: found it together with the others, once.\n"
     "Without: only join. No --join at all: a cluster of one.\n"
     "A name that stands for several nodes founds nothing unless\n"
     "--expect says how many",
     "at most 64 addresses, each once"},
    {"expect", kCluster, &NodeOptions::expect, "N",
     "How many nodes found the cluster, when --join does not list\n"
     "them one by one: a name that stands for all of them, say.\n"
     "The same on all",
     "from 1 to 64 (in C++ 0: not said), and no more than --join has where that has IP addresses "
     "alone"},
    {"found-from", kCluster, &ServeOptions::found_from, kFile,
     "A dump (ram dump) that the cluster takes when it is\n"
     "founded, before it answers anybody. Give it to all\n"
     "founders; where the cluster is there nothing happens",
     ""},
    {"max-voters", kCluster, &NodeOptions::voters_max, "N",
     "Members beyond this many hold all data but have no vote;\n"
     "fixed when the cluster is founded",
     "from 1 to 15 (nodes beyond it are standbys, which hold all data too)",
     [](const ServeOptions& options) {
       return options.voters_max >= 1 && options.voters_max <= kVotersMax;
     }},
    {"failover-after", kCluster, &NodeOptions::failover_after, "",
     "How long a silent leader is waited for; fixed when the\n"
     "cluster is founded",
     "from 20ms to 1m",  // below, a pause is taken for a crash; above, a crash is a long outage
     [](const ServeOptions& options) {
       return options.failover_after >= 20ms && options.failover_after <= 1min;
     }},
    {"owner-timeout", kCluster, &NodeOptions::owner_timeout, "",
     "How long a silent node keeps the keys that its clients own\n"
     "(RAM.OWN); fixed when the cluster is founded",
     "from twice --failover-after to 24h",
     [](const ServeOptions& options) {
       // By default it is as long as it has to be.
       return (options.owner_timeout >= 2 * options.failover_after ||
               options.owner_timeout == NodeOptions().owner_timeout) &&
              options.owner_timeout <= 24h;
     }},
    {"leave-timeout", kCluster, &NodeOptions::leave_timeout, "",
     "How long SIGTERM may take to leave the cluster cleanly,\n"
     "so that nobody waits for this node; 0: not at all",
     "from 0 (stop at once) to 10m",
     [](const ServeOptions& options) {
       return options.leave_timeout >= 0ns && options.leave_timeout <= 10min;
     }},
    {"evict-after", kCluster, &NodeOptions::evict_after, "",
     "While this node leads: a member that is silent for so long\n"
     "is removed. It comes back by itself",
     "from --failover-after to 24h",
     [](const ServeOptions& options) {
       return options.evict_after >= options.failover_after && options.evict_after <= 24h;
     }},
    {"hold-level", kCluster, &NodeOptions::hold_level, "N",
     "Keep the cluster from using what versions with a higher\n"
     "level brought, so that it can go back to the older one\n"
     "(0: that of 0.1). ram status shows levels",
     "from 0 to 255",
     [](const ServeOptions& options) { return options.hold_level.value_or(0) <= UINT8_MAX; }},
    {"reads", kCluster, choice<&NodeOptions::reads>(kReads), "HOW",
     "How this node's reads become current: local (from memory,\n"
     "under a lease), leader (asks it) or quorum (it asks a\n"
     "majority, no clock is trusted); clients may ask for more",
     ""},
    {"leases", kCluster, kLeasesField, "HOW",
     "off: no clock is trusted, every read asks a majority;\n"
     "fixed when the cluster is founded",
     ""},
    {"clock-drift", kCluster, &NodeOptions::clock_drift, "",
     "By how much the rates of two nodes' clocks may differ, 0.2\n"
     "is 20 %; fixed when the cluster is founded",
     "from 0 to 1, and 0.2 means that clocks may differ by 20 %",  // leases get too short beyond
     [](const ServeOptions& options) {
       return options.clock_drift >= 0 && options.clock_drift <= 1;
     }},

    {"request-timeout", kLimits, &NodeOptions::request_timeout, "",
     "How long a command may wait, for a new leader say, before\n"
     "it fails. By default clients are answered within 1.8s, as\n"
     "common ones send their command again after two",
     "above 0 and at most 24h",
     [](const ServeOptions& options) {
       return options.request_timeout > 0ns && options.request_timeout <= 24h;
     }},
    {"max-clients", kLimits, &ServeOptions::clients_max, "N",
     "Connections of clients; one more is refused. Fewer where\n"
     "this process may open too few files (ulimit -Hn)",
     "from 1 to 10000",
     [](const ServeOptions& options) {
       return options.clients_max >= 1 && options.clients_max <= kClientsMax;
     }},
    {"max-memory", kLimits, SizeField{&NodeOptions::memory_bytes_max}, "",
     "Writes that would need more are refused (OOM). Of data;\n"
     "the log of recent writes comes on top: up to 144MiB, and\n"
     "656MiB while a node receives the state. All nodes hold the\n"
     "same: the least of them counts. By default less where there\n"
     "is not so much memory",
     "at least 1MiB"},
    {"when-full", kLimits, choice<&NodeOptions::when_full>(kWhenFull), "HOW",
     "refuse: as --max-memory says; expire-first: keys that have\n"
     "an end go before it, nearest first, so that there is room.\n"
     "The same on all nodes",
     ""},
    {"watch-history", kLimits, SizeField{&NodeOptions::watch_history_bytes}, "",
     "What changed last is kept beside the data for those who\n"
     "watch it (RAM.WATCH) and were away for a moment; 0: nobody\n"
     "can watch",
     "0, or at least 1MiB",
     [](const ServeOptions& options) {
       return options.watch_history_bytes == 0 ||
              (options.watch_history_bytes >= kWatchHistoryBytesMin &&
               options.watch_history_bytes <= SIZE_MAX / 2);  // beyond: below zero
     }},
};

}  // namespace

std::span<const OptionRow> option_table() {
  return kRows;
}

const OptionRow* find_option(std::string_view name) {
  const auto* const found = std::ranges::find(kRows, name, &OptionRow::name);
  return found == std::end(kRows) ? nullptr : found;
}

std::vector<std::string> option_names() {
  std::vector<std::string> names;
  for (const OptionRow& row : kRows) names.emplace_back(row.name);
  return names;
}

Status check_ranges(const ServeOptions& options) {
  for (const OptionRow& row : kRows) {
    if (row.in_range == nullptr || row.in_range(options)) continue;
    return Status::invalid(std::string(row.name) + ": out of range; it must be " +
                           std::string(row.range));
  }
  return {};
}

std::string ranges_as_markdown() {
  std::string rows;
  for (const OptionRow& row : kRows) {
    if (row.range.empty()) continue;
    rows += "| `--" + std::string(row.name) + "` | " + std::string(row.range) + " |\n";
  }
  return rows;
}

}  // namespace ram
