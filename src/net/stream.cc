#include "net/stream.h"

#include <sys/socket.h>
#include <sys/uio.h>
#include <uv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/check.h"
#include "base/own_descriptors.h"
#include "base/platform.h"
#include "base/reason.h"
#include "net/loop.h"
#include "net/out_queue.h"
#include "net/text.h"
#include "net/unread_buffer.h"

namespace ram::net {
namespace {

// Within a pass: from here on writes are handed over at once, while the peer can take them.
constexpr size_t kGatherBytesMax = size_t{256} << 10;
// One call to the kernel: enough to be efficient, and what waits is given back in such portions.
constexpr size_t kWriteBytesMax = size_t{1} << 20;
constexpr size_t kWritePiecesMax = 64;
// Encrypted ahead of the kernel. Each peer that does not read holds this much of its own.
constexpr size_t kSealedBytesMax = size_t{64} << 10;
// One stream's turn, so that a fast reader does not keep the loop to itself.
constexpr int kWritesInARow = 8;
// What the kernel holds for a dialled peer that does not read. It keeps a fast link busy while the
// loop does other work.
constexpr size_t kDialledUnsentBytesMax = size_t{512} << 10;
// TCP's usual 200 ms are nearly an election timeout. Less than the 40 ms for which a peer may delay
// its acknowledgement would make TCP send each lone frame twice.
constexpr std::chrono::milliseconds kRetransmissionFloor(50);
// Room for one read behind what is unread.
constexpr size_t kReadBytes = size_t{16} << 10;
// The same with TLS, where it must have room for a whole record.
constexpr size_t kSealedReadBytes = kReadBytes + 256;
constexpr Duration kHandshakeMax = std::chrono::seconds(10);
// No event reports an acknowledgement, so the stream polls, at intervals that grow between these.
constexpr Duration kAcknowledgementPollMin = std::chrono::milliseconds(1);
constexpr Duration kAcknowledgementPollMax = std::chrono::milliseconds(50);

// Somebody whose machine is gone without a word is missed after half a minute: what waits for him
// to go, the keys that he owns say, cannot wait for ever.
void watch_for_silence(int fd) {
  platform::set_keepalive(fd, std::chrono::seconds(15), std::chrono::seconds(5));
}

Status dial_failure(int error, const std::string& prefix) {
  const bool is_refused = error == UV_ECONNREFUSED || error == UV_ECONNRESET;
  return with_reason(is_refused ? Reason::kNobodyListens : Reason::kNone,
                     Status::unavailable(prefix + reason_of(error)));
}

int result_of_send(ssize_t taken) {
  if (taken >= 0) return static_cast<int>(taken);
  return errno == EINTR || errno == ENOBUFS ? UV_EAGAIN : uv_translate_sys_error(errno);
}

}  // namespace

struct Stream::Inside {
  explicit Inside(Loop& on)
      : loop(on),
        handshake(on, Deferred::When::kFewAtOnce, [this] { shake_hands(); }),
        redeliver(on, Deferred::When::kBeforeOnPass, [this] { offer_unread(); }),
        flush_later(on, Deferred::When::kAfterOnPass, [this] { flush_or_end(); }),
        patience(on) {
    tcp.data = this;
  }

  Loop& loop;
  uv_tcp_t tcp{};
  int socket = -1;  // of `tcp`, which a visitor of the loop must not look into
  uv_connect_t connect_request{};
  uv_write_t write_request{};
  uv_shutdown_t shutdown_request{};
  Endpoint peer;
  std::function<void(Status)> on_dialled;
  StreamEvents events;
  StreamOptions options;

  bool started = false;
  bool connecting = false;
  bool paused = false;
  bool finished = false;
  bool finishing = false;      // finish() was called
  bool shutdown_done = false;  // the peer will see our end
  bool end_seen = false;       // the peer sends no more
  bool closed = false;         // no callback any more
  bool owner_gone = false;
  bool handle_closed = false;

  std::unique_ptr<tls::Session> session;  // none: what is said is what is on the wire
  bool tls_undecided = false;             // the peer's first byte will say whether it speaks TLS
  bool accepted = false;
  Deferred handshake;  // its next step

