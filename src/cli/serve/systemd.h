// The readiness protocol of sd_notify(3), for a systemd service of Type=notify. It is one datagram,
// so libsystemd is not linked.
//
// Main thread only.
#pragma once

#include <string_view>

#include "cli/serve/stop_signals.h"
#include "ram/node.h"
#include "ram/status.h"
#include "resp/server.h"

namespace ram::cli {

// Sends `state`, such as "READY=1", to $NOTIFY_SOCKET. Does nothing if that is not set.
// Errors: kUnavailable.
Status notify_systemd(std::string_view state);

bool has_service_manager();

// Returns when the node answers clients, waits for other nodes or an operator, or should stop.
// Until then it keeps systemd from timing out the start.
void wait_until_serving(const Node& node, const resp::Server& front, StopSignals& signals);

// Whether systemd started this very process as a service of Type=notify. If so, no script sees its
// exit code. Needs systemd 248, which sets $SYSTEMD_EXEC_PID.
bool is_systemd_service();

}  // namespace ram::cli
