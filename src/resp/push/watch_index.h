// The watches of a group of clients, by table and key: finds those that a change concerns.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/function_ref.h"
#include "ram/change.h"
#include "resp/push/subscriber.h"
#include "resp/push/topic.h"

namespace ram::resp {

struct WatchReader;  // watchers.h

class WatchIndex {
 public:
  struct Entry {
    WatchReader* reader;
    ClientWatches::value_type* watch;
  };

  void add(uint64_t client, Entry entry);
  // Requires: it was added.
  void remove(uint64_t client, const Watched& watched);
  // `each` must not change the index. A cleared table concerns all its watches.
  void for_each(const Change& change, FunctionRef<void(const Entry&)> each) const;

 private:
  using Entries = std::map<uint64_t, Entry>;  // by client
  using Names = std::map<std::string, Entries, std::less<>>;
  struct Table {
    Names keys;
    Names prefixes;
  };

  std::map<std::string, Table, std::less<>> tables_;
};

}  // namespace ram::resp
