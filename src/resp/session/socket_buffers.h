// The kernel's buffers of one client's socket, which count against the process's room.
//
// Both start small. Left alone, Linux would grow the receive buffer to 6 or 32 MiB, and fill it
// whenever the node stops reading. Larger buffers are faster, so they grow while the budget for
// speed pays for them.
//
// Loop thread only.
#pragma once

#include <cstddef>

#include "resp/session/front_memory.h"
#include "resp/session/wire.h"

namespace ram::resp {

inline constexpr size_t kSendBufferMin = size_t{32} << 10U;
inline constexpr size_t kReceiveBufferMin = size_t{128} << 10U;

class SocketBuffers {
 public:
  // The references outlive this. Without `has_room`, the receive buffer is left to the kernel.
  SocketBuffers(Wire& wire, const FrontMemory& memory, bool has_room);

  // Beyond the smallest sizes. Autotuning may double the buffer before anybody looks.
  size_t grown_bytes() const {
    return send_bytes_ - kSendBufferMin + (receive_bytes_ << is_autotuned_) - kReceiveBufferMin;
  }
  // The most that the kernel holds. `is_paused`: the socket is not being read.
  size_t backed_up_bytes(bool is_paused) const;
  bool has_large_output() const { return send_bytes_ > kSendBufferMin; }

  // `is_burst`: much input waits to be parsed.
  void on_large_read(size_t bytes, bool is_burst);
  void grow_output(size_t bytes);
  // About once a second: shrinks what is not in use.
  void sweep();

 private:
  void tune_input();
  void limit_output(size_t bytes);

  Wire& wire_;
  const FrontMemory& memory_;
  const bool bounds_input_;
  bool is_autotuned_ = false;
  bool has_burst_ = false;  // since the last sweep
  size_t send_bytes_ = kSendBufferMin;
  size_t receive_bytes_ = kReceiveBufferMin;
  size_t receive_bytes_before_ = 0;  // the size at which autotuning was last ended; 0: never
  size_t read_since_tuning_ = 0;
};

}  // namespace ram::resp
