// Prefetches the memory that several operations on collections will read, before the first of them
// runs. Otherwise each would wait for the cache at every level of its tree.
//
// The views and keys must stay valid until run() has returned. Not thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "ram/view.h"
#include "tree/prefetch.h"
#include "value/operation.h"

namespace ram::value {

// Strings and absent keys are ignored. A wrong guess about an element costs only time.
class CollectionPrefetch {
 public:
  // For a read of the element with `key`, or of the first elements.
  void add_read(const View& view, const std::optional<std::string_view>& key);
  // For the first element that `operation` names, or the end of a list that it edits.
  void add_write(const View& view, const Operation& operation);
  void run() { trees_.run(); }

 private:
  tree::Prefetch trees_;
};

}  // namespace ram::value
