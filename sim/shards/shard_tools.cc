#include "sim/shards/shard_tools.h"

#include <algorithm>
#include <memory>

#include "base/revision_floor.h"
#include "base/table_name.h"
#include "sim/mutants/injected.h"

namespace ram::sim {
namespace {

constexpr uint64_t kDumpChecksum = 0x5eed;

Status tool_was_killed() {
  return Status::unavailable("the command was killed, or a request has failed");
}

}  // namespace

ShardTools::ShardTools(const Scene& scene, const Deployment& deployment, ShardOperator& admin)
    : scene_(scene),
      deployment_(deployment),
      admin_(admin),
      random_(scene.world.stream("shard tools")) {}

KeyName ShardTools::user() {
  constexpr auto kName = system_table_name("definitions");
  return {{kName.data(), kName.size()}, "user"};
}

// ---- calls ----

void ShardTools::await(const bool& has_ended) {
  World& world = scene_.world;
  while (!has_ended && !world.failed()) world.run_until(world.now() + std::chrono::milliseconds(1));
}

std::optional<StoreOperation> ShardTools::call(
    size_t shard, const std::function<void(Place&, const Calls::Done&)>& begin) {
  World& world = scene_.world;
  const WorldTime give_up = world.now() + std::chrono::seconds(10);
  while (!world.failed() && world.now() < give_up) {
    if (Place* const leader = deployment_.leader(shard)) {
      const auto answer = std::make_shared<std::pair<bool, StoreOperation>>();
      begin(*leader, [answer](const StoreOperation& ended) { *answer = {true, ended}; });
      await(answer->first);
      if (answer->second.ending == StoreOperation::Ending::kDone) return answer->second;
    }
    world.run_until(world.now() + std::chrono::milliseconds(50));
  }
  return std::nullopt;
}

bool ShardTools::write(size_t shard, const Transaction& transaction) {
  const auto ended = call(shard, [&](Place& leader, const Calls::Done& done) {
    scene_.calls.write(leader, {transaction}, scene_.swarm.request_timeout, done);
  });
  return ended && ended->outcome == value::Outcome::kApplied;
}

std::optional<std::string> ShardTools::read(size_t shard, const KeyName& key) {
  const auto ended = call(shard, [&](Place& leader, const Calls::Done& done) {
    scene_.calls.read(leader, {key}, /*tracked=*/false, scene_.swarm.request_timeout, done);
  });
  return ended ? std::optional(ended->seen.front().value.value_or("")) : std::nullopt;
}

std::optional<ShardReport> ShardTools::ask(size_t shard) {
  const auto answer = std::make_shared<std::pair<bool, std::optional<ShardReport>>>();
  admin_.report(shard, [answer](const ShardReport* report) {
    answer->first = true;
    if (report != nullptr) answer->second = *report;
  });
  await(answer->first);
  return answer->second;
}

bool ShardTools::send(size_t shard, const ShardRequest& request) {
  const auto answer = std::make_shared<std::pair<bool, bool>>();
  admin_.send(shard, request, [answer](bool ok) { *answer = {true, ok}; });
  await(answer->first);
  return answer->second;
}

// ---- finding shards ----

const Place* ShardTools::place_at(const std::string& address) const {
  const auto found = std::ranges::find(scene_.places, address, &Place::address);
  return found != scene_.places.end() && (*found)->lives() ? *found : nullptr;
}

bool ShardTools::leads_to_its_shard(const ShardRow& row) const {
  return std::ranges::any_of(row.members, [this](const ShardMember& member) {
    return place_at(member.address) != nullptr;
  });
}

bool ShardTools::has_only_empty_members(const ShardRow& row) const {
  return std::ranges::all_of(row.members, [&](const ShardMember& member) {
    const Place* const place = place_at(member.address);
    return place != nullptr &&
           node::has_no_data(place->core().shard_report(place->clock().now()), row.name);
  });
}

std::vector<ShardReport> ShardTools::survey(size_t typed, const Flags& flags) {
  std::vector<size_t> found = {typed};
  const auto add = [&found](size_t shard) {
    if (std::ranges::count(found, shard) == 0) found.push_back(shard);
  };
  const auto follow = [&](const ShardRow& row) {
    if (leads_to_its_shard(row)) add(deployment_.shard_named(row.name));
  };
  for (size_t shard = 0; flags.names_all && shard < deployment_.size(); ++shard) add(shard);
  std::vector<ShardReport> leaders;
  size_t asked = 0;
  while (asked < found.size()) {
    const std::optional<ShardReport> report = ask(found[asked++]);
    if (!report && leaders.empty()) break;
    if (!report) continue;
    leaders.push_back(*report);
    for (const ShardRow& row : report->table.map) follow(row);
    for (const ShardCaller& caller : report->callers) follow(caller.row);
    for (const ShardCall& heard : report->calls) follow(heard.row);
  }
  return leaders;
}

// ---- the commands ----

void ShardTools::dump(const std::vector<KeyName>& keys) {
  for (size_t shard = 0; shard < deployment_.size(); ++shard) {
    const ShardLayout& layout = scene_.swarm.shards[shard];
    dumped_shards_.push_back(
        {.name = layout.name, .first = layout.range.first, .end = layout.range.end});
    for (const KeyName& key : keys) {
      if (layout.range.has_key(key.key)) dumped_keys_[key] = read(shard, key).value_or("");
    }
  }
  for (const Place* place : scene_.places) {
    if (!place->lives()) continue;
    dumped_revision_ = std::max(dumped_revision_, Revision(place->status().revision));
  }
  has_dumped_user_ = !read(0, user()).value_or("").empty();
}

Status ShardTools::restore(size_t typed, const Flags& flags) {
  node::Restore run{.all_lost = flags.all_lost,
                    .dumped = dumped_shards_,
                    .file = kDumpChecksum,
                    .random = random_.next() | 1U,
                    .floor = restored_revision_floor({.revision = dumped_revision_}, WallMs{})};
  while (true) {
    const std::vector<ShardReport> leaders = survey(typed, flags);
    const Result<std::optional<size_t>> next = node::next_to_restore(run, leaders, {});
    if (!next.ok()) return next.status();
    const std::optional<size_t> index = *next;
    if (!index) return {};
    if (Status stopped = attempt(leaders[*index], flags, &run); !stopped.ok()) return stopped;
  }
}

Status ShardTools::repair(size_t typed, const Flags& flags) {
  const std::optional<ShardReport> own = ask(typed);
  return own ? attempt(*own, flags, nullptr) : tool_was_killed();
}

Status ShardTools::introduce(size_t one, size_t other) {
  const std::optional<ShardReport> first = ask(one);
  const std::optional<ShardReport> second = ask(other);
  if (!first || !second) return tool_was_killed();
  const auto requests = node::plan_introduction(*first, *second);
  if (!requests.ok()) return requests.status();
  return send(one, requests->first) && send(other, requests->second) ? Status() : tool_was_killed();
}

// OK: start over with a new report.
Status ShardTools::attempt(const ShardReport& own, const Flags& flags, node::Restore* restore) {
  using Step = node::RepairStep::Kind;
  const size_t shard = deployment_.shard_named(own.own.name);
  const WallMs time{scene_.world.now().time_since_epoch() / std::chrono::milliseconds(1)};
  node::RepairInput input{.own = own, .without = flags.without, .accept_loss = true, .time = time};
  if (restore != nullptr) input.restore = *restore;
  for (size_t other = 0; flags.names_all && other < deployment_.size(); ++other) {
    if (const std::optional<ShardReport> report = ask(other)) input.answers.push_back(*report);
  }
  while (!random_.one_in(16)) {
    const Result<node::RepairStep> step = node::plan_repair(input);
    if (!step.ok()) return step.status();
    const size_t other =
        step->shard.name.empty() ? shard : deployment_.shard_named(step->shard.name);
    switch (step->kind) {
      case Step::kDone:
        return {};
      case Step::kListen:
        return Status::unavailable("the leader listens for other shards");
      case Step::kAsk:
        input.asked.push_back(step->shard);
        if (const auto report = leads_to_its_shard(step->shard) ? ask(other) : std::nullopt) {
          input.answers.push_back(*report);
        } else if (has_only_empty_members(step->shard)) {
          input.empty.push_back(step->shard);
        }
        break;
      case Step::kDefine:
        if (!define(shard, step->sources)) return tool_was_killed();
        input.has_definitions = true;
        break;
      case Step::kLoad:
        (void)send(shard, step->request);  // it has no effect the second time
        if (restore == nullptr || !load(shard, step->slots)) return tool_was_killed();
        restore->loaded_into = own.cluster;
        restore->loaded = step->slots;
        return {};
      case Step::kFence:
        if (!send(other, step->request)) return tool_was_killed();
        input.fenced.push_back(step->request.cluster);
        break;
      case Step::kSend:
        return send(shard, step->request) ? Status() : tool_was_killed();
    }
  }
  return tool_was_killed();
}

bool ShardTools::fill(size_t shard, const Edit& edit, bool is_guarded) {
  Transaction transaction{.edits = {edit}};
  if (is_guarded) {
    transaction.conditions = {{.key = {std::string(kShardsTable), std::string(kShardSelfKey)}}};
  }
  const auto is_same = [&](const auto& old) {
    const Edit& sent = old.second.edits.front();
    return old.first == shard && sent.key == edit.key && sent.kind == edit.kind;
  };
  if (std::ranges::none_of(old_writes_, is_same)) old_writes_.emplace_back(shard, transaction);
  return write(shard, transaction);
}

bool ShardTools::define(size_t shard, const ShardMap& sources) {
  bool has_user = !sources.empty() || has_dumped_user_;
  for (const ShardRow& source : sources) {
    const std::optional<std::string> rules = read(deployment_.shard_named(source.name), user());
    if (!rules) return false;
    has_user &= !rules->empty();
  }
  const Edit edit = has_user ? Edit{value::OperationKind::kPut, user(), "on"}
                             : Edit{value::OperationKind::kErase, user()};
  return fill(shard, edit, !injected::bug("shard-lateusers"));
}

bool ShardTools::load(size_t shard, SlotRange slots) {
  return std::ranges::all_of(dumped_keys_, [&](const auto& dumped) {
    if (!slots.has_key(dumped.first.key)) return true;
    const Edit edit{value::OperationKind::kPut, dumped.first, dumped.second};
    if (!fill(shard, edit, !injected::bug("shard-latebatch"))) return false;
    if (on_batch) on_batch(shard);
    return true;
  });
}

void ShardTools::repeat_old_writes() {
  for (const auto& [shard, transaction] : old_writes_) write(shard, transaction);
}

}  // namespace ram::sim
