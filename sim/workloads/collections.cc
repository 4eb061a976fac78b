// Clients that use hashes, sets, sorted sets, lists and streams, inline and as trees. They edit
// them in transactions with steps that may fail, and in attempts. They read them through the read
// path, and by captures. checkers/collection_history.h checks every reply.
//
// The keys of a second table also get TTLs. A transaction there first asks which of its keys exist,
// which tells the checker whether they have expired.
#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "machine/attempt.h"
#include "sim/checkers/collection_history.h"
#include "sim/mutants/injected.h"
#include "sim/run.h"
#include "sim/workloads/collection_calls.h"
#include "sim/workloads/workload.h"
#include "value/collections/views.h"

namespace ram::sim {
namespace {
namespace collection_clients {

constexpr const char* kLasting = "collections";
constexpr const char* kExpiring = "collections.ttl";
constexpr const char* kAbsentKey = "absent";

// Each kind has two keys. A verb that adds is drawn more often than the others.
struct Family {
  ram::Kind kind;
  const char* name;
  Verb adds;
  Verb first;
  Verb last;
};
constexpr std::array<Family, 5> kFamilies = {{
    {ram::Kind::kHash, "hash", Verb::kHashSet, Verb::kHashSet, Verb::kHashTake},
    {ram::Kind::kSet, "set", Verb::kSetAdd, Verb::kSetAdd, Verb::kSetMove},
    {ram::Kind::kSortedSet, "scores", Verb::kScoreAdd, Verb::kScoreAdd, Verb::kScorePop},
    {ram::Kind::kList, "list", Verb::kListPush, Verb::kListStore, Verb::kListInsert},
    {ram::Kind::kStream, "stream", Verb::kStreamAdd, Verb::kStreamAdd, Verb::kGroupDeleteConsumer},
}};

class Collections final : public Workload {
 public:
  explicit Collections(const Scene& scene)
      : Workload(scene), random_(scene.world.stream("collections")) {
    while (families_.empty()) {
      for (const Family& family : kFamilies) {
        if (random_.one_in(2)) families_.push_back(family);
      }
    }
    members_ = random_.one_in(4) ? 10 : 40;
    has_large_ = random_.one_in(3);
    has_integer_sets_ = scene.world.stream("integer sets").one_in(3);
  }

  std::vector<KeyName> keys() const override {
    std::vector<KeyName> keys;
    for (const Family& family : families_) {
      for (const char* const number : {"0", "1"}) {
        keys.push_back({kLasting, family.name + std::string(number)});
      }
    }
    return keys;
  }
  bool tracked() const override { return false; }

  void act(Place& place, Random& random, Next next) override {
    const std::string table = random.one_in(4) ? kExpiring : kLasting;
    if (random.one_in(4)) {
      std::vector<KeyName> keys(random.between(1, 4));
      for (KeyName& key : keys) key = {table, draw_key(draw_family())};
      return read(place, std::move(keys), std::move(next));
    }
    const auto call = std::make_shared<CollectionCall>(draw_call(place, table));
    random.one_in(4) ? attempt(place, call, std::move(next)) : write(place, call, std::move(next));
  }

  void check_history(const FinalState& final_state, RunCounters& counters) override {
    for (const char* const table : {kLasting, kExpiring}) {
      const CollectionReplay replay =
          replay_collections(table, scene_.history.operations, final_state);
      counters.collection_writes += replay.applied.size() + replay.unchecked;
      counters.collection_writes_unchecked += replay.unchecked;
      if (!replay.violation.empty()) fail(table + (": " + replay.violation));
    }
  }

 private:
  using Call = std::shared_ptr<CollectionCall>;

  // ---- drawing commands ----

  int64_t draw_number(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(random_.below(static_cast<uint64_t>(high - low + 1)));
  }
  const Family& draw_family() { return families_[random_.below(families_.size())]; }
  // Now and then it is a key of another kind.
  std::string draw_key(const Family& family) {
    const char* const name = random_.one_in(50) ? draw_family().name : family.name;
    return name + std::to_string(random_.below(2));
  }
  std::string draw_other_key(const Family& family, const std::string& key) {
    std::string other = draw_key(family);
    while (other == key) other = draw_key(family);
    return other;
  }

