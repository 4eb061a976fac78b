#include "beam/c_src/reservations.h"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <new>
#include <optional>
#include <utility>

#include "beam/c_src/instance.h"
#include "beam/c_src/nifs.h"
#include "ram/reservation.h"

namespace ram::beam {

struct HeldReservation {
  HeldReservation(Reservation granted, uint64_t of_epoch)
      : reservation(std::move(granted)), epoch(of_epoch) {}

  std::optional<Reservation> take() {
    const std::lock_guard lock(mutex);
    return std::exchange(reservation, std::nullopt);
  }

  std::mutex mutex;
  std::optional<Reservation> reservation;  // under mutex
  const uint64_t epoch;                    // in another one, its node may be gone
};

namespace {

ErlNifResourceType* reservation_type = nullptr;

Term make_reservation(ErlNifEnv* env, Reservation granted, uint64_t epoch) {
  void* const resource = enif_alloc_resource(reservation_type, sizeof(HeldReservation));
  new (resource) HeldReservation(std::move(granted), epoch);
  const Term term = enif_make_resource(env, resource);
  enif_release_resource(resource);
  return term;
}

}  // namespace

HeldReservation& get_reservation(ErlNifEnv* env, Term term) {
  void* resource = nullptr;
  if (enif_get_resource(env, term, reservation_type, &resource) == 0) throw BadArgument();
  return *static_cast<HeldReservation*>(resource);
}

void commit_reserved(HeldReservation& held, Node& node, Batch batch, const WriteOptions& options,
                     Callback<Result<BatchResult>> callback) {
  const std::optional<Reservation> reservation = held.take();
  // Not Reservation::commit(): no attempt has prepared the batch, so its expired keys must go
  // first.
  const auto commit = [&] { node.commit(std::move(batch), options, std::move(callback)); };
  reservation&& held.epoch == epoch_of(node) ? reservation->run(commit) : commit();
}

bool nif::open_reservation_type(ErlNifEnv* env) {
  const auto destroy = [](ErlNifEnv*, void* resource) {
    static_cast<HeldReservation*>(resource)->~HeldReservation();
  };
  const auto flags = static_cast<ErlNifResourceFlags>(ERL_NIF_RT_CREATE | ERL_NIF_RT_TAKEOVER);
  reservation_type = enif_open_resource_type(env, nullptr, "reservation", destroy, flags, nullptr);
  return reservation_type != nullptr;
}

Term nif::reserve(ErlNifEnv* env, const Term* arguments) {
  const ReservationOptions options{
      .run_time = get_timeout(env, arguments[3]),
      .conflicts = static_cast<uint32_t>(get_unsigned(env, arguments[2])),
      .timeout = get_timeout(env, arguments[1])};
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    if (!needs_reservation(options.conflicts, options.run_time, *options.timeout)) {
      return reply.send(atoms.none);
    }
    // The node outlives its callbacks.
    Reservation::request(
        node, options, [&node, reply, epoch = epoch_of(node)](Result<Reservation> granted) {
          if (!granted.ok()) return reply.send(granted.status());
          ErlNifEnv* const to = reply.env();
          reply.send(make_tuple(to, atoms.ok, make_reservation(to, *std::move(granted), epoch),
                                enif_make_uint64(to, node.moment().revision())));
        });
  });
}

Term nif::release(ErlNifEnv* env, const Term* arguments) {
  get_reservation(env, arguments[0]).take();
  return atoms.ok;
}

}  // namespace ram::beam
