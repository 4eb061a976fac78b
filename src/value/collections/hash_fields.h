// The fields of a hash together with their deadlines, which ram::View hides.
//
// Pure functions. Each requires the view of a hash, or of an absent key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_time.h"
#include "base/function_ref.h"
#include "ram/view.h"

namespace ram::value {

struct HashField {
  std::string_view name;
  std::string_view value;
  std::optional<End> end = {};

  bool is_due(ElapsedMs time) const { return end && end->at < time; }
};

std::optional<HashField> find_field(const View& hash, std::string_view name);
// Visits the fields from the rank `first` on, until `each` returns false.
void for_each_field(const View& hash, uint64_t first, FunctionRef<bool(const HashField&)> each);

// Empty if no field has a TTL. O(1).
std::optional<ElapsedMs> earliest_field_deadline(const View& hash);
// The first `limit` ranks of the fields that are due at `time`, in ascending order.
std::vector<uint64_t> due_ranks(const View& hash, ElapsedMs time, size_t limit);

// An End and then `value`, as a tree stores a field with a TTL.
std::string with_deadline(const End& end, std::string_view value);

}  // namespace ram::value
