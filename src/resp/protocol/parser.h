// Redis requests, from bytes that anyone may have sent.
//
//   request   = multibulk | inline
//   multibulk = "*" count CRLF, count times "$" size CRLF, size bytes, CRLF
//   inline    = words between blanks, LF or CRLF; "..." with \n \r \t \b \a \xHH and '...' with \'
//   as
//               Redis has them
//
// Total: whatever the input, next() ends and reads nothing outside it. Incremental: what was looked
// at is not looked at again when more has come, so a large request in small pieces costs its size.
// Nothing is copied: a word is a Span of the input; quoted inline words are unescaped in place,
// which never lengthens them.
//
// A multibulk request that exceeds a limit is skipped, so the requests behind it can be understood.
// It is malformed only beyond Redis' own limits, or if the client has not authenticated.
//
// Stricter than Redis where Redis shrugs: a bulk must end with CRLF, and numbers are canonical.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/limits.h"

namespace ram::resp {

// A word of a request, counted from the request's first byte.
struct Span {
  uint32_t offset = 0;
  uint32_t size = 0;
};

class Parser {
 public:
  struct Limits {
    size_t arguments_max = kClientArgumentsMax;
    size_t bulk_bytes_max = kValueBytesMax;
    size_t inline_bytes_max = kInlineBytesMax;
    // A whole request. Below 4 GiB: spans are 32 bits.
    size_t request_bytes_max = kClientInputBytesMax;
    // Of a client that has not said who it is: then these are not the limits for all.
    bool is_unauthenticated = false;
  };

  enum class Progress : uint8_t {
    kRequest,     // words() and size() tell which; no words: an empty request, to be ignored
    kOversized,   // as kRequest, but there are no words, and error() names the limit
    kIncomplete,  // more input is needed
    kMalformed,   // error() says why; nothing after it can be understood
  };

  Parser() : Parser(Limits()) {}
  explicit Parser(Limits limits) : limits_(limits) {}

  // From the next request on.
  void set_limits(const Limits& limits) { limits_ = limits; }

  // `input` begins with the first byte of a request. While it answers kIncomplete, the next
  // call must show the same bytes again, and more behind them; after kRequest, accept() comes
  // first.
  Progress next(std::span<char> input);

  // Splits the multibulk request at the start of `input`, as next() would, but keeps no state. It
  // finds no words unless the request is whole and valid, has no empty word, and fits into `words`.
  struct Peeked {
    size_t words = 0;
    size_t bytes = 0;
  };
  static Peeked peek(std::string_view input, const Limits& limits,
                     std::span<std::string_view> words);
  // False if it holds a request or an error, for which it may have changed the input; or if the
  // input begins within a request that it skips.
  bool may_restart() const { return state_ < State::kDone; }
  // Forgets the part of a request that it has seen.
  void restart() {
    state_ = State::kStart;
    at_ = 0;
    words_.clear();
  }

  // After kIncomplete: the request has so many bytes at least.
  size_t size_at_least() const { return state_ == State::kBulk ? at_ + bulk_bytes_ + 2 : at_; }

  // After kIncomplete: skips the rest of the request, as if it were oversized, but with an empty
  // error(). Returns false, and does nothing, unless it is within the words of a multibulk request.
  bool abandon(std::string_view input);

  // After kIncomplete: whether the request is an inline command.
  bool is_inline() const { return state_ == State::kInline; }
  // After kIncomplete: whether the request is being skipped.
  bool is_skipping() const { return state_ == State::kSkipSize || state_ == State::kSkipBulk; }
  // Returns how many bytes it has skipped. The next input begins behind them.
  size_t take_skipped() { return std::exchange(at_, 0); }

  // After kRequest or kOversized, until accept().
  bool is_oversized() const { return state_ == State::kSkipped; }
  std::span<const Span> words() const { return words_; }
  size_t size() const { return at_; }
  void accept() {
    RAM_CHECK(state_ == State::kDone || state_ == State::kSkipped);
    restart();
    // A request of a million words leaves no million words behind.
    if (words_.capacity() > 4096) words_.shrink_to_fit();
  }

  // After kMalformed or kOversized: a line without its end. The first is "Protocol error: ...".
  const std::string& error() const { return error_; }
  // After kOversized: the request's first word; empty if that is too long for a command's name.
  const std::string& skipped_name() const { return skipped_name_; }

 private:
  enum class State : uint8_t {
    kStart,
    kInline,
    kCount,
    kBulkSize,
    kBulk,
    kDone,
    kMalformed,
    kSkipSize,
    kSkipBulk,
    kSkipped
  };

  // A step that returns kRequest has moved to another state.
  Progress step_inline(std::span<char> input);
  Progress step_count(std::string_view input);
  Progress step_bulk_size(std::string_view input);
  Progress step_bulk(std::string_view input);
  // Takes the bulks that have arrived whole and are valid, and leaves the rest to the steps.
  void take_whole_bulks(std::string_view input);
  // Both read "<digits>CRLF" at at_ + 1 and move behind it.
  Progress read_number(std::string_view input, const char* what, int64_t& number);
  Progress read_any_number(std::string_view input, const char* what, int64_t& number);
  bool split_words(std::span<char> line, size_t offset);
  Progress refuse_count(std::string_view input, int64_t count);
  Progress refuse_bulk_type(char type);
  bool awaits_payload(std::string_view input) const;
  Progress refuse_bulk_size(std::string_view input, int64_t bytes);
  Progress begin_skip(std::string_view input, State state, const std::string& why);
  void enter_skip(std::string_view input, State state);
  Progress skip(std::string_view input);
  Progress malformed(std::string_view why);

  Limits limits_;
  State state_ = State::kStart;
  size_t at_ = 0;       // first byte not understood yet
  size_t scanned_ = 0;  // kInline: no line end before this
  size_t words_left_ = 0;
  size_t bulk_bytes_ = 0;  // kSkipBulk: those that are left
  std::vector<Span> words_;
  std::string error_;
  std::string skipped_name_;
  bool awaits_name_ = false;  // while skipping: the first word has not ended
};

}  // namespace ram::resp
