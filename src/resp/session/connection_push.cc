// Push messages to a client, and the limits on its unread output.
#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// The wire does not report every drain, so a full connection is also looked at this often.
constexpr Duration kRoomRecheck = std::chrono::milliseconds(50);

constexpr CloseCause kOverPubsubLimit{
    "that did not read what they subscribed to",
    "to allow more, raise client-output-buffer-limit for the class pubsub", "closed subscribers"};
constexpr CloseCause kOverNormalLimit{
    "that did not read their replies",
    "to allow more, raise client-output-buffer-limit for the class normal"};

SharedBytes push_of(std::initializer_list<std::string_view> parts, Version version) {
  std::string bytes;
  Reply reply(bytes, version);
  reply.push(parts.size());
  for (const std::string_view part : parts) reply.bulk(part);
  return SharedBytes(std::move(bytes));
}

}  // namespace

void Connection::feed(const SharedBytes& message) {
  if (!is_open()) return;
  if (!login_.may_listen()) return kill(kRightsLost);
  // An invalidation must reach the socket in the same write as the reply before it.
  if (holds_output() || (client_.has_cache && output_.size() > 0)) {
    output_.tail() += message.view();
  } else {
    send_output();  // what comes before it
    front_.stats().output_bytes += message.size();
    wire_.share(message);
  }
  count_memory();
}

void Connection::tell(const SharedBytes& message) {
  feed(message);
  enforce_output_limit(/*is_subscriber=*/true);
}

bool Connection::wants_more() {
  const OutputBufferLimit& limit = front_.options().output_limits.pubsub;
  size_t window = output_bytes_max();
  // Well below the limits, which leaves room for messages that cannot wait.
  for (const size_t bytes : {limit.hard_bytes, limit.soft_bytes}) {
    if (bytes != 0) window = std::min(window, bytes / 2);
  }
  if (output_bytes() <= window) return true;
  wire_.wake_within(kRoomRecheck);
  return false;
}

void Connection::release_output() {
  if (gone_ || undelivered_) return;
  send_output();  // now, before the next request can hold it back again
  front_.mark(*this);
}

void Connection::dismiss(std::string_view why) {
  if (is_open()) {
    front_.closed_clients().add({.why = "(" + std::string(why) + ")", .severity = Severity::kInfo},
                                client_.address);
  }
  end_subscriptions(why);
}

void Connection::end_subscriptions(std::string_view why) {
  if (!client_.watches.empty()) feed(push_of({"ram.end", why}, client_.version));
  stop();
}

void Connection::enforce_output_limit(bool is_subscriber) {
  const OutputBufferLimits& limits = front_.options().output_limits;
  const OutputBufferLimit& limit = is_subscriber ? limits.pubsub : limits.normal;
  if (!limit.is_set() || !is_open()) return;
  if (!output_meter_.exceeds(limit, output_bytes(), front_.clock())) return;
  ++front_.stats().subscribers_closed;
  front_.closed_clients().add(is_subscriber ? kOverPubsubLimit : kOverNormalLimit, client_.address);
  // The output is kept only if the reason can follow it. In RESP2, libraries fail on anything but
  // messages. `ram.closed` has the three parts of a message for the same reason.
  if (!is_subscriber || (client_.version == Version::k2 && client_.watches.empty())) return kill();
  constexpr std::string_view kWhy =
      "the client left too much output unread; read faster, or raise client-output-buffer-limit "
      "for the class pubsub";
  if (client_.watches.empty()) feed(push_of({"ram.closed", "", kWhy}, client_.version));
  end_subscriptions(kWhy);
}

}  // namespace ram::resp
