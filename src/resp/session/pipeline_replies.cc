// The reply side of a pipeline: answers the commands at the front of the queue whose results are
// known.
#include <algorithm>
#include <memory>
#include <new>
#include <utility>

#include "api/detail.h"
#include "api/server_port.h"
#include "base/check.h"
#include "resp/data/common_replies.h"
#include "resp/exec/on_attempt.h"
#include "resp/exec/turn_timer.h"
#include "resp/push/tracking.h"
#include "resp/registry/key_words.h"
#include "resp/registry/request_slots.h"
#include "resp/session/connection.h"
#include "resp/session/failed_watch.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"
#include "resp/session/read_prefetch.h"
#include "resp/session/request_group.h"
#include "value/collections/collection_prefetch.h"

namespace ram::resp {
namespace {

// The blocks of this many reads fit into the first-level cache.
constexpr size_t kCollectionReadsPrefetched = 32;

// Whether `read` would still show an expired key or hash field, whose removal has now begun.
[[gnu::noinline]] Result<bool> awaits_expiry(const Node& node, const Client& client,
                                             const Command& read, Words words, Duration age) {
  if (client.reads == Reads::kStale) return false;
  std::optional<Words> fields;
  if (read.first_field != 0) {
    fields = read.first_field == Command::kNoFields ? Words() : words.subspan(read.first_field);
  }
  Result<bool> awaits = false;
  for_each_key(read, words, [&](std::string_view key) {
    if (!awaits.ok()) return;
    Result<bool> one = await_removal(node, client.table, key, fields, age);
    if (!one.ok() || *one) awaits = std::move(one);
  });
  return awaits;
}

}  // namespace

bool Pipeline::reply(FunctionRef<bool(Reply&)> write) {
  const size_t before = output_.tail().size();
  client_.skips_this_reply = std::exchange(client_.skip_next_reply, false);
  Reply to(output_.tail(), client_.version);
  if (!write(to)) {
    RAM_CHECK(output_.tail().size() == before);
    client_.skip_next_reply = client_.skips_this_reply;
    return false;
  }
  if (output_.tail().size() > before && output_.tail()[before] == '-') {
    if (is_shard_) redirect_unserved(before);
    review_error(before);
    ++front_.stats().errors_replied;
    if (!holds_error()) {
      front_.stats().count_error_code(std::string_view(output_.tail()).substr(before + 1));
    }
  }
  if (client_.skips_this_reply || client_.replies_off) output_.truncate(before);
  return true;
}

void Pipeline::drain() {
  if (queue_.empty()) return;
  const Queued& first = queue_.front();
  if (execution_ == nullptr && first.kind == Kind::kWrite && !front_.calls().is_done(first.call)) {
    return;
  }
  if (holds_error() && !release_held_error()) return;
  // The result of a write can arrive before its change is in the history.
  if (client_.has_cache && !front_.tracking().catch_up(front_.node().moment().revision())) {
    return front_.again(connection_);
  }
  const size_t unsent = connection_.output_bytes() - output_.size();
  const size_t unread_max = connection_.output_bytes_max();
  const auto may_answer = [&] {
    // A command that holds a read snapshot continues even if the client does not read, so that it
    // releases the snapshot.
    return output_.size() + unsent < unread_max || slow_ != nullptr || execution_ != nullptr ||
           !blocks_.empty();
  };
  std::optional<Taken> taken;
  const Instant begun = front_.recent_time();
  TurnTimer timer(front_.clock());
  bool has_slow = false;
  while (!queue_.empty() && !connection_.gone() && may_answer()) {
    if (keys_budget_ == 0 || bytes_budget_ == 0) {
      front_.again(connection_);
      break;
    }
    Queued& queued = queue_.front();
    const size_t before_it = output_.size();
    const uint64_t errors_before_it = front_.stats().errors_replied;
    if (!answer(queued, taken)) break;
    const bool has_failed = front_.stats().errors_replied != errors_before_it;
    // A wait that the client asked for is not latency, here or for the requests behind this one.
    if (blocked_ != nullptr && blocked_->has_waited()) [[unlikely]] {
      queued.asked = client_.active_at = front_.clock().now();
    }
    front_.command_stats().answered(*queued.command, queued.asked, has_failed);
    if (has_failed && !front_.shard_router().has_moved(queued.slots)) {
      on_failed(*queued.command, client_);
    }
    // Log only the first slow command. The commands behind it waited for the same cause, and would
    // fill the log.
    if (!has_slow) {
      // An exclusive command may have run for long right here, so read the clock again.
      const Duration took = (queued.exclusive ? front_.clock().now() : begun) - queued.asked;
      has_slow = front_.server().slow_log().is_slow(took);
      if (has_slow) log_slow(queued, took);
    }
    bytes_budget_ -= std::min(bytes_budget_, output_.size() - before_it);
    keys_budget_ -= std::min<size_t>(keys_budget_, queued.words);
    if (queued.kind == Kind::kRead && timer.is_over()) keys_budget_ = 0;
    client_.has_cache ? dequeue_tracked() : dequeue();
    if (has_failed && holds_error()) return;
  }
  if (unacknowledged_ > 0 && queue_.empty()) acknowledge_block(std::exchange(unacknowledged_, 0));
  if (group_ != nullptr && queue_.empty()) {
    answer_followers();
    front_.tracking().on_answered(connection_, /*written=*/0);
  }
}

void Pipeline::log_slow(const Queued& queued, Duration took) {
  if (queued.command->has(kBlocks)) return;
  const SlowLogArguments arguments =
      queued.words > 0 ? SlowLogArguments(*queued.command, words_of(queued)) : arguments_.front();
  log_slow(*queued.command, arguments, took);
}

void Pipeline::log_slow(const Command& command, const SlowLogArguments& arguments, Duration took) {
  front_.server().slow_log().add(
      {.id = 0,
       .at = static_cast<int64_t>(front_.clock().wall()) / 1000,
       .microseconds = std::chrono::duration_cast<std::chrono::microseconds>(took).count(),
       .words = arguments.words(command),
       .address = client_.address,
       .name = client_.name});
}

bool Pipeline::answer(Queued& queued, std::optional<Taken>& taken) {
  if (execution_ != nullptr) return answer_exec(queued);
  switch (queued.kind) {
    case Kind::kRead:
      return answer_read(queued, taken);
    case Kind::kBlock:
      return answer_block(queued);
    case Kind::kWrite:
      return queued.is_unconfirmed ? answer_unconfirmed(queued) : answer_write(queued);
    case Kind::kCall:
      return answer_call(queued);
  }
  RAM_CHECK(false);
}

bool Pipeline::answer_read(Queued& read, std::optional<Taken>& taken) {
  if (read.fence != 0) {
    const Status* fenced = front_.calls().fence_status(read.fence);
    if (fenced == nullptr) return false;
    Result<bool> awaits = false;
    if (!fenced->ok()) {
      awaits = *fenced;
    } else if (slow_ == nullptr) {
      awaits = awaits_expiry(front_.node(), client_, *read.command, words_of(read),
                             front_.recent_time() - read.asked);
    }
    if (!awaits.ok()) {
      return reply([&](Reply& to) {
        to.error(awaits.status());
        return true;
      });
    }
    if (*awaits) {
      const uint64_t next = front_.calls().join_fence(connection_.caller(), client_.reads);
      front_.calls().leave_fence(std::exchange(read.fence, next));
      return false;
    }
    taken.reset();  // it may be from before the last removal
  }
  if (client_.has_cache && slow_ == nullptr) {
    if (!taken.has_value()) taken.emplace(front_.node());
    if (!track_read(read, taken->moment.revision())) {
      front_.again(connection_);
      return false;
    }
  }
  if (read.command->has(kGuardsExec) && slow_ == nullptr && !park_watch(read)) [[unlikely]] {
    return reply([](Reply& to) {
      to.error(kTooMuchParked);
      return true;
    });
  }
  // A read of many keys or much data takes several turns, and keeps its snapshot throughout.
  // Commands that conflict with it wait.
  const bool own_moment =
      std::exchange(expects_long_read_, false) || read.exclusive || slow_ != nullptr;
  if (own_moment && slow_ == nullptr) slow_ = std::make_unique<Taken>(front_.node());
  if (!own_moment && !taken.has_value()) taken.emplace(front_.node());
  Taken& state = own_moment ? *slow_ : *taken;
  if (!has_data(state.moment)) [[unlikely]] {
    slow_.reset();
    return reply([](Reply& to) {
      to.error(no_data_status());
      return true;
    });
  }
  if (is_shard_ && !serves_slots(state.moment, read.slots)) return answer_unserved(read);
  if (reads_elements(*read.command) && prefetched_ <= done_ && queue_.size() > 1) {
    prefetch_collections(state.moment);
  }
  Lookups lookups = state.lookups;
  ReadCall call{.context = context(front_.key_events()),
                .moment = &state.moment,
                .table = client_.table,
                .words = words_of(read),
                .lookups = lookups,
                .client = &client_,
                .output = &output_,
                .progress = own_moment ? &state.progress : nullptr,
                .tracks_rows = read.is_tracked};
  const size_t before = output_.tail().size();
  const size_t size_before = output_.size();
  size_t refused_bytes = 0;
  const bool answered = reply([&](Reply& to) {
    if (own_moment) state.meter.begin_slice();
    run_read(*read.command, call, to);
    const size_t bytes = output_.size() - size_before + state.progress.bytes;
    if (own_moment && call.is_paused) {
      refused_bytes = hold_paused_read(bytes);
    } else {
      if (own_moment) state.meter = {};  // its working memory is about to be freed
      if (bytes <= kSmallItemBytes || connection_.may_keep_reply(state.progress.pieces)) [[likely]]
        return !call.is_paused;
      refused_bytes = call.is_paused ? 2 * bytes : bytes;
    }
    if (refused_bytes == 0) return false;
    output_.truncate(before);
    return false;
  });
  if (refused_bytes > 0) [[unlikely]] {
    expects_long_read_ = own_moment;
    return repeat_read_later(refused_bytes);
  }
  if (!answered) {
    if (own_moment) {
      slow_->lookups = lookups;
    } else {
      output_.truncate(before);  // frees the slice, which is written again
      slow_ = std::make_unique<Taken>(front_.node());
    }
    Detail::keep_long(slow_->moment);
    front_.again(connection_);
    return false;
  }
  front_.stats().lookups += lookups;
  if (context_.events.have_misses()) {
    std::vector<Looked> looked;
    note_looks(*read.command, call, looked);
    front_.note_misses(looked);
  }
  if (own_moment) {
    Progress& progress = state.progress;
    // Nothing was written if the client wants no replies.
    if (!progress.pieces.empty() && output_.tail().size() > before) output_.append_pieces(progress);
    if (!progress.rows.empty()) front_.tracking().follow(connection_, progress.rows);
  }
  slow_.reset();
  return true;
}

// The next reads of a pipeline wait for memory together. A single argument after the key is taken
// for a field or member.
void Pipeline::prefetch_collections(const Moment& moment) {
  const size_t commands = std::min(queue_.size(), kCollectionReadsPrefetched);
  prefetched_ = done_ + commands;
  value::CollectionPrefetch prefetch;
  std::optional<std::string_view> key;
  View view;
  for (size_t i = 0, first_word = 0; i < commands; first_word += queue_[i++].words) {
    const Queued& read = queue_[i];
    if (read.kind != Kind::kRead || read.words < 2 || !reads_elements(*read.command)) continue;
    const auto word = [&](size_t number) {
      const Span span = words_[first_word + number];
      return std::string_view(input_.from(read.begin).data() + span.offset, span.size);
    };
    // In place: copying a View that was just made waits for its stores.
    if (key != word(1)) new (&view) View(moment.peek(client_.table, key.emplace(word(1))));
    prefetch.add_read(view, read.words == 3 ? std::optional(word(2)) : std::nullopt);
  }
  prefetch.run();
}

[[gnu::flatten]] bool Pipeline::answer_write(Queued& write) {
  if (!front_.calls().is_done(write.call)) return false;
  const SharedBytes* const shared = front_.calls().shared_answer(write.call);
  if (shared != nullptr && write.answer == answer_old_value) [[unlikely]] {
    return reply([&](Reply&) {
      output_.bulk(*shared);
      return true;
    });
  }
  const Result<BatchResult>& result = front_.calls().peek_result(write.call);
  if (!result.ok() && is_shard_ && holds_reply(write)) return false;
  return reply([&](Reply& to) {
    result.ok() ? reply_to_write(write.answer, *result, to) : to.error(result.status());
    return true;
  });
}

bool Pipeline::answer_call(Queued& queued) {
  if (!front_.calls().is_done(queued.call) || (is_shard_ && holds_reply(queued))) return false;
  if (deferred_scripts_ != nullptr && !deferred_scripts_->is_running) return resume_scripts(queued);
  const bool answered = reply([&](Reply& to) {
    front_.calls().answer(queued.call, to);
    if (std::exchange(is_answer_postponed_, false)) return false;
    return group_ == nullptr || !group_->restarts || restart_alone(queued, to);
  });
  return deferred_scripts_ == nullptr ? answered : resume_scripts(queued);
}

}  // namespace ram::resp
