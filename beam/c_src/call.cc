#include "beam/c_src/call.h"

#include <algorithm>
#include <string>

namespace ram::beam {

Term make_failure(ErlNifEnv* env, const Status& status) {
  std::string code(code_name(status.code()));
  std::ranges::replace(code, ' ', '_');
  return make_tuple(env, atoms.error, make_atom(env, code), make_binary(env, status.message()));
}

ErlNifPid get_pid(ErlNifEnv* env, Term term) {
  ErlNifPid pid;
  if (enif_get_local_pid(env, term, &pid) == 0) throw BadArgument();
  return pid;
}

Reply::Reply(ErlNifEnv* env, Term ref)
    : env_(enif_alloc_env(), enif_free_env), ref_(enif_make_copy(env_.get(), ref)) {
  enif_self(env, &to_);
}

void Reply::send(Term result) const {
  enif_send(calling_env, &to_, env(), make_tuple(env(), ref_, result));
}

void Reply::send(const Status& status) const {
  send(status.ok() ? atoms.ok : make_failure(env(), status));
}

}  // namespace ram::beam
