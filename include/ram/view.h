// View: read access to what a key holds, whatever its kind. Moment::find() returns one.
//
//   const ram::View user = moment.find("users", "bob");
//   if (user.kind() == ram::Kind::kHash) {
//     user.for_each([](const ram::Element& field) { return print(field.key, field.value); });
//   }
//
// The view of an absent key behaves like an empty collection of any kind, and like an empty string.
// A view, and the elements that it returns, are valid as long as a Found of the same Moment is.
//
// Cheap to copy. Use it in the thread of its Moment.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ram/export.h"

namespace ram {

namespace value {
struct StringCopies;
class Views;
}  // namespace value

// The numbers are part of the snapshot format.
enum class Kind : uint8_t {
  kString = 0,
  kHash = 1,
  kSet = 2,
  kSortedSet = 3,
  kList = 4,
  kKeyOrder = 5,  // the keys of an ordered table; only system tables have this kind
  kStream = 6,
};
// Returns "string", "hash", "set", "sorted set", "list", "key order" or "stream".
RAM_EXPORT std::string_view kind_name(Kind kind);

// One element of a collection. Members that its kind does not use are empty or 0.
//
//   kind        key      value    score   order of the ranks
//   hash        field    value            unspecified, but the same on all nodes
//   set         member                    unspecified, but the same on all nodes
//   sorted set  member            score   by score, then by member
//   list                 element          by position
//   key order   key                       by key
//   stream      key      value            by key
struct Element {
  std::string_view key = {};
  std::string_view value = {};
  double score = 0;
};

enum class Direction : uint8_t { kForward, kBackward };

// Costs are for a collection of n elements. Any call may read all of a small collection: one of up
// to 1 KiB, a sorted set of up to 4 KiB and 128 members, or a set of up to 512 integers.
class RAM_EXPORT View {
 public:
  View() = default;  // the view of an absent key

  bool exists() const { return exists_; }
  // kString if the key is absent.
  Kind kind() const { return kind_; }
  // The revision that last changed the key.
  uint64_t revision() const { return revision_; }
  bool has_ttl() const { return has_ttl_; }
  // The size of the string, or about that of all elements together.
  uint64_t bytes() const;
  // The memory that the value takes on this node.
  uint64_t memory_bytes() const;

  // These require that kind() is kString.
  //
  // The whole string. A large one that was edited in part is stored in pages: then this makes a
  // copy, which is kept until the Moment ends.
  std::string_view string() const;
  // The bytes from `offset` to the end of their page, or of the string; empty beyond its end.
  // Copies nothing. O(log n).
  std::string_view piece(uint64_t offset) const;
  // Appends up to `count` bytes from `offset` on to `out`. Costs only those bytes.
  void append_to(std::string& out, uint64_t offset = 0, uint64_t count = UINT64_MAX) const;

  // The rest requires a collection or an absent key.

  // The number of elements. O(1).
  uint64_t size() const;
  // Requires: rank < size(). Ranks start at 0. O(log n).
  Element at(uint64_t rank) const;
  // The element with this key, and its rank. Not for lists. O(log n).
  std::optional<Element> find(std::string_view key) const;
  std::optional<uint64_t> rank_of(std::string_view key) const;
  // The number of elements whose score is below `score`, or also equal to it. For sorted sets.
  uint64_t count_below(double score, bool or_equal = false) const;
  // The same for keys. For kinds that are ordered by key, and sorted sets whose scores are equal.
  uint64_t count_below(std::string_view key, bool or_equal = false) const;

  // Calls each(const Element&) from the rank `first` on, until it returns false or the collection
  // ends. Does nothing if first >= size(). O(log n) to start, then O(1) for each element.
  template <class Each>
  void for_each(uint64_t first, Direction direction, Each each) const {
    visit(first, direction, &each, call<Each>);
  }
  template <class Each>
  void for_each(Each each) const {
    visit(0, Direction::kForward, &each, call<Each>);
  }

  // Calls each(const Element&) for about `count` elements from `cursor` on (0: from the start), and
  // returns the next cursor (0: the end). The result of `each` is ignored. An element that exists
  // throughout a sequence of scans is visited at least once, on whichever nodes they run. For
  // hashes, sets and sorted sets.
  template <class Each>
  uint64_t scan(uint64_t cursor, uint64_t count, Each each) const {
    auto all = [&each](const Element& element) {
      each(element);
      return true;
    };
    return scan(cursor, count, &all, call<decltype(all)>);
  }

 private:
  friend class value::Views;
  using Call = bool (*)(void* each, const Element& element);

  template <class Each>
  static bool call(void* each, const Element& element) {
    return (*static_cast<Each*>(each))(element);
  }
  void visit(uint64_t first, Direction direction, void* each, Call with) const;
  uint64_t scan(uint64_t cursor, uint64_t count, void* each, Call with) const;

  std::string_view stored_;                // a string, or an inline collection
  std::array<uint64_t, 6> tree_{};         // a tree::Version
  value::StringCopies* copies_ = nullptr;  // where string() keeps its copy of pages
  uint64_t revision_ = 0;
  Kind kind_ = Kind::kString;
  bool exists_ = false;
  bool is_tree_ = false;
  bool has_ttl_ = false;
};

}  // namespace ram
