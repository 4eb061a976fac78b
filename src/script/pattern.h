// Lua's patterns, matched at a script's expense: some take longer than the world, which Lua's own
// matcher, where no instruction is counted, would not notice.
//
// Source: Lua 5.1 reference manual, section 5.4.1. What a pattern may do that the manual leaves
// open is as in Lua 5.1.5: a pattern ends at its first zero byte.
//
// Leaves by an error of the script's if the pattern makes no sense. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "script/inside.h"

struct lua_State;

namespace ram::script {

class Matcher {
 public:
  // `subject` is of a string of Lua: a zero byte follows.
  Matcher(lua_State* lua, std::string_view subject)
      : lua_(lua),
        budget_(inside_of(lua).budget),
        begin_(subject.data()),
        end_(subject.data() + subject.size()) {}

  // Where a match that begins at `from` ends; null: there is none.
  const char* match(const char* from, const char* pattern);

  // Puts what was captured on the stack, or all from `from` to `to` if nothing was; returns how
  // many that are.
  int push_captures(const char* from, const char* to);
  // The same, nothing for a match without captures.
  int push_captures();
  // One of them.
  void push_capture(int index, const char* from, const char* to);

  const char* begin() const { return begin_; }
  const char* end() const { return end_; }

 private:
  static constexpr int kCapturesMax = 32;
  // One within the other, for what may have to be tried again.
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
  // Behind the one item that begins there.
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
