// Keeps the other users of this machine out of a cluster whose nodes do not authenticate.
//
// Every local user can reach a port on loopback, and a member gets all data, whatever passwords the
// clients need. So the other end of such a link must belong to this process's user. Only the kernel
// is asked, so the peer's version does not matter.
//
// One thread.
#pragma once

#include "ram/status.h"

namespace ram::net {

class LocalPeers {
 public:
  // `has_client_credentials`: the node has a password file or a CA. It then refuses every peer if
  // the system cannot tell who owns a socket, and otherwise accepts every peer in that case.
  explicit LocalPeers(bool has_client_credentials);
  ~LocalPeers();
  LocalPeers(const LocalPeers&) = delete;
  LocalPeers& operator=(const LocalPeers&) = delete;

  // Requires: bytes have arrived on `socket`, because a connection has no owner until it is
  // accepted. Errors: kInvalid, the peer is refused, in words that suit the logs of both nodes;
  // kUnavailable, it has closed the connection, or the check has failed for now.
  Status check(int socket) const;

 private:
  const bool has_client_credentials_;
  // Stays open, so that a check needs no free descriptor. -1: the system cannot tell.
  const int socket_table_;
};

}  // namespace ram::net
