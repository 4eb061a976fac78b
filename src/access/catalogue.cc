#include "access/catalogue.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/ascii.h"

namespace ram::access {

CategorySet category_of(std::string_view name) {
  for (size_t i = 0; i < kCategories.size(); ++i) {
    if (is_word(name, kCategories[i])) return CategorySet{1} << i;
  }
  return 0;
}

bool is_category_elsewhere(std::string_view name) {
  constexpr std::array<std::string_view, 9> kElsewhere = {
      "array", "bloom", "cms", "cuckoo", "json", "search", "tdigest", "timeseries", "topk"};
  return std::ranges::find(kElsewhere, name) != kElsewhere.end();
}

Catalogue::Catalogue(std::vector<CatalogueRow> rows, bool (*elsewhere)(std::string_view name))
    : rows_(std::move(rows)), by_name_(rows_.size()), elsewhere_(elsewhere) {
  std::iota(by_name_.begin(), by_name_.end(), size_t{0});
  std::ranges::sort(by_name_, {}, [this](size_t command) { return rows_[command].name; });
  all_of_.resize(rows_.size());
  for (size_t i = 0; i < rows_.size(); ++i) {
    const std::string_view name = rows_[i].name;
    const size_t bar = name.find('|');
    all_of_[i].push_back(i);
    if (bar == std::string_view::npos) continue;
    if (const auto container = find(name.substr(0, bar))) all_of_[*container].push_back(i);
  }
}

std::optional<size_t> Catalogue::find(std::string_view name) const {
  const auto found = std::ranges::lower_bound(
      by_name_, name, {}, [this](size_t command) { return rows_[command].name; });
  if (found == by_name_.end() || rows_[*found].name != name) return std::nullopt;
  return *found;
}

}  // namespace ram::access