  UnreadBuffer unread;
  bool reading_into_space = false;  // the read at hand goes to memory of on_space
  size_t expected = 0;              // by expect(), until on_data has returned: it moves the memory
  Deferred redeliver;
  uint64_t received = 0;

  OutQueue plain;  // with `session`: what is to be sealed, and then goes to `out`
  OutQueue out;
  size_t lent_bytes = 0;  // of `out`, to write_request; 0: it is free
  bool blocked = false;   // on_drained is due
  int write_error = 0;    // told at the end of the pass
  uint64_t sent = 0;
  Deferred flush_later;
  Timer patience;

  uv_stream_t* handle() { return reinterpret_cast<uv_stream_t*>(&tcp); }
  template <class Handle>
  static Inside& of(Handle* handle) {
    Inside& in = *static_cast<Inside*>(handle->data);
    in.loop.reclaim();
    return in;
  }

  void connected(int error);
  void read_start();
  void alloc(uv_buf_t* buffer);
  std::span<char> room();
  void read(ssize_t size, const uv_buf_t* buffer);
  void arrived(std::string_view bytes);
  void read_sealed(std::string_view wire);
  void shake_hands();
  void unseal();
  size_t offer(std::string_view bytes);
  void offer_unread();
  void check_unread();
  void at_end();

  bool writable() const { return !closed && !finishing; }
  OutQueue& written_to() { return session ? plain : out; }
  void seal();
  size_t lent_and_not_taken() const;
  size_t queued() const;
  uint64_t acknowledged() const;
  void written();
  int try_write(size_t& wanted);
  void flush();
  void flush_or_end();
  void start_write();
  void write_done(int error);
  void shutdown();
  void wait_for_reader(Duration time, uint64_t seen);
  int pending_error();
  // The peer had acknowledged `seen` bytes, and nothing more for `waited`.
  void poll_acknowledgement(std::function<void()> then, Duration time, uint64_t seen,
                            Duration waited);

