// The commands that took longest of late: what SLOWLOG shows.
//
// A command takes from when it was read until its reply is made, a write so as long as its
// majority. Of its words only the name and the first key are kept: the rest may be large, or
// secret.
//
// Loop thread of the front only.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "resp/registry/command.h"

namespace ram::resp {

// What a command keeps for that while it waits.
class Said {
 public:
  Said() = default;
  Said(const Command& command, Words words);

  // As Redis shows words: of what is left out, how much there is.
  std::vector<std::string> words(const Command& command) const;

 private:
  uint32_t count_ = 0;      // of all words
  uint16_t key_bytes_ = 0;  // of the first key, which may be cut
  std::array<char, 42> key_{};
};

class SlowLog {
 public:
  struct Entry {
    uint64_t id;
    int64_t at;  // in seconds since 1970
    int64_t microseconds;
    std::vector<std::string> words;
    std::string address;  // of the client
    std::string name;
  };

  bool is_slow(Duration took) const { return took >= slower_than_; }
  void add(Entry entry);
  void clear() { entries_.clear(); }
  // The latest first.
  const std::deque<Entry>& entries() const { return entries_; }

  // In microseconds; negative: never.
  void set_slower_than(int64_t microseconds);
  void set_max(size_t entries);

 private:
  Duration slower_than_ = std::chrono::milliseconds(10);
  size_t max_ = 128;
  uint64_t next_id_ = 0;
  std::deque<Entry> entries_;
};

}  // namespace ram::resp
