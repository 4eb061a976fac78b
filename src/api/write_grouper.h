// Turns the batches of a CommitQueue into groups (node/writes/write_group.h) that push their
// results to its sink.
//
// Consecutive short transactions with the same options share a group. They are collected in a
// buffer that stays in the cache, and leave it in one copy. A long one is a group by itself, and is
// not copied.
//
// Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "api/detail_pipeline.h"
#include "base/headroom_buffer.h"
#include "channels/subscriptions.h"
#include "node/writes/write_group.h"
#include "ram/batch.h"
#include "ram/status.h"

namespace ram {

class WriteGrouper {
 public:
  using Groups = std::vector<std::shared_ptr<node::WriteGroup>>;

  // `subscriptions` outlives this. `sink` lives until it has got the result of each write.
  WriteGrouper(const channels::Subscriptions& subscriptions, CommitSink& sink);
  ~WriteGrouper();
  WriteGrouper(const WriteGrouper&) = delete;
  WriteGrouper& operator=(const WriteGrouper&) = delete;

  // Leaves `batch` empty, with the memory of a short one kept.
  void add(Batch& batch, uint32_t tag);
  // The same for a write that fails with `why`.
  void refuse(Batch& batch, uint32_t tag, Status why);

  // Pushes the failures to the sink, and returns the groups in order. The caller empties the list.
  Groups& finish();

 private:
  class Group;

  // Small enough for the first-level cache, and for the per-thread caches of allocators.
  static constexpr size_t kGroupBytesMax = size_t{12} << 10U;
  static constexpr size_t kCopiedBytesMax = size_t{2} << 10U;

  void open_group(Batch& batch);
  void close_group();

  const channels::Subscriptions& subscriptions_;
  CommitSink& sink_;
  Groups groups_;
  std::vector<std::pair<uint32_t, Status>> refused_;  // by tag

  std::shared_ptr<Group> open_;  // null: tags_ is empty
  std::vector<uint32_t> tags_;
  size_t used_ = HeadroomBuffer::kRoom;  // of buffer_
  std::array<char, kGroupBytesMax> buffer_{};
};

}  // namespace ram
