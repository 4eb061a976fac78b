// Writes that reach the node together: their transactions lie in one buffer, and they share their
// options and one receiver of their results. So the cost of allocations, queues and locks is paid
// once for all. Each write is still a transaction of its own, and is admitted, refused, withdrawn
// and answered by itself.
//
// Any thread builds a group. From then on it belongs to the loop thread. It is held by shared_ptr,
// because some of its writes may still wait while others are in flight, in several records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/codec.h"
#include "base/headroom_buffer.h"
#include "base/raw_writer.h"
#include "node/writes/queueing.h"
#include "owners/owners.h"
#include "ram/status.h"
#include "value/answer.h"

namespace ram::node {

class WriteGroup {
 public:
  WriteGroup() = default;
  WriteGroup(const WriteGroup&) = delete;
  WriteGroup& operator=(const WriteGroup&) = delete;
  virtual ~WriteGroup() = default;

  // Exactly one of these two is called for each write. `reply` is valid only during the call. The
  // group may buffer replies until flush(), which follows the last reply that is available.
  virtual void on_reply(uint32_t index, const value::Reply& reply) = 0;
  virtual void on_failure(uint32_t index, const Status& why) = 0;
  virtual void flush() = 0;

  // Makes this a group of one, without a copy if `transaction` has room in front.
  void set_only(HeadroomBuffer&& transaction) {
    const size_t size = transaction.size();
    transactions = std::move(transaction);
    RawWriter(transactions.grow_front(varint_bytes(size))).varint(size);
    count = 1;
  }
  // Calls each(index, transaction). Requires: no write has been packed into a record.
  template <class Each>
  void for_each(Each each) const {
    Reader in(transactions.view());
    for (uint32_t index = 0; index < count; ++index) each(index, in.bytes());
  }
  void fail_all(const Status& why) {
    for (uint32_t index = 0; index < count; ++index) on_failure(index, why);
  }

  // Each transaction is prefixed with its length, as in a record. The buffer is freed when the last
  // one is packed.
  HeadroomBuffer transactions;
  uint32_t count = 0;
  Instant deadline = kNever;
  Queueing queueing;
  bool allow_oom = false;  // see Batch::allow_oom()
  owners::Writers writers;
  std::shared_ptr<const std::string> flushed_by;  // for report/flush_log.h; only in a group of one
  // Writes with the same series, unless that is 0, are never split over records: those that do not
  // fit are withdrawn, with an on_failure() whose status is OK.
  uint64_t series = 0;
  uint64_t barrier = 0;  // that the writes wait for instead of a commit (no_op_writes.h); 0: none
};

// One write with a callback.
class SingleWrite final : public WriteGroup {
 public:
  // Gets OK and the reply, which is valid only during the call, or an error and null.
  using Done = std::function<void(const Status&, const value::Reply*)>;

  SingleWrite(HeadroomBuffer&& transaction, Instant until, Done&& done) : done_(std::move(done)) {
    set_only(std::move(transaction));
    deadline = until;
  }

  void on_reply(uint32_t /*index*/, const value::Reply& reply) override {
    std::exchange(done_, nullptr)(Status(), &reply);
  }
  void on_failure(uint32_t /*index*/, const Status& why) override {
    std::exchange(done_, nullptr)(why, nullptr);
  }
  void flush() override {}

 private:
  Done done_;
};

}  // namespace ram::node
