#include "runtime/data_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/reason.h"
#include "disk/posix_file_system.h"
#include "net/address.h"
#include "net/clock_boot.h"

namespace ram::node {
namespace {

// The buckets double, from 64 microseconds to 8 seconds.
constexpr uint64_t kFirstSyncBucketUs = uint64_t{1} << 6U;
constexpr uint64_t kLastSyncBucketUs = uint64_t{1} << 23U;

Status unusable_directory(const std::string& why) {
  return with_reason(Reason::kDataDirectory, Status::invalid("data-dir: " + why));
}

uint64_t microseconds_in(Duration time) {
  return static_cast<uint64_t>(std::chrono::ceil<std::chrono::microseconds>(time).count());
}

Status check_path(const std::string& path) {
  if (path != "~" && !path.starts_with("~/")) return {};
  return unusable_directory(path +
                            " starts with ~, which only a shell expands; write the full path");
}

// The name of the node whose files these are, unless this node may not use them.
Result<std::string> check_owner(disk::FileSystem& files, const NodeOptions& options) {
  Result<std::string> owner = disk::stored_name(files);
  if (!owner.ok()) return unusable_directory(owner.status().message());
  // A node that ran without --name has stored its address.
  const bool yields = options.rename || net::Address::parse(*owner).ok();
  if (owner->empty() || options.name.empty() || *owner == options.name || yields) return owner;
  return unusable_directory(options.data_dir + " belongs to the node " + *owner +
                            "; use that --name, give " + options.name +
                            " a directory of its own, or add --rename to rename the node");
}

}  // namespace

Result<std::unique_ptr<DataDirectory>> DataDirectory::open(const NodeOptions& options,
                                                           const std::function<void()>& wake) {
  if (Status status = check_path(options.data_dir); !status.ok()) return status;
  const bool is_missing = ::access(options.data_dir.c_str(), F_OK) != 0;
  Result<std::unique_ptr<disk::FileSystem>> files = disk::open_file_system(options.data_dir);
  if (!files.ok()) return unusable_directory(files.status().message());
  const Result<std::string> owner = check_owner(**files, options);
  if (!owner.ok()) return owner.status();
  auto opened = std::make_unique<DataDirectory>(std::move(*files), *owner, is_missing, wake);
  if (!opened->jobs_->start_status().ok()) return opened->jobs_->start_status();
  return opened;
}

Status DataDirectory::check(const NodeOptions& options) {
  if (Status status = check_path(options.data_dir); !status.ok()) return status;
  const Result<std::unique_ptr<disk::FileSystem>> files =
      disk::inspect_file_system(options.data_dir);
  if (!files.ok()) return unusable_directory(files.status().message());
  return *files ? check_owner(**files, options).status() : Status();
}

DataDirectory::DataDirectory(std::unique_ptr<disk::FileSystem> files, std::string owner,
                             bool was_created, const std::function<void()>& wake)
    : files_(std::move(files)),
      stored_name_(std::move(owner)),
      jobs_(std::make_unique<disk::ThreadJobs>(wake)),
      directory_(*files_, *jobs_,
                 {.clock = [] { return net::BootClock().now(); },
                  .on_sync = [this](Duration time) { count_sync(time); },
                  .was_created = was_created}) {
  for (uint64_t limit = kFirstSyncBucketUs; limit <= kLastSyncBucketUs; limit *= 2) {
    sync_times_.push_back({.at_most_us = limit});
  }
}

DataDirectory::~DataDirectory() {
  jobs_.reset();  // they use the directory
}

std::string DataDirectory::why_unsafe() const {
  struct stat status {};
  if (::stat(files_->path().c_str(), &status) != 0 || (status.st_mode & S_IWOTH) == 0) return "";
  return "the data directory " + files_->path() +
         " can be written by everyone on this machine; chmod o-w it";
}

void DataDirectory::count_sync(Duration time) {
  sync_total_ += time;
  const uint64_t micros = microseconds_in(time);
  for (DiskInfo::SyncBucket& bucket : sync_times_) {
    if (micros <= bucket.at_most_us) ++bucket.syncs;
  }
}

void DataDirectory::report_sync_times(DiskInfo& info) const {
  info.sync_us = microseconds_in(sync_total_);
  info.sync_times = sync_times_;
}

}  // namespace ram::node
