#include "resp/session/socket_buffers.h"

#include <algorithm>
#include <utility>

namespace ram::resp {
namespace {

// Linux's default limit for a send buffer. From here on, only the system's limit applies.
constexpr size_t kSendBufferMax = size_t{4} << 20U;
// The kernel fills its last packet beyond the limit on unsent bytes.
constexpr size_t kLastPacketBytes = size_t{32} << 10U;
// Where autotuning cannot be turned on again, a room with such a pool is better off with it.
constexpr size_t kPoolOfLargeRoom = size_t{1} << 30U;

}  // namespace

SocketBuffers::SocketBuffers(Wire& wire, const FrontMemory& memory, bool has_room)
    : wire_(wire),
      memory_(memory),
      bounds_input_(has_room &&
                    (wire.can_switch_autotuning() || memory.pool() < kPoolOfLargeRoom)) {
  limit_output(kSendBufferMin);
  if (bounds_input_) wire_.set_receive_buffer(kReceiveBufferMin);
}

size_t SocketBuffers::backed_up_bytes(bool is_paused) const {
  return (is_paused || has_burst_ ? receive_bytes_ : 0) +
         (wire_.is_kernel_full() ? send_bytes_ + kLastPacketBytes : 0);
}

// Autotuning acts only during a read, and a large buffer costs memory only once the input backs up.
void SocketBuffers::on_large_read(size_t bytes, bool is_burst) {
  has_burst_ |= is_burst;
  read_since_tuning_ += bytes;
  if (!bounds_input_ || read_since_tuning_ < receive_bytes_ / 4) return;
  if (is_burst || !is_autotuned_) tune_input();
}

void SocketBuffers::tune_input() {
  read_since_tuning_ = 0;
  if (is_autotuned_) {
    const size_t before = grown_bytes();
    receive_bytes_ = std::max(wire_.receive_buffer_bytes(), kReceiveBufferMin);
    if (memory_.may_keep(grown_bytes() - std::min(grown_bytes(), before))) return;
    wire_.autotune_receive_buffer(is_autotuned_ = false);
    receive_bytes_before_ = receive_bytes_;
    return;
  }
  // Autotuning grows a buffer only when more is read at once than ever before.
  const bool can_autotune = wire_.can_switch_autotuning();
  const bool needs_raise = receive_bytes_before_ > 0 || !can_autotune;
  const size_t bytes = needs_raise ? 2 * receive_bytes_ : receive_bytes_;
  if (!memory_.may_keep(3 * bytes - receive_bytes_)) return;
  if (needs_raise) {
    wire_.set_receive_buffer(bytes);
    const size_t raised = std::max(wire_.receive_buffer_bytes(), kReceiveBufferMin);
    const bool has_risen = raised > std::exchange(receive_bytes_, raised);
    if (has_risen && receive_bytes_ <= receive_bytes_before_) return;
  }
  if (can_autotune) wire_.autotune_receive_buffer(is_autotuned_ = true);
}

void SocketBuffers::grow_output(size_t bytes) {
  bytes = std::min(bytes, kSendBufferMax - send_bytes_);
  if (bytes > 0 && memory_.may_keep(bytes)) limit_output(send_bytes_ + bytes);
}

void SocketBuffers::limit_output(size_t bytes) {
  send_bytes_ = bytes;
  wire_.limit_kernel_output(bytes < kSendBufferMax ? bytes : 0);
}

void SocketBuffers::sweep() {
  const bool is_wanted = !memory_.may_keep(memory_.window());
  if (has_large_output() && (is_wanted || wire_.unsent_bytes() == 0)) {
    limit_output(std::clamp(wire_.kernel_output_bytes(), kSendBufferMin, send_bytes_));
  }
  // A window that TCP has promised cannot be taken back, so only an idle buffer shrinks.
  const bool is_idle = !std::exchange(has_burst_, false);
  const bool has_grown = is_autotuned_ || receive_bytes_ > kReceiveBufferMin;
  if (!is_wanted || !is_idle || !has_grown || wire_.kernel_input_bytes() > 0) return;
  receive_bytes_before_ = std::max(receive_bytes_before_, receive_bytes_);
  receive_bytes_ = kReceiveBufferMin;
  is_autotuned_ = false;
  wire_.set_receive_buffer(kReceiveBufferMin);
}

}  // namespace ram::resp
