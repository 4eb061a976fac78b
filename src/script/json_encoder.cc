#include "script/json.h"

#include <algorithm>
#include <charconv>
#include <climits>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <lua.hpp>
#include <string_view>

#include "script/inside.h"

namespace ram::script {
namespace {

class Encoder {
 public:
  explicit Encoder(lua_State* lua) : lua_(lua), options_(inside_of(lua).json), output_(lua) {}

  // Encodes the value on the stack.
  void value(int depth) {
    spend(lua_, kValueWork);
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return string(-1);
      case LUA_TNUMBER:
        return number(-1);
      case LUA_TBOOLEAN:
        return output_.add(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
      case LUA_TTABLE:
        return table(depth + 1);
      case LUA_TNIL:
        return output_.add("null");
      case LUA_TLIGHTUSERDATA:
        if (lua_touserdata(lua_, -1) == nullptr) return output_.add("null");
        break;
      default:
        break;
    }
    refuse(-1, "type not supported");
  }
  const Output& output() const { return output_; }

 private:
  void refuse(int index, const char* why) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), why);
  }

  void table(int depth) {
    if (depth > options_.encode_depth || lua_checkstack(lua_, 3) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    const int length = length_of_array();
    length > 0 ? array(length, depth) : object(depth);
  }

  // Returns the table's largest index, or -1 if the table is not an array.
  int length_of_array() {
    double largest = 0;
    int64_t count = 0;
    spend_on_table(lua_);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      spend(lua_, kValueWork);
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || std::floor(key) != key) {
        lua_pop(lua_, 2);
        return -1;
      }
      largest = std::max(largest, key);
      ++count;
    }
    const bool is_sparse = options_.sparse_ratio > 0 &&
                           largest > static_cast<double>(count * options_.sparse_ratio) &&
                           largest > options_.sparse_safe;
    if (is_sparse && !options_.converts_sparse) refuse(-1, "excessively sparse array");
    return is_sparse || largest > INT_MAX ? -1 : static_cast<int>(largest);
  }

  void array(int length, int depth) {
    output_.add('[');
    for (int i = 1; i <= length; ++i) {
      if (i > 1) output_.add(',');
      lua_rawgeti(lua_, -1, i);
      value(depth);
      lua_pop(lua_, 1);
    }
    output_.add(']');
  }

  void object(int depth) {
    output_.add('{');
    bool is_first = true;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (!is_first) output_.add(',');
      is_first = false;
      const int type = lua_type(lua_, -2);
      if (type == LUA_TNUMBER) {
        output_.add('"');
        number(-2);
        output_.add('"');
      } else if (type == LUA_TSTRING) {
        string(-2);
      } else {
        refuse(-2, "table key must be a number or string");
      }
      output_.add(':');
      value(depth);
    }
    output_.add('}');
  }

  void number(int index) {
    using Invalid = JsonOptions::Invalid;
    const double number = lua_tonumber(lua_, index);
    if (!std::isfinite(number)) {
      if (options_.encodes_invalid == Invalid::kOff) refuse(index, "must not be NaN or Inf");
      if (options_.encodes_invalid == Invalid::kNull) return output_.add("null");
      if (std::isnan(number)) return output_.add("nan");
    }
    char text[32];
    const char* const end = std::to_chars(text, text + sizeof text, number,
                                          std::chars_format::general, options_.precision)
                                .ptr;
    output_.add(std::string_view(text, static_cast<size_t>(end - text)));
  }

  void string(int index) {
    size_t size = 0;
    const char* const bytes = lua_tolstring(lua_, index, &size);
    output_.add('"');
    size_t plain = 0;  // the start of the bytes that need no escaping
    for (size_t i = 0; i < size; ++i) {
      const auto byte = static_cast<unsigned char>(bytes[i]);
      if (byte >= ' ' && byte != '"' && byte != '\\' && byte != '/' && byte != 0x7f) continue;
      output_.add(std::string_view(bytes + plain, i - plain));
      plain = i + 1;
      escaped(byte);
    }
    output_.add(std::string_view(bytes + plain, size - plain));
    output_.add('"');
  }

  void escaped(unsigned char byte) {
    constexpr std::string_view kBytes = "\"\\/\b\t\n\f\r";
    constexpr std::string_view kLetters = "\"\\/btnfr";
    const size_t known = kBytes.find(static_cast<char>(byte));
    output_.add('\\');
    if (known != std::string_view::npos) return output_.add(kLetters[known]);
    output_.add("u00");
    output_.add("0123456789abcdef"[byte >> 4U]);
    output_.add("0123456789abcdef"[byte & 15U]);
  }

  lua_State* const lua_;
  const JsonOptions& options_;
  Output output_;
};

}  // namespace

int encode_json(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  Encoder encoder(lua);
  encoder.value(0);
  encoder.output().push();
  return 1;
}

}  // namespace ram::script
