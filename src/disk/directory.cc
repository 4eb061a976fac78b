#include "disk/directory.h"

#include <utility>
#include <vector>

#include "base/check.h"
#include "disk/format.h"
#include "disk/io_errors.h"
#include "disk/loader.h"
#include "disk/log_queue.h"
#include "disk/log_writer.h"
#include "disk/manifest.h"
#include "disk/snapshot_file.h"

namespace ram::disk {

// Runs the snapshot worker, and leaves the other to the LogQueue.
struct Directory::Inside {
  // The snapshot that is being written. Shared with its job, which an abort does not stop.
  struct Saving {
    SnapshotWriter writer;
    SavedSnapshot file;
    uint64_t log_bytes_before = 0;
    std::vector<SharedBytes> pieces;
    uint64_t unwritten_bytes = 0;
    bool is_committed = false;
    bool is_switching = false;
  };

  Inside(FileSystem& file_system, Jobs& runner, DirectoryOptions given)
      : files(file_system),
        jobs(runner),
        options(std::move(given)),
        log(files, jobs, options, garbage) {}

  // Runs `work` on the snapshot worker, and passes its result to `done`.
  template <class Work, class Done>
  void start(Work work, Done done) {
    auto result = std::make_shared<std::optional<decltype(work())>>();
    is_busy = true;
    jobs.start(
        Worker::kSnapshot, [result, run = std::move(work)] { result->emplace(run()); },
        [this, result, end = std::move(done)] {
          is_busy = false;
          if (auto& value = *result) end(std::move(*value));
        });
  }

  void start_next();
  void delete_garbage();
  void load_next();
  void write_pieces();
  void queue_switch();
  void end_snapshot(SnapshotState state);
  Ticket replace_log(std::function<bool(LogWriter&)> command);

  FileSystem& files;
  Jobs& jobs;
  const DirectoryOptions options;
  std::vector<std::string> garbage;
  LogQueue log;
  bool is_busy = false;
  Status failure;

  bool is_load_due = false;
  std::unique_ptr<Loader> loader;
  std::optional<LoadStep> loaded;

  Identity identity;
  uint64_t loaded_starts = 0;
  Ticket log_replaced = 0;  // the last command that opens or closes the log
  Ticket removal = 0;

