// The library `struct`: packs numbers and strings into bytes, and back, by a format.
//
// Source: www.inf.puc-rio.br/~roberto/struct (R. Ierusalimschy), as Redis has it.
#include <algorithm>
#include <bit>
#include <cctype>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <lua.hpp>
#include <string_view>

#include "script/inside.h"
#include "script/libraries.h"

namespace ram::script {
namespace {

constexpr size_t kIntegerBytesMax = 32;
static_assert(std::endian::native == std::endian::little);

// Parses a format: each option, its size, and its padding.
class Format {
 public:
  explicit Format(lua_State* lua) : lua_(lua), at_(luaL_checkstring(lua, 1)) {}

  bool next() {
    if (*at_ == '\0') return false;
    spend(lua_, 1);
    option_ = *at_++;
    size_ = size_of_option();
    return true;
  }
  char option() const { return option_; }
  size_t size() const { return size_; }
  bool is_big_endian() const { return is_big_endian_; }
  // The number of bytes from `position` to the option's next aligned position.
  size_t padding(size_t position) const {
    if (size_ == 0 || option_ == 'c') return 0;
    const size_t step = std::min(size_, alignment_);
    return (step - (position & (step - 1))) & (step - 1);
  }
  // Handles an option that stands for no value.
  void control() {
    switch (option_) {
      case ' ':
        return;
      case '>':
        is_big_endian_ = true;
        return;
      case '<':
        is_big_endian_ = false;
        return;
      case '!': {
        const size_t wanted = number(sizeof(double));
        if (!std::has_single_bit(wanted)) {
          luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(wanted));
        }
        alignment_ = wanted;
        return;
      }
      default:
        luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", option_));
    }
  }

 private:
  size_t number(size_t otherwise) {
    if (std::isdigit(static_cast<unsigned char>(*at_)) == 0) return otherwise;
    size_t number = 0;
    for (; std::isdigit(static_cast<unsigned char>(*at_)) != 0; ++at_) {
      number = 10 * number + static_cast<size_t>(*at_ - '0');
      if (number > INT_MAX) luaL_error(lua_, "integral size overflow");
    }
    return number;
  }
  size_t size_of_option() {
    switch (option_) {
      case 'B':
      case 'b':
      case 'x':
        return 1;
      case 'H':
      case 'h':
        return sizeof(short);
      case 'L':
      case 'l':
        return sizeof(long);
      case 'T':
        return sizeof(size_t);
      case 'f':
        return sizeof(float);
      case 'd':
        return sizeof(double);
      case 'c':
        return number(1);
      case 'i':
      case 'I': {
        const size_t size = number(sizeof(int));
        if (size > kIntegerBytesMax) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                     static_cast<int>(kIntegerBytesMax));
        }
        return size;
      }
      default:
        return 0;
    }
  }

  lua_State* const lua_;
  const char* at_;
  char option_ = '\0';
  size_t size_ = 0;
  bool is_big_endian_ = false;
  size_t alignment_ = 1;
};

bool is_integer(char option) {
  return option != '\0' && std::strchr("bBhHlLTiI", option) != nullptr;
}

void add_number(Output& output, const Format& format, const void* number) {
  char bytes[sizeof(double)];
  std::memcpy(bytes, number, format.size());
  if (format.is_big_endian()) std::reverse(bytes, bytes + format.size());
  output.add(std::string_view(bytes, format.size()));
}

void add_integer(Output& output, const Format& format, double number) {
  // Convert as Redis does on x86, also for a value that is out of range.
  const bool fits = number >= -0x1p63 && number < 0x1p63;
  uint64_t value = fits ? static_cast<uint64_t>(static_cast<int64_t>(number)) : uint64_t{1} << 63U;
  if (number >= 0x1p63 && number < 0x1p64) value = static_cast<uint64_t>(number);
  char bytes[kIntegerBytesMax];
  for (size_t i = 0; i < format.size(); ++i) {
    bytes[i] = static_cast<char>(value & 0xffU);
    value >>= 8U;
  }
  if (format.is_big_endian()) std::reverse(bytes, bytes + format.size());
  output.add(std::string_view(bytes, format.size()));
}

double number_to_pack(lua_State* lua, int index) {
  convert_to_number(lua, index);
  return luaL_checknumber(lua, index);
}

