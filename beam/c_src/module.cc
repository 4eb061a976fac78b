// The entry point of ram_nif.so.

#include <dlfcn.h>

#include "beam/c_src/call.h"
#include "beam/c_src/nifs.h"

namespace ram::beam {
namespace {

// The node's threads outlive a purge of the module, so the library must stay loaded. Mach-O has no
// linker option for that.
bool pin_library() {
  Dl_info library{};
  return dladdr(&atoms, &library) != 0 &&
         dlopen(library.dli_fname, RTLD_NOW | RTLD_NOLOAD | RTLD_NODELETE) != nullptr;
}

int load(ErlNifEnv* env, void** /*data*/, Term /*info*/) {
  if (!pin_library()) return 1;
  atoms = {.ok = make_atom(env, "ok"),
           .error = make_atom(env, "error"),
           .none = make_atom(env, "none"),
           .wait = make_atom(env, "wait"),
           .stored = make_atom(env, "stored"),
           .stopped = make_atom(env, "stopped"),
           .lease = make_atom(env, "lease"),
           .bad_key = make_atom(env, "bad_key"),
           .if_epoch = make_atom(env, "if_epoch"),
           .in_reservation = make_atom(env, "in_reservation"),
           .forward = make_atom(env, "forward"),
           .append = make_atom(env, "append"),
           .yes = make_atom(env, "true"),
           .no = make_atom(env, "false"),
           .row = make_atom(env, "row"),
           .objects = make_atom(env, "objects"),
           .at_least = make_atom(env, "at_least"),
           .at_most = make_atom(env, "at_most"),
           .bag = make_atom(env, "bag"),
           .duplicate_bag = make_atom(env, "duplicate_bag")};
  const bool has_types = nif::open_watch_type(env) && nif::open_reservation_type(env);
  return has_types ? 0 : 1;
}

// The node is in this library's statics. Another copy of the library, as a release upgrade would
// load, could not reach it, so only the same one may be loaded again.
int upgrade(ErlNifEnv* env, void** data, void** /*old_data*/, Term info) {
  return atoms.ok != 0 ? load(env, data, info) : 1;
}

constexpr unsigned kDirtyCpu = ERL_NIF_DIRTY_JOB_CPU_BOUND;
constexpr unsigned kDirtyIo = ERL_NIF_DIRTY_JOB_IO_BOUND;

// NOLINTNEXTLINE(*-avoid-c-arrays): ERL_NIF_INIT takes its size
ErlNifFunc functions[] = {
    {"encode_key", 1, enter<nif::encode_key>, 0},
    {"encode_key_dirty", 1, enter<nif::encode_key>, kDirtyCpu},
    {"encode_ordered_key", 1, enter<nif::encode_ordered_key>, 0},
    {"encode_ordered_key_dirty", 1, enter<nif::encode_ordered_key>, kDirtyCpu},
    {"encode_term_dirty", 1, enter<nif::encode_term>, kDirtyCpu},
    {"decode_term", 1, enter<nif::decode_term>, 0},
    {"decode_term_dirty", 1, enter<nif::decode_any_term>, kDirtyCpu},
    {"decode_terms", 3, enter<nif::decode_terms>, 0},
    {"decode_pairs", 2, enter<nif::decode_pairs>, 0},
    {"send_dirty", 2, enter<nif::send_term>, kDirtyCpu},
    {"epoch", 0, enter<nif::epoch>, 0},
    {"get", 1, enter_without_callbacks<nif::get>, 0},
    {"fetch", 3, enter_without_callbacks<nif::fetch>, 0},
    {"contains", 3, enter_without_callbacks<nif::contains>, 0},
    {"lookup", 2, enter_without_callbacks<nif::lookup>, 0},
    {"lookup_element", 3, enter_without_callbacks<nif::lookup_element>, 0},
    {"member", 2, enter_without_callbacks<nif::member>, 0},
    {"definition", 2, enter_without_callbacks<nif::definition>, 0},
    {"read", 3, enter<nif::read>, 0},
    {"ttl", 2, enter<nif::time_to_live>, 0},
    {"cluster_time", 0, enter<nif::cluster_time>, 0},
    {"expires_before", 3, enter<nif::expires_before>, 0},
    {"scan", 2, enter<nif::scan>, 0},
    {"range", 4, enter<nif::range>, 0},
    {"walk", 4, enter<nif::walk>, 0},
    {"listed_rows", 4, enter<nif::listed_rows>, 0},
    {"position", 1, enter<nif::position>, 0},
    {"await_key", 4, enter<nif::await_key>, 0},
    {"fence", 2, enter<nif::fence>, 0},
    {"table_size", 4, enter<nif::table_size>, 0},
    {"may_read", 1, enter<nif::may_read>, 0},
    {"revision", 0, enter<nif::applied_revision>, 0},
    {"table_change", 1, enter<nif::table_change>, 0},
    {"commit", 3, enter<nif::commit>, 0},
    {"commit_dirty", 3, enter<nif::commit>, kDirtyCpu},
    {"reserve", 4, enter<nif::reserve>, 0},
    {"release", 1, enter<nif::release>, 0},
    {"new_owner", 1, enter<nif::new_owner>, kDirtyIo},
    {"drop_owner", 0, enter<nif::drop_owner>, kDirtyIo},
    {"watch", 2, enter<nif::watch>, kDirtyIo},
    {"changed_keys", 3, enter<nif::changed_keys>, kDirtyIo},  // never behind long computations
    {"start", 1, enter<nif::start>, kDirtyIo},
    {"stop", 0, enter<nif::stop>, kDirtyIo},
    {"leave", 0, enter<nif::leave>, kDirtyIo},
    {"available_memory", 0, enter<nif::available_memory>, kDirtyIo},
    {"set_join", 1, enter<nif::set_join>, kDirtyIo},
    {"status", 1, enter<nif::status>, 0},
    {"members", 1, enter<nif::members>, 0},
    {"evict", 3, enter<nif::evict>, 0},
    {"may_leave", 1, enter<nif::may_leave>, 0},
    {"recover", 2, enter<nif::recover>, 0},
};

}  // namespace
}  // namespace ram::beam

#pragma GCC visibility push(default)
ERL_NIF_INIT(ram_nif, ram::beam::functions, ram::beam::load, nullptr, ram::beam::upgrade, nullptr)
#pragma GCC visibility pop
