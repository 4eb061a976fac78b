#include "script/replies.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <lua.hpp>
#include <string>

#include "base/check.h"
#include "script/inside.h"
#include "script/lua_hooks.h"

namespace ram::script {
namespace {

// ---- from RESP to Lua ----

// Parses the replies of ram's own commands, so malformed input is a bug.
class Reader {
 public:
  Reader(lua_State* lua, std::string_view bytes) : lua_(lua), left_(bytes) {}

  void value() {
    luaL_checkstack(lua_, 4, "a reply is too deep");
    const char type = left_.empty() ? '\0' : left_.front();
    const std::string_view line = next_line();
    switch (type) {
      case '+':
        return field(Name::kOk, line);
      case '-':
        return push_error(lua_, line);
      case ':':
        return lua_pushnumber(lua_, static_cast<double>(number(line)));
      case '$':
        return line == "-1" ? lua_pushboolean(lua_, 0) : push(take(size(line)));
      case '*':
        return line == "-1" ? lua_pushboolean(lua_, 0) : array(size(line));
      case '%':
        return map(size(line));
      case '~':
        return set(size(line));
      case '_':
        return lua_pushnil(lua_);
      case '#':
        return lua_pushboolean(lua_, line == "t" ? 1 : 0);
      case ',':
        lua_createtable(lua_, 0, 1);
        lua_pushnumber(lua_, std::strtod(std::string(line).c_str(), nullptr));
        return lua_setfield(lua_, -2, "double");
      case '(':
        return field(Name::kBigNumber, line);
      case '=':
        return text(take(size(line)));
      default:
        RAM_CHECK(false);
    }
  }

 private:
  std::string_view next_line() {
    const size_t end = left_.find("\r\n");
    RAM_CHECK(end != std::string_view::npos && end > 0);
    const std::string_view line = left_.substr(1, end - 1);
    left_.remove_prefix(end + 2);
    return line;
  }
  std::string_view take(size_t size) {
    RAM_CHECK(left_.size() >= size + 2);
    const std::string_view taken = left_.substr(0, size);
    left_.remove_prefix(size + 2);
    return taken;
  }
  static int64_t number(std::string_view text) {
    int64_t number = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
    RAM_CHECK(read.ec == std::errc() && read.ptr == text.data() + text.size());
    return number;
  }
  static size_t size(std::string_view text) {
    const int64_t size = number(text);
    RAM_CHECK(size >= 0);
    return static_cast<size_t>(size);
  }

