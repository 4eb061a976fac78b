// Clients that read a contended counter and write it back in a reservation, while plain writers on
// all nodes add to it. Some clients never use their reservation, like a thread that has frozen.
// With some seeds, a few run for so long that their reservation must be renewed.
//
// The check: a write in a reservation does not conflict, unless the term has changed or the
// reservation's time may be over. checkers/held_records.h checks the leader's side.
#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ram/reservation.h"
#include "sim/workloads/workload.h"

namespace ram::sim {
namespace {

class Reservations final : public Workload {
 public:
  explicit Reservations(const Scene& scene)
      : Workload(scene),
        random_(scene.world.stream("reserving clients")),
        has_long_runs_(scene.world.stream("long reservations").one_in(2)) {}

  std::vector<KeyName> keys() const override { return {counter_}; }

  // It does not wait for the call, which ends without a callback if the process dies first.
  void act(Place& place, Random& random, Next next) override {
    const auto conflicts = static_cast<uint32_t>(kConflictsBeforeReservation + random.below(3));
    place.deliver([this, &place, conflicts](node::NodeCore& core, Instant now) {
      if (core.replica() == nullptr) return;
      const Duration timeout = scene_.swarm.parameters.failover_after;
      Duration length = conflicts > kConflictsBeforeReservation ? timeout / 2 : timeout / 6;
      Duration run_time{};
      if (has_long_runs_ && !is_over() && scene_.world.now() >= next_long_run_) {
        run_time = timeout / 2 + up_to(timeout);
        next_long_run_ = scene_.world.now() + 4 * run_time;
        // The renewals of other nodes can be lost.
        if (core.replica()->is_leader()) length = 4 * run_time;
      }
      const Call call{.place = &place,
                      .id = Nonce(++last_id_),
                      .life = place.life(),
                      .cluster = core.cluster(),
                      .term = core.replica()->term(),
                      // The leader's clock may be fast.
                      .lasts_until = scene_.world.now() + length / 2,
                      .run_time = run_time};
      core.reserve(now, {.id = call.id,
                         .run_time = run_time,
                         .conflicts = conflicts,
                         .deadline = now + std::max(timeout, 4 * run_time),
                         .done = [this, call](const Status& status) {
                           if (status.ok()) run(call);
                         }});
    });
    add_at_some_nodes();
    next();
  }

 private:
  struct Call {
    Place* place;
    Nonce id;
    uint64_t life;
    ClusterId cluster;
    Term term;
    WorldTime lasts_until;  // at least
    Duration run_time;
  };

  bool is_over() const { return scene_.world.now().time_since_epoch() >= scene_.swarm.length; }

  Duration up_to(Duration most) {
    return Duration(static_cast<int64_t>(random_.below(static_cast<uint64_t>(most.count()))));
  }

  void add_at_some_nodes() {
    for (Place* const place : scene_.places) {
      if (random_.one_in(2)) continue;
      scene_.world.after(up_to(std::chrono::milliseconds(2)), [this, place] {
        if (!place->lives() || is_over()) return;
        const Edit add{
            .kind = value::OperationKind::kAdd, .key = counter_, .value = {}, .delta = 1};
        scene_.calls.write(*place, {{.edits = {add}}, /*tracked=*/true}, {},
                           [](const StoreOperation&) {});
      });
    }
  }

  void run(const Call& call) {
    const Version seen = look_up(store::Reading(call.place->slot()), counter_, ElapsedMs{});
    add_at_some_nodes();
    if (random_.one_in(16)) return;
    scene_.world.after(call.run_time + up_to(std::chrono::milliseconds(5)), [this, call, seen] {
      if (!call.place->lives() || call.place->life() != call.life) return;
      if (!is_over()) commit(call, seen);
      call.place->deliver([id = call.id](node::NodeCore& core, Instant) { core.release(id); });
    });
  }

  void commit(const Call& call, const Version& seen) {
    using value::ConditionKind;
    Transaction transaction{
        .conditions = {{seen.value ? ConditionKind::kRevisionIs : ConditionKind::kAbsent, counter_,
                        seen.revision}},
        .edits = {{.kind = value::OperationKind::kPut,
                   .key = counter_,
                   .value = std::to_string(number_in(seen.value).value_or(0) + 1)}}};
    scene_.calls.write(*call.place,
                       {.transaction = std::move(transaction),
                        .tracked = true,
                        .in = {.id = call.id, .is_prepared = true}},
                       {},
                       [this, call](const StoreOperation& operation) { check(call, operation); });
  }

  void check(const Call& call, const StoreOperation& operation) {
    if (operation.ending != StoreOperation::Ending::kDone) return;
    if (operation.outcome == value::Outcome::kApplied) return;
    const node::NodeCore& core = call.place->core();
    if (core.cluster() == call.cluster && core.replica()->term() == call.term &&
        scene_.world.now() < call.lasts_until) {
      fail("a write at " + call.place->name() + " conflicted in its reservation");
    }
  }

  const KeyName counter_{"reserved", "counter"};
  Random random_;
  const bool has_long_runs_;
  WorldTime next_long_run_{};
  uint64_t last_id_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_reservations(const Scene& scene) {
  return std::make_unique<Reservations>(scene);
}

}  // namespace ram::sim
