#include "options/option_table.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/eviction_policy.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/output_buffer_limits.h"
#include "base/shard_rows.h"
#include "base/timeouts.h"

namespace ram {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kAddresses = "Addresses";
constexpr std::string_view kSecurity = "Security";
constexpr std::string_view kCluster = "Cluster";
constexpr std::string_view kPersistence = "Persistence";
constexpr std::string_view kLimits = "Limits";
constexpr std::string_view kShards = "Shards";
constexpr std::string_view kAddress = "HOST:PORT";
constexpr std::string_view kFile = "FILE";

constexpr size_t kIoThreadsMax = 64;

constexpr std::array<std::string_view, 4> kSeverities = {"debug", "info", "warning", "error"};
constexpr std::array<std::string_view, 2> kLogFormats = {"text", "json"};
constexpr std::array<std::string_view, 3> kReads = {"local", "leader", "quorum"};
constexpr std::array<std::string_view, 2> kLeases = {"on", "off"};
constexpr std::array<std::string_view, 2> kRedisRoles = {"master", "leader"};
constexpr std::array<std::string_view, 2> kRequired = {"optional", "required"};

// For an enumeration. `words` are in the order of its enumerators.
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
    kRequired,
    [](const ServeOptions& options) {
      return options.cluster_tls_required ? size_t{1} : size_t{0};
    },
    [](ServeOptions& options, size_t which) { options.cluster_tls_required = which == 1; }};

constexpr ChoiceField kTlsAuthClientsField = {
    kRequired,
    [](const ServeOptions& options) { return options.tls_auth_clients ? size_t{1} : size_t{0}; },
    [](ServeOptions& options, size_t which) { options.tls_auth_clients = which == 1; }};

bool is_version_number(std::string_view text) {
  return text.size() <= 16 && text.find_first_not_of("0123456789.") == std::string_view::npos &&
         std::ranges::count(text, '.') == 2 && !text.starts_with('.') && !text.ends_with('.') &&
         text.find("..") == std::string_view::npos;
}

