#include "cli/serve/config_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/saved_text.h"
#include "base/text.h"
#include "options/option_text.h"
#include "options/spelling.h"

namespace ram::cli {
namespace {

// All options with a comment each take a tenth of it.
constexpr size_t kFileBytesMax = size_t{64} << 10;
// The library's stack grows with the names in a line: a.a.a.a = 1.
constexpr size_t kLineBytesMax = size_t{4} << 10;

std::string assignment(std::string_view name, const std::string& value) {
  const char* const quote = value.find_first_of("\"\\") == std::string::npos ? "\"" : "'";
  return std::string(name) + " = " + quote + value + quote;
}

// ---- what is no TOML ----

std::string_view line_of(std::string_view text, size_t number) {
  for (; number > 1; --number) text.remove_prefix(std::min(text.find('\n') + 1, text.size()));
  return text.substr(0, text.find('\n'));
}

std::string_view trimmed(std::string_view text, std::string_view around) {
  const size_t begin = text.find_first_not_of(around);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(around) - begin + 1);
}

std::string_view name_in(std::string_view line) {
  line = trimmed(line, " \t\r");
  return line.substr(0, line.find_first_of(" \t=:"));
}

// The first line that sets the option of line `number`, if it is another one; or 0.
size_t line_before(std::string_view text, size_t number) {
  const std::string_view name = name_in(line_of(text, number));
  if (find_option(name) == nullptr) return 0;
  for (size_t other = 1; other < number; ++other) {
    if (name_in(text.substr(0, text.find('\n'))) == name) return other;
    text.remove_prefix(text.find('\n') + 1);
  }
  return 0;
}

// Those of word processors, too, as a shell or TOML has them.
std::string with_plain_quotes(std::string text) {
  for (const std::string_view quote :
       {"\u201C", "\u201D", "\u201E", "\u2018", "\u2019", "\u201A"}) {
    for (size_t at = 0; (at = text.find(quote, at)) != std::string::npos;) {
      text.replace(at, quote.size(), "\"");
    }
  }
  return text;
}

// How `typed_line` would be right: an option, and its value as it is typed for a flag. Or nothing.
std::string repaired(std::string_view typed_line) {
  const std::string plain = with_plain_quotes(std::string(typed_line));
  const std::string_view line = trimmed(plain, " \t\r");
  const std::string_view name = name_in(line);
  const OptionRow* row = find_option(name);
  if (row == nullptr) return "";
  std::string_view value = line.substr(name.size());
  value = trimmed(value.substr(0, value.find(" #")), " \t=:\"'[]");
  ServeOptions unused;
  const std::string typed(value);
  return read_option(*row, typed, unused).empty() ? assignment(name, typed) : "";
}

std::string explain(const toml::parse_error& error, std::string_view text, size_t line) {
  if (const size_t before = line_before(text, line); before != 0) {
    return std::string(name_in(line_of(text, line))) + " is also set in line " +
           std::to_string(before) + "; remove one of them";
  }
  const std::string better = repaired(line_of(text, line));
  if (!better.empty()) return "it cannot be understood; write " + better;
  return "it cannot be understood: " + std::string(error.description()) +
         "; a line is NAME = \"VALUE\"";
}

// ---- what is TOML, and no option ----

std::string explain_unknown(const std::string& name, const toml::node& node) {
  const std::string what = name + ": there is no such option";
  if (node.is_table() || node.is_array_of_tables()) {
    return what + ", and no sections; write NAME = \"VALUE\" alone";
  }
  const std::string value = node.value<std::string>().value_or(
      node.is_integer() ? std::to_string(node.value_or(int64_t{0})) : "");
  if (const std::optional<Meant> meant = meant_by(name, value);
      meant && find_option(meant->option) != nullptr) {
    return what + "; write " + assignment(meant->option, meant->value);
  }
  const std::string near = nearest(name, option_names());
  return what + "; " +
         (near.empty() ? "ram serve --help lists all, without their dashes" : "write " + near);
}

// ---- values ----

// As it would be typed for a flag. Nothing: a flag cannot say that.
std::optional<std::string> typed(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* on = node.as_boolean()) return on->get() ? "true" : "false";
  if (const auto* number = node.as_floating_point()) {
    char text[32];  // the longest double is shorter
    return std::string(text, std::to_chars(std::begin(text), std::end(text), number->get()).ptr);
  }
  return std::nullopt;
}

