#include "access/rights.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/glob.h"

namespace ram::access {
namespace {

using std::string_view;

bool matches_one(const std::vector<std::string>& patterns, string_view name) {
  return std::ranges::any_of(
      patterns, [name](const std::string& pattern) { return glob_match(pattern, name); });
}

// Whether `pattern` matches all names that begin with `prefix`. To keep this simple, a pattern with
// brackets or escapes counts as no.
bool matches_all(string_view pattern, string_view prefix) {
  return pattern.ends_with('*') && pattern.find_first_of("[\\") == string_view::npos &&
         glob_match(pattern, prefix);
}

bool allows_key(const std::vector<KeyPattern>& patterns, const KeyUse& use) {
  return std::ranges::any_of(patterns, [&use](const KeyPattern& each) {
    return (each.reads || !use.reads) && (each.writes || !use.writes) &&
           (use.is_prefix ? matches_all : glob_match)(each.pattern, use.key);
  });
}

}  // namespace

// ---- Selected ----

Rights::Selected::Selected(const Selector& selector, const Catalogue& catalogue)
    : rules(selector), commands((catalogue.size() + 63) / 64) {
  for (const std::string& rule : selector.commands) apply(rule, catalogue);
}

void Rights::Selected::apply(string_view rule, const Catalogue& catalogue) {
  const bool allow = rule[0] == '+';
  const auto set = [&](size_t named) {
    for (const size_t command : catalogue.all_of(named)) {
      const uint64_t bit = uint64_t{1} << (command % 64);
      commands[command / 64] = (commands[command / 64] & ~bit) | (allow ? bit : 0);
      std::erase_if(first_words, [command](const auto& each) { return each.first == command; });
    }
  };
  rule.remove_prefix(1);
  if (rule.starts_with('@')) {
    const CategorySet category = category_of(rule.substr(1));
    // Revoking a category that this version does not know could mean any command, so it revokes
    // all.
    const bool all =
        rule == "@all" || (category == 0 && !allow && !is_category_elsewhere(rule.substr(1)));
    for (size_t i = 0; i < catalogue.size(); ++i) {
      if (all || (catalogue.row(i).categories & category) != 0) set(i);
    }
    return;
  }
  if (const std::optional<size_t> command = catalogue.find(rule)) {
    set(*command);
    return;
  }
  const size_t bar = rule.find('|');
  if (!allow || bar == string_view::npos) return;
  const std::optional<size_t> command = catalogue.find(rule.substr(0, bar));
  if (command) first_words.emplace_back(*command, rule.substr(bar + 1));
}

bool Rights::Selected::allows(size_t command, string_view first_word) const {
  if (has(command)) return true;
  return std::ranges::any_of(first_words, [&](const auto& each) {
    return each.first == command && is_word(first_word, each.second);
  });
}

Verdict Rights::Selected::check(const Request& request) const {
  if (!allows(request.command, request.first_word)) return {Denial::kCommand, {}};
  if (!rules.all_tables) {
    if (request.all_tables) return {Denial::kTable, "*"};
    for (const std::optional<string_view>& table : {request.table, request.destination_table}) {
      if (table && !matches_one(rules.tables, *table)) return {Denial::kTable, *table};
    }
  }
  return check_names(request);
}

Verdict Rights::Selected::check_names(const Request& request) const {
  if (!rules.all_keys) {
    constexpr KeyUse kReadsAll{.key = "", .reads = true, .writes = false, .is_prefix = true};
    if (request.all_keys && !allows_key(rules.keys, kReadsAll)) return {Denial::kKey, "*"};
    for (const KeyUse& use : request.keys) {
      if (!allows_key(rules.keys, use)) return {Denial::kKey, use.key};
    }
  }
  if (rules.all_channels) return {};
  for (const string_view channel : request.channels) {
    // A subscriber to a pattern receives every matching channel, so that exact pattern must be
    // allowed.
    const bool allowed = request.channels_are_patterns
                             ? std::ranges::find(rules.channels, channel) != rules.channels.end()
                             : matches_one(rules.channels, channel);
    if (!allowed) return {Denial::kChannel, channel};
  }
  return {};
}

// ---- Rights ----

Rights::Rights(const Rules& rules, const Catalogue& catalogue) {
  for (const Selector& selector : rules.selectors) selected_.emplace_back(selector, catalogue);
  are_all_ = std::ranges::any_of(selected_, [&catalogue](const Selected& each) {
    if (!each.rules.all_keys || !each.rules.all_channels || !each.rules.all_tables) return false;
    for (size_t i = 0; i < catalogue.size(); ++i) {
      if (!each.has(i)) return false;
    }
    return true;
  });
  depend_on_keys_ =
      std::ranges::any_of(selected_, [](const Selected& each) { return !each.rules.all_keys; });
}

Verdict Rights::check(const Request& request) const {
  if (are_all_) return {};
  Verdict verdict;
  for (const Selected& each : selected_) {
    const Verdict its = each.check(request);
    if (its.denial == Denial::kNone) return its;
    // Report the denial of the selector that came closest to allowing the request.
    if (its.denial > verdict.denial) verdict = its;
  }
  return verdict;
}

bool Rights::may_use_table(string_view table) const {
  return std::ranges::any_of(selected_, [table](const Selected& each) {
    return each.rules.all_tables || matches_one(each.rules.tables, table);
  });
}

bool Rights::may_run(size_t command) const {
  return std::ranges::any_of(selected_,
                             [command](const Selected& each) { return each.allows(command, {}); });
}

}  // namespace ram::access
