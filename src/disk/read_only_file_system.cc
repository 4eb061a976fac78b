#include "disk/read_only_file_system.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "disk/format.h"

namespace ram::disk {
namespace {

class ReadOnlyFileSystem final : public FileSystem {
 public:
  ReadOnlyFileSystem(std::string path, std::string_view suffix)
      : path_(std::move(path)), suffix_(suffix) {}
  ~ReadOnlyFileSystem() override {
    for (const int file : locks_) ::close(file);
    if (file_ >= 0) ::close(file_);
  }

  // False: a node has the lock. Version 0.4 locks only the file.
  bool lock() {
    for (const std::string& name : {path_, path_ + "/lock"}) {
      const int file = ::open(name.c_str(), kOpenFlags);
      if (file < 0) continue;
      locks_.push_back(file);
      if (::flock(file, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) return false;
    }
    return true;
  }

  const std::string& path() const override { return path_; }

  std::error_code list(std::vector<std::string>& names) override {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(path_, error); !error && entry != end(entry);
         entry.increment(error)) {
      const std::string name = entry->path().filename();
      std::error_code ignored;
      // An empty *.damaged only marks its original.
      if (!suffix_.empty() && (!name.ends_with(suffix_) || entry->file_size(ignored) == 0))
        continue;
      names.push_back(name.substr(0, name.size() - suffix_.size()));
    }
    return error;
  }

  std::error_code size(const std::string& name, uint64_t& bytes) override {
    std::error_code error;
    const uint64_t found = std::filesystem::file_size(path_of(name), error);
    if (!error) bytes = found;
    return error;
  }

  std::error_code read(const std::string& name, uint64_t offset, std::span<char> bytes) override {
    if (file_ < 0 || name != open_name_) {
      if (file_ >= 0) ::close(file_);
      open_name_ = name;
      file_ = ::open(path_of(name).c_str(), kOpenFlags);
      if (file_ < 0) return {errno, std::generic_category()};
    }
    for (size_t at = 0; at < bytes.size();) {
      const ssize_t count =
          ::pread(file_, bytes.data() + at, bytes.size() - at, static_cast<off_t>(offset + at));
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return {count == 0 ? EIO : errno, std::generic_category()};
      at += static_cast<size_t>(count);
    }
    return {};
  }

  void drop_cache(const std::string& /*name*/) override {}
  void close(const std::string& /*name*/) override {}

  std::error_code create(const std::string& /*name*/) override { return refused(); }
  std::error_code allocate(const std::string& /*name*/, uint64_t /*bytes*/) override {
    return refused();
  }
  std::error_code truncate(const std::string& /*name*/, uint64_t /*bytes*/) override {
    return refused();
  }
  std::error_code write(const std::string& /*name*/, uint64_t /*offset*/,
                        std::string_view /*bytes*/) override {
    return refused();
  }
  std::error_code sync(const std::string& /*name*/) override { return refused(); }
  std::error_code rename(const std::string& /*from*/, const std::string& /*to*/) override {
    return refused();
  }
  std::error_code remove(const std::string& /*name*/) override { return refused(); }
  std::error_code sync_directory() override { return refused(); }

 private:
  // A named pipe must not block the open.
  static constexpr int kOpenFlags = O_RDONLY | O_CLOEXEC | O_NONBLOCK;

  static std::error_code refused() {
    return std::make_error_code(std::errc::read_only_file_system);
  }
  std::string path_of(const std::string& name) const { return path_ + "/" + name + suffix_; }

  const std::string path_;
  const std::string suffix_;
  std::vector<int> locks_;
  std::string open_name_;
  int file_ = -1;
};

}  // namespace

Result<std::unique_ptr<FileSystem>> open_read_only(const std::string& path, bool shows_damaged) {
  auto files = std::make_unique<ReadOnlyFileSystem>(path, shows_damaged ? kDamagedSuffix : "");
  if (!files->lock()) {
    return Status::invalid("the data directory " + path + " is in use; stop its node, or " +
                           (shows_damaged ? "copy *.damaged to another directory and read that"
                                          : "dump the running node with ram dump HOST:PORT"));
  }
  std::vector<std::string> names;
  std::error_code error = files->list(names);
  // Missing rights must not look like damage.
  for (const std::string& name : names) {
    const bool is_needed = name == kManifestName || name.starts_with(kSegmentPrefix) ||
                           name.starts_with(kSnapshotPrefix);
    if (is_needed && files->read(name, 0, {}) == std::errc::permission_denied) {
      error = std::make_error_code(std::errc::permission_denied);
    }
  }
  if (error) {
    return Status::invalid("cannot read the data directory " + path + ": " + error.message() +
                           (error == std::errc::permission_denied
                                ? "; run this as the owner of its files"
                                : "; name the --data-dir of a node"));
  }
  return std::unique_ptr<FileSystem>(std::move(files));
}

}  // namespace ram::disk