std::optional<std::string> typed(const toml::array& items) {
  std::string list;
  for (const toml::node& item : items) {
    const std::optional<std::string> text = typed(item);
    if (!text) return std::nullopt;
    list.append(&item == items.get(0) ? "" : ",").append(*text);
  }
  return list;
}

Status set_option(const OptionRow& row, const toml::node& node, const std::string& by,
                  OptionSources& sources) {
  const bool is_text = std::holds_alternative<TextField>(row.field);
  const bool is_list = std::holds_alternative<ListField>(row.field);
  std::optional<std::string> value = typed(node);
  if (is_list && node.is_array()) value = typed(*node.as_array());
  // 1.10 and 1.1 are the same number, and two names.
  if (!value || (is_text && !node.is_string())) {
    return Status::invalid(by + ": it must be " + (is_list ? "a list of strings" : "a string") +
                           "; write " + std::string(row.name) +
                           (is_list ? " = [\"...\", \"...\"]" : " = \"...\""));
  }
  return sources.set(row, *value, by);
}

Status set_all(const toml::table& table, const std::string& path, OptionSources& sources) {
  using Entry = std::pair<const toml::key*, const toml::node*>;
  std::vector<Entry> entries;
  for (const auto& [key, node] : table) entries.emplace_back(&key, &node);
  // In the order of the file, so that its first mistake is reported, and in the format it asks for.
  std::ranges::sort(entries, {}, [](const Entry& entry) {
    const toml::source_position at = entry.first->source().begin;
    return std::tuple(entry.first->str() != "log-format", at.line, at.column);
  });
  for (const auto& [key, node] : entries) {
    const std::string at = path + ", line " + std::to_string(key->source().begin.line) + ": ";
    const std::string name(key->str());
    const OptionRow* row = find_option(name);
    if (row == nullptr) return Status::invalid(at + explain_unknown(name, *node));
    if (name == "config") {
      return Status::invalid(at + "config: one file cannot include another; remove this line");
    }
    if (Status wrong = set_option(*row, *node, at + name, sources); !wrong.ok()) return wrong;
  }
  return {};
}

}  // namespace

Status read_config(std::string_view saved, const std::string& path, OptionSources& sources) {
  const Result<std::string> text = plain_text(saved);
  if (!text.ok()) return Status::invalid(path + " " + text.status().message());
  const std::string_view bytes = *text;
  const auto at_line = [&path](size_t line) { return path + ", line " + std::to_string(line); };
  if (const size_t good = utf8_prefix(bytes); good < bytes.size()) {
    const auto lines = std::ranges::count(bytes.substr(0, good), '\n');
    return Status::invalid(at_line(static_cast<size_t>(lines) + 1) +
                           ": it is not valid UTF-8; save the file as UTF-8");
  }
  size_t number = 1;
  for (size_t begin = 0; begin < bytes.size(); ++number) {
    const size_t end = std::min(bytes.find('\n', begin), bytes.size());
    if (end - begin > kLineBytesMax) {
      return Status::invalid(at_line(number) +
                             ": it is longer than 4 KiB; split a list over several lines");
    }
    begin = end + 1;
  }
  // tidy: exception: the library that Debian has reports by throwing
  try {
    return set_all(toml::parse(bytes), path, sources);
    // tidy: exception: as above
  } catch (const toml::parse_error& error) {
    const size_t line = error.source().begin.line;
    return Status::invalid(at_line(line) + ": " + explain(error, bytes, line));
  }
}

Status read_config_file(const std::string& path, OptionSources& sources) {
  const Result<std::string> text = read_text_file(path, kFileBytesMax);
  if (!text.ok()) return Status::invalid(path + " " + text.status().message());
  return read_config(*text, path, sources);
}

}  // namespace ram::cli
