#include "script/pattern.h"

#include <cctype>
#include <cstring>
#include <lua.hpp>

namespace ram::script {
namespace {

constexpr char kEscape = '%';

int byte_at(const char* at) {
  return static_cast<unsigned char>(*at);
}

bool is_in_class(int byte, int letter) {
  bool is_in = false;
  switch (std::tolower(letter)) {
    case 'a':
      is_in = std::isalpha(byte) != 0;
      break;
    case 'c':
      is_in = std::iscntrl(byte) != 0;
      break;
    case 'd':
      is_in = std::isdigit(byte) != 0;
      break;
    case 'l':
      is_in = std::islower(byte) != 0;
      break;
    case 'p':
      is_in = std::ispunct(byte) != 0;
      break;
    case 's':
      is_in = std::isspace(byte) != 0;
      break;
    case 'u':
      is_in = std::isupper(byte) != 0;
      break;
    case 'w':
      is_in = std::isalnum(byte) != 0;
      break;
    case 'x':
      is_in = std::isxdigit(byte) != 0;
      break;
    case 'z':
      is_in = byte == 0;
      break;
    default:
      return letter == byte;
  }
  return is_in == (std::islower(letter) != 0);
}

// `set` points to its '[', `last` to its ']'.
bool is_in_set(int byte, const char* set, const char* last) {
  bool found = true;
  if (set[1] == '^') {
    found = false;
    ++set;
  }
  while (++set < last) {
    if (*set == kEscape) {
      ++set;
      if (is_in_class(byte, byte_at(set))) return found;
    } else if (set[1] == '-' && set + 2 < last) {
      set += 2;
      if (byte_at(set - 2) <= byte && byte <= byte_at(set)) return found;
    } else if (byte_at(set) == byte) {
      return found;
    }
  }
  return !found;
}

}  // namespace

const char* Matcher::match(const char* from, const char* pattern) {
  captured_ = 0;
  depth_ = 0;
  return match_here(from, pattern);
}

const char* Matcher::item_end(const char* pattern) const {
  const char first = *pattern++;
  if (first == kEscape) {
    if (*pattern == '\0') luaL_error(lua_, "malformed pattern (ends with '%%')");
    return pattern + 1;
  }
  if (first != '[') return pattern;
  const char* const set = pattern;
  if (*pattern == '^') ++pattern;
  do {
    if (*pattern == '\0') luaL_error(lua_, "malformed pattern (missing ']')");
    if (*pattern++ == kEscape && *pattern != '\0') ++pattern;
  } while (*pattern != ']');
  spend(static_cast<size_t>(pattern - set));
  return pattern + 1;
}

bool Matcher::fits(const char* at, const char* item, const char* item_end) {
  if (at >= end_) return false;
  // A set may be long.
  spend(static_cast<size_t>(item_end - item));
  const int byte = byte_at(at);
  switch (*item) {
    case '.':
      return true;
    case kEscape:
      return is_in_class(byte, byte_at(item + 1));
    case '[':
      return is_in_set(byte, item, item_end - 1);
    default:
      return byte_at(item) == byte;
  }
}

const char* Matcher::match_here(const char* at, const char* pattern) {
  struct Level {
    explicit Level(int& of) : depth(of) { ++depth; }
    ~Level() { --depth; }
    int& depth;
  };
  const Level level(depth_);
  if (depth_ > kDepthMax) {
    luaL_error(lua_, "pattern too complex: at most %d levels of recursion", kDepthMax);
  }
  bool is_done = false;
  while (!is_done) {
    spend(1);
    const char* const found = match_item(at, pattern, is_done);
    if (is_done) return found;
  }
  return nullptr;
}

// Matches one item. Either advances `at` and `pattern` past it, or finishes the match and returns
// the end of the whole match.
const char* Matcher::match_item(const char*& at, const char*& pattern, bool& is_done) {
  is_done = true;
  const char first = *pattern;
  if (first == '\0') return at;
  if (first == '(') {
    return pattern[1] == ')' ? open_capture(at, pattern + 2, kPosition)
                             : open_capture(at, pattern + 1, kOpen);
  }
  if (first == ')') return close_capture(at, pattern + 1);
  if (first == '$' && pattern[1] == '\0') return at == end_ ? at : nullptr;
  if (first == kEscape) {
    const char kind = pattern[1];
    if (kind == 'b') {
      at = match_balanced(at, pattern + 2);
      pattern += 4;
      is_done = at == nullptr;
      return nullptr;
    }
    if (kind == 'f') {
      const char* const set = pattern + 2;
      if (*set != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
      pattern = item_end(set);
      is_done = !is_frontier(at, set, pattern);
      return nullptr;
    }
    if (std::isdigit(byte_at(pattern + 1)) != 0) {
      at = match_again(at, kind - '1');
      pattern += 2;
      is_done = at == nullptr;
      return nullptr;
    }
  }
  const char* const item = pattern;
  const char* const behind = item_end(item);
  switch (*behind) {
    case '?':
      if (fits(at, item, behind)) {
        if (const char* const found = match_here(at + 1, behind + 1)) return found;
      }
      pattern = behind + 1;
      is_done = false;
      return nullptr;
    case '*':
      return most(at, item, behind);
    case '+':
      return fits(at, item, behind) ? most(at + 1, item, behind) : nullptr;
    case '-':
      return fewest(at, item, behind);
    default:
      if (!fits(at, item, behind)) return nullptr;
      ++at;
      pattern = behind;
      is_done = false;
      return nullptr;
  }
}

// %bxy
const char* Matcher::match_balanced(const char* at, const char* pattern) {
  if (pattern[0] == '\0' || pattern[1] == '\0') luaL_error(lua_, "unbalanced pattern");
  if (*at != pattern[0]) return nullptr;
  size_t open = 1;
  for (const char* here = at + 1; here < end_; ++here) {
    spend(1);
    if (*here == pattern[1]) {
      if (--open == 0) return here + 1;
    } else if (*here == pattern[0]) {
      ++open;
    }
  }
  return nullptr;
}

bool Matcher::is_frontier(const char* at, const char* set, const char* set_end) const {
  spend(static_cast<size_t>(set_end - set));
  const int before = at == begin_ ? 0 : byte_at(at - 1);
  return !is_in_set(before, set, set_end - 1) && is_in_set(byte_at(at), set, set_end - 1);
}

// %1: a back-reference to a capture.
const char* Matcher::match_again(const char* at, int index) {
  if (index < 0 || index >= captured_ || captures_[static_cast<size_t>(index)].size == kOpen) {
    luaL_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[static_cast<size_t>(index)];
  // A position capture never matches.
  if (capture.size < 0) return nullptr;
  const auto size = static_cast<size_t>(capture.size);
  if (static_cast<size_t>(end_ - at) < size) return nullptr;
  spend(size);
  return std::memcmp(capture.begin, at, size) == 0 ? at + size : nullptr;
}

const char* Matcher::most(const char* at, const char* item, const char* item_end) {
  const char* last = at;
  while (fits(last, item, item_end)) ++last;
  for (;; --last) {
    if (const char* const found = match_here(last, item_end + 1)) return found;
    if (last == at) return nullptr;
  }
}

const char* Matcher::fewest(const char* at, const char* item, const char* item_end) {
  for (;; ++at) {
    if (const char* const found = match_here(at, item_end + 1)) return found;
    if (!fits(at, item, item_end)) return nullptr;
  }
}

const char* Matcher::open_capture(const char* at, const char* pattern, std::ptrdiff_t size) {
  if (captured_ >= kCapturesMax) luaL_error(lua_, "too many captures");
  captures_[static_cast<size_t>(captured_)] = {at, size};
  ++captured_;
  const char* const found = match_here(at, pattern);
  if (found == nullptr) --captured_;
  return found;
}

const char* Matcher::close_capture(const char* at, const char* pattern) {
  int last = captured_ - 1;
  while (last >= 0 && captures_[static_cast<size_t>(last)].size != kOpen) --last;
  if (last < 0) luaL_error(lua_, "invalid pattern capture");
  Capture& capture = captures_[static_cast<size_t>(last)];
  capture.size = at - capture.begin;
  const char* const found = match_here(at, pattern);
  if (found == nullptr) capture.size = kOpen;
  return found;
}

void Matcher::push_capture(int index, const char* from, const char* to) {
  if (index < 0 || index >= captured_) {
    if (index != 0) luaL_error(lua_, "invalid capture index");
    lua_pushlstring(lua_, from, static_cast<size_t>(to - from));
    return;
  }
  const Capture& capture = captures_[static_cast<size_t>(index)];
  if (capture.size == kOpen) luaL_error(lua_, "unfinished capture");
  if (capture.size == kPosition) {
    lua_pushinteger(lua_, capture.begin - begin_ + 1);
  } else {
    lua_pushlstring(lua_, capture.begin, static_cast<size_t>(capture.size));
  }
}

int Matcher::push_captures() {
  luaL_checkstack(lua_, captured_, "too many captures");
  for (int i = 0; i < captured_; ++i) push_capture(i, begin_, begin_);
  return captured_;
}

int Matcher::push_captures(const char* from, const char* to) {
  if (captured_ > 0) return push_captures();
  luaL_checkstack(lua_, 1, "too many captures");
  push_capture(0, from, to);
  return 1;
}

}  // namespace ram::script
