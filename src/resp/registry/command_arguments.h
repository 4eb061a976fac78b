// What a command's words are, one by one: read from the line of syntax that its row of the table
// has for people, so that the two cannot differ. COMMAND DOCS shows it, and redis-cli makes its
// help and its hints of that.
//
//   key value [key value ...]    one argument and more of its kind
//   [NX|XX]                      one of several words
//   [MATCH pattern]              an argument behind a word that announces it: its token
//   PREFIX prefix [PREFIX prefix ...]
//   LIB-NAME name | LIB-VER version
//
// Thread-safe: a function of its arguments.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "resp/registry/command.h"

namespace ram::resp {

struct Argument {
  std::string name;
  std::string_view type;   // as Redis calls it: "key" "string" ... "pure-token" "oneof" "block"
  std::string_view token;  // empty: none
  bool optional = false;
  bool multiple = false;
  bool multiple_token = false;  // each behind the token anew
  std::vector<Argument> parts;  // of "oneof" and "block"
};

// None for a container: its subcommands have theirs.
std::vector<Argument> arguments_of(const Command& command);

}  // namespace ram::resp
