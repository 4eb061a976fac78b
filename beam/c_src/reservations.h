// Reservations, as resources. One ends with its commit, when it is released, or when its resource
// is garbage collected, as after the exit of its process.
#pragma once

#include "beam/c_src/terms.h"
#include "ram/node.h"

namespace ram::beam {

struct HeldReservation;

// Throws BadArgument unless `term` is a reservation.
HeldReservation& get_reservation(ErlNifEnv* env, Term term);

// Commits `batch` in the reservation, and ends that. One that has ended, or is of an earlier epoch,
// is ignored. Requires that the node is pinned.
void commit_reserved(HeldReservation& held, Node& node, Batch batch, const WriteOptions& options,
                     Callback<Result<BatchResult>> callback);

}  // namespace ram::beam
