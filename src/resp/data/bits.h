// What the commands on bit arrays (value/strings/bits.h) have in common.
//
// These functions keep no state of their own.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "resp/registry/calls.h"
#include "value/strings/bits.h"

namespace ram::resp {

inline constexpr std::string_view kBadBitOffset =
    "ERR bit offset is not an integer or out of range";

// Parses a bit offset such as "100". If `width` is nonzero, also accepts "#2", meaning the third
// field of `width` bits. Returns nullopt if the offset is malformed or lies outside the longest
// string of Redis; the caller then replies with kBadBitOffset. Reads find zeros up to there.
std::optional<uint64_t> parse_bit_offset(std::string_view word, unsigned width = 0);
// Whether the fields that write lie within the longest value of ram. If not, it writes the error.
bool fields_fit(std::span<const value::BitField> fields, Reply& error);

// Counts the set bits from `first` to `last`, inclusive. Requires: the range lies within `string`.
uint64_t count_ones(const View& string, uint64_t first, uint64_t last);
// Returns the offset of the first bit equal to `wanted` from `first` to `last`, inclusive, or
// nullopt if there is none. Requires: the range lies within `string`.
std::optional<uint64_t> find_bit(const View& string, bool wanted, uint64_t first, uint64_t last);

// Adds the operation that runs `fields` on the call's key. Its answer is a list
// (value/strings/patch.h).
void add_fields(WriteCall& call, std::span<const value::BitField> fields);
// The size of the shortest string that contains all fields that write.
uint64_t size_for(std::span<const value::BitField> fields);

}  // namespace ram::resp
