// The definition of a table of ram_ets decides how its keys and rows are encoded. A read names the
// definition that it was encoded for, and is refused if its snapshot has another.
//
// An object belongs to one NIF call.
#pragma once

#include <string_view>

#include "beam/c_src/terms.h"
#include "ram/moment.h"

namespace ram::beam {

// Empty if the table has none. `key` is the table's name, encoded as a key.
std::string_view definition_in(const Moment& moment, std::string_view key);

// An argument of the type ram_nif:table().
class TableArgument {
 public:
  TableArgument(ErlNifEnv* env, Term term);

  std::string_view name() const { return name_; }
  // {redefined, Definition} if `moment` has another definition than the expected one; else kNoTerm.
  Term redefinition(const Moment& moment) const;

 private:
  ErlNifEnv* env_;
  Term name_term_;
  Term expected_ = kNoTerm;  // any will do
  std::string_view name_;
};

}  // namespace ram::beam
