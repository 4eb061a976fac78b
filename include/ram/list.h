// List: a handle to a key that holds a sequence of strings, such as a queue of jobs.
//
//   ram::List jobs = node.table("queues").list("mail");
//   ram::Status sent = jobs.push(ram::ListEnd::kBack, {"hello"}).status();
//   auto job = jobs.wait_pop(ram::ListEnd::kFront, {.timeout = std::chrono::seconds(5)});
//
// An index counts from the front, or from the back if it is negative: -1 is the last element. Each
// call costs O(log n) for each element that it adds or returns. ram/collection.h has the rules that
// all handles share, and size() and read().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/batch.h"
#include "ram/collection.h"
#include "ram/export.h"
#include "ram/lock.h"

namespace ram {

// Redis calls the front "left" or "head", and the back "right" or "tail".
enum class ListEnd : uint8_t { kFront, kBack };

class RAM_EXPORT List : public Collection {
 public:
  using Popped = Result<std::optional<std::string>>;

  // The element at `index`, if there is one.
  Popped get(int64_t index, ReadOptions options = {}) const;
  void get(int64_t index, ReadOptions options, Callback<Popped> callback) const;
  // The elements from `first` to `last`, both included, as far as they exist.
  Result<std::vector<std::string>> range(int64_t first, int64_t last,
                                         ReadOptions options = {}) const;
  void range(int64_t first, int64_t last, ReadOptions options,
             Callback<Result<std::vector<std::string>>> callback) const;

  // Pushes the elements one after the other. Returns the new length.
  Result<uint64_t> push(ListEnd end, const std::vector<std::string_view>& elements,
                        WriteOptions options = {});
  void push(ListEnd end, const std::vector<std::string_view>& elements, WriteOptions options,
            Callback<Result<uint64_t>> callback);
  // Removes one element and returns it; nullopt if there is none.
  Popped pop(ListEnd end, WriteOptions options = {});
  void pop(ListEnd end, WriteOptions options, Callback<Popped> callback);

  // Like pop(), but waits for an element. Returns nullopt after the timeout or a stop request, and
  // has then taken nothing. Callers on one node are served in order of arrival, and keep waiting
  // through a failover. If this process dies before it has used the element, the element is lost.
  //
  // Blocks; not to be called from a callback. A pop that was sent is awaited beyond the timeout.
  // Errors: as wait_for_keys() (ram/blocking.h).
  Popped wait_pop(ListEnd end, const WaitOptions& options = {});
  // The same, but pushes the element to the list `destination` of this table in the same
  // transaction, so that it is never lost. Remove it from there when it has been processed.
  Popped wait_move(ListEnd from, std::string_view destination, ListEnd to,
                   const WaitOptions& options = {});

 private:
  friend class Table;
  List(Table table, std::string_view key) : Collection(std::move(table), key, Kind::kList) {}
};

// The edits of one list in a Batch. It borrows the batch and the names: use it at once.
class RAM_EXPORT ListEdits {
 public:
  // Answer: number, the new length.
  Batch& push(ListEnd end, const std::vector<std::string_view>& elements);
  // Answer: the element, if there is one.
  Batch& pop(ListEnd end);
  // Answer: a list of up to `count` elements, for elements_of().
  Batch& pop(ListEnd end, uint64_t count);
  // Pops an element and pushes it to `destination` in the same table. It has three answers, and the
  // last is the element, if there is one.
  Batch& move(ListEnd from, std::string_view destination, ListEnd to);
  // Replaces an element. Fails with kNoKey or kOutOfRange. Answer: nothing.
  Batch& set(int64_t index, std::string_view element);
  // Keeps only the elements from `first` to `last`. Answer: nothing.
  Batch& trim(int64_t first, int64_t last);
  // Removes the first `count` elements that equal `element`, the last ones if `count` is negative,
  // or all if it is 0. Answer: number, how many it removed. A batch searches at most about 260,000
  // elements, and is kInvalid beyond that. Attempt::apply has no such limit.
  Batch& remove(std::string_view element, int64_t count = 0);

 private:
  friend class Batch;
  ListEdits(Batch& batch, std::string_view table, std::string_view key)
      : batch_(batch), table_(table), key_(key) {}

  Batch& batch_;
  std::string_view table_;
  std::string_view key_;
};

}  // namespace ram
