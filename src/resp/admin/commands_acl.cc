// ACL: users and their rights (access/users.h).
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/password.h"
#include "access/users.h"
#include "base/ascii.h"
#include "base/shard_rows.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/completions.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace acl_family {

using access::Account;
using access::kDefaultUser;
using access::kUsersMax;
using access::kUsersTable;
using std::string_view;

constexpr size_t kScanned = 1'024;

// Calls `write` on the front's thread after a read barrier, so it sees every acknowledged write.
template <class Write>
void reply_when_current(ControlCall& call, const Write& write) {
  const Finish finish = call.later();
  Front* const front = &call.front();  // outlives the reply, which is made on its thread
  call.node().fence(call.barrier_options(), [front, finish, write](const Status& status) {
    finish([front, status, write](Reply& reply) {
      if (!status.ok()) return reply.error(status);
      write(*front, reply);
    });
  });
}

// ---- SETUSER, DELUSER ----

// An optimistic change of users, which is retried after a conflict. It runs on the node's thread.
struct Change {
  std::shared_ptr<FrontGroup> fronts;
  Node& node;
  std::shared_ptr<const access::Users> users;  // the front may be gone by then
  Finish finish;
  ReadOptions options;
  std::vector<std::string> names;  // the user to change, or the users to delete
  std::vector<std::string> rules;
  Status (*prepare)(const Change& change, const Moment& moment, Batch& batch);
  void (*answer)(int64_t sum, Reply& reply);  // `sum` adds up the batch's numbers
  bool is_restore = false;                    // it must not apply once the shard has slots
  int attempts = 0;
};
constexpr int kAttemptsMax = 100;

// If no user could change users, the only way to regain access would be to lose the data.
constexpr string_view kNoAdminLeftError =
    "nobody would be left who may change users; first make another one with ACL SETUSER NAME on "
    ">PASSWORD ~* +@all";

constexpr string_view kPasswordOfFile =
    "nothing was changed: ACL SETUSER cannot revoke a password that 'default' has from "
    "--password-file. Edit that file on every node, or disable the user with ACL SETUSER default "
    "off";

bool may_change_users(const access::Users& users, const std::optional<Account>& account) {
  if (!account) return false;
  if (!account->rules.needs_no_password && account->rules.passwords.empty()) return false;
  const std::shared_ptr<const access::User> user = users.user({}, account);
  return user != nullptr && user->may_run("acl|setuser", users.catalogue());
}

// Calls `each` with the name and entry of each user until it returns false.
template <class Each>
void for_each_user(const Moment& moment, Each each) {
  bool goes_on = true;
  uint64_t cursor = 0;
  do {
    cursor = moment.scan(kUsersTable, cursor, kScanned, [&](string_view name, const Found& found) {
      if (goes_on) goes_on = each(name, found);
    });
  } while (cursor != 0 && goes_on);
}

// Makes `batch` conditional on that user being unchanged.
void expect_unchanged(string_view name, const std::optional<Found>& found, Batch& batch) {
  if (found) {
    batch.if_revision(kUsersTable, name, found->revision);
  } else {
    batch.if_absent(kUsersTable, name);
  }
}

// If it returns true, `batch` requires that one such user is unchanged, because two users may lock
// each other out at the same moment.
bool others_may_change_users(const Change& change, const Moment& moment, Batch& batch) {
  const access::Users& users = *change.users;
  const auto may = [&](string_view name, const std::optional<Found>& found) {
    const bool is_other = std::ranges::find(change.names, name) == change.names.end();
    if (!is_other || !may_change_users(users, users.account(name, found))) return false;
    expect_unchanged(name, found, batch);
    return true;
  };
  bool found_one = may(kDefaultUser, moment.get(kUsersTable, kDefaultUser));
  if (found_one) return true;
  for_each_user(moment, [&](string_view name, const Found& found) {
    found_one = may(name, found);
    return !found_one;
  });
  return found_one;
}

