// Stored strings as Erlang binaries.
//
// Thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "beam/c_src/terms.h"
#include "ram/moment.h"
#include "ram/view.h"

namespace ram::beam {

// Requires that `string` is the value of `key` in `moment`. A large value shares its bytes with the
// store, so its size costs nothing. Returns nullopt if the call must move to a dirty scheduler, to
// copy a large value that a Redis client has edited in part.
std::optional<Term> make_stored_binary(ErlNifEnv* env, const Moment& moment, std::string_view table,
                                       std::string_view key, const View& string);

}  // namespace ram::beam
