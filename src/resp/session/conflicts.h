// Which commands of one connection may touch the same keys.
//
// Each key falls into one of some hundred bits, which are set for the reads, and for the writes,
// that are under way. They are taken back all at once, when none of that kind is any more: keys
// that share a bit, or were done with earlier, only wait longer than they must.
//
// Not thread-safe.
#pragma once

#include <bitset>
#include <cstdint>
#include <functional>
#include <string_view>

namespace ram::resp {

// The keys of one kind of commands. These are numbered, and all up to `done` are answered.
class PendingKeys {
 public:
  void begin(uint64_t number, uint64_t done) {
    if (!has_any(done)) bits_.reset();
    last_ = number;
  }
  // Of the command that began last.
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
