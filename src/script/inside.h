// What is behind a Lua state of ours, for the libraries that scripts use, and what all of those
// need: limits, and bytes that they put together.
//
// Functions that take a lua_State may leave by an error of the script's. The thread that runs it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "script/budget.h"
#include "script/interpreter.h"

struct lua_State;

namespace ram::script {

// cjson's settings; each script begins with these.
struct JsonOptions {
  enum class Invalid : uint8_t { kOff, kOn, kNull };

  bool converts_sparse = false;
  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_depth = 1000;
  int decode_depth = 1000;
  int precision = 14;
  bool keeps_buffer = true;
  Invalid encodes_invalid = Invalid::kOff;
  bool decodes_invalid = true;
};

// The strings that nearly every run needs. They are kept, so that Lua need not hash them each time.
enum class Name : uint8_t { kKeys, kArgv, kErr, kOk, kDouble, kBigNumber, kVerbatim, kMap, kSet };
inline constexpr std::array kNameTexts = {
    "KEYS", "ARGV", "err", "ok", "double", "big_number", "verbatim_string", "map", "set"};

struct Inside {
  // What scripts may only read is an empty table to them, which shows another.
  struct Shown {
    const void* table;
    int behind;  // in the registry
  };

  Inside(const Clock& clock, size_t bytes_max, std::string_view version_of_redis)
      : budget(clock, bytes_max), redis_version(version_of_redis) {}

  Budget budget;
  const Run* run = nullptr;      // the one at hand
  lua_State* running = nullptr;  // the state itself, or a coroutine of it
  int version = 2;               // of RESP, as its calls are answered
  JsonOptions json;
  uint64_t chance = 0;  // of math.random
  const std::string_view redis_version;
  std::vector<Shown> shown;
  Registration* registration = nullptr;        // while a library loads
  std::array<int, kNameTexts.size()> names{};  // in the registry, by Name
  // Of the last command. They are kept for their memory.
  std::vector<std::string_view> words;
  std::string reply;
};

// `lua` was made with an Inside for its allocator.
Inside& inside_of(lua_State* lua);

// Call it once for each state, before push_name().
void keep_names(lua_State* lua);
void push_name(lua_State* lua, Name name);

// The string there, valid while it is on the stack. Requires: it is one, or a number.
std::string_view string_at(lua_State* lua, int index);
// The same of an argument; what is neither is an error of the script's.
std::string_view argument_at(lua_State* lua, int index);
void* allocate(void* inside, void* block, size_t size, size_t wanted);

// Has what is running look at the limits sooner, if its instructions may have become slower.
void keep_pace(const Inside& inside);

// Ends the run, which is over: no handler of the script's hears of it.
void end(lua_State* lua);

// As Budget::spend(); ends the run.
inline void spend(lua_State* lua, size_t work) {
  if (!inside_of(lua).budget.spend(work)) end(lua);
}

// As Budget::look(); ends the run.
inline void look_at_limits(lua_State* lua) {
  if (!inside_of(lua).budget.look()) end(lua);
}

// For going through a table. One that was emptied keeps its places, and nothing tells how many.
inline void spend_on_table(lua_State* lua) {
  constexpr size_t kPlaceBytes = 16;
  spend(lua, inside_of(lua).budget.used() / kPlaceBytes);
}

// Puts a number in the place of an argument that is a string and can be read as one. For functions
// that take any count of numbers: each may be the same string of many megabytes.
void convert_to_number(lua_State* lua, int index);

// Bytes that become a string of a script, at its expense meanwhile.
class Output {
 public:
  explicit Output(lua_State* lua) : lua_(lua) {}
  ~Output() { inside_of(lua_).budget.give_back(taken_); }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  void add(char byte) {
    if (bytes_.size() == taken_) grow(1);
    bytes_.push_back(byte);
  }
  void add(std::string_view bytes) {
    make_room(bytes.size());
    bytes_.append(bytes);
  }
  // For so many more, at once.
  void make_room(size_t more) {
    if (more > taken_ - bytes_.size()) grow(more);
  }
  std::string_view bytes() const { return bytes_; }
  // Leaves the string on the stack.
  void push() const;

 private:
  void grow(size_t more);

  lua_State* const lua_;
  std::string bytes_;
  size_t taken_ = 0;  // room that was paid for
};

}  // namespace ram::script
