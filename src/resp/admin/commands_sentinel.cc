// SENTINEL: Sentinel clients discover here which node to use, and where to fail over. Each node
// answers like a Sentinel that monitors the cluster. The master is the leader or, while there is no
// leader, the node that is asked. All other nodes are replicas.
//
// Every node accepts every command, so a client that learns late of a new leader loses nothing. A
// node that does not serve names no master, and clients then ask the next node.
//
// Each member advertises one client address, either with TLS or without. A client that uses the
// other transport learns only of the node that it asks, at the address that it connected to.
//
// Source: redis.io, "Sentinel client spec", and what the libraries named in
// docs/programming/clients.md read.
#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/host.h"
#include "resp/admin/health.h"
#include "resp/admin/shard.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/push/sentinel_events.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace sentinel_family {

bool is_up(const Member& member) {
  return member.state == MemberState::kUp || member.state == MemberState::kCatchingUp;
}

// The members that clients can reach, as the asked node sees them.
class WatchedCluster {
 public:
  // `unadvertised_address`: see Client.
  WatchedCluster(const NodeStatus& status, const std::vector<Member>& all,
                 const std::string& unadvertised_address)
      : self_(status.id), voters_(status.voters) {
    for (const Member& member : all) {
      if (member.voter && is_up(member)) ++voters_up_;
      if (member.state == MemberState::kJoining || !split_host_port(member.client)) continue;
      if (!unadvertised_address.empty() && member.id != self_) continue;
      members_.push_back(member);
      if (!unadvertised_address.empty())
        members_.back().client = with_host(unadvertised_address, member.client);
    }
    if (!resp::is_up(status)) return;
    const auto leads = [](const Member& member) { return member.leader && is_up(member); };
    auto master = std::ranges::find_if(members_, leads);
    if (master == members_.end()) master = std::ranges::find(members_, self_, &Member::id);
    if (master != members_.end()) master_ = &*master;
  }
  WatchedCluster(const WatchedCluster&) = delete;

  // Sentinel clients check the master with ROLE. If that follows the shard, so must this; the two
  // differ when the leader has no port for clients.
  void take_master_of(const std::vector<ShardNode>& shard) {
    if (master_ == nullptr || shard.empty()) return;
    const auto found = std::ranges::find(members_, shard.front().id, &Member::id);
    if (found != members_.end()) master_ = &*found;
  }

  // Null if this node cannot name a master.
  const Member* master() const { return master_; }
  const std::vector<Member>& members() const { return members_; }
  bool is_self(const Member& member) const { return member.id == self_; }
  uint64_t quorum() const { return voters_ / 2 + 1; }
  bool has_quorum() const { return master_ != nullptr && voters_up_ >= quorum(); }
  uint64_t voters_up() const { return voters_up_; }

 private:
  const uint64_t self_;
  const uint64_t voters_;
  uint64_t voters_up_ = 0;
  std::vector<Member> members_;
  const Member* master_ = nullptr;
};

// Calls `write` with the WatchedCluster, on the front's thread.
template <class Write>
void look(ControlCall& call, Write write) {
  const Finish finish = call.later();
  Node& node = call.node();
  node.status([&node, finish, write = std::move(write),
               follows_shard = call.front().options().roles_follow_leader,
               unadvertised_address = call.connection().client().unadvertised_address](
                  const Result<NodeStatus>& status) {
    if (!status.ok()) {
      return finish([why = status.status()](Reply& reply) { reply.error(why); });
    }
    node.members(answer_with(finish, [status = *status, write, follows_shard, unadvertised_address](
                                         const std::vector<Member>& members, Reply& reply) {
      WatchedCluster watched(status, members, unadvertised_address);
      if (follows_shard) watched.take_master_of(shard_of(status.id, members, {}));
      write(watched, reply);
    }));
  });
}

// ---- replies ----

void write_address(const Member& member, Reply& reply) {
  const HostPort address = *split_host_port(member.client);
  reply.bulk(address.host);
  reply.bulk(address.port);
}

std::string flags_of(std::string_view role, const Member& member) {
  return std::string(role) + (is_up(member) ? "" : ",s_down,disconnected");
}

// Writes the fields that a master, a replica and a Sentinel share. `more` other fields must follow.
void write_head(std::string_view name, std::string_view role, const Member& member, size_t more,
                Reply& reply) {
  const HostPort address = *split_host_port(member.client);
  reply.map(5 + more);
  reply.field("name", name);
  reply.field("ip", address.host);
  reply.field("port", address.port);
  reply.field("runid", hex_of(member.id));
  reply.field("flags", flags_of(role, member));
}

void write_master(std::string_view name, const WatchedCluster& watched, Reply& reply) {
  write_head(name, "master", *watched.master(), 4, reply);
  reply.field("role-reported", "master");
  const std::string others = std::to_string(watched.members().size() - 1);
  reply.field("num-slaves", others);
  reply.field("num-other-sentinels", others);
  reply.field("quorum", std::to_string(watched.quorum()));
}

void write_replica(const Member& member, const Member& master, Reply& reply) {
  write_head(member.client, "slave", member, 5, reply);
  reply.field("role-reported", "slave");
  const HostPort address = *split_host_port(master.client);
  reply.field("master-host", address.host);
  reply.field("master-port", address.port);
  reply.field("master-link-status", is_up(member) ? "ok" : "err");
  reply.field("slave-priority", "100");
}

// ---- commands ----

// Notes the name of the master in the request, so that events are sent under it.
void note_name(const ControlCall& call) {
  call.server().master_names().note(call.words[2]);
  // Jedis asks on the connection on which it subscribes. ioredis never does.
  SentinelLibrary& library = call.connection().client().sentinel_library;
  if (library == SentinelLibrary::kUnknown) library = SentinelLibrary::kOther;
}

