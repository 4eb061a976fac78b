#include "resp/protocol/parser.h"

#include <algorithm>
#include <cstring>
#include <optional>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"

namespace ram::resp {
namespace {

// The longest number that may be meant: a sign, 19 digits, and some slack for a clear error.
constexpr size_t kNumberBytesMax = 32;
// Redis accepts requests up to these, so they are skipped and not taken for garbage.
constexpr int64_t kSkippedArgumentsMax = INT32_MAX;
constexpr int64_t kSkippedBulkBytesMax = int64_t{512} << 20;
constexpr size_t kSkippedNameBytesMax = 32;

bool is_blank(char c) {
  return c == ' ' || c == '\t' || c == '\v' || c == '\f' || c == '\r';
}

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

char unescaped(char c) {
  switch (c) {
    case 'n':
      return '\n';
    case 'r':
      return '\r';
    case 't':
      return '\t';
    case 'b':
      return '\b';
    case 'a':
      return '\a';
    default:
      return c;
  }
}

// What a node says first to another (docs/formats/frame.md): someone gave it our port for a peer's.
bool is_peer(std::string_view input) {
  return input.size() > 4 && input.starts_with("RAMP") && input[4] > 0 && input[4] < '\b';
}

// For an error line: what is not printable is not repeated.
std::string shown(char c) {
  if (c >= ' ' && c <= '~') return std::string(1, c);
  return "?";
}

bool has_crlf_at(std::string_view input, size_t at) {
  return at + 2 <= input.size() && std::memcmp(input.data() + at, "\r\n", 2) == 0;
}

// Nearly all numbers are a few digits, and have arrived with the end of their line. Returns the
// offset behind the line of such a number at `at`, or 0.
size_t read_short_number(std::string_view input, size_t at, size_t& number) {
  constexpr size_t kDigitsMax = 9;
  const auto digit_at = [input](size_t i) { return static_cast<uint8_t>(input[i] - '0'); };
  if (at + 3 > input.size() || digit_at(at) == 0 || digit_at(at) > 9) return 0;
  number = digit_at(at);
  if (std::memcmp(input.data() + at + 1, "\r\n", 2) == 0) return at + 3;
  const size_t most = std::min(input.size() - 2, at + kDigitsMax);
  for (++at; at < most && digit_at(at) <= 9; ++at) number = number * 10 + digit_at(at);
  return std::memcmp(input.data() + at, "\r\n", 2) == 0 ? at + 2 : 0;
}

}  // namespace

// Flattened, with the errors and the inline form out of line: tests/cost, "parse a SET".
[[gnu::flatten]] Parser::Progress Parser::next(std::span<char> input) {
  const std::string_view seen(input.data(), input.size());
  if (state_ == State::kStart) {
    if (seen.empty()) return Progress::kIncomplete;
    scanned_ = 0;
    state_ = seen.front() == '*' ? State::kCount : State::kInline;
  }
  if (state_ >= State::kMalformed) [[unlikely]] {
    return state_ == State::kMalformed ? Progress::kMalformed : skip(seen);
  }
  if (state_ == State::kInline) return step_inline(input);
  if (state_ == State::kCount) {
    if (const Progress step = step_count(seen); step != Progress::kRequest) return step;
  }
  while (state_ != State::kDone) {
    if (state_ == State::kBulkSize) {
      take_whole_bulks(seen);
      if (state_ == State::kDone) break;
      if (const Progress step = step_bulk_size(seen); step != Progress::kRequest) return step;
    }
    if (const Progress step = step_bulk(seen); step != Progress::kRequest) return step;
  }
  return Progress::kRequest;
}

[[gnu::flatten]] Parser::Peeked Parser::peek(std::string_view input, const Limits& limits,
                                             std::span<std::string_view> words) {
  size_t count = 0;
  size_t at = read_short_number(input, 1, count);
  if (at == 0 || input[0] != '*' || count > words.size() || count > limits.arguments_max) return {};
  for (std::string_view& word : words.first(count)) {
    size_t bytes = 0;
    const size_t begin = read_short_number(input, at + 1, bytes);
    if (begin == 0 || input[at] != '$' || bytes > limits.bulk_bytes_max ||
        !has_crlf_at(input, begin + bytes)) {
      return {};
    }
    word = {input.data() + begin, bytes};
    at = begin + bytes + 2;
  }
  return at > limits.request_bytes_max ? Peeked() : Peeked{.words = count, .bytes = at};
}

[[gnu::noinline]] Parser::Progress Parser::step_inline(std::span<char> input) {
  if (is_peer(std::string_view(input.data(), input.size()))) {
    return malformed("this port is for clients; nodes reach each other at --cluster-listen");
  }
  const size_t end = std::min(input.size(), limits_.inline_bytes_max + 1);
  const void* found =
      scanned_ < end ? std::memchr(input.data() + scanned_, '\n', end - scanned_) : nullptr;
  if (found == nullptr) {
    scanned_ = end;
    if (end > limits_.inline_bytes_max) return malformed("too big inline request");
    return Progress::kIncomplete;
  }
  const auto line_bytes = static_cast<size_t>(static_cast<const char*>(found) - input.data());
  if (!split_words(input.first(line_bytes), 0)) return malformed("unbalanced quotes in request");
  at_ = line_bytes + 1;
  state_ = State::kDone;
  return Progress::kRequest;
}

// Splits `line`, which begins `offset` bytes into the request; false: a quote is not closed, or is
// followed by something other than a blank.
bool Parser::split_words(std::span<char> line, size_t offset) {
  size_t from = 0;
  while (true) {
    while (from < line.size() && is_blank(line[from])) ++from;
    if (from == line.size()) return true;
    const size_t begin = from;
    size_t to = begin;  // never ahead of `from`: unescaping only shortens
    char quote = 0;
    while (from < line.size()) {
      const char c = line[from];
      if (quote == 0) {
        if (is_blank(c)) break;
        ++from;
        if (c == '"' || c == '\'') {
          quote = c;
        } else {
          line[to++] = c;
        }
        continue;
      }
      if (c == quote) {
        quote = 0;
        ++from;
        if (from < line.size() && !is_blank(line[from])) return false;
        break;
      }
      const size_t left = line.size() - from;
      if (c == '\\' && quote == '"' && left >= 4 && line[from + 1] == 'x' &&
          hex_digit(line[from + 2]) >= 0 && hex_digit(line[from + 3]) >= 0) {
        line[to++] = static_cast<char>(hex_digit(line[from + 2]) * 16 + hex_digit(line[from + 3]));
        from += 4;
      } else if (c == '\\' && quote == '"' && left >= 2) {
        line[to++] = unescaped(line[from + 1]);
        from += 2;
      } else if (c == '\\' && quote == '\'' && left >= 2 && line[from + 1] == '\'') {
        line[to++] = '\'';
        from += 2;
      } else {
        line[to++] = c;
        ++from;
      }
    }
    if (quote != 0) return false;
    words_.push_back({static_cast<uint32_t>(offset + begin), static_cast<uint32_t>(to - begin)});
  }
}

void Parser::take_whole_bulks(std::string_view input) {
  input = input.substr(0, limits_.request_bytes_max);
  size_t at = at_;
  size_t left = words_left_;
  for (; left > 0 && at < input.size() && input[at] == '$'; --left) {
    size_t bytes = 0;
    const size_t begin = read_short_number(input, at + 1, bytes);
    if (begin == 0 || bytes > limits_.bulk_bytes_max || !has_crlf_at(input, begin + bytes)) break;
    words_.push_back({static_cast<uint32_t>(begin), static_cast<uint32_t>(bytes)});
    at = begin + bytes + 2;
  }
  at_ = at;
  words_left_ = left;
  if (left == 0) state_ = State::kDone;
}

Parser::Progress Parser::read_number(std::string_view input, const char* what, int64_t& number) {
  size_t read = 0;
  const size_t end = read_short_number(input, at_ + 1, read);
  if (end == 0) [[unlikely]] {
    int64_t any = 0;
    const Progress progress = read_any_number(input, what, any);
    number = any;
    return progress;
  }
  number = static_cast<int64_t>(read);
  at_ = end;
  return Progress::kRequest;
}

[[gnu::noinline]] Parser::Progress Parser::read_any_number(std::string_view input, const char* what,
                                                           int64_t& number) {
  const std::string_view line = input.substr(at_ + 1, kNumberBytesMax + 2);
  const size_t digits = line.find('\r');
  if (digits == std::string_view::npos) {
    if (line.size() > kNumberBytesMax) return malformed(std::string("invalid ") + what);
    return Progress::kIncomplete;
  }
  if (digits + 1 == line.size()) {
    if (digits >= kNumberBytesMax) return malformed(std::string("invalid ") + what);
    return Progress::kIncomplete;
  }
  const std::optional<int64_t> parsed = parse_i64(line.substr(0, digits));
  if (digits > kNumberBytesMax || line[digits + 1] != '\n' || !parsed) {
    return malformed(std::string("invalid ") + what);
  }
  number = *parsed;
  at_ += digits + 3;
  return Progress::kRequest;
}

Parser::Progress Parser::step_count(std::string_view input) {
  int64_t count = 0;
  const Progress progress = read_number(input, "multibulk length", count);
  if (progress != Progress::kRequest) return progress;
  if (count > static_cast<int64_t>(limits_.arguments_max)) return refuse_count(input, count);
  // Trust no count: words_ grows only with the words that arrive.
  words_left_ = count > 0 ? static_cast<size_t>(count) : 0;
  state_ = words_left_ > 0 ? State::kBulkSize : State::kDone;
  return Progress::kRequest;
}

Parser::Progress Parser::step_bulk_size(std::string_view input) {
  if (at_ >= input.size()) return Progress::kIncomplete;
  if (input[at_] != '$') return refuse_bulk_type(input[at_]);
  int64_t bytes = 0;
  const Progress progress = read_number(input, "bulk length", bytes);
  if (progress != Progress::kRequest) return progress;
  bulk_bytes_ = static_cast<size_t>(bytes);
  if (bytes < 0 || (bulk_bytes_ > limits_.bulk_bytes_max && !awaits_payload(input)) ||
      at_ + bulk_bytes_ + 2 > limits_.request_bytes_max) {
    return refuse_bulk_size(input, bytes);
  }
  state_ = State::kBulk;
  return Progress::kRequest;
}

Parser::Progress Parser::step_bulk(std::string_view input) {
  if (input.size() - at_ < bulk_bytes_ + 2) return Progress::kIncomplete;
  if (!has_crlf_at(input, at_ + bulk_bytes_)) return malformed("a bulk does not end with CRLF");
  words_.push_back({static_cast<uint32_t>(at_), static_cast<uint32_t>(bulk_bytes_)});
  at_ += bulk_bytes_ + 2;
  state_ = --words_left_ > 0 ? State::kBulkSize : State::kDone;
  return Progress::kRequest;
}

// ---- oversized requests ----

[[gnu::cold]] Parser::Progress Parser::begin_skip(std::string_view input, State state,
                                                  const std::string& why) {
  error_ = why + "; the command did not run. Send the data in parts";
  enter_skip(input, state);
  return skip(input);
}

[[gnu::cold]] bool Parser::abandon(std::string_view input) {
  if (state_ != State::kBulk && state_ != State::kBulkSize) return false;
  error_.clear();
  enter_skip(input, state_ == State::kBulk ? State::kSkipBulk : State::kSkipSize);
  return true;
}

[[gnu::cold]] void Parser::enter_skip(std::string_view input, State state) {
  awaits_name_ = words_.empty();
  skipped_name_.clear();
  if (!awaits_name_ && words_[0].size <= kSkippedNameBytesMax) {
    skipped_name_ = input.substr(words_[0].offset, words_[0].size);
  }
  words_.clear();
  state_ = state;
}

[[gnu::cold, gnu::noinline]] Parser::Progress Parser::skip(std::string_view input) {
  while (state_ != State::kSkipped) {
    if (state_ == State::kSkipSize) {
      if (at_ >= input.size()) return Progress::kIncomplete;
      if (input[at_] != '$') return refuse_bulk_type(input[at_]);
      int64_t bytes = 0;
      const Progress progress = read_number(input, "bulk length", bytes);
      if (progress != Progress::kRequest) return progress;
      if (bytes < 0 || bytes > kSkippedBulkBytesMax) return malformed("invalid bulk length");
      bulk_bytes_ = static_cast<size_t>(bytes);
      state_ = State::kSkipBulk;
    }
    awaits_name_ &= skipped_name_.size() + bulk_bytes_ <= kSkippedNameBytesMax;
    const std::string_view piece = input.substr(at_, bulk_bytes_);
    if (awaits_name_) skipped_name_ += piece;
    at_ += piece.size();
    bulk_bytes_ -= piece.size();
    if (input.size() - at_ < 2) return Progress::kIncomplete;
    if (!has_crlf_at(input, at_)) return malformed("a bulk does not end with CRLF");
    at_ += 2;
    awaits_name_ = false;
    state_ = --words_left_ > 0 ? State::kSkipSize : State::kSkipped;
  }
  return Progress::kOversized;
}

// ---- errors ----

[[gnu::cold, gnu::noinline]] Parser::Progress Parser::refuse_count(std::string_view input,
                                                                   int64_t count) {
  if (limits_.is_unauthenticated) return malformed("unauthenticated multibulk length");
  const std::string most = "at most " + std::to_string(limits_.arguments_max) + " arguments";
  if (count > kSkippedArgumentsMax) return malformed("invalid multibulk length: " + most);
  words_left_ = static_cast<size_t>(count);
  return begin_skip(input, State::kSkipSize, "a request has " + most);
}

[[gnu::cold, gnu::noinline]] Parser::Progress Parser::refuse_bulk_type(char type) {
  return malformed("expected '$', got '" + shown(type) + "'");
}

// The payload of RESTORE holds a whole collection, so it may be longer than a value.
[[gnu::cold, gnu::noinline]] bool Parser::awaits_payload(std::string_view input) const {
  return !limits_.is_unauthenticated && words_.size() == 3 &&
         is_word(input.substr(words_[0].offset, words_[0].size), "RESTORE");
}

[[gnu::cold, gnu::noinline]] Parser::Progress Parser::refuse_bulk_size(std::string_view input,
                                                                       int64_t bytes) {
  if (bytes < 0) return malformed("invalid bulk length");
  if (limits_.is_unauthenticated) return malformed("unauthenticated bulk length");
  const bool may_be_so_long = bulk_bytes_ <= limits_.bulk_bytes_max || awaits_payload(input);
  const std::string most =
      "at most " +
      std::to_string(may_be_so_long ? limits_.request_bytes_max : limits_.bulk_bytes_max) +
      " bytes";
  if (bytes > kSkippedBulkBytesMax) return malformed("invalid bulk length: " + most);
  return begin_skip(input, State::kSkipBulk,
                    (may_be_so_long ? "a request is " : "a value is ") + most);
}

[[gnu::cold, gnu::noinline]] Parser::Progress Parser::malformed(std::string_view why) {
  error_.assign("Protocol error: ").append(why);
  state_ = State::kMalformed;
  words_.clear();
  return Progress::kMalformed;
}

}  // namespace ram::resp