  void end(std::string_view reason);
  void end_finished();
  void shut();
  void release();
};

// ---- life ----

Result<std::unique_ptr<Stream>> Stream::dial(Loop& loop, const Endpoint& to,
                                             std::function<void(Status)> on_dialled) {
  auto* in = new Inside(loop);
  in->on_dialled = std::move(on_dialled);
  std::unique_ptr<Stream> stream(new Stream(in));
  const auto cannot = [&](int error) {
    return dial_failure(error, "cannot connect to " + to.text() + ": ");
  };
  in->peer = to;
  const int error = uv_tcp_init_ex(loop.uv(), &in->tcp, to.raw().sa_family);
  if (error != 0) {
    in->closed = in->handle_closed = true;  // libuv knows nothing of it
    return cannot(error);
  }
  uv_tcp_nodelay(&in->tcp, 1);
  if (int fd = -1; uv_fileno(reinterpret_cast<uv_handle_t*>(&in->tcp), &fd) == 0) {
    close_in_children(fd);
    in->socket = fd;
    platform::limit_unsent_bytes(fd, kDialledUnsentBytesMax);
    // Before the handshake, because TCP's timer takes many round trips to follow a later change.
    stream->resend_promptly();
  }
  in->connect_request.data = in;
  const int connect_error = uv_tcp_connect(
      &in->connect_request, &in->tcp, &to.raw(),
      [](uv_connect_t* request, int status) { Inside::of(request).connected(status); });
  if (connect_error != 0) return cannot(connect_error);
  in->connecting = true;
  return stream;
}

std::unique_ptr<Stream> Stream::adopt(Loop& loop, int fd, const Endpoint& peer) {
  auto* in = new Inside(loop);
  std::unique_ptr<Stream> stream(new Stream(in));
  in->peer = peer;
  in->accepted = true;
  in->socket = fd;
  RAM_CHECK(uv_tcp_init(loop.uv(), &in->tcp) == 0);
  RAM_CHECK(uv_tcp_open(&in->tcp, fd) == 0);
  uv_tcp_nodelay(&in->tcp, 1);
  watch_for_silence(fd);
  return stream;
}

Stream::~Stream() {
  inside_->owner_gone = true;
  if (inside_->closed) {
    inside_->release();
  } else {
    inside_->shut();
  }
}

void Stream::Inside::shut() {
  RAM_CHECK(!loop.is_visited());
  closed = true;
  redeliver.cancel();
  flush_later.cancel();
  handshake.cancel();
  patience.cancel();
  uv_close(reinterpret_cast<uv_handle_t*>(&tcp), [](uv_handle_t* closing) {
    Inside& in = of(closing);
    in.handle_closed = true;
    // Nothing of these runs now, and they may keep others alive.
    in.on_dialled = nullptr;
    in.events = {};
    in.plain.clear();
    in.out.clear();
    in.lent_bytes = 0;
    in.unread.clear();
    in.release();
  });
}

void Stream::Inside::release() {
  if (owner_gone && handle_closed) delete this;
}

void Stream::Inside::end(std::string_view reason) {
  if (closed) return;
  shut();
  if (events.on_closed) events.on_closed(reason);
}

void Stream::Inside::end_finished() {
  if (closed) return;
  finished = true;
  end("finished");
}

void Stream::close() {
  if (!inside_->closed) inside_->shut();
}

bool Stream::closed() const {
  return inside_->closed;
}

bool Stream::finished() const {
  return inside_->finished;
}

void Stream::start(StreamEvents events, StreamOptions options,
                   std::unique_ptr<tls::Session> session) {
  Inside& in = *inside_;
  RAM_CHECK(!in.started);
  in.started = true;
  in.events = std::move(events);
  in.options = options;
  if (session != nullptr) {
    in.session = std::move(session);
    in.tls_undecided = in.accepted;
    if (options.limits_handshake) {
      in.patience.start(kHandshakeMax,
                        [&in] { in.end("it did not finish the TLS handshake in time"); });
    }
    in.flush_later.ask();
  }
  if (!in.connecting) in.read_start();
}

void Stream::Inside::connected(int error) {
  if (closed) return;
  connecting = false;
  if (on_dialled) {
    const auto tell = std::exchange(on_dialled, nullptr);
    if (error != 0) shut();
    return tell(error == 0 ? Status() : dial_failure(error, ""));
  }
  RAM_CHECK(started);
  if (error != 0) return end(reason_of(error));
  if (events.on_connected) events.on_connected();
  if (closed) return;
  read_start();
  flush_later.ask();
}

// ---- reading ----

void Stream::Inside::read_start() {
  if (closed || connecting || end_seen || (paused && !finishing)) return;
  const int error = uv_read_start(
      handle(), [](uv_handle_t* reader, size_t, uv_buf_t* buffer) { of(reader).alloc(buffer); },
      [](uv_stream_t* reader, ssize_t size, const uv_buf_t* buffer) {
        of(reader).read(size, buffer);
      });
  // Refused only if it is under way already, or the connection is not what it was.
  if (error != 0 && error != UV_EALREADY) {
    write_error = error;
    flush_later.ask();
  }
}

void Stream::Inside::alloc(uv_buf_t* buffer) {
  std::span<char> memory = room();
  // The session keeps what a pause leaves unread, so it gets no more than a plain read would.
  if (session) {
    const size_t wanted = reading_into_space ? std::max(memory.size(), kSealedReadBytes) : SIZE_MAX;
    memory = loop.scratch().first(std::min(wanted, loop.scratch().size()));
  }
  *buffer =
      uv_buf_init(memory.data(), static_cast<unsigned>(std::min(memory.size(), size_t{1} << 30)));
}

// For what comes next to the owner.
std::span<char> Stream::Inside::room() {
  reading_into_space = false;
  if (!finishing && unread.empty() && events.on_space) {
    const std::span<char> memory = events.on_space();
    reading_into_space = !memory.empty();
    if (reading_into_space) return memory;
  }
  return unread.empty() ? loop.scratch() : unread.room(kReadBytes);
}

void Stream::Inside::read(ssize_t size, const uv_buf_t* buffer) {
  if (closed || size == 0) return;
  if (size == UV_EOF) return at_end();
  if (size < 0) return end(reason_of(static_cast<int>(size)));
  const std::string_view bytes(buffer->base, static_cast<size_t>(size));
  received += bytes.size();
  loop.count_events(1);
  if (finishing) return;
  if (session) {
    read_sealed(bytes);
  } else {
    arrived(bytes);
  }
}

// Requires: `fresh` is where room() said.
void Stream::Inside::arrived(std::string_view fresh) {
  if (reading_into_space) return events.on_filled(fresh.size());
  if (unread.empty()) {
    const size_t consumed = offer(fresh);
    if (!closed) unread.append(fresh.substr(consumed));
  } else {
    unread.added(fresh.size());
    const size_t consumed = offer(unread.view());
    if (!closed) unread.consume(consumed);
  }
  check_unread();
}

void Stream::Inside::read_sealed(std::string_view wire) {
  if (std::exchange(tls_undecided, false) && !tls::Session::begins(wire)) {
    session.reset();
    patience.cancel();
    reading_into_space = false;
    return arrived(wire);
  }
  session->receive(wire);
  if (session->established()) return unseal();
  // Each step takes as long as some hundred requests; until its turn comes nothing more is read.
  uv_read_stop(handle());
  handshake.ask();
}

void Stream::Inside::shake_hands() {
  if (!finishing) unseal();
  read_start();
}

// Hands over what the session makes of what has come.
void Stream::Inside::unseal() {
  const bool in_handshake = !session->established();
  size_t size = 0;
  do {
    const std::span<char> memory = room();
    size = session->read(memory);
    if (size > 0) arrived({memory.data(), size});
  } while (size > 0 && !closed && !paused && !finishing);
  if (closed || finishing) return;
  if (in_handshake && session->established()) patience.cancel();
  if (!session->failure().empty()) {
    flush();  // it is told why
    return end(session->failure());
  }
  if (in_handshake || session->has_output()) flush_later.ask();
  read_start();  // resume() leaves that to this function
  if (session->ended()) at_end();
}

size_t Stream::Inside::offer(std::string_view bytes) {
  redeliver.cancel();
  const size_t consumed = events.on_data(bytes);
  RAM_CHECK(consumed <= bytes.size());
  return consumed;
}

void Stream::Inside::offer_unread() {
  if (paused || finishing) return;
  if (!unread.empty()) {
    const size_t consumed = offer(unread.view());
    if (closed) return;
    unread.consume(consumed);
    check_unread();
  }
  // What came before the pause and was not unsealed.
  if (session && !tls_undecided && !closed && !paused && !finishing) unseal();
}

void Stream::Inside::check_unread() {
  if (closed) return;
  const size_t expected_now = std::exchange(expected, 0);
  if (expected_now > unread.size() && !unread.empty()) unread.expect(expected_now);
  if (unread.size() <= options.unread_bytes_max) return;
  end("it sent more than " + std::to_string(options.unread_bytes_max) +
      " bytes without completing a request");
}

void Stream::Inside::at_end() {
  // Of TLS there are two: within it, and of the wire.
  if (std::exchange(end_seen, true) && !finishing) return;
  if (finishing) {
    if (shutdown_done) end_finished();
  } else if (events.on_end) {
    events.on_end();
  } else {
    end(reason_of(UV_EOF));
  }
}

void Stream::pause() {
  Inside& in = *inside_;
  if (in.closed || in.paused) return;
  RAM_CHECK(!in.loop.is_visited());
  in.paused = true;
  if (!in.finishing) uv_read_stop(in.handle());
}

void Stream::resume() {
  Inside& in = *inside_;
  if (in.closed || !in.paused) return;
  RAM_CHECK(!in.loop.is_visited());
  in.paused = false;
  // A session first hands over what it has. Otherwise it would grow with each short pause.
  if (in.started && (!in.session || in.tls_undecided)) in.read_start();
  in.redeliver.ask();
}

bool Stream::paused() const {
  return inside_->paused;
}

void Stream::expect(size_t bytes) {
  inside_->expected = std::min(bytes, inside_->options.unread_bytes_max);
}

// ---- writing ----

void Stream::write(std::string_view bytes) {
  if (!inside_->writable()) return;
  inside_->written_to().append(bytes);
  inside_->written();
}

void Stream::write(std::string&& bytes) {
  if (!inside_->writable()) return;
  inside_->written_to().append(std::move(bytes));
  inside_->written();
}

void Stream::write(SharedBytes bytes) {
  if (!inside_->writable()) return;
  inside_->written_to().append(std::move(bytes));
  inside_->written();
}

void Stream::write(std::span<const SharedBytes> pieces) {
  if (!inside_->writable()) return;
  for (const SharedBytes& piece : pieces) inside_->written_to().append(piece);
  inside_->written();
}

void Stream::write_as_own(SharedBytes bytes) {
  if (!inside_->writable()) return;
  inside_->written_to().append_as_own(std::move(bytes));
  inside_->written();
}

size_t Stream::queued_bytes() const {
  return inside_->queued();
}

size_t Stream::queued_shared_bytes() const {
  const Inside& in = *inside_;
  // What the kernel has of a write that is under way counts until that ends.
  const size_t shared = std::min(in.plain.shared_bytes() + in.out.shared_bytes(), queued_bytes());
  if (shared == 0) return 0;
  // Each stream has its own references. With many streams, they outweigh short shared pieces.
  return shared - std::min(shared, in.plain.overhead_bytes() + in.out.overhead_bytes());
}

size_t Stream::retained_bytes() const {
  const Inside& in = *inside_;
  return in.plain.retained_bytes() + in.out.retained_bytes() +
         (in.out.shared_bytes() > 0 ? 0 : in.lent_bytes - in.lent_and_not_taken());
}

size_t Stream::Inside::lent_and_not_taken() const {
  if (lent_bytes == 0) return 0;
  return uv_stream_get_write_queue_size(reinterpret_cast<const uv_stream_t*>(&tcp));
}

size_t Stream::Inside::queued() const {
  return plain.bytes() + out.bytes() - lent_bytes + lent_and_not_taken();
}

uint64_t Stream::Inside::acknowledged() const {
  const uint64_t taken = sent + lent_bytes - lent_and_not_taken();
  uv_os_fd_t fd = -1;
  if (uv_fileno(reinterpret_cast<const uv_handle_t*>(&tcp), &fd) != 0) return taken;
  return taken - std::min<uint64_t>(taken, platform::unacknowledged_bytes(fd));
}

void Stream::Inside::written() {
  if (lent_bytes != 0) blocked = true;
  flush_later.ask();
  if (written_to().bytes() >= kGatherBytesMax) flush();
}

// No more than goes soon: the rest stays memory that others may share.
void Stream::Inside::seal() {
  while (session->established() && out.bytes() < kSealedBytesMax && !plain.empty()) {
    const size_t most = kSealedBytesMax - out.bytes();
    std::array<std::string_view, kWritePiecesMax> views;
    const size_t count = plain.front(views, most);
    size_t bytes = 0;
    for (size_t k = 0; k < count; ++k) {
      const std::string_view part = views[k].substr(0, most - bytes);
      session->write(part);
      bytes += part.size();
    }
    plain.sent(bytes);
    out.append(session->take_output());
  }
  if (finishing && !session->established()) plain.clear();  // nobody will read it
  if (finishing && plain.empty()) session->finish();
  out.append(session->take_output());
}

// Offers the front of `out`, which is `wanted` bytes, to the kernel. Returns as uv_try_write().
// Inline, like flush(), because each return that follows a system call is mispredicted.
[[gnu::always_inline]] inline int Stream::Inside::try_write(size_t& wanted) {
  // One piece is the usual case, and send() skips the file layer that write() goes through.
  std::string_view first;
  out.front({&first, 1}, kWriteBytesMax);
  if (first.size() == out.bytes()) {
    wanted = first.size();
    const ssize_t taken = ::send(socket, first.data(), first.size(), MSG_NOSIGNAL);
    return result_of_send(taken);
  }
  std::array<std::string_view, kWritePiecesMax> views;
  std::array<iovec, kWritePiecesMax> buffers;
  const size_t count = out.front(views, kWriteBytesMax);
  for (size_t k = 0; k < count; ++k) {
    buffers[k] = {.iov_base = const_cast<char*>(views[k].data()), .iov_len = views[k].size()};
    wanted += views[k].size();
  }
  // A visitor may be a program's own thread, which need not block SIGPIPE.
  msghdr message{};
  message.msg_iov = buffers.data();
  message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(count);
  return result_of_send(::sendmsg(socket, &message, MSG_NOSIGNAL));
}

[[gnu::always_inline]] inline void Stream::Inside::flush() {
  if (closed || connecting || lent_bytes != 0 || write_error != 0) return;
  for (int i = 0; i < kWritesInARow; ++i) {
    if (session) seal();
    if (out.empty()) break;
    size_t wanted = 0;
    const int taken = try_write(wanted);
    if (taken == UV_EAGAIN) break;
    if (taken < 0) {
      write_error = taken;
      flush_later.ask();
      return;
    }
    out.sent(static_cast<size_t>(taken));
    sent += static_cast<size_t>(taken);
    if (static_cast<size_t>(taken) < wanted) break;
  }
  if (session && out.empty()) seal();
  if (out.empty() && !finishing) return;
  if (loop.is_visited()) {
    flush_later.ask();  // the rest needs libuv, and so the loop's owner
  } else if (!out.empty()) {
    start_write();
  } else {
    shutdown();
  }
}

void Stream::Inside::start_write() {
  std::array<std::string_view, kWritePiecesMax> views;
  std::array<uv_buf_t, kWritePiecesMax> buffers;
  const size_t count = out.lend(views, kWriteBytesMax);
  for (size_t k = 0; k < count; ++k) {
    buffers[k] =
        uv_buf_init(const_cast<char*>(views[k].data()), static_cast<unsigned>(views[k].size()));
    lent_bytes += views[k].size();
  }
  blocked = true;
  write_request.data = this;
  const int error =
      uv_write(&write_request, handle(), buffers.data(), static_cast<unsigned>(count),
               [](uv_write_t* request, int status) { of(request).write_done(status); });
  if (error != 0) {
    lent_bytes = 0;
    write_error = error;
    flush_later.ask();
  }
}

void Stream::Inside::write_done(int error) {
  if (closed) return;
  if (error != 0) return end(reason_of(error));
  out.sent(lent_bytes);
  sent += lent_bytes;
  lent_bytes = 0;
  flush_or_end();
  if (closed || !blocked || queued() > options.drained_below) return;
  blocked = queued() > 0;
  if (events.on_drained) events.on_drained();
}

void Stream::Inside::flush_or_end() {
  flush();
  if (write_error == 0) return;
  if (loop.is_visited()) return flush_later.ask();  // only the loop's owner calls on_closed
  end(reason_of(write_error));
}

void Stream::finish(Duration patience_time) {
  Inside& in = *inside_;
  if (in.closed || in.finishing) return;
  RAM_CHECK(in.started && !in.loop.is_visited());
  in.finishing = true;
  in.redeliver.cancel();
  in.unread.clear();
  in.read_start();
  in.flush_later.ask();
  in.wait_for_reader(patience_time, in.acknowledged());
}

void Stream::Inside::wait_for_reader(Duration time, uint64_t seen) {
  patience.start(time, [this, time, seen] {
    const uint64_t now = acknowledged();
    if (now == seen) return end("it did not read all that was sent to it");
    wait_for_reader(time, now);
  });
}

void Stream::when_acknowledged(std::function<void()> then, Duration patience_time) {
  Inside& in = *inside_;
  if (!in.writable()) return;
  in.poll_acknowledgement(std::move(then), patience_time, in.acknowledged(), Duration::zero());
}

// After the end of the input nothing is read, so no read reports a reset.
int Stream::Inside::pending_error() {
  uv_os_fd_t fd = -1;
  int error = 0;
  socklen_t size = sizeof error;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(&tcp), &fd) != 0) return UV_EBADF;
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  return error == 0 ? 0 : uv_translate_sys_error(error);
}