void get_master_address(ControlCall& call, Reply&) {
  note_name(call);
  look(call, [](const WatchedCluster& watched, Reply& reply) {
    if (watched.master() == nullptr) return reply.null_array();
    reply.array(2);
    write_address(*watched.master(), reply);
  });
}

void masters(ControlCall& call, Reply&) {
  const std::string name = call.front().options().master_name;
  look(call, [name](const WatchedCluster& watched, Reply& reply) {
    reply.array(watched.master() == nullptr ? 0 : 1);
    if (watched.master() != nullptr) write_master(name, watched, reply);
  });
}

void master(ControlCall& call, Reply&) {
  note_name(call);
  const std::string name(call.words[2]);
  look(call, [name](const WatchedCluster& watched, Reply& reply) {
    if (watched.master() == nullptr) return reply.error("ERR No such master with that name");
    write_master(name, watched, reply);
  });
}

void replicas(ControlCall& call, Reply&) {
  note_name(call);
  look(call, [](const WatchedCluster& watched, Reply& reply) {
    const Member* const master = watched.master();
    reply.array(master == nullptr ? 0 : watched.members().size() - 1);
    if (master == nullptr) return;
    for (const Member& member : watched.members()) {
      if (&member != master) write_replica(member, *master, reply);
    }
  });
}

void sentinels(ControlCall& call, Reply&) {
  note_name(call);
  look(call, [](const WatchedCluster& watched, Reply& reply) {
    const auto& all = watched.members();
    const auto is_self = [&](const Member& member) { return watched.is_self(member); };
    reply.array(all.size() - static_cast<size_t>(std::ranges::count_if(all, is_self)));
    for (const Member& member : all) {
      if (!is_self(member)) write_head(hex_of(member.id), "sentinel", member, 0, reply);
    }
  });
}

void check_quorum(ControlCall& call, Reply&) {
  look(call, [](const WatchedCluster& watched, Reply& reply) {
    const std::string usable = std::to_string(watched.voters_up()) + " usable Sentinels. ";
    watched.has_quorum()
        ? reply.simple("OK " + usable + "Quorum and failover authorization can be reached")
        : reply.error("NOQUORUM " + usable +
                      "Not enough available Sentinels to reach the majority");
  });
}

void my_id(ControlCall& call, Reply&) {
  call.node().status(answer_with(
      call.later(), [](const NodeStatus& status, Reply& reply) { reply.bulk(hex_of(status.id)); }));
}

constexpr uint32_t kAboutUs = kLoading | kStale | kUnsharded;

const Command kRows[] = {
    row("sentinel", "subcommand ...", -2, kContainer, "",
        "Answers as a Redis Sentinel does, so that clients can find a node and fail over "
        "(docs/programming/clients.md). Any master name is accepted.",
        "", {}, "0.2.0"),
    row("sentinel|ckquorum", "name", 3, kAboutUs, "O(n), n: members",
        "Checks that a majority of the voters is reachable.",
        "a line that begins with OK, or `NOQUORUM`", check_quorum, "0.2.0"),
    row("sentinel|get-master-addr-by-name", "name", 3, kAboutUs, "O(n), n: members",
        "The address of the master: the leader, or this node while there is no leader.",
        "array: host, port; null if this node cannot serve clients", get_master_address, "0.2.0"),
    help_row("sentinel|help"),
    row("sentinel|master", "name", 3, kAboutUs, "O(n), n: members",
        "The address and state of the master.", "map; an error if this node cannot serve clients",
        master, "0.2.0"),
    row("sentinel|masters", "", 2, kAboutUs, "O(n), n: members",
        "Like SENTINEL MASTER, as a list with one entry. Its name is `--master-name`.",
        "array of maps; empty if this node cannot serve clients", masters, "0.2.0"),
    row("sentinel|myid", "", 2, kAboutUs, "O(1)",
        "The ID of this node. It changes at a restart, unless the node resumes from its data "
        "directory.",
        "bulk", my_id, "0.2.0"),
    row("sentinel|replicas", "name", 3, kAboutUs, "O(n), n: members",
        "All nodes but the master. Unlike Redis replicas, they accept writes, and their reads are "
        "not stale.",
        "array of maps", replicas, "0.2.0"),
    row("sentinel|sentinels", "name", 3, kAboutUs, "O(n), n: members",
        "The other nodes, each of which answers as a Sentinel on its client port.", "array of maps",
        sentinels, "0.2.0"),
    row("sentinel|slaves", "name", 3, kAboutUs, "O(n), n: members",
        "The same as SENTINEL REPLICAS.", "array of maps", replicas, "0.2.0"),
};

}  // namespace sentinel_family
}  // namespace

void ask_for_view(Node& node, std::function<void(SentinelView)> tell) {
  node.status([&node, tell = std::move(tell)](const Result<NodeStatus>& status) {
    if (!status.ok()) return tell({});
    node.members([tell, status = *status](const Result<std::vector<Member>>& members) {
      if (!members.ok()) return tell({});
      const sentinel_family::WatchedCluster watched(status, *members, "");
      if (watched.master() == nullptr) return tell({});
      SentinelView view{
          .self = {}, .master = watched.master()->client, .is_up = {}, .peer_address = {}};
      for (const Member& member : watched.members()) {
        if (watched.is_self(member)) view.self = member.client;
        // A restarted node has the address of its old incarnation.
        view.is_up[member.client] |= sentinel_family::is_up(member);
        if (!watched.is_self(member)) view.peer_address[member.client] = member.address;
      }
      tell(std::move(view));
    });
  });
}

std::span<const Command> sentinel_commands() {
  return sentinel_family::kRows;
}

}  // namespace ram::resp
