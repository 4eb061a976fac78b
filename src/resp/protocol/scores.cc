#include "resp/protocol/scores.h"

#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <string>

#include "resp/protocol/numbers.h"

namespace ram::resp {
namespace {

// "00", "01" and so on to "99".
constexpr auto kDigitPairs = [] {
  std::array<char, 200> pairs{};
  for (size_t i = 0; i < 100; ++i) {
    pairs[2 * i] = static_cast<char>('0' + i / 10);
    pairs[2 * i + 1] = static_cast<char>('0' + i % 10);
  }
  return pairs;
}();

}  // namespace

std::optional<double> parse_score_bound(std::string_view word) {
  if (const std::optional<int64_t> integer = parse_i64(word)) return static_cast<double>(*integer);
  const std::string text(word);
  char* end = nullptr;
  const double score = std::strtod(text.c_str(), &end);
  if (end != text.c_str() + text.size() || std::isnan(score)) return std::nullopt;
  return score;
}

std::optional<double> parse_score(std::string_view word) {
  if (word.empty() || std::isspace(static_cast<unsigned char>(word.front())) != 0) {
    return std::nullopt;
  }
  errno = 0;
  const std::optional<double> score = parse_score_bound(word);
  if (score && errno == ERANGE && (std::isinf(*score) || *score == 0)) return std::nullopt;
  return score;
}

ScoreText::ScoreText(double score) {
  constexpr int kDigits = 17;
  char* const first = bytes_.data();
  char* at = first + bytes_.size();
  // Most scores are integers, which are much faster to write. 0 can have a sign.
  const int64_t integer = std::abs(score) < 1e17 ? static_cast<int64_t>(score) : 0;
  if (integer == 0 || static_cast<double>(integer) != score) {
    at = std::to_chars(first, at, score, std::chars_format::general, kDigits).ptr;
    end_ = static_cast<size_t>(at - first);
    return;
  }
  // From the end, so that the digits need not be counted first.
  for (auto left = static_cast<uint64_t>(std::abs(integer)); left > 0; left /= 100) {
    at -= 2;
    std::memcpy(at, &kDigitPairs[2 * (left % 100)], 2);
  }
  if (*at == '0') ++at;
  if (integer < 0) *--at = '-';
  begin_ = static_cast<size_t>(at - first);
  end_ = bytes_.size();
}

void write_score(Reply& reply, double score) {
  const ScoreText text(score);
  if (reply.version() == Version::k2) return reply.bulk(text.text());
  reply.output().append(",").append(text.text()).append("\r\n");
}

void array_of_scored(Reply& reply, uint64_t count) {
  reply.array(reply.version() == Version::k2 ? 2 * count : count);
}

void write_scored(Reply& reply, std::string_view member, double score) {
  if (reply.version() == Version::k3) reply.array(2);
  reply.bulk(member);
  write_score(reply, score);
}

}  // namespace ram::resp
