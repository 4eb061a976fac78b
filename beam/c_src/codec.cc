// Conversions and copies of terms. They need no node.

#include "beam/c_src/call.h"
#include "beam/c_src/external.h"
#include "beam/c_src/key.h"
#include "beam/c_src/nifs.h"

namespace ram::beam::nif {
namespace {

Term make_run(ErlNifEnv* env, const DecodedRun& run) {
  return make_tuple(env, enif_make_uint64(env, run.count), enif_make_uint64(env, run.bytes),
                    run.result);
}

}  // namespace

Term encode_key(ErlNifEnv* env, const Term* arguments) {
  KeyEncoder encoder(env);
  if (!encoder.encode(arguments[0])) return atoms.bad_key;
  charge_codec(env, encoder.key().size());
  return make_binary(env, encoder.key());
}

Term encode_ordered_key(ErlNifEnv* env, const Term* arguments) {
  KeyEncoder encoder(env);
  if (!encoder.encode_ordered(arguments[0])) return atoms.bad_key;
  charge_codec(env, encoder.key().size());
  return make_binary(env, encoder.key());
}

Term encode_term(ErlNifEnv* env, const Term* arguments) {
  ErlNifBinary binary;
  if (enif_term_to_binary(env, arguments[0], &binary) == 0) throw std::bad_alloc();
  return enif_make_binary(env, &binary);
}

Term decode_term(ErlNifEnv* env, const Term* arguments) {
  const Term term = decode_quickly(env, get_bytes(env, arguments[0]));
  return term != kNoTerm ? make_tuple(env, atoms.ok, term) : atoms.error;
}

Term decode_any_term(ErlNifEnv* env, const Term* arguments) {
  const Term term = decode_by_vm(env, get_bytes(env, arguments[0]));
  return term != kNoTerm ? make_tuple(env, atoms.ok, term) : atoms.error;
}

Term decode_terms(ErlNifEnv* env, const Term* arguments) {
  return make_run(env, decode_run(env, get_bytes(env, arguments[0]),
                                  get_unsigned(env, arguments[1]), arguments[2]));
}

Term decode_pairs(ErlNifEnv* env, const Term* arguments) {
  return make_run(
      env, beam::decode_pairs(env, get_bytes(env, arguments[0]), get_unsigned(env, arguments[1])));
}

Term send_term(ErlNifEnv* env, const Term* arguments) {
  const ErlNifPid to = get_pid(env, arguments[0]);
  enif_send(env, &to, nullptr, arguments[1]);
  return atoms.ok;
}

}  // namespace ram::beam::nif
