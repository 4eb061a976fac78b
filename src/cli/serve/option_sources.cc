#include "cli/serve/option_sources.h"

#include "options/option_text.h"

namespace ram::cli {

Status OptionSources::set(const OptionRow& row, const std::string& typed, const std::string& by) {
  ServeOptions unused;
  const auto [known, first] = source_of_.try_emplace(row.name, by);
  const std::string wrong = read_option(row, typed, first ? options_ : unused);
  return wrong.empty() ? Status() : Status::invalid(by + ": " + wrong);
}

std::string OptionSources::attributed(const std::string& line) const {
  const size_t colon = line.find(": ");
  if (colon == std::string::npos) return line;
  std::string_view name = std::string_view(line).substr(0, colon);
  if (name.starts_with("--")) name.remove_prefix(2);
  if (find_option(name) == nullptr) return line;
  const auto by = source_of_.find(name);
  return (by == source_of_.end() ? "--" + std::string(name) : by->second) + line.substr(colon);
}

}  // namespace ram::cli
