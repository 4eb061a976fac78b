#include "net/listener.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <cerrno>
#include <chrono>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/platform.h"
#include "net/listening_socket.h"
#include "net/loop.h"
#include "net/text.h"

namespace ram::net {
namespace {

// After an error, until the next try: the reason may last, and must not keep the loop busy.
constexpr Duration kPause = std::chrono::milliseconds(100);

int open_spare() {
  return ::open("/dev/null", O_RDONLY | O_CLOEXEC);
}

}  // namespace

struct Listener::Socket {
  uv_poll_t poll;
  int fd;
  Listener* owner;
};

AcceptedSocket::~AcceptedSocket() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

bool AcceptedSocket::is_from_this_machine() const {
  if (peer_.is_loopback()) return true;
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  auto* const own = reinterpret_cast<sockaddr*>(&storage);
  return ::getsockname(descriptor_, own, &size) == 0 && Endpoint(*own).host() == peer_.host();
}

Listener::Listener(Loop& loop, Log& log, OnSocket on_accept)
    : loop_(loop),
      log_(log),
      on_accept_(std::make_shared<const OnSocket>(std::move(on_accept))),
      spare_(open_spare()),
      pause_(loop),
      tell_later_(loop) {}

Result<std::unique_ptr<Listener>> Listener::open(Loop& loop, Log& log, const Address& address,
                                                 std::string_view option, OnAccept on_accept) {
  return open_unattached(loop, log, address, option,
                         [&loop, on_accept = std::move(on_accept)](AcceptedSocket socket) {
                           on_accept(socket.attach(loop));
                         });
}

Result<std::unique_ptr<Listener>> Listener::open_unattached(Loop& loop, Log& log,
                                                            const Address& address,
                                                            std::string_view option,
                                                            OnSocket on_accept) {
  Result<std::vector<ListeningSocket>> sockets = listen_at(log, address, option);
  if (!sockets.ok()) return sockets.status();
  std::unique_ptr<Listener> listener(new Listener(loop, log, std::move(on_accept)));
  for (ListeningSocket& each : *sockets) {
    const int error = listener->add(each);
    if (error != 0) return cannot_listen(each.endpoint(), option, error);
  }
  listener->watch();
  return listener;
}

// 0, or why not.
int Listener::add(ListeningSocket& listening) {
  auto* socket = new Socket{.poll = {}, .fd = listening.descriptor(), .owner = this};
  const int error = -uv_poll_init(loop_.uv(), &socket->poll, socket->fd);
  if (error != 0) {
    delete socket;
    return error;
  }
  socket->poll.data = socket;
  sockets_.push_back(socket);
  endpoints_.push_back(listening.endpoint());
  (void)listening.release();  // closed with us
  return 0;
}

Listener::~Listener() {
  for (Socket* socket : sockets_) {
    socket->owner = nullptr;
    uv_close(reinterpret_cast<uv_handle_t*>(&socket->poll),
             [](uv_handle_t* closed) { delete static_cast<Socket*>(closed->data); });
    ::close(socket->fd);  // libuv has forgotten it
  }
  if (spare_ >= 0) ::close(spare_);
}

void Listener::watch() {
  for (Socket* socket : sockets_) {
    const int error = uv_poll_start(&socket->poll, UV_READABLE, [](uv_poll_t* poll, int, int) {
      Socket& ready = *static_cast<Socket*>(poll->data);
      ready.owner->loop_.reclaim();
      ready.owner->accept_some(ready);
    });
    RAM_CHECK(error == 0);
  }
}

// What is left waits for the next pass, as the kernel goes on saying that it is there.
//
// libuv could accept for us, but has no such bound: some releases take all who wait, and go round
// for ever while no file is free; others take one a pass.
void Listener::accept_some(Socket& socket) {
  if (spare_ < 0) spare_ = open_spare();
  const std::shared_ptr<const OnSocket> on_accept = on_accept_;
  for (size_t i = 0; i < kAcceptsAtOnce; ++i) {
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    const int fd = platform::accept_socket(socket.fd, reinterpret_cast<sockaddr*>(&peer), &size);
    if (fd >= 0) {
      (*on_accept)(AcceptedSocket(fd, Endpoint(reinterpret_cast<const sockaddr&>(peer))));
      if (socket.owner == nullptr) return;  // on_accept destroyed us
      continue;
    }
    const int error = errno;
    const bool no_file_is_free = error == EMFILE || error == ENFILE;
    const int left = no_file_is_free ? turn_away(socket) : error;
    if (left == EAGAIN) return;
    if (left == EINTR || left == ECONNABORTED) continue;
    complain(error);
    if (left != 0) return pause();
  }
}

// 0, or why nobody was turned away: nobody waits, or another thread took the file that was free for
// a moment.
int Listener::turn_away(const Socket& socket) {
  if (spare_ >= 0) ::close(spare_);
  const int fd = platform::accept_socket(socket.fd, nullptr, nullptr);
  const int error = fd < 0 ? errno : 0;
  if (fd >= 0) ::close(fd);
  spare_ = open_spare();
  return error;
}

void Listener::pause() {
  for (Socket* socket : sockets_) uv_poll_stop(&socket->poll);
  pause_.start(kPause, [this] { watch(); });
}

void Listener::complain(int error) {
  last_error_ = error;
  failures_.add();
  tell();
}

void Listener::tell() {
  const uint64_t count = failures_.take(loop_.now());
  if (count > 0) {
    log_.warning(endpoints_.front().text() +
                 ": cannot accept connections: " + reason_of(-last_error_) +
                 (last_error_ == EMFILE ? "; close some, or raise the limit (ulimit -n)" : "") +
                 " times=" + std::to_string(count));
  } else if (!tell_later_.running() && failures_.due() != kNever) {
    tell_later_.start(failures_.due(), [this] { tell(); });
  }
}

}  // namespace ram::net
