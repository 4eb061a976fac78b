// The files of one directory, by name. All calls block.
//
// A file's content and size survive a power loss only after sync(). Its creation, renaming and
// removal survive only after sync_directory().
//
// Threads may use different files at the same time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

namespace ram::disk {

// The unit that a disk writes atomically.
inline constexpr size_t kSectorBytes = 512;
// Reported for a file system that does not give its free space. It exceeds what any snapshot needs.
inline constexpr uint64_t kUnknownFreeBytes = std::numeric_limits<int64_t>::max();

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  // The directory, for messages.
  virtual const std::string& path() const = 0;

  // A full disk or quota is std::errc::no_space_on_device throughout.
  virtual std::error_code list(std::vector<std::string>& names) = 0;
  virtual std::error_code size(const std::string& name, uint64_t& bytes) = 0;
  // Creates an empty file, in place of any that has this name.
  virtual std::error_code create(const std::string& name) = 0;
  // Extends an empty file with zeros, and reserves their space.
  virtual std::error_code allocate(const std::string& name, uint64_t bytes) = 0;
  virtual std::error_code truncate(const std::string& name, uint64_t bytes) = 0;
  virtual std::error_code write(const std::string& name, uint64_t offset,
                                std::string_view bytes) = 0;
  // Fills all of `bytes`, or fails.
  virtual std::error_code read(const std::string& name, uint64_t offset, std::span<char> bytes) = 0;
  // Fails as check() does.
  virtual std::error_code sync(const std::string& name) = 0;
  // Drops the file's clean pages from the page cache.
  virtual void drop_cache(const std::string& name) = 0;
  // Releases the file's descriptor, until its next use.
  virtual void close(const std::string& name) = 0;
  virtual std::error_code rename(const std::string& from, const std::string& to) = 0;
  virtual std::error_code remove(const std::string& name) = 0;
  virtual std::error_code sync_directory() = 0;

  // As size(). But a file that somebody else has replaced while it is open counts as missing.
  virtual std::error_code check(const std::string& name, uint64_t& bytes) {
    return size(name, bytes);
  }
  // As read(), but past the page cache. Another thread may be using the file.
  virtual std::error_code reread(const std::string& name, uint64_t offset, std::span<char> bytes) {
    return read(name, offset, bytes);
  }
  // Replaces the bytes from `from` up to `to` by zeros, and may free their space.
  virtual std::error_code erase_range(const std::string& name, uint64_t from, uint64_t to) {
    const std::string zeros(std::min(to - from, uint64_t{1} << 20U), '\0');
    std::error_code error;
    for (; from < to && !error; from += zeros.size()) {
      error = write(name, from, std::string_view(zeros).substr(0, to - from));
    }
    return error;
  }
  virtual uint64_t free_bytes() { return kUnknownFreeBytes; }
};

// FileSystem::read or FileSystem::reread.
using ReadCall = decltype(&FileSystem::read);

}  // namespace ram::disk
