// What a connection holds, how it asks for more, and how it gives memory back (client_memory.h).
#include <algorithm>
#include <chrono>
#include <utility>

#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace connection_memory {

// Every connection may keep this much for its small requests and replies. No account counts it.
constexpr size_t kSmallBuffersBytes = 2 * kSmallItemBytes;
// A look at a client's progress asks the kernel.
constexpr Duration kLookEvery = std::chrono::milliseconds(50);
// A client's pace is judged over this time. Below 1 MiB/s it is slow.
constexpr Duration kPaceEvery = std::chrono::milliseconds(200);
constexpr uint64_t kPaceBytesMin = (uint64_t{1} << 20U) / 5;

constexpr std::string_view kMoreMemory = "give the node more memory, or fix those clients";
constexpr CloseCause kStalledReader{
    "that read none of their replies for 2 s while their memory was needed", kMoreMemory};
constexpr CloseCause kSlowListener{
    "that fell behind their messages while this node ran out of memory",
    "give the node more memory, or make them read faster", "closed subscribers"};
constexpr CloseCause kBorrower{"whose long pipelines held memory that this node ran out of",
                               "give the node more memory, or send shorter pipelines"};
constexpr CloseCause kStalledSender{"that sent nothing for 2 s while their memory was needed",
                                    kMoreMemory,
                                    "discarded the unfinished request or transaction of clients"};
constexpr CloseCause kStalledInline{
    "that paused for 2 s in the middle of an inline command while their memory was needed",
    kMoreMemory};

}  // namespace connection_memory
}  // namespace

// ---- counting ----

size_t Connection::unread_bytes() const {
  if (evicted_) return 0;
  return output_bytes() + caller_.result_bytes + pipeline_.partial_reply_bytes();
}

size_t Connection::request_bytes() const {
  const size_t transaction =
      client_.transaction != nullptr ? client_.transaction->queued_bytes() : 0;
  return pipeline_.charged_bytes() + kCopiesOfRequest * (pipeline_.admitted_bytes() + transaction);
}

size_t Connection::parked_bytes() const {
  const BlockedCommand* const blocked = pipeline_.blocked();
  return pipeline_.watched_bytes() +
         (blocked != nullptr ? blocked->parked_bytes() + parked_input_bytes() : 0);
}

// Its block has up to twice its size. Beyond the small buffers, it counts as buffered.
size_t Connection::parked_input_bytes() const {
  return std::min(2 * pipeline_.following_bytes(), connection_memory::kSmallBuffersBytes);
}

size_t Connection::held_bytes() const {
  return request_bytes() + unread_bytes() - shared_bytes() + wire_.retained_bytes();
}

size_t Connection::ungranted_bytes_max() const {
  return std::max({front_.memory().window(), kCopiesOfRequest * kSmallItemBytes, stretch_ / 2});
}

void Connection::count_memory() {
  const size_t unread = unread_bytes();
  const bool may_share = unread > output_.size();  // only the wire has shared bytes
  front_.memory().count_unread(count_, may_share ? unread - shared_bytes() : unread);
  const size_t bytes = count_.unread + input_.capacity() + request_bytes();
  if (bytes > kSmallItemBytes || (count_.buffered | count_.parked | account_->granted()) != 0)
      [[unlikely]] {
    count_large_holdings();
  }
}

[[gnu::noinline]] void Connection::count_large_holdings() {
  front_.memory().count_parked(count_, parked_bytes());
  if (evicted_) return front_.memory().count_buffered(count_, 0);
  const size_t held = held_bytes();
  if (account_->granted() > 0 && !is_in_line_ && !has_job_) {
    if (reserved_for_ != pipeline_.position()) reserved_ = 0;
    const size_t needed = std::max(held > ungranted_bytes_max() ? held : 0, reserved_);
    if (needed < account_->granted()) account_->reduce_to(needed);
  }
  // The block of a request that was admitted is paid for.
  const size_t input =
      input_.capacity() - std::min(input_.capacity(), 2 * pipeline_.admitted_bytes());
  const size_t buffers = held - std::min(held, account_->granted()) + input +
                         pipeline_.capacity_bytes() + output_.spare_bytes();
  const size_t bytes = std::max(buffers, stretch_ + stretch_ / 2);
  front_.memory().count_buffered(
      count_,
      bytes - std::min(bytes, connection_memory::kSmallBuffersBytes) + socket_.grown_bytes());
}

