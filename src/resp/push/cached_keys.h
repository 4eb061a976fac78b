// Which keys clients may have cached, and which of them have changed since.
//
// A client is recorded before it reads a key, and gets one invalidation when the key changes. So no
// change after its read is missed. Reads run on the server's thread, and changes arrive on another.
//
// Memory is bounded. If invalidations cannot be delivered in time, or there are too many keys, the
// clients are told to drop their whole cache.
//
// Thread-safe. Shared, because the node may call it after the server is gone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "ram/change.h"
#include "ram/status.h"

namespace ram::resp {

class CachedKeys {
 public:
  // Beyond the first two limits the oldest keys are invalidated, as in Redis. Beyond the third,
  // which bounds the pending invalidations, all keys are.
  static constexpr size_t kKeysMax = 1'000'000;
  static constexpr size_t kBytesMax = size_t{256} << 20;
  static constexpr size_t kNewsBytesMax = size_t{16} << 20;

  // A key to invalidate.
  struct Stale {
    std::string table;
    std::string key;
    uint64_t revision = 0;          // 0: perhaps unchanged, but no longer tracked
    bool is_there = false;          // it has a new value; otherwise it was deleted
    std::vector<uint64_t> clients;  // that have read it
  };
  struct News {
    bool is_all = false;  // everything cached so far is invalid
    std::vector<Stale> stale;
    Status ended;  // not OK: no more changes will arrive
  };

  // `wake` is called from any thread when the pending News stops being empty.
  explicit CachedKeys(std::function<void()> wake) : wake_(std::move(wake)) {}
  // After this, `wake` is not called again. Call it when take_news() has no caller left.
  void close();

  // Records that `client` is about to read the key.
  void note(std::string_view table, std::string_view key, uint64_t client);
  // Adds a BCAST client for this prefix, or removes one if `by` is -1.
  void follow(std::string_view prefix, int by);

  void hear(const Result<Change>& heard);
  // Invalidates everything, because any cached key may be stale.
  void doubt() { give_up_all({}); }

  News take_news();
  // Forgets all recorded reads.
  void clear();

  size_t size() const;
  size_t bytes() const;
  // With 0 keys, only the limit on bytes applies.
  void set_max(size_t keys, size_t bytes);

 private:
  // `name` is the length of the table's name, that name, and the key.
  struct Entry {
    std::string name;
    std::vector<uint64_t> clients;  // in order
  };
  using Entries = std::list<Entry>;

  static std::string name_of(std::string_view table, std::string_view key);
  static size_t bytes_of(const Entry& entry);
  Entries::iterator find_or_add(std::string name);
  Stale take(Entries::iterator entry);
  bool is_followed(std::string_view key) const;
  void shrink();
  void add(Stale stale);
  void forget();
  void give_up_all(const Status& ended);
  template <class Work>
  void tell(Work work);

  std::function<void()> wake_;
  mutable std::mutex mutex_;
  Entries entries_;  // the oldest first
  std::unordered_map<std::string_view, Entries::iterator> by_name_;
  size_t bytes_ = 0;
  size_t keys_max_ = kKeysMax;
  size_t bytes_max_ = kBytesMax;
  std::map<std::string, size_t, std::less<>> prefixes_;  // with their client counts
  News news_;
  size_t news_bytes_ = 0;
};

}  // namespace ram::resp
