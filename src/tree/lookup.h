// One search by key, which an edit can then use without searching again.
//
//   const Lookup field(draft.version(), "name");
//   if (!field.found()) draft.put(field, "bob");
//
// It borrows the key and the blocks of the version. Immutable; any thread.
#pragma once

#include <optional>
#include <string_view>

#include "tree/element.h"
#include "tree/version.h"

namespace ram::tree {

class Lookup {
 public:
  // By key, field or member. Requires: the order is not kPosition.
  Lookup(const Version& version, std::string_view key);

  const std::optional<Element>& found() const { return found_; }

 private:
  friend class Draft;

  // In a sorted set, these describe the member index.
  const Node* root_;
  Bound bound_;
  Path path_;
  bool has_key_;  // the path leads to the key, which may be a stale member

  std::optional<Element> found_;
};

}  // namespace ram::tree
