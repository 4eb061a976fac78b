#include "cli/load/load_commands.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/saved_text.h"
#include "base/text.h"
#include "cli/load/load_line.h"

namespace ram::cli {
namespace {

constexpr size_t kReadBytes = size_t{256} << 10;
// A server may write this comment between the commands of an append-only file.
constexpr std::string_view kTimestampComment = "#TS:";
constexpr std::string_view kWrongSize =
    "an argument does not have its declared size; the file is damaged, was edited, or had its line "
    "ends or its encoding converted";

// Whether the name of the command has a control character, other than that of a colour code.
bool is_binary(std::string_view line) {
  const std::string_view name = line.substr(0, line.find_first_of(" \t\r"));
  return std::ranges::any_of(name, [](unsigned char byte) { return byte < ' ' && byte != '\x1B'; });
}

}  // namespace

const CommandReader::Limits CommandReader::kLimitsOfRedis = {.word_bytes_max = size_t{512} << 20,
                                                             .command_bytes_max = size_t{2} << 30,
                                                             .words_max = INT32_MAX};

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
  for (;;) {
    drop_read();
    if (!have(1)) return failed_ ? Next::kMalformed : Next::kEnd;
    const char first = buffer_[at_];
    if (first == kUtf8Mark[0] && peek(kUtf8Mark.size()) == kUtf8Mark) {
      at_ += kUtf8Mark.size();
      continue;
    }
    if (arrays_ > 0 && first != '*' && first != '#') has_gaps_ = true;
    if (first == '\n' || first == '\r') {
      ++at_;
      if (first == '\n') ++lines_ended_;
      continue;
    }
    if (first == '*') has_arrays_ = true;
    if (expects_arrays_ && first != '*' && first != '#') return malformed("the file is damaged");
    const Next came = first == '*' ? next_array() : next_line();
    if (failed_) return Next::kMalformed;
    // Skip annotations and blank lines, which have no words.
    if (came == Next::kCommand && words_.empty()) continue;
    return came;
  }
}

CommandReader::Next CommandReader::next_array() {
  size_t count = 0;
  if (!take_number('*', count)) return bad_number('*');
  if (count > limits_.words_max) return malformed("a command has too many arguments");
  bool too_large = false;
  size_t kept = 0;
  for (size_t i = 0; i < count; ++i) {
    size_t size = 0;
    if (!take_number('$', size)) return bad_number('$');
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
    if (!take_end_of_line()) return at_ == buffer_.size() ? Next::kCut : malformed(kWrongSize);
  }
  if (!parts_.empty() && ends_within(parts_.back())) return malformed(kWrongSize);
  ++arrays_;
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
  const auto split = split_line({buffer_.data() + begin, at_ - begin});
  if (!split.ok()) return malformed(split.status().message());
  if (split->size() > limits_.words_max) return malformed("a command has too many arguments");
  bool too_large = false;
  for (const std::string_view word : *split) {
    const bool fits = word.size() <= limits_.word_bytes_max;
    too_large = too_large || !fits;
    words_.push_back(word.substr(0, fits ? word.size() : 0));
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

// Each byte moves at most once, because the buffer keeps no more bytes than it drops.
void CommandReader::drop_read() {
  if (at_ < buffer_.size() - at_) return;
  buffer_.erase(0, at_);
  if (at_ > kClientInputBytesMax) {  // after an unusually large command
    buffer_.shrink_to_fit();
    parts_.shrink_to_fit();
    words_.shrink_to_fit();
  }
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
  if (!take_line(line, kInlineBytesMax)) return false;
  const size_t end_bytes = at_ - begin - line.size();
  if (mark == '*') line_end_ = end_bytes == 1 ? "\n" : "\r\n";
  const char* const end = line.data() + line.size();
  if (line.starts_with(mark) && end_bytes == line_end_.size()) {
    const auto [stopped, error] = std::from_chars(line.data() + 1, end, number);
    if (error == std::errc() && stopped == end) return true;
  }
  at_ = begin;
  return false;
}

CommandReader::Next CommandReader::bad_number(char mark) {
  const std::string_view text = peek(kInlineBytesMax + 1);
  const size_t end = std::min(text.find_first_not_of("0123456789", 1), text.size());
  const bool has_number = text.starts_with(mark) && end > 1;
  const std::string_view after = text.substr(end);
  if (has_number && (after.starts_with("\r$") || after.starts_with("\r\r"))) {
    return malformed(std::string("its line ends were converted to ") +
                     (after.starts_with("\r\r\n") ? "\\r\\r\\n" : "\\r") +
                     "; copy the original again, in binary mode");
  }
  if (text.size() <= kInlineBytesMax && text.find('\n') == std::string_view::npos) {
    return Next::kCut;  // as far as can be known
  }
  size_t number = 0;
  if (!has_number || std::from_chars(&text[1], text.data() + end, number).ec != std::errc()) {
    return malformed(mark == '*' ? "* is not followed by a number"
                                 : "an argument does not begin with $ and its size");
  }
  if (after.starts_with('\n') || after.starts_with("\r\n")) {
    return malformed("some lines of this command end with \\r\\n, and others with \\n");
  }
  return malformed(
      mark + std::to_string(number) + " is followed by " +
      (after.starts_with(' ') ? "a space" : "'" + printable(after.substr(0, 1)) + "'") +
      " instead of a line end");
}

// Converting the line ends of a value changes its size, and one of them may then fall where the
// value should end. Its remainder shows that, in a file that has nothing else between its arrays.
bool CommandReader::ends_within(Part last) {
  if (arrays_ == 0 || has_gaps_) return false;
  const std::string_view value = std::string_view(buffer_).substr(last.offset, last.size);
  const size_t end = value.find('\n');
  if (end == std::string_view::npos) return false;
  // After a conversion, the value's lines end as those of the array do.
  if (value.substr(0, end).ends_with('\r') != line_end_.starts_with('\r')) return false;
  const std::string_view after = peek(kTimestampComment.size());
  // A crash can leave zeros after an intact command.
  return !kTimestampComment.starts_with(after) && !after.starts_with(kUtf8Mark) &&
         after[0] != '*' && after[0] != '\n' && after[0] != '\0';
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
  for (const char expected : line_end_) {
    if (!have(1) || buffer_[at_] != expected) return false;
    ++at_;
  }
  return true;
}

}  // namespace ram::cli
