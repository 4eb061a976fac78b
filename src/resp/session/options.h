// The limits and settings of a Redis front. ServerOptions has all of them; tests use smaller
// limits.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/limits.h"
#include "base/memory_room.h"
#include "base/memory_shares.h"
#include "base/output_buffer_limits.h"
#include "ram/options.h"
#include "ram/status.h"
#include "ram/table.h"
#include "resp/protocol/parser.h"
#include "resp/protocol/words.h"
#include "resp/session/program_options.h"
#include "resp/stats/process_memory.h"

namespace ram::access {
class Users;
}

namespace ram::resp {

// A request_timeout that common clients wait for: the least patient give up after two seconds. It
// is long enough for a failover with the default settings.
inline constexpr std::chrono::milliseconds kClientPatience{1'800};

struct FrontOptions {
  Parser::Limits parser;

  // For RAM.LEAVE. Stops this process as a signal would, and calls `left` with the outcome of
  // leaving the cluster. That call comes once, from any thread, and within leave_timeout, which
  // RAM.STATUS shows. If this is empty, the command is refused.
  std::function<void(Callback<Status> left)> leave;
  Duration leave_timeout{};
  // The same for SHUTDOWN, after which a node with a data directory is still a member.
  std::function<void(Callback<Status> stopped)> shut_down;
  std::string data_dir;  // empty: the node is memory-only

  // The limit on connections. A further one gets an error and is closed.
  size_t clients_max = kClientsDefault;
  // How many connections may be open beyond that. Half of them, up to a few, are reserved for this
  // machine and are served. The others stay only to read their error, and further ones are closed
  // silently.
  size_t clients_rejected_max = kClientsRejectedMax;
  // The unread replies of one connection. Above this limit, its commands wait.
  size_t output_bytes_max = kClientOutputBytesMax;
  // One reply that is gathered before it is sent (KEYS, a large MGET). A larger one is an error.
  size_t reply_bytes_max = kClientOutputBytesMax;
  // A connection that has replies to read and reads none for so long is closed.
  Duration unread_max = std::chrono::seconds(60);
  // What all connections may always hold (front_memory.h). Without a `memory_room`, it is all that
  // they may hold.
  size_t all_unread_bytes_max = kClientsUnreadBytesMax;

  // What one connection of each class may leave unread before it is closed.
  OutputBufferLimits output_limits;

  // The commands of all connections that wait for the node, and the bytes of the writes among them.
  // Above these limits requests are not parsed, and eventually not read. A connection with no
  // waiting command may always start one. The limits are well below the capacity of the node's
  // mailbox, so that deep pipelines get no TRYAGAIN.
  size_t waiting_commands_max = 65'536;
  size_t writing_bytes_max = kMailboxBytesMax / 2;
  // The same for one connection. It also bounds how long its turn delays the others.
  size_t waiting_commands_per_client_max = 16'384;

  // What one connection may do in a turn of the loop, before the others run.
  size_t commands_per_turn = 1'024;
  size_t keys_per_turn = 4'096;
  size_t turn_bytes_max = kClientTurnBytesMax;  // of replies; the one that reaches it is finished

  // While several clients write and each turn adds writes, they are gathered for one commit,
  // up to these limits. A commit costs as much as dozens of writes.
  Duration gather_time_max = std::chrono::microseconds(500);
  size_t gathered_writes_max = 256;
  size_t gathered_bytes_max = size_t{64} << 10;

  // A stalled connection with so much unparsed is not read from.
  size_t unparsed_bytes_max = size_t{256} << 10;

  // How long the node may take for a command; empty: as long as the node's own calls may. A client
  // that gives up first may send its command again and have it applied twice: see kClientPatience.
  std::optional<std::chrono::nanoseconds> request_timeout;
  // The timeout for work that this front retries itself.
  Duration patience() const { return request_timeout.value_or(kClientPatience); }
  // How long one run of a script may take.
  Duration script_timeout = kClientPatience;

  // Unless the cluster exists already, it is bootstrapped from a dump. Clients wait until then.
  bool bootstraps_from_dump = false;

  // The default read mode of a connection, and the weakest that it may choose.
  Reads reads = Reads::kLocal;

  // The node's users. If null, the front creates its own, without this node's passwords.
  std::shared_ptr<access::Users> users;
  // Called about once a second, on one front's thread, with the server's current load.
  std::function<void(uint64_t commands_per_second, size_t clients)> on_sweep;
  // For CONFIG; null: there is no such program.
  std::shared_ptr<ProgramOptions> program;

  // Values from CONFIG SET that CONFIG GET must show as they were given, by name.
  std::map<std::string, std::string, std::less<>> settings;
  // For CLIENT TRACKING; empty: the default.
  std::optional<size_t> tracked_keys_max;

  // Later clients count up from it.
  uint64_t first_client_id = 1;

  // What SENTINEL MASTERS calls the master.
  std::string master_name = "mymaster";
  // Whether clients of Redis Cluster are answered (admin/shard.h).
  bool redis_cluster = false;
  // The name of this node's shard (shard_router.h); empty: the cluster is not sharded.
  std::string shard;
  // Whether INFO, ROLE and HELLO report one master and its replicas (admin/topology.h).
  bool roles_follow_leader = false;
  // The version of Redis that INFO and HELLO report.
  std::string redis_version = std::string(kRedisVersion);

  // Shown by INFO.
  std::string allocator = "libc";
  // That this node was started with; 0: not known. See MemoryFigures for the current limits.
  size_t memory_bytes_max = 0;
  // That of the process (base/memory_room.h), if the server has it to itself; otherwise 0.
  uint64_t memory_room = 0;
  uint64_t (*resident_bytes)() = resp::resident_bytes;
  // False: the allocator cannot tell what a command takes, so long commands take turns.
  bool are_allocations_counted = true;
  // As in ProcessMemory. `memory_room` follows it within a second.
  const std::atomic<uint64_t>* current_room = nullptr;
  // Sets the limits on unread replies and waiting writes to their shares of that room, for this
  // node's own memory limit; 0: it has none.
  void share_memory(uint64_t limit) {
    const MemoryShares shares = MemoryShares::of_server(memory_room, limit == 0 ? SIZE_MAX : limit);
    all_unread_bytes_max = std::min<size_t>(unread_room(memory_room), shares.replies);
    writing_bytes_max = std::min(kMailboxBytesMax / 2, shares.write_payloads());
    memory_shared_for = limit;
  }
  uint64_t memory_shared_for = 0;
  // For INFO and CONFIG GET.
  WhenFull when_full = WhenFull::kRefuse;
  uint16_t port = 0;
  // The expiry time of the certificate that clients and peers see (0: no certificate), and any
  // warning about it.
  uint64_t certificate_until_ms = 0;
  std::string certificate_trouble;
  // Why the changed TLS files, or the changed password file, could not be loaded; empty: nothing
  // failed. The function is thread-safe, and may be null.
  std::string tls_reload_failure;
  std::function<std::string()> password_reload_failure;
};

}  // namespace ram::resp
