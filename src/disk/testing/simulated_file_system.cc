#include "disk/testing/simulated_file_system.h"

#include <algorithm>
#include <utility>

namespace ram::disk {
namespace {

std::error_code simulated_io_error() {
  return std::make_error_code(std::errc::io_error);
}

std::error_code simulated_missing_file() {
  return std::make_error_code(std::errc::no_such_file_or_directory);
}

// True once, when the count is used up. It then wraps around to "unlimited".
bool is_failure_due(uint64_t& left) {
  return left-- == 0;
}

// What `from` lacks reads as zeros. The size of `to` stays.
void copy_sector(const std::string& from, std::string& to, uint64_t sector) {
  const size_t at = sector * kSectorBytes;
  if (at >= to.size()) return;
  const size_t bytes = std::min(kSectorBytes, to.size() - at);
  const size_t copied = at < from.size() ? from.copy(&to[at], bytes, at) : 0;
  std::fill_n(&to[at] + copied, bytes - copied, '\0');
}

}  // namespace

void SimulatedFileSystem::restart() {
  crash_at_ = syncs_left_ = writes_left_ = reads_left_ = kUnlimited;
  replaced_.clear();
}

void SimulatedFileSystem::lose_power(Keep keep, Random& random) {
  const auto survives = [&] {
    return keep == Keep::kRandom ? random.one_in(2) : keep == Keep::kAll;
  };
  for (const Link& change : std::exchange(unsynced_links_, {})) {
    if (survives()) apply(change, stored_names_);
  }
  cached_names_ = stored_names_;
  forget_unlinked();
  for (auto& [inode, file] : inodes_) {
    if (survives()) file.stored.resize(file.cached.size());
    for (const uint64_t sector : file.dirty) {
      if (survives()) copy_sector(file.cached, file.stored, sector);
    }
    file.cached = file.stored;
    file.dirty.clear();
    file.lost.clear();
  }
  restart();
}

uint64_t SimulatedFileSystem::used_bytes() const {
  uint64_t total = 0;
  for (const auto& [name, inode] : cached_names_) {
    const File& file = inodes_.at(inode);
    total += file.cached.size() - std::min(file.cached.size(), file.holes.size() * kSectorBytes);
  }
  return total;
}

std::vector<std::string> SimulatedFileSystem::names() const {
  std::vector<std::string> all;
  all.reserve(cached_names_.size());
  for (const auto& [name, inode] : cached_names_) all.push_back(name);
  return all;
}

const std::string& SimulatedFileSystem::content(const std::string& name) const {
  return inodes_.at(cached_names_.at(name)).cached;
}

void SimulatedFileSystem::set_content(const std::string& name, std::string bytes) {
  if (find(name) == nullptr) cached_names_[name] = stored_names_[name] = ++last_inode_;
  File& file = inodes_[cached_names_[name]];
  file = {bytes};
  file.stored = std::move(bytes);
}

void SimulatedFileSystem::flip_bit(const std::string& name, uint64_t bit) {
  std::string bytes = content(name);
  bytes.at(bit / 8) ^= static_cast<char>(1U << (bit % 8));
  set_content(name, std::move(bytes));
}

void SimulatedFileSystem::erase(const std::string& name) {
  cached_names_.erase(name);
  stored_names_.erase(name);
  std::erase_if(unsynced_links_, [&](const Link& change) { return change.to == name; });
}

void SimulatedFileSystem::replace(const std::string& name, std::string bytes) {
  set_content(name, std::move(bytes));
  replaced_.insert(name);
}

void SimulatedFileSystem::wipe() {
  cached_names_.clear();
  stored_names_.clear();
  unsynced_links_.clear();
  inodes_.clear();
}

std::error_code SimulatedFileSystem::list(std::vector<std::string>& found) {
  if (has_crashed()) return simulated_io_error();
  found = names();
  return {};
}

std::error_code SimulatedFileSystem::size(const std::string& name, uint64_t& bytes) {
  const File* file = find(name);
  if (file == nullptr) return simulated_missing_file();
  bytes = file->cached.size();
  return {};
}

std::error_code SimulatedFileSystem::create(const std::string& name) {
  if (!survives_operation()) return simulated_io_error();
  replaced_.erase(name);
  if (File* file = find(name)) return resize(*file, 0);
  inodes_[++last_inode_] = {};
  link({"", name, last_inode_});
  return {};
}

std::error_code SimulatedFileSystem::allocate(const std::string& name, uint64_t bytes) {
  return truncate(name, bytes);
}

std::error_code SimulatedFileSystem::truncate(const std::string& name, uint64_t bytes) {
  if (!survives_operation()) return simulated_io_error();
  File* file = find(name);
  return file != nullptr ? resize(*file, bytes) : simulated_missing_file();
}

std::error_code SimulatedFileSystem::write(const std::string& name, uint64_t offset,
                                           std::string_view bytes) {
  if (has_crashed()) return simulated_io_error();
  const bool fails = !survives_operation() || is_failure_due(writes_left_);
  if (fails) bytes = bytes.substr(0, bytes.size() / 2 / kSectorBytes * kSectorBytes);
  File* file = find(name);
  if (file == nullptr) return simulated_missing_file();
  if (replaced_.contains(name)) return {};
  const uint64_t end = offset + bytes.size();
  if (end > file->cached.size()) {
    if (const std::error_code error = resize(*file, end)) return error;
  }
  file->cached.replace(offset, bytes.size(), bytes);
  for (uint64_t sector = offset / kSectorBytes; sector * kSectorBytes < end; ++sector) {
    file->dirty.insert(sector);
    file->lost.erase(sector);
    file->holes.erase(sector);
  }
  written_bytes_ += bytes.size();
  return fails ? simulated_io_error() : std::error_code();
}

std::error_code SimulatedFileSystem::read(const std::string& name, uint64_t offset,
                                          std::span<char> bytes) {
  const File* file = find(name);
  if (file == nullptr) return simulated_missing_file();
  if (has_crashed() || is_failure_due(reads_left_) || offset + bytes.size() > file->cached.size()) {
    return simulated_io_error();
  }
  file->cached.copy(bytes.data(), bytes.size(), offset);
  return {};
}

std::error_code SimulatedFileSystem::sync(const std::string& name) {
  if (!survives_operation()) return simulated_io_error();
  File* file = find(name);
  if (file == nullptr || replaced_.contains(name)) return simulated_missing_file();
  std::set<uint64_t> dirty = std::exchange(file->dirty, {});
  if (is_failure_due(syncs_left_)) {
    file->lost.merge(dirty);
    return simulated_io_error();
  }
  file->stored.resize(file->cached.size());
  for (const uint64_t sector : dirty) copy_sector(file->cached, file->stored, sector);
  return {};
}

void SimulatedFileSystem::drop_cache(const std::string& name) {
  File* file = find(name);
  if (file == nullptr || has_crashed()) return;
  for (const uint64_t sector : std::exchange(file->lost, {})) {
    copy_sector(file->stored, file->cached, sector);
  }
}

std::error_code SimulatedFileSystem::rename(const std::string& from, const std::string& to) {
  if (!survives_operation()) return simulated_io_error();
  if (find(from) == nullptr) return simulated_missing_file();
  replaced_.erase(from);
  replaced_.erase(to);
  link({from, to, cached_names_[from]});
  return {};
}

std::error_code SimulatedFileSystem::remove(const std::string& name) {
  return rename(name, "");
}

std::error_code SimulatedFileSystem::sync_directory() {
  if (!survives_operation() || is_failure_due(syncs_left_)) return simulated_io_error();
  stored_names_ = cached_names_;
  unsynced_links_.clear();
  forget_unlinked();
  return {};
}

std::error_code SimulatedFileSystem::check(const std::string& name, uint64_t& bytes) {
  return replaced_.contains(name) ? simulated_missing_file() : size(name, bytes);
}

std::error_code SimulatedFileSystem::reread(const std::string& name, uint64_t offset,
                                            std::span<char> bytes) {
  drop_cache(name);
  return read(name, offset, bytes);
}

std::error_code SimulatedFileSystem::erase_range(const std::string& name, uint64_t from,
                                                 uint64_t to) {
  const std::error_code error = FileSystem::erase_range(name, from, to);
  File* file = find(name);
  if (error || !has_holes_ || file == nullptr || replaced_.contains(name)) return error;
  for (uint64_t sector = (from + kSectorBytes - 1) / kSectorBytes; sector < to / kSectorBytes;
       ++sector) {
    file->holes.insert(sector);
  }
  return {};
}

uint64_t SimulatedFileSystem::free_bytes() {
  return capacity_ == kUnlimited ? kUnknownFreeBytes
                                 : capacity_ - std::min(capacity_, used_bytes());
}

bool SimulatedFileSystem::survives_operation() {
  if (!has_crashed()) ++operations_;
  return !has_crashed();
}

SimulatedFileSystem::File* SimulatedFileSystem::find(const std::string& name) {
  const auto found = cached_names_.find(name);
  return found != cached_names_.end() ? &inodes_.at(found->second) : nullptr;
}

std::error_code SimulatedFileSystem::resize(File& file, uint64_t bytes) const {
  if (bytes > file.cached.size() && used_bytes() + (bytes - file.cached.size()) > capacity_) {
    return std::make_error_code(std::errc::no_space_on_device);
  }
  file.cached.resize(bytes);
  file.holes.erase(file.holes.lower_bound(bytes / kSectorBytes), file.holes.end());
  return {};
}

void SimulatedFileSystem::link(Link change) {
  apply(change, cached_names_);
  unsynced_links_.push_back(std::move(change));
}

void SimulatedFileSystem::apply(const Link& change, Names& to) {
  to.erase(change.from);
  if (!change.to.empty()) to[change.to] = change.inode;
}

void SimulatedFileSystem::forget_unlinked() {
  std::map<uint64_t, File> linked;
  for (const auto& [name, inode] : stored_names_) linked.insert(inodes_.extract(inode));
  inodes_ = std::move(linked);
}

}  // namespace ram::disk
