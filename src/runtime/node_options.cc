#include "runtime/node_options.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <set>
#include <string>
#include <string_view>

#include "base/host.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/text.h"
#include "base/typed_address.h"
#include "net/address.h"
#include "net/text.h"
#include "options/option_table.h"

namespace ram::node {
namespace {

constexpr size_t kNegativeSizes = std::numeric_limits<ptrdiff_t>::max();
constexpr size_t kNoMemoryLimit = std::numeric_limits<size_t>::max();

Status check_name(std::string_view name) {
  if (name.size() > kNodeNameBytesMax) {
    return Status::invalid("name: " + std::to_string(name.size()) + " bytes; at most " +
                           std::to_string(kNodeNameBytesMax) + " are allowed");
  }
  // Names appear between spaces in tables and log lines.
  if (name.find(' ') != std::string_view::npos || has_controls(name)) {
    return Status::invalid(
        "name: it contains a space or a control character; use letters, digits and - _ . :");
  }
  return {};
}

// The default ports for peers and for clients.
constexpr std::string_view kPeerPort = "7379";
constexpr std::string_view kClientPort = "6379";

// An error names `what`, and suggests what was probably meant if that is evident.
Result<net::Address> parse_address(const std::string& text, const std::string& what,
                                   std::string_view usual_port) {
  Result<net::Address> address = net::Address::parse(text);
  if (address.ok()) return address;
  if (is_socket_path(text)) {
    return Status::invalid(what + ": " + net::in_quotes(text) + advice_for_socket_path(usual_port));
  }
  if (is_several_addresses(text)) {
    return Status::invalid(what + ": " + net::in_quotes(text) + " is more than one address" +
                           (what == "join" ? "; give each an item of its own (--join A:1,B:2)"
                                           : "; write one of them"));
  }
  const std::string meant = normalize_typed_address(text, usual_port);
  if (net::Address::parse(meant).ok()) {
    return Status::invalid(what + ": " + net::in_quotes(text) + " is not HOST:PORT; write " +
                           meant);
  }
  if (const std::string advice = advice_for_lookalike(text); !advice.empty()) {
    return Status::invalid(what + ": " + net::in_quotes(text) + advice);
  }
  return Status::invalid(what + ": " + address.status().message());
}

// A destination needs a port and a host that can be dialled. An error names `what`.
Status check_destination(const std::string& text, const std::string& what) {
  const Result<net::Address> address = parse_address(text, what, kPeerPort);
  if (!address.ok()) return address.status();
  if (text.size() > kAddressBytesMax) {
    return Status::invalid(what + ": longer than " + std::to_string(kAddressBytesMax) + " bytes");
  }
  if (address->port == 0) {
    return Status::invalid(what + ": " + text +
                           " has port 0; name the port where peers are to dial");
  }
  if (is_wildcard(address->host)) {
    return Status::invalid(what + ": nobody can dial " + text +
                           "; name the address of one interface");
  }
  return {};
}

bool peers_prove_themselves(const NodeOptions& options) {
  const bool has_secret = !options.cluster_secret_file.empty() || !options.cluster_secret.empty();
  const bool secret_demanded = has_secret && !options.cluster_secret_optional;
  return secret_demanded || options.cluster_tls_required;
}

Status check_listen(const NodeOptions& options) {
  const Result<net::Address> listen =
      parse_address(options.cluster_listen, "cluster-listen", kPeerPort);
  if (!listen.ok()) return listen.status();
  if (!listen->is_loopback() && !peers_prove_themselves(options) && !options.insecure) {
    return Status::invalid(
        "cluster-listen: " + options.cluster_listen +
        " is beyond loopback, and peers are not authenticated: anyone who can reach it could read "
        "and change everything; " +
        (options.tls_cert.empty()
             ? "give all nodes one secret (--cluster-secret-file)"
             : "have peers show their certificates (--cluster-tls required), give all nodes one "
               "secret (--cluster-secret-file)") +
        ", listen on 127.0.0.1, or pass insecure (--insecure) in a network where everyone is "
        "trusted");
  }
  if (!options.advertise.empty()) return check_destination(options.advertise, "advertise");
  if (is_wildcard(listen->host)) {
    return Status::invalid("cluster-listen: " + options.cluster_listen +
                           " is every interface; set advertise (--advertise HOST:PORT) to the "
                           "address that other nodes should dial");
  }
  return {};
}

Status check_join(const std::vector<std::string>& join) {
  if (join.size() > kJoinListMax) {
    return Status::invalid("join: " + std::to_string(join.size()) + " addresses; at most " +
                           std::to_string(kJoinListMax) +
                           " are allowed, and one is enough to join");
  }
  for (size_t i = 0; i < join.size(); ++i) {
    // An empty item probably comes from an unset variable. Ignoring it would bootstrap a cluster
    // without that node.
    if (join[i].empty()) {
      return Status::invalid(
          "join: an item of the list is empty; write its address, or leave out its comma");
    }
    if (Status status = check_destination(join[i], "join"); !status.ok()) return status;
    if (std::find(join.begin(), join.begin() + static_cast<ptrdiff_t>(i), join[i]) !=
        join.begin() + static_cast<ptrdiff_t>(i)) {
      return Status::invalid("join: " + join[i] + " is listed twice; list each node once");
    }
  }
  return {};
}

Status check_expect(const NodeOptions& options) {
  if (options.expect == 0) return {};
  if (options.expect > kMembersMax) {
    return Status::invalid("expect: " + std::to_string(options.expect) + " nodes; a cluster has " +
                           std::to_string(kMembersMax) + " at most");
  }
  if (options.join.empty()) {
    if (options.wait_for_join) return {};
    return Status::invalid(
        "expect: there is no join list (--join HOST:PORT), so this node would be a cluster of one; "
        "list the nodes that bootstrap the cluster, or a DNS name that resolves to them");
  }
  // An IP address with a port is one node, but a name may resolve to any number of nodes.
  std::set<std::string> nodes;
  for (const std::string& item : options.join) {
    const std::vector<net::Endpoint> endpoint = net::Endpoint::literal(*net::Address::parse(item));
    if (endpoint.empty()) return {};
    nodes.insert(endpoint.front().text());
  }
  if (nodes.size() < options.expect) {
    return Status::invalid(
        "expect: the join list (--join) has the addresses of " + std::to_string(nodes.size()) +
        " of the " + std::to_string(options.expect) +
        " nodes that are to bootstrap the cluster; list all of them, or a DNS name that resolves "
        "to them, or leave expect out to join an existing cluster");
  }
  return {};
}

Status check_non_voting(const NodeOptions& options) {
  if (!options.non_voting) return {};
  if (options.join.empty() && !options.wait_for_join) {
    return Status::invalid(
        "non-voting: this node cannot bootstrap a cluster; name one to join (--join HOST:PORT)");
  }
  return {};
}

Status check_choices(const NodeOptions& options) {
  if (options.reads == Reads::kStale) {
    return Status::invalid(
        "reads: stale is never a node's default; ask for it by connection or by call");
  }
  if (options.reads > Reads::kStale) {
    return Status::invalid("reads: " + std::to_string(static_cast<int>(options.reads)) +
                           " is none of them; set kLocal, kLeader or kQuorum");
  }
  if (options.when_full > WhenFull::kVolatileLfu) {
    return Status::invalid("when-full: " + std::to_string(static_cast<int>(options.when_full)) +
                           " is none of them; set kRefuse or another value of WhenFull");
  }
  return {};
}

Status check_memory(const NodeOptions& options) {
  // A negative value wraps to a size_t this large. -1 is the usual way to ask for no limit.
  if (options.memory_bytes_max > kNegativeSizes && options.memory_bytes_max != kNoMemoryLimit) {
    return Status::invalid(
        "max-memory: below zero; set how many bytes the data may take, or SIZE_MAX for no limit");
  }
  if (options.memory_bytes_max < kMemoryBytesMin) {
    return Status::invalid("max-memory: " + std::to_string(options.memory_bytes_max) +
                           " bytes; at least 1MiB is needed, write for example 512MiB or 4GiB");
  }
  return {};
}

}  // namespace

Status check_options(const NodeOptions& options) {
  if (Status status = check_name(options.name); !status.ok()) return status;
  if (Status status = check_listen(options); !status.ok()) return status;
  if (!options.advertise_client.empty()) {
    const Result<net::Address> client =
        parse_address(options.advertise_client, "advertise-client", kClientPort);
    if (!client.ok()) return client.status();
  }
  if (Status status = check_join(options.join); !status.ok()) return status;
  if (Status status = check_expect(options); !status.ok()) return status;
  if (const std::string& name = options.check_before_bootstrap; !name.empty()) {
    if (Status bad = check_destination(name, "check-before-bootstrap"); !bad.ok()) return bad;
  }
  if (Status status = check_ranges(ServeOptions{{options}}); !status.ok()) return status;
  if (Status status = check_non_voting(options); !status.ok()) return status;
  if (Status status = check_choices(options); !status.ok()) return status;
  return check_memory(options);
}

Status check_split_from(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    if (Status status = check_destination(address, "split-from"); !status.ok()) return status;
  }
  return {};
}

bool allows_unauthenticated_peers(const NodeOptions& options) {
  const Result<net::Address> listen =
      parse_address(options.cluster_listen, "cluster-listen", kPeerPort);
  return listen.ok() && !listen->is_loopback() && !peers_prove_themselves(options);
}

}  // namespace ram::node
