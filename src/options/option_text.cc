#include "options/option_text.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "options/units.h"

namespace ram {
namespace {

// How TOML, redis.conf and logging libraries spell the words of a choice.
struct Alias {
  std::string_view spelling;
  std::string_view word;
};
constexpr Alias kAliases[] = {{"true", "on"},
                              {"yes", "on"},
                              {"false", "off"},
                              {"no", "off"},
                              {"true", "required"},
                              {"yes", "required"},
                              {"trace", "debug"},
                              {"verbose", "debug"},
                              {"notice", "info"},
                              {"warn", "warning"},
                              {"err", "error"},
                              {"noeviction", "refuse"},
                              {"volatile-ttl", "expire-first"},
                              {"allkeys-lrm", "evict-oldest"}};

bool is_number(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

std::optional<bool> parse_switch(std::string_view text) {
  for (const std::string_view word : {"on", "true", "yes", "1"}) {
    if (is_word(text, word)) return true;
  }
  for (const std::string_view word : {"off", "false", "no", "0"}) {
    if (is_word(text, word)) return false;
  }
  return std::nullopt;
}

std::string joined(std::span<const std::string_view> words, std::string_view between) {
  std::string text;
  for (size_t i = 0; i < words.size(); ++i) text.append(i == 0 ? "" : between).append(words[i]);
  return text;
}

// A visitor with one parser for each type of field.
struct OptionReader {
  const std::string& typed;
  ServeOptions& options;

  std::string wrong(std::string_view what) const { return "'" + typed + "' " + std::string(what); }

  template <class T>
  std::string keep(T& target, std::optional<T> value, std::string_view else_what) const {
    if (!value) return wrong(else_what);
    target = *value;
    return {};
  }

  std::string text(std::string& target, std::string_view else_what) const {
    if (typed.find_first_not_of(" \t\r\n") == std::string::npos) return wrong(else_what);
    target = typed;
    return {};
  }

  template <class Number>
  std::string number(Number& target) const {
    if (!is_number(typed)) return wrong("is not a whole number; write for example 1");
    uint64_t value = 0;
    const auto [end, error] = std::from_chars(typed.data(), typed.data() + typed.size(), value);
    if (error != std::errc() || !std::in_range<Number>(value)) {
      return wrong("is too large; write for example 1");
    }
    target = static_cast<Number>(value);
    return {};
  }

  std::string operator()(TextField field) const {
    return text(options.*field, "is empty; write a value, or leave it out");
  }
  std::string operator()(const ListenField& field) const {
    std::string all;
    std::string bad = text(all, "is empty; write for example 127.0.0.1:6379");
    if (!bad.empty()) return bad;
    const std::vector<std::string> items = split_list(all);
    options.*field.address = joined(std::vector<std::string_view>(items.begin(), items.end()), ",");
    return bad;
  }
  std::string operator()(ListField field) const {
    std::string all;
    std::string bad = text(all, "is empty; write a value, or leave it out");
    if (bad.empty()) options.*field = split_list(all);
    return bad;
  }
  std::string operator()(NumberField field) const {
    if (typed == "auto") return wrong("is not a number; leave the option out for its default");
    size_t value = 0;
    if (std::string bad = number(value); !bad.empty()) return bad;
    // Where 0 is the default, it means that the option is not set.
    if (value == 0 && ServeOptions().*field == 0) {
      return wrong("is not allowed; write for example 3, or leave it out");
    }
    options.*field = value;
    return {};
  }
  std::string operator()(SomeNumberField field) const {
    unsigned value = 0;
    std::string bad = number(value);
    if (bad.empty()) options.*field = value;
    return bad;
  }
  std::string operator()(TimeField field) const {
    return keep(options.*field, parse_duration(typed),
                "is not a duration; write for example 500ms, 5s or 2m");
  }
  std::string operator()(ShareField field) const {
    return keep(options.*field, parse_share(typed),
                "is not a fraction; write for example 0.2 or 20%");
  }
  std::string operator()(SwitchField field) const {
    return keep(options.*field, parse_switch(typed), "is not a boolean; write true or false");
  }
  std::string operator()(const SizeField& field) const {
    return keep(options.*field.bytes, parse_size(typed),
                "is not a size; write for example 512MiB or 4GiB");
  }
  std::string operator()(const ChoiceField& field) const {
    const auto is_meant = [this](std::string_view word) {
      return is_word(typed, word) || std::ranges::any_of(kAliases, [&](const Alias& alias) {
               return alias.word == word && is_word(typed, alias.spelling);
             });
    };
    const auto found = std::ranges::find_if(field.words, is_meant);
    if (found != field.words.end()) {
      field.set(options, static_cast<size_t>(found - field.words.begin()));
      return {};
    }
    const std::string lower = to_lower(typed);
    const bool is_policy = lower.starts_with("allkeys-") || lower.starts_with("volatile-");
    return wrong(std::string(is_policy ? "is not supported: ram has no such eviction policy"
                                       : "is not a valid value") +
                 "; write " + joined(field.words, " or "));
  }
};

struct OptionWriter {
  const ServeOptions& options;

  std::string operator()(TextField field) const { return options.*field; }
  std::string operator()(const ListenField& field) const { return options.*field.address; }
  std::string operator()(ListField field) const {
    const std::vector<std::string>& items = options.*field;
    return joined(std::vector<std::string_view>(items.begin(), items.end()), ",");
  }
  std::string operator()(NumberField field) const {
    const size_t value = options.*field;
    return value == 0 && ServeOptions().*field == 0 ? "" : std::to_string(value);
  }
  std::string operator()(SomeNumberField field) const {
    return options.*field ? std::to_string(*(options.*field)) : "";
  }
  std::string operator()(TimeField field) const { return typed_duration(options.*field); }
  std::string operator()(ShareField field) const {
    char text[32];  // the longest double is shorter
    return {text, std::to_chars(std::begin(text), std::end(text), options.*field).ptr};
  }
  std::string operator()(SwitchField field) const { return options.*field ? "true" : "false"; }
  std::string operator()(const SizeField& field) const { return typed_size(options.*field.bytes); }
  std::string operator()(const ChoiceField& field) const {
    return std::string(field.words[field.get(options)]);
  }
};

struct Namer {
  std::string operator()(TextField) const { return "TEXT"; }
  std::string operator()(const ListenField&) const { return "HOST:PORT,..."; }
  std::string operator()(ListField) const { return "TEXT,..."; }
  std::string operator()(NumberField) const { return "N"; }
  std::string operator()(SomeNumberField) const { return "N"; }
  std::string operator()(TimeField) const { return "DURATION"; }
  std::string operator()(ShareField) const { return "SHARE"; }
  std::string operator()(SwitchField) const { return ""; }
  std::string operator()(const SizeField&) const { return "SIZE"; }
  std::string operator()(const ChoiceField& field) const {
    return "{" + joined(field.words, ",") + "}";
  }
};

}  // namespace

std::string read_option(const OptionRow& row, const std::string& typed, ServeOptions& options) {
  return std::visit(OptionReader{typed, options}, row.field);
}

std::string option_text(const OptionRow& row, const ServeOptions& options) {
  return std::visit(OptionWriter{options}, row.field);
}

std::string value_name(const OptionRow& row) {
  std::string name = std::visit(Namer(), row.field);
  if (row.value.empty()) return name;
  const bool chosen = std::holds_alternative<ChoiceField>(row.field);
  return std::string(row.value) + (chosen ? ":" + name : "");
}

}  // namespace ram
