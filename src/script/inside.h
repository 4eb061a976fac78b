// The context that ram attaches to a Lua state, and helpers that the script libraries share: limit
// checks and string building.
//
// Functions that take a lua_State may raise a Lua error. Call them on the thread that runs the
// script.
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
  // A script sees a read-only table as an empty proxy table that forwards reads to the real one.
  struct Shown {
    const void* table;
    int behind;  // the real table's reference in the registry
  };

  Inside(const Clock& clock, size_t bytes_max, std::string_view version_of_redis)
      : budget(clock, bytes_max), redis_version(version_of_redis) {}

  Budget budget;
  const Run* run = nullptr;      // the current run
  lua_State* running = nullptr;  // the main state or one of its coroutines
  int version = 2;               // the RESP version of replies to its calls
  JsonOptions json;
  uint64_t chance = 0;  // the state of math.random
  const std::string_view redis_version;
  std::vector<Shown> shown;
  Registration* registration = nullptr;        // while a library loads
  std::array<int, kNameTexts.size()> names{};  // in the registry, by Name
  // Buffers of the last command, kept so that their memory is reused.
  std::vector<std::string_view> words;
  std::string reply;
};

// Requires: `lua` was created with an Inside as its allocator's user data.
Inside& inside_of(lua_State* lua);

// Call it once for each state, before push_name().
void keep_names(lua_State* lua);
void push_name(lua_State* lua, Name name);

// Returns the string at `index`, valid while it is on the stack. Requires: the value is a string or
// a number.
std::string_view string_at(lua_State* lua, int index);
// The same for an argument. Any other type raises a Lua error.
std::string_view argument_at(lua_State* lua, int index);
void* allocate(void* inside, void* block, size_t size, size_t wanted);

// Makes the running code check its limits sooner, if its instructions may have become slower.
void tighten_hook_count(const Inside& inside);

// Aborts a run that has reached a limit. The script's error handlers do not see this.
void end(lua_State* lua);

// As Budget::spend(), but aborts the run at a limit.
inline void spend(lua_State* lua, size_t work) {
  if (!inside_of(lua).budget.spend(work)) end(lua);
}

// As Budget::look(), but aborts the run at a limit.
inline void check_script_limits(lua_State* lua) {
  if (!inside_of(lua).budget.look()) end(lua);
}

// Charges for traversing a table. An emptied table keeps its slots, and Lua does not expose their
// number.
inline void spend_on_table(lua_State* lua) {
  constexpr size_t kPlaceBytes = 16;
  spend(lua, inside_of(lua).budget.used() / kPlaceBytes);
}

// Replaces a numeric string argument with its number. Functions that take any count of numbers need
// this, because each argument may be the same string of many megabytes.
void convert_to_number(lua_State* lua, int index);

// Builds a Lua string. The buffer counts towards the script's limits.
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
  // Reserves room for `more` additional bytes.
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
  size_t taken_ = 0;  // capacity already charged to the budget
};

}  // namespace ram::script
