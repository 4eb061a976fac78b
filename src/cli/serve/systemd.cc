#include "cli/serve/systemd.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string>

namespace ram::cli {
namespace {

constexpr std::chrono::milliseconds kReadyPollInterval{20};
// A node that has loaded its data, and does not serve this much later, needs other nodes or a
// command. Neither may be ordered after its unit.
constexpr std::chrono::seconds kReadyPatience{5};

std::string_view environment_value(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// Returns 0 or an errno. A `path` that begins with @ is in the abstract namespace.
int send_datagram(std::string_view path, std::string_view text) {
  sockaddr_un address{};
  if (path.size() >= sizeof address.sun_path) return ENAMETOOLONG;
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());

  const int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (sender < 0) return errno;
  const timeval limit{.tv_sec = 5, .tv_usec = 0};  // for a receiver whose queue is full
  (void)setsockopt(sender, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  const ssize_t sent = sendto(sender, text.data(), text.size(), MSG_NOSIGNAL,
                              reinterpret_cast<const sockaddr*>(&address), size);
  const int error = sent < 0 ? errno : 0;
  close(sender);
  return error;
}

}  // namespace

Status notify_systemd(std::string_view state) {
  const std::string_view path = environment_value("NOTIFY_SOCKET");
  const int error = path.empty() ? 0 : send_datagram(path, state);
  if (error == 0) return {};
  return Status::unavailable("cannot notify systemd at " + std::string(path) + ": " +
                             std::strerror(error) + "; check NOTIFY_SOCKET, or unset it");
}

bool has_service_manager() {
  return !environment_value("NOTIFY_SOCKET").empty();
}

void wait_until_serving(const Node& node, const resp::Server& front, StopSignals& signals) {
  using Clock = std::chrono::steady_clock;
  Clock::time_point last_work = Clock::now();
  Clock::time_point extended = last_work;
  do {
    const Result<NodeStatus> status = node.status();
    const bool is_ok = status.ok() && status->state == NodeState::kOk;
    if (is_ok && front.is_bootstrapped()) return;
    const Clock::time_point now = Clock::now();
    // A node that is applying a long log does not report at all.
    if (is_ok || !status.ok() || status->disk.loading) last_work = now;
    if (now - last_work >= kReadyPatience) return;
    if (now - extended >= kReadyPatience) {
      (void)notify_systemd("EXTEND_TIMEOUT_USEC=60000000");
      extended = now;
    }
  } while (!signals.wait_for(kReadyPollInterval));
}

bool is_systemd_service() {
  return has_service_manager() && environment_value("SYSTEMD_EXEC_PID") == std::to_string(getpid());
}

}  // namespace ram::cli
