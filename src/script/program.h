// The source of a script, as it came: its name, and what its first line says of it.
//
// Immutable.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::script {

// In hexadecimal, lower case.
std::string sha1_of(std::string_view bytes);

struct Program {
  // Errors: kInvalid, the first line is one of "#!" and makes no sense.
  static Result<Program> read(std::string source);

  std::string sha;
  std::string source;
  // "#!lua flags=..." begins it. Such a one writes unless it says that it does not.
  bool has_flags = false;
  bool no_writes = false;
  bool allows_oom = false;
  size_t code_begins = 0;  // behind that line, whose end is kept: so lines have their numbers
};

}  // namespace ram::script
