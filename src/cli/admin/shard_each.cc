// `ram shard each` and `sync`: one change in every shard.
//
// A survey before and one after the change show that no shard has missed it. A child that forked
// meanwhile changes its parent's range or state, and a shard under repair serves no slot.

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "base/text.h"
#include "cli/admin/command_reach.h"
#include "cli/admin/shard_commands.h"
#include "cli/admin/shard_definitions.h"
#include "cli/client/shard_walk.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {

// During a split, a child may have the state from before the change.
bool serves_without_split(const FoundShard& shard) {
  return shard.served().state == ShardState::kServing;
}

// The copies count, because their memory limits and clients do.
std::set<std::string> addresses_of_nodes(const ShardReport& report) {
  std::set<std::string> addresses;
  for (const ShardMember& member : report.own.members) addresses.insert(member.client);
  for (const ShardCopy& copy : report.copies) addresses.insert(copy.client);
  addresses.erase("");
  return addresses;
}

// With kEveryNode, a node that has joined meanwhile has missed the command.
bool has_same_server(const FoundShard& shard, const std::vector<FoundShard>& others, Reach reach) {
  return serves_without_split(shard) && std::ranges::any_of(others, [&](const FoundShard& other) {
           return serves_without_split(other) && other.report->cluster == shard.report->cluster &&
                  other.range == shard.range &&
                  (reach != Reach::kEveryNode ||
                   addresses_of_nodes(*other.report) == addresses_of_nodes(*shard.report));
         });
}

// `failed` names the shards of `before` in which the change has failed.
int confirm_in_all_shards(const char* verb, const ShardClient& client, const ShardReport& typed,
                          const std::vector<FoundShard>& before, std::set<std::string> failed,
                          Reach reach = Reach::kShard) {
  const std::vector<FoundShard> after = walk_shards(client, {typed});
  std::vector<FoundShard> confirmed;
  std::ranges::copy_if(after, std::back_inserter(confirmed), [&](const FoundShard& shard) {
    return has_same_server(shard, before, reach);
  });
  const std::string fault = slot_coverage_fault(confirmed);
  if (failed.empty() && fault.empty()) return kDone;
  for (const FoundShard& shard : after) {
    if (!has_same_server(shard, before, reach)) failed.insert(shard.name);
  }
  return fail(kFailed, verb,
              (failed.empty() ? fault : "these shards have not confirmed: " + comma_list(failed)) +
                  "; see ram shard status, and run this command again");
}

void append_reply_lines(const std::string& shard, const RespValue& reply, std::string& lines) {
  for (const RespValue& item : reply.items) append_reply_lines(shard, item, lines);
  if (!reply.items.empty()) return;
  std::string text = reply.text.empty() ? "\"\"" : reply.text;
  if (reply.kind == RespValue::Kind::kInteger) text = std::to_string(reply.integer);
  if (reply.kind == RespValue::Kind::kNull) text = "(nil)";
  if (reply.kind == RespValue::Kind::kArray) text = "(empty array)";
  std::istringstream rest(text);
  for (std::string line; std::getline(rest, line);) {
    if (line.ends_with('\r')) line.pop_back();
    lines += shard + ": " + printable(line) + "\n";
  }
}

// One node that gets the command.
struct Addressee {
  const FoundShard* shard = nullptr;
  std::string label;  // precedes each line of its reply
  std::string address;
  bool is_leader = false;
  Result<RespValue> reply = RespValue();
};