Status prepare_user(const Change& change, const Moment& moment, Batch& batch) {
  const std::string& name = change.names[0];
  const access::Users& users = *change.users;
  const std::optional<Found> found = moment.get(kUsersTable, name);
  if (!found && !users.has_room()) {
    return Status::invalid("there are " + std::to_string(kUsersMax) + " users, which is the limit");
  }
  Account account;
  if (found) {
    account = Account::read(found->value);
  } else if (name == kDefaultUser) {
    account.rules = access::Rules::allow_everything();
  }
  const std::vector<string_view> rules(change.rules.begin(), change.rules.end());
  Status changed = account.rules.change(rules, users.catalogue());
  // First, because removing a password that only the file has fails as "does not exist".
  if (name == kDefaultUser && users.would_revoke_password(rules, account.rules)) {
    return Status::invalid(std::string(kPasswordOfFile));
  }
  if (!changed.ok()) return changed;

  const std::optional<Account> before = users.account(name, found);
  const bool stays = before && (!before->rules.is_on || account.rules.is_on) &&
                     (!before->rules.needs_no_password || account.rules.needs_no_password);
  if (!stays) account.session = access::random_digits(16);
  const std::string text = account.text();
  const std::optional<Account> after = users.account(name, Found{.value = text, .revision = 0});
  if (may_change_users(users, before) && !may_change_users(users, after) &&
      !others_may_change_users(change, moment, batch)) {
    return Status::invalid(std::string(kNoAdminLeftError));
  }
  expect_unchanged(name, found, batch);
  batch.put(kUsersTable, name, text);
  return {};
}

Status prepare_deletion(const Change& change, const Moment& moment, Batch& batch) {
  bool could = false;
  for (const std::string& name : change.names) {
    const std::optional<Found> found = moment.get(kUsersTable, name);
    could |= may_change_users(*change.users, change.users->account(name, found));
    expect_unchanged(name, found, batch);
    batch.erase(kUsersTable, name);
  }
  if (!could || others_may_change_users(change, moment, batch)) return {};
  return Status::invalid(std::string(kNoAdminLeftError));
}

void finish_with(const Finish& finish, const Status& failed) {
  finish([failed](Reply& reply) { reply.error(failed); });
}

void attempt(const std::shared_ptr<Change>& change);

void end_attempt(const std::shared_ptr<Change>& change, const Result<BatchResult>& done) {
  if (!done.ok()) return finish_with(change->finish, done.status());
  if (done->outcome != Outcome::kApplied) {
    if (++change->attempts < kAttemptsMax) return attempt(change);
    return finish_with(
        change->finish,
        Status::overloaded("this user keeps being changed by other clients; try again"));
  }
  int64_t sum = 0;
  for (const Answer& one : done->answers) sum += one.number;
  // The reply waits for all fronts, so that no turn that began with the old rights is still
  // running.
  change->fronts->ask<bool>(
      nullptr,
      [](Front& front) {
        front.recheck_rights();
        return true;
      },
      [change, sum](const std::vector<bool>&) {
        change->finish([sum, answer = change->answer](Reply& reply) { answer(sum, reply); });
      });
}

void attempt(const std::shared_ptr<Change>& change) {
  change->node.fence(change->options, [change](const Status& current) {
    if (!current.ok()) return finish_with(change->finish, current);
    Batch batch;
    if (change->is_restore) {
      if (change->node.moment().peek(kShardsTable, kShardSelfKey).exists()) {
        return change->finish([](Reply& reply) { reply.error(kRestoreIsOver); });
      }
      batch.if_absent(kShardsTable, kShardSelfKey);
    }
    const Status wrong = change->prepare(*change, change->node.moment(), batch);
    if (!wrong.ok()) return finish_with(change->finish, wrong);
    std::vector<Node::Call> calls;
    calls.push_back({std::move(batch),
                     [change](const Result<BatchResult>& done) { end_attempt(change, done); }});
    calls.back().restarts_timeout = true;
    change->node.commit(std::move(calls), {.timeout = change->options.timeout});
  });
}

