// What a caller needs in order to skip a read barrier. Nothing here waits or copies a value.

#include <span>
#include <string_view>

#include "beam/c_src/instance.h"
#include "beam/c_src/nifs.h"

namespace ram::beam::nif {

Term may_read(ErlNifEnv* env, const Term* arguments) {
  const PinnedNode node;
  if (!node) return make_boolean(env, false);
  if (arguments[0] == atoms.none) {
    return make_boolean(env, node->may_read("", std::span<const std::string_view>()));
  }
  if (enif_is_binary(env, arguments[0]) != 0) {
    return make_boolean(env, node->may_read_table(get_bytes(env, arguments[0])));
  }
  const std::span<const Term> table_and_key = get_tuple(env, arguments[0]);
  if (table_and_key.size() != 2) throw BadArgument();
  const std::string_view key = get_bytes(env, table_and_key[1]);
  charge(env, key.size() / kCopyBytesPerPercent);
  return make_boolean(env, node->may_read(get_bytes(env, table_and_key[0]), key));
}

Term applied_revision(ErlNifEnv* env, const Term* /*arguments*/) {
  const PinnedNode node;
  return node ? enif_make_uint64(env, node->moment().revision()) : atoms.stopped;
}

Term table_change(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  const PinnedNode node;
  return node ? enif_make_uint64(env, node->moment().last_change(table)) : atoms.stopped;
}

}  // namespace ram::beam::nif