int struct_pack(lua_State* lua) {
  Format format(lua);
  Output output(lua);
  lua_pushnil(lua);  // in place of the first missing argument
  int argument = 2;
  while (format.next()) {
    for (size_t i = format.padding(output.bytes().size()); i > 0; --i) output.add('\0');
    const char option = format.option();
    if (is_integer(option)) {
      add_integer(output, format, number_to_pack(lua, argument++));
    } else if (option == 'x') {
      output.add('\0');
    } else if (option == 'f') {
      const auto number = static_cast<float>(number_to_pack(lua, argument++));
      add_number(output, format, &number);
    } else if (option == 'd') {
      const double number = number_to_pack(lua, argument++);
      add_number(output, format, &number);
    } else if (option == 'c' || option == 's') {
      size_t size = 0;
      const char* const bytes = luaL_checklstring(lua, argument++, &size);
      const size_t wanted = format.size() == 0 ? size : format.size();
      luaL_argcheck(lua, size >= wanted, argument, "string too short");
      output.add(std::string_view(bytes, wanted));
      if (option == 's') output.add('\0');
    } else {
      format.control();
    }
  }
  output.push();
  return 1;
}

double integer_in(std::string_view bytes, bool is_big_endian, bool is_signed) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const char byte = bytes[is_big_endian ? i : bytes.size() - 1 - i];
    value = (value << 8U) | static_cast<unsigned char>(byte);
  }
  if (!is_signed) return static_cast<double>(value);
  if (bytes.empty() || bytes.size() >= sizeof value) {
    return static_cast<double>(static_cast<int64_t>(value));
  }
  const size_t unused = 64 - 8 * bytes.size();
  return static_cast<double>(static_cast<int64_t>(value << unused) >> unused);
}

template <class Number>
Number number_in(std::string_view bytes, bool is_big_endian) {
  char copy[sizeof(Number)];
  std::copy(bytes.begin(), bytes.end(), copy);
  if (is_big_endian) std::reverse(copy, copy + sizeof copy);
  Number number;
  std::memcpy(&number, copy, sizeof number);
  return number;
}

int struct_unpack(lua_State* lua) {
  Format format(lua);
  size_t size = 0;
  const char* const data = luaL_checklstring(lua, 2, &size);
  const ptrdiff_t first = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, first > 0, 3, "offset must be 1 or greater");
  auto at = static_cast<size_t>(first - 1);
  const auto check = [&](size_t wanted) {
    luaL_argcheck(lua, wanted <= size && at <= size - wanted, 2, "data string too short");
  };
  int results = 0;
  while (format.next()) {
    at += format.padding(at);
    size_t taken = format.size();
    check(taken);
    luaL_checkstack(lua, 2, "too many results");
    const std::string_view bytes(data + at, taken);
    const char option = format.option();
    if (is_integer(option)) {
      const bool is_signed = std::islower(static_cast<unsigned char>(option)) != 0;
      lua_pushnumber(lua, integer_in(bytes, format.is_big_endian(), is_signed));
      ++results;
    } else if (option == 'f') {
      lua_pushnumber(lua, number_in<float>(bytes, format.is_big_endian()));
      ++results;
    } else if (option == 'd') {
      lua_pushnumber(lua, number_in<double>(bytes, format.is_big_endian()));
      ++results;
    } else if (option == 'c') {
      if (taken == 0) {
        if (results == 0 || lua_isnumber(lua, -1) == 0) {
          luaL_error(lua, "format 'c0' needs a previous size");
        }
        const double said = lua_tonumber(lua, -1);
        taken = said >= 0 && said < 0x1p63 ? static_cast<size_t>(said) : SIZE_MAX;
        lua_pop(lua, 1);
        --results;
        check(taken);
      }
      lua_pushlstring(lua, data + at, taken);
      ++results;
    } else if (option == 's') {
      const void* const zero = std::memchr(data + at, '\0', size - at);
      if (zero == nullptr) luaL_error(lua, "unfinished string in data");
      taken = static_cast<size_t>(static_cast<const char*>(zero) - (data + at)) + 1;
      lua_pushlstring(lua, data + at, taken - 1);
      ++results;
    } else if (option != 'x') {
      format.control();
    }
    at += taken;
  }
  lua_pushinteger(lua, static_cast<ptrdiff_t>(at + 1));
  return results + 1;
}

int size(lua_State* lua) {
  Format format(lua);
  size_t size = 0;
  while (format.next()) {
    size += format.padding(size) + format.size();
    const char option = format.option();
    if (option == 's') luaL_argerror(lua, 1, "option 's' has no fixed size");
    if (option == 'c' && format.size() == 0) {
      luaL_argerror(lua, 1, "option 'c0' has no fixed size");
    }
    if (std::isalnum(static_cast<unsigned char>(option)) == 0) format.control();
  }
  lua_pushinteger(lua, static_cast<ptrdiff_t>(size));
  return 1;
}

}  // namespace

void push_struct(lua_State* lua) {
  push_functions(lua, {{"pack", struct_pack}, {"unpack", struct_unpack}, {"size", size}});
}

}  // namespace ram::script