void setuser(ControlCall& call, Reply& error) {
  const string_view name = call.words[2];
  if (access::has_blanks(name) || name.size() > access::kUserNameBytesMax) {
    return error.error(access::has_blanks(name)
                           ? "ERR Usernames can't contain spaces or null characters"
                           : "ERR a user's name has at most 255 bytes");
  }
  const Words rules = call.words.subspan(3);
  attempt(std::make_shared<Change>(Change{.fronts = call.server().fronts(),
                                          .node = call.node(),
                                          .users = call.front().acl().shared_users(),
                                          .finish = call.later(),
                                          .options = call.barrier_options(),
                                          .names = {std::string(name)},
                                          .rules = {rules.begin(), rules.end()},
                                          .prepare = prepare_user,
                                          .answer = [](int64_t, Reply& reply) { reply.ok(); },
                                          .is_restore = call.connection().client().is_restoring}));
}

void deluser(ControlCall& call, Reply& error) {
  const Words names = call.words.subspan(2);
  if (std::ranges::find(names, kDefaultUser) != names.end()) {
    return error.error("ERR The 'default' user cannot be removed");
  }
  attempt(std::make_shared<Change>(
      Change{.fronts = call.server().fronts(),
             .node = call.node(),
             .users = call.front().acl().shared_users(),
             .finish = call.later(),
             .options = call.barrier_options(),
             .names = {names.begin(), names.end()},
             .rules = {},
             .prepare = prepare_deletion,
             .answer = [](int64_t sum, Reply& reply) { reply.integer(sum); },
             .is_restore = call.connection().client().is_restoring}));
}

// ---- listing users ----

// All users, by their names.
std::map<std::string, Account> all_users(Front& front) {
  const access::Users& users = front.acl().users();
  const Moment moment = front.node().moment();
  std::map<std::string, Account> all;
  all.emplace(kDefaultUser, *users.account(moment, kDefaultUser));
  for_each_user(moment, [&](string_view name, const Found& found) {
    all.emplace(name, *users.account(name, found));
    return true;
  });
  return all;
}

void list(ControlCall& call, Reply&) {
  reply_when_current(call, [](Front& front, Reply& reply) {
    const std::map<std::string, Account> all = all_users(front);
    reply.array(all.size());
    for (const auto& [name, account] : all) reply.bulk("user " + name + " " + account.rules.text());
  });
}

void users(ControlCall& call, Reply&) {
  reply_when_current(call, [](Front& front, Reply& reply) {
    const std::map<std::string, Account> all = all_users(front);
    reply.array(all.size());
    for (const auto& [name, account] : all) reply.bulk(name);
  });
}

void write_selector(const access::Selector& selector, Reply& reply) {
  reply.field("commands", access::commands_text(selector));
  reply.field("keys", access::keys_text(selector));
  reply.field("channels", access::channels_text(selector));
  // Redis has no such field, so it appears only if the selector restricts the tables.
  if (!selector.all_tables) reply.field("databases", access::tables_text(selector));
}

size_t fields_of(const access::Selector& selector) {
  return selector.all_tables ? 3 : 4;
}

void write_user(const access::Rules& rules, Reply& reply) {
  const access::Selector& own = rules.selectors[0];
  reply.map(3 + fields_of(own));
  reply.bulk("flags");
  reply.set(rules.needs_no_password ? 2 : 1);
  reply.bulk(rules.is_on ? "on" : "off");
  if (rules.needs_no_password) reply.bulk("nopass");
  reply.bulk("passwords");
  reply.array(rules.passwords.size());
  for (const std::string& hash : rules.passwords) reply.bulk(hash);
  write_selector(own, reply);
  reply.bulk("selectors");
  reply.array(rules.selectors.size() - 1);
  for (size_t i = 1; i < rules.selectors.size(); ++i) {
    reply.map(fields_of(rules.selectors[i]));
    write_selector(rules.selectors[i], reply);
  }
}

