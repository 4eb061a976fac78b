#include "resp/registry/monitor_line.h"

#include <cstddef>

#include "base/ascii.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace monitor_line {

// These limits keep one large request from stalling its thread or closing the monitors.
constexpr size_t kWordBytesMax = size_t{64} << 10;
constexpr size_t kLineBytesMax = size_t{1} << 20;

// Escapes as Redis does, and also the characters of `delimiters`.
void append_escaped(std::string& to, std::string_view bytes, std::string_view delimiters = {}) {
  constexpr std::string_view kSpecial = "\\\"\n\r\t\a\b";
  constexpr std::string_view kLetters = "\\\"nrtab";
  constexpr std::string_view kDigits = "0123456789abcdef";
  size_t plain = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = static_cast<uint8_t>(bytes[i]);
    const bool is_plain = byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\';
    if (is_plain && delimiters.find(bytes[i]) == std::string_view::npos) continue;
    to.append(bytes.substr(plain, i - plain));
    plain = i + 1;
    if (const size_t special = kSpecial.find(bytes[i]); special != std::string_view::npos) {
      to.append({'\\', kLetters[special]});
    } else {
      to.append({'\\', 'x', kDigits[byte >> 4U], kDigits[byte & 15U]});
    }
  }
  to.append(bytes.substr(plain));
}

// RAM.IN and RAM.ONCE refuse to run such commands, but their words may still be secret.
bool is_hidden(const Command& command, Words words) {
  const Command* inner = &command;
  while (inner != nullptr && inner->has(kWraps) && words.size() > 2) {
    words = words.subspan(2);
    inner = find_command(words);
  }
  return inner == nullptr || inner->has(kAdmin) || (inner != &command && inner->has(kNoAuth));
}

// All arguments of AUTH, and the two after that word in HELLO.
bool is_credential(Words words, size_t index) {
  return index > 0 && (is_word(words[0], "AUTH") || is_word(words[index - 1], "AUTH") ||
                       (index > 1 && is_word(words[index - 2], "AUTH")));
}

}  // namespace monitor_line
}  // namespace

void append_monitor_line(std::string& lines, const MonitorSource& source, const Command& command,
                         Words words) {
  using monitor_line::append_escaped;
  if (monitor_line::is_hidden(command, words)) return;
  constexpr int64_t kMillion = 1'000'000;
  const size_t start = lines.size();
  std::string fraction = std::to_string(kMillion + source.wall_us % kMillion);
  fraction[0] = '.';
  lines.append("+").append(std::to_string(source.wall_us / kMillion)).append(fraction).append(" [");
  append_escaped(lines, source.table, " []");
  lines.append(" ").append(source.client).append("]");
  for (size_t i = 0; i < words.size(); ++i) {
    lines.append(" \"");
    if (lines.size() - start > monitor_line::kLineBytesMax) {
      lines.append("... (").append(std::to_string(words.size() - i)).append(" more arguments)\"");
      break;
    }
    const bool is_secret = command.has(kNoAuth) && monitor_line::is_credential(words, i);
    const std::string_view word = is_secret ? "(redacted)" : words[i];
    const std::string_view shown = word.substr(0, monitor_line::kWordBytesMax);
    append_escaped(lines, shown);
    if (const size_t cut = word.size() - shown.size(); cut > 0) {
      lines.append("... (").append(std::to_string(cut)).append(" more bytes)");
    }
    lines.push_back('"');
  }
  lines.append("\r\n");
}

}  // namespace ram::resp
