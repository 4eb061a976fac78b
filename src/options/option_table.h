// Every option of `ram serve`, a row each: its flags, the check of ranges and the table in
// docs/reference/options.md read it.
//
// One more option is a field, which has its default, a row in option_table.cc, and the place that
// uses it. The field is one of NodeOptions where it is about the node, as C++ programs have that,
// too; else of ServeOptions. One that the core uses also takes a field of CoreOptions
// (node/node_core.h), and the line of runtime/runtime.cc that fills it.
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

// Where an option is kept, and so how it is written.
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
  size_t (*get)(const ServeOptions& options);  // which of them
  void (*set)(ServeOptions& options, size_t which);
};
using OptionField = std::variant<TextField, ListField, NumberField, SomeNumberField, TimeField,
                                 ShareField, SwitchField, ListenField, SizeField, ChoiceField>;

struct OptionRow {
  std::string_view name;   // of the flag, behind its dashes
  std::string_view group;  // of the help; empty: the first
  OptionField field;
  std::string_view value;  // what stands for it in the help; empty: what its field says
  std::string_view help;   // lines of at most 60 columns
  std::string_view range;  // "it must be ..."; empty: anything that its field can be
  // Null: it takes more than a range to say (runtime/node_options.cc).
  bool (*in_range)(const ServeOptions& options) = nullptr;
};

// Whether its value may have several items.
inline bool takes_list(const OptionRow& row) {
  return std::holds_alternative<ListField>(row.field) ||
         std::holds_alternative<ListenField>(row.field);
}

// In the order of the help.
std::span<const OptionRow> option_table();

// Null: there is none of that name.
const OptionRow* find_option(std::string_view name);
std::vector<std::string> option_names();

// kInvalid: one of them is not in the range that its row has. "NAME: ..."
Status check_ranges(const ServeOptions& options);

// The memory limit that the node announces. SIZE_MAX: none, so that the other members' applies.
size_t initial_memory_limit(const NodeOptions& options);

// The rows of the table in docs/reference/options.md.
std::string ranges_as_markdown();

}  // namespace ram
