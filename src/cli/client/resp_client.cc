#include "cli/client/resp_client.h"

#include <utility>

#include "resp/protocol/dump_format.h"

namespace ram::cli {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

Status explain_rejection(const std::string& address, Reason reason) {
  if (reason != Reason::kClientLimit && reason != Reason::kTlsRequired) return {};
  const char* const why = reason == Reason::kTlsRequired
                              ? " requires TLS; pass its CA with --tls-ca FILE"
                              : " has reached its client limit; close some connections, raise "
                                "--max-clients (maxclients in Redis), or use another node; ram "
                                "reserves a few connections for the node's own machine";
  return with_reason(reason, Status::unavailable(address + why));
}

Result<RespClient> RespClient::connect(const std::string& address, milliseconds timeout,
                                       const Credentials& credentials) {
  Result<Connection> connection =
      Connection::open(address, credentials.tls, steady_clock::now() + timeout);
  if (!connection.ok()) return connection.status();
  RespClient client(std::move(*connection), address, timeout);
  if (Status refused = client.log_in(credentials); !refused.ok()) return refused;
  return Result<RespClient>(std::move(client));
}

Status RespClient::log_in(const Credentials& credentials) {
  Status refused;
  for (const std::string& password : credentials.passwords) {
    std::vector<std::string_view> words = {"AUTH"};
    if (!credentials.user.empty()) words.push_back(credentials.user);
    words.push_back(password);
    refused = call(words).status();
    // A node without a password takes any for a mistake, and lets everybody in.
    if (reason_of(refused) == Reason::kNoPasswordSet) return {};
    if (reason_of(refused) != Reason::kWrongPassword) return refused;
  }
  if (credentials.doubt.empty()) return refused;
  return reworded(refused, refused.message() + " (" + credentials.doubt + ")");
}

Result<std::vector<RespValue>> RespClient::call_all(std::string_view requests, size_t count) {
  const auto until = steady_clock::now() + timeout_;
  // One that has closed may have said why.
  if (connection_.send(requests, until) == Connection::Progress::kLate) return closed();
  ReplyReader reader(ReplyReader::Mode::kBuildValues);
  std::vector<RespValue> values;
  std::string received;
  std::string_view unread;
  while (values.size() < count) {
    if (unread.empty()) {
      received.clear();
      const Connection::Progress progress = connection_.receive(received, until);
      if (progress != Connection::Progress::kDone) return no_answer(progress);
      unread = received;
    }
    const ReplyReader::Next next = reader.next(unread);
    if (next == ReplyReader::Next::kMalformed) return no_answer(Connection::Progress::kDone);
    if (next == ReplyReader::Next::kMore) continue;
    const Reason reason = values.emplace_back(reader.take_value()).reason;
    if (Status rejected = explain_rejection(address_, reason); !rejected.ok()) return rejected;
  }
  return values;
}

Result<RespValue> RespClient::call(const std::vector<std::string_view>& words) {
  std::string request;
  resp::append_command(request, words);
  Result<std::vector<RespValue>> replies = call_all(request, 1);
  if (!replies.ok()) return replies.status();
  RespValue& value = replies->front();
  if (value.kind == RespValue::Kind::kError) {
    last_error_ = std::move(value.text);
    const std::string why = value.reason == Reason::kPasswordRequired
                                ? " requires a password (NOAUTH); pass it with --password-file FILE"
                                : " answers: " + last_error_;
    return with_reason(value.reason, Status::unavailable(address_ + why));
  }
  answered_ = true;
  return std::move(value);
}

Status RespClient::no_answer(Connection::Progress progress) const {
  if (progress == Connection::Progress::kLate) {
    return Status::unavailable(
        "no answer from " + address_ + " within " + std::to_string(timeout_.count()) +
        " ms; it may be stopped or overloaded" +
        (answered_ ? "" : ", or not a ram node's client address (--listen)"));
  }
  if (progress == Connection::Progress::kEnded) return closed();
  return Status::unavailable("what listens at " + address_ +
                             " does not speak the Redis protocol; is it a ram node's client "
                             "address (--listen)?");
}

Status RespClient::closed() const {
  if (Status failure = connection_.tls_failure(address_); !failure.ok()) return failure;
  return Status::unavailable(
      address_ + (answered_
                      ? " closed the connection and did not answer; its log may say why"
                      : " closed the connection; it may have reached its client limit (see its "
                        "log), be stopping, or not be a ram node's client address (--listen)"));
}

bool RespClient::wait_until_closed() {
  const auto until = steady_clock::now() + timeout_;
  std::string ignored;
  Connection::Progress progress = Connection::Progress::kDone;
  while (progress == Connection::Progress::kDone) {
    ignored.clear();
    progress = connection_.receive(ignored, until);
  }
  return progress == Connection::Progress::kEnded;
}

}  // namespace ram::cli