std::vector<Addressee> addressees_in(const std::vector<FoundShard>& shards, Reach reach) {
  std::vector<Addressee> all;
  for (const FoundShard& shard : shards) {
    const std::string leader = shard.report.ok() ? leader_address(shard.report->own) : "";
    if (reach != Reach::kEveryNode || !shard.report.ok()) {
      all.push_back({&shard, shard.name, leader, true});
      continue;
    }
    const std::set<std::string> addresses = addresses_of_nodes(*shard.report);
    if (addresses.size() < shard.report->own.members.size() + shard.report->copies.size()) {
      all.push_back({&shard, shard.name, "", false,
                     Status::unavailable("a node has no client address of its own, so it has "
                                         "missed the command; give each its --advertise-client")});
    }
    for (const std::string& address : addresses) {
      all.push_back({&shard, shard.name + ": " + printable(address), address, address == leader});
    }
  }
  return all;
}

Result<RespValue> call_addressee(const ShardClient& client, const Addressee& to,
                                 const std::vector<std::string>& command) {
  const Result<ShardReport>& shard = to.shard->report;
  if (!shard.ok()) return shard.status();
  if (!to.is_leader) {  // another node may have the address of a dead one
    const Result<ShardReport> there = client.ask_node(to.address);
    if (!there.ok()) return there.status();
    if (there->cluster != shard->cluster) {
      return Status::unavailable("the node at this address is not in the shard; see ram status");
    }
  }
  Result<RespClient> node = client.connect(to.address);
  if (!node.ok()) return node.status();
  return node->call({command.begin(), command.end()});
}

// Whether the same command would get the same error again.
bool is_final_refusal(const Addressee& asked) {
  const Reason reason = reason_of(asked.reply.status());
  return is_plain_error(reason) || reason == Reason::kNoPermission;
}

// A node answers RAM.RAISE with OK at the highest level that it knows itself.
Status check_one_release(const ShardClient& client, const std::vector<FoundShard>& shards) {
  std::map<std::string, std::set<std::string>> shards_by_release;
  for (const FoundShard& shard : shards) {
    Result<RespClient> leader = client.connect(leader_address(shard.report->own));
    const Result<RespValue> members = leader.ok() ? leader->call({"RAM.MEMBERS"}) : leader.status();
    if (!members.ok()) {
      return Status::unavailable("cannot check the versions in shard " + shard.name + ": " +
                                 members.status().message());
    }
    for (const RespValue& member : members->items) {
      const std::string& version = member.field("version").text;
      const size_t patch = version.find('.', version.find('.') + 1);
      if (!version.empty()) shards_by_release[version.substr(0, patch)].insert(shard.name);
    }
  }
  if (shards_by_release.size() <= 1) return {};
  std::string text = "the upgrade is not finalized";
  for (const auto& [release, names] : shards_by_release) {
    text.append("; ram ").append(printable(release)).append(" runs in ").append(comma_list(names));
  }
  return Status::unavailable(text + "; upgrade all nodes, and run this command again");
}

// Changes nothing. Adds the shards that cannot be read to `failed`.
Result<std::vector<DefinitionsCopy>> plan_sync(const ShardClient& client,
                                               const std::vector<FoundShard>& shards,
                                               const std::string& name,
                                               const ShardDefinitions& source,
                                               std::set<std::string>& failed) {
  std::vector<DefinitionsCopy> copies;
  for (const FoundShard& shard : shards) {
    if (shard.name == name) continue;
    const Result<ShardDefinitions> current = shard.report.ok()
                                                 ? read_definitions(client, shard.report->own)
                                                 : about_shard(shard.name, shard.report.status());
    if (!current.ok()) {
      note("shard sync", current.status().message());
      failed.insert(shard.name);
      continue;
    }
    copies.push_back({shard.report->own, *current, source.stored()});
    if (Status bad = copies.back().check_not_locked_out(client); !bad.ok()) return bad;
    if (current->has_other_password_file(source)) {
      note("shard sync", "shard " + shard.name + " has another --password-file than shard " + name +
                             "; only editing the files changes that");
    }
  }
  return copies;
}

}  // namespace

