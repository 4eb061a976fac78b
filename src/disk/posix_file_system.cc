#include "disk/posix_file_system.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <map>
#include <mutex>
#include <utility>

#include "base/platform.h"
#include "disk/spare_descriptors.h"

namespace ram::disk {
namespace {

std::error_code last_error() {
  return {errno == EDQUOT ? ENOSPC : errno, std::generic_category()};
}

template <class Call>
std::error_code uninterrupted(Call call) {
  while (call() < 0) {
    if (errno != EINTR) return last_error();
  }
  return {};
}

// A function of its own, so that cmake/tsan_suppressions.txt can name this one call.
[[gnu::noinline]] void close_listing(DIR* stream) {
  ::closedir(stream);
}

// Creates the directory and its parents, so that they survive a power loss.
std::error_code make_directories(const std::string& path) {
  for (size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    const std::string part = path.substr(0, end);
    if (::access(part.c_str(), F_OK) == 0) continue;
    if (::mkdir(part.c_str(), 0700) != 0 && errno != EEXIST) return last_error();
    const int parent = ::open((part + "/..").c_str(), O_RDONLY | O_CLOEXEC);
    if (parent < 0) return last_error();
    const std::error_code error = uninterrupted([&] { return platform::sync_directory(parent); });
    ::close(parent);
    if (error) return error;
  }
  return {};
}

class PosixFileSystem final : public FileSystem {
 public:
  explicit PosixFileSystem(std::string directory) : path_(std::move(directory)) {}
  ~PosixFileSystem() override {
    // Closing would leave the lock with a child of fork(), which shares the descriptor.
    if (const auto held = open_.find("lock"); held != open_.end()) ::flock(held->second, LOCK_UN);
    for (const auto& [name, file] : open_) ::close(file);
    if (directory_ >= 0) ::close(directory_);
  }

  std::error_code lock() {
    if (const std::error_code error = make_directories(path_)) return error;
    directory_ = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory_ < 0 || ::faccessat(directory_, ".", W_OK, AT_EACCESS) != 0) return last_error();
    spares_.refill(directory_);
    return with_file(
        "lock", [](int file) { return ::flock(file, LOCK_EX | LOCK_NB); }, O_CREAT);
  }

  const std::string& path() const override { return path_; }

  std::error_code list(std::vector<std::string>& names) override {
    const int own = spares_.open(directory_, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (own < 0) return last_error();
    DIR* stream = ::fdopendir(own);
    while (stream != nullptr) {
      errno = 0;
      const dirent* entry = ::readdir(stream);
      if (entry == nullptr) break;
      if (entry->d_name[0] != '.') names.emplace_back(entry->d_name);
    }
    const std::error_code error = last_error();
    stream != nullptr ? close_listing(stream) : static_cast<void>(::close(own));
    spares_.refill(directory_);
    return error;
  }

  std::error_code size(const std::string& name, uint64_t& bytes) override {
    struct stat status {};
    if (::fstatat(directory_, name.c_str(), &status, 0) != 0) return last_error();
    bytes = static_cast<uint64_t>(status.st_size);
    return {};
  }

  std::error_code create(const std::string& name) override {
    close(name);
    return with_file(
        name, [](int /*file*/) { return 0; }, O_CREAT | O_TRUNC);
  }

  std::error_code allocate(const std::string& name, uint64_t bytes) override {
    return with_file(
        name, [&](int file) { return platform::preallocate(file, static_cast<off_t>(bytes)); });
  }

  std::error_code truncate(const std::string& name, uint64_t bytes) override {
    return with_file(name, [&](int file) { return ::ftruncate(file, static_cast<off_t>(bytes)); });
  }

  std::error_code write(const std::string& name, uint64_t offset, std::string_view bytes) override {
    return transfer(name, bytes.size(), [&](int file, size_t at) {
      return ::pwrite(file, bytes.data() + at, bytes.size() - at, static_cast<off_t>(offset + at));
    });
  }

  std::error_code read(const std::string& name, uint64_t offset, std::span<char> bytes) override {
    return transfer(name, bytes.size(), [&](int file, size_t at) {
      return ::pread(file, bytes.data() + at, bytes.size() - at, static_cast<off_t>(offset + at));
    });
  }

  std::error_code sync(const std::string& name) override {
    if (const std::error_code error = with_file(name, platform::sync_data)) return error;
    // A sync of a deleted file succeeds, but saves nothing.
    return uninterrupted([&] { return ::faccessat(directory_, name.c_str(), F_OK, AT_EACCESS); });
  }

  void drop_cache(const std::string& name) override {
    if (const int file = descriptor(name, 0); file >= 0) platform::drop_cached_pages(file);
  }

  void close(const std::string& name) override {
    std::unique_lock guard(mutex_);
    const auto entry = open_.extract(name);
    guard.unlock();
    if (entry) ::close(entry.mapped());
    spares_.refill(directory_);
  }

  std::error_code rename(const std::string& from, const std::string& to) override {
    close(from);
    close(to);
    return uninterrupted(
        [&] { return ::renameat(directory_, from.c_str(), directory_, to.c_str()); });
  }

  std::error_code remove(const std::string& name) override {
    close(name);
    return uninterrupted([&] { return ::unlinkat(directory_, name.c_str(), 0); });
  }

  std::error_code sync_directory() override {
    return uninterrupted([&] { return platform::sync_directory(directory_); });
  }

 private:
  int descriptor(const std::string& name, int flags) {
    std::unique_lock guard(mutex_);
    if (const auto found = open_.find(name); found != open_.end()) return found->second;
    guard.unlock();
    const int file = spares_.open(directory_, name.c_str(), O_RDWR | O_CLOEXEC | flags);
    if (file < 0) return file;
    guard.lock();
    return open_[name] = file;
  }

  template <class Call>
  std::error_code with_file(const std::string& name, Call call, int flags = 0) {
    return uninterrupted([&] {
      const int file = descriptor(name, flags);
      return file < 0 ? file : call(file);
    });
  }

  template <class Call>
  std::error_code transfer(const std::string& name, size_t bytes, Call call) {
    for (size_t at = 0; at < bytes;) {
      ssize_t count = 0;
      if (const auto error = with_file(name, [&](int file) { return count = call(file, at); })) {
        return error;
      }
      if (count == 0) return std::make_error_code(std::errc::io_error);
      at += static_cast<size_t>(count);
    }
    return {};
  }

  const std::string path_;
  int directory_ = -1;
  SpareDescriptors spares_;
  std::mutex mutex_;  // guards `open_`, and is never held during a system call
  std::map<std::string, int> open_;
};

}  // namespace

Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& path) {
  auto files = std::make_unique<PosixFileSystem>(path);
  const std::error_code error = files->lock();
  if (error == std::errc::operation_would_block) {
    return Status::invalid("the data directory " + path +
                           " is in use by another process; give each node its own directory");
  }
  if (error) {
    const char* const advice =
        error == std::errc::permission_denied
            ? "; this user must be able to write the directory and all files in it"
            : "";
    return Status::invalid("cannot use the data directory " + path + ": " + error.message() +
                           advice);
  }
  return std::unique_ptr<FileSystem>(std::move(files));
}

}  // namespace ram::disk
