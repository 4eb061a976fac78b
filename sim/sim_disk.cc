#include "sim/sim_disk.h"

#include <tuple>

#include "base/check.h"
#include "disk/directory.h"

namespace ram::sim {

using disk::SimulatedFileSystem;

SimDisk::SimDisk(World& world, const DiskSwarm& swarm, size_t place, std::string name,
                 Callback wake)
    : world_(world), swarm_(swarm), wake_(std::move(wake)), random_(world.stream("disk", place)) {
  image_.node_name = std::move(name);
}

SimDisk::~SimDisk() = default;

disk::Directory& SimDisk::open() {
  if (directory_ == nullptr) {
    disk::DirectoryOptions options;
    options.sizes = swarm_.sizes;
    disk::Jobs& jobs = *this;
    directory_ = std::make_unique<disk::Directory>(image_.files, jobs, std::move(options));
  }
  return *directory_;
}

void SimDisk::close() {
  if (directory_ == nullptr) return;
  for (Job& job : jobs_) {
    if (job.work && swarm_.is_unattended) {
      // Most jobs are one write and one sync.
      image_.files.crash_after(random_.below(random_.one_in(2) ? 3 : 10));
      job.work();
    }
    image_.files.restart();
    job = {};
  }
  directory_.reset();
  ++closes_;
  was_told_to_fail_ = false;
  on_cut_ = nullptr;
}

void SimDisk::lose_power(Unsynced unsynced) {
  using Keep = SimulatedFileSystem::Keep;
  close();
  const Keep keep = unsynced == Unsynced::kLost   ? Keep::kNone
                    : unsynced == Unsynced::kKept ? Keep::kAll
                                                  : Keep::kRandom;
  image_.files.lose_power(keep, random_);
}

void SimDisk::start(disk::Worker worker, Callback work, Callback done) {
  Job& job = jobs_[static_cast<size_t>(worker)];
  RAM_CHECK(!job.done);
  job = {.work = std::move(work), .done = std::move(done)};
  later(&SimDisk::run, job);
}

void SimDisk::later(void (SimDisk::*step)(Job&), Job& job) {
  const uint64_t span = random_.between(static_cast<uint64_t>(swarm_.job_min.count()),
                                        static_cast<uint64_t>(swarm_.job_max.count()));
  const Duration half = (Duration(static_cast<int64_t>(span)) + slowdown_) / 2;
  world_.after(half, [this, step, &job, closes = closes_] {
    if (closes == closes_) (this->*step)(job);
  });
}

void SimDisk::run(Job& job) {
  job.is_stalled = is_stalled_ || is_hung_;
  if (job.is_stalled) return;
  const uint64_t closes = closes_;
  if (before_job_) before_job_();
  if (closes != closes_) return;
  std::exchange(job.work, nullptr)();
  if (!image_.files.has_crashed()) return later(&SimDisk::finish, job);
  std::exchange(on_cut_, nullptr)();
  RAM_CHECK(closes != closes_);
}

void SimDisk::finish(Job& job) {
  job.is_finished = true;
  wake_();
}

void SimDisk::run_completions() {
  for (Job& job : jobs_) {
    if (job.is_finished) std::exchange(job, {}).done();
  }
}

void SimDisk::note_member(ClusterId of_cluster, NodeId id) {
  if (is_in_repair_) return;
  image_.cluster = of_cluster;
  image_.member = id;
  image_.was_harmed = false;
}

void SimDisk::rename_node(std::string name) {
  image_.node_name = std::move(name);
  image_.was_renamed = true;
}

void SimDisk::unstall() {
  is_stalled_ = false;
  for (Job& job : jobs_) {
    if (std::exchange(job.is_stalled, false)) later(&SimDisk::run, job);
  }
}

void SimDisk::set_hung(bool is_hung) {
  is_hung_ = is_hung;
  if (!is_stalled_) unstall();
}

void SimDisk::set_volume_bytes(uint64_t bytes) {
  volume_bytes_ = bytes;
  if (!is_full_) make_room();
}

void SimDisk::fill() {
  is_full_ = true;
  image_.files.set_capacity(0);
}

void SimDisk::make_room() {
  is_full_ = false;
  image_.files.set_capacity(volume_bytes_);
}

void SimDisk::fail_next_sync() {
  was_told_to_fail_ = true;
  image_.files.fail_sync();
}

void SimDisk::heal() {
  unstall();
  make_room();
  image_.files.fail_sync(SimulatedFileSystem::kUnlimited);
}

void SimDisk::cut_after(uint64_t count, Callback crash) {
  image_.files.crash_after(count);
  on_cut_ = std::move(crash);
}

std::string SimDisk::newest(const std::string& prefix) const {
  const auto rank = [this](const std::string& name) {
    return std::tuple(used_bytes(name) > swarm_.sizes.page_bytes, name.size(), name);
  };
  std::string found;
  for (const std::string& name : files()) {
    if (!name.starts_with(prefix) || name.ends_with(".damaged")) continue;
    if (found.empty() || rank(found) < rank(name)) found = name;
  }
  return found;
}

uint64_t SimDisk::used_bytes(const std::string& name) const {
  const size_t last = image_.files.content(name).find_last_not_of('\0');
  return last == std::string::npos ? 0 : last + 1;
}

void SimDisk::note_harm(const std::string& what) {
  world_.line("DAMAGE at ", node_name(), ": ", what);
  image_.member = {};
  image_.was_harmed = true;
}

void SimDisk::flip_bit(const std::string& name, uint64_t offset) {
  note_harm("a bit of " + name + " at " + std::to_string(offset));
  image_.files.flip_bit(name, 8 * offset);
}

void SimDisk::truncate(const std::string& name, uint64_t bytes) {
  note_harm(name + " is cut to " + std::to_string(bytes));
  image_.files.set_content(name, image_.files.content(name).substr(0, bytes));
}

void SimDisk::remove(const std::string& name) {
  note_harm(name + " is deleted");
  image_.files.erase(name);
}

void SimDisk::replace_by_copy(const std::string& name) {
  note_harm(name + " is replaced by a copy");
  image_.files.replace_by_copy(name);
}

void SimDisk::begin_repair() {
  is_in_repair_ = true;
  forget_member();
}

void SimDisk::remove_all() {
  begin_repair();
  was_told_to_fail_ = true;
  for (const std::string& name : files()) remove(name);
}

void SimDisk::wipe() {
  end_repair();
  world_.line("WIPE the disk of ", node_name());
  close();
  image_.files.wipe();
  note_member({}, {});
}

void SimDisk::restore(DiskImage image) {
  close();
  image_ = std::move(image);
  image_.files.restart();
  is_full_ ? fill() : make_room();
}

}  // namespace ram::sim
