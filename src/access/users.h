// Who may come in at this node, and what they may do then. One for a node; whatever lets people in
// asks it: the Redis front, pages, certificates.
//
//   std::shared_ptr<const access::User> user = users.log_in(name, password);  // HTTP Basic, say
//   if (user == nullptr) ...                               // 401: no such pair
//   if (!user->may_run("info", users.catalogue())) ...     // 403
//
//   if (users.lets_anybody_in()) ...                       // nobody has to say who he is
//   user = users.find(name);                               // whoever proved it otherwise: the
//                                                          // verified name of a certificate
//
// Users are in the log, in a table of the system's own (base/table_name.h): a key is a name, its
// value what sessions are told apart by and a line of rules. `default` is there without an entry,
// and may do anything then. To copy users: each line of ACL LIST, "user NAME RULES...", is made
// again by ACL SETUSER NAME reset RULES...
//
// Thread-safe. What is asked is answered from this node's memory at once: where it matters that a
// right is gone everywhere the moment it is taken, ask node.fence() before.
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
// Beyond, ACL SETUSER makes no new ones.
inline constexpr size_t kUsersMax = 10'000;

// A user that is on, as of one moment.
struct User {
  User(std::string its_name, std::string its_session, Rules its_rules, const Catalogue& catalogue);

  // A command by its name in lower case: "info", "client|list".
  bool may_run(std::string_view command, const Catalogue& catalogue) const;

  std::string name;
  // Another one once the user was away, off, or had to show no password meanwhile: who came in
  // before has to come in again.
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

  // Null: there is none of that name, or it is off.
  std::shared_ptr<const User> find(std::string_view name) const;
  // Null: not this password either.
  std::shared_ptr<const User> log_in(std::string_view name, std::string_view password) const;
  // Whether who says nothing is `default`.
  bool lets_anybody_in() const;

  // Whether there are fewer than kUsersMax. Cost: O(1) on the node's thread.
  bool has_room() const;

  // From now on these are passwords of `default` at this node, whatever the cluster knows of it;
  // while there are any, one is asked for. Hashes (access/password.h).
  void set_passwords(std::vector<std::string> hashes);
  bool has_passwords() const;
  // Whether `words` of ACL SETUSER default, which result in the rules `after`, ask to revoke one of
  // them. No rule can do that.
  bool would_revoke_password(std::span<const std::string_view> words, const Rules& after) const;
  // Changes with them.
  uint64_t passwords_version() const { return passwords_version_.load(std::memory_order_acquire); }

  // As of `moment`, with the passwords of this node. Nothing: there is none.
  std::optional<Account> account(const Moment& moment, std::string_view name) const;
  // The same of what was found in the table.
  std::optional<Account> account(std::string_view name, const std::optional<Found>& found) const;
  // Null if it is off.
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

// Whether `password` is one of the user's, or any will do.
bool accepts(const User& user, std::string_view password);

}  // namespace ram::access
