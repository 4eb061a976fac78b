// Checks, as far as possible before a node starts, that it can listen on its addresses.
//
// A node joins its cluster as soon as it starts, so a client port that is in use should be detected
// before that. The check is no guarantee: another process may take the port right after it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"

namespace ram::server {

// A listen address of this process, and the option that sets it.
struct Listening {
  std::string_view option;  // without its dashes
  std::string address;      // HOST:PORT; empty: no listener
};

// Returns kInvalid, with a message, if two parts have the same port, so that this process would
// collide with itself. Addresses that are not HOST:PORT are ignored.
Status check_ports_differ(const std::vector<Listening>& parts);

// kUnavailable, with a line, if the host does not resolve or this machine has none of its
// addresses. Both can change while the machine boots.
Status check_address_is_here(const Listening& part);

// Returns kUnavailable, with a message, if the port is in use. Returns OK in all other cases,
// because the listener reports those errors itself.
Status check_port_is_free(const Listening& part);

}  // namespace ram::server
