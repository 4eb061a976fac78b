// The arguments of a command, for COMMAND DOCS. redis-cli builds its help and hints from them. They
// are parsed from the syntax line in the command's row, so the two cannot differ.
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
  bool multiple_token = false;  // the token is repeated before each value
  std::vector<Argument> parts;  // of "oneof" and "block"
};

// Empty for a container command: only its subcommands have arguments.
std::vector<Argument> arguments_of(const Command& command);

}  // namespace ram::resp
