#include "http/tls_gateway.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <climits>
#include <string>
#include <utility>

#include "base/named_thread.h"
#include "base/own_descriptors.h"
#include "net/stream.h"
#include "net/timer.h"

namespace ram::http {
namespace {

// Only the head of a request is read, and libmicrohttpd refuses a longer one than this.
constexpr size_t kRequestBytesMax = size_t{64} << 10U;
// While libmicrohttpd is busy, it queues the sockets that it is given without a limit. So a relay
// outlives its client until that socket is closed, and relays are limited too.
constexpr size_t kRelaysPerConnection = 3;

}  // namespace

struct TlsGateway::Relay {
  explicit Relay(net::Loop& loop) : first_bytes(loop) {}

  std::unique_ptr<net::Stream> client;
  std::unique_ptr<net::Stream> server;  // null until the client has sent something
  net::Timer first_bytes;
  size_t room = kRequestBytesMax;
};

TlsGateway::TlsGateway(Log& log, Options options)
    : log_(log), options_(std::move(options)), limiter_(options_.connections_max) {}

TlsGateway::~TlsGateway() {
  loop_.stop();
  if (thread_.joinable()) thread_.join();
}

Result<uint16_t> TlsGateway::listen(const net::Address& address, std::string_view option) {
  Result<std::unique_ptr<net::Listener>> listener = net::Listener::open(
      loop_, log_, address, option,
      [this](std::unique_ptr<net::Stream> client) { accept(std::move(client)); });
  if (!listener.ok()) return listener.status();
  return listeners_.emplace_back(std::move(*listener))->port();
}

Status TlsGateway::start() {
  Result<SizedThread> thread = try_named_thread("ram-https", [this] { loop_.run(); });
  if (!thread.ok()) return thread.status();
  thread_ = std::move(*thread);
  return {};
}

void TlsGateway::accept(std::unique_ptr<net::Stream> client) {
  last_id_ = last_id_ % INT_MAX + 1;
  const int id = last_id_;
  const int evicted = limiter_.enter(id, client->peer().host());
  if (evicted != ConnectionLimiter::kNone) drop(evicted);
  if (evicted == id) return;
  Relay& relay = *(relays_[id] = std::make_unique<Relay>(loop_));
  relay.client = std::move(client);
  relay.first_bytes.start(options_.silence_max, [this, id] { drop(id); });
  const auto on_data = [this, id, &relay](std::string_view bytes) {
    if (relay.server == nullptr && !connect(id, relay)) {
      relay.client->finish(options_.silence_max);
      return bytes.size();
    }
    const size_t taken = std::min(bytes.size(), relay.room);
    relay.room -= taken;
    relay.server->write(bytes.substr(0, taken));
    return bytes.size();
  };
  // A client that sends no more may still read its answer.
  const auto on_end = [this, &relay] {
    if (relay.server == nullptr) relay.client->finish(options_.silence_max);
  };
  const auto on_closed = [this, id, &relay](std::string_view reason) {
    if (relay.server == nullptr) {
      log_.debug("http: no request from " + relay.client->peer().text() + ": " +
                 std::string(reason));
    }
    drop(id);
  };
  relay.client->start({.on_data = on_data, .on_end = on_end, .on_closed = on_closed}, {},
                      options_.context().accept());
}

// From here on, libmicrohttpd times the request.
bool TlsGateway::connect(int id, Relay& relay) {
  if (relays_.size() > kRelaysPerConnection * options_.connections_max) return false;
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) != 0) return false;
  for (const int end : ends) (void)fcntl(close_in_children(end), F_SETFD, FD_CLOEXEC);
  relay.first_bytes.cancel();
  net::Stream& client = *relay.client;
  relay.server = net::Stream::adopt(loop_, ends[0], client.peer());
  const auto on_data = [&client](std::string_view bytes) {
    client.write(bytes);
    return bytes.size();
  };
  const auto on_closed = [this, id, &client](std::string_view) {
    if (client.closed()) return drop(id);
    client.finish(options_.silence_max);
  };
  relay.server->start({.on_data = on_data, .on_closed = on_closed});
  options_.serve(ends[1], client.peer(), client.sealed());
  return true;
}

void TlsGateway::drop(int id) {
  limiter_.leave(id);
  const auto found = relays_.find(id);
  if (found == relays_.end()) return;
  const Relay& relay = *found->second;
  if (relay.server == nullptr || relay.server->closed()) {
    relays_.erase(found);
    return;
  }
  relay.client->close();
  relay.server->finish(options_.silence_max);
}

}  // namespace ram::http
