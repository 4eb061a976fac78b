#include "resp/protocol/redis_string.h"

#include <lzf.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "resp/protocol/numbers.h"

namespace ram::resp {
namespace {

using std::string_view;

constexpr uint8_t kString = 0;       // the type
constexpr uint16_t kVersion = 9;     // of Redis 5 and 6: a server refuses one above its own
constexpr size_t kVersionBytes = 2;  // behind the value, and then
constexpr size_t kSumBytes = 8;
// What Redis does not try to shorten, and what it would take too long here.
constexpr size_t kIntegerBytesMax = 11;
constexpr size_t kPlainBytesMax = 20;
constexpr size_t kCompressedBytesMax = size_t{1} << 20;

// The two highest bits of the first byte say how a length is written; or, with both of them, that
// the rest of it names an encoding.
constexpr uint8_t kIn14Bits = 0x40;
constexpr uint8_t kIn32Bits = 0x80;
constexpr uint8_t kIn64Bits = 0x81;
constexpr uint8_t kEncoded = 0xc0;
enum Encoding : uint8_t { kInt8 = 0xc0, kInt16 = 0xc1, kInt32 = 0xc2, kLzf = 0xc3 };

// ---- bytes ----

// CRC-64 by Jones, lowest bit first.
uint64_t sum_of(string_view bytes) {
  static constexpr auto kSums = [] {
    std::array<uint64_t, 256> sums{};
    for (uint64_t byte = 0; byte < sums.size(); ++byte) {
      uint64_t sum = byte;
      for (int bit = 0; bit < 8; ++bit) {
        sum = (sum & 1U) != 0 ? sum >> 1U ^ 0x95ac9329ac4bc9b5 : sum >> 1U;
      }
      sums[byte] = sum;
    }
    return sums;
  }();
  uint64_t sum = 0;
  for (const char byte : bytes) sum = kSums[(sum ^ static_cast<uint8_t>(byte)) & 255U] ^ sum >> 8U;
  return sum;
}

// The lowest byte first, but in lengths.
void append_low_first(std::string& out, uint64_t number, size_t bytes) {
  for (; bytes > 0; --bytes, number >>= 8U) out.push_back(static_cast<char>(number & 255U));
}

uint64_t high_first(string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes) number = number << 8U | static_cast<uint8_t>(byte);
  return number;
}

uint64_t low_first(string_view bytes) {
  std::string turned(bytes);
  std::ranges::reverse(turned);
  return high_first(turned);
}

// Takes so many from the front, if there are.
std::optional<string_view> take(string_view& bytes, uint64_t count) {
  if (count > bytes.size()) return std::nullopt;
  const string_view taken = bytes.substr(0, count);
  bytes.remove_prefix(count);
  return taken;
}

// ---- writing ----

void append_length(std::string& out, size_t length) {
  if (length < 64) {
    out.push_back(static_cast<char>(length));
  } else if (length < 1U << 14U) {
    out.push_back(static_cast<char>(kIn14Bits | length >> 8U));
    out.push_back(static_cast<char>(length & 255U));
  } else {
    static_assert(kValueBytesMax <= UINT32_MAX);
    out.push_back(static_cast<char>(kIn32Bits));
    for (const unsigned shift : {24U, 16U, 8U, 0U}) {
      out.push_back(static_cast<char>(length >> shift & 255U));
    }
  }
}

bool append_integer(std::string& out, string_view value) {
  if (value.size() > kIntegerBytesMax) return false;
  const std::optional<int64_t> number = parse_i64(value);
  if (!number || !std::in_range<int32_t>(*number)) return false;
  const auto [encoding, bytes] = std::in_range<int8_t>(*number)    ? std::pair(kInt8, 1U)
                                 : std::in_range<int16_t>(*number) ? std::pair(kInt16, 2U)
                                                                   : std::pair(kInt32, 4U);
  out.push_back(static_cast<char>(encoding));
  append_low_first(out, static_cast<uint64_t>(*number), bytes);
  return true;
}

// If that saves more than it costs.
bool append_compressed(std::string& out, string_view value) {
  if (value.size() <= kPlainBytesMax || value.size() > kCompressedBytesMax) return false;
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

// ---- reading ----

std::optional<uint64_t> take_length(string_view& bytes) {
  const std::optional<string_view> first = take(bytes, 1);
  if (!first) return std::nullopt;
  const auto head = static_cast<uint8_t>(first->front());
  if (head < kIn14Bits) return head;
  size_t more = 0;
  if (head < kIn32Bits) {
    more = 1;
  } else if (head == kIn32Bits) {
    more = 4;
  } else if (head == kIn64Bits) {
    more = 8;
  } else {
    return std::nullopt;
  }
  const std::optional<string_view> rest = take(bytes, more);
  if (!rest) return std::nullopt;
  const uint64_t above = head < kIn32Bits ? uint64_t{head & 63U} << 8U : 0;
  return above | high_first(*rest);
}

Status damaged() {
  return Status::invalid("Bad data format");
}
Status too_long() {
  return Status::invalid("string exceeds maximum allowed size (" + std::to_string(kValueBytesMax) +
                         " bytes)");
}

Result<std::string> read_integer(uint8_t encoding, string_view bytes) {
  const size_t size = size_t{1} << (encoding - kInt8);
  const std::optional<string_view> digits = take(bytes, size);
  if (!digits) return damaged();
  const auto unused = static_cast<unsigned>(64 - 8 * size);
  return std::to_string(static_cast<int64_t>(low_first(*digits) << unused) >> unused);
}

Result<std::string> read_compressed(string_view bytes) {
  const std::optional<uint64_t> size = take_length(bytes);
  const std::optional<uint64_t> length = size ? take_length(bytes) : std::nullopt;
  const std::optional<string_view> shorter = length ? take(bytes, *size) : std::nullopt;
  if (!shorter || shorter->empty()) return damaged();
  if (*length > kValueBytesMax) return too_long();
  std::string value(*length, '\0');
  const unsigned got = lzf_decompress(shorter->data(), static_cast<unsigned>(shorter->size()),
                                      value.data(), static_cast<unsigned>(value.size()));
  if (got != value.size()) return damaged();
  return value;
}

Result<std::string> read_string(string_view bytes) {
  if (bytes.empty()) return damaged();
  const auto head = static_cast<uint8_t>(bytes.front());
  if (head > kLzf) return damaged();
  if (head >= kEncoded) {
    bytes.remove_prefix(1);
    return head == kLzf ? read_compressed(bytes) : read_integer(head, bytes);
  }
  const std::optional<uint64_t> length = take_length(bytes);
  const std::optional<string_view> value = length ? take(bytes, *length) : std::nullopt;
  if (!value) return damaged();
  if (value->size() > kValueBytesMax) return too_long();
  return std::string(*value);
}

// What Redis has besides strings, by the numbers of its types. Redis and Valkey keep adding
// numbers, so one that is missing here is not a sign of damage.
string_view other_type(uint8_t type) {
  static constexpr string_view kTypes[] = {"",
                                           "a list",
                                           "a set",
                                           "a sorted set",
                                           "a hash",
                                           "a sorted set",
                                           "a module's value",
                                           "a module's value",
                                           "",
                                           "a hash",
                                           "a list",
                                           "a set",
                                           "a sorted set",
                                           "a hash",
                                           "a list",
                                           "a stream",
                                           "a hash",
                                           "a sorted set",
                                           "a list",
                                           "a stream",
                                           "a set",
                                           "a stream",
                                           "a hash",
                                           "a hash",
                                           "a hash",
                                           "a hash"};
  return type < std::size(kTypes) ? kTypes[type] : string_view();
}

}  // namespace

std::string to_redis(string_view value) {
  std::string out(1, static_cast<char>(kString));
  if (!append_integer(out, value) && !append_compressed(out, value)) {
    append_length(out, value.size());
    out.append(value);
  }
  seal(out, kVersion);
  return out;
}

void seal(std::string& bytes, uint16_t version) {
  append_low_first(bytes, version, kVersionBytes);
  append_low_first(bytes, sum_of(bytes), kSumBytes);
}

Result<std::string> from_redis(string_view payload) {
  if (payload.size() < kVersionBytes + kSumBytes ||
      sum_of(payload.substr(0, payload.size() - kSumBytes)) !=
          low_first(payload.substr(payload.size() - kSumBytes))) {
    return Status::invalid("DUMP payload version or checksum are wrong");
  }
  payload.remove_suffix(kVersionBytes + kSumBytes);
  const std::optional<string_view> type = take(payload, 1);
  if (!type) return damaged();
  const auto number = static_cast<uint8_t>(type->front());
  if (number == kString) return read_string(payload);
  const string_view name = other_type(number);
  return Status::invalid("this is " + std::string(name.empty() ? "not a string" : name) +
                         "; values of ram are strings");
}

}  // namespace ram::resp
