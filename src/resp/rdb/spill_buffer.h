// An append-only sequence of bytes that moves to a temporary file as it grows. The file is in
// TMPDIR, has no name, and disappears with the process. If it cannot be created or extended, the
// bytes stay in memory.
//
// Blocking; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::resp {

class SpillBuffer {
 public:
  static constexpr size_t kMemoryBytes = size_t{1} << 20;
  static constexpr size_t kNeverSpill = SIZE_MAX;

  explicit SpillBuffer(size_t memory_bytes = kMemoryBytes) : memory_bytes_(memory_bytes) {}
  ~SpillBuffer();
  SpillBuffer(const SpillBuffer&) = delete;
  SpillBuffer& operator=(const SpillBuffer&) = delete;

  void append(std::string_view bytes);
  // Fills `to` from `offset` on, and returns the number of bytes. That is less only at the end.
  Result<size_t> read(uint64_t offset, std::span<char> to) const;

  uint64_t size() const { return file_bytes_ + tail_.size(); }
  size_t bytes_in_memory() const { return tail_.size(); }

 private:
  bool spill();

  size_t memory_bytes_;
  int file_ = -1;
  uint64_t file_bytes_ = 0;
  std::string tail_;  // follows the bytes of the file
};

}  // namespace ram::resp
