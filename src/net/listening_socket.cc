#include "net/listening_socket.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "base/check.h"
#include "base/host.h"
#include "base/platform.h"
#include "net/resolver.h"
#include "net/text.h"

namespace ram::net {
namespace {

// Connections that the kernel holds until they are accepted: a burst of them takes many passes.
constexpr int kBacklog = 1024;

// Returns 0 or an errno.
int bind_and_listen(int fd, const Endpoint& endpoint) {
  const int yes = 1;
  // Otherwise a restarted node would find its port in use by its own earlier connections.
  if (::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0) return errno;
  // So that [::] serves IPv4 too, whatever the system's default is.
  const int no = 0;
  if (endpoint.raw().sa_family == AF_INET6) {
    (void)::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
  }
  if (::bind(fd, &endpoint.raw(), endpoint.raw_size()) != 0) return errno;
  return ::listen(fd, kBacklog) == 0 ? 0 : errno;
}

Endpoint name_of(int fd) {
  sockaddr_storage name{};
  socklen_t size = sizeof name;
  RAM_CHECK(::getsockname(fd, reinterpret_cast<sockaddr*>(&name), &size) == 0);
  return Endpoint(reinterpret_cast<const sockaddr&>(name));
}

// Returns 0 or an errno.
int add_socket(const Endpoint& endpoint, std::vector<ListeningSocket>& sockets) {
  const int fd = platform::open_tcp_socket(endpoint.raw().sa_family);
  if (fd < 0) return errno;
  const int error = bind_and_listen(fd, endpoint);
  if (error == 0) {
    sockets.emplace_back(fd, name_of(fd));
  } else {
    ::close(fd);
  }
  return error;
}

}  // namespace

ListeningSocket::~ListeningSocket() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

Status cannot_listen(const Endpoint& at, std::string_view option, int error) {
  const std::string where = std::string(option) + ": " + at.text();
  switch (error) {
    case EADDRINUSE:
      return Status::unavailable(where + " is in use by another process; name a free port");
    case EADDRNOTAVAIL:
      return Status::unavailable(
          where + " is not an address of this machine; name one that it has, or 0.0.0.0 for all");
    case EACCES:
    case EPERM:
      return Status::unavailable(where +
                                 " needs more rights than this process has; name a port from 1024 "
                                 "on");
    case EMFILE:
      return Status::unavailable(where + ": cannot listen there: " + reason_of(-error) +
                                 "; close some, or raise the limit (ulimit -n)");
    default:
      return Status::unavailable(where + ": cannot listen there: " + reason_of(-error) +
                                 "; name another address");
  }
}

Result<std::vector<ListeningSocket>> listen_at(Log& log, const Address& address,
                                               std::string_view option) {
  const Result<std::vector<Endpoint>> resolved = resolve_now(address);
  if (!resolved.ok()) {
    return Status::unavailable(std::string(option) + ": " + resolved.status().message() +
                               "; name an address of this machine");
  }
  std::vector<ListeningSocket> sockets;
  Status missing;
  for (Endpoint endpoint : *resolved) {
    if (!sockets.empty()) endpoint = endpoint.with_port(sockets.front().endpoint().port());
    const int error = add_socket(endpoint, sockets);
    if (error == 0) continue;
    const Status status = cannot_listen(endpoint, option, error);
    // A name may resolve to an IPv6 address although IPv6 is off. Its other addresses suffice.
    if (error != EADDRNOTAVAIL && error != EAFNOSUPPORT) return status;
    missing = status;
  }
  if (sockets.empty() && is_wildcard(address.host) && address.host.find(':') != std::string::npos) {
    return listen_at(log, {.host = "0.0.0.0", .port = address.port}, option);  // IPv6 is off
  }
  if (sockets.empty()) return missing;
  const bool here_only = std::ranges::all_of(
      sockets, [](const ListeningSocket& each) { return each.endpoint().is_loopback(); });
  if (here_only && !address.is_loopback()) {
    log.warning(std::string(option) + ": on this machine " + address.host + " is " +
                sockets.front().endpoint().host() +
                ", which no other machine can reach; name the IP address that others dial, or "
                "correct /etc/hosts");
  }
  return sockets;
}

}  // namespace ram::net
