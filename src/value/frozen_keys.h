// The keys of a node as of one revision, for a reader that takes long, such as a dump. Unlike a
// Moment, it keeps only the data that existed at that revision, however much is written meanwhile.
// It has no lookups. Detail::with_frozen_keys() provides one.
//
// FrozenKeys is for the node's thread. A FrozenKey may go to another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/cluster_time.h"
#include "base/ids.h"
#include "base/shard_rows.h"
#include "ram/view.h"
#include "tree/version.h"

namespace ram::value {

// Its table and its tree are valid as long as the frozen keys are kept, the tree until release().
struct FrozenKey {
  // The bytes of a string or an inline collection.
  std::string_view bytes() const { return large.empty() ? small : large.view(); }

  std::string_view table;
  std::string key;
  Kind kind = Kind::kString;
  Revision revision;
  std::optional<End> end;
  std::string small = {};
  SharedBytes large = {};
  // Empty unless the value is a tree. A sorted set has no member index here..
  tree::Version tree = {};
};

class FrozenKeys {
 public:
  // These five are for the call that froze the keys.
  virtual std::vector<std::string> tables() const = 0;
  virtual bool has_bags() const = 0;  // of Erlang's ram_ets
  // A shard also has keys that it does not serve, and next() does not skip them.
  virtual ServedSlots served_slots() const = 0;
  virtual ShardTable shard_table() const = 0;
  // Only these tables are read, one after the other. Requires: each is from tables(), once.
  virtual void choose(std::span<const std::string> tables) = 0;

  // Appends about `count` keys, or fewer where the table is sparse. False: those were the last.
  virtual bool next(size_t count, std::vector<FrozenKey>& keys) = 0;
  virtual void release(const tree::Version& tree) = 0;

 protected:
  ~FrozenKeys() = default;
};

}  // namespace ram::value
