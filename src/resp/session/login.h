// As whom a connection is let in.
//
// Who said nothing is `default` while that needs no password; who proved a password, or was vouched
// for, is that user for as long as it is there and on. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "resp/session/acl_cache.h"

namespace ram::resp {

struct Identity {
  std::shared_ptr<Visitor> visitor;
  std::string certified;  // the name in its certificate; empty: it showed none
  std::string session;    // of the user, when it came in
  bool is_proven = false;
  // From where nobody has to prove anything while `default` has no password: this machine, or
  // anywhere with --insecure.
  bool is_near = true;

  // Who is let in no more is told, once, and its connection closes: so that clients come again,
  // and say who they are.
  bool was_in = false;
  // Whether it is in, as of so many changes of its user.
  bool is_in = false;
  uint64_t changes = 0;
  // As of so many it may have what it subscribes to.
  uint64_t hears_as_of = 0;
};

}  // namespace ram::resp
