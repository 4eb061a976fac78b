#include "script/json.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <lua.hpp>
#include <optional>
#include <string_view>

#include "base/ascii.h"
#include "script/inside.h"

namespace ram::script {
namespace {

class Decoder {
 public:
  // A zero byte follows `text`, and ends it wherever there is one.
  Decoder(lua_State* lua, const char* text)
      : lua_(lua), options_(inside_of(lua).json), begin_(text), at_(text) {}

  void document() {
    next();
    value(0);
    next();
    if (token_ != Token::kEnd) refuse("the end");
  }

 private:
  // Named as in errors.
  enum class Token : uint8_t {
    kObjectBegin,
    kObjectEnd,
    kArrayBegin,
    kArrayEnd,
    kString,
    kNumber,
    kBoolean,
    kNull,
    kColon,
    kComma,
    kEnd,
    kError,
  };

  void refuse(const char* expected) const {
    static const char* const kNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                         "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",
                                         "T_COLON",     "T_COMMA",   "T_END"};
    const char* const found =
        token_ == Token::kError ? wrong_ : kNames[static_cast<size_t>(token_)];
    luaL_error(lua_, "Expected %s but found %s at character %d", expected, found,
               static_cast<int>(token_at_ - begin_) + 1);
  }

  void wrong(const char* what) {
    token_ = Token::kError;
    token_at_ = at_;
    wrong_ = what;
  }

  // Reads one more token. A string is left on the stack.
  void next() {
    at_ += std::strspn(at_, " \t\n\r");
    token_at_ = at_;
    constexpr std::string_view kSigns = "{}[]:,";
    constexpr Token kTokens[] = {Token::kObjectBegin, Token::kObjectEnd, Token::kArrayBegin,
                                 Token::kArrayEnd,    Token::kColon,     Token::kComma};
    const char first = *at_;
    if (first == '\0') {
      token_ = Token::kEnd;
    } else if (const size_t sign = kSigns.find(first); sign != std::string_view::npos) {
      token_ = kTokens[sign];
      ++at_;
    } else if (first == '"') {
      string();
    } else if (first == '-' || (first >= '0' && first <= '9')) {
      !options_.decodes_invalid&& is_odd_number() ? wrong("invalid number") : number();
    } else if (!word("true", Token::kBoolean) && !word("false", Token::kBoolean) &&
               !word("null", Token::kNull)) {
      const bool may_be_number = std::strchr("+iInN", first) != nullptr;
      may_be_number&& options_.decodes_invalid&& is_odd_number() ? number()
                                                                 : wrong("invalid token");
    }
  }

  bool word(std::string_view name, Token token) {
    if (std::strncmp(at_, name.data(), name.size()) != 0) return false;
    token_ = token;
    boolean_ = name == "true";
    at_ += name.size();
    return true;
  }

  // Whether this is a number that strtod() accepts and JSON does not: +1, 01, 0x1, inf, nan.
  bool is_odd_number() const {
    const char* at = at_;
    if (*at == '+') return true;
    if (*at == '-') ++at;
    if (*at == '0') return to_lower(at[1]) == 'x' || (at[1] >= '0' && at[1] <= '9');
    if (*at <= '9') return false;
    const std::string_view name(at, strnlen(at, 3));
    return is_word(name, "inf") || is_word(name, "nan");
  }

  void number() {
    char* end = nullptr;
    number_ = std::strtod(at_, &end);
    if (end == at_) return wrong("invalid number");
    spend(lua_, static_cast<size_t>(end - at_));
    token_ = Token::kNumber;
    at_ = end;
  }

  void string() {
    Output text(lua_);
    ++at_;
    for (;;) {
      const size_t plain = std::strcspn(at_, "\"\\");
      text.add(std::string_view(at_, plain));
      at_ += plain;
      if (*at_ == '\0') return wrong("unexpected end of string");
      if (*at_ == '"') break;
      if (const char* const why = escaped(text)) return wrong(why);
    }
    ++at_;
    // Make room for this string, and for whatever is pushed before the next check.
    luaL_checkstack(lua_, 3, "too many strings");
    text.push();
    token_ = Token::kString;
  }