void Stream::Inside::poll_acknowledgement(std::function<void()> then, Duration time, uint64_t seen,
                                          Duration waited) {
  const Duration step = std::clamp(waited / 2, kAcknowledgementPollMin, kAcknowledgementPollMax);
  patience.start(step, [this, then = std::move(then), time, seen, waited = waited + step] {
    // Before the error is read, because a reset empties the send queue of some kernels.
    const uint64_t now = acknowledged();
    if (const int error = pending_error(); error != 0) return end(reason_of(error));
    if (queued() == 0 && now == sent + lent_bytes) return then();
    if (now == seen && waited >= time) return end("it did not read all that was sent to it");
    poll_acknowledgement(then, time, now, now == seen ? waited : Duration::zero());
  });
}

void Stream::Inside::shutdown() {
  if (shutdown_request.data != nullptr) return;
  shutdown_request.data = this;
  const int error =
      uv_shutdown(&shutdown_request, handle(), [](uv_shutdown_t* request, int status) {
        Inside& in = of(request);
        if (in.closed) return;
        in.shutdown_done = true;
        if (status != 0 || in.end_seen) in.end_finished();
      });
  if (error != 0) {
    write_error = error;
    flush_later.ask();
  }
}

// ---- the rest ----

void Stream::set_dead_after(Duration time) {
  if (closed()) return;
  const int fd = inside_->socket;
  using std::chrono::seconds;
  platform::set_retransmission_timeout(fd, std::chrono::ceil<std::chrono::milliseconds>(time));
  // Linux gives up once `time` has passed and one probe is unanswered, so the probes start earlier.
  const seconds spare = std::chrono::ceil<seconds>(std::max(time - kIdleDeadAfter, Duration()));
  platform::set_keepalive(fd, seconds(1) + spare, seconds(1));
}

