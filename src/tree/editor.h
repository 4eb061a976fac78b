// Changes the shape of one tree of a draft: splits, joins and cuts. For this layer alone.
//
// A leaf has no room to grow in, so an edit that changes the size of its elements makes a new leaf.
// A node that keeps its size is changed in place if the draft allows it (draft.h).
//
// A node that overflows is split in the middle, or at the end of the tree if it grew there, so that
// lists and ascending keys fill their leaves. A node below a quarter is joined with a neighbor if
// both fit into three quarters.
//
// Replaced blocks stay readable until Draft::end_edit(). Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "tree/draft.h"
#include "tree/node.h"

namespace ram::tree {

// A member as the index has it: the value is the prefix of its score.
inline Element indexed_as(const Bound& in_index, const Element& member) {
  return {in_index.prefix,
          member.key,
          {reinterpret_cast<const char*>(&member.prefix), sizeof member.prefix},
          member.flag};
}

inline bool is_long_member(const Element& member) {
  return member.key.size() > Long::kInlineMemberBytesMax;
}

class Editor {
 public:
  Editor(Draft& draft, Order order, const Node*& root, bool of_index)
      : draft_(draft),
        shape_(draft.drafts_.shape_),
        order_(order),
        root_(root),
        of_index_(of_index) {}

  // Copies a long member of a sorted set to a block, and returns its name there. Both trees require
  // that name. The caller must add it to the index, or call drop_member().
  std::string_view store_member(const Element& member);
  void drop_member(std::string_view stored);

  // Each path is into this tree as it is now. That of insert() is not read if the tree is empty.
  void insert(const Path& path, const Element& element);
  void replace(const Path& path, const Element& element);
  // As in Draft. A long element keeps its old hash until rehash().
  void overwrite(const Path& path, size_t offset, std::string_view bytes);
  void rehash(const Path& path);
  void erase(const Path& path);
  // Requires: first < last <= count.
  void cut(uint64_t first, uint64_t last);
  // Requires: there is at least one, and they are as for Draft::cut().
  void cut(std::span<const Positions> ranges);
  void append(std::span<const Element> elements);
  // Gives up a former tree, whose long elements this one has taken over.
  void unlink_nodes(const Node& node);
  // As in Draft. Returns `node` or its copy. `start` is the position of its first element.
  // Requires: job.position is before its end.
  const Node* relocate(const Node& node, uint64_t start, Relocation& job);

 private:
  enum class Change : uint8_t { kInside, kGrewAtFront, kGrewAtBack, kShrank };

  struct Child {
    Separator separator;  // to its left
    const Node* node;
  };
  // The result of editing a node: zero, one or two nodes.
  struct Parts {
    size_t size;
    std::array<Child, 2> child;
  };
  // The children of an inner node that is being put together.
  struct Children {
    void add(const Child& more) { child[size++] = more; }
    void add(const Inner& from, size_t first, size_t last);

    size_t size = 0;
    std::array<Child, Shape::kChildrenMax + 1> child;
  };
  struct Run {
    const Leaf* leaf = nullptr;
    size_t first = 0;
    size_t last = 0;
  };
  class LeafWriter;

  template <class T>
  T* make(void* memory, size_t level) const;
  template <class T>
  T* make_node(size_t bytes, size_t level, size_t slots);
  const Long* make_long(std::string_view key, std::string_view value, uint64_t hash);
  bool is_of_sorted_set() const { return of_index_ || order_ == Order::kScored; }
  bool is_long(const Element& element) const;
  const Long* block_for(const Element& element);
  size_t bytes_in_leaf(const Element& element) const;
  Leaf* make_leaf(const Run& before, std::span<const Element> added, const Run& after,
                  Summary& of_added, size_t step = 1);
  size_t size_step_for(const Path& path, size_t removed) const;
  Leaf* make_leaf(const Run& before, const Run& after);
  const Inner* make_inner(std::span<const Child> children);
  Separator between(const Leaf& left, const Leaf& right);

  void splice(const Path& path, size_t removed, std::span<const Element> added, Change change);
  Parts split(const Leaf& leaf, Change change);
  template <bool kIsList>
  void update_path(const Path& path, const Summary& old, const Leaf& leaf);
  // Returns the leaf of `path`, ready for an edit of its element that moves no other one.
  Leaf& resummarize(const Path& path, const Summary& before, const Summary& after);
  template <class T>
  T& writable(const T& node);
  // Overwrites `parts`.
  void replace_leaf(const Path& path, Parts& parts, Change change);
  const Node* repoint(const Inner& parent, size_t i, const Summary& before, const Node& child);
  const Node* widen(const Inner& parent, size_t i, const Summary& before, const Parts& parts);
  Parts rebuild(const Inner& parent, size_t i, const Parts& parts, Change change);
  Parts build(Children& children, Change change);
  void set_root(const Node* root);

  const Node* cut(const Node& node, uint64_t start, std::span<const Positions> ranges);
  const Leaf* cut_leaf(const Leaf& old, uint64_t start, std::span<const Positions> ranges);
  size_t fill(const Node& node) const;
  bool fit_together(const Node& left, const Node& right) const;
  bool can_join(const Inner& parent, size_t i, const Node& child) const;
  void join_around(Children& children, size_t i);
  void join(Children& children, size_t left);

  const Node* relocate_long_elements(const Leaf& leaf, uint64_t start, Relocation& job);
  void repoint_member(const Long& moved, Relocation& job);

  void unlink(const Block* block, bool with_children = false);
  void unlink_element(const Leaf& leaf, size_t i);

  Draft& draft_;
  const Shape& shape_;
  const Order order_;
  const Node*& root_;
  const bool of_index_;
};

}  // namespace ram::tree
