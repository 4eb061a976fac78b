// Scripts' replies and errors. Each expected one was recorded from redis-server 7.0.
#include "script/interpreter.h"

#include <gtest/gtest.h>

#include "script/testing/test_support.h"

namespace ram::script {
namespace {

class Interpreting : public ScriptTest {};

TEST_F(Interpreting, ValuesBecomeReplies) {
  EXPECT_EQ(run("return 3.99"), ":3");
  EXPECT_EQ(run("return -3.99"), ":-3");
  EXPECT_EQ(run("return 1e300"), ":-9223372036854775808");
  EXPECT_EQ(run("return 'a\\r\\nb'"), "$4 a b");
  EXPECT_EQ(run("return"), "$-1");
  EXPECT_EQ(run("return {1, 2, 3.9, 'x', nil, 4}"), "*4 :1 :2 :3 $1 x");
  EXPECT_EQ(run("return {1, {2, {3}}, true, false}"), "*4 :1 *2 :2 *1 :3 :1 $-1");
  EXPECT_EQ(run("return {ok = 'fi\\nne'}"), "+fi ne");
  EXPECT_EQ(run("return {err = 'plain'}"), "-plain");
  EXPECT_EQ(run("return redis.error_reply('plain')"), "-ERR plain");
  EXPECT_EQ(run("return redis.error_reply('-WORD plain')"), "-WORD plain");
  EXPECT_EQ(run("return redis.status_reply('fine')"), "+fine");
  EXPECT_EQ(run("return {double = 0.1}"), "$19 0.10000000000000001");
  EXPECT_EQ(run("return {map = {a = 1}}"), "*2 $1 a :1");
  EXPECT_EQ(run("return {set = {a = true}}"), "*1 $1 a");
  EXPECT_EQ(run("return {big_number = '12'}"), "$2 12");
  EXPECT_EQ(run("return {verbatim_string = {format = 'txt', string = 'a'}}"), "$1 a");
  EXPECT_EQ(run("redis.setresp(3) return {true, false, nil}"), "*2 :1 :0");
}

TEST_F(Interpreting, ValuesBecomeRepliesOfResp3) {
  version_ = 3;
  EXPECT_EQ(run("return {1, false, true}"), "*3 :1 _ :1");
  EXPECT_EQ(run("redis.setresp(3) return {true, false}"), "*2 #t #f");
  EXPECT_EQ(run("return {double = 3.5}"), ",3.5");
  EXPECT_EQ(run("return {map = {a = 1}}"), "%1 $1 a :1");
  EXPECT_EQ(run("return {set = {a = true}}"), "~1 $1 a");
  EXPECT_EQ(run("return {big_number = '12'}"), "(12");
  EXPECT_EQ(run("return {verbatim_string = {format = 'txt', string = 'a'}}"), "=5 txt:a");
}

TEST_F(Interpreting, KeysAndArgumentsAreThere) {
  keys_ = {"k", ""};
  arguments_ = {std::string("a\0b", 3)};
  EXPECT_EQ(run("return {#KEYS, KEYS[1], KEYS[2], #ARGV[1]}"), "*4 :2 $1 k $0  :3");
  keys_.clear();
  EXPECT_EQ(run("return {#KEYS, #ARGV}"), "*2 :0 :1");
}

TEST_F(Interpreting, WhatAScriptDoesToKeysAndArgumentsIsGoneForTheNext) {
  keys_ = arguments_ = {"a", "b"};
  for (const std::string name : {"KEYS", "ARGV"}) {
    for (const std::string edit :
         {"t[1] = nil", "t[2] = {}", "t[3] = 'c'", "t.x = 1", "t[0] = 1", "table.remove(t, 1)",
          "t[1] = nil t[2] = nil t.x = 1 t.x = nil", "setmetatable(t, {__index = {x = 1}})"}) {
      std::string script = "local t = " + name + " ";
      script += edit;
      EXPECT_EQ(run(script), "$-1");
      EXPECT_EQ(run("local t, all = " + name +
                    ", '' for k, v in pairs(t) do all = all .. k .. v end "
                    "return {all, #t, tostring(t.x)}"),
                "*3 $4 1a2b :2 $3 nil")
          << name << ": " << edit;
    }
  }
}

TEST_F(Interpreting, CommandsAreCalled) {
  EXPECT_EQ(run("return redis.call('set', 'k', 3.14, 10)"), "+OK");
  EXPECT_EQ(host_.calls.back(), (std::vector<std::string>{"set", "k", "3.14", "10"}));
  host_.answer = [](Words) { return "*4\r\n$1\r\na\r\n:7\r\n$-1\r\n*-1\r\n"; };
  EXPECT_EQ(run("local r = redis.call('x') return {r[1], r[2], tostring(r[3]), tostring(r[4])}"),
            "*4 $1 a :7 $5 false $5 false");
  EXPECT_EQ(host_.versions.back(), 2);
  host_.answer = [](Words) { return "%1\r\n+a\r\n,1.5\r\n"; };
  EXPECT_EQ(run("redis.setresp(3) local r = redis.call('x') local k, v = next(r.map) "
                "return {k.ok, tostring(v.double)}"),
            "*2 $1 a $3 1.5");
  EXPECT_EQ(host_.versions.back(), 3);
  host_.answer = [](Words) { return "*5\r\n_\r\n#t\r\n(12\r\n=5\r\ntxt:a\r\n~1\r\n$1\r\nm\r\n"; };
  EXPECT_EQ(run("local r = redis.call('x') return {tostring(r[1]), r[2], r[3].big_number, "
                "r[4].verbatim_string.string, r[4].verbatim_string.format, r[5].set.m}"),
            "*6 $3 nil :1 $2 12 $1 a $3 txt :1");
}

TEST_F(Interpreting, ErrorsOfCommandsAreRaisedOrGiven) {
  host_.answer = [](Words) { return "-ERR no such thing\r\n"; };
  EXPECT_EQ(run("return redis.call(\"nosuch\")"),
            "-ERR no such thing script: 2218effcac8108416909801acfb39c080a85adfa, on "
            "@user_script:1.");
  EXPECT_EQ(run("return redis.pcall('nosuch')"), "-ERR no such thing");
  EXPECT_EQ(run("return redis.pcall('nosuch').err"), "$17 ERR no such thing");
  EXPECT_EQ(run("return {pcall(redis.call, 'nosuch')}"), "*2 $-1 $17 ERR no such thing");
  EXPECT_EQ(value("redis.call()"),
            "-ERR Please specify at least one argument for this redis lib call");
  EXPECT_EQ(value("redis.call('set', {})"),
            "-ERR Lua redis lib command arguments must be strings or integers");
}

TEST_F(Interpreting, ErrorsSayWhere) {
  EXPECT_EQ(run("error(\"boom\")"),
            "-ERR user_script:1: boom script: 872b3fcb081448525c6141cdfa3df8374d30d162, on "
            "@user_script:1.");
  EXPECT_EQ(run("\n\nerror({err = 'MY boom'})").substr(0, 17), "-MY boom script: ");
  EXPECT_NE(run("\n\nerror({err = 'MY boom'})").find(", on @user_script:3."), std::string::npos);
  EXPECT_EQ(value("error()"), "-ERR nil");
  EXPECT_EQ(value("error({1})"), "-ERR a script raised a table without 'err'");
  EXPECT_EQ(run("syntax error here"),
            "-ERR Error compiling script (new function): user_script:1: '=' expected near 'error'");
  EXPECT_EQ(run("return {pcall(error, 'a')}"), "*2 $-1 $1 a");
  EXPECT_EQ(run("return {pcall(function() error({err = 'X y'}) end)}"), "*2 $-1 $3 X y");
  EXPECT_EQ(run("return {pcall(function() error('s') end)}"), "*2 $-1 $16 user_script:1: s");
  EXPECT_EQ(run("return {select('#', pcall(error)), (pcall(function() return 1 end))}"),
            "*2 :2 :1");
}

TEST_F(Interpreting, TheTableRedisHasWhatScriptsUse) {
  EXPECT_EQ(value("redis.sha1hex('')"), "da39a3ee5e6b4b0d3255bfef95601890afd80709");
  EXPECT_EQ(value("redis.sha1hex()"), "-ERR wrong number of arguments");
  EXPECT_EQ(value("redis.REDIS_VERSION"), "7.0.15");
  EXPECT_EQ(value("redis.REDIS_VERSION_NUM"), ":458767");
  EXPECT_EQ(value("redis.setresp(4)"), "-ERR RESP version must be 2 or 3.");
  EXPECT_EQ(value("redis.log(9, 'x')"), "-ERR Invalid debug level.");
  EXPECT_EQ(value("redis.log(redis.LOG_WARNING, 'a', {}, 2)"), "$-1");
  EXPECT_EQ(host_.lines, (std::vector<std::string>{"2 a 2"}));
  EXPECT_EQ(value("{redis.acl_check_cmd('get'), redis.acl_check_cmd('set')}"), "*2 :1 $-1");
  EXPECT_EQ(value("redis.acl_check_cmd('nosuch')"),
            "-ERR Invalid command passed to redis.acl_check_cmd()");
  EXPECT_EQ(value("{redis.breakpoint(), redis.replicate_commands(), redis.debug('x')}"),
            "*2 $-1 :1");
  EXPECT_EQ(value("redis.set_repl(redis.REPL_ALL)"), "$-1");
  EXPECT_EQ(value("redis.set_repl(99)"),
            "-ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

TEST_F(Interpreting, WhatIsNotTheScriptsOwnIsReadOnly) {
  const std::string refused = "-ERR user_script:1: Attempt to modify a readonly table";
  for (const char* const attempt :
       {"x = 1", "string = 1", "string.x = 1", "_G.x = 1", "redis.call = 1", "KEYS = 1",
        "getmetatable('').__index = 1", "getmetatable('').__index.len = 1"}) {
    EXPECT_TRUE(run(attempt).starts_with(refused)) << attempt << ": " << run(attempt);
  }
  for (const char* const attempt :
       {"rawset(_G, 'x', 1)", "rawset(string, 'x', 1)", "setmetatable(_G, nil)",
        "table.insert(redis, 1)", "table.remove(redis)", "table.sort(redis)"}) {
    EXPECT_TRUE(run(attempt).starts_with("-ERR Attempt to modify a readonly table"))
        << attempt << ": " << run(attempt);
  }
  EXPECT_EQ(value("x"),
            "-ERR user_script:1: Script attempted to access nonexistent global variable 'x'");
  EXPECT_EQ(value("rawget(_G, 'x')"), "$-1");
  EXPECT_EQ(value("('abc'):rep(2)"), "abcabc");
}

TEST_F(Interpreting, TheGlobalsAreThoseOfRedis) {
  EXPECT_EQ(
      run("local t = {} for k in pairs(_G) do t[#t + 1] = k end table.sort(t) "
          "return table.concat(t, ' ')"),
      "$259 ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error "
      "gcinfo getmetatable ipairs load loadstring math next os pairs pcall rawequal rawget "
      "rawset redis select server setmetatable string struct table tonumber tostring type unpack "
      "xpcall");
}

TEST_F(Interpreting, NothingIsLeftForTheNextScript) {
  EXPECT_EQ(run("ARGV[1] = 'x' cjson.encode_max_depth(1) collectgarbage('stop') return 1"), ":1");
  EXPECT_EQ(run("return {ARGV[1], cjson.encode({{}})}"), "*0");
  EXPECT_EQ(value("cjson.encode({{}})"), "[{}]");
}

TEST_F(Interpreting, BytecodeIsText) {
  EXPECT_EQ(run("local f, why = loadstring(string.dump(function() return 7 end)) "
                "return {type(f), why}"),
            "*2 $3 nil $53 [string \"\x1bLuaQ\"]:1: unexpected symbol near 'char(27)'");
  EXPECT_TRUE(run("\x1bLua").starts_with("-ERR Error compiling script"));
  EXPECT_EQ(value("loadstring('return 5')()"), ":5");
  EXPECT_EQ(run("local n = 0 return load(function() n = n + 1 return ({'return', ' 6'})[n] end)()"),
            ":6");
}

TEST_F(Interpreting, WhetherItIsAScriptIsKnownWithoutRunningIt) {
  std::string reply;
  EXPECT_EQ(interpreter_.check(*Program::read("redis.call('x')"), kNever, reply), Ending::kDone);
  EXPECT_EQ(reply, "");
  EXPECT_EQ(interpreter_.check(*Program::read("x x"), kNever, reply), Ending::kFailed);
  EXPECT_EQ(reply,
            "-ERR Error compiling script (new function): user_script:1: '=' expected near 'x'\r\n");
  EXPECT_TRUE(host_.calls.empty());
}

TEST(Programs, TheFirstLineMayHaveFlags) {
  const Result<Program> program = Program::read("#!lua flags=no-writes,allow-oom\nreturn 1");
  ASSERT_TRUE(program.ok());
  EXPECT_TRUE(program->has_flags && program->no_writes);
  EXPECT_EQ(program->source.substr(program->code_begins), "\nreturn 1");
  EXPECT_FALSE(Program::read("#!lua\nreturn 1")->no_writes);
  EXPECT_FALSE(Program::read("return 1")->has_flags);
  const auto why = [](const char* source) { return Program::read(source).status().message(); };
  EXPECT_EQ(why("#!lua flags=bad\n"), "Unexpected flag in script shebang: bad");
  EXPECT_EQ(why("#!py\n"), "Unexpected engine in script shebang: #!py");
  EXPECT_EQ(why("#!lua x=1\n"), "Unknown lua shebang option: x=1");
  EXPECT_EQ(why("#!lua"), "Invalid script shebang");
}

}  // namespace
}  // namespace ram::script
