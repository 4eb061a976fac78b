// A user's ACL rules: Redis' syntax for ACL SETUSER, and the text that ACL LIST shows.
//
// A user has one selector, and may have more, in parentheses. A single selector must allow the
// whole command. Unlike Redis, ram also has rules for tables (Valkey calls them databases):
// `db=NAME[,NAME...]`, where each name is a pattern, `alldbs`, which is the default, and
// `resetdbs`.
//
// Values.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/catalogue.h"
#include "ram/status.h"

namespace ram::access {

// Limits for one user; ACL SETUSER fails beyond them. Each rule adds time to every request of that
// user.
inline constexpr size_t kRulesMax = 1'024;
inline constexpr size_t kRulesBytesMax = size_t{64} << 10;
inline constexpr size_t kUserNameBytesMax = 255;

struct KeyPattern {
  std::string pattern;
  bool reads = true;
  bool writes = true;
  bool operator==(const KeyPattern&) const = default;
};

struct Selector {
  bool all_keys = false;
  bool all_channels = false;
  bool all_tables = true;
  std::vector<KeyPattern> keys;  // used unless all keys are allowed; likewise the other lists
  std::vector<std::string> channels;
  std::vector<std::string> tables;
  // "+@all" or "-@all", then what changes it, in order: "+@read", "-get", "+client|list".
  std::vector<std::string> commands = {"-@all"};

  size_t size() const { return keys.size() + channels.size() + tables.size() + commands.size(); }
  bool operator==(const Selector&) const = default;
};

// A word of ACL SETUSER that was refused, and why.
struct BadRule {
  std::string rule;
  std::string why;
};

struct Rules {
  bool is_on = false;
  bool needs_no_password = false;
  std::vector<std::string> passwords;                          // their hashes (access/password.h)
  std::vector<Selector> selectors = std::vector<Selector>(1);  // the first is not in parentheses

  // Rules that allow everything without a password. The user `default` starts with them.
  static Rules allow_everything();

  // Applies the arguments of ACL SETUSER in order. An error names the wrong argument in Redis'
  // wording, and leaves *this unusable. Sets `bad` if one argument is at fault.
  Status change(std::span<const std::string_view> words, const Catalogue& catalogue,
                BadRule* bad = nullptr);

  // One line, from which read() makes the same rules.
  std::string text() const;
  // Accepts unknown command names, because a node of another version may have written the text.
  static Result<Rules> read(std::string_view text);

  bool operator==(const Rules&) const = default;
};

// Parts of the line, as ACL GETUSER shows them.
std::string commands_text(const Selector& selector);
std::string keys_text(const Selector& selector);
std::string channels_text(const Selector& selector);
std::string tables_text(const Selector& selector);

// Whether `word` has whitespace or a NUL byte. Names and patterns must not, because they are stored
// in lines of text.
bool has_blanks(std::string_view word);

}  // namespace ram::access
