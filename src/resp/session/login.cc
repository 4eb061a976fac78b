#include "resp/session/login.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "api/server_port.h"
#include "base/reason.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/session/client_line.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

constexpr std::string_view kNoAuthentication = "NOAUTH Authentication required.";
constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
constexpr std::string_view kLocalOnly =
    "DENIED this node has no password, so it only serves clients at 127.0.0.1 or ::1: start it "
    "with --password-file, or give a user a password with ACL SETUSER; on a trusted network, start "
    "it with --insecure";

// Shorter than the timeout of `ram status`, which must be able to log in at a node that lags.
constexpr Duration kLoginBarrierTimeout = std::chrono::seconds(2);

std::string_view denial_name(access::Denial denial) {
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

// Whether the user has a password from this node's file, and all rights because it has no entry. A
// node that has no data yet finds no entry, whatever the cluster says about `default`.
bool has_rights_unseen(const CachedUser& cached) {
  return cached.revision == 0 && cached.user != nullptr && !cached.user->rules.needs_no_password;
}

// Whether a node without data would run the command, and it does more than report status. A stale
// read could find data that arrived just after its user was looked up.
bool needs_known_rights(const Command& command, Reads reads) {
  if (command.name == "ram.shard|report") return false;  // a repair must hear that it has no data
  return command.has(kAdmin) || (reads == Reads::kStale && !command.has(kLoading));
}

// Whether a node that is still loading its data would give a wrong answer, where LOADING makes the
// client try again: it would find no key, or reject a password.
bool needs_loaded_data(const Command& command, Words words, Reads reads, const CachedUser& cached) {
  if (!command.has(kNoAuth)) return reads == Reads::kStale && !command.has(kLoading);
  const std::optional<std::string_view> login = command.needs(words).login;
  return login && !(*login == cached.name && has_rights_unseen(cached));
}

// A clone loads its users only when it is recovered, so `default` must be able to ask for that. The
// recovery shows no data, and the stored users apply to the next command.
bool recovers_clone(const Command& command, const Status& barrier) {
  return command.name == "ram.recover" && reason_of(barrier) == Reason::kDataDirectory;
}

// Whether the command logs in, or starts a stream of messages. Its effect outlasts the request.
bool grants_access(const Command& command, Words words) {
  if (command.has(kNoAuth)) return command.needs(words).login.has_value();
  if (command.has(kSubscribes)) return !command.name.ends_with("unsubscribe");
  return command.name == "ram.watch" || command.name == "monitor";
}

}  // namespace

Login::Login(Front& front, Connection& connection, const Client& client)
    : front_(front),
      acl_(front.acl()),
      connection_(connection),
      client_(client),
      cached_(acl_.default_user()) {}

Login::~Login() {
  if (fence_ != 0) front_.calls().leave_fence(fence_);
  if (catch_up_call_) front_.calls().release(*catch_up_call_);
}

void Login::follow_user() {
  session_.changes = cached_->changes;
  const access::User* const user = cached_->user.get();
  session_.is_authenticated =
      user != nullptr && (session_.is_proven ? session_.token == user->session
                                             : user->rules.needs_no_password && client_.is_trusted);
}

std::string_view Login::log_in(std::string_view name, std::string_view password) {
  const std::shared_ptr<CachedUser> cached = acl_.find(name);
  const access::User* const user = cached == nullptr ? nullptr : cached->user.get();
  const bool needs_no_password = user != nullptr && user->rules.needs_no_password;
  // Without a password `default` is only for trusted addresses, whatever password they send.
  const bool is_untrusted =
      needs_no_password && name == access::kDefaultUser && !client_.is_trusted;
  if (user == nullptr || is_untrusted || !access::accepts(*user, password)) {
    const Instant now = front_.clock().now();
    front_.server().acl_log().on_wrong_password(name, client_.address,
                                                client_line(connection_, now), now);
    return is_untrusted ? kLocalOnly : kWrongPassword;
  }
  become(cached);
  return {};
}

void Login::certify(std::string_view name) {
  certificate_name_ = name;
  log_out();
}

void Login::become(std::shared_ptr<CachedUser> cached) {
  session_.is_proven = session_.is_authenticated = true;
  session_.token = cached->user->session;
  session_.changes = cached->changes;
  session_.may_listen_as_of = 0;
  cached_ = std::move(cached);
  connection_.apply_login_limits();
}

void Login::log_out() {
  cached_ = acl_.default_user();
  session_ = {};
  const std::shared_ptr<CachedUser> named =
      certificate_name_.empty() ? nullptr : acl_.find(certificate_name_);
  if (named != nullptr && named->user != nullptr) return become(named);
  connection_.apply_login_limits();
}

