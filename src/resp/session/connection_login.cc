// Who a client is, and what it may do: the guard's part of a connection.
#include <algorithm>
#include <string>
#include <utility>

#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/session/client_line.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// A client that has not said who it is may send little, and leave little unread. As in Redis.
constexpr Parser::Limits kStrangers{.arguments_max = 10,
                                    .bulk_bytes_max = 16'384,
                                    .inline_bytes_max = 16'384,
                                    .of_strangers = true};
constexpr size_t kStrangersUnreadMax = 16'384;

constexpr std::string_view kNoAuthentication = "NOAUTH Authentication required.";
constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
constexpr std::string_view kOnlyNear =
    "DENIED this node has no password, so it serves its own machine alone, at 127.0.0.1 or ::1: "
    "start it with --password-file, or give a user a password with ACL SETUSER; or start it with "
    "--insecure, where everyone who reaches it is trusted";

std::string_view reason_of(access::Denial denial) {
  switch (denial) {
    case access::Denial::kNone:
    case access::Denial::kCommand:
      break;
    case access::Denial::kTable:
      return "table";
    case access::Denial::kKey:
      return "key";
    case access::Denial::kChannel:
      return "channel";
  }
  return "command";
}

std::string no_permission(const access::Verdict& verdict, const Command& command) {
  const std::string nobody = "NOPERM this user has no permissions to ";
  switch (verdict.denial) {
    case access::Denial::kNone:
      break;
    case access::Denial::kCommand:
      return nobody + "run the '" + std::string(command.name) + "' command";
    case access::Denial::kTable:
      return nobody + "access this table";
    case access::Denial::kKey:
      return nobody + "access one of the keys used as arguments";
    case access::Denial::kChannel:
      return nobody + "access one of the channels used as arguments";
  }
  return {};
}

// Whether `visitor` has a password of this node's file, and all rights for want of an entry. A node
// that has no state yet finds none, whatever the cluster says of `default`.
bool has_rights_unseen(const Visitor& visitor) {
  return visitor.revision == 0 && visitor.user != nullptr && !visitor.user->rules.needs_no_password;
}

// Whether it would be done at a node that has no state, and is more than to ask how that is. A
// stale read might find the state that came a moment after its user was looked for.
bool needs_known_rights(const Command& command, Reads reads) {
  return command.has(kAdmin) || (reads == Reads::kStale && !command.has(kLoading));
}

}  // namespace

const access::User* Connection::user() {
  Identity& identity = client_.identity;
  Visitor& visitor = *identity.visitor;
  front_.guard().look_at(visitor);
  if (identity.changes != visitor.changes) {
    identity.changes = visitor.changes;
    const access::User* const user = visitor.user.get();
    identity.is_in =
        user != nullptr && (identity.is_proven ? identity.session == user->session
                                               : user->rules.needs_no_password && identity.is_near);
  }
  return identity.is_in ? visitor.user.get() : nullptr;
}

std::string_view Connection::log_in(std::string_view name, std::string_view password) {
  const std::shared_ptr<Visitor> visitor = front_.guard().find(name);
  const access::User* const user = visitor == nullptr ? nullptr : visitor->user.get();
  const bool by_nothing = user != nullptr && user->rules.needs_no_password;
  // Without a password `default` is for those who are near, whatever they say.
  const bool is_far = by_nothing && name == access::kDefaultUser && !client_.identity.is_near;
  if (user == nullptr || is_far || !access::accepts(*user, password)) {
    const Instant now = front_.clock().now();
    front_.denials().on_wrong_password(name, client_.address, client_line(*this, now), now);
    return is_far ? kOnlyNear : kWrongPassword;
  }
  become(visitor);
  return {};
}

void Connection::vouch_for(std::string_view name) {
  client_.identity.certified = name;
  log_out();
}

void Connection::become(std::shared_ptr<Visitor> visitor) {
  Identity& identity = client_.identity;
  identity.is_proven = identity.is_in = true;
  identity.session = visitor->user->session;
  identity.changes = visitor->changes;
  identity.hears_as_of = 0;
  identity.visitor = std::move(visitor);
  set_bounds();
}

void Connection::log_out() {
  Identity& identity = client_.identity;
  identity = {.visitor = front_.guard().anybody(),
              .certified = std::move(identity.certified),
              .is_near = identity.is_near};
  const std::shared_ptr<Visitor> named =
      identity.certified.empty() ? nullptr : front_.guard().find(identity.certified);
  if (named != nullptr && named->user != nullptr) return become(named);
  set_bounds();
}

void Connection::set_bounds() {
  is_stranger_ = user() == nullptr;
  parser_.set_limits(is_stranger_ ? kStrangers : front_.options().parser);
}

size_t Connection::output_bytes_max() const {
  const size_t most = front_.output_bytes_max();
  return is_stranger_ ? std::min(most, kStrangersUnreadMax) : most;
}

std::string_view Connection::why_strange() const {
  const bool is_far = front_.guard().lets_anybody_in() && !client_.identity.is_near;
  return is_far ? kOnlyNear : kNoAuthentication;
}

// ---- on the way of a request ----

// As whom the client is, or wants to be.
std::string_view Connection::name_in_question(const Command& command, Words words) const {
  const std::string_view own = client_.identity.visitor->name;
  return command.has(kNoAuth) ? command.needs(words).login.value_or(own) : own;
}

