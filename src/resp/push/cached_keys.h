// Which keys clients may have cached.
//
// A client is recorded when it reads a key, and removed when the key is invalidated.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace ram::resp {

class CachedKeys {
 public:
  // Beyond these limits the oldest keys are invalidated, as in Redis.
  static constexpr size_t kKeysMax = 1'000'000;
  static constexpr size_t kBytesMax = size_t{256} << 20;

  struct Evicted {
    std::string table;
    std::string key;
    std::vector<uint64_t> clients;
  };

  // Records that `client` reads the key. This may exceed the limits, until evict() is called.
  void note(std::string_view table, std::string_view key, uint64_t client);
  // The clients that have read the key. Valid until the next call.
  std::span<const uint64_t> readers(std::string_view table, std::string_view key);
  // Removes the key, and returns the clients that have read it.
  std::vector<uint64_t> take(std::string_view table, std::string_view key);
  // Removes one key if a limit is exceeded.
  std::optional<Evicted> evict();
  void clear();

  size_t size() const { return entries_.size(); }
  size_t bytes() const { return bytes_; }
  // With 0 keys, only the limit on bytes applies.
  void set_max(size_t keys, size_t bytes) {
    keys_max_ = keys;
    bytes_max_ = bytes;
  }

 private:
  // `name` is the length of the table's name, that name, and the key.
  struct Entry {
    std::string name;
    std::vector<uint64_t> clients;  // in order
  };
  using Entries = std::list<Entry>;

  // Valid until the next call.
  std::string_view name_of(std::string_view table, std::string_view key);
  static size_t bytes_of(const Entry& entry);
  std::vector<uint64_t> remove(Entries::iterator entry);

  Entries entries_;  // in the order of eviction
  std::unordered_map<std::string_view, Entries::iterator> by_name_;
  std::string name_;  // kept for its memory
  size_t bytes_ = 0;
  size_t keys_max_ = kKeysMax;
  size_t bytes_max_ = kBytesMax;
};

}  // namespace ram::resp
