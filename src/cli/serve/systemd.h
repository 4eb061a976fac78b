// The readiness protocol of sd_notify(3), for a systemd service of Type=notify. It is one datagram,
// so libsystemd is not linked.
//
// Main thread only, except for notify_systemd().
#pragma once

#include <chrono>
#include <string_view>

#include "base/function_ref.h"
#include "cli/serve/stop_signals.h"
#include "ram/node.h"
#include "ram/status.h"
#include "resp/server.h"

namespace ram::cli {

// Sends `state`, such as "READY=1", to $NOTIFY_SOCKET. Does nothing if that is not set.
// Errors: kUnavailable.
Status notify_systemd(std::string_view state);

bool has_service_manager();

// Returns true when the node answers clients, or waits for other nodes to start. Once a node
// without data has met a member, only its join counts, so that a rollout stops at a node that is
// refused. Returns false if the node should stop. Meanwhile it extends systemd's timeout while the
// node loads or copies its data.
bool wait_until_serving(const Node& node, const resp::Server& front, StopSignals& signals);

// Calls `stop`, and meanwhile extends systemd's timeout while a successor copies the data.
Status stop_under_systemd(const Node& node, std::chrono::nanoseconds leave_timeout,
                          FunctionRef<Status()> stop);

// Whether systemd started this very process as a service of Type=notify. If so, no script sees its
// exit code. Needs systemd 248, which sets $SYSTEMD_EXEC_PID.
bool is_systemd_service();

}  // namespace ram::cli
