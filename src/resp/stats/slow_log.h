// The recent slow commands, for SLOWLOG.
//
// A command is timed from when it was read until its reply is written, so a write includes its
// commit. Only its name and first key are kept, because other arguments may be large or secret.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "resp/registry/command.h"

namespace ram::resp {

// What a queued command keeps in case it turns out to be slow. A value.
class SlowLogArguments {
 public:
  SlowLogArguments() = default;
  SlowLogArguments(const Command& command, Words words);

  // As Redis shows them, with a count of what is left out.
  std::vector<std::string> words(const Command& command) const;

 private:
  static constexpr uint16_t kNoKey = UINT16_MAX;

  uint32_t count_ = 0;           // of all words
  uint16_t key_bytes_ = kNoKey;  // of the first key, which may be cut
  std::array<char, 42> key_{};
};

// Thread-safe.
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

  bool is_slow(Duration took) const { return took >= slower_than_.load(std::memory_order_relaxed); }
  void add(Entry entry);
  void clear();
  size_t size() const;
  // At most `count` entries, the latest first.
  std::vector<Entry> latest(size_t count) const;

  // In microseconds; negative: never.
  void set_slower_than(int64_t microseconds);
  void set_max(size_t entries);

 private:
  std::atomic<Duration> slower_than_{std::chrono::milliseconds(10)};  // guards no other memory
  mutable std::mutex mutex_;
  size_t max_ = 128;
  uint64_t next_id_ = 0;
  std::deque<Entry> entries_;
};

}  // namespace ram::resp
