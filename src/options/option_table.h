// The options of `ram serve`, one row each. The flags, the range checks and the table in
// docs/reference/options.md all come from these rows.
//
// To add an option, add a field with its default, a row in option_table.cc, and the code that uses
// it. An option of the node belongs in NodeOptions, which C++ programs also use; any other belongs
// in ServeOptions. If the core uses it, also add a field to CoreOptions (node/node_core.h), and set
// that in runtime/runtime.cc.
//
// Immutable.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "options/serve_options.h"
#include "ram/status.h"

namespace ram {

// The field that stores an option. Its type determines the option's syntax.
using TextField = std::string ServeOptions::*;
using ListField = std::vector<std::string> ServeOptions::*;
using NumberField = size_t ServeOptions::*;
using SomeNumberField = std::optional<unsigned> ServeOptions::*;
using TimeField = std::chrono::nanoseconds ServeOptions::*;
using ShareField = double ServeOptions::*;
using SwitchField = bool ServeOptions::*;  // its flag alone turns it on
struct ListenField {                       // where this process listens (base/address_list.h)
  std::string ServeOptions::*address;
};
struct SizeField {
  size_t ServeOptions::*bytes;
};
struct ChoiceField {
  std::span<const std::string_view> words;
  size_t (*get)(const ServeOptions& options);  // the index of the current choice
  void (*set)(ServeOptions& options, size_t which);
};
using OptionField = std::variant<TextField, ListField, NumberField, SomeNumberField, TimeField,
                                 ShareField, SwitchField, ListenField, SizeField, ChoiceField>;

struct OptionRow {
  std::string_view name;   // the flag, without its dashes
  std::string_view group;  // the section of the help; empty: the first
  OptionField field;
  std::string_view value;  // the placeholder in the help; empty: derived from the field
  std::string_view help;   // lines of at most 60 columns
  std::string_view range;  // "it must be ..."; empty: any value of the field's type
  // Null if the option needs more than a range check (runtime/node_options.cc).
  bool (*in_range)(const ServeOptions& options) = nullptr;
};

// Whether its value may have several items.
inline bool takes_list(const OptionRow& row) {
  return std::holds_alternative<ListField>(row.field) ||
         std::holds_alternative<ListenField>(row.field);
}

// In the order of the help.
std::span<const OptionRow> option_table();

// Returns null if no option has that name.
const OptionRow* find_option(std::string_view name);
std::vector<std::string> option_names();

// Fails with kInvalid, "NAME: ...", if an option is outside the range of its row.
Status check_ranges(const ServeOptions& options);

// The memory limit that the node announces. SIZE_MAX: none, so that the other members' applies.
size_t initial_memory_limit(const NodeOptions& options);

// The rows of the table in docs/reference/options.md.
std::string ranges_as_markdown();

}  // namespace ram