// Whether other nodes are needed for it: then they also say what its user may do by now.
bool Connection::asks_others(const Command& command) const {
  const auto asks = [this](const Command& each) {
    const bool reads = each.is<ReadHandler>();
    if ((reads || each.has(kReadonly)) && client_.reads == Reads::kStale) return false;
    return reads || each.is_data_command() || each.has(kAsksOthers);
  };
  if (!command.is<Exec>()) return asks(command);
  return client_.in_multi() &&
         std::ranges::any_of(client_.transaction->commands,
                             [&asks](const Deferred& each) { return asks(each.command()); });
}

Connection::Admission Connection::look_up(const Command& command, Words words) {
  Guard& guard = front_.guard();
  Visitor& visitor = *client_.identity.visitor;
  guard.look_at(visitor);
  const bool is_guess =
      has_rights_unseen(visitor) && needs_known_rights(command, client_.reads) && user() != nullptr;
  // A cluster that nobody has written to looks the same as none: a fence tells them apart.
  const bool may_lack_state = is_guess && guard.revision() == 0;
  if (fence_ != 0) {
    const Status* const ended = front_.fence_status(fence_);
    if (ended == nullptr) return Admission::kWaits;
    const bool passed = ended->ok();
    const bool lacks_majority =
        may_lack_state && ended->code() == Code::kUnavailable && !asks_others(command);
    if (!passed && !lacks_majority && !refuse(error_line(*ended))) return Admission::kWaits;
    front_.leave_fence(std::exchange(fence_, 0));
    if (!passed) return lacks_majority ? Admission::kTaken : Admission::kRefused;
    looked_up_to_ = fence_covers_;
  }
  if (is_guess && !front_.serves()) {  // users are the last that a dump has
    const bool told = refuse("LOADING waiting for " + std::string(kFoundingFromDump));
    return told ? Admission::kRefused : Admission::kWaits;
  }
  const std::string_view name = name_in_question(command, words);
  const bool is_current = name == visitor.name ? visitor.is_current : guard.is_current(name);
  if (is_current || parsed_ < looked_up_to_) return Admission::kTaken;
  // Without a lease only others know what this node misses. What does without them anyway does not
  // wait for them; nor does anybody where there are no users.
  const bool goes_by_what_is_known = !asks_others(command) || !guard.has_users();
  if (goes_by_what_is_known && !guard.has_lease() && !may_lack_state) return Admission::kTaken;
  fence_ = front_.join_fence(*this);
  fence_covers_ = input_.end();
  return Admission::kWaits;
}

Connection::Admission Connection::admit(const Command& command, Words words) {
  if (const Admission known = look_up(command, words); known != Admission::kTaken) return known;
  Identity& identity = client_.identity;
  const access::User* const user = this->user();
  if (command.has(kNoAuth)) return Admission::kTaken;
  if (user == nullptr) {
    if (!refuse(why_strange())) return Admission::kWaits;
    if (identity.was_in) closing_ = true;
    return Admission::kRefused;
  }
  identity.was_in = true;
  if (user->rights.are_all()) return Admission::kTaken;
  const access::Verdict verdict =
      front_.guard().request().check(user->rights, command, words, client_.next_table());
  if (verdict.denial == access::Denial::kNone) return Admission::kTaken;
  const bool in_transaction = client_.in_multi();
  if (!refuse(no_permission(verdict, command))) return Admission::kWaits;
  const Instant now = front_.clock().now();
  const bool is_command = verdict.denial == access::Denial::kCommand;
  front_.denials().add({.reason = reason_of(verdict.denial),
                        .context = in_transaction ? "multi" : "toplevel",
                        .object = std::string(is_command ? command.name : verdict.what),
                        .user = user->name,
                        .client = client_line(*this, now),
                        .at = now});
  return Admission::kRefused;
}

bool Connection::may_hear() {
  const access::User* const user = this->user();
  Identity& identity = client_.identity;
  if (user == nullptr || identity.hears_as_of == identity.changes) return user != nullptr;
  const auto is_allowed = [&](const Topic& topic) {
    const std::string asked = as_said(topic.kind, "subscribe");
    const std::string_view words[] = {asked, topic.name};
    const Command& command = *find_command(asked);
    return front_.guard().request().check(user->rights, command, words, client_.table).denial ==
           access::Denial::kNone;
  };
  const auto may_watch = [&](const auto& watch) {
    const std::string_view words[] = {"ram.watch", watch.first.key, "PREFIX"};
    return front_.guard()
               .request()
               .check(user->rights, *find_command(words[0]),
                      Words(words).first(watch.first.is_prefix ? 3 : 2), watch.first.table)
               .denial == access::Denial::kNone;
  };
  if (!std::ranges::all_of(client_.topics, is_allowed)) return false;
  if (!std::ranges::all_of(client_.watches, may_watch)) return false;
  identity.hears_as_of = identity.changes;
  return true;
}

void Connection::look_at_rights() {
  if ((client_.listens() || owner_) && !gone_ && !may_hear()) stop();
}

std::string Connection::lost_rights(const Transaction& transaction) {
  const access::User* const user = this->user();
  if (user == nullptr) return std::string(why_strange());
  for (const Deferred& one : transaction.commands) {
    if (one.command().has(kNoAuth)) continue;
    const access::Verdict verdict =
        front_.guard().request().check(user->rights, one.command(), one.words(), one.table());
    if (verdict.denial != access::Denial::kNone) return no_permission(verdict, one.command());
  }
  return {};
}

}  // namespace ram::resp
