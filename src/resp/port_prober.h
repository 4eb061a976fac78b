// Finds out whether the process at a peer address answers, has ended, or hangs.
//
// A probe connects and closes its sending side, as a health check does. A running node then closes
// the connection. The kernel of a frozen one accepts it, and nothing follows.
//
// Loop thread only.
#pragma once

#include "net/loop.h"
#include "resp/push/held_switches.h"

namespace ram::resp {

// The result is destroyed before `loop`.
PortProber make_port_prober(net::Loop& loop);

}  // namespace ram::resp
