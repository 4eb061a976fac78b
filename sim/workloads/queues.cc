// Producers, and clients that block on two lists, a sorted set and a stream (node::Waiter). They
// pop, move, read and read as a group. They time out, are stopped, or disconnect.
//
// All their transactions and reads are replayed by checkers/collection_history.h, which finds stale
// nils, stream ids that do not rise, and entries that a group loses. checkers/deliveries.h finds
// lost and doubled elements. The order of service, the priority of keys and missed wakeups are
// checked here.
#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/blocking/waiters.h"
#include "sim/checkers/deliveries.h"
#include "sim/mutants/injected.h"
#include "sim/run.h"
#include "sim/workloads/collection_calls.h"
#include "sim/workloads/workload.h"
#include "value/streams/stream_view.h"
#include "value/transaction_codec.h"

namespace ram::sim {
namespace {
namespace queue_clients {

constexpr const char* kQueues = "collections.queues";
constexpr const char* kScores = "scores";
constexpr const char* kStream = "stream";
constexpr size_t kOpenCallsMax = 8;  // on each node

class BlockedCall;
using BlockedCalls = std::vector<std::shared_ptr<BlockedCall>>;

// What the calls need of their workload.
struct Shared {
  const Scene& scene;
  Random random;
  BlockedCalls open = {};  // in order of arrival

  Duration up_to(Duration most) {
    return Duration(static_cast<int64_t>(random.below(static_cast<uint64_t>(most.count()))));
  }
};

void write(const Scene& scene, Place& place, std::vector<CollectionCommand> commands,
           const std::function<void(const CommandResult&)>& on_result = nullptr) {
  const auto call = std::make_shared<CollectionCall>(CollectionCall{kQueues, std::move(commands)});
  const EncodedCall encoded(*call);
  scene.calls.write(place, {.transaction = encoded.transaction(), .collections = call}, {},
                    [call, encoded, on_result](const StoreOperation& operation) {
                      if (!operation.answers.empty()) {
                        call->results = encoded.results(operation.answers);
                        if (on_result) on_result(call->results.front());
                      }
                    });
}

// `command` is its pop. One that only reads the stream has Verb::kCapture.
class BlockedCall final : public node::Waiter, public std::enable_shared_from_this<BlockedCall> {
 public:
  BlockedCall(Shared& shared, Place& place, CollectionCommand command, const Request& request,
              Tick begun)
      : Waiter(request),
        shared_(shared),
        scene_(shared.scene),
        place_(place),
        life_(place.life()),
        begun_(begun),
        command_(std::move(command)),
        keys_(request.keys),
        tries_once_(request.tries_once) {
    delivery.keeps_copy = command_.verb == Verb::kListMove || command_.verb == Verb::kGroupRead;
  }

  bool is_at(const Place& place) const { return &place == &place_; }
  bool has_process() const { return place_.lives() && place_.life() == life_; }
  bool finds_any() const {
    return std::ranges::any_of(keys_, [this](const auto& key) { return available(key) > 0; });
  }

  bool waits_for(const std::string& key) const {
    const bool is_over =
        is_ended_ || is_stopped_ || is_gone_ || !taken_.items.empty() || taken_.number < 0;
    return is_blocked_ && !is_over && std::ranges::count(keys_, key) > 0;
  }

  // As CLIENT UNBLOCK.
  void stop() {
    if (!has_process() || is_ended_) return;
    is_stopped_ = true;
    place_.deliver(
        [self = shared_from_this()](node::NodeCore& core, Instant) { core.waiters().stop(self); });
  }
  void disconnect() {
    if (!has_process() || (is_ended_ && !is_gone_)) return;
    is_gone_ = true;
    place_.deliver([self = shared_from_this()](node::NodeCore& core, Instant) {
      core.waiters().cancel(self);
    });
  }

  bool start() override {
    is_blocked_ = true;
    record_read();
    if (command_.verb == Verb::kCapture) {
      const store::Reading reading(place_.slot());
      last_id_ = value::StreamView(view_of(reading, {kQueues, kStream})).last_id();
    }
    return false;
  }

