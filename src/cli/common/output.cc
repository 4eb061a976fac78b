#include "cli/common/output.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/log_format.h"
#include "base/text.h"

namespace ram::cli {
namespace {

// 0, or errno.
int write_all(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(descriptor, text.data(), text.size());
    if (written >= 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {  // the inherited descriptor is non-blocking
      pollfd wanted{.fd = descriptor, .events = POLLOUT, .revents = 0};
      (void)poll(&wanted, 1, -1);
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

}  // namespace

std::string failure_line(std::string_view verb, std::string_view message) {
  std::string line = "ram";
  if (!verb.empty()) line.append(" ").append(verb);
  return log_line(Severity::kError, line.append(": ").append(printable(message)));
}

int fail(ExitCode code, std::string_view verb, std::string_view message) {
  note(verb, message);
  return code;
}

int fail(std::string_view verb, const Status& why) {
  return fail(why.code() == Code::kInvalid ? kWrongUsage : kFailed, verb, why.message());
}

void note(std::string_view verb, std::string_view message) {
  (void)write_all(STDERR_FILENO, failure_line(verb, message));
}

int finish(std::string_view verb, std::string_view text) {
  (void)std::signal(SIGPIPE, SIG_IGN);  // it is an error of write() then
  const int error = write_all(STDOUT_FILENO, text);
  if (error == 0 || error == EPIPE) return kDone;
  return fail(kFailed, verb,
              std::string("standard output cannot be written: ") + std::strerror(error) +
                  "; the output was: " + std::string(text.substr(0, text.find('\n'))));
}

}  // namespace ram::cli
