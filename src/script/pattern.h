// Lua pattern matching that counts towards a script's limits. Some patterns take practically for
// ever, and Lua's own matcher would not be interrupted, because it executes no Lua instructions.
//
// Source: Lua 5.1 reference manual, section 5.4.1. Where the manual is silent, this follows Lua
// 5.1.5: a pattern ends at its first zero byte.
//
// Raises a Lua error if the pattern is malformed. Single-threaded.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "script/inside.h"

struct lua_State;

namespace ram::script {

class Matcher {
 public:
  // `subject` is a view of a Lua string, so a zero byte follows it.
  Matcher(lua_State* lua, std::string_view subject)
      : lua_(lua),
        budget_(inside_of(lua).budget),
        begin_(subject.data()),
        end_(subject.data() + subject.size()) {}

  // Where a match that begins at `from` ends; null: there is none.
  const char* match(const char* from, const char* pattern);

  // Pushes the captures, or the text from `from` to `to` if there are none. Returns the number of
  // values pushed.
  int push_captures(const char* from, const char* to);
  // The same, but pushes nothing for a match without captures.
  int push_captures();
  // Pushes one capture.
  void push_capture(int index, const char* from, const char* to);

  const char* begin() const { return begin_; }
  const char* end() const { return end_; }

 private:
  static constexpr int kCapturesMax = 32;
  // The maximum recursion depth of backtracking.
  static constexpr int kDepthMax = 5'000;
  static constexpr std::ptrdiff_t kOpen = -1;
  static constexpr std::ptrdiff_t kPosition = -2;

  struct Capture {
    const char* begin;
    std::ptrdiff_t size;
  };

  const char* match_here(const char* at, const char* pattern);
  const char* match_item(const char*& at, const char*& pattern, bool& is_done);
  const char* match_balanced(const char* at, const char* pattern);
  bool is_frontier(const char* at, const char* set, const char* set_end) const;
  const char* match_again(const char* at, int index);
  const char* most(const char* at, const char* item, const char* item_end);
  const char* fewest(const char* at, const char* item, const char* item_end);
  const char* open_capture(const char* at, const char* pattern, std::ptrdiff_t size);
  const char* close_capture(const char* at, const char* pattern);
  // Returns the end of the single pattern item that begins at `pattern`.
  const char* item_end(const char* pattern) const;
  bool fits(const char* at, const char* item, const char* item_end);

  void spend(size_t work) const {
    if (!budget_.spend(work)) script::end(lua_);
  }

  lua_State* const lua_;
  Budget& budget_;
  const char* const begin_;
  const char* const end_;
  int depth_ = 0;
  int captured_ = 0;
  std::array<Capture, kCapturesMax> captures_;
};

}  // namespace ram::script
