#include "base/saved_text.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <span>
#include <utility>

namespace ram {
namespace {

constexpr std::string_view kLittleMark = "\xFF\xFE";
constexpr std::string_view kBigMark = "\xFE\xFF";

void append_utf8(std::string& text, uint32_t sign) {
  const auto add = [&text](uint32_t byte) { text.push_back(static_cast<char>(byte)); };
  const auto add_rest = [&add, sign](int shift) { add(0x80 | ((sign >> shift) & 0x3F)); };
  if (sign < 0x80) return add(sign);
  if (sign < 0x800) {
    add(0xC0 | (sign >> 6));
  } else if (sign < 0x10000) {
    add(0xE0 | (sign >> 12));
    add_rest(6);
  } else {
    add(0xF0 | (sign >> 18));
    add_rest(12);
    add_rest(6);
  }
  add_rest(0);
}

// Converts UTF-16 to UTF-8. Fails with kInvalid if `bytes` is not valid UTF-16.
Result<std::string> from_utf16(std::string_view bytes, bool little) {
  const Status broken = Status::invalid("is cut off or damaged UTF-16; save it as UTF-8");
  if (bytes.size() % 2 != 0) return broken;
  const auto unit = [bytes, little](size_t at) {
    const auto first = static_cast<uint8_t>(bytes[at]);
    const auto second = static_cast<uint8_t>(bytes[at + 1]);
    return little ? uint32_t{first} | uint32_t{second} << 8
                  : uint32_t{second} | uint32_t{first} << 8;
  };
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += 2) {
    uint32_t sign = unit(at);
    if (sign >= 0xD800 && sign < 0xE000) {
      at += 2;
      if (sign >= 0xDC00 || at == bytes.size()) return broken;
      const uint32_t low = unit(at);
      if (low < 0xDC00 || low >= 0xE000) return broken;
      sign = 0x10000 + ((sign - 0xD800) << 10) + (low - 0xDC00);
    }
    append_utf8(text, sign);
  }
  return text;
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

// The size of the character that `text` begins with, if an editor shows nothing for it; else 0.
size_t invisible_size(std::string_view text) {
  // Windows' `copy a+b` appends 0x1A, and 0xA0 is the no-break space of Latin-1.
  constexpr std::array<std::string_view, 4> kBytes = {"\v", "\f", "\x1A", "\xA0"};
  // Unicode's spaces, joiners and marks of direction.
  const std::string_view three = text.substr(0, 3);
  const auto is_within = [three](std::string_view first, std::string_view last) {
    return three.size() == 3 && first <= three && three <= last;
  };
  if (is_within("\xE2\x80\x80", "\xE2\x80\x8F") || is_within("\xE2\x80\xA8", "\xE2\x80\xAF") ||
      is_within("\xE2\x81\x9F", "\xE2\x81\xAF")) {
    return three.size();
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

bool is_utf16(std::string_view head) {
  const auto has_two_letters = [head](bool little) {
    return is_unmarked_utf16(head, little) && is_unmarked_utf16(head.substr(2), little);
  };
  return head.starts_with(kLittleMark) || head.starts_with(kBigMark) || has_two_letters(true) ||
         has_two_letters(false);
}

Result<std::string> plain_text(std::string_view bytes) {
  std::string decoded;
  for (const bool little : {true, false}) {
    const bool marked = bytes.starts_with(little ? kLittleMark : kBigMark);
    if (!marked && !is_unmarked_utf16(bytes, little)) continue;
    Result<std::string> text = from_utf16(bytes.substr(marked ? 2 : 0), little);
    if (!text.ok()) return text.status();
    decoded = std::move(*text);
    bytes = decoded;
    break;
  }
  if (bytes.find('\0') != std::string_view::npos) {
    return Status::invalid("is not a text file: it contains zero bytes");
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

std::string doubtful_comment(std::string_view text) {
  for (size_t number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    const size_t after = line.find_first_not_of('#');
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
