// Detects which commands in one connection's pipeline may touch the same keys.
//
// Each key hashes to one of a few hundred bits. One set of bits is for the pending reads, and one
// for the pending writes. A set is cleared all at once, when no command of its kind is pending. A
// shared bit, or one left from a finished command, only makes a command wait longer than necessary.
//
// Not thread-safe.
#pragma once

#include <bitset>
#include <cstdint>
#include <functional>
#include <string_view>

namespace ram::resp {

// The keys of the pending reads, or of the pending writes. Commands are numbered, and all up to
// `done` have their replies.
class PendingKeys {
 public:
  void begin(uint64_t number, uint64_t done) {
    if (!has_any(done)) bits_.reset();
    last_ = number;
  }
  // Adds a key of the command that began last.
  void add(std::string_view key) { bits_.set(bit_of(key)); }

  bool has_any(uint64_t done) const { return last_ > done; }
  // Requires: has_any().
  bool may_have(std::string_view key) const { return bits_[bit_of(key)]; }

 private:
  static constexpr size_t kBits = 512;  // a cache line

  static size_t bit_of(std::string_view key) { return std::hash<std::string_view>()(key) % kBits; }

  std::bitset<kBits> bits_;
  uint64_t last_ = 0;
};

}  // namespace ram::resp