void Stream::resend_promptly() {
  if (!closed()) platform::lower_retransmission_floor(inside_->socket, kRetransmissionFloor);
}

void Stream::acknowledge_promptly() {
  Inside& in = *inside_;
  uv_os_fd_t fd = -1;
  if (in.closed || uv_fileno(reinterpret_cast<uv_handle_t*>(&in.tcp), &fd) != 0) return;
  platform::acknowledge_promptly(fd);
}

void Stream::limit_kernel_output(size_t bytes) {
  if (!closed()) platform::limit_unsent_bytes(inside_->socket, bytes);
}

bool Stream::is_kernel_full() const {
  return !closed() && inside_->lent_and_not_taken() > 0;
}

size_t Stream::kernel_output_bytes() const {
  return closed() ? 0 : platform::unacknowledged_bytes(inside_->socket);
}

int Stream::descriptor() const {
  return closed() ? -1 : inside_->socket;
}

size_t Stream::kernel_input_bytes() const {
  return closed() ? 0 : platform::unread_bytes(inside_->socket);
}

size_t Stream::receive_buffer_bytes() const {
  return closed() ? 0 : platform::receive_buffer_bytes(inside_->socket);
}

void Stream::set_receive_buffer(size_t bytes) {
  if (!closed()) platform::set_receive_buffer(inside_->socket, bytes);
}

