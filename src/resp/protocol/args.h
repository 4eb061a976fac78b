// A cursor over the arguments of a request.
//
// The first error latches: it is written to the reply, and every later call does nothing and
// returns a neutral value. A handler therefore parses everything, and checks once:
//
//   Args args(call.words, reply);
//   const std::string_view key = args.next();
//   const int64_t offset = args.integer();
//   if (!args.finish()) return;
//
// Not thread-safe. Borrows the words and the reply.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/reply.h"
#include "resp/protocol/words.h"

namespace ram::resp {

// The words of one request, with the command's name first. Views of the connection's input.
using Words = std::span<const std::string_view>;

// Whether one of `words` is `name`, in either case.
inline bool has_word(Words words, std::string_view name) {
  return std::ranges::any_of(words, [name](std::string_view word) { return is_word(word, name); });
}

class Args {
 public:
  // Starts at `words[first]`. Requires: first <= words.size().
  Args(Words words, Reply& reply, size_t first = 1) : left_(words.subspan(first)), reply_(reply) {}

  // Whether arguments are left. After an error there are none, so loops end.
  bool more() const { return !left_.empty(); }
  size_t left() const { return left_.size(); }
  // The next argument, which stays in place. Empty if there is none.
  std::string_view peek() const { return more() ? left_.front() : std::string_view(); }

  // Takes the next argument. A missing one is a syntax error.
  std::string_view next() {
    const std::string_view word = peek();
    if (more()) {
      left_ = left_.subspan(1);
    } else {
      fail();
    }
    return word;
  }
  // Takes all remaining arguments.
  Words rest() { return std::exchange(left_, {}); }

  // Takes a 64-bit integer. Anything else fails with `error`.
  int64_t integer(std::string_view error = kNotAnInteger) { return to_integer(next(), error); }
  // The same, but an integer outside [min, max] fails with `range_error`.
  int64_t integer_in(int64_t min, int64_t max, std::string_view range_error) {
    const int64_t number = integer();
    require(number >= min && number <= max, range_error);
    return ok() ? number : min;
  }
  // Converts a word that was taken earlier, where Redis reports errors out of order.
  int64_t to_integer(std::string_view word, std::string_view error = kNotAnInteger) {
    const std::optional<int64_t> number = parse_i64(word);
    require(number.has_value(), error);
    return number.value_or(0);
  }

  // Takes the next argument if it is `name`, in either case.
  bool flag(std::string_view name) { return option(name, 0); }
  // The same, but only if at least `values` arguments follow. The caller takes those.
  bool option(std::string_view name, size_t values = 1) {
    if (left_.size() <= values || !is_word(left_.front(), name)) return false;
    left_ = left_.subspan(1);
    return true;
  }
  // Takes one of several keywords and returns its value. Any other word fails with `error`.
  template <class Value>
  Value choice(std::initializer_list<std::pair<std::string_view, Value>> keywords,
               std::string_view error = kSyntaxError) {
    for (const auto& [name, value] : keywords) {
      if (flag(name)) return value;
    }
    fail(error);
    return keywords.begin()->second;
  }

  // Writes `error`, unless an error was written already.
  void fail(std::string_view error = kSyntaxError) {
    if (std::exchange(failed_, true)) return;
    left_ = {};
    reply_.error(error);
  }
  void require(bool condition, std::string_view error = kSyntaxError) {
    if (!condition) fail(error);
  }

  [[nodiscard]] bool ok() const { return !failed_; }
  // Like ok(), but arguments that are left over are a syntax error.
  [[nodiscard]] bool finish() {
    require(!more());
    return ok();
  }

 private:
  Words left_;
  Reply& reply_;
  bool failed_ = false;
};

}  // namespace ram::resp
