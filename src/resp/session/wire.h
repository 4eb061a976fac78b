// What a connection needs of its socket.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/clock.h"

namespace ram::resp {

class Wire {
 public:
  virtual ~Wire() = default;
  // Takes all of `output` and leaves it empty.
  virtual void send(std::string& output) = 0;
  // Sends a stored value without a copy. It does not count as shared, because the key may change
  // and leave this connection as its only holder.
  virtual void send_stored(SharedBytes value) = 0;
  // Sends bytes that other connections may share.
  virtual void share(const SharedBytes& output) = 0;
  // The bytes given to these three that the kernel has not accepted yet.
  virtual size_t unsent_bytes() const = 0;
  // The part of unsent_bytes() that is shared and was not copied.
  virtual size_t unsent_shared_bytes() const = 0;
  // The total bytes that the client has acknowledged. It grows for as long as the client reads.
  // Asks the kernel.
  virtual uint64_t acknowledged_bytes() const = 0;
  // Calls `then` when the client has acknowledged all that was sent. Closes the connection instead
  // if the client has gone, or takes nothing for `patience`.
  virtual void when_acknowledged(std::function<void()> then, Duration patience) = 0;
  virtual void pause() = 0;
  virtual void resume() = 0;
  // Schedules a pump() of the connection within `time`.
  virtual void wake_within(Duration time) = 0;
  // Closes once everything is sent; what the client sends meanwhile is thrown away.
  virtual void finish() = 0;
  // Closes at once.
  virtual void close() = 0;

  // As in net::Stream. The defaults are those of a wire without a kernel.
  virtual void limit_kernel_output(size_t /*bytes*/) {}
  virtual bool is_kernel_full() const { return unsent_bytes() > 0; }
  virtual size_t kernel_output_bytes() const { return 0; }
  virtual size_t kernel_input_bytes() const { return 0; }
  virtual size_t retained_bytes() const { return 0; }
  virtual size_t receive_buffer_bytes() const { return 0; }
  virtual void set_receive_buffer(size_t /*bytes*/) {}
  virtual bool can_switch_autotuning() const { return false; }
  virtual void autotune_receive_buffer(bool /*is_on*/) {}
  virtual void reset_on_close() {}
};

}  // namespace ram::resp