// ---- asking ----

bool Connection::may_hold(size_t more) {
  const size_t bytes = held_bytes() + more;
  return bytes <= std::max(ungranted_bytes_max(), account_->granted()) || is_unauthenticated_ ||
         account_->cover(bytes, /*may_overdraw=*/true);
}

bool Connection::may_keep_reply(std::span<std::string> pieces) {
  if (!may_hold(0)) return false;
  if (has_grant()) trim_reply(pieces.empty() ? output_.tail() : pieces.back());
  return true;
}

Verdict Connection::ask_for_memory(size_t more) {
  count_memory();  // returns what earlier commands no longer need
  return may_hold(more) ? Verdict::kGranted : wait_for_memory(more);
}

Verdict Connection::ask_for_run(size_t more) {
  count_memory();
  if (more >= kWantsOthersMemory) return wait_for_memory(more);
  // A run cannot use the window, which promises nothing for later.
  if (more == 0 || account_->granted() >= held_bytes() + more) return Verdict::kGranted;
  return wait_for_memory(more);
}

bool Connection::try_park(size_t more) {
  return front_.memory().try_park(count_, pipeline_.watched_bytes() + more);
}

bool Connection::try_block(size_t more) {
  return try_park(more + parked_input_bytes());
}

void Connection::keep_unmeasured_grant() {
  if (account_->unmeasured_bytes() == 0) return;
  reserved_ = account_->granted();
  reserved_for_ = pipeline_.position();
}

void Connection::end_job() {
  has_job_ = false;
  reserved_ = 0;
}

Verdict Connection::wait_for_memory(size_t more) {
  const bool was_refused = std::exchange(is_refused_memory_, false);
  if (more >= kWantsOthersMemory || (was_refused && reserved_for_ == pipeline_.position())) {
    // No library repeats a command after OOM, so later ones cannot overtake it.
    if (more != kWantsMoreThanRoom) pipeline_.note_refused();
    return Verdict::kRefused;
  }
  reserved_ = 0;
  count_memory();
  reserved_ = held_bytes() + more;
  reserved_for_ = pipeline_.position();
  is_in_line_ = true;
  overdue_at_ = front_.clock().now() + std::max(kOverdueAfter, front_.options().patience());
  front_.memory().add_waiter(*this);
  account_->wait_for(reserved_);
  return Verdict::kWaits;
}

bool Connection::run_if_served(Instant now) {
  if (now > overdue_at_) pipeline_.note_overdue();
  if (pipeline_.must_stop_waiting()) account_->stop_waiting();
  const Verdict verdict = account_->verdict();
  if (verdict == Verdict::kWaits) return false;
  is_in_line_ = false;
  is_refused_memory_ = verdict == Verdict::kRefused;
  if (is_refused_memory_) reserved_ = 0;
  // The wait was no stall of the client.
  if (wire_.unsent_bytes() == 0) progress_.at = now;
  front_.mark(*this);
  return true;
}

// ---- progress ----

void Connection::look_at_progress(Instant now) {
  const bool has_unsent = wire_.unsent_bytes() > 0;
  const bool awaits_input = pipeline_.has_unfinished_request() && !is_in_line_;
  if (!has_unsent) progress_.read_at = now;
  if (!has_unsent && !awaits_input) progress_.at = now;
  if (now - progress_.looked_at < connection_memory::kLookEvery) return;
  progress_.looked_at = now;
  if (std::exchange(progress_.received, input_.end()) != input_.end()) progress_.at = now;
  if (!has_unsent) {
    // This thread may have been too busy to read it.
    if (progress_.at != now && wire_.kernel_input_bytes() > 0) progress_.at = now;
    return;
  }
  const uint64_t acknowledged = wire_.acknowledged_bytes();
  if (std::exchange(progress_.acknowledged, acknowledged) == acknowledged) return;
  progress_.at = progress_.read_at = now;
}

