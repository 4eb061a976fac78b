// Who may do what at this server, looked up as any linearizable read is: from this node's memory.
//
// Each turn of the front asks once for each user that sends something. All that is parsed in a turn
// came before it, so a right that was taken away before a request was sent, at whichever node, is
// gone. Rights are made ready once for each change of a user.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "access/users.h"
#include "ram/node.h"
#include "resp/registry/access_request.h"

namespace ram::resp {

// A user that connections are let in as, followed as it changes.
struct Visitor {
  std::string name;
  std::shared_ptr<const access::User> user;  // null: it is off, or gone
  uint64_t changes = 0;                      // of `user`
  // As of the last look: whether this node had all that was acknowledged of it.
  bool is_current = false;

  uint64_t turn = 0;       // of that look
  uint64_t revision = 0;   // of its entry; 0: there is none
  uint64_t passwords = 0;  // the version of this node's own
};

class Guard {
 public:
  // `users` is of `node`, which outlives this.
  Guard(const Node& node, std::shared_ptr<access::Users> users);

  void begin_turn() { ++turn_; }

  // Brings `visitor` up to date, unless that was done in this turn.
  void look_at(Visitor& visitor) {
    if (visitor.turn != turn_) look(visitor);
  }
  // Null: there is no user of that name.
  std::shared_ptr<Visitor> find(std::string_view name);
  const std::shared_ptr<Visitor>& anybody() const { return anybody_; }
  // Whether who says nothing is `default`.
  bool lets_anybody_in();

  // Now and then: forgets whom no connection is let in as.
  void sweep();

  // Whether this node's memory has all that was acknowledged of that user.
  bool is_current(std::string_view name) const;
  // Whether it may tell so at all by itself: if not, only others can say what it misses.
  bool has_lease() const;
  // Whether there are users, as far as this node knows.
  bool has_users() const;

  // Of the state, when this looked last: in this turn, if anything was asked for in it. What goes
  // by another entry need not look again while it is the same.
  uint64_t revision() const { return revision_; }

  access::Users& users() { return *users_; }
  // For who may need them longer than this is there.
  const std::shared_ptr<access::Users>& shared_users() const { return users_; }
  AccessRequest& request() { return request_; }

 private:
  void look(Visitor& visitor);

  const Node& node_;
  const std::shared_ptr<access::Users> users_;
  uint64_t turn_ = 1;
  uint64_t revision_ = 0;
  // Those that were asked for and exist: no more than there are users.
  std::map<std::string, std::shared_ptr<Visitor>, std::less<>> visitors_;
  std::shared_ptr<Visitor> anybody_;  // `default`
  AccessRequest request_;
};

}  // namespace ram::resp