  uint64_t available(std::string_view key) const override {
    const store::Reading reading(place_.slot());
    const View view = view_of(reading, {kQueues, std::string(key)});
    if (key != kStream) return view.size();
    const value::StreamView stream(view);
    if (command_.verb == Verb::kCapture) return stream.entries_after(last_id_).count;
    const std::optional<value::StreamGroup> group = stream.group(kStreamGroup);
    return group ? stream.entries_after(group->last_delivered).count : UINT64_MAX;
  }

  Result<HeadroomBuffer> take(std::span<const std::string_view> keys) override {
    if (command_.verb == Verb::kCapture) {
      record_read();
      return HeadroomBuffer();
    }
    CollectionCommand pop = command_;
    if (pop.verb != Verb::kListMove) pop.keys.assign(keys.begin(), keys.end());
    if (injected::bug("blocking-doubled")) peek(pop);
    check_priority(keys);
    note_those_ahead();
    if (shared_.random.one_in(10)) later([](BlockedCall& call) { call.disconnect(); });
    return HeadroomBuffer(record_write(pop, delivery.pops.emplace_back()));
  }

  Result<bool> accept(const value::Reply& reply) override {
    std::vector<StoreOperation>& operations = scene_.history.operations;
    StoreOperation& pop = *std::ranges::find(operations.rbegin(), operations.rend(),
                                             delivery.pops.back(), &StoreOperation::token);
    if (reply.outcome != value::Outcome::kApplied) {
      scene_.world.fail("the pop " + pop.token + " has failed");
      return false;
    }
    pop.ending = StoreOperation::Ending::kDone;
    pop.ended = scene_.world.tick();
    pop.revision = reply.revision.value;
    scene_.history.anything_known = true;
    CollectionCall& call = *pop.collections;
    call.results = EncodedCall(call).results(answers_of(reply));
    taken_ = call.results.front();
    if (seen_) taken_ = *seen_;
    if (!taken_.items.empty()) check_order();
    ahead_.clear();
    return !taken_.items.empty() || taken_.number < 0;  // or else the group is absent
  }

  std::string give_back() override {
    if (delivery.keeps_copy || injected::bug("blocking-no-repair")) return {};
    delivery.pushed_back = taken_.items;
    return record_write(
        {.verb = command_.verb == Verb::kListPop ? Verb::kListPush : Verb::kScoreAdd,
         .keys = {taken_.key},
         .items = {taken_.items.rbegin(), taken_.items.rend()},
         .at_tail = command_.at_tail},
        delivery.repair);
  }

  void done(const Result<bool>& result) override {
    if (std::exchange(is_ended_, true)) scene_.world.fail("a blocking call ended twice");
    std::erase(shared_.open, shared_from_this());
    if (!result.ok()) {
      delivery.was_nil = !result.status().perhaps_applied();
    } else if (!is_gone_ && has_process()) {
      *result ? on_served() : on_nil();
    }
  }

  Delivery delivery;

 private:
  template <class Action>
  void later(Action action) {
    scene_.world.after(shared_.up_to(std::chrono::milliseconds(2)),
                       [self = shared_from_this(), action] { action(*self); });
  }

  void record_read() const {
    std::vector<KeyName> keys;
    keys.reserve(keys_.size());
    for (const std::string& key : keys_) keys.push_back({kQueues, key});
    record_local_read(scene_, place_, std::move(keys), begun_);
  }

  // Records a write that the node may send. Returns the transaction.
  std::string record_write(const CollectionCommand& command, std::string& token) {
    const auto call = std::make_shared<CollectionCall>(CollectionCall{kQueues, {command}});
    StoreOperation operation = scene_.calls.prepare(
        {.transaction = EncodedCall(*call).transaction(), .collections = call});
    operation.begun = scene_.world.tick();
    token = operation.token;
    return encode(scene_.history.operations.emplace_back(std::move(operation)).transaction);
  }

  void peek(const CollectionCommand& pop) {
    seen_.reset();
    if (pop.verb != Verb::kListPop || available(pop.keys.front()) == 0) return;
    const store::Reading reading(place_.slot());
    const Contents list = contents_of(view_of(reading, {kQueues, pop.keys.front()}));
    seen_ = {.key = pop.keys.front(),
             .items = {pop.at_tail ? list.items.back() : list.items.front()}};
  }

