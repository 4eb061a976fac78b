#include "cli/client/dial.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <future>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "base/host.h"
#include "base/named_thread.h"
#include "base/reason.h"
#include "cli/client/client_address.h"

namespace ram::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

using AddressList = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

// The result of the system's resolver: its error code and the addresses.
using Answer = std::pair<int, AddressList>;

Answer ask(const std::string& host, const std::string& port, int flags) {
  // Not AI_ADDRCONFIG: ::1 would not be found on a machine whose other addresses are all IPv4, nor
  // 127.0.0.1 where they are all IPv6.
  const addrinfo hints{
      .ai_flags = flags | AI_NUMERICSERV, .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
  addrinfo* first = nullptr;
  const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &first);
  return {error, AddressList(first, freeaddrinfo)};
}

Result<AddressList> resolve(const std::string& address, steady_clock::time_point until) {
  const HostPort parts = *split_host_port(address);
  const std::string host(parts.host);
  const std::string port(parts.port);
  if (Answer numeric = ask(host, port, AI_NUMERICHOST); numeric.first == 0) {
    return std::move(numeric.second);
  }

  const auto question =
      std::make_shared<std::packaged_task<Answer()>>([host, port] { return ask(host, port, 0); });
  std::future<Answer> answer = question->get_future();
  // tidy: detach: the resolver cannot be stopped, and may take longer than we wait
  named_thread("ram-resolve", [question] { (*question)(); }).detach();
  if (answer.wait_until(until) != std::future_status::ready) {
    return Status::unavailable("cannot resolve " + address +
                               ": the DNS lookup timed out; check the name and the network");
  }
  auto [error, found] = answer.get();
  if (error == 0) return std::move(found);
  return Status::unavailable("cannot resolve " + address + ": " + gai_strerror(error) +
                             "; check the name and the port");
}

// Returns 0, or the reason why `socket` could not connect.
int connect_within(int socket, const addrinfo& to, steady_clock::time_point until) {
  if (connect(socket, to.ai_addr, to.ai_addrlen) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  if (!wait_for(socket, POLLOUT, until)) return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof error;
  (void)getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

// Connects to the first of `candidates` that answers. If none does, it returns -1, with the errno
// of the last.
int connect_any(const addrinfo* candidates, steady_clock::time_point until) {
  int count = 0;
  for (const addrinfo* at = candidates; at != nullptr; at = at->ai_next) ++count;
  int error = EHOSTUNREACH;
  for (const addrinfo* at = candidates; at != nullptr; at = at->ai_next) {
    const steady_clock::time_point now = steady_clock::now();
    const steady_clock::time_point share = now + (until - now) / count--;
    const int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = fd < 0 ? errno : connect_within(fd, *at, share);
    if (error == 0) return fd;
    if (fd >= 0) close(fd);
  }
  errno = error;
  return -1;
}

}  // namespace

Result<int> dial(const std::string& address, steady_clock::time_point until) {
  if (Status status = check_client_address(address); !status.ok()) return status;
  if (split_host_port(address)->port.find_first_not_of('0') == std::string_view::npos) {
    return Status::invalid(
        "'" + address + "' has port 0, which cannot be connected to; write the port of --listen");
  }
  const Result<AddressList> candidates = resolve(address, until);
  if (!candidates.ok()) return candidates.status();
  const int fd = connect_any(candidates->get(), until);
  if (fd >= 0) return fd;
  if (errno == ECONNREFUSED) {
    return with_reason(
        Reason::kNobodyListens,
        Status::unavailable("nobody listens at " + address +
                            "; give the client address of a running node, or start this one "
                            "with its usual options (ram serve --listen " +
                            address + " ...)"));
  }
  return Status::unavailable("cannot reach " + address + ": " + std::strerror(errno) +
                             "; check the address and the network");
}

bool wait_for(int socket, short events, steady_clock::time_point until) {
  while (true) {
    const auto left = std::chrono::ceil<milliseconds>(until - steady_clock::now()).count();
    if (left <= 0) return false;
    pollfd entry{.fd = socket, .events = events, .revents = 0};
    const int ready = poll(&entry, 1, static_cast<int>(left));
    if (ready > 0) return true;
    if (ready < 0 && errno != EINTR) return false;
  }
}

}  // namespace ram::cli
