#include "beam/c_src/definition.h"

#include <span>

#include "beam/c_src/key.h"
#include "ram/view.h"
#include "value/tables/beam_catalog.h"

namespace ram::beam {

std::string_view definition_in(const Moment& moment, std::string_view key) {
  const View definition = moment.peek(value::kBeamCatalog, key);
  return definition.exists() && definition.kind() == Kind::kString ? definition.piece(0) : "";
}

TableArgument::TableArgument(ErlNifEnv* env, Term term) : env_(env), name_term_(term) {
  if (enif_is_tuple(env, term) != 0) {
    const std::span<const Term> parts = get_tuple(env, term);
    if (parts.size() != 2) throw BadArgument();
    name_term_ = parts[0];
    expected_ = parts[1];
  }
  name_ = get_bytes(env, name_term_);
}

Term TableArgument::redefinition(const Moment& moment) const {
  if (expected_ == kNoTerm) return kNoTerm;
  KeyEncoder encoder(env_);
  if (!encoder.encode(name_term_)) throw BadArgument();
  const std::string_view definition = definition_in(moment, encoder.key());
  if (definition == get_bytes(env_, expected_)) return kNoTerm;
  return make_tuple(env_, make_atom(env_, "redefined"), make_binary(env_, definition));
}

}  // namespace ram::beam
