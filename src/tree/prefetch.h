// Prefetches the blocks that several lookups or edits will read. It descends in all trees together,
// a level at a time, so that their cache misses overlap.
//
// The trees and keys must stay valid until run() has returned. Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "tree/element.h"
#include "tree/version.h"

namespace ram::tree {

// Where an operation will look. What does not apply to a tree's order is ignored.
struct Target {
  std::optional<std::string_view> key = {};  // none: by score, or the first or the last leaf
  std::optional<double> score = {};          // that the key will get
  bool at_back = false;
  bool removes = false;  // the member that it finds leaves its place in both trees of a sorted set
};

class Prefetch {
 public:
  void add(const Version& version, const Target& target);
  // Returns once the prefetches of the leaves have been issued.
  void run();

 private:
  // Plain words, so that making a Prefetch initializes none.
  struct Descent {
    enum class To : uint8_t { kBound, kFront, kBack };

    const Node* node;
    To to;
    uint64_t prefix;
    const char* key;
    size_t key_bytes;
    const Node* other_root;  // if not null, the descent goes on there with the member that it finds
  };

  void start(const Node* root, Descent::To to, const Bound& bound,
             const Node* other_root = nullptr);
  static bool change_tree(Descent& descent);

  const Node* last_root_ = nullptr;
  size_t size_ = 0;
  std::array<Descent, 32> descents_;
};

}  // namespace ram::tree
