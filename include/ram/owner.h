// Owner: whose keys go when it goes, on all nodes at one point. For locks, presence, registries.
//
//   ram::Result<ram::Owner> me = node.owner([] { std::puts("whatever I had is lost"); });
//   const auto lock = locks.compare_and_set("job", 0, "n1", {.owner = &*me});  // if nobody has it
//
// Its keys go within a second after it, or after a stop() of its node; and after the cluster's
// NodeOptions::owner_timeout when the node dies, or is cut off from the others. An owner that is
// there still learns that before anybody else can have its keys.
//
// An owner also loses when one of its keys expires, is evicted, or is deleted or written by
// somebody else. Then `lost` is called, and its other keys go. Writes through the owner's own Node
// count as its own and lose nothing, unless they give the key to another owner. The loss is known
// before any read or fence on this node shows that change.
//
// A key belongs to who wrote it last: if anybody writes it without an owner, or gives it another
// end, it stays. The revision of the write is a fencing token: who has the key later has a higher
// one. What the lock is for should refuse a lower one than it has seen, as no clock can vouch for a
// program that stands still.
#pragma once

#include <memory>

#include "ram/export.h"

namespace ram {

namespace owners {
class Owners;
}

// Thread-safe but for moves.
class RAM_EXPORT Owner {
 public:
  Owner(Owner&& other) noexcept;
  Owner& operator=(Owner&& other) noexcept;
  // Afterwards `lost` is not called any more. If it is being called in another thread, this waits
  // until that is over: hold no lock that it takes.
  ~Owner();

  // False, for good: it has lost what it had. Does not block; reads a clock: so it is true of a
  // program, too, that stood still until now.
  bool holds() const;

  // From now on a write through this node is this owner's own only if it says so with written_by()
  // (Batch, Attempt). For a program that writes for several independent clients.
  void require_written_by();

 private:
  friend class owners::Owners;
  struct Inside;
  explicit Owner(std::shared_ptr<Inside> inside);

  std::shared_ptr<Inside> inside_;
};

}  // namespace ram
