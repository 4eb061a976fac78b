// How far a connection reads ahead, and how a pipeline that is written whole gets through.
#include <algorithm>
#include <chrono>
#include <utility>

#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace connection_input {

constexpr size_t kUnauthenticatedBytesMax = 16'384;
// Behind a blocked command. The end of the input is seen only when all before it has been read.
constexpr size_t kBlockedUnparsedMax = size_t{16} << 20U;
// A fast sender could otherwise double the input many times before the parser has seen any of it.
constexpr size_t kUnparsedInTurnMax = size_t{1} << 20U;
// A client that has neither read nor been read from for so long may be blocked in a write. A slow
// reader looks the same for a moment, so borrowing takes longer.
constexpr Duration kBlockedAfter = std::chrono::milliseconds(50);
constexpr Duration kBorrowsAfter = std::chrono::seconds(1);
// A borrower that sends nothing more for so long has written its pipeline.
constexpr Duration kWrittenAfter = std::chrono::milliseconds(200);
// As Redis' client-query-buffer-limit.
constexpr size_t kPipelineBytesMax = size_t{1} << 30U;

}  // namespace connection_input
}  // namespace

// Nobody knows whether a blocked writer's further requests or their replies are smaller, so both
// may grow.
size_t Connection::output_bytes_max() const {
  const size_t most = is_unauthenticated_ ? connection_input::kUnauthenticatedBytesMax
                                          : std::max(front_.memory().window(), stretch_ / 2);
  return std::min(most, front_.options().output_bytes_max);
}

size_t Connection::unparsed_bytes_max(bool is_stalled) const {
  namespace here = connection_input;
  if (is_unauthenticated_) return here::kUnauthenticatedBytesMax;
  const size_t useful = pipeline_.is_blocked() ? here::kBlockedUnparsedMax
                        : is_stalled           ? front_.options().unparsed_bytes_max
                                               : here::kUnparsedInTurnMax;
  return std::max({std::min(useful, front_.memory().window()), pipeline_.admitted_bytes(), stretch_,
                   is_stalled ? 0 : kSmallItemBytes});
}

[[gnu::noinline]] void Connection::limit_read_ahead(size_t bytes) {
  const size_t unparsed = pipeline_.unparsed_bytes();
  const size_t grown = socket_.grown_bytes();
  if (!is_unauthenticated_) socket_.on_large_read(bytes, /*is_burst=*/unparsed >= kWindowBytesMin);
  if (unparsed < kWindowBytesMin && socket_.grown_bytes() == grown) return;
  count_large_holdings();
  if (unparsed >= unparsed_bytes_max(/*is_stalled=*/false) && !std::exchange(paused_, true)) {
    wire_.pause();  // until update_reading()
  }
}

[[gnu::noinline]] void Connection::pause_or_resume() {
  const bool is_stalled = pipeline_.is_stalled();
  if (stretch_ > 0 || is_borrowing_) end_stretch_if_over();
  // A block that stays large would be filled again.
  if (input_.capacity() > 2 * front_.memory().window() && stretch_ == 0 &&
      pipeline_.admitted_bytes() == 0) {
    input_.shrink();
  }
  const bool enough =
      is_stalled && pipeline_.unparsed_bytes() >= unparsed_bytes_max(is_stalled) && !stretch();
  if (gone_ || enough == paused_) return;
  paused_ = enough;
  enough ? wire_.pause() : wire_.resume();
}

// ---- pipelines that are written whole ----

// Returns whether more input may be read.
bool Connection::stretch() {
  namespace here = connection_input;
  const size_t unparsed = pipeline_.unparsed_bytes();
  const bool is_blocked = pipeline_.is_blocked() && unparsed < here::kBlockedUnparsedMax;
  const bool is_behind_block = is_blocked || undelivered_ != nullptr;
  if (is_unauthenticated_ || !is_open() || !(is_behind_block || is_output_full())) return false;
  if (unparsed >= here::kPipelineBytesMax) return false;
  const Instant now = front_.clock().now();
  look_at_progress(now);
  const Duration unread_for = progress_.looked_at - progress_.read_at;
  if (!is_behind_block) {
    if (unread_for < here::kBlockedAfter) {
      wire_.wake_within(here::kBlockedAfter);
      return false;
    }
    if (wire_.kernel_input_bytes() == 0) {
      if (stretch_ > 0) wire_.wake_within(here::kBlockedAfter);  // otherwise each sweep looks again
      return false;
    }
  }
  const size_t step = std::max(unparsed / 4, kReceiveBufferMin);
  if (!front_.memory().may_keep(step + step / 2)) {
    const bool may_borrow = is_behind_block || unread_for >= here::kBorrowsAfter;
    if (!may_borrow || !borrow(step, is_behind_block)) {
      if (!is_behind_block) wire_.wake_within(here::kBlockedAfter);
      return false;
    }
  }
  stretch_ = unparsed + step;
  if (is_blocked) stretch_ = std::min(stretch_, here::kBlockedUnparsedMax);
  progress_.at = progress_.stretched_at = now;
  front_.again(*this);  // its output may grow too
  return true;
}

bool Connection::borrow(size_t step, bool is_behind_block) {
  // The input is copied when its block grows.
  const bool is_moved = input_.size() + step + kWindowBytesMin > input_.capacity();
  const Verdict verdict = account_->borrow(step + step / 2, is_moved ? input_.size() : 0);
  is_borrowing_ = true;
  has_borrowed_ |= verdict == Verdict::kGranted;
  if (is_behind_block) {
    stop_borrowing();  // the command may block for ever, and its client can wait
  } else if (verdict == Verdict::kRefused) {
    evict(kPipelineTooLong);
  }
  return verdict == Verdict::kGranted;
}

void Connection::stop_borrowing() {
  if (std::exchange(is_borrowing_, false)) account_->stop_borrowing();
}

void Connection::end_stretch_if_over() {
  if (pipeline_.is_blocked() || undelivered_) return stop_borrowing();
  const Instant now = front_.clock().now();
  look_at_progress(now);
  if (progress_.looked_at - progress_.read_at < connection_input::kBlockedAfter) {
    stretch_ = 0;  // it reads
    stop_borrowing();
  } else if (now - progress_.at >= connection_input::kWrittenAfter && is_borrowing_ &&
             wire_.kernel_input_bytes() == 0) {
    stop_borrowing();
  } else if (is_borrowing_) {
    wire_.wake_within(connection_input::kWrittenAfter);
  }
}

void Connection::review_loan(Instant now) {
  if (stretch_ > 0) return;
  if (now - progress_.read_at < connection_input::kWrittenAfter) {
    front_.server().client_memory().note_repayment();
  }
  has_borrowed_ = input_.size() + count_.unread > connection_input::kUnparsedInTurnMax;
}

}  // namespace ram::resp
