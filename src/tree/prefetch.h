// Asks for the blocks that several lookups or edits will read. It descends in all trees together, a
// level at a time, so that their cache misses overlap.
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
  std::optional<std::string_view> key = {};  // none: the first leaf, or the last one
  std::optional<double> score = {};          // that the key will get
  bool at_back = false;
};

class Prefetch {
 public:
  void add(const Version& version, const Target& target);
  // Returns once the leaves have been asked for.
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
  };

  void start(const Node* root, Descent::To to, const Bound& bound);

  const Node* last_root_ = nullptr;
  size_t size_ = 0;
  std::array<Descent, 32> descents_;
};

}  // namespace ram::tree