  // A pop may leave out a key that has priority only if that key is empty.
  void check_priority(std::span<const std::string_view> named) const {
    for (const std::string& key : keys_) {
      if (named.empty() || key == named.back()) return;
      if (std::ranges::count(named, key) > 0) continue;
      if (available(key) > 0) scene_.world.fail("a pop skips " + key + ", which has elements");
      record_local_read(scene_, place_, {{kQueues, key}}, begun_);
    }
  }

  void note_those_ahead() {
    ahead_.clear();
    for (const auto& other : shared_.open) {
      if (other.get() == this) break;
      if (other->is_at(place_) && other->is_blocked_ && other->command_.verb != Verb::kCapture) {
        ahead_.push_back(other.get());
      }
    }
  }

  // A call that was blocked on the key before this one has been served first, or has ended.
  void check_order() const {
    const std::string& key = taken_.key.empty() ? keys_.front() : taken_.key;
    for (const BlockedCall* const other : ahead_) {
      if (!other->waits_for(key)) continue;
      scene_.world.fail("the pop " + delivery.pops.back() + " at " + place_.name() +
                        " has overtaken a call that was blocked on " + key + " earlier");
    }
  }

  void on_served() {
    if (shared_.random.one_in(10)) {  // the connection breaks before the reply is written
      is_gone_ = true;
      return later([](BlockedCall& call) { call.disconnect(); });
    }
    delivery.received = taken_.items;
    if (command_.verb != Verb::kGroupRead || taken_.items.empty()) return;
    if (shared_.random.one_in(4)) return;  // the entries stay pending
    later([](BlockedCall& call) { call.acknowledge(); });
  }

  void acknowledge() {
    if (!has_process() || scene_.world.now().time_since_epoch() >= scene_.swarm.length) return;
    write(scene_, place_,
          {{.verb = Verb::kGroupAcknowledge, .keys = {kStream}, .items = taken_.items}});
  }

  void on_nil() {
    delivery.was_nil = true;
    // A single try may end after one pop, whatever its keys hold by then. Its client asks again.
    if (is_stopped_ || (tries_once_ && !is_blocked_ && !delivery.pops.empty())) return;
    if (finds_any()) scene_.world.fail("a call timed out though its keys have elements");
    record_read();
  }

  Shared& shared_;
  const Scene& scene_;
  Place& place_;
  const uint64_t life_;
  const Tick begun_;
  const CollectionCommand command_;
  const std::vector<std::string> keys_;
  const bool tries_once_;
  value::StreamId last_id_;                // what `$` stands for
  std::vector<const BlockedCall*> ahead_;  // when its pop was sent
  std::optional<CommandResult> seen_;      // for an injected bug
  CommandResult taken_;
  bool is_blocked_ = false;
  bool is_stopped_ = false;
  bool is_gone_ = false;
  bool is_ended_ = false;
};

class Queues final : public Workload {
 public:
  Queues(const Scene& scene, bool single_tries)
      : Workload(scene),
        shared_{scene, scene.world.stream("queues")},
        pushes_percent_(shared_.random.between(15, 45)),
        has_single_tries_(single_tries) {}

  std::vector<KeyName> keys() const override {
    return {{kQueues, "list0"}, {kQueues, "list1"}, {kQueues, kScores}, {kQueues, kStream}};
  }
  bool tracked() const override { return false; }

  // It does not wait for its call, so that several are blocked at once.
  void act(Place& place, Random& random, Next next) override {
    const auto is_here = [&place](const auto& call) { return call->is_at(place); };
    const auto open = static_cast<size_t>(std::ranges::count_if(shared_.open, is_here));
    if (random.below(100) < pushes_percent_ || open >= kOpenCallsMax) {
      random.one_in(8) ? add_and_take_back(place) : write(scene_, place, draw_push(random));
    } else if (CollectionCommand pop = draw_pop(random); random.one_in(10)) {
      write(scene_, place, {std::move(pop)});
    } else {
      block(place, pop, random);
    }
    next();
  }

