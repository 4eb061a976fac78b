// Scores of sorted sets in requests and replies, as Redis 7.0 reads and writes them.
//
// Pure functions. The thread must use the "C" locale.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "resp/protocol/reply.h"

namespace ram::resp {

inline constexpr std::string_view kNotAScore = "ERR value is not a valid float";

// Accepts what strtod() does, including "inf" and "0x10", with nothing around it. Rejects NaN, and
// numbers that overflow or underflow a double.
std::optional<double> parse_score(std::string_view word);
// The bound of a range, after its "(". It may also be empty, start with blanks, or be out of range.
std::optional<double> parse_score_bound(std::string_view word);

// As printf("%.17g") writes it.
class ScoreText {
 public:
  explicit ScoreText(double score);
  std::string_view text() const { return {bytes_.data() + begin_, end_ - begin_}; }

 private:
  std::array<char, 32> bytes_{};
  size_t begin_ = 0;
  size_t end_ = 0;
};

// A double in RESP3, a bulk in RESP2.
void write_score(Reply& reply, double score);

// The array that has `count` members with their scores, and one of those. RESP3 makes each a pair.
void array_of_scored(Reply& reply, uint64_t count);
void write_scored(Reply& reply, std::string_view member, double score);

}  // namespace ram::resp
