#include "tree/deadlines.h"

#include <algorithm>

namespace ram::tree {
namespace {

// The value for a node whose deadline was computed, and that has none.
constexpr uint64_t kNoDeadline = UINT64_MAX;

uint64_t deadline_of(const Node& node) {
  return node.earliest_deadline == 0 ? kNoDeadline : node.earliest_deadline;
}

uint64_t deadline_of(const Element& element) {
  if (!has_deadline(element)) return kNoDeadline;
  return static_cast<uint64_t>(std::max<int64_t>(load<int64_t>(element.value.data()), 1));
}

uint64_t earliest_below(const Node& node) {
  uint64_t earliest = kNoDeadline;
  if (node.level == 0) {
    const Leaf::Reader elements(node.leaf());
    const uint16_t* const slots = node.leaf().slot_array();
    for (size_t i = 0; i < node.slots; ++i) {
      if ((slots[i] & Leaf::kFlag) != 0) earliest = std::min(earliest, deadline_of(elements[i]));
    }
  } else {
    const Node* const* const children = node.inner().children();
    for (size_t i = 0; i < node.slots; ++i)
      earliest = std::min(earliest, deadline_of(*children[i]));
  }
  return earliest;
}

// `start`: the position of the node's first element.
void collect_due(const Node& node, uint64_t start, uint64_t time, size_t limit,
                 std::vector<uint64_t>& due) {
  if (deadline_of(node) >= time) return;
  for (size_t i = 0; i < node.slots && due.size() < limit; ++i) {
    if (node.level > 0) {
      collect_due(*node.inner().children()[i], start, time, limit, due);
      start += node.inner().counts()[i];
    } else if (deadline_of(node.leaf().element(i)) < time) {
      due.push_back(start + i);
    }
  }
}

}  // namespace

std::vector<uint64_t> due_positions(const Version& version, ElapsedMs time, size_t limit) {
  std::vector<uint64_t> due;
  if (!version.empty() && time > ElapsedMs{0}) {
    collect_due(*version.root, 0, static_cast<uint64_t>(time), limit, due);
  }
  return due;
}

void update_deadlines(const Node& root, uint64_t birth) {
  if (root.birth != birth || root.earliest_deadline != 0) return;
  if (root.level > 0) {
    const Node* const* const children = root.inner().children();
    for (size_t i = 0; i < root.slots; ++i) {
      if (children[i]->earliest_deadline == 0) update_deadlines(*children[i], birth);
    }
  }
  const_cast<Node&>(root).earliest_deadline = earliest_below(root);
}

void infer_deadline(const Node& parent, uint64_t of_parent, const Node& child, uint64_t of_child) {
  update_deadlines(child, parent.birth);
  const uint64_t now = deadline_of(child);
  if (now <= of_parent || of_child != of_parent) {
    const_cast<Node&>(parent).earliest_deadline = std::min(now, of_parent);
  }
}

bool has_correct_deadline(const Node& node) {
  return deadline_of(node) ==
         (node.ordered_by() == Order::kHashed ? earliest_below(node) : kNoDeadline);
}

}  // namespace ram::tree
