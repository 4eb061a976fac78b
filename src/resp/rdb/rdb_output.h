// The encodings of lengths and strings in the RDB format, and its checksum.
//
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ram::resp::rdb {

// Continues `sum`, which starts at 0, over `bytes`. It is CRC-64/Jones, lowest bit first.
uint64_t crc64(uint64_t sum, std::string_view bytes);

void append_little_endian(std::string& out, uint64_t number, size_t bytes);
void append_big_endian(std::string& out, uint64_t number, size_t bytes);
void append_length(std::string& out, uint64_t length);
// Picks the encoding as Redis does, but compresses nothing above 1 MiB.
void append_string(std::string& out, std::string_view value);

}  // namespace ram::resp::rdb
