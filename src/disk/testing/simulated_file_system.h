// A directory in memory that separates what the page cache has from what the disk has.
//
// A value: a copy is a clone, a move or a backup. One thread.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "disk/file_system.h"

namespace ram::disk {

class SimulatedFileSystem final : public FileSystem {
 public:
  static constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();
  // Which unsynced sectors, sizes and directory changes survive a power loss.
  enum class Keep : uint8_t { kNone, kAll, kRandom };

  // Counts the calls that change or sync something.
  uint64_t operations() const { return operations_; }
  // The process dies after `count` more of them: all later calls fail, and have no effect, except
  // that the write at which it dies may leave its first sectors.
  void crash_after(uint64_t count) { crash_at_ = operations_ + count; }
  bool has_crashed() const { return operations_ > crash_at_; }
  // For a new process. Both cancel crash_after() and the fail_ calls; restart() keeps the cache.
  void restart();
  void lose_power(Keep keep, Random& random);

  void set_capacity(uint64_t bytes) { capacity_ = bytes; }
  // erase_range() then frees the space of whole sectors.
  void enable_holes() { has_holes_ = true; }
  uint64_t used_bytes() const;
  // One call fails with EIO, after `count` of its kind have succeeded. A failed sync marks the
  // cached sectors clean, so that they never reach the disk.
  void fail_sync(uint64_t count = 0) { syncs_left_ = count; }
  void fail_write(uint64_t count = 0) { writes_left_ = count; }
  void fail_read(uint64_t count = 0) { reads_left_ = count; }

  // Access from outside the process. Changes are on the disk at once.
  std::vector<std::string> names() const;
  const std::string& content(const std::string& name) const;
  void set_content(const std::string& name, std::string bytes);
  void flip_bit(const std::string& name, uint64_t bit);
  void erase(const std::string& name);
  // As `cp` and then `mv`. The running process goes on writing to the file that it has open.
  void replace(const std::string& name, std::string bytes);
  void replace_by_copy(const std::string& name) { replace(name, content(name)); }
  void wipe();

  uint64_t written_bytes() const { return written_bytes_; }

  const std::string& path() const override { return path_; }
  std::error_code list(std::vector<std::string>& found) override;
  std::error_code size(const std::string& name, uint64_t& bytes) override;
  std::error_code create(const std::string& name) override;
  std::error_code allocate(const std::string& name, uint64_t bytes) override;
  std::error_code truncate(const std::string& name, uint64_t bytes) override;
  std::error_code write(const std::string& name, uint64_t offset, std::string_view bytes) override;
  std::error_code read(const std::string& name, uint64_t offset, std::span<char> bytes) override;
  std::error_code sync(const std::string& name) override;
  void drop_cache(const std::string& name) override;
  void close(const std::string& /*name*/) override {}
  std::error_code rename(const std::string& from, const std::string& to) override;
  std::error_code remove(const std::string& name) override;
  std::error_code sync_directory() override;
  std::error_code check(const std::string& name, uint64_t& bytes) override;
  std::error_code reread(const std::string& name, uint64_t offset, std::span<char> bytes) override;
  std::error_code erase_range(const std::string& name, uint64_t from, uint64_t to) override;
  uint64_t free_bytes() override;

 private:
  struct File {
    std::string cached;
    std::string stored;
    std::set<uint64_t> dirty;  // sectors
    std::set<uint64_t> lost;   // clean, but not stored
    std::set<uint64_t> holes;  // take no space
  };
  // An atomic change of the directory. A creation has no `from`, a removal no `to`.
  struct Link {
    std::string from;
    std::string to;
    uint64_t inode = 0;
  };
  using Names = std::map<std::string, uint64_t>;

  bool survives_operation();
  File* find(const std::string& name);
  std::error_code resize(File& file, uint64_t bytes) const;
  void link(Link change);
  static void apply(const Link& change, Names& to);
  void forget_unlinked();

  std::string path_ = "/data";
  std::map<uint64_t, File> inodes_;
  uint64_t last_inode_ = 0;
  Names cached_names_;
  Names stored_names_;
  std::vector<Link> unsynced_links_;
  std::set<std::string> replaced_;  // since the process began
  bool has_holes_ = false;
  uint64_t operations_ = 0;
  uint64_t written_bytes_ = 0;
  uint64_t crash_at_ = kUnlimited;
  uint64_t capacity_ = kUnlimited;
  uint64_t syncs_left_ = kUnlimited;
  uint64_t writes_left_ = kUnlimited;
  uint64_t reads_left_ = kUnlimited;
};

}  // namespace ram::disk
