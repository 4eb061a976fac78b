#include "cli/admin/shard_definitions.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "access/password.h"
#include "access/users.h"
#include "base/eviction_policy.h"
#include "resp/registry/access_request.h"

namespace ram::cli {
namespace {

// Rules that cannot be read give no rights.
access::Rules rules_in(const std::string& text) {
  Result<access::Rules> rules = access::Rules::read(text);
  return rules.ok() ? std::move(*rules) : access::Rules();
}

access::Rules rules_of_user(const Definitions& definitions, const DefinitionName& user) {
  const auto found = definitions.find(user);
  return found == definitions.end() ? access::Rules() : rules_in(found->second);
}

// The hashes that `default` has from the node's file.
std::set<std::string> file_passwords(const ShardDefinitions& shard) {
  const std::vector<std::string> listed = rules_of_user(shard.listed, default_user()).passwords;
  std::set<std::string> hashes(listed.begin(), listed.end());
  for (const std::string& hash : rules_in(shard.stored_default).passwords) hashes.erase(hash);
  return hashes;
}

// A node with a password file refuses `reset` alone for `default`.
std::vector<std::string> default_user_command(const std::string& text) {
  // `nopass` lets the reset pass. Adding a password and removing it again ends `nopass`.
  const std::string hash(64, '0');
  return definition_command(default_user(), "nopass #" + hash + " !" + hash + " " + text);
}

// Libraries are deleted first, because two may not share a function's name. The connection's own
// user comes late, and `default` last: a shard without data is changed by that user.
int rank_of(const DefinitionChanges::value_type& change, const DefinitionName& own) {
  if (change.first.kind != DefinitionKind::kUser) return change.second ? 1 : 0;
  if (change.first == default_user()) return 5;
  if (change.first == own) return 4;
  return change.second ? 2 : 3;
}

bool has_self_by_now(const ShardClient& client, const ShardRow& shard) {
  const Result<ShardReport> report = client.ask_leader(shard);
  return report.ok() && report->table.self;
}

// After RAM.SHARD RESTORE, only a transaction makes the change of a library conditional.
Status send_change(RespClient& leader, const std::vector<std::string>& words, bool in_transaction) {
  Result<RespValue> reply = in_transaction ? leader.call({"MULTI"}) : RespValue();
  if (reply.ok()) reply = leader.call({words.begin(), words.end()});
  if (reply.ok() && in_transaction) reply = leader.call({"EXEC"});
  if (!reply.ok()) return classify_shard_error(leader, reply.status());
  if (!in_transaction) return {};
  if (reply->items.empty()) return Status::unavailable("another repair has finished meanwhile");
  const RespValue& result = reply->items.front();
  return result.kind == RespValue::Kind::kError ? Status::invalid(result.text) : Status();
}

}  // namespace

DefinitionName default_user() {
  return {DefinitionKind::kUser, std::string(access::kDefaultUser)};
}

DefinitionName own_user(const ShardClient& client) {
  const std::string& name = client.credentials().user;
  return name.empty() ? default_user() : DefinitionName{DefinitionKind::kUser, name};
}

Definitions ShardDefinitions::stored() const {
  Definitions definitions = listed;
  if (!stored_default.empty()) definitions[default_user()] = stored_default;
  return definitions;
}

bool ShardDefinitions::has_other_password_file(const ShardDefinitions& other) const {
  return !stored_default.empty() && stored_default == other.stored_default &&
         file_passwords(*this) != file_passwords(other);
}

Status read_definitions(RespClient& node, DefinitionKind kind, ShardDefinitions& found) {
  Result<RespValue> list =
      kind == DefinitionKind::kUser ? node.call({"ACL", "LIST"})
      : kind == DefinitionKind::kLibrary
          ? node.call({"FUNCTION", "LIST", "WITHCODE"})
          : node.call({"CONFIG", "GET", kEvictionPolicySetting, "notify-keyspace-events"});
  if (!list.ok()) return classify_shard_error(node, list.status());
  for (size_t i = 0; i < list->items.size(); ++i) {
    const RespValue& item = list->items[i];
    if (kind == DefinitionKind::kLibrary) {
      found.listed[{kind, item.field("library_name").text}] = item.field("library_code").text;
    } else if (kind == DefinitionKind::kUser) {  // "user NAME RULES"
      const std::string rest = item.text.substr(item.text.find(' ') + 1);
      found.listed[{kind, rest.substr(0, rest.find(' '))}] = rest.substr(rest.find(' ') + 1);
    } else if (i % 2 == 1) {
      found.listed[{kind, list->items[i - 1].text}] = item.text;
    }
  }
  // This comes last, so that a caller without the right to it still has the list.
  if (kind == DefinitionKind::kUser) {
    const Result<RespValue> stored = node.call({"RAM.SHARD", "DEFAULTRULES"});
    if (!stored.ok()) return classify_shard_error(node, stored.status());
    found.stored_default = stored->text;
  }
  return {};
}

Result<ShardDefinitions> read_definitions(const ShardClient& client, const ShardRow& shard,
                                          bool with_libraries) {
  Result<RespClient> leader = client.connect(leader_address(shard));
  ShardDefinitions found;
  Status read = leader.status();
  for (const DefinitionKind kind : kDefinitionKinds) {
    if (read.ok() && (with_libraries || kind != DefinitionKind::kLibrary)) {
      read = read_definitions(*leader, kind, found);
    }
  }
  if (read.ok()) return found;
  return reworded(read, "cannot read the users, functions and settings of shard " + shard.name +
                            ": " + read.message());
}

Status DefinitionsCopy::check_not_locked_out(const ShardClient& client) const {
  const Credentials& login = client.credentials();
  const DefinitionName own = own_user(client);
  const bool is_default = own == default_user();
  // Only the node knows the user of a certificate.
  if (login.passwords.empty() && !login.tls.certificate.empty()) return {};
  if (is_default && !wanted.contains(own)) return {};
  access::Rules rules = rules_of_user(wanted, own);
  if (is_default) {
    for (const std::string& hash : file_passwords(current)) rules.passwords.push_back(hash);
  }
  const access::User user(own.name, "", rules, resp::catalogue());
  const auto is_accepted = [&user](const std::string& typed) {
    return access::accepts(user, typed);
  };
  std::string why;
  for (const char* command :
       {"acl|list", "ram.shard|report", is_lost ? "ram.shard|request" : "acl|setuser"}) {
    if (!user.may_run(command, resp::catalogue())) why = std::string("may not run ") + command;
  }
  if (!rules.needs_no_password && std::ranges::none_of(login.passwords, is_accepted)) {
    why = "has another password";
  }
  if (!rules.is_on) why = wanted.contains(own) ? "is off" : "does not exist";
  if (why.empty()) return {};
  return Status::invalid("the users for shard " + shard.name +
                         " would lock this command out, because among them " + own.text() + " " +
                         why +
                         "; that shard is unchanged. Give --user and --password-file of an "
                         "administrator that they have");
}

Status DefinitionsCopy::apply(const ShardClient& client, std::vector<std::string>& done) const {
  const DefinitionChanges all = changes_between(current.stored(), wanted);
  std::multimap<int, const DefinitionChanges::value_type*> changes;
  for (const auto& change : all) {
    const bool is_permanent =
        change.first.kind == DefinitionKind::kSetting || change.first == default_user();
    if (change.second || !is_permanent) changes.emplace(rank_of(change, own_user(client)), &change);
  }
  if (changes.empty()) return {};
  Result<RespClient> leader = client.connect(leader_address(shard));
  if (!leader.ok()) return about_shard(shard.name, leader.status());
  // Without this guard, a slow repair could bring back a user after another repair has finished.
  if (is_lost) {
    const Status guarded = leader->call({"RAM.SHARD", "RESTORE"}).status();
    if (is_access_error(reason_of(guarded))) return classify_shard_error(*leader, guarded);
    if (!guarded.ok()) return Status::unavailable(guarded.message());
  }
  for (const auto& [rank, change] : changes) {
    const auto& [name, text] = *change;
    const std::vector<std::string> words = name == default_user()
                                               ? default_user_command(text.value_or(""))
                                               : definition_command(name, text);
    const Status why =
        send_change(*leader, words, is_lost && name.kind == DefinitionKind::kLibrary);
    if (!why.ok()) {
      // A second repair that has finished first makes the guard refuse, which is no failure.
      const bool is_overtaken = is_lost && has_self_by_now(client, shard);
      return {is_overtaken ? Code::kUnavailable : why.code(),
              "cannot change " + name.text() + " in shard " + shard.name + ": " + why.message()};
    }
    done.push_back((text ? "set " : "deleted ") + name.text());
  }
  return {};
}

}  // namespace ram::cli