  std::shared_ptr<Saving> saving;
  SnapshotState snapshot_state = SnapshotState::kNone;
  uint64_t last_snapshot = 0;
  uint64_t log_bytes_before = 0;  // the saved snapshot
};

void Directory::Inside::start_next() {
  if (!garbage.empty()) return delete_garbage();
  if (is_load_due) {
    if (log.is_busy()) return;
    is_load_due = false;
    log.reset({});
    log_bytes_before = 0;
    loader = std::make_unique<Loader>(files, options.sizes.load_bytes, options.faults);
  }
  if (loader && !loaded) return load_next();
  // The manifest is the first file, and opening the log writes it.
  if (!saving || saving->is_switching || log.synced() < log_replaced) return;
  if (saving->is_committed || !saving->pieces.empty()) write_pieces();
}

void Directory::Inside::delete_garbage() {
  start(
      [this, names = std::exchange(garbage, {})] {
        IoErrors errors(files);
        for (const std::string& name : names) errors.remove(files, name);
        return errors.failure();
      },
      [this](Status status) {
        failure = std::move(status);
        log.retry_now();
      });
}

void Directory::Inside::load_next() {
  start([this] { return loader->step(); },
        [this](Result<LoadStep> step) {
          failure = step.status();
          if (!step.ok() || is_load_due) return;
          if (!loaded.emplace(std::move(*step)).end) return;
          const Inventory& found = loader->inventory();
          identity = found.manifest.identity;
          loaded_starts = found.manifest.starts;
          last_snapshot = found.last_snapshot;
          log.reset(found);
          loader.reset();
        });
}

void Directory::Inside::write_pieces() {
  const bool is_last = saving->is_committed;
  start([own = saving, pieces = std::exchange(saving->pieces, {}),
         is_last] { return own->writer.write(pieces, is_last); },
        [this, own = saving, bytes = saving->unwritten_bytes, is_last](bool is_written) {
          failure = own->writer.failure();
          if (own != saving || !failure.ok()) return;
          if (!is_written) return end_snapshot(SnapshotState::kNoRoom);
          own->unwritten_bytes -= bytes;
          own->file.bytes = own->writer.bytes();
          if (is_last) queue_switch();
        });
}

void Directory::Inside::queue_switch() {
  saving->is_switching = true;
  log.push(
      LogQueue::Command{[file = saving->file](LogWriter& writer) { return writer.switch_to(file); },
                        [this, own = saving](bool is_saved) {
                          if (is_saved) {
                            log_bytes_before = own->log_bytes_before;
                          } else {
                            garbage.push_back(snapshot_name(own->file.number));
                          }
                          if (own == saving)
                            end_snapshot(is_saved ? SnapshotState::kSaved : SnapshotState::kNoRoom);
                        }});
}

void Directory::Inside::end_snapshot(SnapshotState state) {
  if (saving && !saving->is_switching) garbage.push_back(snapshot_name(saving->file.number));
  saving.reset();
  snapshot_state = state;
}

Ticket Directory::Inside::replace_log(std::function<bool(LogWriter&)> command) {
  RAM_CHECK(!is_load_due && !loader);
  end_snapshot(SnapshotState::kNone);
  log_replaced = log.push(LogQueue::Command{std::move(command)});
  log.set_applied({});
  return log_replaced;
}

Result<std::string> stored_name(FileSystem& files) {
  const Result<Manifest> manifest = read_manifest(files);
  if (manifest.ok()) return manifest->identity.name;
  if (manifest.status().code() == Code::kInvalid) return manifest.status();
  std::vector<std::string> names;
  if (files.list(names) || is_half_removed(names)) return std::string();
  return rebuild_manifest(files, names).identity.name;
}

Directory::Directory(FileSystem& files, Jobs& jobs, DirectoryOptions options)
    : inside_(std::make_unique<Inside>(files, jobs, std::move(options))) {}

Directory::~Directory() = default;

Instant Directory::submit(Instant now) {
  Inside& in = *inside_;
  if (!failure().ok()) return Instant::max();
  // A removal waits for no write, which may lack room. But the manifest is the last file to go.
  const bool is_removing = in.log.synced() < in.removal;
  if (is_removing && !in.log.is_busy()) in.log.skip_to(in.removal);
  const bool waits = is_removing && (in.is_busy || !in.garbage.empty());
  const Instant next = waits ? Instant::max() : in.log.submit(now);
  if (!in.is_busy) in.start_next();
  return next;
}

Ticket Directory::synced() const {
  return inside_->log.synced();
}

const Status& Directory::failure() const {
  return inside_->failure.ok() ? inside_->log.failure() : inside_->failure;
}

void Directory::load() {
  abort_snapshot();
  inside_->loaded.reset();
  inside_->is_load_due = true;
}

std::optional<LoadStep> Directory::take_loaded() {
  std::optional<LoadStep> step = std::exchange(inside_->loaded, std::nullopt);
  // The worker reads the next step while the caller uses this one.
  if (step && !inside_->is_busy) inside_->start_next();
  return step;
}

Ticket Directory::resume() {
  return inside_->replace_log(
      [starts = inside_->loaded_starts + 1](LogWriter& writer) { return writer.resume(starts); });
}

Ticket Directory::begin_log(Identity identity, uint64_t starts) {
  inside_->identity = identity;
  return inside_->replace_log([who = std::move(identity), starts](LogWriter& writer) {
    return writer.begin_log(who, starts);
  });
}

Ticket Directory::adopt_log() {
  return inside_->log.push(LogQueue::Command{&LogWriter::adopt_log});
}

Ticket Directory::give_up_id(std::string note) {
  return inside_->replace_log(
      [text = std::move(note)](LogWriter& writer) { return writer.give_up_id(text); });
}

Ticket Directory::remove_files() {
  return inside_->removal = inside_->replace_log(&LogWriter::remove_files);
}

Ticket Directory::set_files_aside() {
  return inside_->replace_log(&LogWriter::set_files_aside);
}

Ticket Directory::append(Entry entry) {
  return inside_->log.push(Record(std::move(entry)));
}

Ticket Directory::save_vote(Vote vote) {
  return inside_->log.push(Record(vote));
}

Ticket Directory::save_bootstrap(std::string note) {
  return inside_->log.push(Record(BootstrapNote{std::move(note)}));
}

void Directory::set_applied(LogIndex index) {
  inside_->log.set_applied(index);
}

Ticket Directory::flush() {
  return inside_->log.flush();
}

bool Directory::has_room(uint64_t bytes, uint64_t entries) {
  return synced() >= inside_->log_replaced &&
         inside_->log.has_room(bytes + entries * kRecordOverheadMax);
}

bool Directory::is_full() const {
  return inside_->log.is_full();
}

uint64_t Directory::unsynced_bytes() const {
  return inside_->log.unsynced_bytes();
}

void Directory::begin_snapshot(const SnapshotHead& head) {
  Inside& in = *inside_;
  in.end_snapshot(SnapshotState::kWriting);
  const uint64_t number = ++in.last_snapshot;
  in.saving = std::make_shared<Inside::Saving>(Inside::Saving{
      .writer = {in.files, number, in.identity, head, in.options.sizes.snapshot_sync_bytes},
      .file = {.number = number, .index = head.index},
      .log_bytes_before = in.log.summary().log_bytes});
}

void Directory::add_piece(SharedBytes piece) {
  if (!inside_->saving || piece.empty()) return;
  RAM_CHECK(!inside_->saving->is_committed);
  inside_->saving->unwritten_bytes += piece.size();
  inside_->saving->pieces.push_back(std::move(piece));
}

void Directory::commit_snapshot(SnapshotSwitch how) {
  if (!inside_->saving) return;
  inside_->saving->is_committed = true;
  inside_->saving->file.how = how;
}

void Directory::abort_snapshot() {
  inside_->end_snapshot(SnapshotState::kNone);
}

SnapshotState Directory::snapshot_state() const {
  return inside_->snapshot_state;
}

uint64_t Directory::unwritten_snapshot_bytes() const {
  return inside_->saving ? inside_->saving->unwritten_bytes : 0;
}

const std::string& Directory::path() const {
  return inside_->files.path();
}

uint64_t Directory::snapshot_bytes() const {
  return inside_->log.summary().snapshot_bytes;
}

uint64_t Directory::log_bytes() const {
  return inside_->log.summary().log_bytes - inside_->log_bytes_before;
}

uint64_t Directory::file_bytes() const {
  return inside_->log.summary().file_bytes + (inside_->saving ? inside_->saving->file.bytes : 0);
}

uint64_t Directory::syncs() const {
  return inside_->log.summary().syncs;
}

}  // namespace ram::disk
