#include "cli/backup/load_commands.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace ram::cli {
namespace {

constexpr size_t kReadBytes = size_t{256} << 10;
// As some editors begin a text.
constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Whether `line` is really several, which end with CR alone. A command may have a CR in quotes.
bool has_bare_returns(std::string_view line, bool is_comment) {
  if (is_comment) line = line.substr(0, line.find_last_not_of('\r') + 1);
  const size_t odd = line.find_first_of(is_comment ? "\r" : "\r\"'");
  return odd < line.size() && line[odd] == '\r';
}

// Whether the name of the command has a control character.
bool is_binary(std::string_view line) {
  const std::string_view name = line.substr(0, line.find_first_of(" \t\r"));
  return std::ranges::any_of(name, [](unsigned char byte) { return byte < ' '; });
}

}  // namespace

std::string_view CommandReader::peek(size_t bytes) {
  (void)have(bytes);
  return std::string_view(buffer_).substr(at_, bytes);
}

void CommandReader::expect_arrays(uint64_t offset) {
  expects_arrays_ = true;
  has_arrays_ = true;
  bytes_ = offset;
}

CommandReader::Next CommandReader::next() {
  words_.clear();
  parts_.clear();
  if (bytes() == 0 && peek(kByteOrderMark.size()) == kByteOrderMark) at_ += kByteOrderMark.size();
  for (;;) {
    drop_read();
    if (!have(1)) return failed_ ? Next::kMalformed : Next::kEnd;
    const char first = buffer_[at_];
    if (first == '\n' || first == '\r') {
      ++at_;
      if (first == '\n') ++lines_ended_;
      continue;
    }
    if (first == '*') has_arrays_ = true;
    if (expects_arrays_ && first != '*' && first != '#') return malformed("the file is damaged");
    const Next came = first == '*' ? next_array() : next_line();
    if (failed_) return Next::kMalformed;
    // Without words: a note, or nothing but blanks.
    if (came == Next::kCommand && words_.empty()) continue;
    return came;
  }
}

CommandReader::Next CommandReader::next_array() {
  const auto cut_or = [this](std::string_view what) {
    return ended_ && at_ == buffer_.size() ? Next::kCut : malformed(what);
  };
  size_t count = 0;
  if (!take_number('*', count)) return cut_or("* is not followed by a number");
  if (count > limits_.words_max) return malformed("a command has too many arguments");
  bool too_large = false;
  size_t kept = 0;
  for (size_t i = 0; i < count; ++i) {
    size_t size = 0;
    if (!take_number('$', size)) return cut_or("an argument does not begin with $ and its size");
    const bool fits = size <= limits_.word_bytes_max && kept + size <= limits_.command_bytes_max;
    if (fits) {
      if (!have(size)) return Next::kCut;
      parts_.push_back({at_, size});
      at_ += size;
      kept += size;
    } else {
      too_large = true;
      if (!skip(size)) return Next::kCut;
      parts_.push_back({at_, 0});
    }
    if (!take_end_of_line()) return cut_or("an argument is longer than its declared size");
  }
  for (const Part part : parts_) words_.emplace_back(buffer_.data() + part.offset, part.size);
  return too_large ? Next::kTooLarge : Next::kCommand;
}

