// Commands from a file: arrays of bulks, as `ram dump` and an append-only file have them, and
// lines, as people type them. Lines end with LF or CRLF; those whose first word begins with # are
// comments.
//
//   file    = command*
//   command = "*" count EOL, count times "$" size EOL, size bytes, EOL  |  words between blanks EOL
//
// Total: whatever the bytes, it ends, and keeps no more than a command and a buffer. What is too
// large for ram is read over and named, so that the rest of the file can be taken.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "ram/status.h"
#include "resp/protocol/parser.h"

namespace ram::cli {

class CommandReader {
 public:
  // Fills a part of the span, and says how much; 0: that was the end.
  using Source = std::function<Result<size_t>(std::span<char>)>;
  struct Limits {
    size_t word_bytes_max = kValueBytesMax;
    size_t command_bytes_max = kClientInputBytesMax;
    size_t words_max = kClientArgumentsMax;
  };
  enum class Next : uint8_t {
    kCommand,    // words()
    kTooLarge,   // the same, but what was too large is empty
    kEnd,        // after the last command
    kCut,        // within one
    kMalformed,  // error()
  };

  explicit CommandReader(Source source) : CommandReader(std::move(source), Limits()) {}
  CommandReader(Source source, Limits limits) : source_(std::move(source)), limits_(limits) {}

  Next next();
  // Valid until the next call. Never none.
  std::span<const std::string_view> words() const { return words_; }
  // How far it has read, up to the end of the last command.
  uint64_t bytes() const { return bytes_ + at_; }
  // The line of the last command, from 1. 0: the file has arrays, whose lines mean nothing.
  uint64_t line() const { return has_arrays_ ? 0 : line_; }
  // One line: what is wrong, and where.
  const std::string& error() const { return error_; }

  // The first bytes, before the first next(); fewer: there are no more.
  std::string_view peek(size_t bytes);

 private:
  struct Part {
    size_t offset;
    size_t size;
  };

  Next next_array();
  Next next_line();
  Next malformed(std::string_view what);
  // Whether `bytes` are there, from at_ on; reads what is missing.
  bool have(size_t bytes);
  bool more();
  void drop_read();
  // Moves behind a line, of which `line` has what stands before its end. False: it has no end.
  bool take_line(std::string_view& line, size_t bytes_max);
  // "<mark><digits>", a line.
  bool take_number(char mark, size_t& number);
  bool skip(size_t bytes);
  bool take_end_of_line();

  const Source source_;
  const Limits limits_;
  std::string buffer_;
  size_t at_ = 0;       // what comes next in it
  uint64_t bytes_ = 0;  // dropped before it
  uint64_t line_ = 0;
  uint64_t lines_ended_ = 0;
  bool has_arrays_ = false;
  bool ended_ = false;
  bool failed_ = false;  // the source did; error_ says how
  std::vector<Part> parts_;
  std::vector<std::string_view> words_;
  std::string error_;
};

}  // namespace ram::cli
