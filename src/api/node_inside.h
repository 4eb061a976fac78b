// What is behind a ram::Node: its Runtime, and what its calls need beside it.
//
// Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/call_waiter.h"
#include "base/clock.h"
#include "base/home_process.h"
#include "changes/index.h"
#include "node/expiry/overdue_keys.h"
#include "node/reads/read_path.h"
#include "options/field_names.h"
#include "ram/node.h"
#include "runtime/runtime.h"
#include "store/entry.h"
#include "store/reading.h"

namespace ram {

// Not OK: `options` say how long a key is to stay, and the call sets no single one.
Status check_options(const WriteOptions& options);

// This outlives the program's Node for as long as a handle is left. The Node's destructor stops it,
// frees its data, and abandons `home`, so that all calls fail.
//
// Hidden: as a member of Node it would be exported from the shared library.
struct [[gnu::visibility("hidden")]] Node::Inside {
  HomeProcess home;
  // Removals of overdue keys that reads have started, and that have not ended.
  mutable std::atomic<size_t> removals_under_way{0};
  mutable std::atomic<Instant> removal_failed_at{Instant::min()};
  std::unique_ptr<node::Runtime> runtime;
  Duration request_timeout{};
  Reads reads = Reads::kLocal;  // what no call asks less than
  // Errors name the fields of NodeOptions. A server's clients read the names of flags instead.
  bool names_fields = false;
  Status worded(const Status& status) const {
    return names_fields ? with_field_names(status) : status;
  }
  template <class T>
  Result<T> worded(Result<T> result) const {
    if (!result.ok()) return worded(result.status());
    return result;
  }

  // What handles call in place of the program's Node. Its `inside_` owns nothing.
  Node twin{nullptr};
  // Handles own this through one of several counters, chosen by their thread, so that threads which
  // make a handle for each call do not contend. The Node's destructor clears `held_shares`.
  static constexpr size_t kShares = 16;
  std::array<std::weak_ptr<const void>, kShares> shares;
  std::vector<std::shared_ptr<const void>> held_shares;
  std::weak_ptr<const void> whole;  // for when a share has expired
  // Held, shared, around listeners that run on other threads than the node's. They may call the
  // program's Node, whose destructor therefore waits for this.
  mutable std::shared_mutex listening;
  // The node whose `listening` this thread holds, the innermost one; or null.
  static inline thread_local const void* listened_here = nullptr;

  // Calls `look` with a Moment, unless the node has been destroyed since a passage was open: its
  // store is empty then. `look` returns a Result or a Status.
  template <class Look>
  auto with_moment(const Look& look) const->decltype(look(twin.moment())) {
    const Moment moment = twin.moment();
    if (home.is_elsewhere()) [[unlikely]] {
      return is_here();
    }
    return look(moment);
  }

  // When a call that begins now must have ended.
  Instant deadline(std::optional<std::chrono::nanoseconds> timeout) const {
    return runtime->after(timeout.value_or(request_timeout));
  }

  // How a read gets to what it must see.
  struct Passage {
    // kClosed: the node is not here, or there is no such way to read.
    // kCommit: the read follows this node's earlier writes, which remove overdue keys.
    enum class Kind : uint8_t { kOpen, kWait, kAsk, kCommit, kClosed };
    Kind kind = Kind::kAsk;
    LogIndex index;                            // kWait: for this entry
    node::Trust trust = node::Trust::kLeader;  // kAsk, kCommit
    Instant removes_since = kNever;            // kCommit, if the read's own keys are overdue

