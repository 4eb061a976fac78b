#include "base/saved_text.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <span>

#include "base/text.h"

namespace ram {
namespace {

// Characters that word processors and web pages insert, and that look like a space or are
// invisible.
constexpr std::array<std::string_view, 7> kUnusualSpaces = {"\u00A0", "\u2002", "\u2003", "\u2007",
                                                            "\u2009", "\u202F", "\u3000"};
constexpr std::array<std::string_view, 4> kZeroWidthCharacters = {"\u00AD", "\u200B", "\u2060",
                                                                  kUtf8Mark};

bool has_utf16_mark(std::string_view bytes) {
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
}

// In UTF-16, a leading ASCII character has a zero byte next to it.
bool is_unmarked_utf16(std::string_view bytes, bool little) {
  return bytes.size() >= 2 && bytes[little ? 1 : 0] == '\0' && bytes[little ? 0 : 1] != '\0';
}

// The size of the one among `characters` that `text` begins with, or 0.
size_t leading_size(std::string_view text, std::span<const std::string_view> characters) {
  for (const std::string_view character : characters) {
    if (text.starts_with(character)) return character.size();
  }
  return 0;
}

// Whether `text` begins with a character from `first` to `last`, which have the same size.
bool begins_within(std::string_view text, std::string_view first, std::string_view last) {
  text = text.substr(0, first.size());
  return text.size() == first.size() && first <= text && text <= last;
}

// The size of the character that `text` begins with, if an editor shows nothing for it; else 0.
size_t invisible_size(std::string_view text) {
  // Windows' `copy a+b` appends 0x1A, and 0xA0 is the no-break space of Latin-1.
  constexpr std::array<std::string_view, 4> kBytes = {"\v", "\f", "\x1A", "\xA0"};
  // Unicode's spaces, joiners and marks of direction.
  if (begins_within(text, "\xE2\x80\x80", "\xE2\x80\x8F") ||
      begins_within(text, "\xE2\x80\xA8", "\xE2\x80\xAF") ||
      begins_within(text, "\xE2\x81\x9F", "\xE2\x81\xAF")) {
    return 3;
  }
  return leading_size(text, kBytes) + leading_size(text, kUnusualSpaces) +
         leading_size(text, kZeroWidthCharacters);
}

std::string_view without_invisible_start(std::string_view line) {
  // Each of several files that were joined may have had a mark.
  while (line.starts_with(kUtf8Mark)) line.remove_prefix(kUtf8Mark.size());
  for (std::string_view rest = line;;) {
    const size_t first = rest.find_first_not_of(" \t");
    if (first == std::string_view::npos || rest[first] == '#') return rest;
    rest.remove_prefix(first);
    const size_t size = invisible_size(rest);
    if (size == 0) return line;
    rest.remove_prefix(size);
  }
}

std::string with_plain_lines(std::string_view text) {
  std::string lines;
  lines.reserve(text.size());
  for (;;) {
    const size_t end = text.find_first_of("\r\n");
    lines.append(without_invisible_start(text.substr(0, end)));
    if (end == std::string_view::npos) return lines;
    lines.push_back('\n');
    text.remove_prefix(end + (text.substr(end).starts_with("\r\n") ? 2 : 1));
  }
}

}  // namespace

std::string_view invisible_character(std::string_view text) {
  const auto is_ascii = [text](size_t at) { return static_cast<uint8_t>(text[at]) < 0x80; };
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\x1B') return "a terminal escape code";
    if (is_ascii(at)) continue;
    const std::string_view rest = text.substr(at);
    const bool is_latin1_space = text[at] == '\xA0' && (at == 0 || is_ascii(at - 1));
    if (is_latin1_space || rest.starts_with("\u00A0")) return "a no-break space";
    if (rest.starts_with(kUtf8Mark)) return "a byte order mark";
    if (leading_size(rest, kUnusualSpaces) != 0) return "a typographic space";
    if (leading_size(rest, kZeroWidthCharacters) != 0) return "a zero-width character";
  }
  return {};
}