  Item make_item(ram::Kind kind, uint64_t number) {
    if (kind == ram::Kind::kList) return {.value = member_name(number)};
    // Such sets are packed, until a large command adds a member that is no integer.
    if (kind == ram::Kind::kSet && has_integer_sets_ && number < 250) {
      return {.key = std::to_string(static_cast<int64_t>(number * number * number) - 100)};
    }
    Item item{.key = member_name(number)};
    if (kind == ram::Kind::kHash) item.value = member_name(random_.below(members_));
    if (kind == ram::Kind::kSortedSet) item.score = static_cast<double>(draw_number(-20, 20));
    return item;
  }
  std::vector<Item> draw_items(ram::Kind kind, uint64_t count) {
    std::vector<Item> items(count);
    for (Item& item : items) item = make_item(kind, random_.below(members_));
    return items;
  }
  // A cut of more than 1,024 members leaves the index of a sorted set to be swept later.
  std::vector<Item> draw_added_items(ram::Kind kind) {
    if (!has_large_ || !random_.one_in(24)) return draw_items(kind, random_.between(1, 6));
    std::vector<Item> items(kind == ram::Kind::kSortedSet ? 1'300 : random_.between(50, 300));
    for (size_t i = 0; i < items.size(); ++i) items[i] = make_item(kind, i);
    return items;
  }

  CollectionCommand draw_generic(const Family& family, const std::string& table) {
    CollectionCommand command{.verb = Verb::kCapture, .keys = {draw_key(family)}};
    const uint64_t dice = random_.below(table == kExpiring ? 40 : 24);
    if (dice >= 24) {
      command.verb = dice < 36 ? Verb::kExpire : Verb::kPersist;
      command.first = draw_number(5, kEndsAfterMaxMs / 2);
    } else if (dice < 4) {
      command.verb = Verb::kDelete;
    } else if (dice < 8) {
      command.verb = Verb::kRename;
      command.keys.push_back(draw_other_key(family, command.keys.front()));
    } else if (dice == 8 && random_.one_in(4)) {
      command.verb = Verb::kSet;
      command.items = draw_items(ram::Kind::kList, 1);
    }
    return command;
  }

  CollectionCommand draw_command(const Place& place, const Family& family,
                                 const std::string& table) {
    if (random_.one_in(4)) return draw_generic(family, table);
    const auto any = static_cast<Verb>(
        random_.between(static_cast<uint64_t>(family.first), static_cast<uint64_t>(family.last)));
    CollectionCommand command{.verb = random_.one_in(3) ? family.adds : any,
                              .keys = {draw_key(family)},
                              .first = draw_number(1, 3),
                              .at_tail = random_.one_in(2),
                              .to_tail = random_.one_in(2),
                              .consumer = "consumer" + std::to_string(random_.below(3))};
    if (family.kind == ram::Kind::kStream) {
      complete_for_stream(place, table, command);
    } else {
      complete(family, command);
    }
    return command;
  }

  void complete(const Family& family, CollectionCommand& command) {
    switch (command.verb) {
      case Verb::kSetPop:
        command.last = draw_number(0, 1'000'000);  // its seed
        break;
      case Verb::kSetMove:
        command.keys.push_back(draw_other_key(family, command.keys.front()));
        command.items = draw_items(family.kind, 1);
        break;
      case Verb::kScorePop:
      case Verb::kListPop:
      case Verb::kListMove:
        command.keys.push_back(draw_key(family));
        break;
      case Verb::kScoreCutRanks:
      case Verb::kListTrim:
        command.first = draw_number(-2, 6);
        command.last = draw_number(-6, 4);
        break;
      case Verb::kScoreCutScores:
        command.first = draw_number(-22, 10);
        command.last = command.first + draw_number(-1, 44);
        break;
      case Verb::kScoreIncrement:
      case Verb::kListSet:
      case Verb::kListRemove:
        command.first = draw_number(-3, 3);
        command.items = draw_items(family.kind, 1);
        break;
      case Verb::kListInsert:
        command.items = draw_items(family.kind, 2);
        break;
      default:
        command.items = command.verb == family.adds
                            ? draw_added_items(family.kind)
                            : draw_items(family.kind, random_.between(1, 8));
    }
  }

  void complete_for_stream(const Place& place, const std::string& table,
                           CollectionCommand& command) {
    if (command.verb == Verb::kStreamAdd) {
      command.items = {{.value = std::to_string(scene_.calls.unique_value()) +
                                 member_name(random_.below(members_))}};
    } else if (command.verb == Verb::kStreamTrim) {
      command.first = draw_number(0, 30);
    } else if (command.verb == Verb::kGroupAcknowledge) {
      const store::Reading reading(place.slot());
      const Contents stream = contents_of(view_of(reading, {table, command.keys.front()}));
      for (const auto& [id, consumer] : stream.pending) {
        if (random_.one_in(3)) command.items.push_back({.key = id});
      }
      if (command.items.empty()) command.verb = Verb::kGroupRead;
    }
  }

  CollectionCall draw_call(const Place& place, const std::string& table) {
    const Family& family = draw_family();
    std::vector<CollectionCommand> commands;
    for (uint64_t steps = random_.one_in(2) ? 1 : random_.between(2, 5); steps > 0; --steps) {
      commands.push_back(draw_command(place, random_.one_in(8) ? draw_family() : family, table));
      if (random_.one_in(3)) {
        commands.push_back(draw_command(place, family, table));
        commands.back().begins_step = false;
      }
      if (random_.one_in(6)) {  // the step is undone
        commands.push_back({.verb = Verb::kRename,
                            .keys = {kAbsentKey, commands.back().keys.front()},
                            .begins_step = false});
      }
    }
    CollectionCall call{.table = table};
    if (table == kExpiring) {
      for (const KeyName& key : keys_of(table, commands)) {
        call.commands.push_back({.verb = Verb::kExists, .keys = {key.key}});
      }
    }
    call.commands.insert(call.commands.end(), commands.begin(), commands.end());
    if (random_.one_in(6)) {  // all or nothing
      for (CollectionCommand& command : call.commands) command.begins_step = false;
    }
    return call;
  }

  static std::vector<KeyName> keys_of(const std::string& table,
                                      const std::vector<CollectionCommand>& commands) {
    std::set<KeyName> keys;
    for (const CollectionCommand& command : commands) {
      for (const std::string& key : command.keys) keys.insert({table, key});
    }
    return {keys.begin(), keys.end()};
  }

  // ---- calls ----

  void read(Place& place, std::vector<KeyName> keys, Next next) {
    if (injected::bug("collection-ungated") && !place.paused() &&
        node::LocalRead(place.gate()).holds(place.clock().now())) {
      record_local_read(scene_, place, std::move(keys), scene_.world.tick());
      return next();
    }
    scene_.calls.read(place, std::move(keys), /*tracked=*/false, {},
                      [next = std::move(next)](const StoreOperation&) { next(); });
  }

  void write(Place& place, const Call& call, Next next) {
    const EncodedCall encoded(*call);
    std::shared_ptr<store::Reading> reading;  // keeps the captured trees until the reply
    if (std::ranges::count(call->commands, Verb::kCapture, &CollectionCommand::verb) > 0) {
      reading = std::make_shared<store::Reading>(place.slot());
      reading->keep_long();
    }
    send(place, call, encoded.transaction(), std::move(next),
         [call, encoded, reading](const StoreOperation& operation) {
           call->results = encoded.results(operation.answers);
         });
  }

  void attempt(Place& place, const Call& call, Next next) {
    if (!place.slot().has_data()) return next();
    const ElapsedMs time = place.slot().time();
    const store::Reading reading(place.slot());
    machine::Attempt attempt(reading, {.stamp = time, .elapsed = time, .level = kLevelOfThis});
    const EncodedCall encoded(*call);
    value::Reply reply;
    attempt.run(encode(encoded.transaction()), reply);
    if (reply.outcome != value::Outcome::kApplied) return next();
    call->is_attempt = true;
    call->results = encoded.results(answers_of(reply));
    if (random_.one_in(2)) {
      const std::string key = call->commands.back().keys.back();
      Contents seen = contents_of(value::Views::of(attempt.look(call->table, key)));
      seen.has_ttl = false;
      call->commands.push_back({.verb = Verb::kCapture, .keys = {key}});
      call->results.push_back({.captured = std::move(seen)});
    }
    Transaction transaction = transaction_of(attempt);
    attempt.close();
    send(place, call, std::move(transaction), std::move(next), [](const StoreOperation&) {});
  }

  void send(Place& place, const Call& call, Transaction transaction, Next next,
            Calls::Done on_applied) {
    for (const CollectionCommand& command : call->commands) {
      if (command.verb == Verb::kExpire) allow_expiry();
    }
    scene_.calls.write(place, {.transaction = std::move(transaction), .collections = call}, {},
                       [this, call, next = std::move(next),
                        on_applied = std::move(on_applied)](const StoreOperation& operation) {
                         if (!operation.answers.empty()) on_applied(operation);
                         if (random_.one_in(2)) read_elsewhere(*call);
                         next();
                       });
  }

  // A removal takes a revision that no client is told.
  void allow_expiry() {
    scene_.history.operations.push_back(
        {.is_write = true,
         .begun = scene_.world.tick(),
         .transaction = {.edits = {{.kind = value::OperationKind::kExpire}}}});
  }

  // Right after a reply, other nodes may not have applied the write yet.
  void read_elsewhere(const CollectionCall& call) {
    Place* const place = scene_.places[random_.below(scene_.places.size())];
    std::vector<KeyName> keys = keys_of(call.table, call.commands);
    if (random_.one_in(2)) keys = {keys[random_.below(keys.size())]};
    scene_.world.after(Duration(0), [this, place, keys] {
      const bool is_over = scene_.world.now().time_since_epoch() >= scene_.swarm.length;
      if (place->lives() && !is_over) read(*place, keys, [] {});
    });
  }

  Random random_;
  std::vector<Family> families_;
  bool has_integer_sets_ = false;
  uint64_t members_ = 0;  // the number of different names; ten are all short
  bool has_large_ = false;
};

}  // namespace collection_clients
}  // namespace

std::unique_ptr<Workload> make_collections(const Scene& scene) {
  return std::make_unique<collection_clients::Collections>(scene);
}

}  // namespace ram::sim
