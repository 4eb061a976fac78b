#include "server/port_check.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>
#include <string_view>

#include "base/host.h"

namespace ram::server {
namespace {

using AddressInfo = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

// Returns null if the host does not resolve.
AddressInfo look_up(std::string_view host, std::string_view port) {
  const addrinfo hints{.ai_flags = AI_PASSIVE, .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  const int error =
      getaddrinfo(std::string(host).c_str(), std::string(port).c_str(), &hints, &found);
  return {error == 0 ? found : nullptr, freeaddrinfo};
}

// 0.0.0.0 is every interface, but only with IPv4.
bool covers(const HostPort& wide, const HostPort& other) {
  return is_wildcard(wide.host) && (wide.bracketed || !other.bracketed);
}

// Whether listeners on these two hosts would conflict if they used the same port.
bool overlap(const HostPort& a, const HostPort& b) {
  if (a.host == b.host || covers(a, b) || covers(b, a)) return true;
  const AddressInfo all_a = look_up(a.host, a.port);
  const AddressInfo all_b = look_up(b.host, b.port);
  for (const addrinfo* one = all_a.get(); one != nullptr; one = one->ai_next) {
    for (const addrinfo* other = all_b.get(); other != nullptr; other = other->ai_next) {
      if (one->ai_addrlen == other->ai_addrlen &&
          std::memcmp(one->ai_addr, other->ai_addr, one->ai_addrlen) == 0) {
        return true;
      }
    }
  }
  return false;
}

// Binds a socket to `at`, and returns 0 or the errno.
int bind_error(const addrinfo& at) {
  const int fd = socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int yes = 1;
  (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  const int error = bind(fd, at.ai_addr, at.ai_addrlen) == 0 ? 0 : errno;
  close(fd);
  return error;
}

bool is_one_port(const std::string& a, const std::string& b) {
  const std::optional<HostPort> one = split_host_port(a);
  const std::optional<HostPort> other = split_host_port(b);
  return one && other && one->port == other->port && one->port != "0" && overlap(*one, *other);
}

}  // namespace

Status check_ports_differ(const std::vector<Listening>& parts) {
  for (auto part = parts.begin(); part != parts.end(); ++part) {
    for (auto first = parts.begin(); first != part; ++first) {
      if (!is_one_port(part->address, first->address)) continue;
      return Status::invalid(
          "--" + std::string(part->option) + ": " + part->address + " is taken by --" +
          std::string(first->option) + " (" + first->address + "); " +
          (part->option == first->option ? "list only one of the two" : "give each its own port"));
    }
  }
  return {};
}

Status check_address_is_here(const Listening& part) {
  const std::optional<HostPort> at = split_host_port(part.address);
  if (!at || is_loopback(at->host) || is_wildcard(at->host)) return {};
  const std::string where = "--" + std::string(part.option) + ": " + part.address;
  const AddressInfo found = look_up(at->host, at->port);
  if (found == nullptr) {
    return Status::unavailable(where + " cannot be resolved; name an address of this machine");
  }
  for (const addrinfo* one = found.get(); one != nullptr; one = one->ai_next) {
    const int error = bind_error(*one);
    if (error != EADDRNOTAVAIL && error != EAFNOSUPPORT) return {};
  }
  return Status::unavailable(
      where + " is not an address of this machine; name one that it has, or 0.0.0.0 for all");
}

Status check_port_is_free(const Listening& part) {
  const std::optional<HostPort> at = split_host_port(part.address);
  if (!at) return {};
  const AddressInfo found = look_up(at->host, at->port);
  for (const addrinfo* one = found.get(); one != nullptr; one = one->ai_next) {
    if (bind_error(*one) == EADDRINUSE) {
      return Status::unavailable("--" + std::string(part.option) + ": " + part.address +
                                 " is in use by another process; name a free port");
    }
  }
  return {};
}

}  // namespace ram::server
