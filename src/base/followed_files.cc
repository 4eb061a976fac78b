#include "base/followed_files.h"

#include <sys/stat.h>

#include <utility>

#include "base/platform.h"

namespace ram {

FollowedFiles::FollowedFiles(std::vector<std::string> paths)
    : paths_(std::move(paths)), seen_(stamps()), read_(seen_) {}

FollowedFiles::Stamps FollowedFiles::stamps() const {
  Stamps stamps;
  for (const std::string& path : paths_) {
    struct stat found {};
    // A pipe can be read once.
    if (path.empty() || stat(path.c_str(), &found) != 0 || !S_ISREG(found.st_mode)) found = {};
    // The ctime also changes when a file becomes readable for this process.
    const timespec changed_at = platform::change_time(found);
    stamps.insert(stamps.end(), {static_cast<int64_t>(found.st_ino), found.st_size,
                                 changed_at.tv_sec, changed_at.tv_nsec});
  }
  return stamps;
}

bool FollowedFiles::changed() {
  Stamps now = stamps();
  const bool settled = now == seen_;
  seen_ = std::move(now);
  const uint64_t heard = std::exchange(heard_, reload_requests_.load());
  if (heard == heard_ && (!settled || seen_ == read_)) return false;
  read_ = seen_;
  return true;
}

}  // namespace ram
