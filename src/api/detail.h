// Internal calls on batches, moments, watches and attempts. See server_port.h.
//
// As thread-safe as the arguments.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "ram/export.h"

namespace ram {

class Attempt;
class Batch;
class Moment;
class Node;
class Status;
class Watch;
struct BatchResult;
struct Change;
namespace value {
class FrozenKeys;
struct Operation;
}  // namespace value

class RAM_EXPORT Detail {
 public:
  // Adds any operation of the log to `batch`, which copies its strings.
  static Batch& add(Batch& batch, const value::Operation& operation);

  // This node's estimate of cluster time, which stands still during an Attempt.
  static int64_t cluster_time_ms(const Moment& moment);
  // Marks a Moment that stays open across iterations of its thread's event loop. The thread's other
  // Moments then do not delay memory reclamation because of it.
  static void keep_long(Moment& moment);
  // Frees the copies of paged strings that were read from `moment`. Nothing may refer to them.
  static void drop_copies(Moment& moment);

  // From now on, `watch` and its replay() do not copy the values of paged strings, nor of edited
  // strings of 4 to 16 KiB that the history keeps as differences. Such a change has an empty value,
  // and is_deferred(). read_deferred() makes the copy, during the call that delivers the change; it
  // returns nullopt if the history no longer has that value.
  static void defer_values(Watch& watch);
  static bool is_deferred(const Change& change);
  static std::optional<std::string> read_deferred(const Change& change);

  // Calls `use` in the node's thread, or at once if the call fails; the keys are null then. The
  // first call for a `user` freezes the keys, and the node keeps them until no copy of `user` is
  // left.
  using UseFrozenKeys = std::function<void(const Status&, value::FrozenKeys*)>;
  static void with_frozen_keys(Node& node, std::shared_ptr<const void> user, UseFrozenKeys use);

  // Attempt::get() of a collection fails the attempt, and so does fail_for_kind(). Edits are
  // refused from then on. take_wrong_kind() returns whether that has happened, and reverses it.
  // It must follow fail_for_kind() before the attempt is committed.
  static void fail_for_kind(Attempt& attempt);
  static bool take_wrong_kind(Attempt& attempt);

  // Attempt::apply() of a batch that begins with a step, in memory that the attempt reuses. Fill
  // the batch that begin_step() returns, and call apply_step(). It sets `result` to the result of
  // the first step, which is valid until the next call.
  static Batch& begin_step(Attempt& attempt);
  static Status apply_step(Attempt& attempt, BatchResult*& result);
  // A hint that about so many keys will be edited.
  static void expect_edits(Attempt& attempt, size_t count);
  // Whether Attempt::apply() refuses every batch from now on, even an empty one.
  static bool is_spent(const Attempt& attempt);
  // If the attempt has read many keys of a table that has not changed after `revision`, replaces
  // their guards with one guard for the table. Returns whether it did so for any table.
  static bool guard_unchanged_tables(Attempt& attempt, uint64_t revision);
};

}  // namespace ram
