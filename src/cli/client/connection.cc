#include "cli/client/connection.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/host.h"
#include "base/log.h"
#include "cli/client/dial.h"
#include "cli/client/failure.h"
#include "tls/context.h"
#include "tls/credentials.h"

namespace ram::cli {
namespace {

Status about_flag(const Status& failure) {
  return with_reason(reason_of(failure), Status::invalid("--" + failure.message()));
}

bool is_certificate_refusal(Reason reason) {
  return reason == Reason::kCertificateRefused || reason == Reason::kCertificateCaUnknown;
}

}  // namespace

Result<Connection> Connection::open(const std::string& address, const tls::Files& files,
                                    Until until) {
  std::unique_ptr<tls::Session> session;
  if (!files.authorities.empty()) {
    NoLog log;
    const Result<tls::Credentials> credentials = tls::read_credentials(files, log);
    if (!credentials.ok()) return about_flag(credentials.status());
    const Result<tls::Context> context = tls::Context::for_callers(*credentials);
    if (!context.ok()) return about_flag(context.status());
    if (const auto parts = split_host_port(address)) {
      session = context->dial(std::string(parts->host));
    }
  }
  const Result<int> socket = dial(address, until);
  if (!socket.ok()) return socket.status();
  Connection connection(*socket);
  connection.session_ = std::move(session);
  if (Status status = connection.shake_hands(address, until); !status.ok()) return status;
  return connection;
}

Connection::Connection(Connection&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)),
      unsent_(std::move(other.unsent_)),
      session_(std::move(other.session_)) {}

Connection::~Connection() {
  if (socket_ >= 0) close(socket_);
}

Status Connection::shake_hands(const std::string& address, Until until) {
  if (session_ == nullptr) return {};
  std::string early;
  Progress progress = send("", until);
  while (progress == Progress::kDone && !session_->established()) progress = receive(early, until);
  if (session_->established()) return {};
  if (is_rejected_as_full_) {
    return with_reason(
        Reason::kClientLimit,
        Status::unavailable(
            address + " has reached its client limit; close some connections, or raise "
                      "--max-clients; ram reserves a few connections for the node's own machine"));
  }
  const Reason reason = session_->failure_reason();
  if (is_certificate_refusal(reason)) return tls_failure(address);
  if (reason == Reason::kCertificateName) {
    return with_reason(
        reason, Status::unavailable("the TLS handshake with " + address +
                                    " failed: " + session_->failure() +
                                    "; use a host that the certificate names, or give the server a "
                                    "certificate that names this one"));
  }
  const std::string why = !session_->failure().empty()  ? session_->failure()
                          : progress == Progress::kLate ? "no answer in time"
                                                        : "it closed the connection";
  return with_reason(
      reason == Reason::kNone ? Reason::kTlsHandshake : reason,
      Status::unavailable("the TLS handshake with " + address + " failed: " + why +
                          "; check that this is a node's --tls-listen, and that "
                          "--tls-ca is the CA of its certificate; renew that if it has expired"));
}

Status Connection::tls_failure(const std::string& address) const {
  if (session_ == nullptr || session_->failure().empty()) return {};
  const Reason reason = session_->failure_reason();
  return with_reason(
      reason, Status::unavailable(
                  "the TLS connection to " + address + " failed: " + session_->failure() +
                  (is_certificate_refusal(reason)
                       ? "; pass a valid client certificate with --tls-cert FILE and --tls-key FILE"
                       : "; its log may say why")));
}

Connection::Progress Connection::send(std::string_view bytes, Until until) {
  Progress progress = push(bytes);
  while (progress == Progress::kLate && wait_for(socket_, POLLOUT, until)) progress = push({});
  return progress;
}

Connection::Progress Connection::receive(std::string& input, Until until) {
  Progress progress = pull(input);
  while (progress == Progress::kLate && wait_for(socket_, POLLIN, until)) progress = pull(input);
  return progress;
}

Connection::Progress Connection::push(std::string_view bytes) {
  std::string sealed;
  if (session_ != nullptr) {
    if (!bytes.empty()) session_->write(bytes);
    sealed = session_->take_output();
    bytes = sealed;
  }
  if (!unsent_.empty()) {
    unsent_ += bytes;
    bytes = unsent_;
  }
  while (!bytes.empty()) {
    const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent > 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
    } else if (errno == EAGAIN) {
      break;
    } else if (errno != EINTR) {
      return Progress::kEnded;
    }
  }
  unsent_ = std::string(bytes);
  return unsent_.empty() ? Progress::kDone : Progress::kLate;
}

Connection::Progress Connection::pull(std::string& input) {
  if (session_ != nullptr && (session_->ended() || !session_->failure().empty())) {
    return Progress::kEnded;
  }
  char buffer[65'536];
  ssize_t size = 0;
  do {
    size = recv(socket_, buffer, sizeof buffer, 0);
  } while (size < 0 && errno == EINTR);
  if (size < 0 && errno == EAGAIN) return Progress::kLate;
  if (size <= 0) return Progress::kEnded;
  const std::string_view wire(buffer, static_cast<size_t>(size));
  if (session_ == nullptr) {
    input += wire;
    return Progress::kDone;
  }
  if (!session_->established()) {
    is_rejected_as_full_ = classify_reply(wire.substr(1)) == Reason::kClientLimit;
  }
  session_->receive(wire);
  char plain[16'384];
  const size_t before = input.size();
  while (const size_t read = session_->read(plain)) input.append(plain, read);
  const bool ended = session_->ended() || !session_->failure().empty();
  const bool broken = push({}) == Progress::kEnded;
  // The caller first gets the bytes that arrived before the end; the next call returns kEnded.
  return (ended || broken) && input.size() == before ? Progress::kEnded : Progress::kDone;
}

}  // namespace ram::cli