void Stream::autotune_receive_buffer(bool is_on) {
  if (!closed()) platform::autotune_receive_buffer(inside_->socket, is_on);
}

void Stream::reset_on_close() {
  if (!closed()) platform::reset_on_close(inside_->socket);
}

const Endpoint& Stream::peer() const {
  return inside_->peer;
}
bool Stream::has_waiting_input() const {
  uv_os_fd_t fd = -1;
  return !inside_->closed && uv_fileno(reinterpret_cast<uv_handle_t*>(&inside_->tcp), &fd) == 0 &&
         platform::unread_bytes(fd) > 0;
}

bool Stream::has_tls_failed() const {
  return inside_->session != nullptr && !inside_->session->failure().empty();
}

bool Stream::sealed() const {
  return inside_->session != nullptr && inside_->session->established();
}
const tls::Proof& Stream::proof() const {
  static const tls::Proof nothing;
  return sealed() ? inside_->session->proof() : nothing;
}
uint64_t Stream::bytes_received() const {
  return inside_->received;
}
uint64_t Stream::bytes_sent() const {
  return inside_->sent + inside_->lent_bytes - inside_->lent_and_not_taken();
}
uint64_t Stream::bytes_acknowledged() const {
  return inside_->acknowledged();
}

}  // namespace ram::net
