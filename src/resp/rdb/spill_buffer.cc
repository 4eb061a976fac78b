#include "resp/rdb/spill_buffer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace ram::resp {

SpillBuffer::~SpillBuffer() {
  if (file_ >= 0) close(file_);
}

void SpillBuffer::append(std::string_view bytes) {
  tail_.append(bytes);
  if (tail_.size() >= memory_bytes_ && !spill()) memory_bytes_ = kNeverSpill;
}

bool SpillBuffer::spill() {
  if (file_ < 0) {
    const char* const named = std::getenv("TMPDIR");
    std::string path = named != nullptr && *named != '\0' ? named : "/tmp";
    path += "/ram-XXXXXX";
    file_ = mkostemp(path.data(), O_CLOEXEC);
    if (file_ < 0) return false;
    unlink(path.c_str());
  }
  while (!tail_.empty()) {
    const ssize_t written = write(file_, tail_.data(), tail_.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    file_bytes_ += static_cast<size_t>(written);
    tail_.erase(0, static_cast<size_t>(written));
  }
  return true;
}

Result<size_t> SpillBuffer::read(uint64_t offset, std::span<char> to) const {
  size_t filled = 0;
  while (filled < to.size() && offset + filled < file_bytes_) {
    const ssize_t got =
        pread(file_, to.data() + filled, to.size() - filled, static_cast<off_t>(offset + filled));
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) {
      return Status::unavailable(std::string("a temporary file cannot be read: ") +
                                 std::strerror(got == 0 ? EIO : errno));
    }
    filled += static_cast<size_t>(got);
  }
  if (filled == to.size() || offset + filled >= size()) return filled;
  return filled + tail_.copy(to.data() + filled, to.size() - filled, offset + filled - file_bytes_);
}

}  // namespace ram::resp
