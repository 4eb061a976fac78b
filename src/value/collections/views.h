// Makes a ram::View of what an entry, a cell or a captured answer holds.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "ram/view.h"

namespace ram::tree {
struct Version;
}

namespace ram::value {

class Cell;

class Views {
 public:
  // Returns the view of a string or an inline collection.
  static View of(Kind kind, std::string_view stored, Revision revision = {}, bool has_ttl = false) {
    View view;
    view.stored_ = stored;
    view.revision_ = revision.value;
    view.kind_ = kind;
    view.exists_ = true;
    view.has_ttl_ = has_ttl;
    return view;
  }
  static View of(Kind kind, const tree::Version& tree, Revision revision = {},
                 bool has_ttl = false);
  static View of(const Cell& cell);

  static bool is_paged(const View& view) { return view.is_tree_ && view.kind_ == Kind::kString; }
  // View::string() of a paged string and View::at() of a packed set require this.
  static void keep_copies_in(View& view, StringCopies& copies) { view.copies_ = &copies; }
  // Reads a packed set faster, but for_each() passes members that are valid only during their call,
  // and find() returns the caller's own key.
  static View without_copies(View view) {
    view.copies_ = nullptr;
    return view;
  }

  // Returns the view of a kCapture answer for an existing key, or nullopt for a tree that this node
  // has not kept. A tree is valid only while the caller has a Moment from before it committed the
  // capture.
  static std::optional<View> of_capture(int64_t type, std::string_view value);

  static bool is_tree(const View& view) { return view.is_tree_; }
  // Each requires that form.
  static tree::Version tree_of(const View& view);
  static std::string_view inline_bytes(const View& view) { return view.stored_; }
};

}  // namespace ram::value