  // Decodes an escape sequence. Returns null, or an error message.
  const char* escaped(Output& text) {
    constexpr std::string_view kLetters = "\"\\/btnfr";
    constexpr std::string_view kBytes = "\"\\/\b\t\n\f\r";
    const char letter = at_[1];
    if (letter == 'u') return code_point(text) ? nullptr : "invalid unicode escape code";
    const size_t known = letter == '\0' ? std::string_view::npos : kLetters.find(letter);
    if (known == std::string_view::npos) return "invalid escape code";
    text.add(kBytes[known]);
    at_ += 2;
    return nullptr;
  }

  // Decodes \uXXXX, or a surrogate pair.
  bool code_point(Output& text) {
    const std::optional<uint32_t> first = unit(at_);
    if (!first) return false;
    at_ += 6;
    uint32_t code = *first;
    if ((code & 0xf800U) == 0xd800) {
      const std::optional<uint32_t> second = (code & 0x400U) != 0 ? std::nullopt : unit(at_);
      if (!second || (*second & 0xfc00U) != 0xdc00) {
        at_ -= 6;
        return false;
      }
      at_ += 6;
      code = 0x10000 + ((code & 0x3ffU) << 10U) + (*second & 0x3ffU);
    }
    add_utf8(text, code);
    return true;
  }

  static std::optional<uint32_t> unit(const char* at) {
    if (at[0] != '\\' || at[1] != 'u') return std::nullopt;
    uint32_t code = 0;
    for (int i = 2; i < 6; ++i) {
      const char digit = to_lower(at[i]);
      const bool is_letter = digit >= 'a' && digit <= 'f';
      // A zero byte is not a digit, so this never reads past the end.
      if (!is_letter && (digit < '0' || digit > '9')) return std::nullopt;
      code = 16 * code + static_cast<uint32_t>(is_letter ? digit - 'a' + 10 : digit - '0');
    }
    return code;
  }

  static void add_utf8(Output& text, uint32_t code) {
    const auto add = [&text](uint32_t byte) { text.add(static_cast<char>(byte)); };
    const auto add_rest = [&add, code](uint32_t shift) { add(0x80U | ((code >> shift) & 0x3fU)); };
    if (code <= 0x7f) return add(code);
    if (code <= 0x7ff) {
      add(0xc0U | (code >> 6U));
    } else if (code <= 0xffff) {
      add(0xe0U | (code >> 12U));
      add_rest(6);
    } else {
      add(0xf0U | (code >> 18U));
      add_rest(12);
      add_rest(6);
    }
    add_rest(0);
  }

  // Pushes the value that begins with the current token.
  void value(int depth) {
    spend(lua_, kValueWork);
    switch (token_) {
      case Token::kString:
        return;  // already on the stack
      case Token::kNumber:
        return lua_pushnumber(lua_, number_);
      case Token::kBoolean:
        return lua_pushboolean(lua_, boolean_ ? 1 : 0);
      case Token::kNull:
        // JSON's null is not nil, because a table cannot store nil.
        return lua_pushlightuserdata(lua_, nullptr);
      case Token::kObjectBegin:
        return object(depth + 1);
      case Token::kArrayBegin:
        return array(depth + 1);
      default:
        refuse("value");
    }
  }

  void open(int depth) {
    if (depth > options_.decode_depth || lua_checkstack(lua_, 4) == 0) {
      luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth,
                 static_cast<int>(at_ - begin_));
    }
    lua_newtable(lua_);
  }

  void object(int depth) {
    open(depth);
    next();
    if (token_ == Token::kObjectEnd) return;
    for (;; next()) {
      if (token_ != Token::kString) refuse("object key string");
      next();
      if (token_ != Token::kColon) refuse("colon");
      next();
      value(depth);
      lua_rawset(lua_, -3);
      next();
      if (token_ == Token::kObjectEnd) return;
      if (token_ != Token::kComma) refuse("comma or object end");
    }
  }

  void array(int depth) {
    open(depth);
    next();
    if (token_ == Token::kArrayEnd) return;
    for (int i = 1;; ++i, next()) {
      value(depth);
      lua_rawseti(lua_, -2, i);
      next();
      if (token_ == Token::kArrayEnd) return;
      if (token_ != Token::kComma) refuse("comma or array end");
    }
  }

  lua_State* const lua_;
  const JsonOptions& options_;
  const char* const begin_;
  const char* at_;
  Token token_ = Token::kEnd;
  const char* token_at_ = nullptr;
  const char* wrong_ = nullptr;
  double number_ = 0;
  bool boolean_ = false;
};

}  // namespace

int decode_json(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  if (size >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  Decoder(lua, text).document();
  return 1;
}

}  // namespace ram::script
