// The options of the program that runs the server, as CONFIG shows and changes them.
//
// ServerState serializes the calls.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ram/node.h"
#include "ram/status.h"

namespace ram::resp {

struct FrontOptions;

class ProgramOptions {
 public:
  virtual ~ProgramOptions() = default;
  // The name and value of each option, as a user would type them.
  virtual std::vector<std::pair<std::string, std::string>> all(const Node& node) const = 0;
  // The text of the note `options-ignored` for an option of the program; empty: none. Thread-safe.
  virtual std::string ignored() const = 0;
  // Applies all of `values`, by name, or none. The options that belong to the front are changed in
  // `front`. Errors: kInvalid, "NAME: why not".
  virtual Status change(const std::map<std::string, std::string>& values, FrontOptions& front) = 0;
};

}  // namespace ram::resp
