// Compares the script libraries with results recorded from redis-server 7.0.15, and our pattern
// matcher with Lua's own.
#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <lua.hpp>

#include "base/random.h"
#include "script/lua_hooks.h"
#include "script/testing/test_support.h"

namespace ram::script {
namespace {

class Libraries : public ScriptTest {};

TEST(LuaNumbers, AreReadAsByStrtod) {
  for (const char* const text :
       {"", "0", "007", "-0", "-5", "+5", " 5", "5 ", "5x", "0x10", "1.5", "1e3", "999999999999999",
        "9007199254740993", "18446744073709551617", "inf"}) {
    char* end = nullptr;
    char* expected_end = nullptr;
    EXPECT_EQ(std::bit_cast<uint64_t>(read_number(text, &end)),
              std::bit_cast<uint64_t>(std::strtod(text, &expected_end)))
        << text;
    EXPECT_EQ(end, expected_end) << text;
  }
}

TEST(LuaNumbers, AreWrittenAsByPrintf) {
  std::vector<double> numbers = {0,    1,    0.1,    1e-5,   1e14 - 1, 1e14 - 0.5,
                                 1e14, 1e17, 0x1p63, 5e-324, HUGE_VAL, std::nan("")};
  Random random(1);
  for (int i = 0; i < 1'000; ++i) {
    numbers.push_back(std::bit_cast<double>(random.next()));
    numbers.push_back(static_cast<double>(random.next() >> (i % 64)));
  }
  for (const double number : numbers) {
    for (const double signed_number : {number, -number}) {
      for (const int digits : {14, 17}) {
        char text[kNumberTextBytes];
        char expected[kNumberTextBytes];
        const int size = std::snprintf(expected, sizeof expected, "%.*g", digits, signed_number);
        EXPECT_EQ(write_number(signed_number, digits, text), static_cast<size_t>(size));
        EXPECT_STREQ(text, expected);
      }
    }
  }
}

constexpr struct {
  const char* expression;
  const char* text;
} kExpressions[] = {
    {"bit.band(0xff, 0x0f, 7)", "7"},
    {"bit.bor(1, 2, -1)", "-1"},
    {"bit.bxor(5, 3)", "6"},
    {"bit.bnot(0)", "-1"},
    {"bit.tobit(2^31)", "-2147483648"},
    {"bit.tobit(2^32 + 5)", "5"},
    {"bit.tobit(1.5) .. ' ' .. bit.tobit(2.5) .. ' ' .. bit.tobit(-0.6)", "2 2 -1"},
    {"bit.lshift(1, 31) .. ' ' .. bit.lshift(1, 33)", "-2147483648 2"},
    {"bit.rshift(-1, 28) .. ' ' .. bit.arshift(-256, 4)", "15 -16"},
    {"bit.rol(0x12345678, 8) .. ' ' .. bit.ror(0x12345678, 8)", "878082066 2014458966"},
    {"bit.bswap(0x12345678)", "2018915346"},
    {"bit.tohex(255) .. bit.tohex(255, 4) .. bit.tohex(255, -3) .. bit.tohex(-1, 0)",
     "000000ff00ff0FF"},
    {"bit.band('x')", "-user_script:1: bad argument #1 to 'band' (number expected, got string)"},
    {"bit.band('7', 3)", "3"},
    {"math.max('0x10', 3, '7') .. math.min(2, '1') .. string.char('65', 66)", "161AB"},
    {"string.format('%%%s %3d %q %-4s|%.1f', '01', '02', '03', '04', '05')",
     "%01   2 \"03\" 04  |5.0"},
    {"string.format('%d', 'x')",
     "-user_script:1: bad argument #2 to 'format' (number expected, got string)"},
    {"(function() local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) table.insert(t, 5, 4) "
     "return table.remove(t, 2) .. table.remove(t) .. table.concat(t) .. #t end)()",
     "140233"},
    {"(function() local t = {1} table.insert(t, -1, 7) table.insert(t, 9, 8) "
     "return t[-1] .. tostring(t[1]) .. t[2] .. t[9] .. select('#', table.remove({})) end)()",
     "7nil180"},
    {"table.insert({}, 1, 2, 3)", "-user_script:1: wrong number of arguments to 'insert'"},
    {"table.insert(nil, 1)",
     "-user_script:1: bad argument #1 to 'insert' (table expected, got nil)"},
    {"table.sort({'b', 1})", "-attempt to compare number with string"},
    {"table.foreach({7}, math.max) .. table.foreachi({8}, math.max)", "78"},
    // Not recorded from 7.0.15, because these crash a process with unpatched Lua 5.1.5.
    {"unpack({}, 0, 2^31 - 1)", "-user_script:1: too many results to unpack"},
    {"unpack({}, -2^31, 2^31 - 1)", "-user_script:1: too many results to unpack"},
    {"cjson.encode({1, 2, {a = 1}, cjson.null, true, false})", "[1,2,{\"a\":1},null,true,false]"},
    {"cjson.encode({}) .. cjson.encode('') .. cjson.encode(nil)", "{}\"\"null"},
    {"cjson.encode({1/3, 1e15, 123456789012345678, 0.1, -0, 1e-7, 100000000000000})",
     "[0.33333333333333,1e+15,1.2345678901235e+17,0.1,-0,1e-07,1e+14]"},
    {"cjson.encode('a/\"\\\\\\b\\t\\n\\f\\r\\1\\127é')",
     "\"a\\/\\\"\\\\\\b\\t\\n\\f\\r\\u0001\\u007fé\""},
    {"cjson.encode({[1] = 1, [100] = 2})",
     "-user_script:1: Cannot serialise table: excessively sparse array"},
    {"cjson.encode({[1] = 1, [9] = 2})", "[1,null,null,null,null,null,null,null,2]"},
    {"cjson.encode({[1.5] = 1})", "{\"1.5\":1}"},
    {"cjson.encode({[true] = 1})",
     "-user_script:1: Cannot serialise boolean: table key must be a number or string"},
    {"cjson.encode(1/0)", "-user_script:1: Cannot serialise number: must not be NaN or Inf"},
    {"cjson.encode(print or tostring)",
     "-user_script:1: Script attempted to access nonexistent global variable 'print'"},
    {"cjson.encode({{{}}}, 1)",
     "-user_script:1: bad argument #1 to 'encode' (expected 1 argument)"},
    {"cjson.encode()", "-user_script:1: bad argument #1 to 'encode' (expected 1 argument)"},
    {"(function() cjson.encode_number_precision(3) local t = cjson.encode(1/3) "
     "cjson.encode_number_precision(14) return t end)()",
     "0.333"},
    {"(function() cjson.encode_invalid_numbers('null') local t = cjson.encode({1/0}) "
     "cjson.encode_invalid_numbers(false) return t end)()",
     "[null]"},
    {"(function() cjson.encode_sparse_array(true) local t = cjson.encode({[1000] = 1}) "
     "cjson.encode_sparse_array(false) return t end)()",
     "{\"1000\":1}"},
    {"(function() cjson.encode_max_depth(2) local a, b = pcall(cjson.encode, {{{}}}) "
     "cjson.encode_max_depth(1000) return b end)()",
     "Cannot serialise, excessive nesting (3)"},
    {"cjson.encode_number_precision(99)",
     "-user_script:1: bad argument #1 to 'encode_number_precision' (expected integer between 1 and "
     "14)"},
    {"cjson.encode(cjson.decode('{\"a\":[1,2.5,\"x\",null,true,{}]}'))",
     "{\"a\":[1,2.5,\"x\",null,true,{}]}"},
    {"cjson.decode('[1,2')",
     "-user_script:1: Expected comma or array end but found T_END at character 5"},
    {"cjson.decode('[1 2]')",
     "-user_script:1: Expected comma or array end but found T_NUMBER at character 4"},
    {"cjson.decode('{\"a\" 1}')",
     "-user_script:1: Expected colon but found T_NUMBER at character 6"},
    {"cjson.decode('{1:1}')",
     "-user_script:1: Expected object key string but found T_NUMBER at character 2"},
    {"cjson.decode('{\"a\":1,}')",
     "-user_script:1: Expected object key string but found T_OBJ_END at character 8"},
    {"cjson.decode('')", "-user_script:1: Expected value but found T_END at character 1"},
    {"cjson.decode('[nul]')",
     "-user_script:1: Expected value but found invalid token at character 2"},
    {"cjson.decode('\"abc')",
     "-user_script:1: Expected value but found unexpected end of string at character 5"},
    {"cjson.decode('\"\\\\q\"')",
     "-user_script:1: Expected value but found invalid escape code at character 2"},
    {"cjson.decode('\"\\\\u12\"')",
     "-user_script:1: Expected value but found invalid unicode escape code at character 2"},
    {"cjson.decode('\"\\\\ud800x\"')",
     "-user_script:1: Expected value but found invalid unicode escape code at character 2"},
    {"cjson.decode('\"\\\\udc00\"')",
     "-user_script:1: Expected value but found invalid unicode escape code at character 2"},
    {"cjson.decode('\"\\\\u0041\\\\u00e9\\\\u20ac\\\\ud83d\\\\ude00\\\\n\\\\/\"')", "Aé€😀\n/"},
    {"tostring(cjson.decode('0x10')) .. tostring(cjson.decode('-inf')) .. "
     "tostring(cjson.decode('1e3')) .. tostring(cjson.decode('007'))",
     "16-inf10007"},
    {"cjson.decode('+1')", "1"},
    {"cjson.decode('-')", "-user_script:1: Expected value but found invalid number at character 1"},
    {"cjson.decode('nan') ~= cjson.decode('nan')", "true"},
    {"cjson.decode('1 x')",
     "-user_script:1: Expected the end but found invalid token at character 3"},
    {"cjson.decode('\\0\\0')", "-user_script:1: JSON parser does not support UTF-16 or UTF-32"},
    {"cjson.decode(string.rep('[', 1100))",
     "-user_script:1: Found too many nested data structures (1001) at character 1001"},
    {"(function() cjson.decode_max_depth(2) local a, b = pcall(cjson.decode, '[[[1]]]') "
     "cjson.decode_max_depth(1000) return b end)()",
     "Found too many nested data structures (3) at character 3"},
    {"(function() cjson.decode_invalid_numbers(false) local a, b = pcall(cjson.decode, '01') "
     "cjson.decode_invalid_numbers(true) return b end)()",
     "Expected value but found invalid number at character 1"},
    {"tostring(cjson.decode('null') == cjson.null) .. type(cjson.null)", "trueuserdata"},
    {"cjson.decode('{\"a\":1}').a .. cjson.decode('[[],5]')[2]", "15"},
    {"cjson.decode('[1,2,3,\\n\\t 4 ]')[4]", "4"},
    {"cjson._NAME .. cjson._VERSION", "cjson2.1.0"},
    {"hex(cmsgpack.pack({1, 2, 3}, 'a', nil, true, false, {a = 1}))", "93010203a161c0c3c281a16101"},
    {"hex(cmsgpack.pack(0, 127, 128, 255, 256, 65535, 65536, 4294967295, 4294967296, 2^63))",
     "007fcc80ccffcd0100cdffffce00010000ceffffffffcf0000000100000000ca5f000000"},
    {"hex(cmsgpack.pack(-1, -32, -33, -128, -129, -32768, -32769, -2147483648, -2147483649))",
     "ffe0d0dfd080d1ff7fd18000d2ffff7fffd280000000d3ffffffff7fffffff"},
    {"hex(cmsgpack.pack(1.5, 0.1, 1/0, -1/0))", "ca3fc00000cb3fb999999999999aca7f800000caff800000"},
    {"hex(cmsgpack.pack({}, {[2] = 1}, {[1] = 1, [2] = 2}, {[1.5] = 1}))",
     "9081020192010281ca3fc0000001"},
    {"#cmsgpack.pack(string.rep('x', 31)) .. ' ' .. #cmsgpack.pack(string.rep('x', 32)) .. ' ' .. "
     "#cmsgpack.pack(string.rep('x', 256)) .. ' ' .. #cmsgpack.pack(string.rep('x', 65536))",
     "32 34 259 65541"},
    {"hex(cmsgpack.pack((function() local t = {} for i = 1, 20 do t = {t} end return t end)()))",
     "91919191919191919191919191919191c0"},
    {"hex(cmsgpack.pack((function() local t = {} for i = 1, 16 do t[i] = i end return t end)()))",
     "dc00100102030405060708090a0b0c0d0e0f10"},
    {"cmsgpack.pack()",
     "-user_script:1: bad argument #0 to 'pack' (MessagePack pack needs input.)"},
    {"cjson.encode({cmsgpack.unpack(cmsgpack.pack(1, -1, 300, -300, 70000, -70000, 2^40, -2^40, "
     "1.5, 0.1, 'x', true, {1, {2}}, {a = 'b'}))})",
     "[1,-1,300,-300,70000,-70000,1099511627776,-1099511627776,1.5,0.1,\"x\",true,[1,[2]],{\"a\":"
     "\"b\"}]"},
    {"cjson.encode({cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3))})", "[1,1]"},
    {"cjson.encode({cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 2)})", "[-1,3]"},
    {"cjson.encode({cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)})", "[2,1,2]"},
    {"cjson.encode({cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 0)})", "[1,2,3]"},
    {"cjson.encode({cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 1, 1)})", "[2,2]"},
    {"cmsgpack.unpack_one('a', 2)", "-user_script:1: Start offset 2 greater than input length 1."},
    {"cmsgpack.unpack_one('a', -2)",
     "-user_script:1: Invalid request to unpack with offset of -2 and limit of 1."},
    {"cmsgpack.unpack('\\146\\1')", "-user_script:1: Missing bytes in input."},
    {"cmsgpack.unpack('\\193')", "-user_script:1: Bad data format in input."},
    {"cmsgpack.unpack('\\221\\255\\255\\255\\255\\1')", "-user_script:1: Missing bytes in input."},
    {"select('#', cmsgpack.unpack(''))", "0"},
    {"cmsgpack.unpack('\\129\\192\\1')", "-table index is nil"},
    {"hex(struct.pack('>HLi3', 1, 2, 3))", "00010000000000000002000003"},
    {"hex(struct.pack('<bBhHiIlLT', -1, 255, -2, 65535, -3, 4, -5, 6, 7))",
     "fffffefffffffdffffff04000000fbffffffffffffff06000000000000000700000000000000"},
    {"hex(struct.pack('>f', 1.5) .. struct.pack('<d', 0.1))", "3fc000009a9999999999b93f"},
    {"hex(struct.pack('!4 b i b !8 d', 1, 2, 3, 4))",
     "010000000200000003000000000000000000000000001040"},
    {"hex(struct.pack('c3c0s', 'abcd', 'xy', 'z'))", "61626378797a00"},
    {"hex(struct.pack('>i16', -2))", "0000000000000000fffffffffffffffe"},
    {"cjson.encode({struct.unpack('>HLi3', struct.pack('>HLi3', 1, 2, -3))})", "[1,2,-3,14]"},
    {"cjson.encode({struct.unpack('<fdsxbc0', struct.pack('<fdsxbc0', 1.5, 0.1, 'hello', 3, "
     "'abc'))})",
     "[1.5,0.1,\"hello\",\"abc\",24]"},
    {"cjson.encode({struct.unpack('>H', '\\0\\1\\0\\2', 3)})", "[2,5]"},
    {"cjson.encode({struct.unpack('>l', '\\255\\255\\255\\255\\255\\255\\255\\254')})", "[-2,9]"},
    {"struct.size('!8 b d i3') .. ' ' .. struct.size('>LH c10')", "21 20"},
    {"struct.size('s')",
     "-user_script:1: bad argument #1 to 'size' (option 's' has no fixed size)"},
    {"struct.size('c0')",
     "-user_script:1: bad argument #1 to 'size' (option 'c0' has no fixed size)"},
    {"struct.pack('c5', 'abc')", "-user_script:1: bad argument #3 to 'pack' (string too short)"},
    {"struct.pack('y', 1)",
     "-user_script:1: bad argument #1 to 'pack' (invalid format option 'y')"},
    {"struct.pack('i33', 1)", "-user_script:1: integral size 33 is larger than limit of 32"},
    {"struct.pack('!3 i', 1)", "-user_script:1: alignment 3 is not a power of 2"},
    {"struct.pack('i99999999999', 1)", "-user_script:1: integral size overflow"},
    {"struct.pack('i')", "-user_script:1: bad argument #2 to 'pack' (number expected, got nil)"},
    {"struct.unpack('i', 'ab')",
     "-user_script:1: bad argument #2 to 'unpack' (data string too short)"},
    {"struct.unpack('s', 'ab')", "-user_script:1: unfinished string in data"},
    {"struct.unpack('c0', 'ab')", "-user_script:1: format 'c0' needs a previous size"},
    {"struct.unpack('b', 'ab', 0)",
     "-user_script:1: bad argument #3 to 'unpack' (offset must be 1 or greater)"},
    {"struct.unpack('b', 'ab', 3)",
     "-user_script:1: bad argument #2 to 'unpack' (data string too short)"},
    {"math.random(5, 1)", "-user_script:1: bad argument #2 to 'random' (interval is empty)"},
    {"(function() math.randomseed(42) return math.random(1000) .. ' ' .. math.random(10, 20) .. ' "
     "' .. math.random() end)()",
     "745 13 0.11108528222474"},
    {"collectgarbage('count') > 0", "true"},
    {"string.format('%5.2f|%-5s|%q', 1.234, 'a', 'b\"')", " 1.23|a    |\"b\\\"\""},
    {"('a,b,c'):gsub(',', ';')", "a;b;c"},
    {"('hello world'):match('^(%w+)')", "hello"},
    {"tostring(('x'):find('')) .. tostring(('x'):find('', 10)) .. tostring((''):find(''))", "121"},
    {"string.rep('ab', 3) .. string.rep('x', 0) .. string.rep('x', -1)", "ababab"},
    {"string.gsub('abc', '%w', '%0%0')", "aabbcc"},
    {"string.gsub('abc', '%w', {a = '1', b = true})",
     "-user_script:1: invalid replacement value (a boolean)"},
    {"string.gsub('abc', '%w', function(c) return nil end)", "abc"},
    {"string.gsub('abc', 'b', '%2')", "-user_script:1: invalid capture index"},
    {"string.gsub('abc', 'b', {b = {}})", "-user_script:1: invalid replacement value (a table)"},
    {"string.find('a+b', '+', 1, true)", "2"},
    {"string.find('abc', '[a')", "-user_script:1: malformed pattern (missing ']')"},
    {"string.find('abc', '%')", "-user_script:1: malformed pattern (ends with '%')"},
    {"string.find('abc', '(a')", "-user_script:1: unfinished capture"},
    {"string.find('abc', 'a)')", "nil"},
    {"string.find('abc', '%1')", "-user_script:1: invalid capture index"},
    {"string.find('abc', '%f')", "-user_script:1: missing '[' after '%f' in pattern"},
    {"string.find('abc', '%b')", "-user_script:1: unbalanced pattern"},
    {"unpack({1, 2, 3})", "1"},
};

TEST_F(Libraries, AnswerAsThoseOfRedis) {
  const std::string hex =
      "local function hex(s) "
      "return (s:gsub('.', function(c) return string.format('%02x', c:byte()) end)) end ";
  for (const auto& [expression, text] : kExpressions) {
    std::string reply = run(hex + "return tostring(" + expression + ")");
    if (reply.starts_with("-ERR ")) reply = "-" + reply.substr(5, reply.find(" script: ") - 5);
    if (reply.starts_with('$')) reply.erase(0, reply.find(' ') + 1);
    std::string expected;
    for (const char c : std::string_view(text)) expected += c == '\n' ? ' ' : c;
    EXPECT_EQ(reply, expected) << expression;
  }
}

// A script that shows the results of all pattern functions.
constexpr std::string_view kShowsMatches = R"(
  local text, pattern, init = ARGV[1], ARGV[2], tonumber(ARGV[3])
  local shown = {}
  local function show(...)
    for i = 1, select('#', ...) do shown[#shown + 1] = tostring((select(i, ...))) end
    shown[#shown + 1] = ';'
  end
  show(pcall(string.find, text, pattern, init))
  show(pcall(string.match, text, pattern, init))
  show(pcall(string.gsub, text, pattern, '<%0>'))
  show(pcall(string.gsub, text, pattern, '%1', 2))
  show(pcall(function() for a, b in string.gmatch(text, pattern) do show(a, b) end end))
  return table.concat(shown, ',')
)";

// Runs it with Lua's own string library.
std::string shown_by_lua(lua_State* lua, const std::vector<std::string>& arguments) {
  lua_newtable(lua);
  for (size_t i = 0; i < arguments.size(); ++i) {
    lua_pushlstring(lua, arguments[i].data(), arguments[i].size());
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
  lua_setglobal(lua, "ARGV");
  EXPECT_EQ(luaL_loadbuffer(lua, kShowsMatches.data(), kShowsMatches.size(), "@user_script"), 0);
  EXPECT_EQ(lua_pcall(lua, 0, 1, 0), 0);
  size_t size = 0;
  const char* const bytes = lua_tolstring(lua, -1, &size);
  std::string shown(bytes, size);
  lua_pop(lua, 1);
  return shown;
}

TEST_F(Libraries, PatternsMatchAsInLua) {
  lua_State* const lua = luaL_newstate();
  for (const lua_CFunction open : {luaopen_base, luaopen_string, luaopen_table}) {
    ASSERT_EQ(lua_cpcall(lua, open, nullptr), 0);
  }
  Random random(1);
  const std::string_view pieces[] = {"a", "b", ".",    "%a",     "%d", "[ab]", "[^a]", "[a-c%d]",
                                     "*", "+", "-",    "?",      "(",  ")",    "()",   "%1",
                                     "^", "$", "%b()", "%f[%w]", "%",  "[",    "%(",   "]"};
  const std::string_view letters("ab1(). \0", 8);
  for (int round = 0; round < 3'000; ++round) {
    std::string text;
    for (uint64_t i = random.below(10); i > 0; --i) text += letters[random.below(letters.size())];
    std::string pattern;
    for (uint64_t i = random.below(7); i > 0; --i)
      pattern += pieces[random.below(std::size(pieces))];
    arguments_ = {text, pattern, std::to_string(static_cast<int64_t>(random.below(20)) - 10)};
    std::string reply;
    ASSERT_EQ(run_for(std::chrono::hours(1), std::string(kShowsMatches), reply), Ending::kDone)
        << reply;
    const size_t begin = reply.find("\r\n") + 2;
    ASSERT_EQ(reply.substr(begin, reply.size() - begin - 2), shown_by_lua(lua, arguments_))
        << "'" << text << "' with '" << pattern << "' from " << arguments_[2];
  }
  lua_close(lua);
}

}  // namespace
}  // namespace ram::script