std::string_view lookalike_character(std::string_view text) {
  for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(1)) {
    if (begins_within(rest, "\u2018", "\u201F") || rest.starts_with("\u00AB") ||
        rest.starts_with("\u00BB")) {
      return "a typographic quote";
    }
    if (begins_within(rest, "\u2010", "\u2015") || rest.starts_with("\u2212")) {
      return "a typographic dash";
    }
    if (begins_within(rest, "\uFF01", "\uFF5E") || rest.starts_with("\u3002")) {
      return "a fullwidth character";
    }
  }
  return invisible_character(text);
}

bool is_utf16(std::string_view head) {
  const auto has_two_letters = [head](bool little) {
    return is_unmarked_utf16(head, little) && is_unmarked_utf16(head.substr(2), little);
  };
  return has_utf16_mark(head) || has_two_letters(true) || has_two_letters(false);
}

Result<std::string> plain_text(std::string_view bytes) {
  // UTF-16 has no zero bytes if none of its characters is in Latin-1.
  if (has_utf16_mark(bytes)) {
    return Status::invalid("begins with the byte order mark of UTF-16; save it as UTF-8");
  }
  if (bytes.find('\0') != std::string_view::npos) {
    return Status::invalid(
        "contains zero bytes, so it is binary, UTF-16 or UTF-32; save it as UTF-8 text");
  }
  return with_plain_lines(bytes);
}

Result<std::string> read_whole_file(const std::string& path, size_t bytes_max) {
  const auto cannot = [] {
    return Status::invalid(std::string("cannot be read: ") + strerror(errno));
  };
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return cannot();
  std::string bytes;
  char buffer[4096];
  ssize_t size = 0;
  while (bytes.size() <= bytes_max && (size = read(file, buffer, sizeof buffer)) != 0) {
    if (size > 0) {
      bytes.append(buffer, static_cast<size_t>(size));
    } else if (errno != EINTR) {
      const Status status = cannot();
      close(file);
      return status;
    }
  }
  close(file);
  if (bytes.size() > bytes_max) {
    return Status::invalid("has more than " + std::to_string(bytes_max) +
                           " bytes; is it the right file?");
  }
  return bytes;
}

Result<std::string> read_text_file(const std::string& path, size_t bytes_max) {
  const Result<std::string> bytes = read_whole_file(path, bytes_max);
  return bytes.ok() ? plain_text(*bytes) : bytes;
}

std::string doubtful_encoding(std::string_view secret) {
  if (utf8_prefix(secret) == secret.size()) return "";
  return "is not valid UTF-8, so its bytes are used unchanged. If you save the file as UTF-8, the "
         "value changes, so rotate one that is in use (docs/operating/secure.md)";
}

std::string doubtful_comment(std::string_view text) {
  for (size_t number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    const size_t after = line.find_first_not_of('#');
    if (const std::string doubt = doubtful_encoding(line); after == 0 && !doubt.empty()) {
      return "line " + std::to_string(number) + " " + doubt;
    }
    if (const std::string_view odd = invisible_character(line); after == 0 && !odd.empty()) {
      return "line " + std::to_string(number) + " has " + std::string(odd) +
             ", which counts as part of the password or secret; remove it unless you mean that";
    }
    if (after == 0 || after == std::string_view::npos || line[after] == ' ' ||
        line[after] == '\t') {
      continue;
    }
    return "line " + std::to_string(number) +
           " is ignored, because it begins with #; choose a password or secret that does not, or "
           "put a space after the # of a comment";
  }
  return "";
}

std::string open_to_everyone(const std::string& path) {
  struct stat found {};
  const bool is_open = stat(path.c_str(), &found) == 0 && (found.st_mode & S_IROTH) != 0;
  return is_open ? "can be read by everyone on this machine; chmod o-r it" : "";
}

}  // namespace ram
