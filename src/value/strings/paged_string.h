// Paged strings. A string above kContiguousBytesMax that is edited in part becomes a
// positional tree of pages, until the next put. An edit then copies and hashes only its pages.
//
// All pages but the last have kPageBytes. A paged string never shrinks, so no page ever moves.
//
// Deterministic; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ram::tree {
class Draft;
struct Version;
}  // namespace ram::tree

namespace ram::value {

class Cell;
class Work;

// Both are part of the snapshot format.
inline constexpr size_t kPageBytes = 4096;
inline constexpr size_t kContiguousBytesMax = size_t{16} << 10;

// These require a cell that is absent or holds a string, paged or not.
uint64_t string_size(const Cell& cell);
// The whole string. A paged one is copied into `copy`.
std::string_view whole_string(const Cell& cell, std::string& copy);

// For the edits of one operation on such a cell.
class StringEditor {
 public:
  StringEditor(Cell& cell, Work& work) : cell_(cell), work_(work) {}

  // Overwrites the string from `offset` on, after padding it with zeros up to there. Creates the
  // key if it is absent, and keeps its TTL. Requires: the result has at most kValueBytesMax.
  void overwrite(uint64_t offset, std::string_view bytes);

 private:
  void overwrite_contiguous(uint64_t offset, std::string_view bytes);
  void overwrite_pages(uint64_t offset, std::string_view bytes);
  tree::Draft& draft();

  Cell& cell_;
  Work& work_;
  std::string* text_ = nullptr;  // the cell's bytes, once this editor has made its own copy
};

// Whether `pages` has the form of a paged string. O(pages).
bool is_valid_paged_string(const tree::Version& pages);

}  // namespace ram::value