int run_shard_each(const ShardClient& client, const ShardArguments& arguments) {
  constexpr const char* kVerb = "shard each";
  const Reach reach = reach_of(arguments.command);
  if (reach == Reach::kRefused) {
    return fail(kWrongUsage, kVerb,
                "nothing was sent, because this command would stop a node in every shard; remove "
                "one node at a time with ram leave ADDRESS, or stop it with SIGTERM");
  }
  const Result<ShardReport> typed = ask_typed_shard(client);
  if (!typed.ok()) return fail(kFailed, kVerb, typed.status().message());
  const std::vector<FoundShard> shards = walk_shards(client, {*typed});
  if (reach == Reach::kEveryNode) {
    note(kVerb, "this command concerns one node, so it goes to every node of each shard");
  }
  std::vector<Addressee> nodes = addressees_in(shards, reach);
  ask_in_parallel(nodes.size(), [&](size_t i) {
    if (nodes[i].reply.ok()) nodes[i].reply = call_addressee(client, nodes[i], arguments.command);
  });
  std::string lines;
  std::set<std::string> failed;
  for (const Addressee& node : nodes) {
    if (node.reply.ok()) {
      append_reply_lines(node.label, *node.reply, lines);
    } else {
      lines += node.label + ": (error) " + printable(node.reply.status().message()) + "\n";
      failed.insert(node.shard->name);
    }
  }
  const int printed = finish(kVerb, lines);
  if (std::ranges::all_of(nodes, is_final_refusal) && slot_coverage_fault(shards).empty()) {
    return fail(kFailed, kVerb, "all shards have refused the command; their replies say why");
  }
  if (failed.empty() && is_word(arguments.command.front(), "RAM.RAISE")) {
    const Status alike = check_one_release(client, shards);
    if (!alike.ok()) return fail(kFailed, kVerb, alike.message());
  }
  return std::max(printed, confirm_in_all_shards(kVerb, client, *typed, shards, failed, reach));
}

int run_shard_sync(const ShardClient& client, const ShardArguments& arguments) {
  constexpr const char* kVerb = "shard sync";
  const std::string& name = arguments.names.front();
  const Result<ShardReport> typed = ask_typed_shard(client);
  if (!typed.ok()) return fail(kFailed, kVerb, typed.status().message());
  const std::vector<FoundShard> shards = walk_shards(client, {*typed});
  const auto found = std::ranges::find(shards, name, &FoundShard::name);
  if (found == shards.end()) {
    return fail(kFailed, kVerb, "there is no shard " + name + "; see ram shard status");
  }
  if (found->served().range.empty()) {
    return fail(kFailed, kVerb,
                "shard " + name +
                    " does not serve, so nothing was changed; name one that "
                    "ram shard status shows as serving");
  }
  const Result<ShardDefinitions> source = read_definitions(client, found->report->own);
  if (!source.ok()) return fail(kFailed, kVerb, source.status().message());
  std::set<std::string> failed;
  const auto copies = plan_sync(client, shards, name, *source, failed);
  if (!copies.ok()) return fail(kFailed, kVerb, copies.status().message());
  std::string lines;
  for (const DefinitionsCopy& copy : *copies) {
    std::vector<std::string> done;
    if (const Status applied = copy.apply(client, done); !applied.ok()) {
      note(kVerb, applied.message());
      failed.insert(copy.shard.name);
    } else if (done.empty()) {
      done.emplace_back("nothing differs");
    }
    for (const std::string& line : done) lines += copy.shard.name + ": " + printable(line) + "\n";
  }
  const int printed = finish(kVerb, lines);
  // A user that was deleted everywhere meanwhile may have been copied after its deletion.
  const Result<ShardDefinitions> now = read_definitions(client, found->report->own);
  if (!now.ok() || now->stored() != source->stored()) {
    note(kVerb, now.ok() ? "the definitions of shard " + name + " have changed meanwhile"
                         : now.status().message());
    failed.insert(name);
  }
  return std::max(printed, confirm_in_all_shards(kVerb, client, *typed, shards, failed));
}

}  // namespace ram::cli
