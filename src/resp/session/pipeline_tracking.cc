// Where the invalidations of a caching client go among its replies (push/tracking.h).
#include <memory>
#include <string_view>
#include <utility>

#include "resp/exec/script_job.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/failed_watch.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"
#include "resp/session/tracking_barrier.h"

namespace ram::resp {

// A read that has not begun will see the change, so it does not count. A call is alone in the queue
// and may wait for long. It uses no keys, so it counts only if it is a script.
uint64_t Pipeline::under_way() const {
  if (writes_.has_any(done_)) return writes_.last();
  const bool runs_script =
      !queue_.empty() && queue_[0].kind == Kind::kCall && is_script(*queue_[0].command);
  return slow_ != nullptr || execution_ != nullptr || runs_script ? done_ + 1 : 0;
}

// A queued read has passed the read gate, but its keys are tracked only with its reply. A pipelined
// MULTI block tracks its keys at its start, except for the rows of a range.
bool Pipeline::may_cache_pending_key() {
  if (execution_ != nullptr && execution_->tracks_rows()) return true;
  for (size_t i = 0; i < blocks_.size(); ++i) {
    if (blocks_[i].execution->tracks_rows()) return true;
  }
  const Node& node = front_.node();
  const ReadOptions options{.reads = client_.reads, .timeout = std::nullopt};
  bool is_pending = false;
  for (size_t i = 0, word = 0; i < queue_.size() && !is_pending; word += queue_[i++].words) {
    const Queued& read = queue_[i];
    if (read.kind != Kind::kRead || !read.is_tracked) continue;
    const Words words = words_at(read.begin, {&words_[word], read.words});
    if (read.command->needs(words).key_prefix) {
      is_pending = !node.may_read_table(client_.table, options);
    }
    for_each_key(*read.command, words, [&](std::string_view key) {
      is_pending = is_pending || !node.may_read(client_.table, key, options);
    });
  }
  return is_pending;
}

[[gnu::noinline]] bool Pipeline::dispatch_tracked() {
  if (tracking_barrier_ == nullptr) {
    tracking_barrier_ = std::make_unique<TrackingBarrier>(front_, connection_);
  }
  client_.has_cache =
      client_.tracked != nullptr || client_.redirect_sources > 0 || tracking_barrier_->is_waiting();
  if (!client_.has_cache) return dispatch();
  const uint64_t end = parsed_ + parser_.size();
  // Scripts that are handed over together have no place for an invalidation between their replies.
  if (scripts_ != nullptr) return end <= tracking_barrier_->admitted() && dispatch();
  if (!tracking_barrier_->admits(end, input_.end())) {
    if (!tracking_barrier_->needs_barrier()) return false;
    // The target of a REDIRECT also has to wait for the other I/O threads.
    const bool is_sent =
        client_.redirect_sources == 0 && !front_.acl().has_lease() && dispatch_unconfirmed();
    is_sent ? tracking_barrier_->cancel() : tracking_barrier_->join_fence();
    return is_sent;
  }
  if (tracking_barrier_->status().ok() || client_.in_multi()) return dispatch();

  // The request has used up its timeout, so it does not wait for a quorum a second time.
  const Words words = request();
  const Command* const command = words.empty() ? nullptr : find_command(words);
  if (command == nullptr || !command->keys.any() || !arity_fits(*command, words)) return dispatch();
  if (!refuse(error_line(tracking_barrier_->status()))) return false;
  front_.command_stats().rejected(*command);
  on_failed(*command, client_);
  return true;
}

// The changes up to the read's Moment are invalidated before its reply, and all others after it.
[[gnu::noinline]] bool Pipeline::track_read(const Queued& read, uint64_t revision) {
  if (!front_.tracking().catch_up(revision)) return false;
  if (read.is_tracked) {
    front_.tracking().note(connection_, *read.command, words_of(read), client_.table);
  }
  return true;
}

[[gnu::noinline]] void Pipeline::dequeue_tracked() {
  uint64_t written = std::exchange(exec_revision_, 0);
  if (const Queued& answered = queue_.front(); answered.kind == Kind::kWrite) {
    written = front_.calls().revision(answered.call);
  }
  dequeue();
  // The replies of a group's followers are as old as this one.
  if (group_ == nullptr) front_.tracking().on_answered(connection_, written);
}

}  // namespace ram::resp
