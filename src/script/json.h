// JSON, for cjson (cjson.cc): functions that a script calls.
//
// Source: RFC 8259. Extensions and error messages follow lua-cjson 2.1 (M. Pulford), which Redis
// uses.
#pragma once

struct lua_State;

namespace ram::script {

// From a value to text, and back.
int encode_json(lua_State* lua);
int decode_json(lua_State* lua);

}  // namespace ram::script
