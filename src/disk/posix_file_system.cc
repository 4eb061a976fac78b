#include "disk/posix_file_system.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <sstream>
#include <utility>

#include "base/own_descriptors.h"
#include "base/platform.h"
#include "disk/format.h"
#include "disk/loader.h"
#include "disk/manifest.h"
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

// " (pid N)" if Linux reports which process has locked this file. A line is "1: FLOCK ADVISORY
// WRITE PID MAJOR:MINOR:INODE 0 EOF". Some file systems have another device number there than in
// stat().
std::string lock_holder(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return "";
  std::string found;
  std::ifstream locks("/proc/locks");
  for (std::string line; std::getline(locks, line);) {
    std::string skipped;
    std::string kind;
    std::string pid;
    std::string file;
    std::istringstream(line) >> skipped >> kind >> skipped >> skipped >> pid >> file;
    if (kind != "FLOCK" || pid == "0" || !file.ends_with(":" + std::to_string(status.st_ino)))
      continue;
    if (!found.empty()) return "";
    found = " (pid " + pid + ")";
  }
  return found;
}

Status cannot_use(const std::string& what, std::error_code error) {
  const char* advice = "";
  if (error == std::errc::permission_denied) {
    advice = "; this user must be able to write the directory and all files in it";
  } else if (error == std::errc::too_many_symbolic_link_levels) {
    advice = "; its file `lock` must not be a symbolic link";
  }
  return Status::invalid("cannot use the data directory " + what + ": " + error.message() + advice);
}

class PosixFileSystem final : public FileSystem {
 public:
  explicit PosixFileSystem(std::string directory) : path_(std::move(directory)) {}
  ~PosixFileSystem() override {
    // A child of posix_spawn() or vfork() shares the descriptors until its exec.
    if (const auto held = open_.find("lock"); held != open_.end()) {
      ::flock(held->second.descriptor, LOCK_UN);
    }
    for (const auto& [name, file] : open_) close_own(file.descriptor);
    if (directory_ < 0) return;
    ::flock(directory_, LOCK_UN);
    close_own(directory_);
  }

