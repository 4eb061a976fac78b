// Caches the users that the clients of one front are logged in as. They are read from this node's
// memory, like any linearizable read.
//
// Each turn looks up each active user once. Everything that a turn parses arrived before the turn
// began, so a right that was revoked before a request was sent, on any node, is gone. Rights are
// compiled once for each change of a user.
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

// A user that connections are logged in as, kept up to date.
struct CachedUser {
  std::string name;
  std::shared_ptr<const access::User> user;  // null: it is disabled or deleted
  uint64_t changes = 0;                      // of `user`
  // Whether this node had every acknowledged change of the user at the last lookup.
  bool is_current = false;

  uint64_t turn = 0;       // of that lookup
  uint64_t revision = 0;   // of its entry; 0: there is none
  uint64_t passwords = 0;  // the version of this node's own passwords
};

class AclCache {
 public:
  // `users` belongs to `node`, which outlives this.
  AclCache(const Node& node, std::shared_ptr<access::Users> users);

  void begin_turn() { ++turn_; }

  // Brings `cached` up to date, unless that was done in this turn.
  void look_at(CachedUser& cached) {
    if (cached.turn != turn_) look(cached);
  }
  // The same, also if it was.
  void look(CachedUser& cached);
  // Null: there is no user of that name.
  std::shared_ptr<CachedUser> find(std::string_view name);
  const std::shared_ptr<CachedUser>& default_user() const { return default_user_; }
  // Whether a client that does not authenticate is `default`.
  bool lets_anybody_in();

  // Call it periodically. Forgets the users that no connection is logged in as.
  void sweep();

  // Whether this node's memory has every acknowledged change of that user.
  bool is_current(std::string_view name) const;
  // Whether this node has a read lease. Without one, only other nodes can say what it is missing.
  bool has_lease() const;
  // Whether there are users, as far as this node knows.
  bool has_users() const;
  // Whether this node has had a lease, or passed a read barrier, since it started.
  bool was_current() const { return was_current_; }
  void on_read_barrier() { was_current_ = true; }

  // The store's revision at the last lookup, which was in this turn if the turn has had a request.
  // A cache of any other entry stays valid while this is unchanged.
  uint64_t revision() const { return revision_; }

  access::Users& users() { return *users_; }
  // For a caller that may outlive this.
  const std::shared_ptr<access::Users>& shared_users() const { return users_; }
  AccessRequest& request() { return request_; }

 private:
  const Node& node_;
  const std::shared_ptr<access::Users> users_;
  uint64_t turn_ = 1;
  uint64_t revision_ = 0;
  bool was_current_ = false;
  // Only users that were looked up and exist, so the number of users bounds its size.
  std::map<std::string, std::shared_ptr<CachedUser>, std::less<>> cached_users_;
  std::shared_ptr<CachedUser> default_user_;  // `default`
  AccessRequest request_;
};

}  // namespace ram::resp
