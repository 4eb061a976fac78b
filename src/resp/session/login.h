// Which user a connection is logged in as, and whether that user may run a request.
//
// A client that has not authenticated is `default` for as long as that user needs no password. A
// client that has shown a password or a certificate is that user for as long as the user exists and
// is enabled.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "resp/exec/transaction.h"
#include "resp/registry/command.h"
#include "resp/session/acl_cache.h"
#include "resp/session/client.h"

namespace ram::resp {

class Connection;
class Front;

class Login {
 public:
  enum class Admission : uint8_t {
    kTaken,
    kRefused,
    kWaits,  // ask again when the connection runs
    // A plain write, whose user may have changed at another node. Either commit it on the condition
    // that the user is still at revision(), or call join_barrier() and wait.
    kUnconfirmed,
  };
  // Positions in the client's input.
  struct Position {
    uint64_t request;   // where the request begins
    uint64_t received;  // where the input ends so far
  };
  // Replies with an error. Returns false if earlier replies must come first.
  using Refuse = FunctionRef<bool(std::string_view error)>;

  // The references outlive this.
  Login(Front& front, Connection& connection, const Client& client);
  ~Login();
  Login(const Login&) = delete;
  Login& operator=(const Login&) = delete;

  // Null: the client is not authenticated. Valid until the next turn.
  const access::User* user() {
    acl_.look_at(*cached_);
    if (session_.changes != cached_->changes) follow_user();
    return session_.is_authenticated ? cached_->user.get() : nullptr;
  }
  // The error line for a client that is not authenticated.
  std::string_view why_unauthenticated() const;
  // The user that the client claims to be, as last looked up, even if the claim no longer holds.
  const CachedUser& claimed() const { return *cached_; }

  // Returns the error line; empty on success.
  std::string_view log_in(std::string_view name, std::string_view password);
  // The client's certificate has this name. Logs in as that user, if there is one.
  void certify(std::string_view name);
  // Returns to the user that the client had after connecting.
  void log_out();

  // Checks a request against the user's current rights.
  Admission admit(const Command& command, Words words, Position position, Refuse refuse);
  // The same, by the rights that this node knows.
  Admission check(const Command& command, Words words, Refuse refuse);
  // Asks for the read barrier that admit() then waits for. `received`: the end of the input.
  void join_barrier(uint64_t received);
  // A barrier in the client's read mode has just passed. It was requested after the input up to
  // `received` had arrived.
  void on_barrier(uint64_t received);
  // Whether the barrier that has just passed also serves a read that begins at `position`. That
  // holds until forget_barrier(), so that a pipeline that was paused relies on no old barrier.
  bool has_passed_barrier(uint64_t position) const {
    return passed_as_ == client_.reads && position < looked_up_to_;
  }
  void forget_barrier() { passed_as_.reset(); }
  // Whether the client is authenticated, and its rights are known to be current.
  bool is_settled() {
    return user() != nullptr && session_.was_authenticated && cached_->is_current && fence_ == 0;
  }
  // Whether those rights cover a request. A denial is not logged. Requires: user().
  bool allows(const Command& command, Words words);
  // Whether the client is authenticated and may run a request, by the rights that this node knows.
  bool seems_to_allow(const Command& command, Words words);
  // A commit has confirmed that.
  void on_confirmed() { session_.was_authenticated = true; }
  // Of the user's row in this node's memory now; 0: it has none.
  uint64_t revision() {
    acl_.look(*cached_);
    return cached_->revision;
  }
  // The error line if the user may no longer run one of the commands; otherwise empty.
  std::string lost_rights(const Transaction& transaction);
  // Whether the user may still have the client's subscriptions and watches.
  bool may_listen();
  bool may_read(std::string_view table, std::string_view key);

 private:
  // What log_out() resets.
  struct Session {
    std::string token;  // User::session at the login
    bool is_proven = false;
    // A client that loses its login gets one error and is closed, so that it reconnects and
    // authenticates again.
    bool was_authenticated = false;
    bool is_authenticated = false;  // as of `changes` of the user
    uint64_t changes = 0;
    uint64_t may_listen_as_of = 0;  // `changes` when may_listen() last held
  };

  void follow_user();
  void become(std::shared_ptr<CachedUser> cached);
  bool is_unrestricted(const Command& command);
  Admission look_up(const Command& command, Words words, Position position, Refuse refuse);
  Admission catch_up(Position position);
  std::string_view name_in_question(const Command& command, Words words) const;
  bool asks_others(const Command& command) const;

  Front& front_;
  AclCache& acl_;
  Connection& connection_;
  const Client& client_;
  std::shared_ptr<CachedUser> cached_;
  std::string certificate_name_;  // empty: it showed none
  Session session_;

  // Without a lease, a read barrier brings the user up to date. The barrier that is awaited (0:
  // none), the input that it covers, and the input that earlier ones have covered.
  uint64_t fence_ = 0;
  uint64_t fence_covers_ = 0;
  uint64_t looked_up_to_ = 0;
  std::optional<Reads> passed_as_;  // the read mode of the last barrier
  // The same for the barrier of a login or a subscription, which may fail.
  std::optional<uint32_t> catch_up_call_;
  uint64_t caught_up_to_ = 0;
};

}  // namespace ram::resp
