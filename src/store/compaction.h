// Moves blocks out of sparse slabs, so that those become empty and go back to the system.
//
// A pass closes the slabs that are not needed (slabs.h), and then walks all tables in steps. It
// copies each block that lies in a closed slab, swaps the pointer to it, and retires the original.
// A reader finds the original or the copy, and both are the same version with the same revision.
// So no reply, digest or watch can tell, and the live bytes do not change.
//
// A step waits until the readers have left what the previous one retired, and blocks of trees that
// a frozen view can see stay where they are. So a pass keeps at most one step's blocks in limbo.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "store/entry.h"
#include "store/table.h"
#include "tree/draft.h"

namespace ram::store {

class Store;

// Shared between the loop and other threads. The numbers are at most a heartbeat old.
struct CompactionStatus {
  std::atomic<bool> is_requested{false};  // by any thread; the loop resets it when a pass starts
  std::atomic<bool> is_running{false};
  std::atomic<uint64_t> spare_bytes{0};
  std::atomic<uint64_t> moved_blocks{0};
  std::atomic<uint64_t> longest_step_us{0};  // in CPU time
};

class Compaction {
 public:
  // kAll is for tests, whose data is too small to fill a slab.
  enum class Moves : uint8_t { kFromSparseSlabs, kAll };
  // `copy` has replaced `old` with other tree blocks. Those of `old` stay valid during the call.
  using OnTreeMoved = FunctionRef<void(const Table&, const Entry& old, const Entry& copy)>;

  explicit Compaction(Store& store) : store_(store) {}

  // The memory that a pass can give back.
  size_t spare_bytes() const;
  // The part of that which takes moves, without the slabs that earlier passes failed to empty.
  size_t closable_bytes() const;
  // About the budget of a whole pass.
  size_t pass_budget() const;

  // Gives back some empty slabs, also of those that are kept for reuse. It needs no pass.
  void give_back_empty_slabs();

  // Begins a pass, in place of one that is running.
  void start(Moves moves = Moves::kFromSparseSlabs);
  bool is_running() const { return phase_ != Phase::kIdle; }
  // False: step() would do nothing, because a write is unpublished or a reader is in the way.
  bool can_step() const;
  // Works for about `budget` times 100 ns, and returns how many blocks it has moved. Like a write,
  // it invalidates what Store::find() has returned. Requires: no draft of a stored tree is open.
  size_t step(size_t budget, OnTreeMoved on_tree_moved);

 private:
  enum class Phase : uint8_t { kIdle, kClosing, kMoving, kFreeing };

  void move_some(OnTreeMoved on_tree_moved);
  void move_bucket(Root& root);
  // Continues with the last tree in trees_. Returns true once that tree is finished.
  bool move_tree(const Table& table, tree::Drafts& drafts, OnTreeMoved on_tree_moved);
  void replace(Root& root, const Entry& old, Entry& copy);
  // Whether to move a block of `bytes`. If so, this counts the move.
  bool picks(const void* block, size_t bytes);
  void spend(size_t units);

  Store& store_;
  Phase phase_ = Phase::kIdle;
  Moves moves_ = Moves::kFromSparseSlabs;
  uint64_t retired_epoch_ = 0;  // of the last step's blocks

  // Where the walk is: the number of a table, and a position in its index.
  size_t table_ = 0;
  uint64_t position_ = 0;
  // The keys of the last bucket whose trees are unfinished, and the position in the last of them.
  std::vector<std::string> trees_;
  uint64_t tree_position_ = 0;

  // The state of the current step.
  size_t budget_ = 0;
  size_t moved_ = 0;
};

}  // namespace ram::store
