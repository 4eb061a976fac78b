// Whether a node can listen where it was told to, as far as can be said before it starts.
//
// A node joins its cluster as soon as it starts; that its clients' port is taken should be found
// before. A hint, no promise: someone may take the port a moment later.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"

namespace ram::server {

// Where a part of this process is to listen, and the option that says so.
struct Listening {
  std::string_view option;  // without its dashes
  std::string address;      // HOST:PORT; empty: nowhere
};

// kInvalid, with a line, if two of them have one port: then this process itself would be the other
// one that the port is in use by. OK if they are no HOST:PORTs.
Status check_ports_differ(const std::vector<Listening>& parts);

// kUnavailable, with a line, if the host does not resolve or this machine has none of its
// addresses. Both can change while the machine boots.
Status check_address_is_here(const Listening& part);

// kUnavailable, with a line, if that port is in use. OK in all other cases: who listens there will
// say what is wrong.
Status check_port_is_free(const Listening& part);

}  // namespace ram::server
