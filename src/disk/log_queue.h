// The work of the log's worker, in order: records, which it batches, and commands. Between them it
// preallocates segments, and checks the files.
//
// Loop thread only. While a job runs, it alone uses the writer and `job_`.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "disk/jobs.h"
#include "disk/log_writer.h"
#include "disk/segment.h"

namespace ram::disk {

using Ticket = uint64_t;

struct DirectoryOptions {
  Sizes sizes;
  // If both are set, `on_sync` gets the duration of each group, on the loop thread.
  std::function<Instant()> clock;  // thread-safe
  std::function<void(Duration)> on_sync;
  bool was_created = false;  // whether this process created the directory
};

class LogQueue {
 public:
  struct Command {
    std::function<bool(LogWriter&)> run;  // on the worker; false if there is no room
    // If set, it gets that result. Otherwise the command is repeated until it finds room.
    std::function<void(bool)> done;
  };

  // The arguments outlive this object. It adds obsolete files to `garbage`.
  LogQueue(FileSystem& files, Jobs& jobs, const DirectoryOptions& options,
           std::vector<std::string>& garbage)
      : jobs_(jobs), options_(options), garbage_(garbage), writer_(files, options.sizes) {}

  Ticket push(Record record);
  Ticket push(Command command);
  void set_applied(LogIndex index) { applied_ = index; }
  Ticket flush();
  bool has_room(uint64_t record_bytes);
  // As the calls of Directory.
  uint64_t releasable_bytes() const;
  void release_room(uint64_t bytes);
  bool is_releasing() const { return releasing_bytes_ > 0; }

  // As Directory::submit().
  Instant submit(Instant now);
  // Space was freed.
  void retry_now() {
    retry_at_ = Instant::min();
    check_soon();
  }
  // Runs LogWriter::check_files() next, even if the queued work waits for room.
  void check_soon() { is_check_due_ = true; }
  bool is_checked() const { return !is_check_due_ && !is_checking_; }
  // Takes the list of files from the last such check. Each list is returned only once.
  std::optional<Manifest> take_listed() { return std::exchange(listed_, std::nullopt); }
  // Forgets the work before `ticket`, or all work. Both require: !is_busy().
  void skip_to(Ticket ticket);
  void reset(Inventory inventory);

  bool is_busy() const { return is_busy_; }
  bool is_full() const { return is_full_; }
  Ticket synced() const { return synced_; }
  uint64_t unsynced_bytes() const { return unsynced_bytes_; }
  uint64_t syncs() const { return syncs_; }
  const LogWriter::Summary& summary() const { return summary_; }
  const Status& failure() const { return failure_; }

 private:
  struct Item {
    std::variant<Record, Command> work;
    Ticket ticket = 0;
    LogIndex applied_before;
  };
  struct Job {
    std::vector<Record> records;
    uint64_t bytes = 0;
    Ticket ticket = 0;
    Duration took{};
    bool is_ok = false;
  };

  uint64_t room_for(uint64_t record_bytes) const;
  void start_command(const Command& command);
  void start_allocation();
  void start_check();
  void start_batch();
  void requeue_batch();
  bool end_job();

  Jobs& jobs_;
  const DirectoryOptions& options_;
  std::vector<std::string>& garbage_;
  LogWriter writer_;
  Job job_;
  bool is_busy_ = false;

  std::deque<Item> items_;
  Ticket last_ticket_ = 0;
  Ticket synced_ = 0;
  LogIndex applied_;
  uint64_t unsynced_bytes_ = 0;
  uint64_t syncs_ = 0;  // one for each group, as `on_sync` reports them
  uint64_t wanted_room_ = 0;
  uint64_t releasing_bytes_ = 0;  // still part of the summary's room
  bool is_full_ = false;
  Ticket tried_ = 0;  // the last command that was started
  Instant retry_at_ = Instant::min();
  bool is_check_due_ = false;
  bool is_checking_ = false;
  std::optional<Manifest> listed_;
  uint64_t damaged_files_ = 0;  // as of `allocate_after_`
  Instant allocate_after_ = Instant::min();
  LogWriter::Summary summary_;
  Status failure_;
};

}  // namespace ram::disk
