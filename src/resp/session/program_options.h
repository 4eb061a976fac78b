// The options of the program around a front, as CONFIG shows and changes them.
//
// ServerState serializes all calls.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ram/status.h"

namespace ram::resp {

struct FrontOptions;

class ProgramOptions {
 public:
  virtual ~ProgramOptions() = default;
  // By name, as somebody would type them.
  virtual std::vector<std::pair<std::string, std::string>> all() const = 0;
  // All of `values`, by name, or nothing; those that are the front's own are changed in `front`.
  // kInvalid: "NAME: why not".
  virtual Status change(const std::map<std::string, std::string>& values, FrontOptions& front) = 0;
};

}  // namespace ram::resp
