#include "disk/log_queue.h"

#include <algorithm>
#include <chrono>

#include "base/check.h"

namespace ram::disk {
namespace {

constexpr Duration kFullRetryPause = std::chrono::seconds(1);
// A lost segment may be the first file that `rm -r` has deleted. A new file would make that fail.
constexpr Duration kPauseAfterDamage = std::chrono::milliseconds(500);

}  // namespace

Ticket LogQueue::push(Record record) {
  unsynced_bytes_ += record_bytes_max(record);
  items_.push_back({std::move(record), ++last_ticket_, applied_});
  return last_ticket_;
}

Ticket LogQueue::push(Command command) {
  items_.push_back({std::move(command), ++last_ticket_, applied_});
  return last_ticket_;
}

Ticket LogQueue::flush() {
  // A closed log has no room. A queued command may close it.
  if (!items_.empty() || summary_.room < room_for(unsynced_bytes_) + room_for(0)) {
    return last_ticket_;
  }
  return push(Applied{applied_});
}

// An upper bound: each further group, and each further segment, can add a page.
uint64_t LogQueue::room_for(uint64_t record_bytes) const {
  const Sizes& sizes = options_.sizes;
  const uint64_t bytes = batch_bytes_for(record_bytes + kRecordOverheadMax, sizes.page_bytes);
  return bytes + (1 + bytes / sizes.batch_bytes + bytes / sizes.segment_bytes) * sizes.page_bytes;
}

bool LogQueue::has_room(uint64_t record_bytes) {
  const uint64_t needed = room_for(unsynced_bytes_ + record_bytes) + options_.sizes.reserve_bytes;
  if (needed + releasing_bytes_ <= summary_.room) return true;
  wanted_room_ = std::max(wanted_room_, needed);
  return false;
}

// Another program may take what is released. So half of the room stays for a further attempt, and
// half of the reserve for votes.
uint64_t LogQueue::releasable_bytes() const {
  const uint64_t kept = room_for(unsynced_bytes_) + options_.sizes.reserve_bytes / 2;
  const uint64_t bytes = (summary_.room - std::min(summary_.room, kept)) / 2;
  return is_releasing() ? 0 : bytes - bytes % options_.sizes.page_bytes;
}

void LogQueue::release_room(uint64_t bytes) {
  RAM_CHECK(bytes <= releasable_bytes());
  releasing_bytes_ = bytes;
  check_soon();
}

void LogQueue::skip_to(Ticket ticket) {
  RAM_CHECK(!is_busy_);
  for (; !items_.empty() && items_.front().ticket < ticket; items_.pop_front()) {
    if (const auto* record = std::get_if<Record>(&items_.front().work)) {
      unsynced_bytes_ -= record_bytes_max(*record);
    } else if (const auto& done = std::get<Command>(items_.front().work).done) {
      done(false);
    }
  }
}

void LogQueue::reset(Inventory inventory) {
  RAM_CHECK(!is_busy_);
  writer_.reset(std::move(inventory));
  summary_ = writer_.summary();
  items_.clear();
  synced_ = last_ticket_;
  applied_ = {};
  unsynced_bytes_ = wanted_room_ = releasing_bytes_ = 0;
  is_full_ = is_check_due_ = false;
  listed_.reset();
}

Instant LogQueue::submit(Instant now) {
  if (is_busy_) return Instant::max();
  if (is_check_due_) {
    start_check();
    return Instant::max();
  }
  if (std::exchange(damaged_files_, summary_.damaged_files) != summary_.damaged_files) {
    allocate_after_ = now + kPauseAfterDamage;
  }
  const bool may_retry = !is_full_ || now >= retry_at_;
  const Command* command = items_.empty() ? nullptr : std::get_if<Command>(&items_.front().work);
  if (command != nullptr) {
    if (!may_retry && tried_ == items_.front().ticket) return retry_at_;
    retry_at_ = now + kFullRetryPause;
    start_command(*command);
    return Instant::max();
  }
  if (summary_.room == 0 && now < allocate_after_) return allocate_after_;
  if (may_retry) {
    const uint64_t queued = items_.empty() ? 0 : room_for(unsynced_bytes_);
    if (summary_.is_open &&
        (!summary_.has_spare || summary_.room < std::max(wanted_room_, queued))) {
      retry_at_ = now + kFullRetryPause;
      start_allocation();
      return Instant::max();
    }
    wanted_room_ = 0;
    is_full_ = false;
  }
  if (!items_.empty()) start_batch();
  return is_full_ ? retry_at_ : Instant::max();
}

void LogQueue::start_command(const Command& command) {
  tried_ = items_.front().ticket;
  is_busy_ = true;
  // A deque keeps `command` in its place while items are added.
  jobs_.start(
      Worker::kLog, [this, &command] { job_.is_ok = command.run(writer_); },
      [this, &command] {
        if (!end_job()) return;
        if (command.done) {
          command.done(job_.is_ok);
        } else {
          is_full_ = !job_.is_ok || (summary_.is_open && !summary_.has_spare && is_full_);
          if (!job_.is_ok) return;
        }
        RAM_CHECK(tried_ > synced_);
        synced_ = tried_;
        items_.pop_front();
      });
}

void LogQueue::start_allocation() {
  is_busy_ = true;
  jobs_.start(
      Worker::kLog, [this] { job_.is_ok = writer_.add_segment(); },
      [this] {
        if (!end_job()) return;
        is_full_ = !job_.is_ok;
        if (is_full_) wanted_room_ = 0;  // a caller that still needs it asks again
      });
}

void LogQueue::start_check() {
  is_check_due_ = false;
  is_busy_ = is_checking_ = true;
  jobs_.start(
      Worker::kLog,
      [this, released = releasing_bytes_] {
        if (released > 0) writer_.release_room(released);
        if (writer_.failure().ok()) writer_.check_files();
      },
      [this, released = releasing_bytes_] {
        releasing_bytes_ -= released;
        is_checking_ = false;
        if (end_job()) listed_ = writer_.listed();
      });
}

void LogQueue::start_batch() {
  job_.bytes = 0;
  while (!items_.empty() && job_.bytes < options_.sizes.batch_bytes) {
    auto* record = std::get_if<Record>(&items_.front().work);
    if (record == nullptr) break;
    const uint64_t bytes = job_.bytes + record_bytes_max(*record);
    if (room_for(bytes) > summary_.room) break;
    job_.bytes = bytes;
    job_.ticket = items_.front().ticket;
    job_.records.push_back(std::move(*record));
    items_.pop_front();
  }
  if (job_.records.empty()) return;
  // A later applied index could refer to entries that supersede these.
  job_.records.emplace_back(Applied{items_.empty() ? applied_ : items_.front().applied_before});
  is_busy_ = true;
  jobs_.start(
      Worker::kLog,
      [this] {
        const Instant started = options_.clock ? options_.clock() : Instant();
        job_.is_ok = writer_.write(job_.records);
        if (options_.clock) job_.took = options_.clock() - started;
      },
      [this] {
        if (!job_.is_ok) requeue_batch();
        job_.records.clear();
        if (!end_job() || !job_.is_ok) return;
        RAM_CHECK(job_.ticket > synced_);
        synced_ = job_.ticket;
        unsynced_bytes_ -= job_.bytes;
        ++syncs_;
        if (options_.on_sync) options_.on_sync(job_.took);
      });
}

void LogQueue::requeue_batch() {
  job_.records.pop_back();  // the applied index, which has no ticket
  for (Ticket ticket = job_.ticket; !job_.records.empty(); job_.records.pop_back()) {
    items_.push_front({std::move(job_.records.back()), ticket--, LogIndex()});
  }
}

bool LogQueue::end_job() {
  is_busy_ = false;
  if (!writer_.failure().ok()) {
    failure_ = writer_.failure();
    return false;
  }
  summary_ = writer_.summary();
  for (std::string& name : writer_.take_garbage()) garbage_.push_back(std::move(name));
  return true;
}

}  // namespace ram::disk
