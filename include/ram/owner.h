// Owner: the owner of ephemeral keys. When an Owner is destroyed, its keys are removed on all nodes
// at the same point in the order of writes. Use it for locks, presence and service registries.
//
//   ram::Result<ram::Owner> me = node.owner([] { std::puts("whatever I had is lost"); });
//   const auto lock = locks.compare_and_set("job", 0, "n1", {.owner = &*me});  // if nobody has it
//
// The keys are removed within a second after the Owner is destroyed or its node's stop() is called.
// If the node crashes or is partitioned, they are removed after the cluster's
// NodeOptions::owner_timeout. An owner that is still running learns of the loss before anyone else
// can take its keys.
//
// An owner also loses its keys when one of them expires, is evicted, or is deleted or written by
// someone else. Then the `lost` callback is called, and the other keys are removed. Writes through
// the owner's Node count as its own and cause no loss, unless they give the key to another owner.
// The loss is recorded before any read or fence on this node shows that change.
//
// A key belongs to its last writer. If anyone writes it without an owner, or changes its TTL, it
// becomes an ordinary key and outlives the owner.
//
// The revision of the write is a fencing token: each later holder of the key has a higher one. The
// resource that a lock protects should reject a token lower than the highest it has seen, because
// no timeout can stop a paused process from resuming and acting on a lock that it has lost.
#pragma once

#include <memory>

#include "ram/export.h"

namespace ram {

namespace owners {
class Owners;
}

// Thread-safe, except for moves.
class RAM_EXPORT Owner {
 public:
  Owner(Owner&& other) noexcept;
  Owner& operator=(Owner&& other) noexcept;
  // `lost` is not called after the destructor returns. If it is running in another thread, the
  // destructor waits for it, so do not hold a lock that it takes.
  ~Owner();

  // Returns whether this owner still holds its keys. Once false, it stays false. It waits for no
  // other node. It checks a clock, so it is right after a pause of the process. After a pause of a
  // virtual machine it can be wrongly true, unless the node uses the host's clock. To be certain on
  // every platform, call it after a Node::fence() that succeeds.
  bool holds() const;

  // From now on, a write through this node counts as this owner's own only if it names the owner:
  // in written_by() (Batch, Attempt), or as the key's owner. For a program that writes on behalf of
  // several independent clients.
  void require_written_by();

 private:
  friend class owners::Owners;
  struct Inside;
  explicit Owner(std::shared_ptr<Inside> inside);

  std::shared_ptr<Inside> inside_;
};

}  // namespace ram