  void finish() override {
    const auto misses_element = [](const auto& call) { return call->finds_any(); };
    wait_until([&] { return std::ranges::none_of(shared_.open, misses_element); },
               "a call stays blocked though its keys have elements");
    for (const auto& call : BlockedCalls(shared_.open)) call->stop();
    wait_until([this] { return shared_.open.empty(); }, "a stopped call does not end");
    // A node's writes are applied in order: first the pops of cancelled calls, then the repairs.
    for (int round = 0; round < 3; ++round) flush_writes();
    for (const auto& call : calls_) call->delivery.has_outlived = call->has_process();
  }

  void check_history(const FinalState& final_state, RunCounters& counters) override {
    const CollectionReplay replay =
        replay_collections(kQueues, scene_.history.operations, final_state);
    if (!replay.violation.empty()) fail("queues: " + replay.violation);
    if (replay.unchecked > 0) fail("queues: the last read lacks an entry that was added");
    counters.collection_writes += replay.applied.size();
    for (const auto& call : calls_) {
      const Delivery& delivery = call->delivery;
      if (const std::string wrong = check_delivery(delivery, replay); !wrong.empty()) fail(wrong);
      ++counters.blocking_calls;
      if (!delivery.received.empty()) ++counters.blocking_calls_served;
      if (replay.applied.contains(delivery.repair)) ++counters.repairs;
    }
  }

 private:
  static std::string draw_list(Random& random) { return random.one_in(3) ? "list1" : "list0"; }

  // The calls that are blocked at this node get the member before the pop that follows it.
  void add_and_take_back(Place& place) {
    BlockedCalls blocked = shared_.open;
    std::erase_if(blocked, [&](const auto& call) {
      return !call->is_at(place) || !call->waits_for(kScores);
    });
    const std::vector<Item> items{{0, std::to_string(scene_.calls.unique_value()) + "signal"}};
    write(scene_, place, {{.verb = Verb::kScoreAdd, .keys = {kScores}, .items = items}});
    const auto check = [this, &place, blocked, items] {
      const auto gave_it_back = [&](const auto& call) {
        return std::ranges::count(call->delivery.pushed_back, items.front()) > 0;
      };
      const auto still_waits = [](const auto& call) { return call->waits_for(kScores); };
      if (!place.paused() && std::ranges::any_of(blocked, still_waits) &&
          std::ranges::none_of(calls_, gave_it_back)) {
        fail("a later write at " + place.name() + " has taken a member from a blocked call");
      }
    };
    // The node holds a write only for a limited time.
    const Instant limit = place.clock().now() + std::chrono::milliseconds(400);
    write(scene_, place, {{.verb = Verb::kScorePop, .keys = {kScores}, .first = 1}},
          [this, &place, items, limit, check](const CommandResult& popped) {
            if (popped.items != items || place.clock().now() > limit) return;
            // A call whose pop was refused ends in the next pass.
            scene_.world.after(std::chrono::milliseconds(10), check);
          });
  }

  std::vector<CollectionCommand> draw_push(Random& random) {
    std::vector<Item> items(random.between(1, 3));
    for (Item& item : items) {
      item.value = std::to_string(scene_.calls.unique_value()) + member_name(random.below(24));
    }
    if (random.one_in(2)) {
      return {{.verb = Verb::kListPush,
               .keys = {draw_list(random)},
               .items = items,
               .at_tail = random.one_in(2)}};
    }
    if (random.one_in(2)) {
      for (Item& item : items) item = {static_cast<double>(random.below(5)), item.value};
      return {{.verb = Verb::kScoreAdd, .keys = {kScores}, .items = items}};
    }
    std::vector<CollectionCommand> commands{{.verb = Verb::kGroupCreate, .keys = {kStream}}};
    for (const Item& item : items) {
      commands.push_back({.verb = Verb::kStreamAdd, .keys = {kStream}, .items = {item}});
    }
    return commands;
  }

  static CollectionCommand draw_pop(Random& random) {
    CollectionCommand pop{.verb = Verb::kListPop,
                          .keys = {draw_list(random)},
                          .first = random.one_in(4) ? 3 : 1,
                          .at_tail = random.one_in(2),
                          .to_tail = random.one_in(2),
                          .consumer = "consumer" + std::to_string(random.below(3))};
    const uint64_t dice = random.below(10);
    if (dice < 2) {
      pop.keys.push_back(draw_list(random));
    } else if (dice < 3) {
      pop.verb = Verb::kListMove;
      pop.keys.push_back(draw_list(random));
      pop.first = 1;
    } else if (dice < 5) {
      pop.verb = Verb::kScorePop;
      pop.keys = {kScores};
    } else if (dice < 8) {
      pop.verb = dice < 7 ? Verb::kGroupRead : Verb::kCapture;
      pop.keys = {kStream};
    }
    return pop;
  }