void getuser(ControlCall& call, Reply&) {
  reply_when_current(call, [name = std::string(call.words[2])](Front& front, Reply& reply) {
    const Moment moment = front.node().moment();
    const std::optional<Account> found = front.acl().users().account(moment, name);
    found ? write_user(found->rules, reply) : reply.null();
  });
}

// Redis' message for this reply. Unlike the error of a denied command, it names what was denied.
std::string told(const access::Verdict& verdict, const Command& command) {
  const std::string nobody = "This user has no permissions to ";
  const std::string what = "'" + std::string(verdict.what) + "'";
  switch (verdict.denial) {
    case access::Denial::kNone:
    case access::Denial::kCommand:
      break;
    case access::Denial::kTable:
      return nobody + "access the " + what + " table";
    case access::Denial::kKey:
      return nobody + "access the " + what + " key";
    case access::Denial::kChannel:
      return nobody + "access the " + what + " channel";
  }
  return nobody + "run the '" + std::string(command.name) + "' command";
}

void write_dry_run(Front& front, const std::vector<std::string>& asked, string_view table,
                   Reply& reply) {
  const std::vector<string_view> words(asked.begin() + 1, asked.end());
  const std::optional<Account> found = front.acl().users().account(front.node().moment(), asked[0]);
  if (!found) return reply.error("ERR User '" + asked[0] + "' not found");
  const Command* const command = find_command(words);
  if (command == nullptr) return reply.error("ERR Command '" + asked[1] + "' not found");
  if (!arity_fits(*command, words)) return reply.error(wrong_arity(*command));
  const access::Rights rights(found->rules, catalogue());
  const access::Verdict verdict = front.acl().request().check(rights, *command, words, table);
  verdict.denial == access::Denial::kNone || command->has(kNoAuth)
      ? reply.ok()
      : reply.bulk(told(verdict, *command));
}

void dryrun(ControlCall& call, Reply&) {
  const Words asked = call.words.subspan(2);
  reply_when_current(call, [words = std::vector<std::string>(asked.begin(), asked.end()),
                            table = std::string(call.table)](Front& front, Reply& reply) {
    write_dry_run(front, words, table, reply);
  });
}

// ---- about this connection, and this node ----

void whoami(ControlCall& call, Reply& reply) {
  reply.bulk(call.connection().login().claimed().name);
}

void cat(ControlCall& call, Reply& reply) {
  if (call.words.size() == 2) {
    reply.array(access::kCategories.size());
    for (const string_view name : access::kCategories) reply.bulk(name);
    return;
  }
  if (call.words.size() > 3) return reply.error(wrong_arity(*find_command(call.words)));
  const access::CategorySet category = access::category_of(call.words[2]);
  if (category == 0) {
    return reply.error("ERR Unknown category '" + std::string(call.words[2].substr(0, 128)) + "'");
  }
  std::vector<string_view> names;
  for (size_t i = 0; i < catalogue().size(); ++i) {
    const access::CatalogueRow& row = catalogue().row(i);
    if ((row.categories & category) != 0) names.push_back(row.name);
  }
  reply.array(names.size());
  for (const string_view name : names) reply.bulk(name);
}

void genpass(ControlCall& call, Reply& reply) {
  constexpr int64_t kBitsMax = 4096;
  if (call.words.size() > 3) return reply.error(wrong_arity(*find_command(call.words)));
  const std::optional<int64_t> bits = call.words.size() == 2 ? 256 : parse_i64(call.words[2]);
  if (!bits) return reply.error(kNotAnInteger);
  if (*bits <= 0 || *bits > kBitsMax) {
    return reply.error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
  }
  reply.bulk(access::random_digits(static_cast<size_t>(*bits + 3) / 4));
}

void write_denied(const AclLogEntry& denied, Instant now, Reply& reply) {
  const std::chrono::duration<double> age = now - denied.at;
  reply.map(7);
  reply.field("count", denied.count);
  reply.field("reason", denied.reason);
  reply.field("context", denied.context);
  reply.field("object", denied.object);
  reply.field("username", denied.user);
  reply.field("age-seconds", std::to_string(age.count()));
  reply.field("client-info", denied.client);
}

