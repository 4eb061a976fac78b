// Bounds and facts of a Redis front: ServerOptions has them all, tests shrink them.
#pragma once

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
#include "base/output_buffer_limits.h"
#include "ram/options.h"
#include "ram/status.h"
#include "ram/table.h"
#include "resp/protocol/parser.h"
#include "resp/protocol/words.h"
#include "resp/session/program_options.h"

namespace ram::access {
class Users;
}

namespace ram::resp {

// A request_timeout that common clients wait for: the least patient give up after two seconds. A
// failover with the default settings is waited out.
inline constexpr std::chrono::milliseconds kClientPatience{1'800};

struct FrontOptions {
  Parser::Limits parser;

  // RAM.LEAVE: has this process stop as a signal would, and tells, from any thread and once, how
  // its node left; no later than leave_timeout, which RAM.STATUS shows. Empty: the command is
  // refused.
  std::function<void(Callback<Status> left)> leave;
  Duration leave_timeout{};

  // Connections; one more is answered with an error and closed.
  size_t clients_max = kClientsMax;
  // Of those that are one too many, while they read why; beyond: closed without a word.
  size_t clients_rejected_max = kClientsRejectedMax;
  // Replies that one connection has not read; beyond, its commands wait.
  size_t output_bytes_max = kClientOutputBytesMax;
  // One reply that is gathered before it is sent (KEYS, a large MGET); beyond: an error.
  size_t reply_bytes_max = kClientOutputBytesMax;
  // A connection that has replies to read and reads none for so long is closed.
  Duration unread_max = std::chrono::seconds(60);
  // Replies that all connections together have not read. From a quarter of it on, `turn_bytes_max`
  // stands for `output_bytes_max`; beyond it, connections are closed.
  size_t all_unread_bytes_max = kClientsUnreadBytesMax;

  // What one connection of each class may leave unread; beyond, it is closed.
  OutputBufferLimits output_limits;

  // Commands of all connections that wait for the node, and the bytes of writes among them. Beyond,
  // requests stay unparsed, then unread; a connection that has nothing waiting may always have one.
  // Well below what the node's mailbox takes, so that deep pipelines meet no TRYAGAIN.
  size_t waiting_commands_max = 65'536;
  size_t writing_bytes_max = kMailboxBytesMax / 2;
  // Of one connection. Bounds what a turn costs the others, too.
  size_t waiting_commands_per_client_max = 16'384;

  // In one turn of the loop, before other connections have theirs.
  size_t commands_per_turn = 1'024;
  size_t keys_per_turn = 4'096;
  size_t turn_bytes_max = kClientTurnBytesMax;  // of replies; the one that reaches it is finished

  // A stalled connection with so much unparsed is not read from.
  size_t unparsed_bytes_max = size_t{256} << 10;

  // How long the node may take for a command; empty: as long as the node's own calls may. A client
  // that gives up first may send its command again and have it applied twice: see kClientPatience.
  std::optional<std::chrono::nanoseconds> request_timeout;
  // The same for what this front tries itself, as often as it must.
  Duration patience() const { return request_timeout.value_or(kClientPatience); }

  // Unless the cluster exists already, it is bootstrapped from a dump. Clients wait until then.
  bool bootstraps_from_dump = false;

  // How a connection reads until it says otherwise, and what it may not ask less than.
  Reads reads = Reads::kLocal;

  // Of the node; null: the front makes its own, which knows no passwords of this node.
  std::shared_ptr<access::Users> users;
  // Called about once a second, on the front's thread, with the server's current load.
  std::function<void(uint64_t commands_per_second, size_t clients)> on_sweep;
  // For CONFIG; null: there is no such program.
  std::shared_ptr<ProgramOptions> program;

  // Values from CONFIG SET that CONFIG GET must show as they were given, by name.
  std::map<std::string, std::string, std::less<>> settings;
  // Of each front, for CLIENT TRACKING; empty: the default.
  std::optional<size_t> tracked_keys_max;

  // Later clients count up from it.
  uint64_t first_client_id = 1;

  // What SENTINEL MASTERS calls the master.
  std::string master_name = "mymaster";
  // The version of Redis that INFO and HELLO report.
  std::string redis_version = std::string(kRedisVersion);

  // Shown by INFO.
  std::string allocator = "libc";
  // That this node was started with; 0: not known. See MemoryFigures for the current limits.
  size_t memory_bytes_max = 0;
  // For INFO and CONFIG GET.
  WhenFull when_full = WhenFull::kRefuse;
  uint16_t port = 0;
  // Of the certificate that is shown here and to peers: until when it is good, 0: there is none;
  // and what is to be said of that.
  uint64_t certificate_until_ms = 0;
  std::string certificate_trouble;
};

}  // namespace ram::resp
