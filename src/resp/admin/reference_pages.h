// The generated pages of the manual: the command reference, the metrics and the errors.
//
// A pure function.
#pragma once

#include <string>
#include <vector>

namespace ram::resp {

struct ReferencePage {
  std::string path;  // below docs/reference
  std::string text;  // Markdown
};

std::vector<ReferencePage> reference_pages();

}  // namespace ram::resp