  void push(std::string_view bytes) { lua_pushlstring(lua_, bytes.data(), bytes.size()); }
  void field(Name name, std::string_view value) {
    lua_createtable(lua_, 0, 1);
    push_name(lua_, name);
    push(value);
    lua_rawset(lua_, -3);
  }
  void array(size_t count) {
    lua_createtable(lua_, static_cast<int>(std::min<size_t>(count, 1'024)), 0);
    for (size_t i = 1; i <= count; ++i) {
      value();
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }
  void map(size_t pairs) {
    lua_createtable(lua_, 0, 1);
    lua_newtable(lua_);
    for (size_t i = 0; i < pairs; ++i) {
      value();
      value();
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "map");
  }
  void set(size_t count) {
    lua_createtable(lua_, 0, 1);
    lua_newtable(lua_);
    for (size_t i = 0; i < count; ++i) {
      value();
      lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "set");
  }
  // "txt:..."
  void text(std::string_view bytes) {
    RAM_CHECK(bytes.size() >= 4);
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, 1);
    push(bytes.substr(4));
    lua_setfield(lua_, -2, "string");
    push(bytes.substr(0, 3));
    lua_setfield(lua_, -2, "format");
    lua_setfield(lua_, -2, "verbatim_string");
  }

  lua_State* const lua_;
  std::string_view left_;
};

// ---- from Lua to RESP ----

// Truncates to an integer. A value out of range gives INT64_MIN, as it does for Redis on x86.
int64_t whole(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
}

class Writer {
 public:
  Writer(lua_State* lua, int version, Output& output)
      : lua_(lua), version_(version), script_version_(inside_of(lua).version), output_(output) {}

  // Writes the value on the stack, and pops it.
  void value() {
    spend(lua_, kValueWork);
    if (lua_checkstack(lua_, 4) == 0) {
      write_error("ERR reached lua stack limit", output_);
      return lua_pop(lua_, 1);
    }
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        bulk(string_at(lua_, -1));
        break;
      case LUA_TBOOLEAN:
        boolean(lua_toboolean(lua_, -1) != 0);
        break;
      case LUA_TNUMBER:
        header(':', whole(lua_tonumber(lua_, -1)));
        break;
      case LUA_TTABLE:
        if (!named()) array();
        break;
      default:
        null();
    }
    lua_pop(lua_, 1);
  }

 private:
  void line(char type, std::string_view text) {
    output_.add(type);
    output_.add(text);
    output_.add("\r\n");
  }
  void header(char type, int64_t number) {
    char text[24];
    const char* const end = std::to_chars(text, text + sizeof text, number).ptr;
    line(type, std::string_view(text, static_cast<size_t>(end - text)));
  }
  void bulk(std::string_view bytes) {
    header('$', static_cast<int64_t>(bytes.size()));
    output_.add(bytes);
    output_.add("\r\n");
  }
  void null() { output_.add(version_ == 2 ? "$-1\r\n" : "_\r\n"); }
  // In a script that uses RESP2, `false` means null.
  void boolean(bool value) {
    if (script_version_ == 2) return value ? header(':', 1) : null();
    version_ == 2 ? header(':', value ? 1 : 0) : line('#', value ? "t" : "f");
  }

  // Whether the table has a field `name` of that type. If so, its value is left on the stack.
  bool has(Name name, int type) {
    push_name(lua_, name);
    return has_pushed(type);
  }
  // The same for the name on the stack.
  bool has_pushed(int type) {
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  // Writes a table whose field name gives its reply type, such as `err`. Returns false for a plain
  // list.
  bool named() {
    if (has(Name::kErr, LUA_TSTRING)) {
      spend(lua_, lua_objlen(lua_, -1));  // line breaks are read, but not written
      write_error(string_at(lua_, -1), output_);
    } else if (has(Name::kOk, LUA_TSTRING)) {
      clean_line('+');
    } else if (has(Name::kDouble, LUA_TNUMBER)) {
      real(lua_tonumber(lua_, -1));
    } else if (has(Name::kBigNumber, LUA_TSTRING)) {
      version_ == 2 ? bulk(string_at(lua_, -1)) : clean_line('(');
    } else if (has(Name::kVerbatim, LUA_TTABLE)) {
      if (!verbatim()) {
        lua_pop(lua_, 1);
        return false;
      }
    } else if (has(Name::kMap, LUA_TTABLE)) {
      members('%', true);
    } else if (has(Name::kSet, LUA_TTABLE)) {
      members('~', false);
    } else {
      return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

  void clean_line(char type) {
    output_.add(type);
    for (const char byte : string_at(lua_, -1)) {
      output_.add(byte == '\r' || byte == '\n' ? ' ' : byte);
    }
    output_.add("\r\n");
  }

  void real(double number) {
    char text[kNumberTextBytes];
    const std::string_view shown(text, write_number(number, 17, text));
    version_ == 2 ? bulk(shown) : line(',', shown);
  }

  // Returns false if a field is missing.
  bool verbatim() {
    lua_pushliteral(lua_, "format");
    if (!has_pushed(LUA_TSTRING)) return false;
    lua_pushliteral(lua_, "string");
    lua_rawget(lua_, -3);
    const bool is_whole = lua_type(lua_, -1) == LUA_TSTRING;
    if (is_whole) {
      const std::string_view text = string_at(lua_, -1);
      if (version_ == 2) {
        bulk(text);
      } else {
        std::string format(string_at(lua_, -2).substr(0, 3));
        format.resize(3, ' ');
        header('=', static_cast<int64_t>(text.size() + 4));
        output_.add(format);
        output_.add(':');
        output_.add(text);
        output_.add("\r\n");
      }
    }
    lua_pop(lua_, 2);
    return is_whole;
  }

  // Writes the keys of the table on the stack, and its values too if `are_pairs`.
  void members(char type, bool are_pairs) {
    int64_t count = 0;
    spend_on_table(lua_);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    version_ == 2 ? header('*', are_pairs ? 2 * count : count) : header(type, count);
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      lua_pushvalue(lua_, -2);
      value();
      are_pairs ? value() : lua_pop(lua_, 1);
    }
  }

  // Up to the first nil.
  void array() {
    int count = 0;
    for (;; ++count) {
      spend(lua_, kValueWork);
      lua_rawgeti(lua_, -1, count + 1);
      const bool is_end = lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
      if (is_end) break;
    }
    header('*', count);
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, -1, i);
      value();
    }
  }

  lua_State* const lua_;
  const int version_;
  const int script_version_;
  Output& output_;
};

}  // namespace

void push_reply(lua_State* lua, std::string_view reply) {
  Reader(lua, reply).value();
}

void push_error(lua_State* lua, std::string_view line) {
  lua_createtable(lua, 0, 1);
  const bool has_word = line.find(' ') != std::string_view::npos;
  lua_pushlstring(lua, has_word ? "" : "ERR ", has_word ? 0 : 4);
  lua_pushlstring(lua, line.data(), line.size());
  lua_concat(lua, 2);
  lua_setfield(lua, -2, "err");
}

void write_reply(lua_State* lua, int version, Output& output) {
  Writer(lua, version, output).value();
}

void write_error(std::string_view line, Output& output) {
  while (line.ends_with('\n') || line.ends_with('\r')) line.remove_suffix(1);
  output.add('-');
  for (const char byte : line) output.add(byte == '\r' || byte == '\n' ? ' ' : byte);
  output.add("\r\n");
}

}  // namespace ram::script
