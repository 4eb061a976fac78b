// A script's unmodified source, its name, and the flags from its first line.
//
// Immutable.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::script {

// In hexadecimal, lower case.
std::string sha1_of(std::string_view bytes);

// The flags of scripts and functions. Only the first two have an effect in ram.
inline constexpr std::array<std::string_view, 5> kFlagNames = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};
// One bit for each name, in that order.
using Flags = uint8_t;
// 0: there is no such flag.
Flags flag_named(std::string_view name);

struct Program {
  // Errors: kInvalid, the first line begins with "#!" and is malformed.
  static Result<Program> read(std::string source);
  // A function of the library whose source has that SHA-1. It has no source of its own.
  static Program of_function(std::string_view name, std::string_view sha, Flags flags);

  // For messages.
  const std::string& name() const { return function.empty() ? sha : function; }

  std::string function;  // empty for a script
  std::string sha;
  std::string source;
  // Whether the source begins with "#!lua flags=...". Such a script counts as writing unless it
  // declares no-writes.
  bool has_flags = false;
  bool no_writes = false;
  bool allows_oom = false;
  size_t code_begins = 0;  // after that line but before its newline, to keep line numbers
};

}  // namespace ram::script
