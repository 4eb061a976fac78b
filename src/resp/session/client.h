// A client's settings: what CLIENT, HELLO, SELECT, MULTI, WATCH and RAM.READS show and change.
//
// Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "resp/exec/transaction.h"
#include "resp/push/subscriber.h"
#include "resp/registry/command.h"
#include "resp/session/dump_stream.h"

namespace ram::resp {

class AbsentKeys;

inline constexpr std::string_view kRestoreIsOver =
    "ERR this shard has been initialized or repaired meanwhile, so the restore must stop";

struct Client : SubscriberState {
  std::string address;        // of the client
  std::string local_address;  // that it connected to
  // It needs no password while `default` has none: it is on this machine, or --insecure is set.
  bool is_trusted = true;
  size_t io_thread = 0;  // the number of the thread that serves it
  std::string name;
  std::string library_name;
  std::string library_version;
  Instant connected_at{};
  Instant active_at{};
  const Command* last_command = nullptr;
  uint64_t commands = 0;  // that it has sent so far

  std::string table = "0";
  Reads reads = Reads::kLocal;
  std::unique_ptr<Transaction> transaction;  // null: no MULTI or WATCH is active
  AbsentKeys* absent_keys = nullptr;         // the front's, for WATCH
  bool replies_off = false;
  bool skip_next_reply = false;
  bool skips_this_reply = false;  // while a reply is written
  bool no_evict = false;
  bool no_touch = false;
  bool allows_cross_slot = false;    // a request may have keys of several slots of this shard
  bool is_restoring = false;         // it fills a shard that has no slots (RAM.SHARD RESTORE)
  bool is_monitor = false;           // kept by Monitors
  std::unique_ptr<DumpStream> dump;  // the running dump, if any

  bool in_multi() const { return transaction != nullptr && transaction->is_open; }
  bool subscribes() const { return !topics.empty() || !watches.empty(); }
  bool listens() const { return subscribes() || is_monitor; }
  // A RESP2 client that subscribes may send only a few commands.
  bool only_listens() const { return version == Version::k2 && subscribes(); }
  // The table in which the next command will run.
  std::string_view next_table() const { return in_multi() ? transaction->table : table; }
};

}  // namespace ram::resp