void Connection::judge_pace(Instant now) {
  const bool awaits_client = wire_.unsent_bytes() > 0 || pipeline_.has_unfinished_request();
  const Duration passed = now - progress_.judged_at;
  if (awaits_client && passed < connection_memory::kPaceEvery) return;
  const uint64_t moved = progress_.received + progress_.acknowledged;
  const uint64_t bytes = moved - std::exchange(progress_.moved_when_judged, moved);
  progress_.judged_at = now;
  // After a longer time, this is the first look at a new grant.
  if (!awaits_client || is_in_line_ || passed > kStalledAfter) return;
  // A sender that has stopped keeps only what it has filled, and asks again when it goes on.
  if (progress_.at <= now - connection_memory::kPaceEvery && wire_.unsent_bytes() == 0) {
    reserved_ = 0;
    pipeline_.keep_only_received();
  }
  account_->note_pace(/*has_moved=*/bytes >= kWindowBytesMin / 4,
                      /*is_slow=*/bytes < connection_memory::kPaceBytesMin);
}

Connection::Holding Connection::review_memory(Instant now) {
  if (evicted_) return {};
  look_at_progress(now);
  pipeline_.drop_estimate_if_blocked();
  front_.memory().count_parked(count_, parked_bytes());
  if (account_->granted() > 0) judge_pace(now);
  if (has_borrowed_) review_loan(now);
  if (front_.memory().window() <= connection_memory::kSmallBuffersBytes) trim_buffers();
  count_memory();
  if (count_.unread == 0 && pipeline_.empty()) has_unread_pop_ = false;
  const bool is_dumping = client_.dump != nullptr && !client_.dump->is_over();
  const bool is_stalled = now - progress_.at >= kStalledAfter && !is_dumping;
  const bool gets_messages = client_.listens() || client_.has_cache;
  // The grant of a client that reads is not lent, whatever else it holds.
  const size_t lent = is_stalled || has_borrowed_ ? count_.buffered + account_->granted()
                      : gets_messages             ? count_.buffered
                                                  : 0;
  const bool would_stay_open =
      !has_borrowed_ && pipeline_.has_unfinished_request() && !pipeline_.is_receiving_inline();
  return {.lent_bytes = lent,
          .shared_bytes = shared_bytes(),
          .socket_bytes = socket_.backed_up_bytes(paused_),
          .has_grant = account_->granted() > 0,
          .is_stalled = is_stalled,
          .has_more_to_lose = (owner_ != nullptr || has_unread_pop_) && !would_stay_open,
          .is_lent = is_stalled || has_borrowed_ || gets_messages};
}

// ---- giving back ----

void Connection::trim_buffers() {
  if (pipeline_.admitted_bytes() == 0 && stretch_ == 0) input_.shrink();
  if (pipeline_.empty() && pipeline_.capacity_bytes() > kWindowBytesMin) pipeline_.release_memory();
  if (output_.spare_bytes() > kWindowBytesMin) output_.release_memory();
}

[[gnu::noinline]] void Connection::trim_blocked_buffers() {
  if (input_.size() <= kSmallItemBytes) input_.shrink_to_fit();
  pipeline_.release_memory();
  output_.release_memory();
}

bool Connection::give_back_memory(const Holding& holding) {
  namespace here = connection_memory;
  if (holding.is_stalled && !gone_ && pipeline_.abandon_request()) {
    front_.closed_clients().add(here::kStalledSender, client_.address);
    reserved_ = 0;
    front_.mark(*this);
  } else if (has_borrowed_ && (wire_.unsent_bytes() > 0 || pipeline_.is_blocked())) {
    evict(here::kBorrower);
  } else if (wire_.unsent_bytes() > 0) {
    evict(holding.is_stalled ? here::kStalledReader : here::kSlowListener);
  } else if (holding.is_stalled && pipeline_.is_receiving_inline()) {
    evict(here::kStalledInline);
  } else {
    return false;
  }
  count_memory();
  return true;
}

}  // namespace ram::resp
