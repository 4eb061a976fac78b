#include "net/out_queue.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace ram::net {
namespace {

// Up to this a copy is cheaper than a piece of its own.
constexpr size_t kCopyBytesMax = 1024;
// An idle connection keeps no more memory than this.
constexpr size_t kKeptBytesMax = 2048;
// A gathered piece grows no further: it must stay cheap to move when it does.
constexpr size_t kQueueGatherBytesMax = size_t{16} << 10;

}  // namespace

void OutQueue::close_tail() {
  if (!tail_.empty()) pieces_.push_back({std::exchange(tail_, {}), {}});
}

void OutQueue::append(std::string_view bytes) {
  if (tail_.size() >= kQueueGatherBytesMax) close_tail();
  bytes_ += bytes.size();
  tail_.append(bytes);
}

void OutQueue::append(std::string&& bytes) {
  if (bytes.size() <= kCopyBytesMax) return append(std::string_view(bytes));
  close_tail();
  bytes_ += bytes.size();
  tail_ = std::move(bytes);
}

void OutQueue::append(SharedBytes bytes) {
  if (bytes.size() <= kCopyBytesMax) {
    append(bytes.view());
    return;
  }
  bytes_ += bytes.size();
  shared_bytes_ += bytes.size();
  close_tail();
  pieces_.push_back({{}, std::move(bytes), true});
}

void OutQueue::append_as_own(SharedBytes bytes) {
  if (bytes.empty()) return;
  bytes_ += bytes.size();
  close_tail();
  pieces_.push_back({{}, std::move(bytes)});
}

size_t OutQueue::front(std::span<std::string_view> views, size_t bytes_max) const {
  size_t count = 0;
  size_t bytes = 0;
  while (count < views.size() && bytes < bytes_ && (count == 0 || bytes < bytes_max)) {
    const bool is_tail = bytes_ - bytes == tail_.size();
    views[count] = is_tail ? std::string_view(tail_) : pieces_[count].view();
    if (count == 0) views[count].remove_prefix(front_sent_);
    bytes += views[count].size();
    ++count;
  }
  return count;
}

size_t OutQueue::lend(std::span<std::string_view> views, size_t bytes_max) {
  close_tail();
  return front(views, bytes_max);
}

void OutQueue::sent(size_t bytes) {
  RAM_CHECK(bytes <= bytes_);
  const bool is_all = bytes == bytes_;
  bytes_ -= bytes;
  if (is_all) {
    bytes -= tail_.size();
    tail_.clear();
    if (tail_.capacity() > kKeptBytesMax) tail_.shrink_to_fit();
  } else if (bytes_ < tail_.size()) {
    close_tail();
  }
  while (bytes > 0) {
    Piece& front = pieces_.front();
    const size_t taken = std::min(bytes, front.view().size() - front_sent_);
    if (front.counts_as_shared) shared_bytes_ -= taken;
    bytes -= taken;
    front_sent_ += taken;
    if (front_sent_ < front.view().size()) break;
    pieces_.pop_front();
    front_sent_ = 0;
  }
}

void OutQueue::clear() {
  *this = OutQueue();
  tail_.shrink_to_fit();
}

}  // namespace ram::net
