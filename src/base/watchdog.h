// A child process that tells the other members when this process dies, so that they need not wait
// for its lease to end (docs/internals/crash-notices.md).
//
// The two processes share one page. When the node dies, the watchdog sets the flag `revoked` there,
// and only then sends a token that was secret until then. So a member that has the token knows that
// this process has no valid lease, even if some of its threads still run.
//
// A process has at most one watchdog, and only a program may start it: a library must not fork its
// host. After start(), one thread at a time may use it; any thread may load the flag.
#pragma once

#include <netinet/in.h>

#include <atomic>
#include <span>
#include <string_view>

#include "base/clock.h"
#include "ram/status.h"

namespace ram::watchdog {

// A member's peer address. An IPv4 address is a sockaddr_in in the same bytes.
using Target = sockaddr_in6;

// Forks the watchdog. It tries to deliver its notices for at most `patience`.
// Requires: called once, on the main thread, before any other thread starts.
Status start(Duration patience);
// Ends the watchdog, if there is one, without a notice.
void dismiss();

// Null unless start() has succeeded. The flag is never cleared, and lives as long as the process.
const std::atomic<bool>* revoked();

// The rest requires that start() has succeeded.

// Do not copy it: its page is excluded from core dumps.
std::string_view token();
// Replaces the addresses to notify. At most kMembersMax are used.
void set_targets(std::span<const Target> targets);
// Reaps the watchdog if it has died. Returns true once in that case.
bool take_death();
// Ends a process whose crash has been reported.
[[noreturn]] void abort_revoked();

}  // namespace ram::watchdog
