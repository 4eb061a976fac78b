#include "cli/serve/config_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "cli/common/renamed_flags.h"
#include "options/option_text.h"
#include "options/spelling.h"

namespace ram::cli {
namespace {

// Large enough for a redis.conf with all its comments, so that it gets advice too.
constexpr size_t kFileBytesMax = size_t{1} << 20;
// The library's stack grows with the names in a line: a.a.a.a = 1.
constexpr size_t kLineBytesMax = size_t{4} << 10;

const OptionRow* option_of_key(std::string_view key) {
  return find_option(present_name("serve", key));
}

std::string assignment(std::string_view name, const std::string& value) {
  std::string line = std::string(name) + " = \"";
  for (const char letter : value) {
    if (letter == '"' || letter == '\\') line += '\\';
    line += letter;
  }
  return line + '"';
}

// Returns advice for the unknown option `name` with its `value`; empty if there is none.
std::string advice_for_unknown(std::string_view name, const std::string& value) {
  const std::optional<Meant> meant = meant_by(name, value);
  const OptionRow* const row = meant ? find_option(meant->option) : nullptr;
  if (row == nullptr) {
    if (const std::string_view why = why_no_option(name); !why.empty()) return std::string(why);
    const std::string near = nearest(name, option_names());
    return near.empty() ? "" : "write " + near;
  }
  // Placeholders such as DURATION are no valid values.
  const bool is_placeholder = meant->value != value && meant->value != to_lower(value);
  ServeOptions options;
  std::string wrong = is_placeholder ? "" : read_option(*row, meant->value, options);
  if (wrong.empty() && options.memory_bytes_max == 0) wrong = "it cannot be 0; leave it out";
  if (wrong.empty()) return "write " + assignment(row->name, meant->value);
  return "the option is " + std::string(row->name) + ", but " + wrong;
}

// ---- invalid TOML ----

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

// Whether `line` has the form "name value" of redis.conf.
bool is_redis_setting(std::string_view line) {
  const std::string_view name = name_in(line);
  const std::string_view rest = trimmed(trimmed(line, " \t\r").substr(name.size()), " \t");
  const auto is_of_name = [](char c) { return c == '-' || c == '_' || (c >= 'a' && c <= 'z'); };
  return !name.empty() && std::ranges::all_of(to_lower(name), is_of_name) && !rest.empty() &&
         !rest.starts_with('=') && !rest.starts_with(':');
}

// A stock redis.conf has some seventy settings, and correcting them one by one would be tedious.
std::string advice_for_redis_conf(std::string_view text) {
  constexpr size_t kSettingsMin = 10;
  size_t settings = 0;
  for (; !text.empty(); text.remove_prefix(std::min(line_of(text, 1).size() + 1, text.size()))) {
    const std::string_view line = line_of(text, 1);
    if (is_redis_setting(line) && option_of_key(name_in(line)) == nullptr) ++settings;
  }
  if (settings < kSettingsMin) return "";
  return ". This looks like a redis.conf, and ram needs few of its settings: start with an empty "
         "file, and add only those that you have changed";
}

// The first line that sets the option of line `number`, if it is another one; or 0.
size_t line_before(std::string_view text, size_t number) {
  const std::string_view name = name_in(line_of(text, number));
  if (option_of_key(name) == nullptr) return 0;
  for (size_t other = 1; other < number; ++other) {
    if (name_in(text.substr(0, text.find('\n'))) == name) return other;
    text.remove_prefix(text.find('\n') + 1);
  }
  return 0;
}

// The value in `rest`, which follows the name in a line, as it would be typed for a flag.
// Empty if it is unclear where the value ends.
std::optional<std::string> value_in(std::string_view rest, bool is_list) {
  rest = trimmed(rest, " \t");
  if (rest.starts_with('=') || rest.starts_with(':')) rest.remove_prefix(1);
  const size_t last_quote = rest.find_last_of("\"'");
  const size_t comment = rest.find(" #");
  // A # between quotes may belong to the value.
  if (comment != std::string_view::npos && last_quote != std::string_view::npos &&
      rest.find_first_of("\"'") < comment && comment < last_quote) {
    return std::nullopt;
  }
  rest = trimmed(rest.substr(0, comment), " \t,;");
  // Brackets also enclose the host in an IPv6 address.
  if (rest.starts_with('[') && rest.ends_with(']')) rest = rest.substr(1, rest.size() - 2);
  std::string value(trimmed(rest, " \t\"'"));
  if (is_list) {
    if (value.starts_with("[\"") || value.starts_with("['")) value.erase(0, 1);
    std::erase_if(value, [](char letter) { return letter == '"' || letter == '\''; });
  }
  if (value.find('"') != std::string::npos || has_controls(value)) return std::nullopt;
  return value;
}

// Explains a line that is not TOML by the setting that it was meant to be. Empty: it is none.
std::string explain_setting(std::string_view line) {
  // Advice that repeats the line would make such a character part of the value.
  if (const auto odd = lookalike_character(line.substr(0, line.find('#'))); !odd.empty()) {
    return "it has " + std::string(odd) + "; type it again in ASCII, as NAME = \"VALUE\"";
  }
  line = trimmed(line, " \t\r");
  if (line.starts_with("--")) line.remove_prefix(2);
  const std::string name(name_in(line));
  const OptionRow* const row = option_of_key(name);
  const bool is_list = row != nullptr && std::holds_alternative<ListField>(row->field);
  std::optional<std::string> value = value_in(line.substr(name.size()), is_list);
  if (row == nullptr) {
    const std::string advice = advice_for_unknown(name, value.value_or(""));
    if (!advice.empty()) return name + ": there is no such option; " + advice;
    if (!is_redis_setting(line)) return "";
    return name + ": there is no such option; remove it, or find ram's own in ram serve --help";
  }
  if (!value) return "";
  if (value->empty() && std::holds_alternative<SwitchField>(row->field)) value = "true";
  ServeOptions unused;
  if (const std::string wrong = read_option(*row, *value, unused); !wrong.empty()) {
    return name + ": " + wrong;
  }
  return "it is not valid TOML; write " + assignment(name, *value);
}

std::string explain(const toml::parse_error& error, std::string_view text, size_t line) {
  if (const size_t before = line_before(text, line); before != 0) {
    const std::string name(name_in(line_of(text, line)));
    // Redis takes a line for each class.
    return name + " is also set in line " + std::to_string(before) + "; remove one of them" +
           (name == "client-output-buffer-limit" ? ", and put all classes into the other" : "");
  }
  if (std::string why = explain_setting(line_of(text, line)); !why.empty()) return why;
  return "it is not valid TOML: " + std::string(error.description()) +
         "; a line is NAME = \"VALUE\"";
}

// ---- unknown options ----

std::string explain_unknown(const std::string& name, const toml::node& node) {
  const std::string what = name + ": there is no such option";
  if (node.is_table() || node.is_array_of_tables()) {
    return what + ", and no sections; write NAME = \"VALUE\" alone";
  }
  const std::string value = node.value<std::string>().value_or(
      node.is_integer() ? std::to_string(node.value_or(int64_t{0})) : "");
  const std::string advice = advice_for_unknown(name, value);
  return what + "; " +
         (advice.empty() ? "ram serve --help lists all, without their dashes" : advice);
}

// ---- values ----

// The value as it would be typed for a flag. Empty if a flag cannot express it.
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
  if (takes_list(row) && node.is_array()) value = typed(*node.as_array());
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
    const OptionRow* row = option_of_key(name);
    if (row == nullptr) return Status::invalid(at + explain_unknown(name, *node));
    if (name != row->name && table.contains(row->name)) {
      return Status::invalid(at + name + ": " + std::string(row->name) +
                             " sets the same option; remove one of them");
    }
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
    return Status::invalid(at_line(line) + ": " + explain(error, bytes, line) +
                           advice_for_redis_conf(bytes));
  }
}

Status read_config_file(const std::string& path, OptionSources& sources) {
  const Result<std::string> text = read_text_file(path, kFileBytesMax);
  if (!text.ok()) return Status::invalid(path + " " + text.status().message());
  return read_config(*text, path, sources);
}

}  // namespace ram::cli
