// A script ends at its limits, whatever it does. Without limits, these would practically never end.
#include <gtest/gtest.h>

#include "script/lua_hooks.h"
#include "script/testing/test_support.h"

namespace ram::script {
namespace {

class Limits : public ScriptTest {
 public:
  Limits() : ScriptTest(size_t{16} << 20) {}

 protected:
  // The test clock advances on each read, so the deadline is a number of clock checks.
  Ending end_of(const std::string& source) {
    std::string reply;
    const Ending ending = run_for(std::chrono::microseconds(100), source, reply);
    EXPECT_EQ(reply, "") << source;
    // The next script gets a working state.
    EXPECT_EQ(run("return 1"), ":1") << source;
    return ending;
  }

  // Counts the limit checks after `before` has ended: during `work`, and for its reply.
  int64_t looks_in(const std::string& before, const std::string& work) {
    Instant began{};
    host_.answer = [&](Words) {
      began = clock_.now();
      return "+OK\r\n";
    };
    std::string reply;
    const std::string source =
        "local function many(v) local t = {} for i = 1, 100 do t[i] = v end return t end " +
        before + " redis.call('x') " + work;
    EXPECT_EQ(run_for(std::chrono::hours(1), source, reply), Ending::kDone) << reply;
    return (clock_.now() - began) / std::chrono::microseconds(1);
  }
};

TEST_F(Limits, TimeEndsIt) {
  for (const char* const source : {
           "while true do end",
           "while true do pcall(function() while true do end end) end",
           "xpcall(function() while true do end end, function() while true do end end)",
           "local function f() return pcall(f) end while true do f() end",
           "coroutine.wrap(function() while true do end end)()",
           ("local c = coroutine.create(function() while true do pcall(coroutine.yield) end end) "
            "while true do coroutine.resume(c) end"),
           "return string.find(string.rep('a', 1000), string.rep('a*', 90) .. 'b')",
           "return string.match(string.rep('a', 1000), string.rep('.-', 90) .. 'b')",
           "return string.gsub(string.rep('a', 1000), string.rep('a?', 90) .. 'b', '')",
           "for _ in string.gmatch(string.rep('a', 1000), string.rep('a*', 90) .. 'b') do end",
           "local t = {} for i = 1, 20000 do t[i] = string.rep('a', 2000000) end table.sort(t)",
           ("local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) "
            "while true do pcall(function() return t[1] end) end"),
           "while true do redis.pcall('get', 'k') end",
           "while true do collectgarbage() end",
           "while true do cjson.decode('[1,2,3]') end",
       }) {
    EXPECT_EQ(end_of(source), Ending::kTime) << source;
  }
}

TEST_F(Limits, ALateScriptStaysCompiledWhereverItWasStopped) {
  const std::string source =
      "local n = #ARGV for i = 1, 600 do ARGV['k' .. i] = coroutine.wrap(function() "
      "return cjson.encode({i, string.rep('x', i)}) end)() end "
      "for _ in pairs(ARGV) do n = n + 1 end ARGV[2] = 'left over' return n";
  arguments_ = {"a"};
  ASSERT_EQ(run(source), ":602");
  for (int looks = 5; looks < 600; looks += 7) {
    std::string reply;
    ASSERT_EQ(run_for(std::chrono::microseconds(looks), source, reply), Ending::kTime) << looks;
    ASSERT_EQ(run(source), ":602") << looks;
    ASSERT_FALSE(interpreter_.compile_time().has_value()) << looks;
  }
}

TEST_F(Limits, TimeEndsWhatIsDoneToAListOfAnyLength) {
  // A few keys, all in the table's hash part. The table's length is the last of them.
  std::string list = "local t = {";
  for (int i = 0; i <= 22; ++i) list += "[2^" + std::to_string(i) + "] = 1, ";
  list += "} assert(#t == 2^22) ";
  for (const char* const work : {
           "table.insert({}, -2^22, 1)",
           "table.insert(t, 1, 1)",
           "table.remove(t, 1)",
           "table.foreachi(t, math.randomseed)",
           "table.sort(t, redis.debug)",
       }) {
    EXPECT_EQ(end_of(list + work), Ending::kTime) << work;
  }
  EXPECT_EQ(end_of("table.insert({}, -2^31, 1)"), Ending::kTime);
}

// Each runs a hundred steps whose time is bounded only by memory, in few instructions or none.
TEST_F(Limits, AreLookedAtBetweenStepsThatMayBeLong) {
  const std::string digits = "local s = ('0'):rep(1e5) ";
  const std::string emptied =
      "local t = {} for i = 1, 1e5 do t[i] = 1 end for i = 1, 1e5 do t[i] = nil end ";
  const struct {
    std::string before;
    std::string work;
  } cases[] = {
      {digits, "math.max(unpack(many(s)))"},
      {digits, "math.min(unpack(many(s)))"},
      {digits, "string.char(unpack(many(s)))"},
      {digits, "string.format(('%%%5d'):rep(100), unpack(many(s)))"},
      {digits, "bit.bor(0, unpack(many(s)))"},
      {digits, "struct.pack(('bfd'):rep(33) .. 'b', unpack(many(s)))"},
      {emptied, "cjson.encode(many(t))"},
      {emptied, "cmsgpack.pack(many(t))"},
      {emptied, "return many({map = t})"},
      {emptied, "for i = 1, 100 do table.maxn(t) end"},
      {emptied, "for i = 1, 100 do table.concat(t) end"},
      {emptied, "string.gsub(('x'):rep(100), '.', setmetatable(t, {__index = rawequal}))"},
      {"", "table.foreach(many(1), math.randomseed)"},
      {"", "table.sort(many(setmetatable({}, {__lt = redis.debug})))"},
      {"local t = {} for i = 1, 2e4 do t[i] = -i end", "table.sort(t)"},
      {"local s = ('\\n'):rep(1e5)", "return many({err = s})"},
      {"local s = ('%1'):rep(2e3)", "string.gsub(('x'):rep(100), '(y?)', s)"},
      {"local s = '[' .. ('x'):rep(1e5) .. ']?'", "for i = 1, 100 do string.find('', s) end"},
      {"local s = 'if a then ' .. ('elseif a then '):rep(8e3) .. 'end'", "loadstring(s)"},
      {"local f = coroutine.wrap(function() while true do coroutine.yield() end end)",
       "for i = 1, 100 do f() end"},
      {"local f = string.gmatch(('-'):rep(100), '.')", "load(f)"},
  };
  for (const auto& [before, work] : cases) EXPECT_GE(looks_in(before, work), 100) << work;
}

TEST_F(Limits, AreLookedAtSoonerOnceAStringIsLong) {
  const std::string make = "s = ('0'):rep(4e6) ";
  const std::string use = "for i = 1, 100 do local _ = s < s end ";
  const auto wrapped = [](const std::string& body) {
    return "coroutine.wrap(function() " + body + "end) ";
  };
  const struct {
    std::string before;
    std::string work;
  } cases[] = {
      {"", make + use},
      {"local f = " + wrapped(make + use), "f()"},
      {"local f = " + wrapped(make), "f() " + use},
      {"local f = " + wrapped(use), make + "f()"},
      {"local c = coroutine.create(function() " + use + "end)", make + "coroutine.resume(c)"},
  };
  for (const auto& [before, work] : cases) {
    EXPECT_GE(looks_in("collectgarbage() local s " + before, work), 30) << before << work;
  }
  // The checks are frequent only while the large value exists.
  EXPECT_LE(looks_in("collectgarbage()", "for i = 1, 1e4 do end"), 20);
}

TEST_F(Limits, MemoryEndsIt) {
  for (const char* const source : {
           "return string.rep('x', 1e9)",
           "local s = 'x' while true do s = s .. s end",
           "local s = 'x' while true do pcall(function() s = s .. s end) end",
           "local t = {} for i = 1, 1e9 do t[i] = {} end",
           ("local s = string.rep('x', 1e6) local t = {} for i = 1, 1000 do t[i] = s end "
            "return table.concat(t)"),
           "local s = string.rep('x', 1e6) local t = {} for i = 1, 1000 do t[i] = s end return t",
           "return string.gsub(string.rep('x', 1e6), 'x', string.rep('y', 1e3))",
           ("local t = ('x'):rep(999) for i = 1, 12 do t = {t, t, t, t, t} end return "
            "cjson.encode(t)"),
           ("local t = ('x'):rep(999) for i = 1, 12 do t = {t, t, t, t, t} end return "
            "cmsgpack.pack(t)"),
           "local t = ('x'):rep(999) for i = 1, 12 do t = {t, t, t, t, t} end return t",
           "cjson.encode_sparse_array(false, 0) return cjson.encode({[2000000000] = 1})",
           "return {pcall(string.rep, 'x', 1e9)}",
       }) {
    std::string reply;
    EXPECT_EQ(run_for(std::chrono::hours(1), source, reply), Ending::kMemory) << source;
    EXPECT_EQ(reply, "") << source;
    EXPECT_EQ(run("return 1"), ":1") << source;
  }
}

TEST_F(Limits, SomebodyEndsIt) {
  std::string reply;
  host_.answer = [this](Words) {
    stop_ = true;
    return "+OK\r\n";
  };
  EXPECT_EQ(run_for(std::chrono::hours(1), "while true do redis.pcall('x') end", reply),
            Ending::kStopped);
  stop_ = false;
}

TEST_F(Limits, DepthIsAnErrorOfItsOwn) {
  EXPECT_EQ(value("(function() local function f() return f() + 1 end f() end)()"),
            "-ERR user_script:1: stack overflow");
  EXPECT_EQ(value("string.find(string.rep('x', 6000), string.rep('x?', 6000))"),
            "-ERR user_script:1: pattern too complex: at most 5000 levels of recursion");
  EXPECT_NE(run("local function f() return coroutine.wrap(f)() end f()").find("stack overflow"),
            std::string::npos);
  EXPECT_NE(run("local t = {} t[1] = t return t").find("-ERR reached lua stack limit"),
            std::string::npos);
  EXPECT_NE(run("return " + std::string(1000, '(') + "1" + std::string(1000, ')'))
                .find("chunk has too many syntax levels"),
            std::string::npos);
  EXPECT_NE(run("return cmsgpack.unpack(string.rep('\\145', 100000))").find("stack overflow"),
            std::string::npos);
}

TEST_F(Limits, DepthsThatRedisAllowsWork) {
  EXPECT_EQ(value("#string.match(string.rep('a', 4000), string.rep('a?', 4000))"), ":4000");
  EXPECT_EQ(run("local function f(n) if n == 0 then return 0 end "
                "return 1 + coroutine.wrap(f)(n - 1) end return f(60)"),
            ":60");
}

TEST_F(Limits, ACommandMayHaveAsManyArgumentsAsUnpackGives) {
  EXPECT_EQ(run("local t = {} for i = 1, 7999 do t[i] = 'k' end "
                "return redis.call('del', unpack(t))"),
            "+OK");
  ASSERT_EQ(host_.calls.size(), 1);
  EXPECT_EQ(host_.calls[0].size(), 8000);
}

TEST_F(Limits, GrowingATableLooksAtTheLimits) {
  const std::string full = "local t = {} for i = 1, 65536 do t[i + 0.5] = i end";
  EXPECT_GE(looks_in(full, "t[0.25] = 1"), 256);
  // The list part shrinks, and its values move to the hash part.
  const std::string sparse =
      "local t = {} for i = 1, 65536 do t[i] = i end for i = 1, 60000 do t[i] = nil end";
  EXPECT_GE(looks_in(sparse, "t.x = 1"), 256);
}

TEST_F(Limits, AScriptEndsWhileATableGrows) {
  Instant deadline{};
  host_.answer = [&](Words) {
    deadline = clock_.now() + std::chrono::microseconds(50);
    return "+OK\r\n";
  };
  const std::string fill =
      "local t = {} for i = 1, 65536 do t[2^52 + i * 131071] = i end redis.call('x') ";
  std::string reply;
  const Instant began = clock_.now();
  ASSERT_EQ(run_for(std::chrono::hours(1), fill, reply), Ending::kDone);
  // These keys collide at the table's next size. The deadline falls into that growth.
  const Duration until_then = deadline - began;
  reply.clear();
  EXPECT_EQ(run_for(until_then, fill + "pcall(function() t[0.5] = 1 end) return 1", reply),
            Ending::kTime);
  EXPECT_EQ(run("return 1"), ":1");
}

TEST(StringHash, DependsOnEveryByte) {
  for (const size_t size : {size_t{31}, size_t{40}, size_t{64}, size_t{460}, size_t{5'000}}) {
    std::string text(size, 'a');
    const unsigned int before = hash_string(text.data(), size);
    for (char& byte : text) {
      byte = 'b';
      EXPECT_NE(hash_string(text.data(), size), before) << size;
      byte = 'a';
    }
  }
}

TEST_F(Limits, GarbageDoesNotCountWhenMostOfTheMemoryIsInUse) {
  EXPECT_EQ(run("local kept = {} for i = 1, 1400 do kept[i] = string.rep('x', 10000) .. i end "
                "for i = 1, 20000 do local garbage = kept[1]:sub(1, 1000) .. i end return #kept"),
            ":1400");
}

TEST_F(Limits, GarbageIsNoLimit) {
  EXPECT_EQ(
      run("local n = 0 for i = 1, 1000 do n = n + #string.rep('x', 1000000 + i) end return n"),
      ":1000500500");
}

}  // namespace
}  // namespace ram::script
