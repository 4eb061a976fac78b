// Which keys clients may have cached, and which of them have changed since.
//
// A client is noted before it looks at a key, and told once when that changes: so no change after
// what it saw is missed. Clients look on the server's thread, and changes are heard in another.
//
// Who has to forget something and is not told in time is told to forget everything, and so are
// those whose keys are too many: nothing here grows without a bound.
//
// Thread-safe. Shared: the node may have a word for it when the server is gone.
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
  // Beyond, the oldest are given up. As in Redis.
  static constexpr size_t kKeysMax = 1'000'000;
  static constexpr size_t kBytesMax = size_t{256} << 20;
  static constexpr size_t kNewsBytesMax = size_t{16} << 20;

  // Something that is not what it was.
  struct Stale {
    std::string table;
    std::string key;
    uint64_t revision = 0;          // 0: it may not have changed, but is not followed any more
    bool is_there = false;          // it has another value; else it is gone
    std::vector<uint64_t> clients;  // that looked at it
  };
  struct News {
    bool is_all = false;  // all that was cached before
    std::vector<Stale> stale;
    Status ended;  // not OK: nothing is heard any more
  };

  // `wake` is called from any thread when there is news, and was none.
  explicit CachedKeys(std::function<void()> wake) : wake_(std::move(wake)) {}
  // Nobody will take any news: `wake` is not called again.
  void close();

  // `client` is about to look at it.
  void note(std::string_view table, std::string_view key, uint64_t client);
  // Adds a BCAST client for this prefix, or removes one if `by` is -1.
  void follow(std::string_view prefix, int by);

  void hear(const Result<Change>& heard);
  // All of it may be old.
  void doubt() { give_up_all({}); }

  News take_news();
  // As if nobody had looked at anything.
  void clear();

  size_t size() const;
  void set_max(size_t keys);  // 0: only their bytes count

 private:
  // The length of the table's name, it, and the key.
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
  std::map<std::string, size_t, std::less<>> prefixes_;  // and how many want each
  News news_;
  size_t news_bytes_ = 0;
};

}  // namespace ram::resp
