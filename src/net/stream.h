// One TCP connection.
//
// Reading. What arrives is offered to on_data as a view of all that was not consumed yet; it says
// how much it consumed, and what it left is offered again with what comes next, or after resume().
// A stream that leaves nothing unread owns no buffer: it reads into its loop's. One that fills
// memory of its own (a big frame) returns that memory from on_space, and the kernel writes into it.
//
// Writing. What is written is gathered and handed to the kernel in one call at the end of the pass,
// or earlier once there is much of it; what the kernel does not take waits here, without a bound:
// who writes looks at queued_bytes(), and goes on when on_drained says so. SharedBytes are not
// copied unless they are small.
//
// TLS. With a session given to start() the owner sees what is said within it, and nothing else
// changes. An accepted stream looks first whether the peer begins with TLS: if it does not, all is
// as without a session, and what it sent is offered to on_data (see sealed()). A handshake has 10
// s.
//
// Ending. on_closed is the last callback, with a reason of one line: the connection is gone then,
// and the Stream is only to be destroyed. After close() or the destructor there is no callback at
// all. A Stream may be closed or destroyed at any moment, also from its own callbacks. No callback
// is ever called from within a method of the same stream.
//
// Loop thread only. Destroyed before its Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/clock.h"
#include "net/address.h"
#include "tls/session.h"

namespace ram::net {

class Loop;

struct StreamEvents {
  // A dialled stream is connected. Optional: what is written earlier is sent then.
  std::function<void()> on_connected;
  // Returns how many of the bytes, from the front, are done with. The view dies with the call.
  std::function<size_t(std::string_view unread)> on_data;
  // Optional. Asked before a read while nothing is unread: memory to read into, or nothing. What
  // was read is told to on_filled instead of on_data. The memory stays valid until then.
  std::function<std::span<char>()> on_space;
  std::function<void(size_t bytes)> on_filled;
  // Optional. The peer sends no more, but may still read: finish() is the polite answer. Without it
  // the stream closes.
  std::function<void()> on_end;
  // Optional. The kernel did not take all at first, and now at most StreamOptions::drained_below
  // bytes are queued. It is repeated until none are.
  std::function<void()> on_drained;
  std::function<void(std::string_view reason)> on_closed;
};

struct StreamOptions {
  // More than this unconsumed closes the stream.
  size_t unread_bytes_max = size_t{64} << 20;
  size_t drained_below = 0;
  bool limits_handshake = true;  // false: the owner has its own time limit for TLS
};

class Stream {
 public:
  // Starts to connect. There is no time limit but the kernel's: destroy the stream to give up.
  // With `on_dialled`, which is told whether it has connected, start() may wait until then.
  // Errors: kUnavailable, no descriptor is free, or there is no way there at all.
  static Result<std::unique_ptr<Stream>> dial(Loop& loop, const Endpoint& to,
                                              std::function<void(Status)> on_dialled = nullptr);
  // Takes over `fd`, a connection of `peer` to us.
  static std::unique_ptr<Stream> adopt(Loop& loop, int fd, const Endpoint& peer);

  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Starts to read, and to call. Once.
  void start(StreamEvents events, StreamOptions options = {},
             std::unique_ptr<tls::Session> tls = nullptr);

  // Copies `bytes`. All writes: without effect after finish(), and once the stream is closed.
  void write(std::string_view bytes);
  void write(const char* text) { write(std::string_view(text)); }
  void write(std::string&& bytes);
  void write(SharedBytes bytes);
  void write(std::span<const SharedBytes> pieces);
  // As write(), but queued_shared_bytes() leaves them out.
  void write_as_own(SharedBytes bytes);
  // Written, and not taken by the kernel yet.
  size_t queued_bytes() const;
  // Those of them that others may hold as well.
  size_t queued_shared_bytes() const;
  // Taken by the kernel, but kept here until the rest of a long write is.
  size_t retained_bytes() const;

  // No on_data until resume(). What the kernel holds, then the peer's writes, wait.
  void pause();
  // on_data is called with what is unread before the pass ends.
  void resume();
  bool paused() const;
  // From on_data: a hint that unread will grow to `bytes` before more is consumed: one allocation
  // instead of many.
  void expect(size_t bytes);

  // Sends what is queued, then closes; on_closed follows. What the peer sends meanwhile is thrown
  // away. A peer that takes nothing for `patience` is given up.
  void finish(Duration patience = std::chrono::seconds(5));
  // At once: what is queued is lost.
  void close();
  // True from the moment of close(), or when on_closed is called.
  bool closed() const;
  // Whether it has closed because finish() has completed.
  bool finished() const;

  // A peer that does not acknowledge what we sent for so long is taken for dead, and so is one that
  // is silent for that long, or for a few seconds if that is more, while nothing is sent. A peer
  // that does not read (its window is zero) counts as dead too. With less than kIdleDeadAfter, a
  // single lost keepalive probe can end an idle connection.
  void set_dead_after(Duration time);
  // Enough for five probes.
  static constexpr Duration kIdleDeadAfter = std::chrono::seconds(6);
  // Makes TCP resend a lost packet well within an election timeout, where the kernel allows it.
  // Dialled streams do so from the start.
  void resend_promptly();
  // Makes TCP acknowledge what arrives without waiting for data to send with it, until the stream
  // answers again.
  void acknowledge_promptly();
  // Bounds what the kernel holds for a peer that does not read (platform::limit_unsent_bytes).
  void limit_kernel_output(size_t bytes);
  // Whether the kernel has refused some of queued_bytes().
  bool is_kernel_full() const;
  // What waits in the kernel's buffers. Both ask the kernel.
  size_t kernel_output_bytes() const;
  size_t kernel_input_bytes() const;
  // As in base/platform.h.
  size_t receive_buffer_bytes() const;
  void set_receive_buffer(size_t bytes);
  void autotune_receive_buffer(bool is_on);
  // Makes close() drop what the kernel holds too. The peer then sees a reset.
  void reset_on_close();

  const Endpoint& peer() const;
  // Only to ask the kernel about it. -1 once the stream is closed.
  int descriptor() const;
  // The peer speaks TLS, and has proved who it is as far as our session wants it to.
  bool sealed() const;
  // One side has found fault with the other's TLS. False after a mere hang-up or timeout.
  bool has_tls_failed() const;
  // The kernel has input that this stream has not read yet.
  bool has_waiting_input() const;
  // What it proved; nothing unless sealed().
  const tls::Proof& proof() const;
  // In total, on the wire, for statistics and to see progress.
  uint64_t bytes_received() const;
  uint64_t bytes_sent() const;  // taken by our kernel
  // Taken by the peer's kernel: it goes on growing for as long as the peer reads, however slowly.
  uint64_t bytes_acknowledged() const;
  // Calls `then` when the peer's kernel has taken all that was written. The stream ends instead if
  // the peer resets it, or takes nothing for `patience`. After on_end, this tells a peer that has
  // closed from one that still reads. finish() cancels it.
  void when_acknowledged(std::function<void()> then, Duration patience = std::chrono::seconds(5));

 private:
  struct Inside;
  explicit Stream(Inside* inside) : inside_(inside) {}

  Inside* inside_;  // deletes itself when both we and libuv are done with it
};

}  // namespace ram::net
