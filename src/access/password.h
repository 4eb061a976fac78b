// Passwords as Redis keeps them: what is stored and compared is their SHA-256, in 64 hexadecimal
// digits.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace ram::access {

std::string hash_of(std::string_view password);
bool is_hash(std::string_view text);

// Whether `hash` is one of `hashes`. The running time does not depend on their contents.
bool is_one_of(std::string_view hash, std::span<const std::string> hashes);

// Returns `count` unguessable hexadecimal digits.
std::string random_digits(size_t count);

}  // namespace ram::access
