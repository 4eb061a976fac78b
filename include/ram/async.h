// The calls of Table and Node, returning a std::future instead of blocking.
//
//   std::future<ram::Result<uint64_t>> sky = ram::async(colors).put("sky", "blue");
//   std::future<ram::Result<uint64_t>> sea = ram::async(colors).put("sea", "green");
//   const bool both = sky.get().ok() && sea.get().ok();  // they can share a round trip
//
// Each function is the callback form of the same name: it starts no thread, and copies keys and
// values before it returns. The future is ready by the call's timeout, holds no exception, and may
// be dropped or outlive the Node. Do not wait for it in a callback: the node would wait for itself.
//
// Thread-safe; handles, which may outlive their Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/export.h"
#include "ram/fallible.h"
#include "ram/node.h"
#include "ram/table.h"

namespace ram {

class RAM_EXPORT AsyncTable {
 public:
  explicit AsyncTable(Table table) : table_(std::move(table)) {}

  std::future<Result<std::optional<std::string>>> get(std::string_view key,
                                                      ReadOptions options = {}) const;
  std::future<Result<std::vector<std::optional<std::string>>>> get(std::vector<std::string> keys,
                                                                   ReadOptions options = {}) const;
  std::future<Result<std::optional<Entry>>> fetch(std::string_view key,
                                                  ReadOptions options = {}) const;
  std::future<Result<bool>> contains(std::string_view key, ReadOptions options = {}) const;
  std::future<Result<uint64_t>> size(ReadOptions options = {}) const;
  std::future<Result<std::optional<std::chrono::nanoseconds>>> time_to_live(
      std::string_view key, ReadOptions options = {}) const;

  std::future<Result<uint64_t>> put(std::string_view key, std::string_view value,
                                    WriteOptions options = {});
  std::future<Result<bool>> insert(std::string_view key, std::string_view value,
                                   WriteOptions options = {});
  std::future<Result<std::optional<uint64_t>>> compare_and_set(std::string_view key,
                                                               uint64_t revision,
                                                               std::string_view value,
                                                               WriteOptions options = {});
  // `change` runs on the node's thread. If it throws, the result is kInvalid.
  std::future<Result<std::string>> update(std::string_view key, std::string_view absent,
                                          std::function<std::string(std::string_view)> change,
                                          WriteOptions options = {});
  std::future<Result<int64_t>> add(std::string_view key, int64_t delta, WriteOptions options = {});
  std::future<Result<bool>> expire(std::string_view key, Until end, WriteOptions options = {});
  std::future<Result<bool>> persist(std::string_view key, WriteOptions options = {});
  std::future<Result<bool>> erase(std::string_view key, WriteOptions options = {});
  std::future<Result<std::optional<std::string>>> take(std::string_view key,
                                                       WriteOptions options = {});
  std::future<Status> clear(WriteOptions options = {});

 private:
  Table table_;
};

class RAM_EXPORT AsyncNode {
 public:
  explicit AsyncNode(Node& node) : table_(node.table({})) {}

  std::future<Result<BatchResult>> commit(Batch batch, WriteOptions options = {});
  // `program` runs on the node's thread. If it returns an error, that is the result; if it throws,
  // the result is kInvalid. Nothing is applied in either case.
  std::future<Result<uint64_t>> transact(Fallible<Attempt&> program, WriteOptions options = {});
  std::future<Status> fence(ReadOptions options = {});
  std::future<Result<uint64_t>> publish(std::string_view channel, std::string_view text,
                                        WriteOptions options = {});

 private:
  Table table_;  // stands for its node
};

inline AsyncTable async(Table table) {
  return AsyncTable(std::move(table));
}
inline AsyncNode async(Node& node) {
  return AsyncNode(node);
}

}  // namespace ram
