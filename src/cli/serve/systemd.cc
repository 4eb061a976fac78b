#include "cli/serve/systemd.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <future>
#include <string>
#include <utility>

#include "api/server_port.h"
#include "base/named_thread.h"

namespace ram::cli {
namespace {

constexpr std::chrono::milliseconds kReadyPollInterval{20};
// A node that has loaded its data, and does not serve this much later, needs other nodes or a
// command. Neither may be ordered after its unit.
constexpr std::chrono::seconds kReadyPatience{5};
constexpr std::chrono::milliseconds kExtensionInterval{500};
constexpr std::chrono::seconds kStartExtension{60};
// What the package's unit allows beyond the default --leave-timeout.
constexpr std::chrono::seconds kStopMargin{10};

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

void extend_timeout(std::chrono::nanoseconds time) {
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
  (void)notify_systemd("EXTEND_TIMEOUT_USEC=" + std::to_string(microseconds));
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

bool wait_until_serving(const Node& node, const resp::Server& front, StopSignals& signals) {
  using Clock = std::chrono::steady_clock;
  Clock::time_point last_work = Clock::now();
  Clock::time_point extended = last_work;
  bool must_join = false;
  uint64_t steps = 0;
  do {
    const Result<NodeStatus> status = node.status();
    const bool is_ok = status.ok() && status->state == NodeState::kOk;
    if (is_ok && front.is_bootstrapped()) return true;
    const Result<CopyProgress> copy = copy_progress(node);
    const bool advances = copy.ok() && std::exchange(steps, copy->steps) != copy->steps;
    must_join = must_join || (copy.ok() && copy->has_met_member);
    const Clock::time_point now = Clock::now();
    // A node that is applying a long log does not report at all.
    if (is_ok || advances || !status.ok() || status->disk.loading) last_work = now;
    if (!must_join && now - last_work >= kReadyPatience) return true;
    if (last_work > extended && now - extended >= kExtensionInterval) {
      extend_timeout(kStartExtension);
      extended = now;
    }
  } while (!signals.wait_for(kReadyPollInterval));
  return false;
}

Status stop_under_systemd(const Node& node, std::chrono::nanoseconds leave_timeout,
                          FunctionRef<Status()> stop) {
  if (!has_service_manager()) return stop();
  std::promise<void> stopped;
  const auto follow_copy = [&node, leave_timeout, end = stopped.get_future().share()] {
    uint64_t steps = 0;
    while (end.wait_for(kExtensionInterval) == std::future_status::timeout) {
      const Result<CopyProgress> copy = copy_progress(node);
      if (!copy.ok() || std::exchange(steps, copy->steps) == copy->steps) continue;
      extend_timeout(leave_timeout + kStopMargin);
    }
  };
  // Without that thread, the node still stops within the unit's own timeout.
  Result<SizedThread> thread = try_named_thread("ram-systemd", follow_copy);
  Status status = stop();
  stopped.set_value();
  if (thread.ok()) thread->join();
  return status;
}

bool is_systemd_service() {
  return has_service_manager() && environment_value("SYSTEMD_EXEC_PID") == std::to_string(getpid());
}

}  // namespace ram::cli
