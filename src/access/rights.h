// ACL rules, compiled for the permission check of each command.
//
// Immutable; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/catalogue.h"
#include "access/rules.h"

namespace ram::access {

struct KeyUse {
  std::string_view key;
  bool reads = true;
  bool writes = true;
  bool is_prefix = false;  // stands for all keys with this prefix
};

// An operation to authorize.
struct Request {
  size_t command = 0;                                 // its index in the catalogue
  std::string_view first_word;                        // the first argument
  std::optional<std::string_view> table;              // the table that it reads or changes
  std::optional<std::string_view> destination_table;  // a second table that it writes to
  bool all_tables = false;                            // it acts on every table
  bool all_keys = false;                              // it may read any key
  std::span<const KeyUse> keys;
  std::span<const std::string_view> channels;
  bool channels_are_patterns = false;
};

enum class Denial : uint8_t { kNone, kCommand, kTable, kKey, kChannel };

struct Verdict {
  Denial denial = Denial::kNone;
  std::string_view what;  // which table, key or channel; a view of the request
};

class Rights {
 public:
  Rights(const Rules& rules, const Catalogue& catalogue);

  // Whether everything is allowed, so that no request needs a check.
  bool are_all() const { return are_all_; }
  // Whether check() looks at keys. If not, a request may leave them out.
  bool depend_on_keys() const { return depend_on_keys_; }

  Verdict check(const Request& request) const;
  // Whether the rules may allow any command in that table.
  bool may_use_table(std::string_view table) const;
  // Whether it may be run with some keys, tables and channels.
  bool may_run(size_t command) const;

 private:
  struct Selected {
    Selected(const Selector& selector, const Catalogue& catalogue);
    void apply(std::string_view rule, const Catalogue& catalogue);
    bool has(size_t command) const {
      return ((commands[command / 64] >> (command % 64)) & 1U) != 0;
    }
    bool allows(size_t command, std::string_view first_word) const;
    Verdict check(const Request& request) const;
    Verdict check_names(const Request& request) const;

    Selector rules;
    std::vector<uint64_t> commands;
    // Commands that are allowed only with this first argument.
    std::vector<std::pair<size_t, std::string>> first_words;
  };

  std::vector<Selected> selected_;
  bool are_all_;
  bool depend_on_keys_;
};

}  // namespace ram::access