std::string_view Login::why_unauthenticated() const {
  const bool is_untrusted = acl_.lets_anybody_in() && !client_.is_trusted;
  return is_untrusted ? kLocalOnly : kNoAuthentication;
}

// ---- checking a request ----

// The user that the client is, or wants to log in as.
std::string_view Login::name_in_question(const Command& command, Words words) const {
  const std::string_view own = cached_->name;
  return command.has(kNoAuth) ? command.needs(words).login.value_or(own) : own;
}

// Whether the command needs other nodes anyway, which can then confirm the user's rights too.
bool Login::asks_others(const Command& command) const {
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

Login::Admission Login::look_up(const Command& command, Words words, Position position,
                                Refuse refuse) {
  CachedUser& cached = *cached_;
  acl_.look_at(cached);
  const bool is_guess =
      has_rights_unseen(cached) && needs_known_rights(command, client_.reads) && user() != nullptr;
  const bool has_disk = !front_.options().data_dir.empty();
  // A memory-only node starts empty, which is a state that a stale read may see.
  const bool needs_data = (has_disk || command.has(kNoAuth)) &&
                          needs_loaded_data(command, words, client_.reads, cached);
  // An empty cluster looks the same as a node that has no data yet. A read barrier tells them
  // apart.
  const bool may_lack_state = (is_guess || needs_data) && acl_.revision() == 0;
  // After a restart, the users may be in a part of the directory or log that is not applied yet.
  const bool may_be_loading = (has_disk || needs_data) &&
                              (!acl_.was_current() || acl_.revision() == 0) &&
                              (needs_data || command.has(kAdmin) || asks_others(command));
  const bool needs_barrier = may_lack_state || may_be_loading;
  if (fence_ != 0) {
    const Status* const ended = front_.calls().fence_status(fence_);
    if (ended == nullptr) return Admission::kWaits;
    const bool passed = ended->ok();
    // Before the raise the users are current, unless a dump has yet to restore them.
    const bool is_allowed_early = reason_of(*ended) == Reason::kAwaitsRaise &&
                                  command.has(kLoading) && (!is_guess || front_.server().serves());
    const bool cannot_learn_more =
        is_allowed_early ||
        (needs_barrier && !asks_others(command) &&
         (access::are_users_known(*ended, !may_lack_state) || recovers_clone(command, *ended)));
    if (!passed && !cannot_learn_more && !refuse(error_line(*ended))) return Admission::kWaits;
    front_.calls().leave_fence(std::exchange(fence_, 0));
    if (!passed) return cannot_learn_more ? Admission::kTaken : Admission::kRefused;
    on_barrier(fence_covers_);  // no request has changed the read mode since the join
  }
  if (is_guess && !front_.server().serves()) {  // a dump restores its users last
    const bool told = refuse("LOADING waiting for " + std::string(kBootstrappingFromDump));
    return told ? Admission::kRefused : Admission::kWaits;
  }
  const std::string_view name = name_in_question(command, words);
  const bool is_current = name == cached.name ? cached.is_current : acl_.is_current(name);
  if (is_current || position.request < looked_up_to_) return Admission::kTaken;
  // Without a lease, only other nodes know which changes this node has missed. A command waits for
  // them only if it needs them anyway, and the cluster has users.
  const bool goes_by_what_is_known = !asks_others(command) || !acl_.has_users();
  const bool has_lease = acl_.has_lease();
  if (goes_by_what_is_known && !has_lease && !needs_barrier) {
    if (!grants_access(command, words)) return Admission::kTaken;
    // A command that needs a barrier anyway can use this one.
    if (!asks_others(command)) return catch_up(position);
  }
  if (command.is<WriteHandler>() && !has_lease && !needs_barrier) return Admission::kUnconfirmed;
  join_barrier(position.received);
  return Admission::kWaits;
}

void Login::join_barrier(uint64_t received) {
  if (fence_ != 0) return;
  fence_ = front_.calls().join_fence(connection_.caller(), client_.reads);
  fence_covers_ = received;
}

void Login::on_barrier(uint64_t received) {
  acl_.on_read_barrier();
  looked_up_to_ = received;
  passed_as_ = client_.reads;
}

// Waits for the current users, unless there is no leader to ask. An operator must still be able to
// log in then, and a Sentinel client to subscribe.
Login::Admission Login::catch_up(Position position) {
  NodeCalls& calls = front_.calls();
  if (catch_up_call_) {
    if (!calls.is_done(*catch_up_call_)) return Admission::kWaits;
    calls.release(*catch_up_call_);
    catch_up_call_.reset();
  }
  if (position.request < caught_up_to_) return Admission::kTaken;
  caught_up_to_ = position.received;
  const uint32_t call = catch_up_call_.emplace(calls.begin_call(connection_.caller()));
  catch_up_for_login(front_.node(), kLoginBarrierTimeout,
                     [finish = calls.finish_of(call)] { finish([](Reply&) {}); });
  return Admission::kWaits;
}

// Whether the user is known to have all rights, so that look_up() and check() have nothing to do.
[[gnu::always_inline]] inline bool Login::is_unrestricted(const Command& command) {
  return is_settled() && cached_->user->rights.are_all() && !command.has(kNoAuth) &&
         !needs_known_rights(command, client_.reads);
}

bool Login::allows(const Command& command, Words words) {
  return acl_.request().check(cached_->user->rights, command, words, client_.next_table()).denial ==
         access::Denial::kNone;
}

bool Login::seems_to_allow(const Command& command, Words words) {
  const access::User* const user = this->user();
  return user != nullptr && (user->rights.are_all() || allows(command, words));
}

Login::Admission Login::admit(const Command& command, Words words, Position position,
                              Refuse refuse) {
  if (is_unrestricted(command)) return Admission::kTaken;
  const Admission known = look_up(command, words, position, refuse);
  return known == Admission::kTaken ? check(command, words, refuse) : known;
}

Login::Admission Login::check(const Command& command, Words words, Refuse refuse) {
  const access::User* const user = this->user();
  if (command.has(kNoAuth)) return Admission::kTaken;
  if (user == nullptr) {
    if (!refuse(why_unauthenticated())) return Admission::kWaits;
    if (session_.was_authenticated) connection_.close_after_reply();
    return Admission::kRefused;
  }
  session_.was_authenticated = true;
  if (user->rights.are_all()) return Admission::kTaken;
  const access::Verdict verdict =
      acl_.request().check(user->rights, command, words, client_.next_table());
  if (verdict.denial == access::Denial::kNone) return Admission::kTaken;
  const bool in_transaction = client_.in_multi();
  if (!refuse(no_permission(verdict, command))) return Admission::kWaits;
  const Instant now = front_.clock().now();
  const bool is_command = verdict.denial == access::Denial::kCommand;
  front_.server().acl_log().add({.reason = denial_name(verdict.denial),
                                 .context = in_transaction ? "multi" : "toplevel",
                                 .object = std::string(is_command ? command.name : verdict.what),
                                 .user = user->name,
                                 .client = client_line(connection_, now),
                                 .at = now});
  return Admission::kRefused;
}

bool Login::may_listen() {
  const access::User* const user = this->user();
  if (user == nullptr || session_.may_listen_as_of == session_.changes) return user != nullptr;
  const auto is_allowed = [&](const Topic& topic) {
    const std::string asked = with_kind_prefix(topic.kind, "subscribe");
    const std::string_view words[] = {asked, topic.name};
    const Command& command = *find_command(asked);
    return acl_.request().check(user->rights, command, words, client_.table).denial ==
           access::Denial::kNone;
  };
  const auto may_watch = [&](const auto& watch) {
    const std::string_view words[] = {"ram.watch", watch.first.key, "PREFIX"};
    return front_.acl()
               .request()
               .check(user->rights, *find_command(words[0]),
                      Words(words).first(watch.first.is_prefix ? 3 : 2), watch.first.table)
               .denial == access::Denial::kNone;
  };
  if (client_.is_monitor) {
    const std::string_view words[] = {"monitor"};
    const access::Verdict verdict =
        acl_.request().check(user->rights, *find_command(words[0]), words, client_.table);
    if (verdict.denial != access::Denial::kNone) return false;
  }
  if (!std::ranges::all_of(client_.topics, is_allowed)) return false;
  if (!std::ranges::all_of(client_.watches, may_watch)) return false;
  session_.may_listen_as_of = session_.changes;
  return true;
}

bool Login::may_read(std::string_view table, std::string_view key) {
  const access::User* const user = this->user();
  if (user == nullptr) return false;
  if (user->rights.are_all()) return true;
  static const Command& get = *find_command("get");
  const std::string_view words[] = {get.name, key};
  return acl_.request().check(user->rights, get, words, table).denial == access::Denial::kNone;
}

std::string Login::lost_rights(const Transaction& transaction) {
  const access::User* const user = this->user();
  if (user == nullptr) return std::string(why_unauthenticated());
  if (user->rights.are_all()) return {};
  for (const Deferred& one : transaction.commands) {
    if (one.command().has(kNoAuth)) continue;
    const access::Verdict verdict =
        acl_.request().check(user->rights, one.command(), one.words(), one.table());
    if (verdict.denial != access::Denial::kNone) return no_permission(verdict, one.command());
  }
  return {};
}

}  // namespace ram::resp
