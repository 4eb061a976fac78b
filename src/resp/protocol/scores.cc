#include "resp/protocol/scores.h"

#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <string>

#include "resp/protocol/numbers.h"

namespace ram::resp {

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
  char* const last = first + bytes_.size();
  // Most scores are integers, which are much faster to write. 0 can have a sign.
  const bool is_integer = score != 0 && std::abs(score) < 1e17 && std::trunc(score) == score;
  const std::to_chars_result written =
      is_integer ? std::to_chars(first, last, static_cast<int64_t>(score))
                 : std::to_chars(first, last, score, std::chars_format::general, kDigits);
  size_ = static_cast<size_t>(written.ptr - first);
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
