// The functions of the Erlang module ram_nif, which documents their arguments and results.
#pragma once

#include "beam/c_src/terms.h"

namespace ram::beam::nif {

// codec.cc
Term encode_key(ErlNifEnv* env, const Term* arguments);
Term encode_ordered_key(ErlNifEnv* env, const Term* arguments);
Term encode_term(ErlNifEnv* env, const Term* arguments);
Term decode_term(ErlNifEnv* env, const Term* arguments);
Term decode_any_term(ErlNifEnv* env, const Term* arguments);
Term decode_terms(ErlNifEnv* env, const Term* arguments);
Term decode_pairs(ErlNifEnv* env, const Term* arguments);
Term send_term(ErlNifEnv* env, const Term* arguments);

// lookups.cc
Term get(ErlNifEnv* env, const Term* arguments);
Term fetch(ErlNifEnv* env, const Term* arguments);
Term contains(ErlNifEnv* env, const Term* arguments);
Term lookup(ErlNifEnv* env, const Term* arguments);
Term lookup_element(ErlNifEnv* env, const Term* arguments);
Term member(ErlNifEnv* env, const Term* arguments);
Term definition(ErlNifEnv* env, const Term* arguments);

// traversals.cc
Term scan(ErlNifEnv* env, const Term* arguments);
Term range(ErlNifEnv* env, const Term* arguments);
Term walk(ErlNifEnv* env, const Term* arguments);
Term listed_rows(ErlNifEnv* env, const Term* arguments);
Term position(ErlNifEnv* env, const Term* arguments);

// reads.cc
Term epoch(ErlNifEnv* env, const Term* arguments);
Term read(ErlNifEnv* env, const Term* arguments);
Term time_to_live(ErlNifEnv* env, const Term* arguments);
Term cluster_time(ErlNifEnv* env, const Term* arguments);
Term expires_before(ErlNifEnv* env, const Term* arguments);
Term await_key(ErlNifEnv* env, const Term* arguments);
Term fence(ErlNifEnv* env, const Term* arguments);
Term table_size(ErlNifEnv* env, const Term* arguments);

// barriers.cc
Term may_read(ErlNifEnv* env, const Term* arguments);
Term applied_revision(ErlNifEnv* env, const Term* arguments);
Term table_change(ErlNifEnv* env, const Term* arguments);

// writes.cc
Term commit(ErlNifEnv* env, const Term* arguments);
Term new_owner(ErlNifEnv* env, const Term* arguments);
Term drop_owner(ErlNifEnv* env, const Term* arguments);

// reservations.cc
bool open_reservation_type(ErlNifEnv* env);
Term reserve(ErlNifEnv* env, const Term* arguments);
Term release(ErlNifEnv* env, const Term* arguments);

// watches.cc
bool open_watch_type(ErlNifEnv* env);
Term watch(ErlNifEnv* env, const Term* arguments);
Term changed_keys(ErlNifEnv* env, const Term* arguments);

// cluster.cc
Term start(ErlNifEnv* env, const Term* arguments);
Term stop(ErlNifEnv* env, const Term* arguments);
Term leave(ErlNifEnv* env, const Term* arguments);
Term available_memory(ErlNifEnv* env, const Term* arguments);
Term set_join(ErlNifEnv* env, const Term* arguments);
Term status(ErlNifEnv* env, const Term* arguments);
Term members(ErlNifEnv* env, const Term* arguments);
Term evict(ErlNifEnv* env, const Term* arguments);
Term may_leave(ErlNifEnv* env, const Term* arguments);
Term recover(ErlNifEnv* env, const Term* arguments);

}  // namespace ram::beam::nif