CommandReader::Next CommandReader::next_line() {
  const size_t begin = at_;
  const size_t bytes_max = limits_.command_bytes_max;
  line_ = ++lines_ended_;
  std::string_view line;
  bool is_whole = take_line(line, bytes_max);
  if (!is_whole && ended_) {  // the last one, as editors leave it
    buffer_ += '\n';
    is_whole = take_line(line, bytes_max);
  }
  if (!is_whole) return malformed("a line is longer than " + std::to_string(bytes_max) + " bytes");
  if (line_ == 1 && !has_arrays_ && is_binary(line)) {
    return malformed("this is binary data, and no RDB file; if it is an archive, unpack it first");
  }
  const size_t first = line.find_first_not_of(" \t");
  const bool is_comment = first < line.size() && line[first] == '#';
  if (has_bare_returns(line, is_comment)) {
    return malformed("its lines end with \\r alone; save it with \\n line endings");
  }
  if (is_comment) return Next::kCommand;
  resp::Parser parser({.inline_bytes_max = bytes_max});
  const std::span<char> bytes(buffer_.data() + begin, at_ - begin);
  if (parser.next(bytes) != resp::Parser::Progress::kRequest) {
    return malformed(parser.error() + "; put a word that contains ' between double quotes");
  }
  if (parser.words().size() > limits_.words_max)
    return malformed("a command has too many arguments");
  bool too_large = false;
  for (const resp::Span word : parser.words()) {
    const bool fits = word.size <= limits_.word_bytes_max;
    too_large = too_large || !fits;
    words_.emplace_back(bytes.data() + word.offset, fits ? word.size : 0);
  }
  return too_large ? Next::kTooLarge : Next::kCommand;
}

CommandReader::Next CommandReader::malformed(std::string_view what) {
  if (failed_) return Next::kMalformed;
  error_ = line() != 0 ? "invalid command in line " + std::to_string(line())
                       : "invalid command at byte " + std::to_string(bytes());
  error_.append(": ").append(what);
  return Next::kMalformed;
}

bool CommandReader::have(size_t bytes) {
  while (buffer_.size() - at_ < bytes) {
    if (!more()) return false;
  }
  return true;
}

bool CommandReader::more() {
  if (ended_) return false;
  const size_t before = buffer_.size();
  buffer_.resize(before + kReadBytes);
  const Result<size_t> read = source_(std::span(buffer_).subspan(before));
  buffer_.resize(before + (read.ok() ? *read : 0));
  if (!read.ok()) {
    failed_ = true;
    error_ = read.status().message();
  }
  ended_ = !read.ok() || *read == 0;
  return !ended_;
}

// Each byte is moved once at most, as what stays is no more than what goes.
void CommandReader::drop_read() {
  if (at_ < buffer_.size() - at_) return;
  buffer_.erase(0, at_);
  bytes_ += at_;
  at_ = 0;
}

bool CommandReader::take_line(std::string_view& line, size_t bytes_max) {
  size_t looked = at_;
  size_t end = 0;
  while ((end = buffer_.find('\n', looked)) == std::string::npos) {
    looked = buffer_.size();
    if (looked - at_ > bytes_max || !more()) return false;
  }
  if (end - at_ > bytes_max) return false;
  line = std::string_view(buffer_).substr(at_, end - at_);
  if (line.ends_with('\r')) line.remove_suffix(1);
  at_ = end + 1;
  return true;
}

bool CommandReader::take_number(char mark, size_t& number) {
  const size_t begin = at_;
  std::string_view line;
  if (!take_line(line, kInlineBytesMax)) {
    // Cut within it, for all that can be known.
    if (ended_ && buffer_.size() - begin <= kInlineBytesMax) at_ = buffer_.size();
    return false;
  }
  const char* const end = line.data() + line.size();
  if (line.starts_with(mark)) {
    const auto [stopped, error] = std::from_chars(line.data() + 1, end, number);
    if (error == std::errc() && stopped == end) return true;
  }
  at_ = begin;
  return false;
}

bool CommandReader::skip(size_t bytes) {
  while (bytes > 0) {
    if (!have(1)) return false;
    const size_t piece = std::min(bytes, buffer_.size() - at_);
    buffer_.erase(at_, piece);
    bytes_ += piece;
    bytes -= piece;
  }
  return true;
}

bool CommandReader::take_end_of_line() {
  if (!have(1)) return false;
  if (buffer_[at_] == '\r') {
    if (!have(2)) {
      at_ = buffer_.size();
      return false;
    }
    if (buffer_[at_ + 1] != '\n') return false;
    ++at_;
  }
  if (buffer_[at_] != '\n') return false;
  ++at_;
  return true;
}

}  // namespace ram::cli
