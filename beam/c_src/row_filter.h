// Rules out rows of a set or an ordered_set by their stored bytes, before they are decoded.
//
// It rules out a row only if no clause of a match specification can match it. It keeps whatever it
// does not understand, because the specification still runs on every row that is kept. Any bytes
// are safe to pass, and each test reads a bounded number of terms.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "beam/c_src/terms.h"
#include "beam/c_src/token.h"

namespace ram::beam {

class RowFilter {
 public:
  // Every object that matches a clause passes each of its tests.
  struct Test {
    enum class Relation : uint8_t { kEqual, kAtLeast, kAtMost };

    std::string_view path;  // a byte for each position in nested tuples, from 1; never empty
    Relation relation = Relation::kEqual;
    Token constant;
  };

  RowFilter() = default;
  // From a ram_ets_filter:t(). Valid until the NIF returns.
  RowFilter(ErlNifEnv* env, Term clauses);

  // An empty filter keeps all rows.
  bool is_empty() const { return clauses_.empty(); }
  size_t clauses() const { return clauses_.size(); }
  // Requires that the filter is not empty.
  bool rules_out(std::string_view key, std::string_view row) const;

 private:
  struct Clause {
    bool matches_pairs = false;
    std::vector<Test> tests;
  };

  std::vector<Clause> clauses_;
};

}  // namespace ram::beam