void log(ControlCall& call, Reply& reply) {
  if (call.words.size() > 3) return reply.error(wrong_arity(*find_command(call.words)));
  AclLog& acl_log = call.server().acl_log();
  if (call.words.size() == 3 && is_word(call.words[2], "RESET")) {
    acl_log.clear();
    return reply.ok();
  }
  const std::optional<int64_t> wanted = call.words.size() == 2 ? 10 : parse_i64(call.words[2]);
  if (!wanted) return reply.error(kNotAnInteger);
  const std::vector<AclLogEntry> entries =
      acl_log.latest(static_cast<size_t>(std::max<int64_t>(*wanted, 0)));
  reply.array(entries.size());
  for (const AclLogEntry& entry : entries) write_denied(entry, call.front().clock().now(), reply);
}

constexpr uint32_t kAboutUs = kLoading | kStale;
constexpr uint32_t kByAdmins = kAboutUs | kAdmin;
constexpr uint32_t kAboutUsers = kByAdmins | kAsksOthers;

const Command kRows[] = {
    row("acl", "subcommand ...", -2, kContainer, "",
        "Users and their rights. Changes apply to all nodes at once.", "", {}, "0.2.0"),
    row("acl|cat", "[category]", -2, kAboutUs, "O(n), n: commands",
        "Lists the ACL categories, or the commands in one category.", "array of bulks", cat,
        "0.2.0"),
    row("acl|deluser", "username [username ...]", -3, kAboutUsers, "O(n), n: users",
        "Deletes users. Their connections, on any node, can run no further commands.",
        "integer: how many users existed", deluser, "0.2.0"),
    row("acl|dryrun", "username command [arg [arg ...]]", -4, kAboutUsers, "O(n), n: rules",
        "Checks whether a user may run a command, without running it.",
        "OK, or a bulk with the reason for the denial", dryrun, "0.2.0"),
    row("acl|genpass", "[bits]", -2, kAboutUs, "O(1)",
        "Generates a random password of 256 bits, or of the given length.", "bulk", genpass,
        "0.2.0"),
    row("acl|getuser", "username", 3, kAboutUsers, "O(n), n: rules", "The rules of a user.",
        "map: flags passwords commands keys channels selectors; databases if it may not use every "
        "table; null if there is no such user",
        getuser, "0.2.0"),
    help_row("acl|help"),
    row("acl|list", "", 2, kAboutUsers, "O(n), n: users",
        "Lists all users, one line each: `user`, the name, and the rules. ACL SETUSER with `reset` "
        "and those rules recreates the user.",
        "array of bulks", list, "0.2.0"),
    row("acl|log", "[count|RESET]", -2, kByAdmins, "O(n), n: entries",
        "The latest requests that this node denied for a missing right or a wrong password.",
        "array of maps: count reason context object username age-seconds client-info; OK for RESET",
        log, "0.2.0"),
    row("acl|setuser", "username [rule [rule ...]]", -3, kAboutUsers, "O(n), n: rules",
        "Creates or changes a user. The rules are those of Redis. In addition, `db=name[,name...]` "
        "allows tables by pattern, `alldbs` (the default) allows all tables, and `resetdbs` none. "
        "When the reply arrives, a revoked right is gone on every node, also for open connections.",
        "OK", setuser, "0.2.0"),
    row("acl|users", "", 2, kAboutUsers, "O(n), n: users", "The names of all users.",
        "array of bulks", users, "0.2.0"),
    row("acl|whoami", "", 2, kAboutUs, "O(1)", "The user that this connection is authenticated as.",
        "bulk", whoami, "0.2.0"),
};

}  // namespace acl_family
}  // namespace

std::span<const Command> acl_commands() {
  return acl_family::kRows;
}

}  // namespace ram::resp
