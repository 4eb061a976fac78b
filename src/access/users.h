// Authenticates and authorizes users at this node. A node has one instance, which serves every kind
// of login: the Redis protocol, HTTP pages and client certificates.
//
//   std::shared_ptr<const access::User> user = users.log_in(name, password);  // HTTP Basic, say
//   if (user == nullptr) ...                               // 401: wrong name or password
//   if (!user->may_run("info", users.catalogue())) ...     // 403
//
//   if (users.lets_anybody_in()) ...                       // no login is required
//   user = users.find(name);                               // authenticated otherwise, as by the
//                                                          // verified name of a certificate
//
// Users are replicated through the log, in a system table (base/table_name.h). The key is the
// user's name, and the value is a session token and a line of rules. `default` exists without an
// entry, and may then do anything. To copy users, turn each line of ACL LIST, "user NAME RULES...",
// into ACL SETUSER NAME reset RULES...
//
// Thread-safe. Calls answer at once from this node's memory, which may be stale. If a revocation
// must take effect on all nodes immediately, call node.fence() first.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/catalogue.h"
#include "access/rights.h"
#include "access/rules.h"
#include "base/users_table.h"
#include "ram/moment.h"
#include "ram/node.h"

namespace ram::access {

using ram::kUsersTable;
inline constexpr std::string_view kDefaultUser = "default";
// ACL SETUSER creates no more users than this.
inline constexpr size_t kUsersMax = 10'000;

// A snapshot of an enabled user.
struct User {
  User(std::string its_name, std::string its_session, Rules its_rules, const Catalogue& catalogue);

  // A command by its name in lower case: "info", "client|list".
  bool may_run(std::string_view command, const Catalogue& catalogue) const;

  std::string name;
  // A token that changes if the user was deleted, disabled or needed no password in between.
  // Clients that authenticated before the change must authenticate again.
  std::string session;
  Rules rules;
  Rights rights;
};

// What an entry of the table holds.
struct Account {
  std::string session;
  Rules rules;

  std::string text() const { return session + " " + rules.text(); }
  static Account read(std::string_view text);
};

class Users {
 public:
  // Both outlive this.
  Users(const Node& node, const Catalogue& catalogue) : node_(node), catalogue_(catalogue) {}

  // Returns null if the user does not exist or is disabled.
  std::shared_ptr<const User> find(std::string_view name) const;
  // As find(), but also returns null if the password is wrong.
  std::shared_ptr<const User> log_in(std::string_view name, std::string_view password) const;
  // Whether a client that has not authenticated acts as `default`.
  bool lets_anybody_in() const;

  // Whether there are fewer than kUsersMax. Cost: O(1) on the node's thread.
  bool has_room() const;

  // Sets this node's own passwords for `default`, which apply whatever the cluster stores for that
  // user. While there are any, `default` requires a password. Takes hashes (access/password.h).
  void set_passwords(std::vector<std::string> hashes);
  bool has_passwords() const;
  // Whether `words` of ACL SETUSER default, which result in the rules `after`, ask to revoke one of
  // them. No rule can do that.
  bool would_revoke_password(std::span<const std::string_view> words, const Rules& after) const;
  // Changes whenever this node's passwords change.
  uint64_t passwords_version() const { return passwords_version_.load(std::memory_order_acquire); }

  // Returns the account as of `moment`, with this node's passwords, or nullopt if there is none.
  std::optional<Account> account(const Moment& moment, std::string_view name) const;
  // The same, from a row that the caller has looked up.
  std::optional<Account> account(std::string_view name, const std::optional<Found>& found) const;
  // Returns null if the user is disabled.
  std::shared_ptr<const User> user(std::string_view name, std::optional<Account> account) const;

  const Catalogue& catalogue() const { return catalogue_; }

 private:
  const Node& node_;
  const Catalogue& catalogue_;
  mutable std::mutex mutex_;
  std::vector<std::string> passwords_;  // under mutex_
  std::atomic<uint64_t> passwords_version_{1};
};

// Whether a node that may still be starting knows enough about its users to show data or accept an
// administrator. `barrier` is the result of a read barrier. Without a quorum, the node cannot learn
// more than it has stored.
bool are_users_known(const Status& barrier, bool has_state);

// Whether `password` is one of the user's, or the user needs none.
bool accepts(const User& user, std::string_view password);

}  // namespace ram::access