  void make_single_try(node::Waiter::Request& request) const {
    const std::vector<std::string>& keys = request.keys;
    if (keys.front() == kStream || std::ranges::adjacent_find(keys) != keys.end()) return;
    request.tries_once = true;
    // The node uses this name only to find the queues.
    if (injected::bug("single-try-overtakes")) request.table = "without.waiters";
  }

  void block(Place& place, const CollectionCommand& pop, Random& random) {
    const Tick begun = scene_.world.tick();
    node::Waiter::Request request{
        .table = kQueues,
        .keys = pop.keys,
        .count = pop.verb == Verb::kCapture ? 0 : static_cast<uint64_t>(pop.first),
        .barrier_needs_quorum = random.one_in(6)};
    if (pop.verb == Verb::kListMove) request.keys.pop_back();
    if (pop.keys.front() != kStream) {
      request.group = pop.verb == Verb::kScorePop ? node::kSortedSetWaiters : node::kListWaiters;
    }
    if (injected::bug("blocking-overtakes")) request.group = std::to_string(begun);
    if (has_single_tries_ && random.one_in(2)) make_single_try(request);
    const Instant now = place.clock().now();
    // No change wakes a call that tries out of turn, so it has to time out.
    const bool is_brief =
        random.one_in(4) || (request.tries_once && injected::bug("single-try-overtakes"));
    if (is_brief || !random.one_in(3)) {
      request.deadline = now + shared_.up_to(std::chrono::milliseconds(is_brief ? 2 : 2'000));
    }
    request.barrier_deadline = std::max(request.deadline, now + scene_.swarm.request_timeout);
    const auto call = std::make_shared<BlockedCall>(shared_, place, pop, request, begun);
    calls_.push_back(call);
    if (is_brief && injected::bug("blocking-stale-nil") && !call->finds_any())
      return call->done(false);
    place.deliver([this, call](node::NodeCore& core, Instant at) {
      shared_.open.push_back(call);
      core.waiters().add(at, call);
    });
    if (!random.one_in(4)) return;
    const Duration span = shared_.up_to(std::chrono::milliseconds(random.one_in(2) ? 10 : 1'000));
    scene_.world.after(span, [call, is_stopped = random.one_in(3)] {
      is_stopped ? call->stop() : call->disconnect();
    });
  }

  template <class Predicate>
  void wait_until(Predicate holds, const std::string& otherwise) {
    World& world = scene_.world;
    const WorldTime give_up = world.now() + 4 * scene_.swarm.patience();
    while (!world.failed() && !holds()) {
      if (world.now() > give_up) fail("all is well, and " + otherwise);
      world.run_until(world.now() + std::chrono::milliseconds(20));
    }
  }

  void flush_writes() {
    for (Place* const place : scene_.places) {
      const auto is_applied = std::make_shared<bool>(false);
      const auto is_sent = std::make_shared<bool>(false);
      const auto send = [&] {
        if (!place->lives() || std::exchange(*is_sent, true)) return;
        place->deliver([is_applied, is_sent](node::NodeCore& core, Instant now) {
          core.submit(now, value::encode_transaction(0, {}, 0, {}), kNever,
                      [is_applied, is_sent](const Status& status, const value::Reply*) {
                        *is_applied = *is_sent = status.ok();
                      });
        });
      };
      wait_until(
          [&] {
            send();
            return *is_applied;
          },
          "a write at " + place->name() + " fails");
    }
  }

  Shared shared_;
  const uint64_t pushes_percent_;
  const bool has_single_tries_;
  BlockedCalls calls_;
};

}  // namespace queue_clients
}  // namespace

std::unique_ptr<Workload> make_queues(const Scene& scene, bool single_tries) {
  return std::make_unique<queue_clients::Queues>(scene, single_tries);
}

}  // namespace ram::sim