constexpr OptionRow kRows[] = {
    {"config", "", &ServeOptions::config, kFile,
     "Read more options from this TOML file, for example\n"
     "max-memory = \"4GiB\". A flag overrides an environment\n"
     "variable (RAM_MAX_MEMORY), which overrides the file",
     ""},
    {"name", "", &NodeOptions::name, "NAME",
     "The node's name. A restarted node with the same name\n"
     "replaces the old one. Default: its peer address",
     "1 to 255 bytes long, without spaces"},
    {"log-level", "", choice<&NodeOptions::log_from>(kSeverities), "LEVEL",
     "Log messages of this level and above", ""},
    {"log-format", "", choice<&ServeOptions::log_format>(kLogFormats), "FORMAT",
     "text, or json: one object on each line, with time, level\n"
     "and message",
     ""},
    {"master-name", "", &ServeOptions::master_name, "NAME",
     "The master's name in SENTINEL MASTERS and in the events\n"
     "for Sentinel clients",
     "1 to 128 bytes long, without spaces",
     [](const ServeOptions& options) {
       const std::string& name = options.master_name;
       return !name.empty() && name.size() <= 128 &&
              std::ranges::none_of(name, [](unsigned char byte) { return byte <= ' '; });
     }},
    {"redis-cluster", "", &ServeOptions::redis_cluster, "",
     "Answer clients of Redis Cluster, which then discover\n"
     "all nodes and can spread their reads over them",
     ""},
    {"redis-roles", "", choice<&ServeOptions::redis_roles>(kRedisRoles), "ROLES",
     "What INFO, ROLE and HELLO report. master: every node is\n"
     "one. leader: the others are replicas of the leader, and\n"
     "still accept writes",
     ""},
    {"redis-version", "", &ServeOptions::redis_version, "X.Y.Z",
     "The version of Redis that INFO and HELLO report, for\n"
     "libraries that check it. It changes nothing else",
     "three numbers, as in 7.4.0",
     [](const ServeOptions& options) { return is_version_number(options.redis_version); }},

    {"listen", kAddresses, ListenField{&ServeOptions::listen}, "",
     "The addresses for Redis clients. [::] is every interface,\n"
     "with IPv4 and IPv6",
     ""},
    {"tls-listen", kAddresses, ListenField{&ServeOptions::tls_listen}, "",
     "The address for Redis clients with TLS; needs --tls-cert", ""},
    {"http-listen", kAddresses, ListenField{&ServeOptions::http_listen}, "",
     "The address of the web page, Prometheus /metrics, and the\n"
     "/health and /ready probes. Default: none",
     ""},
    {"cluster-listen", kAddresses, &NodeOptions::cluster_listen, kAddress,
     "The address for other nodes", ""},
    {"advertise", kAddresses, &NodeOptions::advertise, kAddress,
     "The address that other nodes dial. Set it behind NAT, or\n"
     "when listening on 0.0.0.0. Default: --cluster-listen",
     ""},
    {"advertise-client", kAddresses, &NodeOptions::advertise_client, kAddress,
     "The client address given to Sentinel clients and to\n"
     "ram status. Default: --listen",
     ""},
    {"advertise-http", kAddresses, &ServeOptions::advertise_http, kAddress,
     "The address that the web pages of other nodes link to.\n"
     "Default: --http-listen",
     ""},

    {"password-file", kSecurity, &ServeOptions::password_file, kFile,
     "The passwords of the user `default`, one on each line.\n"
     "Lines that begin with # are comments. Without this file,\n"
     "`default` can log in only from this machine, unless\n"
     "ACL SETUSER gives it a password",
     ""},
    {"cluster-secret-file", kSecurity, &NodeOptions::cluster_secret_file, kFile,
     "The secret that authenticates nodes and encrypts their\n"
     "traffic (openssl rand -hex 32). If the file has several\n"
     "lines, the node presents the first and accepts all",
     ""},
    {"cluster-secret-optional", kSecurity, &NodeOptions::cluster_secret_optional, "",
     "Also accept nodes without the secret, while you add it\n"
     "to a running cluster",
     ""},
    {"tls-cert", kSecurity, &NodeOptions::tls_cert, kFile, "The node's certificate and its chain",
     ""},
    {"tls-key", kSecurity, &NodeOptions::tls_key, kFile,
     "The private key, if it is not in the --tls-cert file", ""},
    {"tls-key-password-file", kSecurity, &NodeOptions::tls_key_password_file, kFile,
     "A file with the password of that key, if it is encrypted", ""},
    {"tls-ca", kSecurity, &NodeOptions::tls_ca, kFile,
     "The CA of the certificates of nodes and clients, and its\n"
     "revocation lists. Nodes without a cluster secret\n"
     "authenticate each other by certificate",
     ""},
    {"tls-auth-clients", kSecurity, kTlsAuthClientsField, "HOW",
     "required: refuse clients at --tls-listen that have no\n"
     "certificate of --tls-ca (mutual TLS)",
     ""},
    {"cluster-tls", kSecurity, kClusterTlsField, "HOW",
     "required: refuse nodes that do not authenticate. A cluster\n"
     "secret implies this",
     ""},
    {"http-data", kSecurity, &ServeOptions::http_data, "",
     "Show keys and values on the web page to other machines, too.\n"
     "Use it with --tls-cert",
     ""},
    {"https-only", kSecurity, &ServeOptions::https_only, "",
     "With --tls-cert, refuse plain HTTP from other machines,\n"
     "except for /health and /ready. On by default;\n"
     "--https-only=false turns it off",
     ""},
    {"insecure", kSecurity, &NodeOptions::insecure, "",
     "Trust everyone who can reach this node: peers and clients\n"
     "on other machines need no secret or password",
     ""},

    {"join", kCluster, &NodeOptions::join, "HOST:PORT,...",
     "The peer addresses of the cluster. If this node is among\n"
     "them, they bootstrap the cluster together; otherwise it\n"
     "only joins. A DNS name for several nodes needs --expect to\n"
     "bootstrap. Default: a cluster of one",
     "at most 64 addresses, each once"},
    {"expect", kCluster, &NodeOptions::expect, "N",
     "How many nodes bootstrap the cluster, if --join is a DNS\n"
     "name for all of them. Use the same value on all nodes",
     "from 1 to 64 (in C++, 0 is unset), and at most the length of a --join list of IP addresses"},
    {"bootstrap-from", kCluster, &ServeOptions::found_from, kFile,
     "Bootstrap the cluster from this dump (ram dump), RDB file\n"
     "or append-only file before it serves clients. Give it to\n"
     "all initial members. Ignored if the cluster already exists",
     ""},
    {"check-before-bootstrap", kCluster, &NodeOptions::check_before_bootstrap, "NAME:PORT",
     "A DNS name for all nodes, such as a headless Service. While\n"
     "one of them is a member of a cluster, this node joins that\n"
     "cluster and does not bootstrap another",
     ""},
    {"revisions-from-clock", kCluster, &NodeOptions::revisions_from_clock, "",
     "On by default: when all nodes start or restart, revisions\n"
     "continue from the wall clock, so that fencing tokens keep\n"
     "rising. With =false, a new cluster starts at 1",
     ""},
    {"non-voting", kCluster, &NodeOptions::non_voting, "",
     "Hold all data and serve clients, but never vote, lead or\n"
     "bootstrap. Without --max-memory, the node adopts the\n"
     "cluster's limit",
     ""},
    {"no-read-lease", kCluster, &NodeOptions::no_read_lease, "",
     "For a distant node: writes do not wait for it. In return,\n"
     "its reads ask the leader, and it may lack the newest writes",
     ""},
    {"avoid-leading", kCluster, &NodeOptions::avoid_leading, "",
     "For a distant node: vote, but lead only while no other\n"
     "voter can",
     ""},
    {"max-voters", kCluster, &NodeOptions::voters_max, "N",
     "Further members are standbys, with all data and no vote.\n"
     "Fixed at bootstrap",
     "from 1 to 15 (nodes beyond it are standbys, which hold all data too)",
     [](const ServeOptions& options) {
       return options.voters_max >= 1 && options.voters_max <= kVotersMax;
     }},
    {"keep-voters", kCluster, &NodeOptions::keep_voters, "N",
     "Unreachable voters with disks lose their votes only while\n"
     "more than N remain. With 5, five nodes always survive the\n"
     "loss of any two. The leader's value applies",
     "from 3 to --max-voters",
     [](const ServeOptions& options) {
       const size_t least = NodeOptions().keep_voters;
       return options.keep_voters >= least &&
              options.keep_voters <= std::max(least, options.voters_max);
     }},
    {"failover-after", kCluster, &NodeOptions::failover_after, "",
     "The election timeout, which sets the other times: followers\n"
     "wait 0.45 of it for an unreachable leader. Fixed at\n"
     "bootstrap",
     "from 20ms to 1m",  // less takes a pause for a crash; more makes a crash a long outage
     [](const ServeOptions& options) {
       return options.failover_after >= 20ms && options.failover_after <= 1min;
     }},
    {"owner-timeout", kCluster, &NodeOptions::owner_timeout, "",
     "How long an unreachable node keeps its ephemeral keys\n"
     "(RAM.OWN). Fixed at bootstrap",
     "from twice --failover-after to 24h",
     [](const ServeOptions& options) {
       // The default is always valid, because it is raised to the minimum if necessary.
       return (options.owner_timeout >= Timeouts(options.failover_after).owner_timeout_min ||
               options.owner_timeout == NodeOptions().owner_timeout) &&
              options.owner_timeout <= 24h;
     }},
    {"leave-timeout", kCluster, &NodeOptions::leave_timeout, "",
     "How long the node may take to leave the cluster after\n"
     "SIGTERM. The last memory-only voter waits longer while a\n"
     "joiner copies its data. With 0 it stops at once",
     "from 0 (stop at once) to 10m",
     [](const ServeOptions& options) {
       return options.leave_timeout >= 0ns && options.leave_timeout <= 10min;
     }},
    {"stay-while-needed", kCluster, &NodeOptions::stay_while_needed, "",
     "After SIGTERM, a voter with --data-dir keeps voting while\n"
     "the others need it for their quorum, up to --leave-timeout",
     ""},
    {"evict-after", kCluster, &NodeOptions::evict_after, "",
     "The leader removes a member that is unreachable for this\n"
     "long. The member can rejoin by itself",
     "from --failover-after to 24h",
     [](const ServeOptions& options) {
       return options.evict_after >= options.failover_after && options.evict_after <= 24h;
     }},
    {"hold-level", kCluster, &NodeOptions::hold_level, "N",
     "Keep the cluster's format level at or below N, so that\n"
     "an upgrade can be rolled back (5 is version 0.9).\n"
     "ram status shows the levels",
     "from 5 to 255. Remove a lower level; for a rolling upgrade, do that under ram 0.9.0",
     [](const ServeOptions& options) {
       const unsigned level = options.hold_level.value_or(UINT8_MAX);
       return level >= static_cast<unsigned>(kLevelServedMin) && level <= UINT8_MAX;
     }},
    {"reads", kCluster, choice<&NodeOptions::reads>(kReads), "HOW",
     "The read mode: local (from memory, under a read lease),\n"
     "leader (ask the leader) or quorum (ask a majority, and\n"
     "trust no clock). A client may choose a stricter mode",
     ""},
    {"leases", kCluster, kLeasesField, "HOW",
     "off: no read leases, so every read asks a majority and no\n"
     "clock is trusted. Fixed at bootstrap",
     ""},
    {"clock-drift", kCluster, &NodeOptions::clock_drift, "",
     "How much the rates of two nodes' clocks may differ; 0.2 is\n"
     "20 %. Fixed at bootstrap",
     "from 0 to 1, and 0.2 means that clocks may differ by 20 %",  // leases get too short beyond
     [](const ServeOptions& options) {
       return options.clock_drift >= 0 && options.clock_drift <= 1;
     }},
    {"clock-device", kCluster, &NodeOptions::clock_device, "DEVICE",
     "What shows a pause of this virtual machine, so that reads\n"
     "can be local: auto (look for a device), none (the machine is\n"
     "never paused), or a path such as /dev/ptp_kvm",
     ""},

    {"data-dir", kPersistence, &NodeOptions::data_dir, "DIR",
     "Keep a log and snapshots in this directory, so that\n"
     "acknowledged writes survive a power loss of all nodes.\n"
     "Each node needs its own. Default: memory only",
     ""},
    {"no-bootstrap", kPersistence, &NodeOptions::no_bootstrap, "",
     "With an empty --data-dir, wait for a cluster and do not\n"
     "bootstrap one. Set it after the first start, so that\n"
     "missing volumes do not become a new, empty cluster",
     ""},
    {"rename", kPersistence, &NodeOptions::rename, "",
     "Resume although --data-dir belongs to a node of another\n"
     "name, and then take --name",
     ""},
    {"adopt-options", kPersistence, &NodeOptions::adopt_options, "",
     "If this node resumes as its cluster's only member, the\n"
     "cluster takes the given options that are fixed at bootstrap",
     ""},
    {"count-downtime", kPersistence, &NodeOptions::count_downtime, "",
     "TTLs also count the time for which the whole cluster was\n"
     "down, by the wall clock. Use it on all nodes",
     ""},

    {"request-timeout", kLimits, &NodeOptions::request_timeout, "",
     "How long a command may wait, for example for a failover.\n"
     "The default is below the timeouts of common clients. It\n"
     "grows to three times --failover-after, up to 5s",
     "above 0 and at most 24h",
     [](const ServeOptions& options) {
       return options.request_timeout > 0ns && options.request_timeout <= 24h;
     }},
    {"script-timeout", kLimits, &ServeOptions::script_limit, "",
     "How long one run of a script may take. Other writes may\n"
     "have to wait this long. If you set --request-timeout, that\n"
     "is the default",
     "above 0 and at most 24h",
     [](const ServeOptions& options) {
       const auto fits = [](std::chrono::nanoseconds limit) { return limit > 0ns && limit <= 24h; };
       return fits(options.script_limit) && fits(options.script_timeout.value_or(kScriptTimeout));
     }},
    {"max-clients", kLimits, &ServeOptions::clients_max, "N",
     "The limit on client connections. It is lower if the\n"
     "process may not open enough files (ulimit -Hn)",
     "at least 1", [](const ServeOptions& options) { return options.clients_max >= 1; }},
    {"io-threads", kLimits, &ServeOptions::io_threads, "N",
     "The threads that serve Redis clients. Default: one less\n"
     "than the CPUs that this node may use, from 1 to 8",
     "from 1 to 64",
     [](const ServeOptions& options) { return options.io_threads <= kIoThreadsMax; }},
    {"client-output-buffer-limit", kLimits, &ServeOptions::client_output_buffer_limit, "LIMITS",
     "Close a client that has more than HARD unread, or more\n"
     "than SOFT for SECONDS. As in Redis: CLASS HARD SOFT SECONDS\n"
     "for each of the classes normal and pubsub; 0 is no limit",
     "CLASS HARD SOFT SECONDS for the class normal, replica or pubsub, as in 'pubsub 256mb 64mb "
     "60'",
     [](const ServeOptions& options) {
       return OutputBufferLimits().with(options.client_output_buffer_limit).has_value();
     }},
    {"max-memory", kLimits, SizeField{&NodeOptions::memory_bytes_max}, "",
     "The memory limit for data; writes beyond it fail (OOM).\n"
     "Give the process 1.4 times this, plus 64MiB. The lowest\n"
     "limit among the nodes applies. The default is lower on a\n"
     "small machine",
     "at least 1MiB"},
    {"when-full", kLimits, choice<&NodeOptions::when_full>(kEvictionPolicies), "HOW",
     "refuse: writes fail (OOM). expire-first: evict keys with a\n"
     "TTL, soonest expiry first. evict-oldest: evict the least\n"
     "recently written keys. allkeys-lru, allkeys-lfu,\n"
     "volatile-lru, volatile-lfu: as in Redis. Use the same\n"
     "value on all nodes",
     ""},
    {"watch-history", kLimits, SizeField{&NodeOptions::watch_history_bytes}, "",
     "Memory for recent changes, so that a watch (RAM.WATCH) can\n"
     "resume after a disconnect. 0 disables watches",
     "0, or at least 1MiB",
     [](const ServeOptions& options) {
       return options.watch_history_bytes == 0 ||
              (options.watch_history_bytes >= kWatchHistoryBytesMin &&
               options.watch_history_bytes <= SIZE_MAX / 2);  // larger values were negative
     }},

    {"shard", kShards, &ServeOptions::shard, "NAME",
     "The shard that this node belongs to; see ram shard --help.\n"
     "Implies --redis-cluster and --redis-roles leader",
     "1 to 64 of a-z, 0-9 and -",
     [](const ServeOptions& options) {
       return options.shard.empty() || is_shard_name(options.shard);
     }},
    {"split-from", kShards, &ServeOptions::split_from, "HOST:PORT,...",
     "The peer addresses of the shard whose data this node\n"
     "copies until ram shard split. Keep the flag afterwards",
     "at most 64 addresses",
     [](const ServeOptions& options) { return options.split_from.size() <= kJoinListMax; }},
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

size_t initial_memory_limit(const NodeOptions& options) {
  const bool is_set =
      options.memory_bytes_max_is_set || options.memory_bytes_max != NodeOptions().memory_bytes_max;
  return options.non_voting && !is_set ? SIZE_MAX : options.memory_bytes_max;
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