    bool open() const { return kind == Kind::kOpen; }
  };
  // Has the memory fetched meanwhile that a lookup will need. Starts the removal of those keys that
  // are overdue.
  Passage passage(Reads asked, std::string_view table, std::string_view key) const;
  template <class Keys>
  Passage passage(Reads asked, std::string_view table, const Keys& keys) const;
  // As readable_keys() in api/detail_pipeline.h. A hash with overdue fields is not readable, and
  // their removal is left to the caller, which knows the fields that it needs.
  // Sets `hashes` to those of the keys in the store of `reading`, if any key is readable.
  uint64_t readable(Reads asked, std::string_view table, std::span<const std::string_view> keys,
                    const store::Reading& reading, std::span<uint64_t> hashes) const;
  Passage passage_of_table(Reads asked, std::string_view table) const;
  Passage passage_of_range(Reads asked, std::string_view table, const KeyRange& keys,
                           RangeOptions rows) const;
  Passage passage_of_all(Reads asked) const;
  // The same, and after the removals that earlier passages have started.
  Passage passage_of_fence(Reads asked) const;
  // To what `attempt` looked at.
  Passage passage(const Attempt& attempt) const;
  static void let_go(Attempt & attempt);
  // The kind of the collection that Attempt::get() has met, if it has met one.
  static std::optional<Kind> wrong_kind_of(const Attempt& attempt);
  // The error of an attempt that took a failed range for an empty one. The attempt forgets it.
  static Status take_range_error(Attempt & attempt);
  // Whether a Moment taken now shows what `attempt` saw.
  bool still_holds(const Attempt& attempt) const;

  // Blocks until the passage is open. Requires, unless it is: may_block().
  Status pass(const Passage& passage, ReadOptions options) const;
  // `done` is called at once, here, if it is open.
  void pass(const Passage& passage, ReadOptions options, node::FenceDone done) const;

  // A read of a hash: of one field, or of all.
  struct HashRead {
    std::string table;
    std::string key;
    std::optional<std::string> field;
    ReadOptions options;
    Instant began;
  };
  // Like pass(), but repeats until the read would show no field that was due when it began.
  void pass_hash(HashRead read, node::FenceDone done) const;
  Status pass_hash(HashRead read) const;
  // As in api/server_port.h.
  Result<bool> await_removal(std::string_view table, std::string_view key, node::ReadFields fields,
                             Duration age) const;

  // Not OK: the node has been destroyed, or this process forked from the node's.
  Status is_here() const;
  // Not OK: a blocking call would wait for its own thread, or for one that is not here.
  Status may_block() const;
  // Of each call with a callback, at its start. False: the node is not here, and `callback` was
  // told. An empty one, of a caller who does not want to know, is made one that can be called.
  template <class T>
  bool admits(Callback<T> & callback) const {
    if (!callback) callback = [](const T&) {};
    if (home.is_elsewhere()) callback(is_here());
    return !home.is_elsewhere();
  }
  // Blocks until `call` has called the callback that it is given, if that may be.
  template <class T, class Call>
  T wait_for(Call call) const {
    if (Status refused = may_block(); !refused.ok()) return refused;
    CallWaiter<T> waiter;
    call([&waiter](T ended) { waiter.set(std::move(ended)); });
    return worded(waiter.wait());
  }
  // Blocks only for a place that this node has not seen yet.
  Result<Watch> watch(changes::Topic topic, Callback<Result<Change>> listener,
                      const WatchOptions& options) const;
  // Blocks. Requires: may_block().
  Result<BatchResult> commit(Batch batch, Instant deadline);
  void commit(Batch batch, Instant deadline, Callback<Result<BatchResult>> callback,
              node::Queueing queueing = {});

 private:
  // What the call or the node asks for, whatever the lease; nothing: it is the lease's to say.
  std::optional<Passage> chosen(Reads asked) const;
  // The way to a read that follows the removals under way. Nothing: this read does not wait for
  // them.
  std::optional<Passage> after_removals(Reads asked) const;
  // The same, if some of `keys` are overdue; their removal is started.
  template <class Keys>
  std::optional<Passage> remove_overdue(Reads asked, std::string_view table, const Keys& keys)
      const;
  void start_removals(std::vector<std::string> removals) const;
  Passage passage(const HashRead& read) const;
  template <class Touch>
  Passage by_lease(Touch touch) const;
  // Sets the hashes of `keys`.
  Passage by_lease(std::string_view table, std::span<store::Key> keys) const;
};

}  // namespace ram
