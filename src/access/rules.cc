#include "access/rules.h"

#include <algorithm>
#include <utility>

#include "access/password.h"
#include "base/ascii.h"

namespace ram::access {
namespace {

using std::string_view;

// Redis' exact messages, because programs compare them.
constexpr string_view kSyntax = "Syntax error";
constexpr string_view kUnknown = "Unknown command or category name in ACL";
constexpr string_view kAfterAllKeys =
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
    "any effect. Try 'resetkeys' to start with an empty list of patterns";
constexpr string_view kAfterAllChannels =
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
    "have any effect. Try 'resetchannels' to start with an empty list of channels";
constexpr string_view kNoSuchPassword =
    "The password you are trying to remove from the user does not exist";
constexpr string_view kBadHash =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
    "characters";
constexpr string_view kFirstOfSubcommand = "Allowing first-arg of a subcommand is not supported";

template <class T>
void add_once(std::vector<T>& to, T item) {
  if (std::ranges::find(to, item) == to.end()) to.push_back(std::move(item));
}

void join(std::string& line, string_view word) {
  if (!line.empty()) line.push_back(' ');
  line.append(word);
}

// ---- single rules: each returns an error message, or an empty string ----

// If null, any command name is accepted, because it was checked when the rule was set.
using Names = const Catalogue*;

// `rule` is a sign followed by a command or category, in lower case.
void change_commands(Selector& selector, std::string rule) {
  std::vector<std::string>& rules = selector.commands;
  const string_view what = string_view(rule).substr(1);
  if (what == "@all") {
    rules = {std::move(rule)};
    return;
  }
  // The new rule replaces earlier rules for the same name and its subcommands.
  std::erase_if(rules, [what](string_view old) {
    old.remove_prefix(1);
    return old.starts_with(what) && (old.size() == what.size() || old[what.size()] == '|');
  });
  rules.push_back(std::move(rule));
  // A rule right after the initial +@all or -@all is redundant if it has the same sign.
  while (rules.size() > 1 && rules[1][0] == rules[0][0]) rules.erase(rules.begin() + 1);
}

string_view apply_command(Selector& selector, string_view word, Names names) {
  std::string rule = to_lower(word);
  const string_view what = string_view(rule).substr(1);
  if (what.empty() || has_blanks(what)) return kSyntax;
  if (what[0] == '@') {
    const string_view name = what.substr(1);
    const bool is_known = name == "all" || category_of(name) != 0 || is_category_elsewhere(name);
    if (names != nullptr && !is_known) return kUnknown;
  } else if (names != nullptr && !names->find(what) && !names->is_elsewhere(what)) {
    const size_t bar = what.find('|');
    const string_view container = what.substr(0, bar);
    const auto found = names->find(container);
    const bool is_elsewhere = !found && names->is_elsewhere(container);
    if (!found && !is_elsewhere) return kUnknown;
    if (found) {
      // This is not a subcommand: the rule allows the command only with this first argument.
      if (what.find('|', bar + 1) != string_view::npos) return kFirstOfSubcommand;
      if (names->all_of(*found).size() > 1 || rule[0] == '-') return kUnknown;
      if (bar + 1 == what.size()) return kSyntax;
    }
  }
  change_commands(selector, std::move(rule));
  return {};
}

string_view apply_keys(Selector& selector, string_view word) {
  if (selector.all_keys) return kAfterAllKeys;
  KeyPattern added;
  size_t at = 1;
  if (word[0] == '%') {
    added.reads = added.writes = false;
    for (; at < word.size() && word[at] != '~'; ++at) {
      bool& use = to_lower(word[at]) == 'r' ? added.reads : added.writes;
      if ((to_lower(word[at]) != 'r' && to_lower(word[at]) != 'w') || use) return kSyntax;
      use = true;
    }
    if (at == word.size() || (!added.reads && !added.writes)) return kSyntax;
    ++at;
  }
  added.pattern = word.substr(at);
  if (has_blanks(added.pattern)) return kSyntax;
  auto same = std::ranges::find(selector.keys, added.pattern, &KeyPattern::pattern);
  if (same == selector.keys.end()) {
    same = selector.keys.insert(same, {added.pattern, /*reads=*/false, /*writes=*/false});
  }
  same->reads |= added.reads;
  same->writes |= added.writes;
  if (same->pattern == "*" && same->reads && same->writes) {
    selector.all_keys = true;
    selector.keys.clear();
  }
  return {};
}

string_view apply_tables(Selector& selector, string_view names) {
  if (names.empty() || has_blanks(names)) return kSyntax;
  selector.all_tables = false;
  while (true) {
    const size_t comma = names.find(',');
    if (comma == 0 || names.empty()) return kSyntax;
    if (names.substr(0, comma) == "*") {
      selector.all_tables = true;
      selector.tables.clear();
      return {};
    }
    add_once(selector.tables, std::string(names.substr(0, comma)));
    if (comma == string_view::npos) return {};
    names.remove_prefix(comma + 1);
  }
}

string_view apply_to(Selector& selector, string_view word, Names names) {
  const auto is = [word](string_view a, string_view b) { return is_word(word, a) || word == b; };
  const auto set = [](bool& all, auto& some, bool value) {
    all = value;
    some.clear();
    return string_view();
  };
  if (is("allkeys", "~*")) return set(selector.all_keys, selector.keys, true);
  if (is("resetkeys", "resetkeys")) return set(selector.all_keys, selector.keys, false);
  if (is("allchannels", "&*")) return set(selector.all_channels, selector.channels, true);
  if (is("resetchannels", "resetchannels")) {
    return set(selector.all_channels, selector.channels, false);
  }
  if (is("alldbs", "db=*")) return set(selector.all_tables, selector.tables, true);
  if (is("resetdbs", "resetdbs")) return set(selector.all_tables, selector.tables, false);
  if (is_word(word, "allcommands")) return apply_command(selector, "+@all", names);
  if (is_word(word, "nocommands")) return apply_command(selector, "-@all", names);
  if (is_word(word.substr(0, 3), "db=")) return apply_tables(selector, word.substr(3));
  switch (word[0]) {
    case '+':
    case '-':
      return apply_command(selector, word, names);
    case '~':
    case '%':
      return apply_keys(selector, word);
    case '&':
      if (selector.all_channels) return kAfterAllChannels;
      if (has_blanks(word)) return kSyntax;
      add_once(selector.channels, std::string(word.substr(1)));
      return {};
    default:
      return kSyntax;
  }
}

string_view apply_password(Rules& rules, string_view word) {
  const bool adds = word[0] == '>' || word[0] == '#';
  const bool is_plain = word[0] == '>' || word[0] == '<';
  word.remove_prefix(1);
  if (!is_plain && !is_hash(word)) return kBadHash;
  std::string hash = is_plain ? hash_of(word) : std::string(word);
  if (!adds) return std::erase(rules.passwords, hash) == 0 ? kNoSuchPassword : string_view();
  add_once(rules.passwords, std::move(hash));
  rules.needs_no_password = false;
  return {};
}

string_view apply(Rules& rules, string_view word, Names names) {
  if (word.empty()) return {};
  const auto set_passwords = [&rules](bool needs_none) {
    rules.needs_no_password = needs_none;
    rules.passwords.clear();
  };
  if (is_word(word, "on") || is_word(word, "off")) {
    rules.is_on = word.size() == 2;
  } else if (is_word(word, "nopass") || is_word(word, "resetpass")) {
    set_passwords(is_word(word, "nopass"));
  } else if (is_word(word, "reset")) {
    rules = Rules();
  } else if (is_word(word, "clearselectors")) {
    rules.selectors.resize(1);
  } else if (is_word(word, "sanitize-payload") || is_word(word, "skip-sanitize-payload")) {
    // These have no effect, because ram always validates payloads.
  } else if (string_view("><#!").find(word[0]) != string_view::npos) {
    return apply_password(rules, word);
  } else if (word[0] == '(' && word.back() == ')') {
    Selector selector;
    word = word.substr(1, word.size() - 2);
    while (!word.empty()) {
      const size_t end = std::min(word.find(' '), word.size());
      const string_view part = word.substr(0, end);
      // In the text form of the rules, the selector would end at this parenthesis.
      if (part.ends_with(')')) return kSyntax;
      const string_view wrong = part.empty() ? part : apply_to(selector, part, names);
      if (!wrong.empty()) return wrong;
      word.remove_prefix(std::min(end + 1, word.size()));
    }
    rules.selectors.push_back(std::move(selector));
  } else {
    return apply_to(rules.selectors[0], word, names);
  }
  return {};
}

Status too_many() {
  return Status::invalid("a user has at most " + std::to_string(kRulesMax) + " rules, of " +
                         std::to_string(kRulesBytesMax) + " bytes together");
}

// Every request searches the rules. One argument can hold several, in parentheses or with commas.
bool are_too_many(std::span<const string_view> words) {
  size_t bytes = 0;
  size_t rules = words.size();
  for (const string_view word : words) {
    bytes += word.size();
    if (bytes > kRulesBytesMax) return true;
    rules += static_cast<size_t>(
        std::ranges::count_if(word, [](char c) { return c == ' ' || c == ','; }));
  }
  return rules > 2 * kRulesMax;
}

Status check_size(const Rules& rules) {
  size_t parts = rules.passwords.size();
  for (const Selector& selector : rules.selectors) parts += selector.size();
  return parts <= kRulesMax && rules.text().size() <= kRulesBytesMax ? Status() : too_many();
}

Status change_by(Rules& rules, std::span<const string_view> words, Names names,
                 BadRule* bad = nullptr) {
  for (size_t i = 0; i < words.size(); ++i) {
    const string_view first = words[i];
    std::string word(first);
    // A selector may span several arguments.
    while (first.starts_with('(') && !word.ends_with(')')) {
      if (++i == words.size()) {
        return Status::invalid("Unmatched parenthesis in acl selector starting at '" +
                               std::string(first) + "'.");
      }
      word.append(" ").append(words[i]);
    }
    const string_view wrong = apply(rules, word, names);
    if (!wrong.empty()) {
      if (bad != nullptr) *bad = {word, std::string(wrong)};
      return Status::invalid("Error in ACL SETUSER modifier '" + word + "': " + std::string(wrong));
    }
  }
  return check_size(rules);
}

}  // namespace

bool has_blanks(string_view word) {
  return std::ranges::any_of(
      word, [](char c) { return c == ' ' || c == '\0' || (c >= '\t' && c <= '\r'); });
}

Rules Rules::allow_everything() {
  Rules rules;
  rules.is_on = rules.needs_no_password = true;
  Selector& all = rules.selectors[0];
  all.all_keys = all.all_channels = true;
  all.commands = {"+@all"};
  return rules;
}

Status Rules::change(std::span<const string_view> words, const Catalogue& catalogue, BadRule* bad) {
  if (are_too_many(words)) return too_many();
  return change_by(*this, words, &catalogue, bad);
}

// ---- the text form ----

std::string commands_text(const Selector& selector) {
  std::string line;
  for (const std::string& rule : selector.commands) join(line, rule);
  return line;
}

std::string keys_text(const Selector& selector) {
  if (selector.all_keys) return "~*";
  std::string line;
  for (const KeyPattern& key : selector.keys) {
    join(line, key.reads && key.writes ? "~" : key.reads ? "%R~" : "%W~");
    line += key.pattern;
  }
  return line;
}

std::string channels_text(const Selector& selector) {
  if (selector.all_channels) return "&*";
  std::string line;
  for (const std::string& channel : selector.channels) join(line, "&" + channel);
  return line;
}

std::string tables_text(const Selector& selector) {
  if (selector.all_tables) return "alldbs";
  std::string line;
  for (const std::string& table : selector.tables) join(line, "db=" + table);
  return line;
}

namespace {

std::string selector_text(const Selector& selector) {
  std::string line = keys_text(selector);
  if (!selector.all_channels) join(line, "resetchannels");
  if (const std::string channels = channels_text(selector); !channels.empty()) join(line, channels);
  // Redis has no rules for tables, so print them only if they differ from Redis' behaviour.
  if (!selector.all_tables) {
    join(line, selector.tables.empty() ? "resetdbs" : tables_text(selector));
  }
  join(line, commands_text(selector));
  return line;
}

}  // namespace

std::string Rules::text() const {
  std::string line = is_on ? "on" : "off";
  if (needs_no_password) join(line, "nopass");
  for (const std::string& hash : passwords) join(line, "#" + hash);
  join(line, selector_text(selectors[0]));
  for (size_t i = 1; i < selectors.size(); ++i) join(line, "(" + selector_text(selectors[i]) + ")");
  return line;
}

Result<Rules> Rules::read(string_view text) {
  if (text.size() > kRulesBytesMax) return Status::invalid("too long");
  std::vector<string_view> words;
  while (!text.empty()) {
    const size_t end = std::min(text.find(' '), text.size());
    words.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  Rules rules;
  if (Status status = change_by(rules, words, nullptr); !status.ok()) return status;
  return rules;
}

}  // namespace ram::access