  // Fails unless this user may write the directory, and those of its files that a node opens.
  Status open() {
    directory_ = close_in_children(::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (directory_ < 0 || ::faccessat(directory_, ".", W_OK, AT_EACCESS) != 0) {
      return cannot_use(path_, last_error());
    }
    std::vector<std::string> names;
    if (const std::error_code error = list(names)) return cannot_use(path_, error);
    const Result<Manifest> manifest = read_manifest(*this);
    drop_foreign_files(*this, manifest.ok() ? &*manifest : nullptr, names);
    for (const std::string& name : names) {
      const bool is_used = name == "lock" || name == kManifestName ||
                           file_number(name, kSegmentPrefix) != 0 ||
                           file_number(name, kSnapshotPrefix) != 0;
      if (is_used && ::faccessat(directory_, name.c_str(), R_OK | W_OK, AT_EACCESS) != 0 &&
          errno == EACCES) {
        return cannot_use(path_ + ", because of its file " + name,
                          std::make_error_code(std::errc::permission_denied));
      }
    }
    return {};
  }

  // The file `lock` may be deleted. But 0.4.0 locks only that, and NFS cannot lock a directory.
  Status lock() {
    std::string locked = path_;
    std::error_code error = uninterrupted([&] { return ::flock(directory_, LOCK_EX | LOCK_NB); });
    if (error != std::errc::operation_would_block) {
      locked += "/lock";
      error = with_file(
          "lock", [](int file) { return ::flock(file, LOCK_EX | LOCK_NB); }, O_CREAT | O_NOFOLLOW);
    }
    if (error != std::errc::operation_would_block)
      return error ? cannot_use(path_, error) : Status();
    return Status::invalid("the data directory " + path_ + " is in use by another process" +
                           lock_holder(locked) + "; give each node its own directory");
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
    // The name may be a link to somebody else's file.
    const std::error_code error = remove(name);
    if (error && error != std::errc::no_such_file_or_directory) return error;
    return with_file(
        name, [](int /*file*/) { return 0; }, O_CREAT | O_EXCL);
  }

  std::error_code allocate(const std::string& name, uint64_t bytes) override {
    return with_file(
        name, [&](int file) { return platform::preallocate(file, static_cast<off_t>(bytes)); });
  }

  std::error_code truncate(const std::string& name, uint64_t bytes) override {
    return with_file(name, [&](int file) { return ::ftruncate(file, static_cast<off_t>(bytes)); });
  }

  std::error_code write(const std::string& name, uint64_t offset, std::string_view bytes) override {
    const int file = descriptor(name, 0);
    return transfer(file, bytes.size(), [&](size_t at) {
      return ::pwrite(file, bytes.data() + at, bytes.size() - at, static_cast<off_t>(offset + at));
    });
  }

  std::error_code read(const std::string& name, uint64_t offset, std::span<char> bytes) override {
    const int file = descriptor(name, 0);
    return transfer(file, bytes.size(), [&](size_t at) {
      return ::pread(file, bytes.data() + at, bytes.size() - at, static_cast<off_t>(offset + at));
    });
  }

  std::error_code sync(const std::string& name) override {
    if (const std::error_code error = with_file(name, platform::sync_data)) return error;
    // A sync of a deleted or replaced file succeeds, but saves nothing.
    uint64_t bytes = 0;
    return check(name, bytes);
  }

  std::error_code check(const std::string& name, uint64_t& bytes) override {
    struct stat status {};
    if (::fstatat(directory_, name.c_str(), &status, 0) != 0) return last_error();
    bytes = static_cast<uint64_t>(status.st_size);
    const std::lock_guard guard(mutex_);
    const auto file = open_.find(name);
    if (file == open_.end() || file->second.inode == status.st_ino) return {};
    return std::make_error_code(std::errc::no_such_file_or_directory);
  }

  std::error_code reread(const std::string& name, uint64_t offset, std::span<char> bytes) override {
    const int file = spares_.open(directory_, name.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return last_error();
    platform::drop_cached_pages(file);
    const std::error_code error = transfer(file, bytes.size(), [&](size_t at) {
      return ::pread(file, bytes.data() + at, bytes.size() - at, static_cast<off_t>(offset + at));
    });
    platform::drop_cached_pages(file);
    ::close(file);
    spares_.refill(directory_);
    return error;
  }

  std::error_code erase_range(const std::string& name, uint64_t from, uint64_t to) override {
#if defined(FALLOC_FL_PUNCH_HOLE) && !defined(RAM_PORTABLE)
    const auto punch = [&](int file) {
      return ::fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(from),
                         static_cast<off_t>(to - from));
    };
    if (!with_file(name, punch)) return {};
#endif
    return FileSystem::erase_range(name, from, to);
  }

  uint64_t free_bytes() override {
    struct statvfs status {};
    if (::fstatvfs(directory_, &status) != 0 || status.f_blocks == 0) return kUnknownFreeBytes;
    return uint64_t{status.f_bavail} * status.f_frsize;
  }

  void drop_cache(const std::string& name) override {
    if (const int file = descriptor(name, 0); file >= 0) platform::drop_cached_pages(file);
  }

  void close(const std::string& name) override {
    std::unique_lock guard(mutex_);
    const auto entry = open_.extract(name);
    guard.unlock();
    if (entry) close_own(entry.mapped().descriptor);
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
  // Some file systems, such as FUSE, keep a file's inode number only while it is open.
  struct OpenFile {
    int descriptor;
    ino_t inode;
  };

  int descriptor(const std::string& name, int flags) {
    std::unique_lock guard(mutex_);
    if (const auto found = open_.find(name); found != open_.end()) return found->second.descriptor;
    guard.unlock();
    const int file =
        close_in_children(spares_.open(directory_, name.c_str(), O_RDWR | O_CLOEXEC | flags));
    if (file < 0) return file;
    struct stat status {};
    if (::fstat(file, &status) != 0) {
      const int error = errno;
      close_own(file);
      errno = error;
      return -1;
    }
    guard.lock();
    open_[name] = {file, status.st_ino};
    return file;
  }

  template <class Call>
  std::error_code with_file(const std::string& name, Call call, int flags = 0) {
    return uninterrupted([&] {
      const int file = descriptor(name, flags);
      return file < 0 ? file : call(file);
    });
  }

  // `file` is negative if it could not be opened.
  template <class Call>
  static std::error_code transfer(int file, size_t bytes, Call call) {
    if (file < 0) return last_error();
    for (size_t at = 0; at < bytes;) {
      ssize_t count = 0;
      if (const auto error = uninterrupted([&] { return count = call(at); })) return error;
      if (count == 0) return std::make_error_code(std::errc::io_error);
      at += static_cast<size_t>(count);
    }
    return {};
  }

  const std::string path_;
  int directory_ = -1;
  SpareDescriptors spares_;
  std::mutex mutex_;  // guards open_, and is never held during a system call
  std::map<std::string, OpenFile> open_;
};

}  // namespace

Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& path) {
  if (const std::error_code error = make_directories(path)) return cannot_use(path, error);
  auto files = std::make_unique<PosixFileSystem>(path);
  Status status = files->open();
  if (status.ok()) status = files->lock();
  if (!status.ok()) return status;
  return std::unique_ptr<FileSystem>(std::move(files));
}

Result<std::unique_ptr<FileSystem>> inspect_file_system(const std::string& path) {
  std::filesystem::path existing = path;
  while (::access(existing.c_str(), F_OK) != 0 && errno == ENOENT && existing != ".") {
    existing = existing.has_parent_path() ? existing.parent_path() : ".";
  }
  if (existing != path) {
    if (::faccessat(AT_FDCWD, existing.c_str(), W_OK, AT_EACCESS) != 0)
      return cannot_use(path, last_error());
    return std::unique_ptr<FileSystem>();
  }
  auto files = std::make_unique<PosixFileSystem>(path);
  if (Status status = files->open(); !status.ok()) return status;
  return std::unique_ptr<FileSystem>(std::move(files));
}

}  // namespace ram::disk
