// Normalizes what users type or paste where HOST:PORT is expected.
//
//   redis://cache-1:6379/0   10.0.0.1   "cache-1:6379"
//
// Pure functions that accept any bytes.
#pragma once

#include <string>
#include <string_view>

namespace ram {

// True if `typed` has several addresses in it: a:1,b:2 or a:1 b:2.
bool is_several_addresses(std::string_view typed);

// True if `typed` names a Unix socket: /run/redis.sock, redis.sock or unix:///run/redis.
bool is_socket_path(std::string_view typed);
// Completes a sentence that begins with such a path.
std::string advice_for_socket_path(std::string_view usual_port);

// Completes a sentence that begins with `typed`, if that has a character which only looks like
// ASCII. Otherwise returns "".
std::string advice_for_lookalike(std::string_view typed);

// Returns the HOST:PORT that was probably meant. It removes quotes, spaces and all parts of a URL
// except host and port, and adds `usual_port` if the port is missing. It leaves anything else
// unchanged, so the caller must validate the result.
std::string normalize_typed_address(std::string_view typed, std::string_view usual_port);

}  // namespace ram
