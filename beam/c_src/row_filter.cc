// A damaged row is an object too: a pair whose value is the row's bytes, as a binary. The filter
// does not read enough of a row to know whether it is damaged, so it tests both possibilities.

#include "beam/c_src/row_filter.h"

#include <algorithm>
#include <optional>
#include <span>

#include "beam/c_src/external.h"
#include "beam/c_src/external_format.h"
#include "beam/c_src/key_decoder.h"
#include "beam/c_src/row.h"

namespace ram::beam {
namespace {

using Test = RowFilter::Test;

// By one test.
constexpr size_t kSkippedTermsMax = 256;

Token integer_token(int64_t number) {
  return {.type = Token::Type::kInteger, .number = number};
}

Token take_term_token(std::string_view& in) {
  const uint64_t tag = take_word(in, 1);
  switch (tag) {
    case kSmallIntegerExt:
    case kIntegerExt:
      return integer_token(static_cast<int32_t>(take_word(in, tag == kIntegerExt ? 4 : 1)));
    case kSmallBigExt: {
      const std::optional<int64_t> number = take_small_big(in);
      return number ? integer_token(*number) : Token();
    }
    case kAtomExt:
    case kSmallAtomUtf8Ext:
      return {.type = Token::Type::kAtom,
              .bytes = take_bytes(in, take_word(in, tag == kAtomExt ? 2 : 1))};
    case kBinaryExt:
      return {.type = Token::Type::kBinary, .bytes = take_bytes(in, take_word(in, 4))};
    default:
      return {};
  }
}

// The part at `path` of a term in the external format. It means nothing if the term is damaged.
Token term_element(std::string_view in, std::string_view path) {
  if (!take_bytes(in, 1).starts_with(kExternalMark)) return {};
  size_t skipped = 0;
  for (const char byte : path) {
    const size_t position = static_cast<uint8_t>(byte);
    if (take_word(in, 1) != kSmallTupleExt || take_word(in, 1) < position) return {};
    for (size_t before = position - 1; before > 0; --before) {
      const std::optional<TermHead> head = take_head(in);
      if (!head || ++skipped > kSkippedTermsMax) return {};
      before += head->elements;
    }
  }
  return take_term_token(in);
}

// Only an integer is compared with a bound.
bool fails(const Test& test, const Token& element) {
  if (test.relation == Test::Relation::kEqual) {
    return element.type != Token::Type::kUnknown && element != test.constant;
  }
  if (element.type != Token::Type::kInteger) return false;
  return test.relation == Test::Relation::kAtLeast ? element.number < test.constant.number
                                                   : element.number > test.constant.number;
}

// Whether the test fails if the row is the value of a pair.
bool fails_as_pair(const Test& test, std::string_view key, std::string_view row) {
  const std::string_view inner = test.path.substr(1);
  if (test.path[0] == 1) return fails(test, key_element(key, inner));
  if (row.starts_with(kExternalMark) && !fails(test, term_element(row, inner))) return false;
  if (!inner.empty()) return true;  // neither an integer nor a binary has elements
  const std::optional<int64_t> number = parse_integer(row);
  return fails(test,
               number ? integer_token(*number) : Token{.type = Token::Type::kBinary, .bytes = row});
}

Test get_test(ErlNifEnv* env, Term term) {
  const std::span<const Term> parts = get_tuple(env, term);
  if (parts.size() != 3) throw BadArgument();
  Test test{.path = get_bytes(env, parts[0])};
  if (test.path.empty() || test.path.find('\0') != std::string_view::npos) throw BadArgument();
  if (parts[1] == atoms.at_least) test.relation = Test::Relation::kAtLeast;
  if (parts[1] == atoms.at_most) test.relation = Test::Relation::kAtMost;
  if (enif_is_binary(env, parts[2]) != 0) {
    test.constant = {.type = Token::Type::kBinary, .bytes = get_bytes(env, parts[2])};
  } else if (enif_is_tuple(env, parts[2]) != 0) {
    const std::span<const Term> name = get_tuple(env, parts[2]);
    if (name.size() != 1) throw BadArgument();
    test.constant = {.type = Token::Type::kAtom, .bytes = get_bytes(env, name[0])};
  } else {
    test.constant = integer_token(get_signed(env, parts[2]));
  }
  return test;
}

}  // namespace

RowFilter::RowFilter(ErlNifEnv* env, Term clauses) {
  for (const Term each : get_tuple(env, clauses)) {
    const std::span<const Term> parts = get_tuple(env, each);
    if (parts.size() != 2) throw BadArgument();
    Clause& clause = clauses_.emplace_back();
    clause.matches_pairs = get_unsigned(env, parts[0]) == 2;
    for (const Term test : get_tuple(env, parts[1])) clause.tests.push_back(get_test(env, test));
  }
}

bool RowFilter::rules_out(std::string_view key, std::string_view row) const {
  const auto as_pair = [&](const Test& test) { return fails_as_pair(test, key, row); };
  const auto as_object = [&](const Test& test) {
    return fails(test, term_element(row.substr(1), test.path));
  };
  return std::ranges::all_of(clauses_, [&](const Clause& clause) {
    if (clause.matches_pairs && std::ranges::none_of(clause.tests, as_pair)) return false;
    return !row.starts_with(kObjectMark) || std::ranges::any_of(clause.tests, as_object);
  });
}

}  // namespace ram::beam
