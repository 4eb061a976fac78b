#include "resp/rdb/rdb_output.h"

#include <lzf.h>

#include <array>
#include <bit>
#include <cstring>
#include <optional>
#include <utility>

#include "resp/protocol/numbers.h"
#include "resp/rdb/rdb_format.h"

namespace ram::resp::rdb {
namespace {

constexpr size_t kIntegerBytesMax = 11;
constexpr size_t kPlainBytesMax = 20;
// Compressing more would delay other clients.
constexpr size_t kCompressedBytesMax = size_t{1} << 20;

// Entry 256 * n + b is the CRC of the byte b and n zero bytes ("slicing by 8").
constexpr auto kCrcTable = [] {
  std::array<uint64_t, size_t{8} * 256> sums{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t sum = byte;
    for (int bit = 0; bit < 8; ++bit) {
      sum = (sum & 1U) != 0 ? sum >> 1U ^ 0x95ac9329ac4bc9b5 : sum >> 1U;
    }
    sums[byte] = sum;
  }
  for (size_t i = 256; i < sums.size(); ++i) {
    sums[i] = sums[sums[i - 256] & 255U] ^ sums[i - 256] >> 8U;
  }
  return sums;
}();

bool append_integer(std::string& out, std::string_view value) {
  if (value.size() > kIntegerBytesMax) return false;
  const std::optional<int64_t> number = parse_i64(value);
  if (!number || !std::in_range<int32_t>(*number)) return false;
  const auto [encoding, bytes] = std::in_range<int8_t>(*number)    ? std::pair(kInt8, 1U)
                                 : std::in_range<int16_t>(*number) ? std::pair(kInt16, 2U)
                                                                   : std::pair(kInt32, 4U);
  out.push_back(static_cast<char>(encoding));
  append_little_endian(out, static_cast<uint64_t>(*number), bytes);
  return true;
}

// Returns false, and appends nothing, if compression does not make the value shorter.
[[gnu::noinline]] bool append_compressed(std::string& out, std::string_view value) {
  if (value.size() > kCompressedBytesMax) return false;
  std::string shorter(value.size() - 4, '\0');
  const unsigned size = lzf_compress(value.data(), static_cast<unsigned>(value.size()),
                                     shorter.data(), static_cast<unsigned>(shorter.size()));
  if (size == 0) return false;
  out.push_back(static_cast<char>(kLzf));
  append_length(out, size);
  append_length(out, value.size());
  out.append(shorter, 0, size);
  return true;
}

}  // namespace

uint64_t crc64(uint64_t sum, std::string_view bytes) {
  const uint64_t* const table = kCrcTable.data();
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    static_assert(std::endian::native == std::endian::little);
    uint64_t eight = 0;
    std::memcpy(&eight, bytes.data(), sizeof eight);
    sum ^= eight;
    uint64_t next = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < 8; ++i) {
      next ^= table[256 * (7 - i) + (sum >> (8 * i) & 255U)];
    }
    sum = next;
  }
  for (const char byte : bytes) sum = table[(sum ^ static_cast<uint8_t>(byte)) & 255U] ^ sum >> 8U;
  return sum;
}

void append_little_endian(std::string& out, uint64_t number, size_t bytes) {
  for (; bytes > 0; --bytes, number >>= 8U) out.push_back(static_cast<char>(number & 255U));
}

void append_big_endian(std::string& out, uint64_t number, size_t bytes) {
  while (bytes-- > 0) out.push_back(static_cast<char>(number >> (8 * bytes) & 255U));
}

void append_length(std::string& out, uint64_t length) {
  if (length < 64) {
    out.push_back(static_cast<char>(length));
  } else if (length < 1U << 14U) {
    append_big_endian(out, uint64_t{kLength14} << 8U | length, 2);
  } else {
    const bool is_long = length > UINT32_MAX;
    out.push_back(static_cast<char>(is_long ? kLength64 : kLength32));
    append_big_endian(out, length, is_long ? 8 : 4);
  }
}

[[gnu::flatten]] void append_string(std::string& out, std::string_view value) {
  if (append_integer(out, value) ||
      (value.size() > kPlainBytesMax && append_compressed(out, value)))
    return;
  append_length(out, value.size());
  out.append(value);
}

}  // namespace ram::resp::rdb
